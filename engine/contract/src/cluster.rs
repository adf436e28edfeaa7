//! A cluster member's settings: members, timings and acknowledgement rule. Plain data, made by
//! gavel-config.

use crate::CopyRule;
use alloc::vec::Vec;
use core::net::SocketAddr;
use gavel_types::{NodeId, RulesVersion};

/// What a member does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberRole {
    /// Votes and holds a copy.
    #[default]
    Voter,
    /// Votes and holds no copy.
    Witness,
    /// Holds a copy and does not vote.
    Learner,
}

/// One member, as the cluster begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberPlan {
    /// Its id, from 1 to 31.
    pub node: NodeId,
    /// The id of its storage, never 0, assigned when that was created. With another id the node is
    /// a different member (SAFETY 15).
    pub disk: u32,
    pub role: MemberRole,
}

/// Where clients reach a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberAddress {
    pub node: NodeId,
    /// Where it takes orders.
    pub orders: SocketAddr,
}

/// What lasts how long in a cluster (ns). The same at all members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterTiming {
    /// Shortest silence of a leader before an election.
    pub election_ns: u64,
    /// How far that may grow while heartbeats come irregularly.
    pub election_max_ns: u64,
    /// Between two rounds of heartbeats, shorter than [`ClusterTiming::election_ns`].
    pub heartbeat_ns: u64,
    /// What a majority's answer to a heartbeat is good for; at most [`ClusterTiming::election_ns`].
    pub lease_ns: u64,
    /// Taken off the holder's lease, for what lies between a check and the wire.
    pub guard_ns: u64,
    /// Most that a clock may go wrong, parts per million.
    pub drift_ppm: u64,
    /// Under `local`: how long standbys leave a crashed primary to restart and be elected again,
    /// which loses nothing (SAFETY 7). 0: they take over at once.
    pub restart_wait_ns: u64,
    /// A node whose UTC is further from the voters' median avoids leading (SAFETY 21). 0: no bound.
    pub clock_offset_max_ns: u64,
}

impl Default for ClusterTiming {
    /// For hosts of one site.
    fn default() -> Self {
        Self {
            election_ns: 150_000_000,
            election_max_ns: 600_000_000,
            heartbeat_ns: 15_000_000,
            lease_ns: 120_000_000,
            guard_ns: 1_000_000,
            drift_ppm: 1_000,
            restart_wait_ns: 0,
            clock_offset_max_ns: 0,
        }
    }
}

/// What a rule that keeps only the promise of `local` may put at stake (SAFETY 7). Past either
/// bound reports wait for a majority until the standbys have caught up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AckBounds {
    /// Records that are not committed.
    pub records: u64,
    /// How old the oldest of them may be (ns).
    pub age_ns: u64,
}

/// Every limit of a cluster's member, beside those of its [`crate::Plan`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterPlan {
    /// Which member this node is.
    pub node: NodeId,
    /// All of them, as the cluster begins: the same list at each. What the log says later counts.
    pub members: Vec<MemberPlan>,
    /// What lasts how long.
    pub timing: ClusterTiming,
    /// When an order counts as acknowledged, as long as the log does not say it.
    pub ack: CopyRule,
    /// What the weakest rule may put at stake.
    pub bounds: AckBounds,
    /// Newest records that are kept in memory for the other members, a power of two. A leader has
    /// no more than half as many that are not committed: then it takes none.
    pub window_records: usize,
    /// A refused connection to a node's own port proves that its process is over (SAFETY 12, 13).
    /// To be switched off where something else may answer for a host that lives.
    pub trusts_refusal: bool,
    /// When the members compare their state.
    pub verify: VerifyPlan,
    /// Most log that is kept for members that are behind, beside what snapshots need.
    pub retain_bytes: u64,
    /// The newest matching rules that this node offers.
    pub rules_max: RulesVersion,
}

impl ClusterPlan {
    /// `window_records` of a configuration that does not say: 8 MiB.
    pub const WINDOW_RECORDS: usize = 65_536;
}

/// A round of verification begins at whichever bound comes first; 0 switches a bound off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VerifyPlan {
    /// Time since the last round (ns).
    pub every_ns: u64,
    /// Records since the last round.
    pub every_records: u64,
}
