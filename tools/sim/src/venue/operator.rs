//! A simulated operator. It requests random membership changes, including unsafe ones that the
//! cluster must refuse, and repairs what faults leave behind.
//!
//! Inputs -> outputs: the primary's status -> control requests, hosts installed and switched off.
//! Not here: when a change is tried (fault_schedule.rs).

use super::fault_schedule::Hit;
use super::member::Image;
use super::world::{MS, World};
use gavel_contract::MemberRole;
use gavel_raft::NodeSet;
use gavel_replication::memory::roster_entry;
use gavel_replication::{ControlAnswer, ControlRequest, MemberChange, RosterEntry, Stage};
use gavel_types::NodeId;

/// The interval between two attempts at repair.
const REPAIR_NS: u64 = 500 * MS;
/// Unanswered heartbeats after which a primary has noticed that a member is gone.
const NOTICED_ROUNDS: u64 = 12;

#[derive(Default)]
pub(super) struct Operator {
    /// The members as last seen, which new configuration files list.
    pub(super) members: NodeSet,
    /// True from the loss of a disk until the cluster is healthy again.
    pub(super) is_healing: bool,
    /// An image of one member's disk, which a fault will revert it to.
    pub(super) image: Option<Image>,
    pub(super) backup: Option<Image>,
    /// Images of all disks from before the last restore.
    pub(super) abandoned: Vec<Image>,
    pub(super) repaired_at: u64,
}

pub(super) fn place(node: NodeId) -> usize {
    usize::from(node.0) - 1
}

impl World {
    /// True if no change is under way, and every member runs with its role and an undamaged log.
    pub(super) fn is_whole(&self) -> bool {
        let Some((_, primary)) = self.primary() else { return false };
        let leader = primary.replicator.raft();
        let roster = primary.replicator.status().roster;
        let is_settled = |entry: &RosterEntry| {
            let member = &self.members[place(entry.node)];
            let Some(process) = &member.process else { return false };
            let raft = process.replicator.raft();
            let has_log = raft.config_at() == leader.config_at() && !raft.is_unsure();
            entry.stage == Stage::Active
                && leader.config().disk_of(entry.node) == raft.disk()
                && !raft.hard_state().barred.has(entry.node)
                && !leader.hard_state().barred.has(entry.node)
                && (raft.term(), member.roster.version) == (leader.term(), roster.version)
                && (has_log || entry.role == MemberRole::Witness)
                && !process.crash.is_set()
        };
        leader.cannot_change().is_none()
            && leader.config().members() == roster.nodes(RosterEntry::stays)
            && roster.entries().filter(|entry| entry.stage != Stage::Removed).all(is_settled)
    }

    pub(super) fn can_spare_a_disk(&mut self) -> bool {
        let Some((_, primary)) = self.primary().filter(|_| self.is_whole()) else { return false };
        let config = *primary.replicator.raft().config();
        let requests = &primary.control.requests;
        let is_idle = requests.has_room(requests.depth());
        self.operator.members = config.members();
        is_idle && 2 * (config.voters.without(config.witnesses).len() - 1) > config.voters.len()
    }

    pub(super) fn change_members(&mut self, hit: Hit) -> Option<()> {
        self.operator.is_healing &= !self.is_whole();
        let (at, primary) = self.primary()?;
        let status = primary.replicator.status();
        let mut peers = status.peers.iter().flatten();
        let is_gone = |node| self.members[place(node)].starts_at.is_none();
        let has_noticed = peers.any(|it| is_gone(it.node) && it.unanswered > NOTICED_ROUNDS);
        if self.operator.is_healing && !has_noticed {
            return None;
        }
        let pick = |shift: u32, bound: usize| (hit.draw >> shift) as usize % bound;
        let [node, other] = [0, 8].map(|shift| self.members[pick(shift, self.members.len())].id);
        // Ask the consensus configuration too, because a new primary may not have the newest roster
        // yet.
        let is_member = primary.replicator.raft().config().members().has(node);
        self.operator.members = status.roster.nodes(RosterEntry::stays);
        let change = match status.roster.entry(node).filter(|it| it.stage != Stage::Removed) {
            Some(_) if pick(16, 2) == 0 => MemberChange::Remove(node),
            Some(it) if it.role == MemberRole::Voter => {
                MemberChange::SetRole(node, MemberRole::Learner)
            }
            Some(_) => MemberChange::SetRole(node, MemberRole::Voter),
            None => {
                if !is_member && (is_gone(node) || pick(24, 2) == 0) {
                    self.end(place(node), 0);
                    self.members[place(node)].install(&self.setting, self.operator.members);
                    self.members[place(node)].starts_at = Some(self.time());
                }
                let roles = [MemberRole::Witness, MemberRole::Learner];
                let role = roles.get(pick(16, 6)).copied().unwrap_or(MemberRole::Voter);
                let replaces = (pick(32, 3) == 0).then_some(other);
                MemberChange::Add(RosterEntry { role, replaces, ..roster_entry(node.0) })
            }
        };
        self.note(format!("node {} is asked: {change:?}", at + 1));
        self.ask(at, ControlRequest::Members(change))
    }

    pub(super) fn take_answer(&mut self, at: usize) {
        let Some(process) = &mut self.members[at].process else { return };
        if process.control.answers.waiting() > 0
            && let Some(ControlAnswer::MembersRefused(why)) = process.control.answers.pop()
        {
            let why = format!("refused: {why:?}");
            self.see(why.split(['(', '{']).next().unwrap_or_default().trim_end());
        }
    }

    /// After the faults have ended: restores the first acknowledgement rule, and removes the
    /// members that were destroyed.
    pub(super) fn repair(&mut self) {
        if self.time() < self.operator.repaired_at + REPAIR_NS {
            return;
        }
        self.operator.repaired_at = self.time();
        for at in 0..self.members.len() {
            self.ask(at, ControlRequest::Maintenance(false));
            self.members[at].skew_ns = 0;
        }
        let Some((at, primary)) = self.primary() else { return };
        let status = primary.replicator.status();
        let staying = status.roster.nodes(RosterEntry::stays);
        let gone = staying.iter().find(|node| self.members[place(*node)].starts_at.is_none());
        if status.rule.rule != self.profile.rule {
            self.ask(at, ControlRequest::Rule(self.profile.rule));
        } else if self.can_upgrade() {
            self.ask(at, ControlRequest::UpgradeRules);
        } else if let Some(node) = gone {
            // The last remaining voter can be removed only after a learner is promoted.
            let with = |role| status.roster.nodes(|it| it.stays() && it.role == role);
            let is_last = with(MemberRole::Voter) == NodeSet::one(node);
            let change = match with(MemberRole::Learner).iter().next().filter(|_| is_last) {
                Some(learner) => MemberChange::SetRole(learner, MemberRole::Voter),
                None => MemberChange::Remove(node),
            };
            self.ask(at, ControlRequest::Members(change));
        }
    }
}
