//! The log of a cluster's member, which may have cut off what it had written.
//!
//! Inputs -> outputs: a log, and what the node's vote says of it -> the records that are left, in
//! order; where the log goes on from another place.
//! Invariants: a record that was cut off is not shown, whatever else can be read of it.
//! Limits: records that are not known to be committed are kept in memory until the end.
//! Not here: what others have of the log.

use gavel_contract::{LogReader, SegmentNo, StoreFault};
use gavel_journal::format::{BlockKind, DurableMark};
use gavel_journal::inspect::{self, BlockSeen};
use gavel_journal::recovery::{Breach, Damaged, LogPoint, Recovered, Refusal, Step, scan_member};
use gavel_types::{Index, LogRecord};
use std::collections::VecDeque;

/// Reads the log from a point on: `apply` is given what is left of it. Also returns how many
/// records at its end are not known to be committed.
///
/// # Errors
/// As recovery's, and where the log goes on behind a snapshot that is not taken over yet.
pub(super) fn read(
    reader: &mut impl LogReader,
    segment_bytes: u64,
    from: &LogPoint,
    mark: &DurableMark,
    apply: &mut impl FnMut(&LogRecord),
) -> Result<(Recovered, u64), Refusal> {
    let mut tail: VecDeque<LogRecord> = VecDeque::new();
    let (mut applied, mut is_broken) = (from.last.index, false);
    let recovered = scan_member(reader, segment_bytes, from, mark, &mut |step| match step {
        Step::Record(record) => tail.push_back(*record),
        Step::Truncation { last, behind_snapshot } => {
            is_broken |= behind_snapshot || last.index < applied;
            tail.truncate(last.index.0.saturating_sub(applied.0) as usize);
        }
        Step::Decided(commit) => {
            while let Some(record) = tail.pop_front_if(|record| record.stamp.index <= commit) {
                applied = record.stamp.index;
                apply(&record);
            }
        }
    })?;
    if is_broken {
        return Err(Refusal::Broken { place: recovered.end, breach: Breach::Truncated });
    }
    if let Some(Damaged { place, how, .. }) = recovered.damaged {
        return Err(Refusal::Corrupt { place, how });
    }
    tail.iter().for_each(apply);
    Ok((recovered, tail.len() as u64))
}

/// Where a log goes on from another place: there, and the first record that follows.
#[derive(Debug, Default)]
pub(super) struct Truncations(Vec<((SegmentNo, u64), Index)>);

impl Truncations {
    /// Looks at every block.
    ///
    /// # Errors
    /// If a segment cannot be read.
    pub(super) fn of(reader: &mut impl LogReader) -> Result<Self, StoreFault> {
        let mut truncations = Vec::new();
        inspect::blocks(reader, &mut |seen, _| {
            if seen.fields.kind == BlockKind::Truncation && seen.damage.is_none() {
                truncations.push(((seen.segment, seen.offset_bytes), seen.fields.first_index));
            }
        })?;
        Ok(Self(truncations))
    }

    /// True if a record of this block was cut off later.
    pub(super) fn cut(&self, seen: &BlockSeen, record: Index) -> bool {
        let at = (seen.segment, seen.offset_bytes);
        self.0.iter().any(|(truncation, first)| *truncation > at && record >= *first)
    }
}
