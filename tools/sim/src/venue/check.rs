//! The invariants of a matching cluster. Those of its clients are in shared/check.
//!
//! | checker | holds |
//! |---|---|
//! | leader | one leader a term; one lease at a time |
//! | agreement | all members commit the same records |
//! | copies | a released record has the copies that its rule asks for, and is within its bound |
//! | archive | a released record is in the final log or in an archive |
//! | order-archive | see archive/check.rs |
//! | members | a change follows a roster that a majority stored; a new voter has the log |
//! | founding | without faults, a new cluster serves only once all its founders vote |
//! | catch-up | a member restarts for a snapshot only once its log is durably cut to it |
//! | sessions | no session is answered while only one node has its Negotiate record |
//! | versions | the version of the matching rules never falls |
//! | history | no term is used in two histories, and no member leads an abandoned one |
//! | rollback | a void that undoes a client's report is a recorded rollback (poison.rs) |
//! | disks | no intact disk is mistaken for an old copy |
//! | kept | a restart keeps the term and the committed records that were durable |
//! | time | no record is stamped far in the future |
//! | register | a change applies once and is audited; no forbidden order passes |
//! | feed | see feed.rs |
//! | stores | all members come to store the same reports and trades (stores.rs) |
//! | oracle | every member's state equals the reference machine's on the committed log |
//!
//! Inputs -> outputs: a member after its replicator's turn, the venue at rest -> verdicts.
//! Not here: the checks of peers' frames (gavel-replication, `memory`).

use super::fault_schedule::Class;
use super::member::Process;
use super::operator::place;
use super::world::{MS, START_UTC_NS, World};
use crate::shared::check::{Oracle, Verdict, Violation};
use crate::shared::client::SimClient;
use gavel_contract::CopyRule;
use gavel_pipeline::RestartCause;
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{ClusterGeneration, LogId, NodeSet, Raft, Role};
use gavel_replication::{regime_of, rule_of};
use gavel_types::{CommandKind, Index, LogRecord, RulesVersion, Term};
use std::collections::BTreeMap;

/// How far a record's time may be ahead of true time: more than the small clock steps add up to.
const AHEAD_NS_MAX: u64 = 10_000 * MS;

/// What the cluster has decided and released.
#[derive(Default)]
pub(super) struct History {
    pub(super) committed: Vec<LogRecord>,
    /// The generation of the newest history.
    generation: ClusterGeneration,
    /// The newest committed rule.
    rule: Option<CopyRule>,
    /// The record that set `rule`, and the rule before it.
    replaced: (Index, Option<CopyRule>),
    /// The committed version of the matching rules.
    pub(super) version: RulesVersion,
    /// The committed `book.orders_max`.
    pub(super) orders_max: u32,
    /// The member that led each term; none if a restore has abandoned that term's history.
    leaders: BTreeMap<Term, Option<usize>>,
    /// Records that were released before they were committed.
    exposed: Vec<LogId>,
    /// By member: the newest record that any of its processes has had.
    received: [Option<LogId>; NODES_MAX],
    seen: [Seen; NODES_MAX],
    oracle: Option<Oracle>,
}

/// A process's state at its last check.
#[derive(Clone, Copy, Default)]
struct Seen {
    commit: Index,
    released: Index,
    /// The term in which the process led, and the voters then.
    led: Option<(Term, NodeSet)>,
    could_change: bool,
}

impl History {
    pub(super) fn restart(&mut self, at: usize) {
        self.seen[at] = Seen::default();
    }

    /// Forgets the records after `kept`, because a backup that ends there is restored.
    pub(super) fn go_back(&mut self, kept: Index) {
        self.committed.truncate(kept.0 as usize);
        self.rule = self.committed.iter().rev().find_map(rule_of).map(|at| at.rule);
        self.replaced = Default::default();
        self.leaders.values_mut().for_each(|leader| *leader = None);
        self.exposed.clear();
    }

    /// True if this record is committed.
    pub(super) fn has(&self, id: LogId) -> bool {
        self.committed.get(id.index.0 as usize - 1).is_some_and(|it| LogId::from(it.stamp) == id)
    }

    fn commit(&mut self, at: usize, process: &Process, utc: u64) -> Verdict {
        let commit = process.replicator.raft().commit();
        self.received[at] = self.received[at].max(Some(process.replicator.raft().log().last()));
        for index in std::mem::replace(&mut self.seen[at].commit, commit).0 + 1..=commit.0 {
            let known = self.committed.get(index as usize - 1);
            match (known, process.replicator.record(Index(index))) {
                (Some(known), record) if record.is_none_or(|record| record == known) => {}
                (None, Some(record)) => {
                    if let Some(at) = rule_of(record) {
                        self.replaced = (at.index, self.rule.replace(at.rule));
                    }
                    let version = regime_of(record).map_or(self.version, |it| it.rules);
                    if std::mem::replace(&mut self.version, version) > version {
                        return fail("versions", format!("record {index} goes back to {version}"));
                    }
                    self.orders_max =
                        regime_of(record).map_or(self.orders_max, |it| it.limits.orders_max);
                    if record.stamp.time.0 > utc + AHEAD_NS_MAX {
                        return fail("time", format!("record {index} is of the future"));
                    }
                    self.committed.push(*record);
                }
                _ => {
                    return fail(
                        "agreement",
                        format!("node {} has another record {index}", at + 1),
                    );
                }
            }
        }
        Ok(())
    }
}

fn fail(checker: &'static str, what: String) -> Verdict {
    Err(Violation::new(checker, what))
}

fn id_at(raft: &Raft, index: Index) -> LogId {
    LogId { term: raft.log().term_at(index).unwrap_or_default(), index }
}

impl World {
    /// Checks a member after its replicator's turn.
    pub(super) fn check_member(&mut self, at: usize) -> Verdict {
        self.note_new_history(at);
        if self.has_missed_void(at) {
            // It must stop or follow once it meets the new history, or the venue comes to no rest.
            return Ok(());
        }
        let utc = START_UTC_NS + self.time();
        let member = &mut self.members[at];
        let Some(process) = &member.process else { return Ok(()) };
        if let Some(fault) = process.replicator.fault() {
            return fail("agreement", format!("node {} stops: {fault:?}", member.id));
        }
        if process.replicator.counts().disks_renamed > 0
            && !member.is_damaged
            && !member.is_rolled_back
        {
            return fail("disks", format!("node {} is taken for an old copy", member.id));
        }
        let raft = process.replicator.raft();
        let generation = raft.hard_state().generation;
        self.history.generation = self.history.generation.max(generation);
        if (1..self.history.generation.0).contains(&generation.0) {
            return match raft.role() {
                Role::Leader => fail("history", format!("node {} leads an older one", member.id)),
                _ => Ok(()),
            };
        }
        member.durable = member.durable.max(id_at(raft, raft.durable().index));
        member.must_keep = raft.commit().min(raft.durable().index);
        if self.profile.rule == CopyRule::MEMORY {
            let ledger = &mut self.setting.checkers.borrow_mut().ledger;
            ledger.on_disk = ledger.on_disk.max(Some(member.durable));
        }
        self.history.commit(at, process, utc)?;
        if raft.role() != Role::Leader {
            return Ok(());
        }
        let term = raft.term();
        let before = self.history.seen[at];
        let released = process.replicator.released();
        let led = Some((term, raft.config().voters));
        let could_change = raft.cannot_change().is_none();
        self.history.seen[at] = Seen { released, led, could_change, ..before };
        if before.led != led {
            let what = format!("node {} leads term {term}: {}", at + 1, raft.config());
            self.note(what);
            self.see("a new leader or new voters");
            self.on_elected(at);
            if self.history.leaders.is_empty() {
                self.disturb_founding();
            }
            match *self.history.leaders.entry(term).or_insert(Some(at)) {
                Some(leader) if leader == at => {}
                Some(_) => return fail("leader", format!("two nodes lead in term {term}")),
                None => return fail("history", format!("term {term} is used in two histories")),
            }
        }
        self.check_change(at, before)?;
        if !self.holds_lease(at) {
            return Ok(());
        }
        if let Some(other) = (0..self.members.len()).find(|it| *it != at && self.holds_lease(*it)) {
            if !self.breaks_leases() {
                return fail("leader", format!("nodes {} and {} hold a lease", at + 1, other + 1));
            }
            self.see("flagged one-lease");
        }
        let founders = self.members.len() - self.members[at].roster.nodes(|it| !it.stays()).len();
        let lacks_voters = led.is_some_and(|(_, voters)| voters.len() < founders);
        if lacks_voters && self.profile.faults.is_empty() {
            return fail("founding", format!("node {} serves before all founders vote", at + 1));
        }
        self.check_sessions(at, released)?;
        if released > before.released { self.check_release(at, released) } else { Ok(()) }
    }

    /// Checks a process that is about to end.
    pub(super) fn check_restart(&self, at: usize) -> Verdict {
        let Some(process) = &self.members[at].process else { return Ok(()) };
        let durable = process.node.handles.durable.read().generation;
        let is_cut = durable > process.replicator.raft().log().generation();
        if self.is_checked
            && process.must_restart.cause() == Some(RestartCause::Snapshot)
            && !is_cut
        {
            return fail("catch-up", format!("node {} restarts before its log is cut", at + 1));
        }
        Ok(())
    }

    fn check_sessions(&self, at: usize, released: Index) -> Verdict {
        let Some(Process { replicator, .. }) = &self.members[at].process else { return Ok(()) };
        let safe = replicator.raft().held().index.max(replicator.raft().commit());
        let mut exposed = (safe.0 + 1..=released.0).filter_map(|it| replicator.record(Index(it)));
        match exposed.find(|record| record.command.kind == CommandKind::Negotiate.code()) {
            // After a restart this is no violation: a majority may have held the record before.
            Some(record) if self.members.iter().all(|member| member.incarnation == 1) => fail(
                "sessions",
                format!("record {} begins one and may be lost", record.stamp.index),
            ),
            _ => Ok(()),
        }
    }

    fn check_release(&mut self, at: usize, index: Index) -> Verdict {
        let Some(raft) = self.members[at].raft() else { return Ok(()) };
        let record = id_at(raft, index);
        let commit = raft.commit();
        let held = raft.held().index;
        let durable = raft.durable().index;
        if record.term != raft.term() {
            return Ok(());
        }
        self.begin_read(record);
        if self.profile.has(Class::Members) {
            return Ok(());
        }
        let rule = self.history.rule.unwrap_or(self.profile.rule);
        let copies = self.members.iter().filter(|member| member.durable >= record).count();
        // One turn may release a record under the old rule, and then commit the new one.
        let (changed_at, former) = self.history.replaced;
        let former = if index < changed_at { former.unwrap_or(self.profile.rule) } else { rule };
        if [rule, former].iter().all(|it| copies < it.durable.among(self.members.len())) {
            return fail("copies", format!("record {index} is released on {copies} under {rule}"));
        }
        let memories = self.history.received.iter().filter(|it| **it >= Some(record)).count();
        if rule == CopyRule::MEMORY && memories < rule.held.among(self.members.len()) {
            return fail("copies", format!("record {index} is released in {memories} memories"));
        }
        let is_bounded = index > held || rule == CopyRule::MEMORY;
        if is_bounded && index.0 > commit.0 + self.setting.cluster.bounds.records {
            return fail("copies", format!("record {index} is released, {commit} committed"));
        }
        if index > commit && index <= durable {
            self.history.exposed.push(record);
        }
        Ok(())
    }

    fn check_change(&self, at: usize, before: Seen) -> Verdict {
        let Some(process) = &self.members[at].process else { return Ok(()) };
        let raft = process.replicator.raft();
        let Some((_, voters)) = before.led.filter(|(term, _)| *term == raft.term()) else {
            return Ok(());
        };
        let config = raft.config();
        for node in config.voters.without(voters.or(config.witnesses)).iter() {
            if self.members[place(node)].durable.index == Index(0) {
                return fail("members", format!("node {node} votes, and never had a record"));
            }
        }
        if before.could_change && raft.cannot_change().is_some() && raft.transferee().is_none() {
            let version = process.replicator.status().roster.version;
            let stored =
                voters.iter().filter(|it| self.members[place(*it)].roster.version >= version);
            if 2 * stored.count() <= voters.len() {
                return fail("members", format!("node {} acts on an unstored roster", at + 1));
            }
        }
        Ok(())
    }

    /// The running members that hold a copy of the log.
    fn replicas(&self) -> impl Iterator<Item = &Process> {
        let replicas = self.primary().map(|(_, it)| it.replicator.raft().config().replicas());
        let nodes = replicas.unwrap_or_default().iter();
        nodes.filter_map(|node| self.members[place(node)].process.as_ref())
    }

    /// True if the cluster is healthy, every replica has applied the whole log, and clients are
    /// answered.
    pub(super) fn is_at_rest(&self) -> bool {
        let Some((_, primary)) = self.primary() else { return false };
        let last = primary.replicator.raft().log().last().index;
        let machine = primary.node.executor.machine();
        let is_answered = |client: &SimClient| {
            client.is_at_rest() && client.delivery().next() == client.next_report_of(machine)
        };
        self.time() > self.faults_end
            && self
                .replicas()
                .all(|it| (it.applied(), it.replicator.raft().commit()) == (last, last))
            && self.clients.iter().all(|(client, _)| is_answered(client))
            && self.replicas().all(|it| it.reads.is_empty())
            && self.clerk.as_ref().is_none_or(super::changes::Clerk::is_idle)
            && self.audience.as_ref().is_none_or(super::feed::Audience::is_at_rest)
            && !self.can_upgrade()
            && !self.can_raise_limit()
            && self.due_opening().is_none()
            && !(0..self.members.len()).any(|at| self.has_missed_void(at))
            && self.is_whole()
            && self.are_archives_at(last)
    }

    /// The final checks, for a cluster at rest.
    pub(super) fn judge(&mut self) -> Verdict {
        self.judge_rollbacks()?;
        self.judge_archives(&self.history.committed)?;
        self.clerk.as_ref().map_or(Ok(()), super::changes::Clerk::judge)?;
        let oracle = self.history.oracle.take();
        let mut oracle = oracle.unwrap_or_else(|| Oracle::new(&self.setting.plan));
        let log = &self.history.committed;
        let mut checkers = self.setting.checkers.borrow_mut();
        oracle.take(log, &mut checkers.sights)?;
        for process in self.replicas() {
            oracle.agree(process.node.executor.machine(), "at rest")?;
            let rule = process.replicator.status().rule.rule;
            if rule != self.history.rule.unwrap_or(self.profile.rule) {
                return fail("agreement", format!("{rule} is in force, and the log has another"));
            }
        }
        checkers.ledger.confirm(&oracle)?;
        let captured: Vec<_> = self.members.iter().flat_map(|it| it.net.captured()).collect();
        oracle.priority().judge(&captured, &mut checkers.sights)?;
        for (client, _) in &self.clients {
            checkers.ledger.session(client.session()).once.finish(client.life())?;
            client.delivery().finish(oracle.reports(client.session()))?;
        }
        for id in self.history.exposed.drain(..) {
            let is_it = |record: &LogRecord| LogId::from(record.stamp) == id;
            if !log.get(id.index.0 as usize - 1).is_some_and(is_it)
                && !self.members.iter().any(|it| it.archived.borrow().iter().any(is_it))
            {
                return fail("archive", format!("record {} was released and is lost", id.index));
            }
        }
        self.history.oracle = Some(oracle);
        Ok(())
    }
}
