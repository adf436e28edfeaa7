//! A cluster member's settings: members, timings and acknowledgement rule. Plain data, made by
//! gavel-config.

use crate::CopyRule;
use alloc::vec::Vec;
use core::net::SocketAddr;
use gavel_types::{NodeId, RulesVersion};

/// A member's role in the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberRole {
    /// Votes and stores the log.
    #[default]
    Voter,
    /// Votes, but does not store the log.
    Witness,
    /// Stores the log, but does not vote.
    Learner,
}

/// One of the cluster's initial members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberPlan {
    /// The node id, from 1 to 31.
    pub node: NodeId,
    /// The storage id, assigned when the storage was created; never 0. A node with another storage
    /// id is a different member (SAFETY 15).
    pub disk: u32,
    pub role: MemberRole,
}

/// A member's address for clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberAddress {
    pub node: NodeId,
    /// The order entry address.
    pub orders: SocketAddr,
}

/// A cluster's timeouts and intervals (ns). The same on all members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterTiming {
    /// The minimum election timeout.
    pub election_ns: u64,
    /// The limit to which the election timeout may grow while heartbeats arrive irregularly.
    pub election_max_ns: u64,
    /// The heartbeat interval; shorter than [`ClusterTiming::election_ns`].
    pub heartbeat_ns: u64,
    /// The length of the lease granted by a majority's answer to a heartbeat; at most
    /// [`ClusterTiming::election_ns`].
    pub lease_ns: u64,
    /// Subtracted from the leader's lease, to cover the delay between the lease check and the send.
    pub guard_ns: u64,
    /// The maximum clock drift, in parts per million.
    pub drift_ppm: u64,
    /// Under the `local` acknowledgement rule (an order need only be on the primary's disk): how
    /// long standbys wait for a crashed primary to restart and be re-elected, which loses no orders
    /// (SAFETY 7). 0: they take over at once.
    pub restart_wait_ns: u64,
    /// A node whose UTC clock is further than this from the voters' median avoids leading
    /// (SAFETY 21). 0: no bound.
    pub clock_offset_max_ns: u64,
}

impl Default for ClusterTiming {
    /// A node's timings if its configuration sets none. They suit hosts at one site.
    fn default() -> Self {
        Self {
            election_ns: 85_000_000,
            election_max_ns: 600_000_000,
            heartbeat_ns: 10_000_000,
            lease_ns: 35_000_000,
            guard_ns: 1_000_000,
            drift_ppm: 1_000,
            restart_wait_ns: 0,
            clock_offset_max_ns: 500_000_000,
        }
    }
}

/// Bounds on what a failover can lose under a rule that only gives the guarantees of `local`
/// (SAFETY 7). Past either bound, reports wait for a majority until the standbys have caught up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AckBounds {
    /// The maximum number of uncommitted records.
    pub records: u64,
    /// The maximum age of the oldest uncommitted record (ns).
    pub age_ns: u64,
}

/// A cluster member's settings and limits, in addition to its [`crate::Plan`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterPlan {
    /// This node's id.
    pub node: NodeId,
    /// The initial members; the same list on each. Membership changes in the log override it.
    pub members: Vec<MemberPlan>,
    pub timing: ClusterTiming,
    /// The acknowledgement rule, until a log record sets another.
    pub ack: CopyRule,
    /// Bounds on data loss under the weakest acknowledgement rule.
    pub bounds: AckBounds,
    /// How many of the newest records are kept in memory for replication; a power of two. A leader
    /// stops taking commands when half this many are uncommitted.
    pub window_records: usize,
    /// Whether a refused connection to a peer's port counts as proof that its process has ended
    /// (SAFETY 12, 13). Turn it off where something else, such as a firewall, may refuse
    /// connections to a live host.
    pub trusts_refusal: bool,
    /// When the members compare their state.
    pub verify: VerifyPlan,
    /// The most log retained for lagging members, beyond what snapshots need.
    pub retain_bytes: u64,
    /// The newest matching rules that this node offers.
    pub rules_max: RulesVersion,
}

impl ClusterPlan {
    /// The default for `window_records`: 8 MiB of records.
    pub const WINDOW_RECORDS: usize = 65_536;
}

/// When members compare their state: after a time or a number of records, whichever comes first. 0
/// disables that trigger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VerifyPlan {
    /// Time since the last round (ns).
    pub every_ns: u64,
    /// Records since the last round.
    pub every_records: u64,
}
