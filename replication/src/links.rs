//! The links between the replicator and the rest of its node.

use crate::{ControlLinks, RECORDS_PER_APPEND, RosterLinks, SnapshotLinks, VerifyLinks};
use core::net::SocketAddr;
use gavel_link::{Flag, LeaseWriter, Reader, Watermark, WatermarkWriter, Writer};
use gavel_types::limits::COMMAND_BODY_BYTES;
use gavel_types::{Command, Index, LogRecord, Nanos, NodeId, SeqNo, SessionSlot, Stamp, Term};

/// What the sequencer puts into `records` when it takes [`FromReplicator::Follow`], behind all that
/// it had stamped as leader: only then are the next leader's records taken, so that both know the
/// same log. It is no record, and its index is 0.
pub const END_OF_TERM: LogRecord = LogRecord {
    stamp: Stamp { index: Index(0), term: Term(0), time: Nanos(0) },
    command: Command {
        session: SessionSlot::NONE,
        kind: 0,
        reserved: 0,
        len: 0,
        client_seq: SeqNo(0),
        body: [0; COMMAND_BODY_BYTES],
    },
};

/// Fewest slots of the ring to the sequencer: an append goes in whole, and changes of role beside
/// it.
pub const INPUTS_SLOTS_MIN: usize = 2 * RECORDS_PER_APPEND;

/// What a replicator puts into the log or changes about it, in log order (SAFETY 5: a role change
/// is ordered with records).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FromReplicator {
    /// A record that the leader's replicator makes (no-op, configuration).
    Propose(Command),
    /// This node leads from here on: what follows is stamped with `term`.
    Lead {
        /// The new term, higher than any before.
        term: Term,
    },
    /// This node follows from here on: clients' commands that are not stamped yet are discarded,
    /// and [`END_OF_TERM`] follows those that are.
    Follow,
    /// A record of the leader's log, as it stands there; it follows the last one.
    Append(LogRecord),
    /// The log is cut behind this index. If something behind it was executed here, the process has
    /// to start anew instead: recovery finds the tail, and it is cut then.
    Cut {
        /// The last record that stays.
        keep: Index,
        /// The log's generation from here on (SAFETY 1).
        generation: u32,
    },
    /// A snapshot that is durable stands for the log up to here: it goes on behind that. Nothing
    /// follows but [`FromReplicator::StartAnew`].
    Restore {
        /// The last record that the snapshot holds.
        last: Stamp,
        /// The log's generation from here on.
        generation: u32,
    },
    /// That is durable: the process has to start anew, for recovery is the only way to a state.
    StartAnew,
    /// The state in memory is wrong: the process has to start anew.
    Rebuild,
}

/// The sequencer's ends of its links to the replicator.
#[derive(Debug)]
pub struct SequencerEnds {
    /// Every record that this node stamps as leader, to be shipped, and [`END_OF_TERM`].
    pub records: Writer<LogRecord>,
    /// Proposals, role changes, and the leader's records.
    pub inputs: Reader<FromReplicator>,
    /// How far the log is committed: a follower's executor is given no more.
    pub commit: Watermark,
}

/// The current leadership, as published to gateway and egress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// The newest term.
    pub term: Term,
    /// Its leader, if that is known.
    pub leader: Option<NodeId>,
    /// Where that leader takes orders.
    pub leader_orders: Option<SocketAddr>,
    /// First record of that term, if this node leads: what it stamped before is history.
    pub leads_from: Option<Index>,
}

/// Records that are asked for from the log on disk, for a peer that is far behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Supply {
    /// The first.
    pub from: Index,
    /// How many, at most.
    pub count: u32,
}

/// The replicator's links to the agent that reads the log on disk. That agent answers one request
/// after the other; a record whose index is not the one that was to come next ends an answer.
#[derive(Debug)]
pub struct SupplyLinks {
    /// What is wanted.
    pub asks: Writer<Supply>,
    /// It, in order.
    pub records: Reader<LogRecord>,
}

/// The replicator's ends. What is said on several of them has an order:
///
/// - `commit` covers a record only once the record, and any cut before it, is in `inputs`;
/// - `release` passes a record only once `commit` and `held` say what that meets;
/// - `release` passes a record of a new term only once that term's [`Standing`] is in `to_egress`.
#[derive(Debug)]
pub struct ReplicatorLinks {
    /// What this node stamped as leader, and [`END_OF_TERM`].
    pub records: Reader<LogRecord>,
    /// To the sequencer; at least [`INPUTS_SLOTS_MIN`] slots.
    pub inputs: Writer<FromReplicator>,
    /// How far the log is durable here. It begins in the generation that the start names, and each
    /// cut raises that by one.
    pub durable: Watermark,
    /// Set while the disk is full (SAFETY 14).
    pub intake: Flag,
    /// How far the log is committed. Its generation stays as it is. It does not pass a cut before
    /// `durable` is in the generation of that cut: until then the records there are others.
    pub commit: WatermarkWriter,
    /// Up to where reports may leave; on a follower, up to where they go into the windows. What was
    /// released ahead of `commit` is void when this node leads no more: the index falls, in a new
    /// generation.
    pub release: WatermarkWriter,
    /// How far the log is on one disk and in a majority's memories; it falls as `release` does.
    pub held: WatermarkWriter,
    /// Until when this node may speak.
    pub lease: LeaseWriter,
    pub to_gateway: Writer<Standing>,
    pub to_egress: Writer<Standing>,
    /// To and from the reader of the log on disk.
    pub supply: SupplyLinks,
    /// To and from the supplier, which owns the snapshot files.
    pub snapshots: SnapshotLinks,
    /// To and from the operator.
    pub control: ControlLinks,
    /// To and from the host that stores the roster and dials its nodes.
    pub roster: RosterLinks,
    /// To and from executor and shadow.
    pub verify: VerifyLinks,
}
