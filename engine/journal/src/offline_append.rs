//! Appends records to the log of a node that does not run.
//!
//! Inputs -> outputs: the log's end and the next records -> blocks, each with its place.
//! Invariants: only a seal marks the new blocks durable, so recovery cuts an interrupted append as
//! it cuts a torn write.
//! Limits: `BLOCK_BYTES`.
//! Not here: writing and syncing the segments, which must exist.

use crate::block::{BlockBuilder, BlockFrame};
use crate::format::{BlockName, DurableMark, UNIT_BYTES};
use crate::recovery::{LogPoint, Place};
use alloc::vec;
use alloc::vec::Vec;
use gavel_link::LogPosition;
use gavel_types::{Index, LogRecord};

/// The size of a full block.
const BLOCK_BYTES: usize = 64 << 10;

/// Makes the blocks that continue a log.
pub struct Appender {
    builder: BlockBuilder,
    block: Vec<u8>,
    end: LogPoint,
    segment_bytes: u64,
    durable: DurableMark,
    /// How far the appended records are known to be committed.
    pub commit: Index,
    /// True if every build that may read the log knows packed blocks.
    pub packs: bool,
}

impl Appender {
    /// Continues after `end`, which is durable. No block that stays on the disk after it may have
    /// this `incarnation`, or a later one.
    #[must_use]
    pub fn new(end: LogPoint, incarnation: u64, segment_bytes: u64) -> Self {
        Self {
            builder: BlockBuilder::new(BLOCK_BYTES, end.last),
            block: vec![0; BLOCK_BYTES],
            end: LogPoint { incarnation, ..end },
            segment_bytes,
            durable: mark_at(&end),
            commit: end.commit,
            packs: false,
        }
    }

    /// Makes the next block of as many `records` as fit, and takes those off their front.
    ///
    /// # Panics
    /// If the records do not continue the log.
    pub fn block(&mut self, records: &mut &[LogRecord]) -> (Place, &[u8]) {
        let room_bytes = self.segment_bytes - self.end.next_place(self.segment_bytes).offset_bytes;
        let block_bytes = BLOCK_BYTES.min(room_bytes as usize);
        match self.packs {
            true => self.builder.begin_packed(block_bytes),
            false => self.builder.begin(block_bytes),
        }
        let taken = records.iter().take_while(|record| self.builder.offer(record)).count();
        *records = &records[taken..];
        self.close()
    }

    /// Makes a seal. The caller must have synced all earlier blocks.
    pub fn seal(&mut self) -> (Place, &[u8]) {
        self.durable = mark_at(&self.end);
        self.builder.begin(UNIT_BYTES);
        self.close()
    }

    fn close(&mut self) -> (Place, &[u8]) {
        let place = self.end.next_place(self.segment_bytes);
        self.end.last = self.builder.last();
        let frame = BlockFrame {
            name: BlockName { incarnation: self.end.incarnation, block_seq: place.block_seq },
            durable: self.durable,
            commit: self.commit.min(self.end.last.index),
            chain: self.end.chain,
        };
        let fields = self.builder.close(&frame, &mut self.block);
        self.end.pass(place, &fields);
        (place, &self.block[..fields.block_bytes()])
    }
}

/// The mark which says that all before `point` is durable.
fn mark_at(point: &LogPoint) -> DurableMark {
    let position = LogPosition { index: point.last.index, ..point.marked };
    DurableMark { position, block_seq: point.end.block_seq - 1 }
}
