//! The last index whose reports may be sent, for each acknowledgement rule.
//!
//! Inputs -> outputs: own disk, `held`, `commit` -> [`Released`].
//! Invariants: under every rule, only a leader releases, and only after an entry of its own term is
//! committed.
//! Not here: which rule an operator chose, and the bounds of the weakest, which the host
//! keeps; the lease, without which nothing leaves either (lease.rs).
//! Source: SAFETY 6; Raft 5.4.2, 8.
//!
//! Why an entry of the leader's own term must commit first: under [`Released::local`] a leader
//! could otherwise answer from one disk and fail, and its successor could bring back older records
//! that clients had seen missing. After that commit, every later leader has this log up to there
//! (Raft 5.4).

use crate::Progress;
use crate::port::Role;
use crate::raft::Raft;
use gavel_types::{AckRule, Index, LogPosition, planted};

/// The last index released under each rule; 0 for none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Released {
    /// On the leader's own disk.
    pub local: Index,
    /// Durable somewhere and received by a majority.
    pub held: Index,
    /// Committed.
    pub quorum: Index,
}

impl Released {
    /// A committed record counts as held too.
    #[must_use]
    #[inline]
    pub fn new(local: Index, held: Index, quorum: Index) -> Self {
        Self { local, held: held.max(quorum), quorum }
    }

    /// The last index released under `rule`. Meeting a stronger rule meets this one too.
    #[must_use]
    #[inline]
    pub fn under(&self, rule: AckRule) -> Index {
        match rule {
            AckRule::Local => self.local.max(self.held),
            AckRule::Held => self.held,
            AckRule::Quorum => self.quorum,
        }
    }

    /// The strongest rule that this index meets.
    #[must_use]
    pub fn met(&self, index: Index) -> AckRule {
        match index {
            index if index <= self.quorum => AckRule::Quorum,
            index if index <= self.held => AckRule::Held,
            _ => AckRule::Local,
        }
    }
}

impl Raft {
    /// The indexes that may be acknowledged to clients now, given a valid lease.
    #[must_use]
    #[inline]
    pub fn released(&self) -> Released {
        let may = self.has_own_commit() || planted!(self, ReleaseBeforeOwnCommit);
        if self.role != Role::Leader || !may {
            return Released::default();
        }
        Released { local: self.log.durable(), held: self.lead.held, quorum: self.commit }
    }

    /// The last entry that a majority has received, as far as this leader knows.
    #[must_use]
    pub fn received(&self) -> Index {
        let own = Progress { received: self.log.last().index, durable: self.log.durable() };
        self.quorum_progress(own).received
    }

    /// The last entry that is durable somewhere and received by a majority (SAFETY 6). Index 0
    /// unless this node leads and that holds for an entry of its own term.
    #[must_use]
    #[inline]
    pub fn held(&self) -> LogPosition {
        let index = if self.role == Role::Leader { self.lead.held } else { Index(0) };
        LogPosition { generation: self.log.generation(), index }
    }
}
