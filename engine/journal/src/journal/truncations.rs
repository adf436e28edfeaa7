//! Writes the truncations of a member's log.
//!
//! Inputs -> outputs: truncations from a ring, in order with the records -> the truncation that is
//! due; what a block may say of what is durable.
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

/// The log goes on from here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogTruncation {
    /// Takes effect when so many records were put into the journal's ring before it.
    pub after_records: u64,
    /// The last record of the log from now on; with a time that no record before it exceeds.
    pub last: Stamp,
    /// A snapshot that is durable stands for all records up to that one. Otherwise the log has
    /// them, and is cut behind it.
    pub behind_snapshot: bool,
}

/// What a journal knows of truncations.
#[derive(Debug)]
pub(super) struct Truncations {
    /// None for a log that is never truncated.
    ring: Option<Reader<LogTruncation>>,
    /// The first block says that the log is unsure.
    mends: bool,
    /// As [`crate::LogPoint::floor`].
    floor: LogId,
    /// Of the log as it is now.
    generation: u32,
    /// What blocks may say of the new generation while its truncation is on its way.
    mark: LogPosition,
}

impl Truncations {
    pub(super) fn new(durable: LogPosition, floor: LogId, mends: bool) -> Self {
        Self { ring: None, mends, floor, generation: durable.generation, mark: durable }
    }

    /// Records that may be taken before the next truncation.
    pub(super) fn records_before(&self, taken: u64) -> u64 {
        let next = self.ring.as_ref().and_then(Reader::peek);
        next.map_or(u64::MAX, |truncation| truncation.after_records - taken)
    }

    /// The truncation that is due after so many records.
    fn due(&mut self, taken: u64, last: Stamp) -> Option<LogTruncation> {
        if self.mends {
            return Some(LogTruncation { after_records: 0, last, behind_snapshot: false });
        }
        let next = self.ring.as_ref().and_then(Reader::peek)?;
        assert!(next.after_records >= taken, "a truncation is put before the records behind it");
        (next.after_records == taken).then_some(*next)
    }

    /// The log is as long as it ever was.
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
    /// Truncates the log where this ring says.
    ///
    /// # Panics
    /// If records were taken.
    pub fn follow_truncations(&mut self, truncations: Reader<LogTruncation>) {
        assert_eq!(
            self.counts.records, 0,
            "truncations are counted from the journal's first record on"
        );
        self.truncations.ring = Some(truncations);
    }

    /// The generation of what is issued now.
    pub(super) fn generation(&self) -> u32 {
        self.truncations.generation
    }

    /// What a block that is issued now says of what is durable.
    pub(super) fn mark(&self) -> DurableMark {
        let position = match self.durable.position.generation == self.truncations.generation {
            true => self.durable.position,
            false => self.truncations.mark,
        };
        DurableMark { position, ..self.durable }
    }

    /// Issues the truncation that is due, if there is one and room for it.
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
