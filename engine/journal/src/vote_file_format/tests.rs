//! Tests that the newest vote is found after torn writes and damage to one copy.

use super::{
    VOTE_FILE_BYTES, VOTE_SLOT_BYTES, VoteLost, VoteRecord, encode, newest, slot_offset_bytes,
};
use crate::format::{DurableMark, UNIT_BYTES};
use crate::simulated_disk::Random;
use gavel_link::LogPosition;
use gavel_types::Index;

fn body(seq: u64) -> Vec<u8> {
    (0..20 + seq as usize % 300).map(|n| (n as u64 * 7 + seq) as u8).collect()
}

fn mark(seq: u64) -> DurableMark {
    let position = LogPosition { generation: seq as u32 % 9, index: Index(10 * seq) };
    DurableMark { position, block_seq: 3 * seq }
}

fn slot(seq: u64) -> Vec<u8> {
    let mut bytes = vec![0xee; VOTE_SLOT_BYTES];
    encode(&VoteRecord { seq, mark: mark(seq), body: &body(seq) }, &mut bytes);
    bytes
}

fn put(file: &mut [u8], seq: u64) {
    let at = slot_offset_bytes(seq) as usize;
    file[at..at + VOTE_SLOT_BYTES].copy_from_slice(&slot(seq));
}

fn written(records: u64) -> Vec<u8> {
    let mut file = vec![0; VOTE_FILE_BYTES];
    (1..=records).for_each(|seq| put(&mut file, seq));
    file
}

#[track_caller]
fn finds(file: &[u8], seq: u64) {
    let found = newest(file).expect("it can be read");
    match seq {
        0 => assert_eq!(found, None),
        _ => assert_eq!(found, Some(VoteRecord { seq, mark: mark(seq), body: &body(seq) })),
    }
}

#[test]
fn the_newest_is_found() {
    (0..6).for_each(|seq| finds(&written(seq), seq));
}

// A write that is torn between sectors leaves either the previous record or the new one.
#[test]
fn a_torn_write_leaves_the_vote_before_it() {
    for seq in 1..6_u64 {
        for torn in 0..4 {
            let mut file = written(seq - 1);
            let at = slot_offset_bytes(seq) as usize;
            let new = slot(seq);
            for half in (0..2).filter(|half| torn & (1 << half) != 0) {
                let unit = half * UNIT_BYTES..(half + 1) * UNIT_BYTES;
                file[at + unit.start..at + unit.end].copy_from_slice(&new[unit]);
            }
            finds(&file, if torn == 0 { seq - 1 } else { seq });
        }
    }
}

#[test]
fn a_bit_flip_in_one_copy_does_not_lose_the_vote() {
    let mut random = Random::new(1);
    for seq in 1..6 {
        for _ in 0..2_000 {
            let mut file = written(seq);
            file[random.below(VOTE_FILE_BYTES)] ^= 1 << random.below(8);
            finds(&file, seq);
        }
    }
}

#[test]
fn a_vote_that_cannot_be_read_is_not_forgotten() {
    let mut file = written(4);
    for unit in 0..4 {
        file[unit * UNIT_BYTES + 100] ^= 1;
    }
    assert_eq!(newest(&file), Err(VoteLost));
    assert!(VoteLost.to_string().contains("must not vote again under this name"));
}

fn damage(file: &mut [u8], units: std::ops::Range<usize>) {
    for unit in units {
        file[unit * UNIT_BYTES + 100] ^= 1;
    }
}

// Raft 5.2: a node whose only vote is lost would vote again in the same term.
#[test]
fn a_corrupt_first_vote_is_not_taken_for_an_empty_file() {
    let mut file = written(1);
    damage(&mut file, 2..4);
    assert_eq!(newest(&file), Err(VoteLost));
    // One copy is blank and the other corrupt, with no other record: the vote may have been sent.
    for lost in 2..4 {
        let mut file = written(1);
        damage(&mut file, 2..4);
        file[lost * UNIT_BYTES..(lost + 1) * UNIT_BYTES].fill(0);
        assert_eq!(newest(&file), Err(VoteLost));
    }
}

// Raft 5.2: the previous vote must not be taken for the newest.
#[test]
fn a_corrupt_newest_vote_does_not_fall_back_to_the_previous_one() {
    for seq in 2..6 {
        let mut file = written(seq);
        let newer = slot_offset_bytes(seq) as usize / UNIT_BYTES;
        damage(&mut file, newer..newer + 2);
        assert_eq!(newest(&file), Err(VoteLost));
    }
}

// The other slot's second copy was never written, so its record was never acted on.
#[test]
fn a_torn_write_whose_one_copy_is_corrupt_leaves_the_previous_vote() {
    let mut file = written(1);
    file[..UNIT_BYTES].copy_from_slice(&slot(2)[..UNIT_BYTES]);
    damage(&mut file, 0..1);
    finds(&file, 1);
    let mut file = written(4);
    let at = slot_offset_bytes(5) as usize;
    file[at..at + UNIT_BYTES].copy_from_slice(&slot(5)[..UNIT_BYTES]);
    damage(&mut file, at / UNIT_BYTES..at / UNIT_BYTES + 1);
    finds(&file, 4);
}

#[test]
fn a_slot_overwritten_with_the_other_slots_record_counts_as_a_lost_vote() {
    let mut file = written(2);
    file[..VOTE_SLOT_BYTES].copy_from_slice(&slot(9));
    assert_eq!(newest(&file), Err(VoteLost));
    file[UNIT_BYTES..VOTE_SLOT_BYTES].copy_from_slice(&slot(2)[UNIT_BYTES..]);
    finds(&file, 2);
}

#[test]
fn bytes_that_are_no_votes_are_not_an_empty_file() {
    for unit in 0..4 {
        let mut file = written(0);
        file[unit * UNIT_BYTES + 4_000] = 1;
        assert_eq!(newest(&file), Err(VoteLost));
    }
}
