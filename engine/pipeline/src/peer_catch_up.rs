//! Reads the log from disk for lagging peers, and serves snapshots to peers behind the log's start.
//!
//! Inputs -> outputs: a range of records -> the committed ones, in order; a short answer ends with
//! a sentinel record of index 0.
//! Invariants: requests are answered in order. Uncommitted records are not returned; the replicator
//! has them in memory.
//! Limits: [`BLOCKS_PER_CYCLE`]; one block's records are buffered.
//! Not here: running on a hot tile (the supplier blocks in its ports).

mod log_retention;
mod snapshot_transfer;
#[cfg(test)]
mod tests;

pub(crate) use log_retention::Retention;

use crate::committed_log_reader::DecidedTail;
use crate::config_compatibility::Given;
use crate::ring_wiring::SupplyEnds;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::{Agent, Codec, FileStore, LogReader, Now, SegmentNo};
use gavel_journal::{LogPoint, Tail};
use gavel_link::{Reader, Watermark, Writer};
use gavel_replication::{Needed, SnapshotEnds, Supply};
use gavel_types::{Command, Index, LogRecord, Stamp};
use snapshot_transfer::Snapshots;

/// Most blocks read in one duty cycle.
const BLOCKS_PER_CYCLE: usize = 16;

/// How many recent read positions are remembered, so that a repeated request, or a second peer,
/// does not need a whole segment to be read again.
const RECENT_MAX: usize = 1_024;
/// The minimum number of records between two remembered positions.
const RECENT_STEP: u64 = 64;

/// A request that is being answered.
#[derive(Clone, Copy, Debug)]
struct Answer {
    next: Index,
    left: u32,
    /// No more records are available, and the sentinel is still to be sent.
    is_over: bool,
}

/// Serves the replicator's requests for old records and snapshot files.
pub struct Supplier<R, F, C> {
    asks: Reader<Supply>,
    records: Writer<LogRecord>,
    /// From the shadow: ends of segments.
    passed: Reader<LogPoint>,
    retention: Retention,
    needed: Needed,
    tail: DecidedTail<R>,
    segment_bytes: u64,
    /// Where reading can begin, by rising index: about one a segment.
    points: Vec<LogPoint>,
    recent: VecDeque<LogPoint>,
    /// Records of the last block that was read.
    ready: VecDeque<LogRecord>,
    answer: Option<Answer>,
    snapshots: Snapshots<F, C>,
}

/// The supplier's ports for snapshot files.
pub(crate) struct SnapshotSource<F, C> {
    pub(crate) ports: (F, C),
    pub(crate) links: SnapshotEnds,
    pub(crate) given: Given,
    /// The index of this node's newest snapshot.
    pub(crate) newest: Watermark,
}

impl<R: LogReader, F: FileStore, C: Codec> Supplier<R, F, C> {
    /// A supplier that can start reading at any of `points`, which must not be empty.
    pub(crate) fn new(
        (log, segment_bytes, points): (R, u64, Vec<LogPoint>),
        links: SupplyEnds,
        (marks, retention): (Watermark, Retention),
        context: SnapshotSource<F, C>,
    ) -> Self {
        let SnapshotSource { ports, links: snapshot_links, given, newest } = context;
        assert!(points.is_sorted_by_key(|point| point.last.index), "points rise with the log");
        let first = points.first().copied().unwrap_or(LogPoint::ORIGIN);
        let SupplyEnds { asks, records, points: passed, decided } = links;
        let tail = DecidedTail::new(Tail::new(log, segment_bytes, first), marks, decided);
        Self {
            asks,
            records,
            passed,
            retention,
            needed: snapshot_links.needed.clone(),
            tail,
            segment_bytes,
            points,
            recent: VecDeque::new(),
            ready: VecDeque::new(),
            answer: None,
            snapshots: Snapshots::new(ports, snapshot_links, given, newest),
        }
    }

    /// Takes new read positions from the shadow, updates retention, and drops the positions in
    /// discarded segments.
    fn look_at_segments(&mut self) {
        while let Some(point) = self.passed.pop() {
            if self.points.last().is_none_or(|last| last.last.index < point.last.index) {
                self.points.push(point);
            }
        }
        let points = &self.points;
        let segment_bytes = self.segment_bytes;
        let segment_after = |index: Index| {
            let from = points.iter().rfind(|it| it.last.index <= index).or(points.first());
            from.map_or(SegmentNo(u64::MAX), |point| point.next_segment(segment_bytes))
        };
        let held = self.needed.held_after().map(segment_after);
        self.retention.keep_from(segment_after(self.needed.after()), held);
        let floor = self.retention.floor().0;
        self.points.retain(|point| point.next_segment(segment_bytes).0 >= floor);
    }

    /// Positions the reader for a request. False if its first record is no longer in the log.
    fn begin(&mut self, ask: Supply) -> bool {
        let at = self.tail.point();
        let next = self.ready.front().map_or(at.last.index.next(), |record| record.stamp.index);
        let oldest = self.points.first().map_or(ask.from, |point| point.last.index);
        let known =
            self.points.iter().chain(self.recent.iter().filter(|it| it.last.index > oldest));
        let before = known.filter(|it| it.last.index < ask.from).max_by_key(|it| it.last.index);
        // Keep the current position unless a known point is closer to the first record.
        let is_on_the_way = next <= ask.from
            && at.next_segment(self.segment_bytes).0 >= self.retention.floor().0
            && before.is_none_or(|point| point.last.index <= at.last.index);
        if !is_on_the_way && let Some(before) = before {
            self.ready.clear();
            self.tail.seek(*before);
        }
        is_on_the_way || before.is_some()
    }

    /// Sends buffered records to the replicator while its ring has space.
    fn hand_over(&mut self, answer: &mut Answer) {
        while answer.left > 0
            && self.records.has_room(1)
            && let Some(record) = self.ready.pop_front()
        {
            if record.stamp.index == answer.next {
                self.records.push(record);
                answer.next = answer.next.next();
                answer.left -= 1;
            }
        }
    }

    /// Reads the next block. False if there is none.
    fn read(&mut self) -> bool {
        let at = self.tail.point();
        let is_far = |it: &LogPoint| it.last.index.0.abs_diff(at.last.index.0) >= RECENT_STEP;
        if self.recent.back().is_none_or(is_far) {
            if self.recent.len() == RECENT_MAX {
                self.recent.pop_front();
            }
            self.recent.push_back(at);
        }
        let read = self.tail.next();
        if matches!(read, Ok(true)) {
            self.ready.extend(self.tail.block());
        }
        if self.tail.is_over() {
            // The log skips to a received snapshot, so peers before it need a snapshot too.
            let skips_to = self.tail.blocks().point().last.index;
            self.points.retain(|point| point.last.index >= skips_to);
        }
        // An unreadable block was most likely discarded meanwhile. The shadow checks for damage.
        read.unwrap_or_else(|_| {
            let broken = self.tail.blocks().point().last.index;
            let before = self.points.len();
            self.points.retain(|point| point.last.index > broken);
            self.snapshots.is_suspect |= self.points.len() < before;
            false
        })
    }
}

impl<R: LogReader, F: FileStore, C: Codec> Agent for Supplier<R, F, C> {
    fn name(&self) -> &'static str {
        "supplier"
    }

    fn duty_cycle(&mut self, _now: Now) -> usize {
        self.look_at_segments();
        let base = self.points.first().map_or(Stamp::default(), |point| point.last);
        let mut work = self.snapshots.cycle(base);
        let mut answer = match (self.answer.take(), self.asks.peek().copied()) {
            (Some(answer), _) => answer,
            (None, Some(ask)) => {
                self.asks.pop();
                work += 1;
                let is_over = !self.begin(ask);
                Answer { next: ask.from, left: ask.count, is_over }
            }
            (None, None) => return work,
        };
        let first = answer.next;
        for _ in 0..BLOCKS_PER_CYCLE {
            if answer.is_over {
                break;
            }
            self.hand_over(&mut answer);
            if answer.left == 0 || !self.records.has_room(1) {
                break;
            }
            answer.is_over = !self.read();
            work += 1;
        }
        if answer.is_over && self.records.has_room(1) {
            let end = LogRecord { stamp: Stamp::default(), command: Command::tick() };
            self.records.push(end);
            return work + 1;
        }
        self.answer = (answer.left > 0).then_some(answer);
        work + usize::from(answer.next != first)
    }
}
