//! Reads the committed records of a member's log from disk, off the hot path.
//!
//! ```text
//! blocks on the disk   1..80 | 81..100 | truncation: behind 85 | 86..99 | ...
//! handed out           1..80 | 81..85                    | 86..99          once committed
//! ```
//!
//! A truncation record comes after the records that it removes: a reader of 81 to 100 cannot know
//! yet that 86 will be replaced. Records are therefore buffered until they are committed.
//!
//! Inputs -> outputs: log files, the durable block mark, the commit mark -> each record once, and
//! block boundaries from which reading can resume.
//! Invariants: only durable and committed records are returned (SAFETY 2). A commit mark of a newer
//! generation is ignored until that generation's truncation has been read. The `commit` in a block
//! header always applies.
//! Limits: the buffer holds the records above `commit`, which the sequencer bounds.
//! Not here: the single node's log, which is never truncated (`Tail` alone will do).

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::LogReader;
use gavel_journal::recovery::{Breach, Refusal, Step};
use gavel_journal::{LogPoint, Tail};
use gavel_link::Watermark;
use gavel_types::LogRecord;

/// Tails a member's log, returning committed records only.
pub(crate) struct DecidedTail<R> {
    tail: Tail<R>,
    /// How far the log is durable, by blocks.
    marks: Watermark,
    /// How far the log is committed.
    decided: Watermark,
    /// Records read but not yet returned.
    records: VecDeque<LogRecord>,
    /// The last block that was returned; `None` while it lies in `tail`.
    block: Option<Vec<LogRecord>>,
    /// The point after each block in `records`.
    points: VecDeque<LogPoint>,
    /// The point after the last block returned.
    point: LogPoint,
    /// True once the log continues from a snapshot received from a peer. Reading stops; the next
    /// start loads that snapshot.
    is_over: bool,
}

impl<R: LogReader> DecidedTail<R> {
    pub(crate) fn new(tail: Tail<R>, marks: Watermark, decided: Watermark) -> Self {
        let point = tail.point();
        let records = VecDeque::new();
        let points = VecDeque::new();
        Self { tail, marks, decided, records, block: None, points, point, is_over: false }
    }

    /// The current position: exactly the records before it have been returned.
    pub(crate) const fn point(&self) -> LogPoint {
        self.point
    }

    /// True if reading has stopped where a snapshot from a peer replaces the log.
    pub(crate) const fn is_over(&self) -> bool {
        self.is_over
    }

    /// The underlying block reader. A caller that moves it must restore its position.
    pub(crate) fn blocks(&mut self) -> &mut Tail<R> {
        &mut self.tail
    }

    /// Continues from another point. The log must be committed up to that point.
    pub(crate) fn seek(&mut self, to: LogPoint) {
        self.tail.seek(to);
        self.records.clear();
        self.points.clear();
        self.point = to;
        self.is_over = false;
    }

    /// Moves to the end of the next fully committed block. False if there is no such block yet.
    ///
    /// # Errors
    /// [`Refusal`] if durable data is unreadable or invalid.
    pub(crate) fn next(&mut self) -> Result<bool, Refusal> {
        while !self.is_front_decided() {
            // Read the durable mark after the commit mark, so that it is at least as recent.
            let blocks = self.marks.read().index.0;
            if !self.read_block(blocks)? {
                return Ok(false);
            }
            // The usual block is committed when it is read, and needs no copy.
            let is_alone = self.records.is_empty() && self.points == [self.tail.point()];
            if is_alone && self.is_front_decided() {
                self.points.clear();
                self.point = self.tail.point();
                self.block = None;
                return Ok(true);
            }
            self.records.extend(self.tail.block());
        }
        let Some(point) = self.points.pop_front() else { return Ok(false) };
        let count = self.records.partition_point(|it| it.stamp.index <= point.last.index);
        self.point = point;
        self.block = Some(self.records.drain(..count).collect());
        Ok(true)
    }

    /// The records, if any, that [`Self::next`] has just moved past.
    pub(crate) fn block(&self) -> &[LogRecord] {
        self.block.as_deref().unwrap_or(self.tail.block())
    }

    fn is_front_decided(&self) -> bool {
        let Some(point) = self.points.front() else { return false };
        let read = self.tail.point();
        let decided = self.decided.read();
        let is_of_what_was_read = decided.generation <= read.marked.generation;
        let limit = if is_of_what_was_read { decided.index.max(read.commit) } else { read.commit };
        point.last.index <= limit
    }

    /// Reads the next block, and leaves its records in `tail`. False if none is durable.
    fn read_block(&mut self, blocks: u64) -> Result<bool, Refusal> {
        if self.is_over {
            return Ok(false);
        }
        let Self { tail, records, points, point, is_over, .. } = self;
        let mut cut = None;
        let read = tail.step(blocks, &mut |step| match step {
            Step::Truncation { last, behind_snapshot } => cut = Some((last.index, behind_snapshot)),
            Step::Record(_) | Step::Decided(_) => {}
        })?;
        let behind = tail.point();
        if let Some((last, behind_snapshot)) = cut {
            records.truncate(records.partition_point(|it| it.stamp.index <= last));
            points.truncate(points.partition_point(|it| it.last.index <= last));
            *is_over |= behind_snapshot;
            if last < point.last.index && !behind_snapshot {
                return Err(Refusal::Broken { place: behind.end, breach: Breach::Truncated });
            }
        }
        if self.is_over {
            // The buffered records were never committed here, and the snapshot may contradict them.
            self.records.clear();
            self.points.clear();
            return Ok(false);
        }
        // While the log may lack acknowledged records (it is unsure), keep no resume points.
        if read.is_some() && !behind.is_unsure() {
            self.points.push_back(behind);
        }
        Ok(read.is_some())
    }
}
