//! Makes the blocks with which a log ends at another record. A truncation block cannot do that for
//! a committed record, because every reader applies that record before it meets the truncation.
//!
//! Inputs -> outputs: a log and a record -> a position, and the bytes that follow it from now on.
//! Invariants: the log is only read. Each new block is one unit, so none crosses a segment's end.
//! Not here: writing the new segments, and keeping the old ones.

use crate::block::{BlockBuilder, BlockFrame};
use crate::format::{BlockName, DurableMark, UNIT_BYTES};
use crate::recovery::{LogPoint, Place, Refusal, Step};
use crate::tail::Tail;
use alloc::vec::Vec;
use gavel_contract::LogReader;
use gavel_link::LogPosition;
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
            found = Some((before, block.name, kept.chain([last]).copied().collect::<Vec<_>>()));
        }
    }
    let found = found.filter(|(before, ..)| before.commit < index && index <= end.last.index);
    Ok(found.map(|(before, name, records)| NewTail {
        place: before.next_place(segment_bytes),
        bytes: blocks(&before, name, &records, Index(index.0 - 1)),
    }))
}

/// Encodes the records after `point`, and a seal that marks them durable.
fn blocks(
    point: &LogPoint,
    mut name: BlockName,
    mut records: &[LogRecord],
    commit: Index,
) -> Vec<u8> {
    let mut builder = BlockBuilder::new(UNIT_BYTES, point.last);
    let mut chain = point.chain;
    let mut bytes = Vec::new();
    loop {
        let position = LogPosition { index: builder.last().index, ..point.marked };
        let durable = DurableMark { position, block_seq: name.block_seq - 1 };
        builder.begin(UNIT_BYTES);
        let taken = records.iter().take_while(|record| builder.offer(record)).count();
        records = &records[taken..];
        let frame = BlockFrame { name, durable, commit: commit.min(builder.last().index), chain };
        let mut unit = [0; UNIT_BYTES];
        chain = builder.close(&frame, &mut unit).chain_after();
        bytes.extend(unit);
        name.block_seq += 1;
        if taken == 0 {
            return bytes;
        }
    }
}
