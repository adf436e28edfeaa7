//! The requests and answers on the control socket.

use super::digest_comparison::{self, Verification};
use super::health_fault_messages::failed_duties;
use super::membership_requests::{Change, Member};
use gavel_api::model::{FailedDuty, HealthIssue};
use gavel_replication::{CopyRule, Impairment, MemberStatus, ROUNDS_OWED_MAX};
use gavel_venue::snake_case;
use serde::{Deserialize, Serialize};

/// A request on the control socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks for the member's status.
    Status,
    /// Asks for the member's health issues. Slower than `Status`: it waits for fresh samples.
    #[serde(rename = "findings")]
    HealthIssues,
    /// Transfer leadership to the given node, or else to the one with the longest log.
    Transfer(Option<u8>),
    /// Set the acknowledgement rule: how many copies an order needs. 0 means a majority.
    Rule {
        /// Copies on disk.
        durable: u8,
        /// Copies in memory.
        held: u8,
    },
    /// Change the members.
    Members(Change),
    /// Answer as for `Members`, and change nothing.
    CheckMembers(Change),
    /// Ask the primary to hand over to this node.
    Promote,
    /// While set, this node leads only if no other node can.
    Maintenance(bool),
    /// Compare the state of all members: [`Status::verification`] has the result.
    Verify,
    /// Raise the matching rules to the newest version, if every member supports it.
    UpgradeRules,
}

/// A request with its options. Nodes of older builds refuse the options, and change nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Envelope {
    pub request: Request,
    /// Only check the change.
    pub dry_run: bool,
    /// Free text for the audit trail.
    pub reason: Option<String>,
}

impl From<Request> for Envelope {
    fn from(request: Request) -> Self {
        Self { request, dry_run: false, reason: None }
    }
}

/// An answer on the control socket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(clippy::large_enum_variant, reason = "one answer exists at a time")]
pub enum Answer {
    /// The member's status.
    Status(Status),
    /// The member's health issues, most severe first.
    #[serde(rename = "findings")]
    HealthIssues(Vec<HealthIssue>),
    /// A handover to the node with this id has begun.
    Transferring(u8),
    /// The request was accepted: the status shows when it has taken effect.
    Proposed,
    /// A dry run has passed its checks, and would have this result.
    Checked(String),
    /// The request was refused for this reason, and nothing was changed.
    Refused(String),
}

/// The status of a cluster member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The member's node id.
    pub node: u8,
    /// leader, follower, candidate or pre-candidate.
    pub role: String,
    pub term: u64,
    /// The leader, if known.
    pub leader: Option<u8>,
    /// When an order counts as acknowledged: the rule in force.
    pub ack: String,
    /// The index of the record that set the rule; 0 if the rule comes from the configuration.
    #[serde(default)]
    pub ack_since: u64,
    /// The named rule (local, held or quorum) whose guarantee equals that of the rule in force.
    #[serde(default)]
    pub promise: String,
    /// If `promise` is `local` or `memory`: the most acknowledged records that may be lost.
    #[serde(default)]
    pub local_records_max: u64,
    /// If `promise` is `local` or `memory`: the greatest age of a record that may be lost (ms).
    #[serde(default)]
    pub local_ms_max: u64,
    /// How many nodes vote.
    #[serde(default)]
    pub voters: usize,
    /// The index of the last record in the member's log.
    pub last: u64,
    /// The index of the last record on the member's disk.
    pub durable: u64,
    /// The commit index, as far as the member knows.
    pub commit: u64,
    /// True if the member is the leader and answers clients.
    pub serves: bool,
    /// False if the member cannot write its log; it then does not lead.
    pub writes: bool,
    /// True if part of the member's log was damaged and is being fetched again.
    pub unsure: bool,
    /// The other members, as the leader sees them.
    pub peers: Vec<Peer>,
    /// All members with their roles and addresses, removed ones included.
    #[serde(default)]
    pub members: Vec<Member>,
    /// True in maintenance, when the member leads only if no other node can.
    #[serde(default)]
    pub maintenance: bool,
    /// Why the member avoids leading although it is not in maintenance.
    #[serde(default)]
    pub impaired: Option<String>,
    /// The duties in which the member makes no progress.
    #[serde(default)]
    pub failed_duties: Vec<FailedDuty>,
    /// The version of the matching rules in the member's log.
    #[serde(default)]
    pub matching_rules: u32,
    /// The newest version of the matching rules that the member supports.
    #[serde(default)]
    pub matching_rules_max: u32,
    /// True if a newer history has replaced the member's.
    #[serde(default)]
    pub superseded: bool,
    /// The result of the last comparison of the members' states.
    #[serde(default)]
    pub verification: Box<Verification>,
}

/// A member, as the leader sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peer {
    /// The peer's node id.
    pub node: u8,
    /// True if the peer is a voter.
    pub votes: bool,
    /// True if the peer answers heartbeats.
    pub answers: bool,
    /// The index of the last record on the peer's disk.
    pub durable: u64,
    /// The number of records that the peer has not received yet.
    pub behind: u64,
    /// The duties in which the peer makes no progress.
    #[serde(default)]
    pub failed_duties: Vec<FailedDuty>,
}

impl Peer {
    /// True if the peer answers and can store records.
    #[must_use]
    pub fn is_up(&self) -> bool {
        self.answers && FailedDuty::can_store(&self.failed_duties)
    }
}

impl Status {
    pub(crate) fn new(status: &MemberStatus) -> Self {
        let peers = status.peers.iter().flatten().map(|peer| Peer {
            node: peer.node.0,
            votes: peer.is_voter,
            answers: peer.unanswered <= ROUNDS_OWED_MAX,
            durable: peer.durable.0,
            failed_duties: failed_duties(peer.faults),
            behind: match status.is_witness(peer.node) {
                true => 0,
                false => status.last.0.saturating_sub(peer.received.0),
            },
        });
        let members = status.roster.entries().map(|entry| Member {
            stores_no_reports: status.verification.scrub.no_reports.has(entry.node),
            stores_no_trades: status.verification.scrub.no_trades.has(entry.node),
            ..Member::from(entry)
        });
        Self {
            node: status.node.0,
            role: snake_case(&status.role).replace('_', "-"),
            term: status.term.0,
            leader: status.leader.map(|leader| leader.0),
            ack: status.rule.rule.to_string(),
            ack_since: status.rule.index.0,
            promise: match status.rule.rule {
                CopyRule::MEMORY if status.voters > 1 => CopyRule::MEMORY.to_string(),
                _ => CopyRule::from(status.promise).to_string(),
            },
            local_records_max: status.bounds.records,
            local_ms_max: status.bounds.age_ns / 1_000_000,
            voters: status.voters,
            last: status.last.0,
            durable: status.durable.0,
            commit: status.commit.0,
            serves: status.is_open,
            writes: status.is_fit && status.faults.can_store(),
            failed_duties: failed_duties(status.faults),
            unsure: status.is_unsure,
            peers: peers.collect(),
            members: members.collect(),
            verification: Box::new(digest_comparison::of(&status.verification)),
            maintenance: status.in_maintenance,
            impaired: status.impairment.map(describe_impairment),
            matching_rules: status.matching_rules.0,
            matching_rules_max: status.matching_rules_max.0,
            superseded: status.directories.superseded.has(status.node),
        }
    }
}

pub(crate) fn describe_impairment(impairment: Impairment) -> String {
    String::from(match impairment {
        Impairment::DiskStalled => "its disk is far behind the other members'",
        Impairment::ClockOff => "its clock is beyond cluster.clock_offset_ms_max from the others'",
        Impairment::HardToReach => "its answers are lost or late (a bad link, or too little CPU)",
        Impairment::TileStalled => "one of its hot threads does not run",
    })
}

impl Change {
    /// True if `status` shows the change as complete. The status of a node without a leader may be
    /// out of date, so it is trusted only about that node's own removal.
    #[must_use]
    pub fn is_in_force(&self, status: &Status) -> bool {
        let is_current = status.leader.is_some() || *self == Self::Remove { node: status.node };
        is_current && self.is_done(&status.members)
    }
}
