//! What a node reports about itself.

use super::data_directories::{Directories, PendingLimit, SnapshotTransfer};
use super::venue_controls::{Scope, Session};
use super::{Archive, Bypass, Feed, TableUse, Totals, Verification};
use crate::histogram::Histogram;
use std::collections::BTreeMap;

documents! {
    /// Everything that the status page, `gavel top` and the metrics show.
    #[derive(Default)]
    pub struct Status {
        /// Gavel's version.
        pub version: String,
        /// When this was sampled (Unix seconds).
        pub time: f64,
        /// No health issue is critical.
        pub healthy: bool,
        /// What needs attention, most severe first.
        #[serde(rename = "findings")]
        pub issues: Vec<HealthIssue>,
        /// The node is in maintenance.
        pub maintenance: bool,
        /// The node is shutting down.
        pub stopping: bool,
        /// The node's view of its cluster.
        pub replication: Replication,
        /// Sessions, books, stops and kill switches.
        pub venue: VenueSummary,
        /// Rates over the last second.
        pub rates: Rates,
        /// Counters since the process started.
        pub totals: Totals,
        /// The whole path of a request, then each stage in order.
        pub latency: Vec<StageLatency>,
        /// The rings between the agents.
        pub rings: Vec<Ring>,
        /// The hot agents.
        pub agents: Vec<AgentLoad>,
        /// The log and its disk.
        pub storage: Storage,
        /// The process and its host.
        pub host: Host,
        /// How clients connect; null at a directory node.
        pub order_port: Option<OrderPort>,
        /// The interfaces that `[xdp]` names.
        #[serde(default)]
        pub bypass: Vec<Bypass>,
        /// The order archive; null if `[archive]` names no folder.
        pub archive: Option<Archive>,
        /// The market data feed; null if it is off.
        pub feed: Option<Feed>,
    }

    /// The protection of the order port.
    pub struct OrderPort {
        /// The SHA-256 of the venue's TLS certificate; null until this node has it.
        pub fingerprint: Option<String>,
        /// The names of the keys that may log on from another host without TLS.
        pub plaintext_keys: Vec<String>,
    }

    /// How urgent a health issue is.
    #[derive(Copy, Eq, PartialOrd, Ord)]
    #[serde(rename_all = "snake_case")]
    pub enum Severity {
        /// The node cannot do its job.
        Critical,
        /// Trading is restricted or at risk.
        Warning,
    }

    /// Something that needs attention.
    #[derive(Eq)]
    #[serde(rename = "Finding")]
    pub struct HealthIssue {
        /// A stable name.
        pub code: String,
        /// How urgent it is.
        pub severity: Severity,
        /// What is wrong.
        pub summary: String,
        /// What to do.
        pub action: String,
        /// The member that it concerns, if it concerns one.
        #[serde(default)]
        pub node: Option<u8>,
    }

    /// The answer to a health probe.
    pub struct Probe {
        /// True with status 200, false with 503.
        pub ok: bool,
        /// Why the probe fails. Empty for a caller without credentials.
        pub reasons: Vec<HealthIssue>,
    }

    /// A node's view of its cluster.
    #[derive(Default)]
    pub struct Replication {
        /// This node's id; 0 for a single node.
        pub node: u8,
        /// The cluster's name.
        pub cluster: Option<String>,
        /// leader, follower, candidate, pre-candidate or single.
        pub role: String,
        /// The Raft term.
        pub term: u64,
        /// The term as GENERATION:NUMBER, or its number alone in generation 0.
        #[serde(default)]
        pub term_text: String,
        /// The leader, if one is known.
        pub leader: Option<u8>,
        /// This node serves clients.
        pub primary: bool,
        /// The acknowledgement rule.
        pub ack: String,
        /// The record that set the rule; 0 if the rule comes from the configuration.
        #[serde(default)]
        pub ack_since: u64,
        /// The named rule whose guarantee equals that of the rule in force.
        #[serde(default)]
        pub promise: String,
        /// If `promise` is local or memory: the most acknowledged records that may be lost.
        #[serde(default)]
        pub local_records_max: u64,
        /// If `promise` is local or memory: the greatest age of a record that may be lost (ms).
        #[serde(default)]
        pub local_ms_max: u64,
        /// Voters that the rule needs, if it names a number; otherwise 0.
        #[serde(default)]
        pub ack_copies: usize,
        /// Voting members.
        pub voters: usize,
        /// The last record of the log.
        pub last_index: u64,
        /// The last record on this node's disk.
        pub durable_index: u64,
        /// The last record known to be committed.
        pub commit_index: u64,
        /// The last record applied to the books.
        pub applied_index: u64,
        /// Records that the slowest peer lacks; on a standby, records that the standby lacks.
        pub queue_entries: u64,
        /// Records kept in memory for peers; older ones come from the disk.
        pub queue_capacity: u64,
        /// Age of the oldest of the records in `queue_entries`.
        pub lag_seconds: f64,
        /// When the newest message from another node arrived (Unix seconds).
        pub last_heartbeat_time: Option<f64>,
        /// Since its start, this standby has not yet applied what the primary had committed.
        #[serde(default)]
        pub catching_up: bool,
        /// This member cannot write its log, and so does not lead.
        #[serde(default)]
        pub cannot_write: bool,
        /// Part of the log was damaged and is being fetched again.
        pub repairing: bool,
        /// Why this node avoids leading although it is not in maintenance.
        pub impaired: Option<String>,
        /// The duties in which this node makes no progress.
        #[serde(default)]
        pub failed_duties: Vec<FailedDuty>,
        /// The other voters could not acknowledge orders if this member stopped.
        #[serde(default)]
        pub indispensable: bool,
        /// The running members to whose order addresses this node cannot connect.
        #[serde(default)]
        pub lost_order_addresses: Vec<u8>,
        /// The voters whose clocks are beyond `cluster.clock_offset_ms_max` from this node's.
        #[serde(default)]
        pub other_clocks: Vec<u8>,
        /// The snapshot that this node is fetching.
        #[serde(default)]
        pub fetching: Option<SnapshotTransfer>,
        /// The data directories of this node and its peers.
        #[serde(default)]
        pub directories: Directories,
        /// Limits that take effect once every member has them.
        #[serde(default)]
        pub pending_limits: Vec<PendingLimit>,
        /// The members that are not known to have those limits.
        #[serde(default)]
        pub lacking_limits: Vec<u8>,
        /// The last comparison of the members' states.
        pub state_hash: Option<StateHash>,
        /// The same comparison in full, with the members' checks of their files.
        #[serde(default)]
        pub verification: Verification,
        /// The version of the matching rules in this member's log.
        #[serde(default)]
        pub matching_rules: u32,
        /// The newest version of the matching rules that this member supports.
        #[serde(default)]
        pub matching_rules_max: u32,
        /// The other members. Only the leader has this view.
        pub peers: Vec<Peer>,
        /// All members as this node knows them, itself and removed ones included.
        #[serde(default)]
        pub members: Vec<ClusterMember>,
        /// What is wrong between this node and others.
        #[serde(default)]
        pub link_troubles: Vec<LinkTrouble>,
    }

    /// A duty in which a node makes no progress.
    #[derive(Eq)]
    pub struct FailedDuty {
        /// store, apply, orders, shadow, feed or clock.
        pub duty: String,
        /// A stable name of the cause.
        pub code: String,
        /// The cause in words.
        pub cause: String,
    }

    /// A fault between this node and another, with a known cause.
    #[serde(rename_all = "snake_case", tag = "kind")]
    pub enum LinkTrouble {
        /// Handshakes between the two nodes fail.
        Refused {
            /// The node that was dialled, or that the other end claims to be.
            node: u8,
            /// The IP address of the other end.
            address: String,
            /// Why the handshakes fail.
            cause: String,
            /// What to do.
            #[serde(rename = "cure")]
            remedy: String,
        },
        /// The node does not answer, and its host name cannot be looked up.
        Unresolved {
            /// The other node's id.
            node: u8,
            /// The other node's host name and port.
            address: String,
            /// The resolver's error message.
            error: String,
        },
        /// TCP works, and UDP does not.
        UdpDropped {
            /// The other node's id.
            node: u8,
            /// The other node's datagrams do not arrive here.
            inbound: bool,
            /// This node's datagrams do not arrive there.
            outbound: bool,
        },
    }

    /// What a member does.
    #[derive(Copy, Eq)]
    #[serde(rename_all = "snake_case")]
    pub enum ClusterRole {
        /// Holds a copy of the log, votes, and may lead.
        Voter,
        /// Holds a copy of the log and never counts towards a majority.
        Learner,
        /// Votes and holds no copy.
        Witness,
    }

    /// A member, and this node's connection to it.
    #[derive(Default)]
    pub struct ClusterMember {
        /// The member's node id.
        pub node: u8,
        /// The role that the member has, or is to get. Release 0.5.0 leaves it out.
        pub role: Option<ClusterRole>,
        /// Where other nodes reach the member, as HOST:PORT. Release 0.5.0 leaves it out.
        pub address: Option<String>,
        /// joining, active, leaving or removed.
        pub state: String,
        /// The result of the last attempt to connect to it.
        pub link: Link,
        /// Where clients reach the member, as HOST:PORT; null for a witness.
        #[serde(default)]
        pub orders: Option<String>,
        /// The URL of the member's admin API; null unless the member has told this node one.
        #[serde(default)]
        pub admin_url: Option<String>,
        /// Frames to the member are not encrypted, because it runs an older build.
        #[serde(default)]
        pub unencrypted: bool,
        /// The member is connected, and its `reports.store_mib` is 0.
        #[serde(default)]
        pub stores_no_reports: bool,
        /// The member is connected, and its `trades.store_mib` is 0.
        #[serde(default)]
        pub stores_no_trades: bool,
    }

    /// The result of an attempt to connect to a member.
    #[derive(Copy, Default, Eq)]
    #[serde(rename_all = "snake_case")]
    pub enum Link {
        /// No attempt has ended.
        #[default]
        Unknown,
        /// The attempt succeeded.
        Connected,
        /// The host answered that no process listens.
        PortClosed,
        /// The host did not answer.
        NoAnswer,
        /// The port is open, and the handshake failed.
        NoHandshake,
    }

    /// A comparison of state digests at one log index.
    pub struct StateHash {
        /// The record after which the digests were taken.
        pub index: u64,
        /// Digests by node id.
        pub digests: BTreeMap<String, String>,
        /// The nodes whose state differs.
        pub differing: Vec<u8>,
    }

    /// A member as the leader sees it.
    #[derive(Default)]
    pub struct Peer {
        /// The peer's node id.
        pub node: u8,
        /// The peer is a voter.
        pub voter: bool,
        /// The peer sent a message within the last second or election timeout.
        pub reachable: bool,
        /// The peer has left the last heartbeats unanswered.
        #[serde(default)]
        pub silent: bool,
        /// The duties in which the peer makes no progress.
        #[serde(default)]
        pub failed_duties: Vec<FailedDuty>,
        /// The peer would not be handed the lead on request.
        #[serde(default)]
        pub declines_lead: bool,
        /// The last record in its memory.
        pub received_index: u64,
        /// The last record on its disk.
        pub match_index: u64,
        /// Records that are not on its disk yet.
        pub lag_entries: u64,
        /// Age of the oldest of the records in `lag_entries`.
        pub lag_seconds: f64,
        /// When the peer's newest message arrived (Unix seconds).
        pub last_heartbeat_time: Option<f64>,
        /// Appends that it acknowledged.
        pub appends_ok: u64,
        /// Appends that it rejected.
        pub appends_failed: u64,
    }

    /// The venue in figures.
    #[derive(Default)]
    pub struct VenueSummary {
        /// Order entry is stopped for the whole venue.
        pub stopped: bool,
        /// The active kill switches.
        pub kill_switches: Vec<Scope>,
        /// The names of the listed symbols that are halted.
        #[serde(default)]
        pub halted: Vec<String>,
        /// The venue has started closed after a recovery, and no operator has opened it yet.
        #[serde(default)]
        pub closed: bool,
        /// The names of the symbols that a poison record has halted.
        #[serde(default)]
        pub quarantined: Vec<String>,
        /// The ids of the sessions that may not repeat the kind of a voided request.
        #[serde(default)]
        pub blocked_sessions: Vec<String>,
        /// How often a client was told of a rollback, in the records that this process has applied.
        #[serde(default)]
        pub clients_rolled_back: u64,
        /// The names of the symbols whose call was extended again.
        #[serde(default)]
        pub calls_overdue: Vec<String>,
        /// The names of the symbols whose day has ended without its auction in the last hour.
        #[serde(default)]
        pub auctions_dropped: Vec<String>,
        /// The names of the symbols whose price ranges have no price in common.
        #[serde(default)]
        pub disjoint_ranges: Vec<String>,
        /// Live quotes and protected orders.
        #[serde(default)]
        pub quotes: u32,
        /// The accounts whose market-maker protection has tripped, and was not reset.
        #[serde(default)]
        pub tripped_accounts: Vec<u32>,
        /// The names of the firms that have turned their own kill switch on.
        #[serde(default)]
        pub own_kill_switches: Vec<String>,
        /// Sessions with a connection.
        pub sessions_connected: usize,
        /// Known sessions without one.
        pub sessions_disconnected: usize,
        /// Sessions whose order entry is stopped.
        pub sessions_stopped: usize,
        /// The firms whose order entry is stopped.
        #[serde(default)]
        pub firms_stopped: Vec<String>,
        /// Up to ten sessions: connected ones first, then by messages sent.
        pub busiest_sessions: Vec<Session>,
        /// Live orders.
        pub orders: u64,
        /// `book.orders_max`.
        pub orders_max: u64,
        /// Price levels of all books.
        pub levels: u64,
        /// The use of each table that all firms use.
        #[serde(default)]
        pub tables: Vec<TableUse>,
        /// The use of the quotas of sessions, connections and orders that are set for firms.
        #[serde(default)]
        #[serde(rename = "shares")]
        pub quotas: Vec<TableUse>,
        /// The venue is older than quotas and has several firms, and no operator has chosen
        /// whether they have default quotas.
        #[serde(default)]
        #[serde(rename = "shares_undecided")]
        pub quotas_undecided: bool,
        /// The assets' totals, and what needs an operator.
        #[serde(default)]
        pub ledger: super::LedgerSummary,
    }

    /// Rates over the last second.
    #[derive(Default)]
    pub struct Rates {
        /// New orders, cancels and replaces answered.
        pub orders_per_s: f64,
        /// Trades.
        pub trades_per_s: f64,
        /// Rejected requests.
        pub rejects_per_s: f64,
        /// Log records applied.
        pub records_per_s: f64,
        /// Bytes from and to clients.
        pub network_bytes_per_s: f64,
        /// Mean time of a durable write; 0 if there was none.
        pub wal_write_us: f64,
        /// CPU time of the process; 100 is one core.
        pub cpu_percent: f64,
        /// The share of the host's CPU time spent waiting for I/O.
        pub io_wait_percent: f64,
        /// `records_per_s` divided by `admin.capacity_per_s`.
        pub capacity_used_ratio: Option<f64>,
    }

    /// Time in one stage. Mean and percentiles cover the samples of the last 10 to 20 s, or are 0.
    #[derive(Default)]
    pub struct StageLatency {
        /// total, gateway, sequencer, match, submit, journal, commit, release or egress.
        pub stage: String,
        /// Requests that the recent samples stand for.
        pub requests: u64,
        /// The mean.
        pub mean_us: f64,
        /// The median.
        pub p50_us: f64,
        /// The 99th percentile.
        pub p99_us: f64,
        /// The 99.9th percentile.
        pub p999_us: f64,
        /// The slowest sample.
        pub max_us: f64,
        /// All samples since the start. Subtract two readings for a run.
        pub histogram_ns: Histogram,
    }

    /// A ring between two agents.
    pub struct Ring {
        /// The ring's key in `[rings]`.
        pub name: String,
        /// Slots in use.
        pub used_slots: usize,
        /// All slots.
        pub depth_slots: usize,
        /// Samples, 50 a second, that found it at least seven eighths full.
        pub full_samples: u64,
    }

    /// A hot agent.
    pub struct AgentLoad {
        /// The agent's name.
        pub agent: String,
        /// The name of the agent's tile.
        pub thread: String,
        /// The share of the last second spent in rounds in which it had work.
        pub busy_ratio: f64,
        /// The agent has not run for two seconds.
        pub stalled: bool,
    }

    /// The log and its disk.
    #[derive(Default)]
    pub struct Storage {
        /// The disk is full and clients wait.
        pub intake_stopped: bool,
        /// The system's error message while the disk is full.
        #[serde(default)]
        pub intake_error: Option<String>,
        /// Room left for the data directory.
        pub disk_free_bytes: u64,
        /// Size of its file system.
        pub disk_size_bytes: u64,
        /// The data directory is on tmpfs or ramfs, so a restart of the host loses it.
        #[serde(default)]
        pub in_memory: bool,
        /// Size of the log's segments.
        pub log_bytes: u64,
        /// Records after the newest snapshot.
        pub log_entries: u64,
        /// Bytes written to the log since the start.
        pub written_bytes: u64,
        /// Durations of durable writes.
        pub write_ns: Histogram,
        /// Records in each write.
        pub batch_records: Histogram,
        /// Committed records that the shadow, which writes the snapshots, has not applied yet.
        #[serde(default)]
        pub shadow_lag_entries: u64,
        /// `snapshots.every_records`.
        #[serde(default)]
        pub snapshot_interval_entries: u64,
        /// Damage in the log or a snapshot that is not repaired yet.
        #[serde(default)]
        pub damage: Option<String>,
        /// How often damage was found since the start.
        #[serde(default)]
        pub damage_found: u64,
        /// Age of the newest snapshot.
        pub snapshot_age_seconds: Option<f64>,
        /// Why the last snapshot failed.
        pub snapshot_error: Option<String>,
        /// Age of the newest backup.
        pub backup_age_seconds: Option<f64>,
        /// Why the last audit record could not be stored.
        pub audit_error: Option<String>,
    }

    /// The process and its host.
    #[derive(Default)]
    pub struct Host {
        /// When the node began to serve (Unix seconds).
        pub start_time: f64,
        /// CPU time of the process.
        pub cpu_seconds: f64,
        /// The process's resident memory.
        pub resident_bytes: u64,
        /// The process's memory in huge pages when it began to serve.
        pub hugepage_bytes: u64,
        /// A time daemon keeps the clock.
        #[serde(default)]
        pub clock_synchronized: bool,
        /// The kernel's estimate of the clock's offset from its time source; null if it has none.
        pub clock_offset_seconds: Option<f64>,
        /// How far the clock is behind the log's time; null if it is not.
        #[serde(default)]
        pub clock_behind_seconds: Option<f64>,
        /// The size of a forward step of the clock that the log's time has not followed yet.
        #[serde(default)]
        pub clock_ahead_seconds: Option<f64>,
        /// Host settings that `gavel-tune check` would report.
        pub tuning_knobs_wrong: Option<usize>,
        /// When the TLS certificate expires (Unix seconds).
        pub certificate_expiry_time: Option<f64>,
    }
}

impl FailedDuty {
    /// The duty to store the log and votes.
    pub const STORE: &str = "store";

    /// True if a node that fails these duties can still store records.
    #[must_use]
    pub fn can_store(failed: &[Self]) -> bool {
        failed.iter().all(|it| it.duty != Self::STORE)
    }

    /// The causes, as part of a sentence.
    #[must_use]
    pub fn causes(failed: &[Self]) -> String {
        failed.iter().map(|it| it.cause.as_str()).collect::<Vec<_>>().join("; ")
    }
}

impl Peer {
    /// True if the peer answers heartbeats and can store records.
    #[must_use]
    pub fn is_up(&self) -> bool {
        !self.silent && FailedDuty::can_store(&self.failed_duties)
    }
}

impl std::fmt::Display for ClusterRole {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Voter => "voter",
            Self::Learner => "learner",
            Self::Witness => "witness",
        })
    }
}

impl ClusterMember {
    /// True if the member has this role, or is to get it.
    #[must_use]
    pub fn is(&self, role: ClusterRole) -> bool {
        self.role == Some(role)
    }
}

impl std::fmt::Display for ClusterMember {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let parts = [
            self.role.map(|role| role.to_string()),
            Some(self.state.clone()),
            self.address.as_ref().map(|address| format!("address {address}")),
            self.orders.as_ref().map(|orders| format!("orders {orders}")),
        ];
        let parts: Vec<_> = parts.into_iter().flatten().collect();
        write!(f, "node {}: {}", self.node, parts.join(", "))
    }
}

impl Replication {
    /// The number of records that a peer has not received yet. A witness needs none.
    #[must_use]
    pub fn behind(&self, peer: &Peer) -> u64 {
        let is_witness = self.member(peer.node).is_some_and(|it| it.is(ClusterRole::Witness));
        if is_witness { 0 } else { self.last_index.saturating_sub(peer.received_index) }
    }

    /// The member with this id.
    #[must_use]
    pub fn member(&self, node: u8) -> Option<&ClusterMember> {
        self.members.iter().find(|member| member.node == node)
    }

    /// Voters that answer the leader and can store records, itself included; `None` at other nodes.
    #[must_use]
    pub fn voters_up(&self) -> Option<usize> {
        let answering = self.peers.iter().filter(|peer| peer.voter && peer.reachable);
        let failed = answering.map(|peer| &peer.failed_duties).chain([&self.failed_duties]);
        let up = failed.filter(|it| FailedDuty::can_store(it)).count();
        (self.role == "leader").then_some(up)
    }

    /// True for a single node, and for a member that knows its leader.
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.cluster.is_none() || self.leader.is_some()
    }
}
