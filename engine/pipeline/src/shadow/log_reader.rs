//! The shadow's reader of the log.

use super::TruncationLinks;
use super::apply_loop::Origin;
use crate::committed_log_reader::DecidedTail;
use alloc::boxed::Box;
use gavel_contract::LogReader;
use gavel_journal::{LogPoint, Refusal, Tail};
use gavel_link::Writer;
use gavel_types::{Index, LogRecord};

/// The reader that tails the log of a single node or of a cluster member.
pub(super) enum Source<R> {
    Alone(Box<Tail<R>>),
    Member { tail: Box<DecidedTail<R>>, points: Writer<LogPoint>, segment_bytes: u64 },
}

impl<R: LogReader> Source<R> {
    pub(super) fn new(origin: Origin<R>, segment_bytes: u64, point: LogPoint) -> Self {
        let tail = Tail::new(origin.log, segment_bytes, point);
        match origin.truncation {
            None => Self::Alone(Box::new(tail)),
            Some(TruncationLinks { marks, points }) => {
                let tail = Box::new(DecidedTail::new(tail, marks, origin.decided));
                Self::Member { tail, points, segment_bytes }
            }
        }
    }

    pub(super) fn point(&self) -> LogPoint {
        match self {
            Self::Alone(tail) => tail.point(),
            Self::Member { tail, .. } => tail.point(),
        }
    }

    /// The records that [`Self::next`] has just read.
    pub(super) fn block(&self) -> &[LogRecord] {
        match self {
            Self::Alone(tail) => tail.block(),
            Self::Member { tail, .. } => tail.block(),
        }
    }

    pub(super) fn blocks(&mut self) -> &mut Tail<R> {
        match self {
            Self::Alone(tail) => tail,
            Self::Member { tail, .. } => tail.blocks(),
        }
    }

    /// Tells a member's supplier the reader's position, as a point from which the log can be read.
    pub(super) fn announce_point(&mut self) {
        if let Self::Member { tail, points, .. } = self
            && points.has_room(1)
        {
            points.push(tail.point());
        }
    }

    /// Reads the next block if all its records are at or below `limit`. A member's reader ignores
    /// `limit` and tracks the commit position itself.
    pub(super) fn next(&mut self, limit: Index) -> Result<bool, Refusal> {
        match self {
            Self::Alone(tail) => tail.next(limit, &mut |_| ()).map(|block| block.is_some()),
            Self::Member { tail, points, segment_bytes } => {
                let is_taken = tail.next()?;
                let point = tail.point();
                let is_full = point.end.offset_bytes == *segment_bytes;
                if is_taken && is_full && points.has_room(1) {
                    points.push(point);
                }
                Ok(is_taken)
            }
        }
    }
}
