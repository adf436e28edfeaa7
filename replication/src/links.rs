//! The links between the replicator and the rest of its node.

use crate::{ControlLinks, RECORDS_PER_APPEND, RosterLinks, SnapshotLinks, VerifyLinks};
use core::net::SocketAddr;
use gavel_link::{
    CounterWriter, Flag, FlagWriter, LeaseWriter, Reader, Watermark, WatermarkWriter, Writer,
};
use gavel_types::limits::COMMAND_BODY_BYTES;
use gavel_types::{Command, Index, LogRecord, Nanos, NodeId, SeqNo, SessionSlot, Stamp, Term};

/// The marker that the sequencer puts into `records` on [`FromReplicator::Follow`], after the last
/// record that it stamped as leader. The next leader's records are accepted only after it, so that
/// sequencer and replicator agree on the log. It is not a log record; its index is 0.
pub const END_OF_TERM: LogRecord = LogRecord {
    stamp: Stamp { index: Index(0), term: Term(0), time: Nanos(0) },
    command: Command {
        session: SessionSlot::NONE,
        kind: 0,
        reserved: 0,
        len: 0,
        client_seq: SeqNo(0),
        body: [0; COMMAND_BODY_BYTES],
        received: Nanos(0),
    },
};

/// Minimum capacity of the ring to the sequencer: it must hold a whole append plus role changes.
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
    /// The next record of the leader's log, unchanged.
    Append(LogRecord),
    /// Truncate the log after `keep`. If a later record was already executed here, the process must
    /// restart instead; the tail is then truncated after recovery.
    Cut {
        /// The last record that stays.
        keep: Index,
        /// The log's generation from here on (SAFETY 1).
        generation: u32,
    },
    /// A durable snapshot replaces the log up to `last`, and the log continues after it. Only
    /// [`FromReplicator::StartAnew`] follows.
    Restore {
        /// The last record that the snapshot holds.
        last: Stamp,
        /// The log's generation from here on.
        generation: u32,
    },
    /// The `Restore` is durable. The process must restart, because only recovery builds a state.
    StartAnew,
    /// The state in memory is wrong: the process must restart.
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
    /// The leader of that term, if known.
    pub leader: Option<NodeId>,
    /// Where that leader takes orders.
    pub leader_orders: Option<SocketAddr>,
    /// The first record of that term, if this node leads. Earlier records are of past terms.
    pub leads_from: Option<Index>,
}

/// Records that are asked for from the log on disk, for a peer that is far behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Supply {
    /// The index of the first record.
    pub from: Index,
    /// The maximum number of records.
    pub count: u32,
}

/// The replicator's links to the agent that reads the log on disk. That agent answers requests in
/// order, and ends an answer early with a record whose index is out of sequence.
#[derive(Debug)]
pub struct SupplyLinks {
    /// Requests for records.
    pub asks: Writer<Supply>,
    /// The requested records, in order.
    pub records: Reader<LogRecord>,
}

/// The replicator's ends of its links. Updates on different links are ordered:
///
/// - `commit` covers a record only once the record, and any cut before it, is in `inputs`;
/// - `release` passes a record only once `commit` and `held` show which rule the record meets;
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
    /// The commit index. Its generation never changes. It does not pass a truncation point before
    /// `durable` is in that truncation's generation: until then the disk holds the old records.
    pub commit: WatermarkWriter,
    /// The last record whose reports may be sent; on a follower, may enter the retransmission
    /// windows. When this node stops leading, releases ahead of `commit` are void: the index falls,
    /// in a new generation.
    pub release: WatermarkWriter,
    /// How far the log is on one disk and in a majority's memories; it falls as `release` does.
    pub held: WatermarkWriter,
    /// The highest index that the rule `memory` has released. It is raised before `release`.
    pub by_memory: CounterWriter,
    /// From egress: set while the feed or a connected client waits for disks under any rule.
    pub needs_disk: Flag,
    /// To the journal: set while it may gather records for a moment.
    pub may_linger: FlagWriter,
    /// Until when this node may answer clients.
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
