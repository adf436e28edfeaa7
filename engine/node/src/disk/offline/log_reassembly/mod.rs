//! Puts one log together from copies that may each be partial or damaged. A restore, the repair of
//! a log and the fetch of history from an archive all read their records this way.
//!
//! ```text
//! archives, data directories -> Source: the extents and snapshots that are intact
//!                            -> Chain: the term of each record that leads to a given one
//!                            -> merge: those records in order, compared where copies overlap
//!                            -> Leg: a snapshot, and the replay of the records after it
//! ```
//!
//! Invariants: no source is changed. A term and an index name one record and all before it (Raft's
//! Log Matching), so it does not matter which copy a record comes from.
//! Limits: one [`Extent`] in memory for each file of an archive, and for each few MiB of a log.

mod intact_block_scan;
mod log_copy;
mod merge_log_copies;
mod record_ancestry;
mod replay_from_snapshots;

pub(crate) use log_copy::{LOOK_BACK_NS, Source, despite_damage, plan_for};
pub(crate) use merge_log_copies::merge;
pub(crate) use record_ancestry::Chain;
pub(crate) use replay_from_snapshots::{Leg, Replay};

use gavel_contract::SegmentNo;
use gavel_types::{Index, LogId, Stamp, Term};

/// Consecutive records of one term, which one source holds in one place.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Extent {
    pub(crate) first: Index,
    pub(crate) last: Stamp,
    /// The term of the record before the first, unless damage hides it.
    pub(crate) before: Option<Term>,
    /// The source knows that the records up to this one are committed. It is at most `last`.
    pub(crate) commit: Index,
    location: Location,
}

impl Extent {
    pub(crate) fn has(&self, record: LogId) -> bool {
        record.term == self.last.term && (self.first..=self.last.index).contains(&record.index)
    }
}

/// A state that a source holds. That of record 0 is the empty one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Snapshot {
    pub(crate) last: Stamp,
    location: Location,
}

/// Where a source holds an extent or a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Location {
    Blocks { segment: SegmentNo, from_bytes: u64, to_bytes: u64 },
    SnapshotFile(Index),
    ArchiveFile(u64),
}
