//! Membership changes.
//!
//! Invariants: the newest configuration in a log is in force, committed or not; a leader has at
//! most one that is not committed, and makes none before an entry of its own term is committed;
//! a joint configuration that may end itself does, under any leader.
//! Limits: [`CONFIGS_MAX`] remembered.
//! Not here: what a configuration is (config.rs).
//! Source: Raft 6; Thesis 4.1 to 4.3, and the correction of its single-server change.

use crate::config::{Change, ChangeRefusal, Config, ConfigAt, DiskId};
use crate::limits::{CONFIGS_MAX, TERMS_PER_GENERATION};
use crate::message::ClusterGeneration;
use crate::port::{Output, Refusal, Role, Want};
use crate::raft::Raft;
use crate::set::NodeSet;
use gavel_types::{Index, NodeId, Term, planted};

impl Raft {
    pub(crate) fn on_change(&mut self, change: &Change, out: &mut Output) {
        let in_range = |config: &Config| {
            config.members().iter().all(|node| usize::from(node.0) < self.options.nodes)
        };
        let next = self.config().changed(change).and_then(|next| match in_range(&next) {
            true => Ok(next),
            false => Err(ChangeRefusal::TooMany),
        });
        self.ask_for(next, out);
    }

    pub(crate) fn on_leave(&mut self, out: &mut Output) {
        let next = self.config().left();
        self.ask_for(next, out);
    }

    fn ask_for(&mut self, next: Result<Config, ChangeRefusal>, out: &mut Output) {
        let refusal = self.cannot_change().or(next.err().map(Refusal::Change));
        match (refusal, next) {
            (None, Ok(config)) => {
                self.lead.is_change_asked = true;
                out.want = Some(Want::Config(config));
            }
            (refusal, _) => out.refused = refusal,
        }
    }

    /// Why no change of the members can begin now, if none can.
    #[must_use]
    pub fn cannot_change(&self) -> Option<Refusal> {
        if self.role != Role::Leader {
            return Some(Refusal::NotLeader);
        }
        if self.lead.handover.is_some() {
            return Some(Refusal::Transferring);
        }
        // Thesis 4.1, as corrected: a leader that has committed nothing in its term may not know
        // of a change that an older leader made, and could make one that overlaps with neither.
        if !self.has_own_commit() && !planted!(self, ChangeTooEarly) {
            return Some(Refusal::Change(ChangeRefusal::TooEarly));
        }
        // Raft 6: one change at a time.
        let is_pending = self.config_at().index > self.commit || self.lead.is_change_asked;
        is_pending.then_some(Refusal::Change(ChangeRefusal::Pending))
    }

    /// A configuration was appended: it is in force from here on (Raft 6).
    pub(crate) fn push_config(&mut self, at: ConfigAt) {
        let before = *self.config();
        if self.configs.len() >= CONFIGS_MAX {
            // Only the newest can be uncommitted, so no truncation returns to the oldest.
            self.configs.remove(0);
        }
        self.configs.push(at);
        self.members_changed(&before);
    }

    /// After a truncation to `keep`, puts the newest remaining configuration in force (Raft 6).
    pub(crate) fn configs_truncated(&mut self, keep: Index) {
        let before = *self.config();
        while self.configs.len() > 1 && self.config_at().index > keep {
            self.configs.pop();
        }
        self.members_changed(&before);
    }

    /// A snapshot took the place of the log.
    pub(crate) fn configs_restored(&mut self, index: Index, config: ConfigAt, keeps_tail: bool) {
        let before = *self.config();
        self.configs.retain(|at| keeps_tail && at.index > index);
        self.configs.insert(0, config);
        self.members_changed(&before);
    }

    fn members_changed(&mut self, before: &Config) {
        let after = *self.config();
        self.lead.config_changed = self.now;
        let is_same = |node: NodeId| before.disk_of(node) == after.disk_of(node);
        // SAFETY 15: a node added again with another disk is a new member.
        let added = self.hard.barred.and(after.members());
        for node in added.iter().filter(|node| !is_same(*node)) {
            self.hard.barred = self.hard.barred.without(NodeSet::one(node));
            self.hard_noted();
        }
        let strangers = after.members().iter().filter(|node| !is_same(*node));
        for node in strangers {
            // Forget the node's last incarnation number, because a new disk restarts the count.
            let place = usize::from(node.0);
            if self.hard.seen[place].0 != 0 {
                self.hard.seen[place].0 = 0;
                self.hard_noted();
            }
            if self.role == Role::Leader && node != self.options.id {
                self.peers[place].reset(self.log.last().index);
            }
        }
    }

    /// SAFETY 15: ignores the votes and copies of a wiped or restored member until it is added
    /// again.
    pub(crate) fn bar(&mut self, node: NodeId) {
        self.hard.barred.insert(node);
        self.hard_noted();
        self.peers[usize::from(node.0)].reset(self.log.last().index);
    }

    /// SAFETY 15: gives this node a new disk id. Its votes and copies then count only after a
    /// leader has added it again.
    pub(crate) fn on_rename(&mut self, disk: DiskId, out: &mut Output) {
        self.follow(self.hard.term, None, out);
        self.disk = disk;
        self.hard.barred.insert(self.options.id);
        self.hard_changed();
    }

    /// SAFETY 15: adopts the leader's set of barred nodes (those whose votes are ignored because
    /// they lost durable state), so that the set survives that leader. Skipped if the
    /// configurations differ: a node may have been added again in between.
    pub(crate) fn learn_barred(&mut self, barred: NodeSet, config: Index) {
        let news = barred.without(self.hard.barred);
        if !news.is_empty() && config == self.config_at().index {
            self.hard.barred = self.hard.barred.or(news);
            self.hard_noted();
        }
    }

    /// Continues a membership change, if any, after `commit` advanced.
    #[inline]
    pub(crate) fn on_committed(&mut self, out: &mut Output) {
        if self.config().is_joint() || self.is_forced || !self.is_voter() {
            self.go_on_with_change(out);
        }
    }

    #[cold]
    fn go_on_with_change(&mut self, out: &mut Output) {
        let at = *self.config_at();
        let is_decided = at.index <= self.commit && self.commit >= self.lead.own_first;
        if !is_decided || self.cannot_change().is_some() {
            return;
        }
        if at.config.is_joint() {
            // Thesis 4.3: a leader leaves a committed joint configuration, even one that another
            // leader began.
            if at.config.auto_leave {
                self.on_leave(out);
            }
            return;
        }
        if self.is_forced {
            // Append the forced configuration, which is not in the log yet.
            self.ask_for(Ok(at.config), out);
            return;
        }
        // Raft 6: a removed leader steps down once the configuration without it is committed.
        if !self.is_voter() {
            self.begin_round(out);
            self.abdicate(out);
        }
    }

    /// SAFETY 16: a new generation of the cluster, of which this node is the only voter.
    pub(crate) fn on_force(&mut self, least: ClusterGeneration, term: Term, out: &mut Output) {
        let id = self.options.id;
        if self.role == Role::Leader || self.config().witnesses.has(id) {
            out.refused = Some(Refusal::CannotLead);
            return;
        }
        let generation = self.hard.generation.0 + 1;
        self.hard.generation = ClusterGeneration(generation).max(least);
        self.hard.barred = NodeSet::EMPTY;
        // The old cluster may have been in terms that this node never heard of. No term may be in
        // both: an acknowledged record is named by its index and term for ever (SAFETY 18, 19).
        let first = u64::from(generation) * TERMS_PER_GENERATION;
        self.hard.term = self.hard.term.max(Term(first)).max(term);
        self.hard_changed();
        let index = self.log.last().index;
        let config = Config::of_voters(NodeSet::one(id), self.disk);
        self.is_forced = true;
        self.push_config(ConfigAt { index, config });
        self.campaign_now(false, out);
    }
}
