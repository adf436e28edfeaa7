//! The one verdict on each member: in which of its duties it makes no progress.
//!
//! ```text
//! the node's probes, its disk, peers' probes of its order address -> its faults -> every ping
//! all members' faults -> who campaigns, who is handed the lead, which voters count, the status
//! ```
//!
//! Invariants: a fault moves the lead only to a member whose own faults do less harm, so a leader
//! stays among members that are impaired alike. No fault changes how a commit is counted.
//! Limits: the constants below.
//! Not here: probes that need the host (gavel-node); members that are slow or unfit (fitness.rs).
//! Source: SAFETY 14.

use crate::duty_faults::{DutyFault, DutyFaults, Harm, StallCounter};
use crate::fitness::HOLD_HEARTBEATS;
use crate::pings::PING_HEARTBEATS;
use crate::replicator::Replicator;
use crate::summary::Fact;
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{NodeSet, PeerState, Role};
use gavel_types::{Index, LogRecord, Nanos, NodeId, SessionSlot, planted};

/// How long records may wait without any of them being stored.
pub const LOG_STALL_NS: u64 = 2_000_000_000;
/// How long one write of the vote file may take.
const VOTE_STALL_NS: u64 = 5_000_000_000;

/// How long a leader may be without a lease.
const LEASE_GAP_NS: u64 = 1_000_000_000;

/// How long another member must be healthier before a leader that cannot trade hands over. A fault
/// that all members share is found by each at a slightly different time.
const URGENT_GRACE_NS: u64 = 200_000_000;
/// The same for a leader whose clients can still trade.
const GRACE_NS: u64 = 1_500_000_000;

/// How long one request shows that clients still reach a leader which the members cannot reach.
const CLIENTS_PRESENT_NS: u64 = 3_000_000_000;

/// What a node's probes have found. It holds until the next results.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProbeResults {
    pub faults: DutyFaults,
    /// The peers whose order addresses answer this node.
    pub reached: NodeSet,
    /// The peers whose order addresses do not answer this node.
    pub lost: NodeSet,
}

/// What a member says of its health in each ping. An older build sends zeros, which mean no fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct HealthReport {
    pub(crate) found: ProbeResults,
    /// The greatest harm of the member's faults in the last [`HOLD_HEARTBEATS`].
    pub(crate) recent_harm: Harm,
}

impl HealthReport {
    pub(crate) fn words(self) -> [u64; 2] {
        let ProbeResults { faults, reached, lost } = self.found;
        [
            (self.recent_harm as u64) << 16 | u64::from(faults.0),
            u64::from(lost.word()) << 32 | u64::from(reached.word()),
        ]
    }

    pub(crate) fn from_words([own, peers]: [u64; 2]) -> Self {
        let found = ProbeResults {
            faults: DutyFaults(own as u16),
            reached: NodeSet::from_word(peers as u32),
            lost: NodeSet::from_word((peers >> 32) as u32),
        };
        Self { found, recent_harm: Harm::from_code((own >> 16) as u8) }
    }
}

/// A time in which a majority of the voters cannot connect to this node's order address.
#[derive(Clone, Copy, Debug)]
struct Unreached {
    /// When it began (UTC).
    since: Nanos,
    /// The last record that was searched for a client's request.
    searched: Index,
    /// When a request last arrived in this time (monotone). The members have then lost the address,
    /// and not the clients, who may be unable to reach any other member.
    last_request: Option<Nanos>,
}

#[derive(Debug, Default)]
pub(crate) struct Health {
    unreached: Option<Unreached>,
    pub(crate) probed: ProbeResults,
    pub(crate) own: HealthReport,
    /// Heartbeats until `own.recent_harm` may fall.
    hold: u64,
    log: StallCounter,
    vote: StallCounter,
    lease: StallCounter,
    /// At a leader: the progress of each peer's log, and the peers that make none.
    peer_logs: [StallCounter; NODES_MAX],
    stalled_peers: NodeSet,
    /// True if another voter would do less harm as the leader.
    pub(crate) has_healthier_peer: bool,
    /// True if clients cannot trade at the leader, and could at this node.
    pub(crate) must_take_over: bool,
    /// At a leader: since when it has had a healthier successor.
    replaceable_since: Option<Nanos>,
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Renews the verdict. Called once per heartbeat interval.
    pub(crate) fn look_at_health(&mut self) {
        let faults = self.find_faults();
        let harm = faults.harm();
        let health = &mut self.health;
        health.own.found = ProbeResults { faults, ..health.probed };
        health.hold = health.hold.saturating_sub(1);
        if harm >= health.own.recent_harm || health.hold == 0 {
            health.own.recent_harm = harm;
            health.hold = HOLD_HEARTBEATS;
        }
        let recent_harm = health.own.recent_harm;
        let mut healthier = self.healthier_than(recent_harm);
        if recent_harm < Harm::NoTrading {
            // Otherwise this node and one in maintenance would each leave the lead to the other.
            healthier = healthier.without(self.builds.declining());
        }
        self.health.has_healthier_peer = !healthier.is_empty();
        let leader = self.raft.leader().and_then(|leader| self.pings.health(leader));
        self.health.must_take_over = recent_harm < Harm::NoTrading
            && leader.is_some_and(|it| it.found.faults.harm() == Harm::NoTrading);
        self.health.stalled_peers = self.find_stalled_peers();
    }

    fn find_faults(&mut self) -> DutyFaults {
        let durable = self.raft.durable().index;
        let has_records = durable < self.raft.log().last().index && !self.fitness.is_disk_full;
        let log_checks = self.health.log.check(durable.0, has_records);
        let vote_checks = self.health.vote.check(self.votes.seq(), !self.votes.are_settled());
        let is_stalled =
            self.is_stall(log_checks, LOG_STALL_NS) || self.is_stall(vote_checks, VOTE_STALL_NS);
        let has_lapsed = self.lease_until.is_some_and(|until| until.boot <= self.now.boot);
        let lease_checks = self.health.lease.check(0, has_lapsed);
        let mut faults = self.health.probed.faults;
        faults.add_if(DutyFault::NoLease, self.is_stall(lease_checks, LEASE_GAP_NS));
        faults.add_if(DutyFault::DiskFull, self.fitness.is_disk_full);
        faults.add_if(DutyFault::StorageStalled, is_stalled);
        faults.add_if(DutyFault::TileStalled, self.fitness.is_tile_stalled());
        faults.add_if(DutyFault::ClockOff, self.fitness.is_clock_off);
        faults.add_if(DutyFault::OrdersUnreachable, self.is_unreachable());
        faults
    }

    /// True if this many heartbeats exceed both `limit_ns` and the longest election timeout.
    fn is_stall(&self, heartbeats: u64, limit_ns: u64) -> bool {
        if planted!(self, StallIgnored) {
            return false;
        }
        heartbeats * self.heartbeat_ns > limit_ns && heartbeats > self.fitness.stall_heartbeats
    }

    /// True if a majority has lost this node's order address, and no request arrives there.
    fn is_unreachable(&mut self) -> bool {
        if !self.is_lost_by_majority() {
            self.health.unreached = None;
            return false;
        }
        let last = self.window.last();
        let begun = Unreached { since: self.utc, searched: last, last_request: None };
        let mut unreached = self.health.unreached.unwrap_or(begun);
        if self.leads.is_some() && !planted!(self, ClientsIgnored) {
            let from = unreached.searched.next().max(self.window.first());
            let mut records = self.window.between(from, last).into_iter().flatten().flatten();
            if records.any(|record| is_request_since(record, unreached.since)) {
                unreached.last_request = Some(self.mono);
            }
        }
        unreached.searched = last;
        self.health.unreached = Some(unreached);
        unreached.last_request.is_none_or(|at| self.mono.since(at) > CLIENTS_PRESENT_NS)
    }

    /// True if a majority has lost this node's order address. One of them must still reach another
    /// member's, or else the whole network may have failed.
    fn is_lost_by_majority(&self) -> bool {
        let own = self.raft.id();
        let config = self.raft.config();
        let against = self.pings.reporting(config.voters, |it| it.found.lost.has(own));
        let connected = self.pings.reporting(against, |it| !it.found.reached.is_empty());
        let is_majority = config.is_quorum(against) || planted!(self, OneProbeBelieved);
        is_majority && !connected.is_empty() && !config.witnesses.has(own)
    }

    /// The peers that answer this leader and store nothing. A peer that receives no records
    /// does not know that itself.
    fn find_stalled_peers(&mut self) -> NodeSet {
        let leads = self.raft.role() == Role::Leader;
        let answering = if leads { self.answering() } else { NodeSet::EMPTY };
        let last = self.raft.log().last().index;
        let mut stalled = NodeSet::EMPTY;
        for node in self.raft.config().replicas().without(NodeSet::one(self.raft.id())).iter() {
            // The log of a peer that fetches a snapshot stands still for a good reason.
            let peer = self.raft.peer(node).filter(|peer| peer.state != PeerState::Snapshot);
            let durable = peer.map_or(last, |peer| peer.durable);
            let counter = &mut self.health.peer_logs[usize::from(node.0)];
            let checks = counter.check(durable.0, durable < last && answering.has(node));
            if self.is_stall(checks, LOG_STALL_NS) {
                stalled.insert(node);
            }
        }
        stalled
    }

    /// The faults of any member, as far as this node knows.
    pub(crate) fn faults_of(&self, node: NodeId) -> DutyFaults {
        if node == self.raft.id() {
            return self.health.own.found.faults;
        }
        let mut faults = self.pings.health(node).unwrap_or_default().found.faults;
        let is_stalled = faults.can_store() && self.health.stalled_peers.has(node);
        faults.add_if(DutyFault::StorageStalled, is_stalled);
        faults
    }

    /// The members that are known to be unable to store records.
    pub(crate) fn not_storing(&self) -> NodeSet {
        if planted!(self, FailedDiskCounts) {
            return NodeSet::EMPTY;
        }
        self.raft.config().replicas().filter(|node| !self.faults_of(node).can_store())
    }

    /// True if the other voters could commit and acknowledge while this node is stopped.
    pub(crate) fn can_be_spared(&self) -> bool {
        let config = self.raft.config();
        let copies = config.voters.without(config.witnesses.or(self.not_storing()));
        let others = self.pings.reporting(copies, |_| true);
        !self.raft.is_voter()
            || (config.is_quorum(others) && self.rules.now().rule.check(others.len()).is_ok())
    }

    /// The voters that are fit to lead, and whose recent faults do less than this harm.
    fn healthier_than(&self, harm: Harm) -> NodeSet {
        if harm == Harm::None {
            return NodeSet::EMPTY;
        }
        let fit = self.possible_successors().without(self.summaries.saying(Fact::CannotLead));
        self.pings.reporting(fit, |it| it.recent_harm < harm)
    }

    /// The member to which this leader should now hand over because of its faults. Called once per
    /// heartbeat interval.
    pub(crate) fn healthier_successor(&mut self) -> Option<NodeId> {
        let harm = self.health.own.found.faults.harm();
        let is_urgent = harm == Harm::NoTrading;
        let healthier = match planted!(self, HandsOverToEqual) && harm > Harm::None {
            true => self.possible_successors(),
            false => self.healthier_than(harm),
        };
        let willing = self.builds.willing();
        let takes_any = is_urgent && !planted!(self, WaitsForWilling);
        let candidates = if takes_any { healthier } else { healthier.and(willing) };
        if candidates.is_empty() || self.raft.role() != Role::Leader {
            self.health.replaceable_since = None;
            return None;
        }
        let since = *self.health.replaceable_since.get_or_insert(self.mono);
        let grace_ns = if is_urgent { URGENT_GRACE_NS } else { GRACE_NS };
        if self.mono.since(since) < grace_ns + PING_HEARTBEATS * self.heartbeat_ns {
            return None;
        }
        let ready = candidates.iter().filter(|node| self.has_caught_up(*node));
        ready.max_by_key(|node| (willing.has(*node), self.raft.peer(*node).map(|it| it.durable)))
    }
}

/// True if the record is of a client's request that has arrived after this time (UTC).
fn is_request_since(LogRecord { stamp, command }: &LogRecord, since: Nanos) -> bool {
    // Before version 6 of the rules, a record has no receive time.
    let arrived = if command.received.0 == 0 { stamp.time } else { command.received };
    command.session != SessionSlot::NONE && command.client_seq.0 > 0 && arrived > since
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Command, CommandKind, SeqNo, Stamp};

    #[test]
    fn a_quote_shows_that_clients_reach_the_leader_and_its_own_numbered_record_does_not() {
        let stamp = Stamp { time: Nanos(9), ..Stamp::default() };
        let own = Command { client_seq: SeqNo(1), received: Nanos(5), ..Command::tick() };
        let quote = Command { kind: CommandKind::MassQuote.code(), session: SessionSlot(0), ..own };
        let shows = |command, since| is_request_since(&LogRecord { stamp, command }, Nanos(since));
        assert!(shows(quote, 4) && !shows(quote, 5) && !shows(own, 4));
    }
}
