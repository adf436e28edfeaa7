//! Decides when the shadow reads the log, so that its reads seldom meet an order's write.
//!
//! A log of full blocks gathers for a full read, which takes the least CPU time. A *sparse* one, of
//! a few orders in each block, is read in small steps, because an order waits for any read that it
//! meets. An idle log is read soon.
//!
//! Inputs -> outputs: the time, and how much of the log is unread -> the record to read up to.
//! Invariants: no record waits longer than [`WAIT_NS_MAX`] to be read.
//! Not here: the size of one read (gavel-journal's tail).

use gavel_journal::tail::READ_BYTES;
use gavel_link::LogPosition;
use gavel_types::{Index, Nanos};

/// The longest time between two reads of a growing log (ns).
const WAIT_NS_MAX: u64 = 250_000_000;
/// The log counts as idle once it has not grown for this long (ns).
const IDLE_NS: u64 = 8_000_000;

/// A log is sparse if each record takes this many bytes.
const SPARSE_RECORD_BYTES: u64 = 256;
/// A sparse log is read once this much has gathered.
const SPARSE_READ_BYTES: usize = 32 << 10;

/// The part of the log that the shadow may apply, and has not applied yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Backlog {
    pub(super) applied: Index,
    /// The last record that is durable and committed.
    pub(super) limit: Index,
    /// An estimate of the bytes of log that the shadow has yet to read.
    pub(super) bytes: usize,
    /// An operator, a client or a comparison of states waits for the shadow.
    pub(super) is_awaited: bool,
}

#[derive(Debug, Default)]
pub(super) struct Pace {
    /// The record that the shadow is to reach, and when that was decided.
    target: (Index, Nanos),
    /// The latest value of [`Backlog::limit`], and the time at which it last changed.
    limit: (Index, Nanos),
}

impl Pace {
    /// The record up to which the shadow is to follow the log now.
    pub(super) fn target(&mut self, now: Nanos, backlog: Backlog) -> Index {
        if backlog.limit != self.limit.0 {
            self.limit = (backlog.limit, now);
        }
        if backlog.is_awaited || now.since(self.limit.1) >= IDLE_NS {
            self.target = (backlog.limit, now);
            // Read past the last record too: a member's log may end with blocks that hold none.
            return LogPosition::INDEX_MAX;
        }
        let records = backlog.limit.0.saturating_sub(backlog.applied.0);
        let is_sparse = backlog.bytes as u64 / SPARSE_RECORD_BYTES >= records;
        let least = if is_sparse { SPARSE_READ_BYTES } else { READ_BYTES };
        let is_due = backlog.bytes >= least || now.since(self.target.1) >= WAIT_NS_MAX;
        if is_due && backlog.applied >= self.target.0 {
            self.target = (backlog.limit, now);
        }
        self.target.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    /// The times (ms) at which the shadow reads, if the log grows by `records` of `bytes` every
    /// millisecond until `growing_ms`.
    fn reads((records, bytes): (u64, usize), growing_ms: u64, until_ms: u64) -> Vec<u64> {
        let mut pace = Pace::default();
        let mut applied = Index(0);
        let is_read = |ms: &u64| {
            let limit = Index(records * growing_ms.min(*ms));
            let bytes = bytes * (limit.0 - applied.0) as usize;
            let backlog = Backlog { applied, limit, bytes, is_awaited: false };
            let target = pace.target(Nanos(ms * MS), backlog).min(limit);
            target > core::mem::replace(&mut applied, target)
        };
        (1..=until_ms).filter(is_read).collect()
    }

    #[test]
    fn a_busy_log_is_read_whenever_a_full_read_has_gathered() {
        assert_eq!(reads((1_024, 64), 50, 50), [16, 32, 48]);
    }

    #[test]
    fn a_sparse_log_is_read_in_small_steps() {
        assert_eq!(reads((2, 4_096), 13, 13), [4, 8, 12]);
    }

    #[test]
    fn a_slowly_growing_log_is_read_four_times_a_second() {
        assert_eq!(reads((1, 100), 1_000, 1_000), [250, 500, 750, 1_000]);
    }

    #[test]
    fn an_idle_log_is_read_soon() {
        assert_eq!(reads((1, 4_096), 3, 1_000), [11]);
    }

    #[test]
    fn whoever_waits_for_the_shadow_ends_its_pause() {
        let backlog = Backlog { applied: Index(0), limit: Index(9), bytes: 1, is_awaited: false };
        let mut pace = Pace::default();
        assert_eq!(pace.target(Nanos(MS), backlog), Index(0));
        assert!(pace.target(Nanos(MS), Backlog { is_awaited: true, ..backlog }) >= Index(9));
    }
}
