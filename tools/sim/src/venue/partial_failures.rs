//! Partial failures: members answer heartbeats, and fail one of their other duties.
//!
//! Disks really fail here. For the order address, the shadow and the feed, the simulator gives each
//! replicator the results that its node's probes would have.
//!
//! Invariants: the lead moves, in one election, exactly if another member is healthier, and never
//! to a member that nobody reaches. No sound voter is removed while another cannot store records.
//! Not here: a primary with a slow disk or a wrong clock (grey.rs).
//! Source: SAFETY 14.

use super::bugs::Planted;
use super::fault_schedule::{Hit, Timed};
use super::operator::place;
use super::world::{MS, World};
use crate::shared::check::{Verdict, Violation};
use gavel_contract::MemberRole;
use gavel_raft::{NodeSet, Role};
use gavel_replication::{ControlRequest, DutyFault, MemberChange, ProbeResults};
use gavel_types::Term;

/// How long a failure lasts. The cluster must have dealt with it by then.
const FAILURE_NS: u64 = 5_000 * MS;
/// The time in which the primary must learn that a standby stores nothing.
const NOTICED_NS: u64 = 4_500 * MS;
/// Long enough for every member to be willing to lead again.
const RECOVERY_NS: u64 = 9_000 * MS;
/// The longest time between two members' finding a fault that they share.
const SKEW_NS: u64 = 50 * MS;
/// How long clients may still reach an order address that the members have lost.
const LAST_ORDERS_NS: u64 = 500 * MS;
/// The time in which all members must learn that nobody reaches a standby.
const UNREACHED_NS: u64 = 1_500 * MS;

const PROBED: [DutyFault; 3] =
    [DutyFault::OrderLinkDown, DutyFault::ShadowStalled, DutyFault::FeedDown];

/// A later step of a partial failure. The numbers are indexes into the list of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Report(usize, ProbeResults),
    /// Keeps the clients from this member's order address until that time.
    CutClients {
        at: usize,
        until: u64,
    },
    /// Asks this member to hand over to a successor of its own choice.
    Transfer(usize),
    /// Checks that this member, which nobody reaches, does not lead.
    Follows(usize),
    /// Asks the primary to take this member's vote.
    Demote(usize),
    /// Checks that this member has kept its vote, and takes the request back.
    StillVotes {
        at: usize,
        must_be_refused: bool,
    },
    /// Checks whether the primary of this term has been replaced.
    Lead {
        at: usize,
        term: Term,
        must_move: bool,
    },
}

impl World {
    pub(super) fn fail_duty(&mut self, hit: Hit) -> Option<()> {
        let (at, term) = self.replaceable_primary()?;
        let [one, other] = [1, 2].map(|nth| (at + nth) % self.members.len());
        let fault = PROBED[(hit.draw >> 8) as usize % PROBED.len()];
        let end = self.time() + FAILURE_NS;
        let (sight, must_move) = match hit.draw % 7 {
            0 => {
                self.report_fault(at, fault, 0);
                ("the primary fails a duty", true)
            }
            1 => {
                self.report_fault(at, fault, 0);
                self.report_fault(one, fault, (hit.draw >> 16) % SKEW_NS);
                self.report_fault(other, fault, SKEW_NS);
                ("all fail a duty alike", false)
            }
            2 => {
                self.ask(one, ControlRequest::Maintenance(true))?;
                self.agenda.push((end, Timed::EndMaintenance(one)));
                self.report_fault(at, DutyFault::OrderLinkDown, 0);
                self.report_fault(other, DutyFault::OrderLinkDown, 0);
                ("only a drained member is reachable", true)
            }
            3 if (hit.draw >> 16).is_multiple_of(2) => {
                self.report_loss(one, at, other);
                self.report_loss(other, at, one);
                ("only clients reach the order address", false)
            }
            3 => {
                self.report_loss(one, at, other);
                self.report_loss(other, at, one);
                // The last orders may arrive after the members have lost the address.
                let delay_ns = (hit.draw >> 17) % 2 * LAST_ORDERS_NS;
                self.after(delay_ns, Step::CutClients { at, until: end });
                ("both standbys lose the order address", true)
            }
            4 => {
                self.report_loss(one, at, other);
                // Orders that arrived would keep the lead in place, whatever the standbys said.
                self.members[at].orders_cut_until = end;
                ("one standby loses the order address", false)
            }
            kind => {
                let must_be_refused = kind == 5;
                self.set_stalled(one, true);
                self.agenda.push((end + 100 * MS, Timed::RepairDisk(one)));
                self.after(if must_be_refused { NOTICED_NS } else { 0 }, Step::Demote(other));
                self.after(FAILURE_NS, Step::StillVotes { at: other, must_be_refused });
                ("a standby's disk freezes", false)
            }
        };
        self.see(sight);
        self.after(FAILURE_NS, Step::Lead { at, term, must_move });
        self.hold_faults(FAILURE_NS + RECOVERY_NS);
        Some(())
    }

    /// Cuts a standby off from the order network, and then gives the primary a reason to hand over.
    pub(super) fn cut_off_standby(&mut self, hit: Hit) -> Option<()> {
        let (at, term) = self.replaceable_primary()?;
        let standby = (at + 1 + (hit.draw >> 8) as usize % 2) % self.members.len();
        let cut = NodeSet::one(self.members[standby].id);
        self.members[standby].orders_cut_until = self.time() + FAILURE_NS;
        for member in 0..self.members.len() {
            self.report(member, self.probe(member, cut), 0);
        }
        match hit.draw % 3 {
            0 => {
                // No member reaches another now, so they must remember which one was lost first.
                let cut = cut.or(NodeSet::one(self.members[at].id));
                for member in 0..self.members.len() {
                    let mut results = self.probe(member, cut);
                    results.faults.add_if(DutyFault::OrderLinkDown, member == at);
                    self.after(UNREACHED_NS, Step::Report(member, results));
                }
                self.see("the primary's order link fails beside an unreachable standby");
            }
            1 => {
                let mut results = self.probe(at, cut);
                results.faults.add_if(DutyFault::FeedDown, true);
                self.after(UNREACHED_NS, Step::Report(at, results));
                self.see("the primary's feed fails beside an unreachable standby");
            }
            _ => {
                self.after(UNREACHED_NS, Step::Transfer(at));
                self.see("the lead is transferred beside an unreachable standby");
            }
        }
        self.after(FAILURE_NS, Step::Follows(standby));
        self.after(FAILURE_NS, Step::Lead { at, term, must_move: true });
        self.hold_faults(FAILURE_NS + RECOVERY_NS);
        Some(())
    }

    /// The primary and its term, if every standby would accept the lead.
    fn replaceable_primary(&self) -> Option<(usize, Term)> {
        let (at, primary) = self.primary()?;
        let status = primary.replicator.status();
        status.peers.iter().flatten().all(|peer| peer.accepts_lead).then_some((at, status.term))
    }

    /// What a member's probes find while these members are cut off from the order network.
    fn probe(&self, at: usize, cut: NodeSet) -> ProbeResults {
        let own = self.members[at].id;
        let mut peers = self.operator.members.without(NodeSet::one(own));
        if self.setting.planted == Some(Planted::StandbysUnprobed) {
            peers = peers.filter(|node| self.holds_lease(place(node)));
        }
        let lost = if cut.has(own) { peers } else { peers.and(cut) };
        ProbeResults { reached: peers.without(lost), lost, ..ProbeResults::default() }
    }

    fn after(&mut self, ns: u64, step: Step) {
        self.agenda.push((self.time() + ns, Timed::Partial(step)));
    }

    fn report(&mut self, at: usize, results: ProbeResults, delay_ns: u64) {
        self.after(delay_ns, Step::Report(at, results));
        self.after(FAILURE_NS + delay_ns, Step::Report(at, ProbeResults::default()));
    }

    fn report_fault(&mut self, at: usize, fault: DutyFault, delay_ns: u64) {
        let mut results = ProbeResults::default();
        results.faults.add_if(fault, true);
        self.report(at, results, delay_ns);
    }

    /// Member `at` no longer reaches the order address of `lost`, and still that of `reached`.
    fn report_loss(&mut self, at: usize, lost: usize, reached: usize) {
        let [lost, reached] = [lost, reached].map(|it| NodeSet::one(self.members[it].id));
        self.report(at, ProbeResults { reached, lost, ..ProbeResults::default() }, 0);
    }

    /// The leader and its term, even if lost datagrams have interrupted its lease.
    fn leader(&self) -> Option<(usize, Term)> {
        let cores = self.members.iter().enumerate().filter_map(|(at, it)| Some((at, it.raft()?)));
        let leaders = cores.filter(|(_, raft)| raft.role() == Role::Leader);
        leaders.map(|(at, raft)| (at, raft.term())).max_by_key(|(_, term)| *term)
    }

    fn ask_for_role(&mut self, at: usize, role: MemberRole) {
        let change = MemberChange::SetRole(self.members[at].id, role);
        if let Some((primary, _)) = self.leader() {
            self.ask(primary, ControlRequest::Members(change));
        }
    }

    pub(super) fn take_partial_step(&mut self, step: Step) -> Verdict {
        let fail = |what| Err(Violation::new("duties", what));
        match step {
            Step::Report(at, results) => _ = self.ask(at, ControlRequest::Probed(results)),
            Step::CutClients { at, until } => self.members[at].orders_cut_until = until,
            Step::Transfer(at) => _ = self.ask(at, ControlRequest::Transfer(None)),
            Step::Follows(at) => {
                if self.leader().is_some_and(|(leader, _)| leader == at) {
                    return fail(format!("node {} leads, and nobody reaches it", at + 1));
                }
            }
            Step::Demote(at) => self.ask_for_role(at, MemberRole::Learner),
            Step::StillVotes { at, must_be_refused } => {
                let node = self.members[at].id;
                let member = &self.members[at];
                let is_refused =
                    member.roster.entry(node).is_some_and(|it| it.role == MemberRole::Voter);
                let has_lost_vote = member.raft().is_some_and(|it| !it.config().voters.has(node));
                if has_lost_vote || (must_be_refused && !is_refused) {
                    return fail(format!("node {node} is demoted beside a frozen disk"));
                }
                self.ask_for_role(at, MemberRole::Voter);
            }
            Step::Lead { at, term, must_move } => {
                let now = self.leader().map(|(place, term)| (place != at, term));
                if now != Some((must_move, Term(term.0 + u64::from(must_move)))) {
                    let duty = if must_move { "hand over" } else { "stay" };
                    return fail(format!("node {} had to {duty} in term {term}: {now:?}", at + 1));
                }
            }
        }
        Ok(())
    }
}
