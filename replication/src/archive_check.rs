//! Keeps a member from founding or leading a cluster that lacks records of its order archive.
//!
//! An archive holds only committed records, and an election's winner has all of those (Raft 5.4).
//! A winner that lacks one proves that a majority runs on old images of its disks.
//!
//! Invariants: the member stops before it logs a record, so its next start finds the same.
//! Not here: reading the archive (gavel-node).

use crate::replicator::{Replicator, ReplicatorFault};
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_types::{Index, Stamp};

/// How far a node's archive reached when the node started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ArchiveEnd {
    /// The last archived record.
    pub last: Stamp,
    /// True if the archive is known to continue the log of this node's data directory.
    pub is_own: bool,
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Call it before the first duty cycle.
    pub fn set_archive_end(&mut self, end: Option<ArchiveEnd>) {
        self.history.archive_end = end;
    }

    /// The last archived record, if this node has an archive and an empty log.
    pub(crate) fn archived_without_log(&self) -> Option<Index> {
        let end = self.history.archive_end?;
        (self.raft.log().last().index == Index(0)).then_some(end.last.index)
    }

    /// Stops this newly elected leader if its log ends before its archive. True if it has stopped.
    #[cold]
    pub(crate) fn stop_if_behind_archive(&mut self) -> bool {
        let Some(ArchiveEnd { last: archived, is_own: true }) = self.history.archive_end else {
            return false;
        };
        let term = self.raft.term();
        // An operator who begins a history with a rollback has accepted the loss.
        let is_new_history = term > archived.term && term.follows_rollback(archived.term);
        let last = self.raft.log().last();
        if is_new_history || (last.term, last.index) >= (archived.term, archived.index) {
            return false;
        }
        self.fail(ReplicatorFault::BehindArchive { last: last.index, archived: archived.index });
        true
    }
}
