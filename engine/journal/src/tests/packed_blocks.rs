//! Packed blocks, beside the plain blocks of the same records.

use super::{Image, Rig, plan, records_of, scan_all};
use crate::block::{BlockBuilder, Decoder};
use crate::format::{
    BLOCK_BYTES_MAX, BlockFields, BlockKind, HEADER_BYTES, MAGIC, PACKED_RECORDS_MAX,
    UNIT_ROOM_BYTES,
};
use gavel_delta::{GROWTH_BYTES_MAX, Packer};
use gavel_types::{Command, Index, LogRecord, Nanos, SeqNo, Stamp};
use zerocopy::IntoBytes;

/// Records of two kinds that differ in a few bytes, as a client's orders do.
pub(super) fn orders(count: u64) -> Vec<LogRecord> {
    let mut records = records_of(1, count);
    let like = records[0].command;
    for (number, record) in (1_u64..).zip(&mut records) {
        let kind = 16 + number as u8 % 2;
        let client_seq = SeqNo(number);
        record.command = Command { kind, client_seq, len: 88, ..like };
        record.command.body[..8].copy_from_slice(&number.to_le_bytes());
    }
    records
}

/// Gives four of five records a receive time.
pub(super) fn with_receive_times(mut records: Vec<LogRecord>) -> Vec<LogRecord> {
    for record in records.iter_mut().filter(|it| !it.stamp.index.0.is_multiple_of(5)) {
        record.command.received = Nanos(record.stamp.time.0 - 1);
    }
    records
}

/// The bytes that a journal writes for these records, which must read back the same.
fn log_bytes(records: &[LogRecord], packs: bool) -> u64 {
    let mut rig = Rig::fresh(&plan());
    if packs {
        rig.pack();
    }
    rig.push(records);
    rig.settle();
    assert_eq!(scan_all(&rig.disk, plan().segment_bytes).unwrap().1, records);
    rig.journal.counts().bytes
}

/// How many of these records one packed block takes.
fn taken(records: &[LogRecord]) -> usize {
    let mut builder = BlockBuilder::new(BLOCK_BYTES_MAX, Stamp::default());
    builder.begin_packed(BLOCK_BYTES_MAX);
    records.iter().take_while(|record| builder.offer(record)).count()
}

#[test]
fn packing_shrinks_orders_and_bounds_the_growth_of_noise() {
    let orders = orders(1_000);
    let noise = records_of(1, 1_000);
    assert!(6 * log_bytes(&orders, true) < log_bytes(&orders, false));
    assert!(log_bytes(&noise, true) < 2 * log_bytes(&noise, false));
}

#[test]
fn a_packed_block_ends_at_its_limit_and_with_its_term() {
    let mut records = orders(u64::from(PACKED_RECORDS_MAX) + 1);
    assert_eq!(taken(&records), PACKED_RECORDS_MAX as usize);
    records[7].stamp.term.0 += 1;
    assert_eq!(taken(&records), 7);
}

#[test]
fn a_packed_record_that_would_look_like_a_header_begins_the_next_block() {
    // Each record is the first of its kind, and so is stored whole.
    let mut records = orders(40);
    (0..).zip(&mut records).for_each(|(kind, record)| record.command.kind = kind);
    assert_eq!(taken(&records), 40);
    let room = UNIT_ROOM_BYTES - HEADER_BYTES;
    let each = GROWTH_BYTES_MAX + LogRecord::BASE_BYTES;
    let bytes = &mut records[room / each].as_mut_bytes()[room % each - GROWTH_BYTES_MAX..];
    bytes[..MAGIC.len()].copy_from_slice(&MAGIC);
    assert_eq!(taken(&records), room / each);
}

#[test]
fn a_packed_record_that_contradicts_its_header_is_malformed() {
    let fields = BlockFields { kind: BlockKind::Packed, ..Image::new(1).block(3).fields };
    let malformed = |spoil: fn(&mut LogRecord)| {
        let mut records = orders(3);
        let mut packer = Packer::new(0);
        spoil(&mut records[1]);
        records.iter().for_each(|record| packer.put(0, record.as_bytes()));
        Decoder::default().decode(&fields, packer.packed()).malformed
    };
    assert_eq!(malformed(|_| {}), None);
    assert_eq!(malformed(|it| it.stamp.index.0 += 1), Some(Index(2)));
    assert_eq!(malformed(|it| it.stamp.term.0 += 1), Some(Index(2)));
    assert_eq!(malformed(|it| it.command.len = 0), Some(Index(2)));
    assert_eq!(malformed(|it| it.command.len = 89), Some(Index(2)));
}

#[test]
fn receive_times_read_back_from_plain_and_packed_blocks() {
    for records in [orders(1_000), records_of(1, 1_000)] {
        let timed = with_receive_times(records.clone());
        for packs in [false, true] {
            assert!(log_bytes(&timed, packs) > log_bytes(&records, packs));
        }
    }
}
