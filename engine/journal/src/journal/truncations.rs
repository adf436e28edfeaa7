//! Writes the truncations of a member's log.
//!
//! Inputs -> outputs: truncations from a ring, in order with the records -> the truncation that is
//! due; the durable mark for the next block.
//! Invariants: a truncation takes effect exactly between the records around it. From then on the
//! durable mark is of the new generation, covers no truncated record, and does not advance until
//! the truncation itself is durable (SAFETY 1, 3).
//! Limits: the ring's depth.
//! Not here: the decision to truncate (replication).

use super::Journal;
use crate::block::BlockFrame;
use crate::format::{DurableMark, LogId, TruncationFields};
use gavel_contract::LogStore;
use gavel_link::{LogPosition, Reader};
use gavel_types::Stamp;

/// A request to truncate the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogTruncation {
    /// The truncation takes effect after this many records of the journal's ring.
    pub after_records: u64,
    /// The log's new last record. Its time is at least that of every earlier record.
    pub last: Stamp,
    /// True if a durable snapshot replaces all records up to `last`. Otherwise the log has them,
    /// and is cut after `last`.
    pub behind_snapshot: bool,
}

/// What a journal knows of truncations.
#[derive(Debug)]
pub(super) struct Truncations {
    /// None for a log that is never truncated.
    ring: Option<Reader<LogTruncation>>,
    /// True if the first block must be a truncation that records the log's damage.
    mends: bool,
    /// As [`crate::LogPoint::floor`].
    floor: LogId,
    /// The log's current generation.
    generation: u32,
    /// The durable mark for blocks of the new generation while the truncation is in flight.
    mark: LogPosition,
}

impl Truncations {
    pub(super) fn new(durable: LogPosition, floor: LogId, mends: bool) -> Self {
        Self { ring: None, mends, floor, generation: durable.generation, mark: durable }
    }

    #[inline]
    pub(super) fn are_pending(&self) -> bool {
        self.mends || self.ring.as_ref().is_some_and(|ring| !ring.is_empty())
    }

    /// Records that may be taken before the next truncation.
    pub(super) fn records_before(&self, taken: u64) -> u64 {
        let next = self.ring.as_ref().and_then(Reader::peek);
        next.map_or(u64::MAX, |truncation| truncation.after_records - taken)
    }

    /// The truncation that is due after `taken` records, if any.
    fn due(&mut self, taken: u64, last: Stamp) -> Option<LogTruncation> {
        if self.mends {
            return Some(LogTruncation { after_records: 0, last, behind_snapshot: false });
        }
        let next = self.ring.as_ref().and_then(Reader::peek)?;
        assert!(next.after_records >= taken, "a truncation is put before the records behind it");
        (next.after_records == taken).then_some(*next)
    }

    /// Clears `floor` once the log has regained the length that it had before the damage.
    #[inline]
    pub(super) fn pass(&mut self, last: Stamp) {
        if LogId::from(last) >= self.floor {
            self.floor = LogId::ORIGIN;
        }
    }

    pub(super) fn is_unsure(&self) -> bool {
        self.floor > LogId::ORIGIN
    }
}

impl<S: LogStore> Journal<S> {
    /// Sets the ring from which the journal reads truncations.
    ///
    /// # Panics
    /// If the journal has already taken records.
    pub fn follow_truncations(&mut self, truncations: Reader<LogTruncation>) {
        assert_eq!(
            self.counts.records, 0,
            "truncations are counted from the journal's first record on"
        );
        self.truncations.ring = Some(truncations);
    }

    /// The generation of a block that is issued now.
    pub(super) fn generation(&self) -> u32 {
        self.truncations.generation
    }

    /// The durable mark to put into a block that is issued now.
    pub(super) fn mark(&self) -> DurableMark {
        let position = match self.durable.position.generation == self.truncations.generation {
            true => self.durable.position,
            false => self.truncations.mark,
        };
        DurableMark { position, ..self.durable }
    }

    /// Issues the truncation that is due, if any. The caller has checked that a block can be
    /// issued.
    #[cold]
    pub(super) fn truncate_if_due(&mut self) -> bool {
        let last = self.builder.last();
        let Some(truncation) = self.truncations.due(self.counts.records, last) else {
            return false;
        };
        let was_mended = core::mem::take(&mut self.truncations.mends);
        if !was_mended && let Some(ring) = &mut self.truncations.ring {
            let taken = ring.pop();
            assert!(taken.is_some(), "what was looked at is taken");
        }
        assert!(
            truncation.behind_snapshot || truncation.last.index <= last.index,
            "a log is cut within it"
        );
        let before = self.mark().position;
        let index = match truncation.behind_snapshot {
            true => truncation.last.index,
            false => before.index.min(truncation.last.index),
        };
        self.truncations.generation = before.generation + 1;
        self.truncations.mark = LogPosition { generation: self.truncations.generation, index };
        self.truncations.pass(truncation.last);
        let fields = TruncationFields {
            floor: self.truncations.floor,
            behind_snapshot: truncation.behind_snapshot,
        };
        self.submit(|builder, frame: &BlockFrame, into| {
            builder.truncate(truncation.last, fields, frame, into)
        });
        true
    }
}
