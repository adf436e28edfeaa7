//! Which rule of acknowledgement is in force, and how it changes while the cluster runs.
//!
//! ```text
//! operator -> leader: Propose(SetAck) -> a record R of the log
//!   before R is committed: the old rule applies, and no report of R or later is sent
//!   from then on:          R's rule applies, at every member
//! ```
//!
//! Under a rule weaker than a majority, acknowledged records can be lost. Such records are archived
//! before truncation, so the vote file must first record the terms that may contain them
//! (`ExposedTerms`). A change to a weak rule takes effect at a leader only after that write.
//!
//! The sequencer stamps a command by giving it an index, a term and a time. A record is released
//! once its reports may be sent to clients.
//!
//! Inputs -> outputs: the configuration's rule, records of the log, how far that is committed ->
//! the rule in force.
//! Invariants: the rule in force is a function of what is committed. A leader proposes a rule only
//! when the one before is committed; so of all rules in a log only the last can be cut off.
//! Limits: one rule on its way at a time.
//! Not here: what a rule asks for (gavel-contract), how far each member is (copies.rs).
//! Source: SAFETY 6, 7, 22.

use crate::FromReplicator;
use crate::control::RuleRefusal;
use crate::replicator::Replicator;
use crate::state::ExposedTerms;
use gavel_contract::{AckRule, CopyRule, CopyRuleAt, Peers, TailArchive, VoteStore};
use gavel_raft::Role;
use gavel_types::{Command, CommandKind, Feature, Index, LogRecord, SetAck, Term, planted};

/// The rules that a member knows of.
#[derive(Debug)]
pub(crate) struct Rules {
    now: CopyRuleAt,
    /// A rule that is in the log but not known to be committed.
    next: Option<CopyRuleAt>,
    /// The term in which this node proposed a rule that the sequencer has not stamped yet.
    proposed: Option<Term>,
    /// True until the vote file records that uncommitted records may be acknowledged in this term.
    is_exposure_pending: bool,
}

/// True if a record changes the rule.
#[must_use]
#[inline]
pub(crate) fn is_rule(record: &LogRecord) -> bool {
    record.command.kind == CommandKind::SetAck.code()
}

/// The acknowledgement rule that a record sets, if any.
#[must_use]
pub fn rule_of(record: &LogRecord) -> Option<CopyRuleAt> {
    let body = is_rule(record).then(|| record.command.parse());
    match body {
        Some(Ok(gavel_types::Body::SetAck(body))) => {
            Some(CopyRuleAt { index: record.stamp.index, rule: (*body).into() })
        }
        _ => None,
    }
}

impl Rules {
    /// The rules at startup: `given` by the configuration, `logged` by the committed log if it has
    /// one, and those in the uncommitted records `behind`.
    pub(crate) fn new(given: CopyRule, logged: Option<CopyRuleAt>, behind: &[LogRecord]) -> Self {
        let now = logged.unwrap_or(CopyRuleAt { index: Index(0), rule: given });
        let mut rules = Self { now, next: None, proposed: None, is_exposure_pending: false };
        behind.iter().filter_map(rule_of).for_each(|at| rules.hear(at));
        rules
    }

    /// True until a new rule is committed, and the vote file says what it exposes.
    pub(crate) fn is_changing(&self) -> bool {
        self.next.is_some() || self.is_exposure_pending
    }

    /// The rule in force.
    #[inline]
    pub(crate) fn now(&self) -> CopyRuleAt {
        self.now
    }

    /// True if the rule in force is `quorum`, and no other is on its way.
    #[inline]
    pub(crate) fn stays_quorum(&self) -> bool {
        self.next.iter().chain([&self.now]).all(|it| it.rule == CopyRule::QUORUM)
    }

    /// Records a rule that was appended to the log.
    pub(crate) fn hear(&mut self, at: CopyRuleAt) {
        // A rule is proposed only after the previous one is committed.
        if let Some(last) = self.next.replace(at) {
            self.now = last;
        }
        self.proposed = None;
    }

    /// Forgets a pending rule that is truncated, being after `keep`.
    pub(crate) fn cut(&mut self, keep: Index) {
        self.next = self.next.filter(|next| next.index <= keep);
    }

    /// Puts the pending rule into force if it is committed.
    #[inline]
    pub(crate) fn settle(&mut self, commit: Index) {
        if let Some(next) = self.next.filter(|next| next.index <= commit) {
            self.now = next;
            self.next = None;
        }
    }

    /// Limits a release index to the record before a pending rule.
    #[inline]
    pub(crate) fn bound(&self, reach: Index) -> Index {
        self.next.map_or(reach, |next| reach.min(Index(next.index.0 - 1)))
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// The promise that is kept by the rule in force: in a joint configuration, in both halves.
    #[inline]
    pub(crate) fn promise(&self) -> AckRule {
        let config = self.raft.config();
        let rule = self.rules.now.rule;
        let promise = rule.promise(config.voters.len());
        match config.outgoing.len() {
            0 => promise,
            outgoing => promise.min(rule.promise(outgoing)),
        }
    }

    /// The guarantee to release by now: `quorum` until the vote file allows a weaker one.
    #[inline]
    pub(crate) fn promise_now(&self) -> AckRule {
        // A configuration file can name `memory` while older builds are still members.
        let is_early = self.rules.now.rule == CopyRule::MEMORY
            && !self.versions.logged.has(Feature::MemoryAck);
        if self.rules.is_exposure_pending || is_early { AckRule::Quorum } else { self.promise() }
    }

    /// Puts a committed rule into force. Under a weak rule, records the term in the vote file
    /// before uncommitted records are acknowledged.
    #[inline]
    pub(crate) fn persist_exposure(&mut self) {
        if self.rules.next.is_some() {
            let commit = match planted!(self, RuleBeforeCommit) {
                true => self.raft.log().last().index,
                false => self.raft.commit(),
            };
            self.rules.settle(commit);
        }
        let leads = self.raft.role() == Role::Leader;
        if leads && !self.exposed_terms.has(self.raft.term()) && self.promise() < AckRule::Quorum {
            self.tell_early();
        }
        if self.rules.is_exposure_pending && self.votes.are_settled() {
            self.rules.is_exposure_pending = false;
        }
    }

    #[cold]
    fn tell_early(&mut self) {
        if planted!(self, ExposureUnwritten) {
            return;
        }
        self.exposed_terms = self.exposed_through(self.raft.term());
        self.votes.write_again(self.raft.hard_state(), self.exposed_terms);
        self.rules.is_exposure_pending = true;
    }

    /// The terms in which uncommitted records may have been acknowledged, extended to `term`.
    pub(crate) fn exposed_through(&self, term: Term) -> ExposedTerms {
        let mut last = self.raft.log().last().index;
        let commit = self.raft.commit();
        for run in self.raft.log().runs().iter().rev() {
            if last <= commit {
                break;
            }
            if self.exposed_terms.has(run.term) {
                return ExposedTerms { first: self.exposed_terms.first, last: term };
            }
            last = Index(run.first_index.0 - 1);
        }
        ExposedTerms { first: term, last: term }
    }

    /// Puts another rule into the log.
    pub(crate) fn propose_rule(&mut self, rule: CopyRule) -> Result<(), RuleRefusal> {
        let raft = &self.raft;
        let term = self.raft.term();
        if raft.role() != Role::Leader {
            return Err(RuleRefusal::NotLeader(raft.leader()));
        }
        let config = raft.config();
        rule.check(self.copies_max()).map_err(RuleRefusal::Bad)?;
        if rule == CopyRule::MEMORY && !self.versions.logged.has(Feature::MemoryAck) {
            return Err(RuleRefusal::NotUpgraded);
        }
        let is_pending = self.rules.next.is_some() || self.rules.proposed == Some(term);
        let is_ready = self.leads == Some(term) && self.successor.is_none() && !config.is_joint();
        if is_pending || !is_ready || !self.links.inputs.has_room(1) {
            return Err(RuleRefusal::Busy);
        }
        let command = Command::set_ack(&SetAck::from(rule));
        self.links.inputs.push(FromReplicator::Propose(command));
        self.rules.proposed = Some(term);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Stamp;

    fn record(index: u64, rule: CopyRule) -> LogRecord {
        let stamp = Stamp { index: Index(index), ..Stamp::default() };
        LogRecord { stamp, command: Command::set_ack(&rule.into()) }
    }

    #[test]
    fn a_rule_counts_once_it_is_committed() {
        let behind = [record(5, CopyRule::LOCAL)];
        let mut rules = Rules::new(CopyRule::QUORUM, None, &behind);
        assert_eq!((rules.now().rule, rules.bound(Index(9))), (CopyRule::QUORUM, Index(4)));
        rules.settle(Index(4));
        assert_eq!(rules.now().rule, CopyRule::QUORUM);
        rules.settle(Index(5));
        assert_eq!((rules.now().rule, rules.bound(Index(9))), (CopyRule::LOCAL, Index(9)));
        rules.hear(rule_of(&record(7, CopyRule::HELD)).unwrap());
        rules.cut(Index(6));
        assert_eq!((rules.now().rule, rules.bound(Index(9))), (CopyRule::LOCAL, Index(9)));
    }

    // A follower may receive the next rule before it learns that the previous one is committed.
    #[test]
    fn of_two_rules_in_a_log_the_first_is_committed() {
        let behind = [record(5, CopyRule::LOCAL), record(8, CopyRule::HELD)];
        let mut rules = Rules::new(CopyRule::QUORUM, None, &behind);
        assert_eq!(rules.now(), rule_of(&behind[0]).unwrap());
        rules.cut(Index(7));
        assert_eq!((rules.now().rule, rules.bound(Index(9))), (CopyRule::LOCAL, Index(9)));
        let logged = rule_of(&behind[1]);
        assert_eq!(Rules::new(CopyRule::QUORUM, logged, &[]).now(), logged.unwrap());
    }
}
