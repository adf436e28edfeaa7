//! The version of the matching rules and the limits, in a cluster whose members may differ in both.
//!
//! A leader's first record names the version. A leader keeps the log's version whatever its build
//! supports, so a rolling upgrade can be taken back. An operator raises it:
//!
//! ```text
//! every member says that it supports v -> the leader announces v -> a successor has heard it
//!   -> handover -> the successor's first record names v
//! ```
//!
//! Not chosen: a new kind of record. Older builds refuse this one with a message that names v.
//!
//! Limits rise in the same way, without a command, once every member has memory for them.
//!
//! A summary is a peer's periodic message about its data directory and settings.
//!
//! Inputs -> outputs: the log's first records of terms, answers to pings, summaries -> the first
//! record of a term that this node leads.
//! Invariants: version and limits never fall; a member takes no record that it cannot apply.
//! Not here: the rules.
//! Source: SAFETY 22.

use crate::control::RuleRefusal;
use crate::replicator::{Replicator, ReplicatorFault};
use crate::summary::Fact;
use alloc::sync::Arc;
use gavel_contract::{MemberRole, Peers, TailArchive, VoteStore};
use gavel_raft::{NodeSet, Role};
use gavel_types::{
    AdminStart, Body, Command, CommandKind, Feature, Index, LogRecord, Regime, RulesVersion,
    VenueLimits, planted,
};

/// Rounds of heartbeats after which every peer that answers has sent a summary in this term.
const SETTLED_ROUNDS: u64 = 16;

/// The rules and limits that a record brings, if it is the first of a term.
#[must_use]
pub fn regime_of(record: &LogRecord) -> Option<Regime> {
    let is_start = record.command.kind == CommandKind::AdminStart.code();
    match is_start.then(|| record.command.parse())? {
        Ok(Body::AdminStart(start)) => Some(Regime {
            rules: start.regime.rules.max(RulesVersion::FIRST),
            ..start.regime.get()
        }),
        _ => None,
    }
}

/// Creates and checks the first records of terms. Must not allocate: a hot thread calls it.
pub trait Openings: core::fmt::Debug + Send + Sync {
    /// The newest rules and the largest limits that this node supports.
    fn supported(&self) -> Regime;

    /// The first command of a term under these rules and limits.
    fn opening(&self, regime: &Regime) -> Command;

    /// False if that term began under other instruments or conventions than this node has.
    fn has_instruments_of(&self, start: &AdminStart) -> bool;
}

/// The limits, as one member sees them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LimitsStatus {
    /// The limits in the log; all 0 while it is empty.
    pub in_force: VenueLimits,
    /// The limits in this node's configuration.
    pub own: VenueLimits,
    /// Members with a copy of the log that are not known to support the limits in `own`.
    pub lacking: NodeSet,
}

/// Picks one of two values for each limit.
#[must_use]
pub fn each_limit(
    one: &VenueLimits,
    other: &VenueLimits,
    pick: fn(u32, u32) -> u32,
) -> VenueLimits {
    let one = one.named();
    let other = other.named();
    VenueLimits::of(core::array::from_fn(|at| pick(one[at].1, other[at].1)))
}

#[derive(Debug)]
pub(crate) struct Versions {
    openings: Arc<dyn Openings>,
    /// The highest version that the log ever had.
    pub(crate) logged: RulesVersion,
    /// The largest limits that the log ever had.
    limits: VenueLimits,
    /// The highest version that a leader announced.
    announced: RulesVersion,
}

impl Versions {
    pub(crate) fn new(openings: &Arc<dyn Openings>, logged: Regime) -> Self {
        let openings = Arc::clone(openings);
        let announced = RulesVersion::FIRST;
        Self { openings, logged: logged.rules, limits: logged.limits, announced }
    }

    pub(crate) fn supported(&self) -> Regime {
        self.openings.supported()
    }

    /// The newest version that this node supports.
    pub(crate) fn newest(&self) -> RulesVersion {
        self.supported().rules
    }

    /// The version that this node would lead under.
    pub(crate) fn next(&self) -> RulesVersion {
        self.logged.max(self.announced)
    }

    pub(crate) fn announce(&mut self, version: RulesVersion) {
        self.announced = self.announced.max(version.min(self.newest()));
    }

    /// Why this node cannot follow a log with these rules and limits, if it cannot.
    pub(crate) fn refusal(&self, logged: &Regime) -> Option<ReplicatorFault> {
        let Regime { rules, limits: own } = self.supported();
        if logged.rules > rules {
            return Some(ReplicatorFault::NewerRules(logged.rules));
        }
        let logged = logged.limits;
        (!logged.fit_in(&own)).then_some(ReplicatorFault::LargerLimits { logged, own })
    }

    /// Checks a leader's record before it enters the log. Returns why this node cannot apply it.
    #[inline]
    pub(crate) fn admit(&mut self, record: &LogRecord) -> Option<ReplicatorFault> {
        match record.command.parse() {
            Ok(Body::AdminStart(start)) => self.admit_opening(start, record.stamp.index),
            Ok(_) => None,
            Err(_) => Some(ReplicatorFault::UnreadableRecord(record.stamp.index)),
        }
    }

    #[cold]
    fn admit_opening(&mut self, start: &AdminStart, index: Index) -> Option<ReplicatorFault> {
        let is_other = !self.openings.has_instruments_of(start);
        let refusal = self.refusal(&start.regime.get());
        let refusal = refusal.or(is_other.then_some(ReplicatorFault::OtherInstruments(index)));
        if refusal.is_none() {
            self.logged = self.logged.max(start.regime.rules).max(RulesVersion::FIRST);
            self.limits = each_limit(&self.limits, &start.regime.get().limits, u32::max);
        }
        refusal
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// The first command of a term that this node begins to lead.
    pub(crate) fn opening(&mut self) -> Command {
        let rules = if self.window.last().0 == 0 || planted!(self, OpensWithNewest) {
            self.versions.newest()
        } else if planted!(self, RulesForgotten) {
            self.versions.announced
        } else {
            self.versions.next()
        };
        let limits = match planted!(self, OpensWithOwnLimits) {
            true => self.versions.supported().limits,
            false => self.agreed_limits(),
        };
        self.versions.logged = rules;
        self.versions.limits = limits;
        let opening = self.versions.openings.opening(&Regime { limits, rules });
        let Ok(Body::AdminStart(start)) = opening.parse() else { return opening };
        let mut start = *start;
        if rules.has(Feature::MemoryAck) && self.rules.stays_quorum() {
            start.incarnation |= AdminStart::UNDER_QUORUM;
        }
        if rules.has(Feature::HandoverGrace) && self.raft.leads_by_handover() {
            start.incarnation |= AdminStart::HANDOVER;
        }
        if rules.has(Feature::FailoverIds) && !self.raft.leads_by_handover() {
            start.incarnation |= AdminStart::FAILOVER;
        }
        Command::admin_start(opening.session, opening.client_seq, &start)
    }

    /// The other nodes that hold the log, or are about to.
    fn other_replicas(&self) -> NodeSet {
        let listed = self.members.roster.nodes(|it| it.stays() && it.role != MemberRole::Witness);
        self.raft.config().replicas().or(listed).without(NodeSet::one(self.raft.id()))
    }

    /// The largest limits that every member has memory for. One that is not connected is taken to
    /// have those of the log.
    fn agreed_limits(&self) -> VenueLimits {
        let logged = self.versions.limits;
        let in_log = Some(logged).filter(|it| *it != VenueLimits::default());
        let of =
            |node| self.summaries.of(node).map(|it| VenueLimits::from_stored(it.limits)).or(in_log);
        let theirs = self.other_replicas().iter().filter_map(of);
        let own = self.versions.supported().limits;
        each_limit(&theirs.fold(own, |all, it| each_limit(&all, &it, u32::min)), &logged, u32::max)
    }

    /// True if a term that this node began now would have larger limits than the log.
    pub(crate) fn raises_limits(&self) -> bool {
        self.agreed_limits() != self.versions.limits
    }

    pub(crate) fn limits_status(&self) -> LimitsStatus {
        let own = self.versions.supported().limits;
        let having = self.summaries.nodes(|_, it| own.fit_in(&VenueLimits::from_stored(it.limits)));
        let lacking = self.other_replicas().without(having);
        LimitsStatus { in_force: self.versions.limits, own, lacking }
    }

    /// Raises the version to the newest that this leader supports.
    pub(crate) fn upgrade_rules(&mut self) -> Result<(), RuleRefusal> {
        if self.raft.role() != Role::Leader {
            return Err(RuleRefusal::NotLeader(self.raft.leader()));
        }
        let newest = self.versions.newest();
        if self.versions.next() == newest {
            return Ok(());
        }
        let members = self.raft.config().members().or(self.members.roster.nodes(|it| it.stays()));
        let lacks = |node: &_| match self.pings.pong(*node) {
            Some(pong) => pong.rules_max < newest,
            None => !planted!(self, SilenceSupports),
        };
        if let Some(node) = members.without(NodeSet::one(self.raft.id())).iter().find(lacks) {
            return Err(RuleRefusal::OldRules(node));
        }
        if let Some(node) = self.not_storing().iter().next() {
            return Err(RuleRefusal::CannotStore(node));
        }
        self.versions.announce(newest);
        Ok(())
    }

    /// Hands over if a new term is needed: for an announced version, for limits that all members
    /// have now, or for a member whose log is damaged. Called once per heartbeat interval.
    pub(crate) fn renew_term(&mut self) {
        if self.leads.is_none() {
            return;
        }
        let next = self.versions.next();
        let for_rules = next != self.versions.logged;
        let for_limits = self.raises_limits();
        let in_doubt = self.summaries.saying(Fact::NeedsNewTerm).and(self.answering());
        // Wait some heartbeat rounds first, since a peer's summary may date from before this term.
        let for_repair = !in_doubt.is_empty() && self.raft.heartbeat_round() > SETTLED_ROUNDS;
        if !(for_rules || for_limits || for_repair) {
            return;
        }
        if self.raft.config().voters.len() == 1 {
            return self.step_down();
        }
        let Ok(successor) = self.successor_for(None) else { return };
        let has_rules = self.pings.pong(successor).is_some_and(|pong| pong.rules_next >= next);
        let has_limits = self.summaries.saying(Fact::RaisesLimits).has(successor);
        let gains = (for_rules && has_rules) || (for_limits && has_limits) || for_repair;
        if gains && self.has_caught_up(successor) {
            self.transfer(successor);
        }
    }
}
