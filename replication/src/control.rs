//! Operator requests to a running member, and their answers.
//!
//! Inputs -> outputs: [`ControlRequest`] -> [`ControlAnswer`], one for one, in order.
//! Invariants: status is computed on request, off the order path.
//! Limits: `REQUESTS_MAX` requests that wait.
//! Not here: access control and transport (the node's admin API).

use crate::duty_faults::DutyFaults;
use crate::fitness::Impairment;
use crate::health::ProbeResults;
use crate::members::{MemberChange, MemberRefusal, Roster, Stage};
use crate::replicator::Replicator;
use crate::verify::VerifyStatus;
use core::net::SocketAddr;
use gavel_contract::{
    AckBounds, AckRule, BadCopyRule, CopyRule, CopyRuleAt, MemberRole, Peers, TailArchive,
    VoteStore,
};
use gavel_link::{Reader, Writer, announced, ring};
use gavel_raft::limits::MEMBERS_MAX;
use gavel_raft::{Input, NodeSet, PeerState, Role};
use gavel_types::{Index, NodeId, RulesVersion, Term, planted};

/// Most requests that wait for their answers.
const REQUESTS_MAX: usize = 4;

/// Most unanswered heartbeat rounds of a member that is chosen automatically as successor.
pub const ROUNDS_OWED_MAX: u64 = 3;

/// A status names a leader that has been silent for less than this, or two election timeouts.
const LEADER_SILENCE_NS_MIN: u64 = 1_000_000_000;

/// An operator's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ControlRequest {
    /// Report the member's status.
    Status,
    /// Transfer leadership to the given node, or to the voter with the longest durable log. Nothing
    /// that was acknowledged is lost.
    Transfer(Option<NodeId>),
    /// Change the acknowledgement rule.
    Rule(CopyRule),
    /// Change the members.
    Members(MemberChange),
    /// Answer as for `Members`, and change nothing.
    CheckMembers(MemberChange),
    /// Ask the leader to hand over to this node.
    Promote,
    /// While set, this node leads only if no other node can.
    Maintenance(bool),
    /// Compare the state of all members.
    Verify,
    /// Raise the matching rules to the newest version, if every member supports it.
    UpgradeRules,
    /// Report that another hot thread of this node has stalled.
    TileStalled,
    /// Report what this node's probes have found.
    Probed(ProbeResults),
    /// The process is about to end: give up the lease, and do not lead again.
    Resign,
    /// After `Resign`: take no more records, and answer no more requests.
    Halt,
}

/// Why a member does not hand over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferRefusal {
    /// This node is not the leader. Holds the leader, if known.
    NotLeader(Option<NodeId>),
    /// A handover to this node is under way.
    UnderWay(NodeId),
    /// That node does not vote, holds no copy, declines to lead, or is this one.
    CannotLead,
}

/// Why a member does not change the rule of acknowledgement, or the matching rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RuleRefusal {
    /// This node is not the leader. Holds the leader, if known.
    NotLeader(Option<NodeId>),
    /// The rule could never be met.
    Bad(BadCopyRule),
    /// Another change of the rule, of the members or of the leader is under way.
    Busy,
    /// That node does not answer, or lacks the version of the matching rules.
    OldRules(NodeId),
    /// The matching rules in force still admit builds that lack the rule `memory`.
    NotUpgraded,
    /// That node cannot store records.
    CannotStore(NodeId),
}

/// The answer to a [`ControlRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "a hot thread answers: nothing is put on the heap")]
pub enum ControlAnswer {
    Status(MemberStatus),
    /// The handover to this node has begun.
    Transferring(NodeId),
    Refused(TransferRefusal),
    /// The request was accepted; the status shows when it has taken effect.
    Proposed,
    RuleRefused(RuleRefusal),
    /// The members are not changed.
    MembersRefused(MemberRefusal),
    /// The lease is given up.
    Resigned,
    /// The last record of the log, if the rule may have counted on a copy that is not durable.
    Halted(Option<Index>),
}

/// Another member, as the leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    pub node: NodeId,
    /// True if its vote counts.
    pub is_voter: bool,
    /// How records are sent to it.
    pub state: PeerState,
    /// The last record that the peer's current process has received.
    pub received: Index,
    /// The last record on its disk.
    pub durable: Index,
    /// Heartbeat intervals whose rounds it has not answered.
    pub unanswered: u64,
    pub faults: DutyFaults,
    /// True if it would be handed the lead on request.
    pub accepts_lead: bool,
}

/// The status of a cluster member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberStatus {
    pub node: NodeId,
    pub role: Role,
    pub term: Term,
    /// The leader, if known.
    pub leader: Option<NodeId>,
    /// The acknowledgement rule and the record that set it; index 0 if it comes from the
    /// configuration.
    pub rule: CopyRuleAt,
    /// The guarantee that `rule` gives: `local`, `held` or `quorum`.
    pub promise: AckRule,
    /// Bounds on the acknowledged records that can be lost under `local`.
    pub bounds: AckBounds,
    /// The number of voters that hold a copy of the log, including those still to join.
    pub voters: usize,
    /// The last record of the member's log.
    pub last: Index,
    /// The last record on the member's disk.
    pub durable: Index,
    /// The commit index, as far as the member knows.
    pub commit: Index,
    /// False if the member's disk is full, so that it does not lead.
    pub is_fit: bool,
    /// True if part of the log was damaged and a leader has not sent it again yet.
    pub is_unsure: bool,
    /// True if the member leads and may answer clients now.
    pub is_open: bool,
    /// True if the member leads only when no other node can.
    pub in_maintenance: bool,
    /// Why the member avoids leading although it could.
    pub impairment: Option<Impairment>,
    pub faults: DutyFaults,
    /// True if the other voters could commit and acknowledge while this member is stopped.
    pub can_be_spared: bool,
    /// The voters whose clocks are beyond the bound from this member's.
    pub other_clocks: NodeSet,
    /// The order addresses of this member and of those that answer its pings, without witnesses.
    pub order_addresses: [Option<(NodeId, SocketAddr)>; MEMBERS_MAX],
    /// The version of the matching rules in the member's log.
    pub matching_rules: RulesVersion,
    /// The newest version of the matching rules that the member supports.
    pub matching_rules_max: RulesVersion,
    pub roster: Roster,
    /// Problems with the members' data directories.
    pub directories: crate::Directories,
    /// The limits in force, and those that wait for other members.
    pub limits: crate::LimitsStatus,
    /// The snapshot that this node is fetching.
    pub fetching: Option<crate::Fetching>,
    /// The result of comparing the members' states.
    pub verification: VerifyStatus,
    /// The other members, if this node leads. An array, because a hot thread must not allocate.
    pub peers: [Option<PeerStatus>; MEMBERS_MAX],
}

impl MemberStatus {
    /// True for a witness. It holds no log, so it is never behind.
    #[must_use]
    pub fn is_witness(&self, node: NodeId) -> bool {
        self.roster.entry(node).is_some_and(|it| it.role == gavel_contract::MemberRole::Witness)
    }
}

/// The replicator's ends of the control links.
#[derive(Debug)]
pub struct ControlLinks {
    pub requests: Reader<ControlRequest>,
    pub answers: Writer<ControlAnswer>,
}

/// The requester's ends of the control links.
#[derive(Debug)]
pub struct ControlEnds {
    pub requests: Writer<ControlRequest>,
    pub answers: Reader<ControlAnswer>,
}

/// Creates the rings for control requests and answers.
#[must_use]
pub fn control_links() -> (ControlEnds, ControlLinks) {
    let (requests_in, requests) = announced(ring(REQUESTS_MAX));
    let (answers_in, answers) = ring(REQUESTS_MAX);
    (ControlEnds { requests: requests_in, answers }, ControlLinks { requests, answers: answers_in })
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Answers one request.
    #[inline]
    pub(crate) fn take_control(&mut self) -> usize {
        match self.links.control.answers.has_room(1) {
            true => self.links.control.requests.pop().map_or(0, |request| self.answer(request)),
            false => 0,
        }
    }

    #[cold]
    fn answer(&mut self, request: ControlRequest) -> usize {
        let answer = match request {
            ControlRequest::Status => ControlAnswer::Status(self.status()),
            ControlRequest::Transfer(to) => match self.successor_for(to) {
                Ok(successor) => {
                    self.transfer(successor);
                    ControlAnswer::Transferring(successor)
                }
                Err(refusal) => ControlAnswer::Refused(refusal),
            },
            ControlRequest::Rule(rule) => match self.propose_rule(rule) {
                Ok(()) => ControlAnswer::Proposed,
                Err(refusal) => ControlAnswer::RuleRefused(refusal),
            },
            ControlRequest::CheckMembers(change) => match self.check_members(change) {
                Ok(_) => ControlAnswer::Proposed,
                Err(refusal) => ControlAnswer::MembersRefused(refusal),
            },
            ControlRequest::Members(change) => match self.propose_members(change) {
                Ok(()) => ControlAnswer::Proposed,
                Err(refusal) => ControlAnswer::MembersRefused(refusal),
            },
            ControlRequest::Promote => match self.ask_for_lead() {
                Ok(()) => ControlAnswer::Proposed,
                Err(refusal) => ControlAnswer::Refused(refusal),
            },
            ControlRequest::Maintenance(is_on) => {
                self.fitness.in_maintenance = is_on;
                ControlAnswer::Proposed
            }
            ControlRequest::Verify => self.verify_now(),
            ControlRequest::UpgradeRules => match self.upgrade_rules() {
                Ok(()) => ControlAnswer::Proposed,
                Err(refusal) => ControlAnswer::RuleRefused(refusal),
            },
            ControlRequest::TileStalled => {
                self.fitness.impair(Impairment::TileStalled);
                ControlAnswer::Proposed
            }
            ControlRequest::Probed(results) => {
                if !planted!(self, ProbesIgnored) {
                    self.health.probed = results;
                }
                ControlAnswer::Proposed
            }
            ControlRequest::Halt => {
                self.fitness.is_halted = true;
                let is_relied_on = !self.rules.stays_quorum();
                ControlAnswer::Halted(is_relied_on.then(|| self.raft.log().last().index))
            }
            ControlRequest::Resign => {
                self.fitness.has_resigned = true;
                self.store_incarnations();
                self.step(Input::Resign);
                ControlAnswer::Resigned
            }
        };
        self.links.control.answers.push(answer);
        1
    }

    fn verify_now(&mut self) -> ControlAnswer {
        if !self.ask_for_round() {
            return ControlAnswer::Refused(TransferRefusal::NotLeader(None));
        }
        self.ask_for_scrubs();
        ControlAnswer::Proposed
    }

    /// The other voters that stay voters, store the log, and are not suspected of a wrong state.
    pub(crate) fn possible_successors(&self) -> NodeSet {
        let config = self.raft.config();
        let going = self.members.roster.nodes(|it| !it.stays() || it.role != MemberRole::Voter);
        let unable = config.witnesses.or(going).or(self.verify.suspects).or(self.not_storing());
        config.voters.without(unable.or(NodeSet::one(self.raft.id())))
    }

    /// Validates or chooses the successor for a leadership transfer.
    pub(crate) fn successor_for(&self, to: Option<NodeId>) -> Result<NodeId, TransferRefusal> {
        let raft = self.raft();
        if raft.role() != Role::Leader {
            return Err(TransferRefusal::NotLeader(raft.leader()));
        }
        if let Some(successor) = self.successor {
            return Err(TransferRefusal::UnderWay(successor));
        }
        let config = raft.config();
        let able = self.possible_successors().without(self.builds.declining());
        let can_lead = |node: NodeId| able.has(node);
        let successor = match to {
            Some(node) => Some(node).filter(|node| can_lead(*node)),
            None => {
                let owed = |node| raft.peer(node).map(|peer| self.heartbeats_owed(peer.round));
                let answers = |node: &NodeId| owed(*node).is_some_and(|it| it <= ROUNDS_OWED_MAX);
                let others = config.voters.iter().filter(|node| can_lead(*node));
                others.filter(answers).max_by_key(|node| raft.peer(*node).map(|peer| peer.durable))
            }
        };
        successor.ok_or(TransferRefusal::CannotLead)
    }

    /// The leader, unless this node has lost touch with it. The core of a node that never
    /// campaigns, such as a learner or a removed member, remembers its last leader for ever.
    fn live_leader(&self) -> Option<NodeId> {
        let own = self.raft.id();
        let is_removed =
            self.members.roster.entry(own).is_some_and(|it| it.stage == Stage::Removed);
        let patience_ns = LEADER_SILENCE_NS_MIN.max(2 * self.raft.election_timeout_ns());
        self.raft.leader().filter(|leader| {
            let heard_at = self.traffic.peers[usize::from(leader.0)].heard_at;
            *leader == own || (!is_removed && self.mono.since(heard_at) < patience_ns)
        })
    }

    fn order_addresses(&self) -> [Option<(NodeId, SocketAddr)>; MEMBERS_MAX] {
        let is_up = |node| node == self.raft.id() || self.pings.pong(node).is_some();
        let mut addresses = [None; MEMBERS_MAX];
        for (node, place) in self.raft.config().replicas().filter(is_up).iter().zip(&mut addresses)
        {
            *place = self.orders_of(node).map(|address| (node, address));
        }
        addresses
    }

    /// Returns this member's status.
    #[must_use]
    pub fn status(&self) -> MemberStatus {
        let raft = self.raft();
        let config = raft.config();
        let successors = self.possible_successors().without(self.builds.declining());
        let peer = |node| {
            let peer = raft.peer(node)?;
            Some(PeerStatus {
                node,
                is_voter: config.voters.has(node),
                state: peer.state,
                received: peer.received,
                durable: peer.durable,
                unanswered: self.heartbeats_owed(peer.round),
                faults: self.faults_of(node),
                accepts_lead: successors.has(node),
            })
        };
        let mut peers = [None; MEMBERS_MAX];
        let others = config.members().iter().filter(|node| *node != raft.id());
        others.zip(&mut peers).for_each(|(node, place)| *place = peer(node));
        MemberStatus {
            node: raft.id(),
            role: raft.role(),
            term: raft.term(),
            leader: self.live_leader(),
            rule: self.rules.now(),
            promise: self.promise(),
            bounds: self.bounds,
            voters: self.copies_max(),
            last: raft.log().last().index,
            durable: raft.durable().index,
            commit: raft.commit(),
            is_fit: !self.fitness.is_disk_full,
            in_maintenance: self.fitness.in_maintenance,
            impairment: self.fitness.impairment(),
            faults: self.faults_of(raft.id()),
            can_be_spared: self.can_be_spared(),
            other_clocks: self.pings.with_other_clock(config.voters),
            order_addresses: self.order_addresses(),
            matching_rules: self.versions.logged,
            matching_rules_max: self.versions.newest(),
            roster: self.roster_status(),
            directories: self.directories(),
            limits: self.limits_status(),
            fetching: self.catch_up.fetching(),
            verification: self.verify_status(),
            is_unsure: raft.is_unsure(),
            is_open: self.lease_until.is_some(),
            peers,
        }
    }
}
