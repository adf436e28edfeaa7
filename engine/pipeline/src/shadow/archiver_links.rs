//! The shadow's links with an archiver. The shadow never waits for it.

use super::log_retention::Hold;
use super::{Shadow, State};
use crate::archive::{Fed, HoldHandles};
use gavel_contract::SegmentNo;
use gavel_journal::LogPoint;
use gavel_link::{Counter, CounterWriter, Watermark, Writer, counter, flag, ring};
use gavel_types::LogRecord;

/// The shadow's ends of the links.
#[derive(Debug)]
pub(super) struct ToArchive {
    records: Writer<LogRecord>,
    blocks: Writer<(usize, LogPoint)>,
    /// How often the archiver has asked for a snapshot.
    pub(super) asked: Counter,
}

/// The archiver's ends of the links.
pub(crate) struct ArchiverEnds {
    pub(crate) fed: Fed,
    pub(crate) needed: CounterWriter<SegmentNo>,
    pub(crate) asks: CounterWriter,
    pub(crate) held_after: CounterWriter,
    pub(crate) hold: HoldHandles,
    /// The last record at which a majority's state matched the shadow's; `None` on a single node.
    pub(crate) confirmed: Option<Counter>,
}

impl ToArchive {
    /// Gives the archiver the records of the log block that ends at `point`, if they fit its rings.
    pub(super) fn offer(&mut self, block: &[LogRecord], point: LogPoint) {
        if !block.is_empty() && self.blocks.has_room(1) && self.records.free() >= block.len() {
            block.iter().for_each(|record| self.records.push(*record));
            self.blocks.push((block.len(), point));
        }
    }
}

impl<M, R, F, C> Shadow<M, R, F, C> {
    /// From now on the shadow offers its records to an archiver, and keeps up to `segments_max`
    /// segments of the log for it.
    pub(crate) fn feed_archive(
        &mut self,
        slots: usize,
        segments_max: u64,
        applied: Watermark,
    ) -> ArchiverEnds {
        let State::Fresh(origin) = &self.state else { panic!("an archiver is added before a run") };
        let marks = origin.truncation.as_ref().map(|links| links.marks.clone());
        let (records_in, records) = ring(slots);
        let (blocks_in, blocks) = ring(slots / 4);
        let (needed_in, needed) = counter();
        let (asks, asked) = counter();
        let (held_after_in, held_after) = counter();
        let (elsewhere_in, elsewhere) = counter();
        let (is_exceeded_in, is_exceeded) = flag();
        let links = &mut self.context.links;
        links.floor.hold = Some(Hold::new(needed, segments_max, elsewhere, is_exceeded_in));
        links.archive = Some(ToArchive { records: records_in, blocks: blocks_in, asked });
        let durable = self.durable.clone();
        let commit = self.commit.clone();
        ArchiverEnds {
            fed: Fed { records, blocks, durable, commit, applied, marks },
            needed: needed_in,
            asks,
            held_after: held_after_in,
            hold: HoldHandles { held_after, elsewhere: elsewhere_in, is_exceeded },
            confirmed: self.context.auditor.as_ref().map(|it| it.confirmed.clone()),
        }
    }
}
