//! The records of a log that may be growing, or may have been truncated.
//!
//! Invariants: a record that was truncated is not handed out.
//! Limits: a member's records stay in memory until the log says that they are committed.

use gavel_contract::LogReader;
use gavel_journal::format::DurableMark;
use gavel_journal::recovery::{Breach, Damaged, LogPoint, Recovered, Refusal, Step, scan_member};
use gavel_types::LogRecord;
use std::collections::VecDeque;

/// Reads the log from a point on. `vote` is the durable mark of a member's vote, None for a single
/// node. Also returns how many records at the end are not known to be committed.
///
/// # Errors
/// As for recovery, and if the log continues after a snapshot that is not adopted yet.
pub fn read_records(
    reader: &mut impl LogReader,
    segment_bytes: u64,
    from: &LogPoint,
    vote: Option<&DurableMark>,
    apply: &mut dyn FnMut(&LogRecord),
) -> Result<(Recovered, u64), Refusal> {
    let mark = vote.copied().unwrap_or_default();
    let mut tail: VecDeque<LogRecord> = VecDeque::new();
    let mut applied = from.last.index;
    let mut is_broken = false;
    let mut missing_snapshot = None;
    let recovered = scan_member(reader, segment_bytes, from, &mark, &mut |step| match step {
        Step::Truncation { last, behind_snapshot: true } => {
            is_broken = true;
            missing_snapshot = Some(last.index);
        }
        _ if is_broken => {}
        Step::Record(record) if vote.is_none() => apply(record),
        Step::Record(record) => tail.push_back(*record),
        Step::Truncation { last, .. } => {
            is_broken = vote.is_none() || last.index < applied;
            tail.truncate(last.index.0.saturating_sub(applied.0) as usize);
        }
        Step::Decided(commit) => {
            while let Some(record) = tail.pop_front_if(|record| record.stamp.index <= commit) {
                applied = record.stamp.index;
                apply(&record);
            }
        }
    })?;
    if let Some(index) = missing_snapshot {
        return Err(Refusal::SnapshotMissing { index });
    }
    if is_broken {
        return Err(Refusal::Broken { place: recovered.end, breach: Breach::Truncated });
    }
    if let Some(Damaged { place, how, .. }) = recovered.damaged {
        // A running node may have written the missing block, and later ones, since
        // its place was read. Then a second read finds it; real damage stays.
        let again = scan_member(reader, segment_bytes, &recovered.point(), &mark, &mut |_| ())?;
        if again.blocks == 0 {
            return Err(Refusal::Corrupt { place, how });
        }
    }
    tail.iter().for_each(apply);
    Ok((recovered, tail.len() as u64))
}
