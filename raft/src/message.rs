//! The protocol's messages.
//!
//! Invariants: an acknowledgement names (term, index, incarnation), never a bare index (SAFETY 1):
//! every message carries term and incarnation. No message owns heap memory.
//! Not here: records (the host sends those that an [`Append`] names along with it), cluster names,
//! counters and authentication of frames, bytes.
//! Source: Raft figure 2; thesis 3.10, 6.4, 9.6.

use crate::config::DiskId;
use crate::log::Runs;
use crate::set::NodeSet;
use gavel_types::{Index, LogId, NodeId, Term};

/// A node's start count: each process has a higher one than the one before (SAFETY 15).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Incarnation(pub u32);

/// Distinguishes clusters with the same name: raised when a new cluster is forced (SAFETY 16).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterGeneration(pub u32);

/// A consensus message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Message {
    pub from: NodeId,
    pub to: NodeId,
    /// The sender's cluster generation.
    pub generation: ClusterGeneration,
    /// The sender's disk.
    pub disk: DiskId,
    /// The sender's incarnation.
    pub incarnation: Incarnation,
    /// The sender's term.
    pub term: Term,
    pub body: Body,
}

/// Entries for a follower: those after `prev`, up to `last`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Append {
    /// The entry before the new ones, which the follower must have.
    pub prev: LogId,
    /// The last of the entries; equal to `prev` if there are none.
    pub last: Index,
    /// The terms of the entries.
    pub runs: Runs,
    /// What the leader knows to be committed.
    pub commit: Index,
}

/// A follower's progress. Its log matches the leader's up to both indexes, and may differ beyond.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Progress {
    /// The last entry that the follower's current process has received.
    pub received: Index,
    /// The last entry on the follower's disk.
    pub durable: Index,
}

/// How a read may be answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReadKind {
    /// Answer at once under a valid lease, else after a round of heartbeats.
    Lease,
    /// Answer only after a majority has confirmed a round of heartbeats.
    Index,
}

/// What a message says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Body {
    /// Asks whether the receiver would vote for the sender in this term. Not binding (thesis 9.6).
    PreVote {
        /// The term of the election that would follow.
        next_term: Term,
        /// The end of the sender's log.
        last: LogId,
    },
    /// The answer to a `PreVote`.
    PreVoteAnswer {
        /// The term from the request.
        next_term: Term,
        granted: bool,
    },
    /// Requests a vote (RequestVote).
    Vote {
        /// The end of the sender's log.
        last: LogId,
        /// The leader itself asked for this election.
        is_transfer: bool,
    },
    /// The answer to a `Vote`.
    VoteAnswer {
        granted: bool,
        /// The newest term in which the voter may have helped a leader to a lease; the highest
        /// possible one if it does not know.
        lease_term: Term,
    },
    /// Replicates entries (AppendEntries).
    Append(Append),
    /// The follower accepted an append, or made more entries durable.
    AppendAck(Progress),
    /// The follower does not have `prev`.
    AppendReject {
        /// The `prev` index of the rejected append.
        prev: Index,
        /// The end of the follower's log.
        last: Index,
        /// The highest index that the follower's log may have had before damage; else `last`.
        held: Index,
        /// The newest term runs (ranges of entries of one term) of the follower's log, up to
        /// `prev`.
        runs: Runs,
    },
    /// The leader's periodic heartbeat.
    Heartbeat {
        /// The round's number.
        round: u64,
        /// The leader's commit index.
        commit: Index,
        /// The last entry on the leader's disk.
        durable: Index,
        /// Whether the leader's initial wait for older leases to expire is over, so that it may
        /// hold a lease (SAFETY 12).
        is_open: bool,
        /// The nodes that have lost durable state, whose votes and acknowledgements are ignored
        /// until they are added again (SAFETY 15). Valid under the configuration at `config`.
        barred: NodeSet,
        /// The index of the leader's configuration.
        config: Index,
    },
    /// The answer to a `Heartbeat`. It counts once, for its round.
    HeartbeatAck {
        /// The round's number.
        round: u64,
        /// How far the follower is.
        progress: Progress,
        /// Where the follower's log ends, matching or not, or ended before part of it was damaged.
        last: Index,
    },
    /// Offers a snapshot, because the entries that the follower needs were compacted.
    Snapshot {
        /// The snapshot's last entry.
        mark: LogId,
    },
    /// Hold an election at once (thesis 3.10).
    TimeoutNow,
    /// The sender, leader of its term, has given up that term's lease.
    LeaseReleased,
    /// A follower's request for a read index.
    Read {
        /// The request's unique id: the sender's incarnation and a count.
        context: u64,
        kind: ReadKind,
    },
    /// The answer to a `Read`. It may be sent only under a valid lease, checked immediately before
    /// sending (SAFETY 10), because the host may have been paused since the answer was made.
    ReadAnswer {
        /// The request's id.
        context: u64,
        /// The index that must be applied before the read; None if the request is refused.
        index: Option<Index>,
    },
    /// Tells the receiver that its term is out of date.
    TermOver,
}

impl Body {
    /// True for messages that only the leader of the message's term sends.
    #[must_use]
    pub fn is_of_leader(&self) -> bool {
        matches!(
            self,
            Self::Append(_)
                | Self::Heartbeat { .. }
                | Self::Snapshot { .. }
                | Self::TimeoutNow
                | Self::LeaseReleased
        )
    }
}
