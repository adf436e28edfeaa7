//! Makes the blocks with which a log ends at another record. A truncation block cannot do that for
//! a committed record, because every reader applies that record before it meets the truncation.
//!
//! Inputs -> outputs: a log and a record -> a position, and the bytes that follow it from now on.
//! Invariants: the log is only read. No new block crosses a segment's end.
//! Not here: writing the new segments, and keeping the old ones.

use crate::offline_append::Appender;
use crate::recovery::{LogPoint, Place, Refusal, Step};
use crate::tail::Tail;
use alloc::vec::Vec;
use gavel_contract::LogReader;
use gavel_types::{Index, LogRecord};

/// The new end of a log. All bytes after it must be zero.
#[derive(Debug)]
pub struct NewTail {
    pub place: Place,
    /// Whole blocks. What does not fit the segment of `place` continues in the next ones.
    pub bytes: Vec<u8>,
}

/// Replaces the record with the index of `last`, and drops all later ones. The log is read between
/// the two points. `None` if it lacks that index, or an earlier block calls the record committed.
///
/// # Errors
/// [`Refusal`] if the log cannot be read.
pub fn replace_tail(
    reader: impl LogReader,
    segment_bytes: u64,
    [from, end]: [&LogPoint; 2],
    last: &LogRecord,
) -> Result<Option<NewTail>, Refusal> {
    let index = last.stamp.index;
    let mut tail = Tail::new(reader, segment_bytes, *from);
    // After truncations, several blocks may have had this index. The last one counts.
    let mut found = None;
    loop {
        let before = tail.point();
        let mut has_index = false;
        let block = tail.step(end.end.block_seq - 1, &mut |step| {
            has_index |= matches!(step, Step::Record(record) if record.stamp.index == index);
        })?;
        let Some(block) = block else { break };
        if has_index {
            let kept = tail.block().iter().filter(|record| record.stamp.index < index);
            let records = Vec::from_iter(kept.chain([last]).copied());
            found = Some((before, block.name.incarnation, records));
        }
    }
    let found = found.filter(|(before, ..)| before.commit < index && index <= end.last.index);
    let Some((before, incarnation, records)) = found else { return Ok(None) };
    let mut appender = Appender::new(before, incarnation, segment_bytes);
    appender.commit = Index(index.0 - 1);
    let mut records = &records[..];
    let mut bytes = Vec::new();
    while !records.is_empty() {
        bytes.extend(appender.block(&mut records).1);
    }
    bytes.extend(appender.seal().1);
    Ok(Some(NewTail { place: before.next_place(segment_bytes), bytes }))
}
