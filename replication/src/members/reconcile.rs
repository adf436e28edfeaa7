//! The leader moves the Raft configuration towards the roster (the members that the operator
//! wants), one node at a time.
//!
//! ```text
//! joins:     says hello -> learner -> has what is committed -> voter -> active
//! new disk:  the old one is silent -> learner with the new disk -> as above
//! leaves:    hands over if it leads -> out of the configuration -> removed
//! ```
//!
//! Inputs -> outputs: roster, configuration, peers' progress -> the next step.
//! Invariants: a step follows from replicated state, so the next leader finishes a change. A voter
//! leaves only while the remaining voters can commit, and none is removed while it may be giving
//! the last copy of stored reports or trades.
//! Limits: one step per heartbeat interval.
//! Not here: when a configuration is in force (gavel-raft).
//! Source: Raft thesis 4.2.1, 4.2.2; SAFETY 15.

use super::roster::{Roster, RosterEntry, Stage};
use crate::links::FromReplicator;
use crate::replicator::Replicator;
use crate::summary::Fact;
use gavel_contract::{MemberRole, Peers, TailArchive, VoteStore};
use gavel_raft::{Change, Config, DiskId, Input, NodeSet, PeerState};
use gavel_types::{Command, Index, NodeId, Term, planted};

/// Unanswered heartbeat rounds after which a member counts as silent.
const SILENT_ROUNDS: u64 = 8;

/// Most committed records that a learner may lack when it becomes a voter.
const BEHIND_MAX: u64 = 4_096;

/// A membership step for one node. Earlier variants have priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    AddLearner(DiskId),
    Promote,
    AddWitness(DiskId),
    /// Record in the roster that the node's change is done.
    Finish,
    Demote,
    Remove,
    HandOver,
}

/// The role that a configuration gives a node.
fn role_in(config: &Config, node: NodeId) -> Option<MemberRole> {
    let sets = [
        (config.witnesses, MemberRole::Witness),
        (config.voters, MemberRole::Voter),
        (config.learners, MemberRole::Learner),
    ];
    sets.into_iter().find(|(set, _)| set.has(node)).map(|(_, role)| role)
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Takes the next step, if there is one. Only on a leader.
    pub(super) fn reconcile(&mut self) {
        let trial_write = self.members.trial_write.take();
        if self.raft.config().is_joint() || self.raft.cannot_change().is_some() {
            return;
        }
        let steps = self.members.roster.entries().filter_map(|it| Some((self.step_for(it)?, *it)));
        let steps = steps.filter(|(step, it)| *step != Step::Remove || !self.is_source(it));
        let Some((step, entry)) = steps.min_by_key(|(step, _)| *step) else { return };
        if !self.confirm_roster() {
            return;
        }
        let node = NodeSet::one(entry.node);
        let voters = self.raft.config().voters;
        let takes_vote = matches!(step, Step::Demote | Step::Remove) && voters.has(entry.node);
        if takes_vote && !self.has_stored_anew(voters.without(node), trial_write) {
            return;
        }
        let mut change = Change::default();
        if let Step::AddLearner(disk) | Step::AddWitness(disk) = step {
            change.disks[usize::from(entry.node.0)] = disk;
        }
        match step {
            Step::AddLearner(_) | Step::Demote => change.learners = node,
            Step::Promote => change.voters = node,
            Step::AddWitness(_) => change.witnesses = node,
            Step::Remove => change.remove = node,
            Step::Finish => return self.finish(entry),
            Step::HandOver => {
                return self.successor_for(None).map_or((), |successor| self.transfer(successor));
            }
        }
        self.step(Input::Change(&change));
    }

    /// True once a majority of `voters` has stored a record that is logged for this purpose. A disk
    /// that has just failed, or failed under an idle log, is not known as faulty yet.
    fn has_stored_anew(&mut self, voters: NodeSet, begun: Option<(Term, Index)>) -> bool {
        if planted!(self, RemovesWithoutWrite) || planted!(self, MajorityUnchecked) {
            return true;
        }
        let term = self.raft.term();
        let Some((_, index)) = begun.filter(|(then, _)| *then == term) else {
            if self.leads == Some(term) && self.links.inputs.has_room(1) {
                self.links.inputs.push(FromReplicator::Propose(Command::tick()));
                self.members.trial_write = Some((term, self.raft.log().last().index.next()));
            }
            return false;
        };
        let stored = voters.filter(|node| match node == self.raft.id() {
            true => self.raft.durable().index >= index,
            false => self.raft.peer(node).is_some_and(|peer| peer.durable >= index),
        });
        let is_stored = voters.has_majority(stored);
        self.members.trial_write = begun.filter(|_| !is_stored);
        is_stored
    }

    fn step_for(&self, entry: &RosterEntry) -> Option<Step> {
        let config = self.raft.config();
        let node = entry.node;
        let role = role_in(config, node);
        let one = NodeSet::one(node);
        let loses_vote = !entry.stays() || entry.role == MemberRole::Learner;
        if config.voters.has(node) && loses_vote {
            self.check_voters(config.voters.without(one), config.witnesses).ok()?;
            return Some(match (node == self.raft.id(), entry.stays()) {
                (true, _) => Step::HandOver,
                (false, true) => Step::Demote,
                (false, false) => Step::Remove,
            });
        }
        if !entry.stays() {
            let finish = (entry.stage == Stage::Leaving).then_some(Step::Finish);
            return role.map(|_| Step::Remove).or(finish);
        }
        if let Some(disk) = self.new_disk(node) {
            return match (entry.role, role) {
                (MemberRole::Witness, Some(_)) => Some(Step::Remove),
                (MemberRole::Witness, None) => {
                    self.check_voters(config.voters.or(one), config.witnesses.or(one)).ok()?;
                    Some(Step::AddWitness(disk))
                }
                _ => Some(Step::AddLearner(disk)),
            };
        }
        match role? {
            MemberRole::Learner if !self.has_caught_up(node) => None,
            MemberRole::Learner if entry.role == MemberRole::Voter => Some(Step::Promote),
            _ => (entry.stage == Stage::Joining).then_some(Step::Finish),
        }
    }

    /// True if this member answers, and may have history that a staying member lacks.
    fn is_source(&self, entry: &RosterEntry) -> bool {
        let answering = self.answering();
        let mut lacking = self.summaries.saying(Fact::LacksHistory);
        if self.is_lacking_history() {
            lacking.insert(self.raft.id());
        }
        let staying = self.members.roster.nodes(|it| it.stays() && it.role != MemberRole::Witness);
        entry.role != MemberRole::Witness
            && answering.has(entry.node)
            && !lacking.and(staying).and(answering).is_empty()
    }

    fn finish(&mut self, entry: RosterEntry) {
        let mut roster = self.members.roster;
        let stage = if entry.stays() { Stage::Active } else { Stage::Removed };
        roster.put(RosterEntry { stage, replaces: None, ..entry });
        let replaced = entry.replaces.and_then(|node| roster.entry(node).copied());
        if let Some(old) = replaced.filter(RosterEntry::stays) {
            roster.put(RosterEntry { stage: Stage::Leaving, replaces: None, ..old });
        }
        if self.may_edit_roster() {
            self.edit_roster(roster);
        }
    }

    /// The disk that a node announced, if the configuration has none for it or that one is silent.
    fn new_disk(&self, node: NodeId) -> Option<DiskId> {
        let (hello, _) = self.members.hellos[usize::from(node.0)]?;
        // A log of another history could never follow this one.
        if self.history.others.has(node) || (hello.is_unfounded && hello.last > Index(0)) {
            return None;
        }
        let known = self.raft.config().disk_of(node);
        let owed = self.heartbeats_owed(self.raft.peer(node)?.round);
        let is_free = known == DiskId::NONE || owed > SILENT_ROUNDS;
        (hello.disk != DiskId::NONE && hello.disk != known && is_free).then_some(hello.disk)
    }

    pub(crate) fn has_caught_up(&self, node: NodeId) -> bool {
        let is_near = self.raft.peer(node).is_some_and(|peer| {
            let is_near = peer.durable.0 + BEHIND_MAX > self.raft.commit().0;
            peer.state == PeerState::Replicate && peer.durable > Index(0) && is_near
        });
        (is_near && self.answering().has(node) && self.faults_of(node).can_store())
            || planted!(self, PromotedEmpty)
    }

    /// This leader and the members that answer its heartbeats.
    pub(crate) fn answering(&self) -> NodeSet {
        let is_recent = |round| round > 0 && self.heartbeats_owed(round) <= SILENT_ROUNDS;
        let answers = |node: &NodeId| self.raft.peer(*node).is_some_and(|it| is_recent(it.round));
        let others = self.raft.config().members().iter().filter(answers);
        others.fold(NodeSet::one(self.raft.id()), |nodes, node| nodes.or(NodeSet::one(node)))
    }

    /// The roster for a status: a member is joining until a committed configuration gives it its
    /// role.
    pub(crate) fn roster_status(&self) -> Roster {
        let mut roster = self.members.roster;
        let own = roster.entry(self.raft.id());
        // Witnesses and removed nodes receive no configurations.
        if own.is_some_and(|own| own.role == MemberRole::Witness || !own.stays()) {
            return roster;
        }
        let config = &self.votes.config().unwrap_or(&self.members.founding).config;
        for entry in self.members.roster.entries().filter(|entry| entry.stays()) {
            if role_in(config, entry.node) != Some(entry.role) {
                roster.put(RosterEntry { stage: Stage::Joining, ..*entry });
            }
        }
        roster
    }
}
