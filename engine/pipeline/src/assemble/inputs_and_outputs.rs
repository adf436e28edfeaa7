//! What `assemble()` takes and gives: ports, the start mode, agents and handles.

use super::Member;
use crate::authenticator::AuthenticatorLinks;
use crate::egress::Egress;
use crate::executor::Executor;
use crate::gateway::Gateway;
use crate::restart::{Restart, Vouched};
use crate::sequencer::Sequencer;
use crate::shadow::{Shadow, ShadowNews};
use alloc::vec::Vec;
use gavel_contract::{
    ClusterPlan, Codec, FileStore, Ingress, LogReader, LogStore, MemoryLine, SegmentNo,
};
use gavel_journal::Journal;
use gavel_journal::recovery::Recovered;
use gavel_link::{Counter, CounterWriter, Flag, FlagWriter, Reader, Watermark, Writer};
use gavel_types::{Command, SymbolId};

/// The types of a node's I/O ports: those of a host, or of the simulator.
pub trait PortTypes {
    type Store: LogStore;
    type Log: LogReader;
    type Files: FileStore;
    type Codec: Codec;
    type Ingress: Ingress;
    type Egress: gavel_contract::Egress;
}

/// The I/O ports of one node.
pub struct Ports<P: PortTypes> {
    /// Where the log is written.
    pub store: P::Store,
    /// Reads the log, also while it is written.
    pub log: P::Log,
    /// Snapshots and stored reports.
    pub files: P::Files,
    /// Compresses snapshots and stored reports.
    pub codec: P::Codec,
    /// Receives clients' bytes.
    pub ingress: P::Ingress,
    /// Sends bytes to clients.
    pub egress: P::Egress,
}

/// The additional ports of a cluster member.
pub struct MemberPorts<P: PortTypes> {
    /// A second log reader, to serve peers that are far behind.
    pub supply: P::Log,
    /// A second file store, to send snapshots to peers and receive snapshots from them.
    pub files: P::Files,
    /// Compresses the snapshots that go to peers.
    pub codec: P::Codec,
}

/// The role in which a node starts.
pub enum StartMode<'a, P: PortTypes> {
    /// A single node: term 1, `commit` = `durable` = `release`, no lease and no replicator. A
    /// member's log is refused, because other members may hold more records or be serving.
    Single,
    /// A former member as a single node, with its last vote. The whole log is applied, including
    /// uncommitted records, so the operator must have confirmed that every other member is stopped
    /// and that this log is the one to keep (SAFETY 16). Every later start needs this mode too,
    /// because the log has a cluster's terms and perhaps truncations.
    FormerMember(Vouched),
    /// A cluster member. It applies committed records only, and starts as a follower.
    Member {
        cluster: &'a ClusterPlan,
        ports: MemberPorts<P>,
        /// The newest vote. None if this node never voted: its directory is then empty or was a
        /// single node's, and its whole log counts as committed.
        vote: Option<Vouched>,
    },
}

/// A node's agents, ready to run.
pub struct Assembly<M, P: PortTypes> {
    pub gateway: Gateway<P::Ingress>,
    pub sequencer: Sequencer,
    pub journal: Journal<P::Store>,
    pub executor: Executor<M>,
    pub egress: Egress<P::Egress>,
    /// Writes snapshots and stores reports. Not for a hot tile.
    pub shadow: Shadow<M, P::Log, P::Files, P::Codec>,
    pub handles: Handles,
    /// Set in [`StartMode::Member`].
    pub member: Option<Member<P>>,
}

/// The links and facts that the process uses to monitor and control the pipeline.
#[derive(Debug)]
pub struct Handles {
    /// Submits the node's own commands to the sequencer.
    pub control: Writer<Command>,
    /// Set it to tell every connection that the node stops.
    pub stop: FlagWriter,
    /// Add one to ask the shadow for a snapshot now.
    pub snapshot_asked: CounterWriter,
    /// How far the log is durable.
    pub durable: Watermark,
    /// How far the log is committed.
    pub commit: Watermark,
    /// How far the executor has applied the log.
    pub applied: Watermark,
    /// How far the shadow has applied the log.
    pub shadowed: Watermark,
    /// Index of the newest snapshot.
    pub snapshot: Watermark,
    /// First segment of the log that is still needed.
    pub floor: Counter<SegmentNo>,
    /// Notifications from the shadow.
    pub news: Reader<ShadowNews>,
    /// Set while the node takes no orders because the disk is full.
    pub intake: Flag,
    /// The snapshot that recovery used, and its timings.
    pub restart: Restart,
    /// What recovery found in the log.
    pub recovered: Recovered,
    /// Live Day orders entered before today (UTC), for each symbol without trading hours.
    pub day_orders: Vec<(SymbolId, u64)>,
    /// Memory use by component.
    pub memory: Vec<MemoryLine>,
    /// The rings for an authenticator, until the housekeeping thread that runs it takes them.
    pub authenticator: Option<AuthenticatorLinks>,
    /// The links of the [`crate::Feed`] agent, if the Plan has a feed. The caller must run that
    /// agent, or the executor blocks once the ring of feed messages is full.
    pub feed: Option<crate::FeedLinks>,
}
