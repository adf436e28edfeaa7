//! Puts one log together from copies that may each be partial or damaged. Every replay, the repair
//! of a log and the fetch of history from an archive read their records this way.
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
mod leg;
mod merge;
mod record_ancestry;
mod same_venue;
mod source;

pub use leg::{Leg, Replay};
pub(crate) use merge::merge;
pub use record_ancestry::Chain;
pub(crate) use same_venue::{Venue, compare_venues};
pub(crate) use source::plan_for;
pub use source::{LOOK_BACK_NS, Source, despite_damage};

use gavel_contract::SegmentNo;
use gavel_types::{Index, LogId, Stamp, Term};

/// Consecutive records of one term, which one source holds in one place.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    pub first: Index,
    pub last: Stamp,
    /// The term of the record before the first, unless damage hides it.
    pub before: Option<Term>,
    /// The source knows that the records up to this one are committed. It is at most `last`.
    pub commit: Index,
    location: Location,
}

impl Extent {
    pub fn has(&self, record: LogId) -> bool {
        record.term == self.last.term && (self.first..=self.last.index).contains(&record.index)
    }
}

/// A state that a source holds. That of record 0 is the empty one.
#[derive(Clone, Copy, Debug)]
pub struct Snapshot {
    pub last: Stamp,
    location: Location,
}

/// Where a source holds an extent or a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Location {
    Blocks { segment: SegmentNo, from_bytes: u64, to_bytes: u64 },
    SnapshotFile(Index),
    ArchiveFile(u64),
}
