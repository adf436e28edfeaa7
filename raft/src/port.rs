//! The core's inputs and outputs.
//!
//! Inputs -> outputs: an [`Input`] -> changes of an [`Output`], which the host acts on.
//! Invariants: each message names the hard state version that must be durable before it is sent; a
//! step runs only if the output has space for all that it may produce.
//! Limits: [`SENDS_MAX`] messages, [`READS_MAX`] answers.
//! Not here: the handling of inputs (raft.rs).

use crate::clock::Now;
use crate::config::{Change, ChangeRefusal, Config, ConfigAt, DiskId};
use crate::limits::{NODES_MAX, READS_MAX, SENDS_MAX, STEP_SENDS_MAX};
use crate::message::{Body, ClusterGeneration, Incarnation, Message, ReadKind};
use crate::set::NodeSet;
use alloc::vec::Vec;
use gavel_types::{Index, LogId, LogPosition, NodeId, Term};

/// What must survive a crash, beside the log. Small; written as a whole.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct HardState {
    /// The newest term that this node knows of.
    pub term: Term,
    /// The candidate that this node voted for in that term.
    pub vote: Option<NodeId>,
    /// The cluster's generation.
    pub generation: ClusterGeneration,
    /// Nodes whose votes and acknowledgements count for nothing until they are added again.
    pub barred: NodeSet,
    /// The newest known incarnation of each node.
    pub seen: [Incarnation; NODES_MAX],
    /// True if a cluster of a higher generation was seen, so this node takes no part (SAFETY 16).
    pub is_superseded: bool,
}

/// A version of the hard state within one process; 0 is the one found at start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DurablePoint(pub u64);

/// What the host tells the core.
#[derive(Clone, Copy, Debug)]
pub enum Input<'a> {
    /// Time has passed.
    Tick,
    /// A received message, and the configurations among its entries, by rising index.
    Message(&'a Message, &'a [ConfigAt]),
    /// This version of the hard state is durable, and all before it.
    HardDurable(DurablePoint),
    /// The log is durable up to here.
    Durable(LogPosition),
    /// The leader's host has appended entries to its log.
    Appended {
        /// The term that the entries were stamped with.
        term: Term,
        /// The index of the last entry.
        last: Index,
        /// The configuration, if the last entry is one. No earlier entry may be.
        config: Option<&'a ConfigAt>,
    },
    /// Hold an election now.
    Campaign,
    /// The given node is suspected dead, without proof.
    Suspect(NodeId),
    /// Proof that this incarnation of a node has ended (SAFETY 12 defines such proof).
    Death(NodeId, Incarnation),
    /// Let another node lead.
    Transfer(NodeId),
    /// This process is about to end: give up this term's lease for good.
    Resign,
    /// Change the membership.
    Change(&'a Change),
    /// End a joint configuration.
    Leave,
    /// Request a read index.
    Read {
        /// The host's id for the read.
        context: u64,
        kind: ReadKind,
    },
    /// A snapshot up to here is on this node's disk.
    Snapshotted(Index),
    /// Entries up to this index were removed from the log.
    Compacted(Index),
    /// A snapshot from elsewhere was verified and is on this node's disk: it takes the place of the
    /// log. The configuration is the one in force at its last entry.
    Install(LogId, &'a ConfigAt),
    /// A snapshot could not be sent to the given node.
    SnapshotFailed(NodeId),
    /// Whether this node is fit to lead (SAFETY 14).
    Fit(bool),
    /// Begin a new cluster with this node as its only voter (SAFETY 16). The host has evidence, or
    /// the operator's assurance, that every other voter was stopped. Holds lower bounds for the new
    /// cluster's generation and terms.
    ForceNewCluster(ClusterGeneration, Term),
    /// The host has learnt of a cluster that replaces this one (SAFETY 16).
    Supersede,
    /// The host has learnt that this member's disk is an old copy (SAFETY 15).
    Bar(NodeId),
    /// This node's disk has lost durable state. The node continues under this disk id, without a
    /// vote until it is added again (SAFETY 15).
    RenameDisk(DiskId),
    /// The longest wait for any other member's lease (ns). Members differ in it while the setting
    /// is changed node by node (SAFETY 11).
    LongestLease(u64),
}

/// Why an input changed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Refusal {
    /// The input requires a leader.
    NotLeader,
    /// The leader is handing over and takes nothing new.
    Transferring,
    /// The records were stamped with another term than the leader's (SAFETY 5).
    OtherTerm,
    /// The membership change is not allowed.
    Change(ChangeRefusal),
    /// This node, or the chosen successor, cannot lead now.
    CannotLead,
    /// The leader may not answer reads yet, or not any more.
    NotServing,
    /// Too many reads wait.
    TooManyReads,
    /// The index is not both durable and committed, so it cannot be compacted (SAFETY 2).
    NotDecided,
    /// A snapshot that is older than what is committed here.
    OldSnapshot,
    /// The node was superseded: a cluster of a higher generation exists.
    Superseded,
}

/// Why a message was dropped. Each is counted by the host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Dropped {
    /// Not addressed to this node, or the sender's id is invalid.
    Address,
    /// From another cluster generation.
    Generation,
    /// From an earlier incarnation of its sender, or from a node that has lost durable state and
    /// was not added again yet.
    Incarnation,
    /// From a disk that is not the member's.
    Disk,
    /// From a non-member, and of a kind that only members may send.
    Stranger,
    /// From an older term.
    Old,
    /// Not applicable in this node's current role.
    Role,
    /// Not well formed.
    Malformed,
    /// A protocol violation: the message would truncate committed entries. The host must stop.
    Contradiction,
    /// A protocol violation: two leaders in one term. The host must stop.
    TwoLeaders,
}

/// A message, and when it may leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Send {
    pub msg: Message,
    /// The version of the hard state that must be durable before the message is sent.
    pub after: DurablePoint,
}

/// Which entries of an append the host takes into its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Accept {
    /// The log is first truncated after this index, if it is longer.
    pub keep: Index,
    /// The last of the message's entries; those after `keep` are taken.
    pub last: Index,
    /// The log's generation from here on.
    pub generation: u32,
}

/// What the leader's core asks the host to append next, stamped with its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Want {
    /// An empty entry (Raft 8).
    Noop,
    /// A configuration.
    Config(Config),
}

/// The answer to a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ReadAnswer {
    /// The host's id for the read.
    pub context: u64,
    /// The index that must be applied before the read; None if the request must be repeated.
    pub index: Option<Index>,
}

/// A node's current Raft role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Role {
    /// Follows a leader, or waits for one.
    #[default]
    Follower,
    /// Runs a pre-vote, to learn whether it would be elected.
    PreCandidate,
    /// Runs an election.
    Candidate,
    /// Leads the cluster in the current term.
    Leader,
}

/// The results of the steps since the host last cleared them. `accept`, `refused` and `dropped` are
/// of the last step only.
#[derive(Clone, Debug)]
pub struct Output {
    /// The hard state to write, if it changed; newer ones include older ones.
    pub hard_state: Option<(DurablePoint, HardState)>,
    /// Messages, in the order in which they were made.
    pub send: Vec<Send>,
    /// The entries to accept from the append that was just handled.
    pub accept: Option<Accept>,
    /// What to append as leader.
    pub want: Option<Want>,
    /// Answers to reads.
    pub reads: Vec<ReadAnswer>,
    /// A snapshot to fetch, and the node to fetch it from.
    pub fetch: Option<(NodeId, LogId)>,
    /// Set if a snapshot was installed.
    pub restored: Option<Restored>,
    /// Why the input changed nothing.
    pub refused: Option<Refusal>,
    /// Why the message was dropped.
    pub dropped: Option<Dropped>,
    /// Which message of `send` is the newest acknowledgement, so that a newer one takes its place.
    pub(crate) ack: Option<usize>,
}

/// What an installed snapshot did to the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Restored {
    /// The snapshot's last entry.
    pub mark: LogId,
    /// True if the entries after the snapshot were kept.
    pub keeps_tail: bool,
    /// The log's generation from here on.
    pub generation: u32,
}

impl Default for Output {
    fn default() -> Self {
        Self {
            hard_state: None,
            send: Vec::with_capacity(SENDS_MAX),
            accept: None,
            want: None,
            reads: Vec::with_capacity(READS_MAX * 2),
            fetch: None,
            restored: None,
            refused: None,
            dropped: None,
            ack: None,
        }
    }
}

impl Output {
    /// Clears the output, and keeps its allocations.
    #[inline]
    pub fn clear(&mut self) {
        self.hard_state = None;
        self.send.clear();
        self.want = None;
        self.reads.clear();
        self.fetch = None;
        self.restored = None;
        self.ack = None;
        self.begin_step();
    }

    #[inline]
    pub(crate) fn begin_step(&mut self) {
        self.accept = None;
        self.refused = None;
        self.dropped = None;
    }

    /// True if the host has nothing to carry out.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.send.is_empty()
            && self.reads.is_empty()
            && self.hard_state.is_none()
            && self.want.is_none()
            && self.fetch.is_none()
    }

    /// True if there is space for another step. Otherwise the host must drain the output first.
    #[must_use]
    #[inline]
    pub fn has_room(&self) -> bool {
        self.send.len() + STEP_SENDS_MAX <= SENDS_MAX && self.reads.len() <= READS_MAX
    }

    /// Adds a message. An acknowledgement takes the place of an older one to the same node in the
    /// same term: it says all that the older one said.
    #[inline(always)]
    pub(crate) fn push(&mut self, send: Send) {
        if matches!(send.msg.body, Body::AppendAck(_)) {
            let older = self.ack.map(|place| &mut self.send[place]);
            if let Some(older) = older
                && (older.msg.to, older.msg.term) == (send.msg.to, send.msg.term)
            {
                *older = send;
                return;
            }
            self.ack = Some(self.send.len());
        }
        self.send.push(send);
    }
}

/// The end of a lease, reached as soon as either clock reaches its value. The I/O layer checks it
/// immediately before it sends.
pub type Deadline = Now;
