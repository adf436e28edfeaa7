//! The archiver's supply of committed records.
//!
//! The shadow passes on what it has read, so that the archive adds no read to the log's disk. The
//! log is read a second time only to catch up: after a start or an outage, or if the shadow is
//! late.
//!
//! Invariants: records are handed out in order, each once, and only if durable, committed and
//! applied.

use crate::committed_log_reader::DecidedTail;
use alloc::boxed::Box;
use alloc::vec::Vec;
use gavel_contract::{LogReader, SegmentNo, StoreFault};
use gavel_journal::{LogPoint, Refusal, Tail};
use gavel_link::{Reader, Watermark};
use gavel_types::{Index, LogRecord, Nanos};

/// How long committed records may wait for the shadow before they are read from the disk (ns).
const PATIENCE_NS: u64 = 1_000_000_000;

/// The archiver's links to the log's progress, and to the shadow.
#[derive(Debug)]
pub(crate) struct Fed {
    /// Records from the shadow, in whole log blocks. A block that does not fit the ring is skipped.
    pub(crate) records: Reader<LogRecord>,
    /// For each block in `records`: its number of records, and the log's position after it.
    pub(crate) blocks: Reader<(usize, LogPoint)>,
    pub(crate) durable: Watermark,
    pub(crate) commit: Watermark,
    /// The last record that the executor has applied.
    pub(crate) applied: Watermark,
    /// On a cluster member: the sequence number of the log's last durable block.
    pub(crate) marks: Option<Watermark>,
}

/// Why the log does not supply the next record.
pub(super) enum Dry {
    /// A snapshot from another node has replaced the log.
    Reseeded,
    Unreadable(Refusal),
}

enum Disk<R> {
    Alone(Box<Tail<R>>),
    Member(Box<DecidedTail<R>>),
}

pub(super) struct Source<R> {
    fed: Fed,
    disk: Disk<R>,
    /// The point after the last record that was handed out.
    point: LogPoint,
    /// Records up to this index are read from the disk, without waiting for the shadow.
    catch_up: Index,
    /// The last time at which no committed record was waiting for the shadow to pass it on.
    served: Nanos,
}

impl<R: LogReader> Source<R> {
    pub(super) fn new(log: R, segment_bytes: u64, fed: Fed) -> Self {
        let tail = Tail::new(log, segment_bytes, LogPoint::ORIGIN);
        let disk = match fed.marks.clone() {
            None => Disk::Alone(Box::new(tail)),
            Some(marks) => {
                Disk::Member(Box::new(DecidedTail::new(tail, marks, fed.commit.clone())))
            }
        };
        Self { fed, disk, point: LogPoint::ORIGIN, catch_up: Index(0), served: Nanos(0) }
    }

    pub(super) fn point(&self) -> LogPoint {
        self.point
    }

    /// The last record that is durable and committed.
    pub(super) fn limit(&self) -> Index {
        self.fed.durable.read().index.min(self.fed.commit.read().index)
    }

    /// The first segment of the log that exists.
    pub(super) fn first_segment(&mut self) -> Result<SegmentNo, StoreFault> {
        let segments = match &mut self.disk {
            Disk::Alone(tail) => tail.segments(),
            Disk::Member(tail) => tail.blocks().segments(),
        };
        Ok(segments?.first().map_or(LogPoint::ORIGIN.end.segment, |info| info.segment))
    }

    /// Moves the reading position to `to`. The log must be committed up to there.
    pub(super) fn seek(&mut self, to: LogPoint) {
        (self.point, self.catch_up) = (to, self.limit());
        self.seek_disk();
    }

    /// Puts the records of the next block into `block`. False if there is none yet.
    pub(super) fn next(
        &mut self,
        now: Nanos,
        is_urgent: bool,
        block: &mut Vec<LogRecord>,
    ) -> Result<bool, Dry> {
        block.clear();
        let last = self.point.last.index;
        let limit = self.limit();
        while let Some((count, point)) = self.fed.blocks.peek().copied() {
            let before = Index(point.last.index.0 - count as u64);
            if before > last {
                self.catch_up = before;
                break;
            }
            self.fed.blocks.pop();
            let records = (0..count).filter_map(|_| self.fed.records.pop());
            block.extend(records.filter(|record| record.stamp.index > last));
            if let Some(first) = block.first() {
                if last > Index(0) && first.stamp.term.follows_rollback(self.point.last.term) {
                    // A void may have undone the record before. Only the disk's chain can tell.
                    block.clear();
                    self.catch_up = point.last.index;
                    break;
                }
                self.point = point;
                self.served = now;
                return Ok(true);
            }
        }
        if limit <= last {
            self.served = now;
        } else if is_urgent || now.since(self.served) >= PATIENCE_NS {
            self.catch_up = limit;
            self.served = now;
        }
        let applied = self.fed.applied.read().index;
        if last >= self.catch_up.min(applied) {
            return Ok(false);
        }
        let before = self.point;
        let is_taken = self.read(limit, block)?;
        // A record that nobody has applied yet may be a poison record, which will be voided.
        if self.point.last.index > applied {
            self.point = before;
            block.clear();
            return Ok(false);
        }
        Ok(is_taken)
    }

    fn read(&mut self, limit: Index, block: &mut Vec<LogRecord>) -> Result<bool, Dry> {
        if self.disk_point() != self.point {
            self.seek_disk();
        }
        let visit = &mut |record: &LogRecord| block.push(*record);
        let is_taken = match &mut self.disk {
            Disk::Alone(tail) => tail.next(limit, visit).map(|block| block.is_some()),
            Disk::Member(tail) => tail.next().inspect(|&is_taken| {
                if is_taken {
                    block.extend(tail.block());
                }
            }),
        };
        let is_taken = is_taken.map_err(Dry::Unreadable)?;
        self.point = self.disk_point();
        if !is_taken {
            self.catch_up = Index(0);
        }
        match &self.disk {
            Disk::Member(tail) if !is_taken && tail.is_over() => Err(Dry::Reseeded),
            _ => Ok(is_taken),
        }
    }

    fn disk_point(&self) -> LogPoint {
        match &self.disk {
            Disk::Alone(tail) => tail.point(),
            Disk::Member(tail) => tail.point(),
        }
    }

    fn seek_disk(&mut self) {
        match &mut self.disk {
            Disk::Alone(tail) => tail.seek(self.point),
            Disk::Member(tail) => tail.seek(self.point),
        }
    }
}
