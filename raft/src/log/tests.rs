//! Compares the run-based log with a plain list of terms.

use super::*;
use gavel_types::Random;

fn at(index: u64) -> Index {
    Index(index)
}

fn run(first: u64, term: u64) -> TermRun {
    TermRun { first_index: at(first), term: Term(term) }
}

/// A log with these terms, from index 1.
fn log(terms: &[u64]) -> Log {
    let mut log = Log::new(LogId::default(), &[], at(0), 0);
    for (place, term) in terms.iter().enumerate() {
        log.append(Term(*term), at(place as u64 + 1));
    }
    log
}

fn random_terms(random: &mut Random, len_max: u64) -> Vec<u64> {
    let mut term = 1;
    (0..random.below(len_max + 1))
        .map(|_| {
            term += random.below(3) / 2;
            term
        })
        .collect()
}

fn term_in(terms: &[u64], index: u64) -> Option<Term> {
    match index {
        0 => Some(Term(0)),
        _ => terms.get(index as usize - 1).map(|term| Term(*term)),
    }
}

#[test]
fn a_term_is_found_at_every_index() {
    let mut random = Random::new(1);
    for _ in 0..200 {
        let terms = random_terms(&mut random, 12);
        let log = log(&terms);
        for index in 0..15 {
            assert_eq!(log.term_at(at(index)), term_in(&terms, index), "{terms:?} at {index}");
        }
    }
}

#[test]
fn a_conflict_is_where_terms_first_differ() {
    let mut random = Random::new(2);
    let mut found = 0;
    for _ in 0..2_000 {
        let ours = random_terms(&mut random, 12);
        let theirs = random_terms(&mut random, 12);
        let our_log = log(&ours);
        let their_log = log(&theirs);
        let prev = random.below(theirs.len().min(ours.len()) as u64 + 1);
        let (runs, last) = their_log.runs_between(at(prev), at(theirs.len() as u64));
        assert!(runs.are_sound(at(prev + 1), last, Term(0), Term(99)));
        let expected = (prev + 1..=last.0.min(ours.len() as u64))
            .find(|index| term_in(&ours, *index) != term_in(&theirs, *index));
        found += usize::from(expected.is_some());
        assert_eq!(our_log.conflict(runs.as_slice(), last), expected.map(Index));
    }
    assert!(found > 500);
}

// Raft 5.3: one rejection finds the last common entry, or skips all the runs that it reports.
#[test]
fn logs_diverge_after_the_highest_index_of_equal_term() {
    let mut random = Random::new(3);
    let mut exact = 0;
    for _ in 0..2_000 {
        let leader = random_terms(&mut random, 12);
        let follower = random_terms(&mut random, 12);
        let leader_log = log(&leader);
        let follower_log = log(&follower);
        let top = random.below(follower.len() as u64 + 1);
        let runs = follower_log.runs_below(at(top));
        let found = leader_log.parting(runs.as_slice(), at(top));
        let lowest = runs.as_slice().first().map_or(1, |run| run.first_index.0);
        let expected = (lowest..=top)
            .rev()
            .find(|index| term_in(&leader, *index) == term_in(&follower, *index));
        exact += usize::from(expected.is_some());
        let otherwise = (lowest - 1).min(leader.len() as u64);
        assert_eq!(found.0, expected.unwrap_or(otherwise), "{leader:?} {follower:?} {top}");
    }
    assert!(exact > 500);
}

#[test]
fn compaction_keeps_later_entries() {
    let terms = [1, 1, 2, 2, 2, 5];
    for index in 0..=6 {
        let mut compacted = log(&terms);
        compacted.compact(at(index));
        assert_eq!(compacted.base().index, at(index));
        for asked in 0..=7 {
            let expected = if asked < index { None } else { term_in(&terms, asked) };
            assert_eq!(compacted.term_at(at(asked)), expected, "{asked} of {index}");
        }
        compacted.append(Term(6), at(7));
        assert_eq!(compacted.last(), LogId { term: Term(6), index: at(7) });
    }
}

// SAFETY 1: a write completion from before a truncation does not count for the new entries.
#[test]
fn a_write_completion_from_before_a_truncation_is_ignored() {
    let mut log = log(&[1, 1, 1]);
    let before = LogPosition { generation: log.generation(), index: at(3) };
    log.truncate(at(1));
    log.append(Term(2), at(3));
    assert!(!log.set_durable(before));
    assert_eq!(log.durable(), at(0));
    assert!(log.set_durable(LogPosition { generation: log.generation(), index: at(3) }));
}

// Raft 7: entries after a snapshot are kept if the log has the snapshot's last entry.
#[test]
fn a_snapshot_keeps_later_entries_only_if_the_log_matches() {
    let mut fits = log(&[1, 2, 2]);
    assert!(fits.restore(LogId { term: Term(2), index: at(2) }));
    assert_eq!(fits.last().index, at(3));
    let mut differs = log(&[1, 1, 1]);
    assert!(!differs.restore(LogId { term: Term(2), index: at(2) }));
    assert_eq!(differs.last(), LogId { term: Term(2), index: at(2) });
    assert_eq!(differs.generation(), 1);
}

// Raft 5.4.2: however many uncommitted terms a log has, it must accept another.
#[test]
fn a_log_takes_any_number_of_terms() {
    let terms: Vec<u64> = (1..=RUNS_MAX as u64 + 50).collect();
    let mut long = log(&terms);
    long.append(Term(999), at(terms.len() as u64 + 1));
    assert_eq!(long.base(), LogId::default());
    assert_eq!(long.runs().len(), RUNS_MAX + 51);
    assert_eq!(long.term_at(at(7)), Some(Term(7)));
    let found = Log::new(LogId::default(), long.runs(), long.last().index, 0);
    assert_eq!(found.runs(), long.runs());
    long.compact(at(RUNS_MAX as u64));
    assert_eq!(long.runs().len(), 51);
}

#[test]
fn malformed_runs_are_detected() {
    let mut runs = Runs::one(run(5, 2));
    assert!(runs.are_sound(at(5), at(9), Term(2), Term(3)));
    assert!(!runs.are_sound(at(4), at(9), Term(2), Term(3)), "a gap");
    assert!(!runs.are_sound(at(5), at(9), Term(3), Term(3)), "older than what is before");
    assert!(!runs.are_sound(at(5), at(4), Term(1), Term(3)), "more than was sent");
    runs.push(run(7, 4));
    assert!(!runs.are_sound(at(5), at(9), Term(2), Term(3)), "newer than the sender");
    assert!(runs.are_sound(at(5), at(9), Term(2), Term(4)));
    assert!(!runs.are_sound(at(5), at(6), Term(2), Term(4)));
    assert!(Runs::default().are_sound(at(5), at(4), Term(9), Term(1)));
}
