//! What a member's recovery found in its log and vote, from which the replicator starts.

use super::SINGLE_NODE_TERM;
use crate::restart::{MemberLog, Vouched};
use alloc::sync::Arc;
use alloc::vec::Vec;
use gavel_contract::{CopyRuleAt, OrderMachine};
use gavel_raft::{ConfigAt, DiskId, HardState, Incarnation, LogId, TermRun};
use gavel_replication::state::{MEMBER_BYTES, member_bytes, member_state, membership};
use gavel_replication::{Openings, Origin, ReplicatorStart, Roster, each_limit, regime_of};
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord, Regime, Stamp, Term};

/// The result of a member's recovery.
#[derive(Clone, Debug)]
pub struct MemberFound {
    /// The newest term in the log or the vote, at least a single node's term. The initial vote must
    /// not have an older one, because every leader of the cluster needs a newer term.
    pub term: Term,
    /// The record just before the first one that can still be read from disk.
    pub base: LogId,
    /// The term runs after `base`.
    pub runs: Vec<TermRun>,
    /// The last record that the newest snapshot holds.
    pub snapshot: Stamp,
    /// The index of the last record. The whole log is durable.
    pub last: Index,
    /// The highest index known to be committed.
    pub commit: Index,
    /// The number of truncations so far; the next truncation gets the next number.
    pub generation: u32,
    /// If the log is damaged, the highest position that it may have reached; otherwise the default.
    pub unsure: LogId,
    /// The newest records, to be kept in the replicator's memory: all after `commit`, which the
    /// supplier does not serve, and as many earlier ones as fit.
    pub newest: Vec<LogRecord>,
    /// The last acknowledgement rule logged up to `commit`, if any.
    pub rule: Option<CopyRuleAt>,
    /// Makes the first command of each term that this node leads.
    pub openings: Arc<dyn Openings>,
    /// The newest rules and the largest limits in the log; the default if it is empty.
    pub regime: Regime,
    /// The data directory's earlier history, if it was restored from a backup or left a cluster.
    pub origin: Origin,
    /// The cluster configurations found in the vote and the log.
    pub configs: Vec<ConfigAt>,
    /// True if this data directory has never belonged to a member.
    pub is_newcomer: bool,
}

/// The replicator's inputs that do not come from the log.
#[derive(Clone, Copy, Debug)]
pub struct ReplicatorInputs<'a> {
    /// The newest body of the vote file; empty if there is none.
    pub vote: &'a [u8],
    /// That vote's sequence number; 0 if there is none.
    pub vote_seq: u64,
    /// The id of this data directory, by which peers notice that it was emptied or replaced.
    pub disk: DiskId,
    /// The number of this process start.
    pub incarnation: Incarnation,
    /// The seed for randomized election timeouts.
    pub seed: u64,
    /// The stored roster, or that of the configuration file.
    pub roster: &'a Roster,
}

impl MemberFound {
    pub(super) fn new<M: OrderMachine>(
        openings: Arc<dyn Openings>,
        machine: &Sessioned<M>,
        log: &MemberLog,
        (base, snapshot): (Stamp, Stamp),
        vote: Option<Vouched>,
        generation: u32,
    ) -> Self {
        let last = log.recovered.last;
        let applied = (machine.applied() > Index(0)).then(|| *machine.regime());
        let regimes = log.tail.iter().filter_map(regime_of).chain(applied);
        let regime = regimes.fold(Regime::default(), |all, it| Regime {
            limits: each_limit(&all.limits, &it.limits, u32::max),
            rules: all.rules.max(it.rules),
        });
        let voted = vote.map_or(SINGLE_NODE_TERM, |vote| vote.term);
        Self {
            term: voted.max(last.term).max(SINGLE_NODE_TERM),
            base: LogId::from(base),
            runs: runs_behind(LogId::from(base), machine, log),
            snapshot,
            last: last.index,
            commit: log.commit,
            generation,
            unsure: log.unsure,
            newest: log.newest.iter().copied().collect(),
            rule: machine.ack(),
            openings,
            regime,
            origin: Origin::default(),
            configs: log.configs.clone(),
            is_newcomer: false,
        }
    }

    /// Notes the last vote of a data directory that was restored or left its cluster. If the node
    /// founds a new cluster, that begins above the vote's term and generation.
    pub fn comes_from(&mut self, former: Vouched) {
        let last = self.runs.last().map_or(self.base.term, |run| run.term);
        self.origin = Origin::new(former.generation, former.term, last);
        self.term = self.term.max(former.term);
    }

    /// Updates `configs` and `is_newcomer` from the vote file's body (empty if there is none).
    /// Returns the data directory's id if the vote has one; otherwise the caller generates it.
    pub fn belong(&mut self, vote: &[u8]) -> Option<DiskId> {
        if vote.is_empty() {
            // Without a vote this node is no member, so ignore any cluster configuration in its
            // log.
            self.configs.clear();
            self.is_newcomer = true;
            return None;
        }
        let membership = membership(vote)?;
        if let Some(decided) = membership.config {
            self.configs.retain(|config| config.index > decided.index);
            self.configs.insert(0, decided);
        }
        self.is_newcomer = self.configs.is_empty();
        Some(membership.disk)
    }

    /// The vote file's body to start with: `vote`, with its term raised to at least `self.term`. On
    /// a node that was never a member and has an empty log, `vote` is returned unchanged.
    #[must_use]
    pub fn vote(&self, vote: &[u8]) -> Vec<u8> {
        if self.is_newcomer && self.last == Index(0) {
            return vote.to_vec();
        }
        let (hard, told) = member_state(vote).unwrap_or_default();
        let raised = member_bytes(&HardState { term: hard.term.max(self.term), ..hard }, told);
        // The rest of the vote body, the peers' storage ids, is kept unchanged.
        [&raised, vote.get(MEMBER_BYTES..).unwrap_or_default()].concat()
    }

    /// The replicator's initial state.
    #[must_use]
    pub fn start<'a>(&'a self, inputs: &ReplicatorInputs<'a>) -> ReplicatorStart<'a> {
        let ReplicatorInputs { vote, vote_seq, disk, incarnation, seed, roster } = *inputs;
        ReplicatorStart {
            vote,
            vote_seq,
            disk,
            incarnation,
            log_generation: self.generation,
            snapshot: LogId::from(self.snapshot),
            snapshot_time: self.snapshot.time,
            base: self.base,
            runs: &self.runs,
            last: self.last,
            commit: self.commit,
            configs: &self.configs,
            is_newcomer: self.is_newcomer,
            unsure: self.unsure,
            newest: &self.newest,
            rule: self.rule,
            openings: &self.openings,
            regime: self.regime,
            origin: self.origin,
            seed,
            roster,
        }
    }
}

/// The term runs after `base`, taken from the machine and from the records that it has not applied.
fn runs_behind<M: OrderMachine>(
    base: LogId,
    machine: &Sessioned<M>,
    log: &MemberLog,
) -> Vec<TermRun> {
    let first = base.index.next();
    let applied = machine.term_runs().iter().copied();
    let behind = log.tail.iter().map(|record| record.stamp);
    let behind = behind.map(|stamp| TermRun { first_index: stamp.index, term: stamp.term });
    let mut runs: Vec<TermRun> = Vec::new();
    for run in applied.chain(behind).filter(|_| log.recovered.last.index >= first) {
        match runs.last_mut() {
            Some(last) if last.term == run.term => {}
            // Of the runs that begin at or before `first`, keep only the last.
            Some(last) if run.first_index <= first => *last = TermRun { first_index: first, ..run },
            _ => runs.push(TermRun { first_index: run.first_index.max(first), ..run }),
        }
    }
    runs
}
