//! The version of the matching rules, in a cluster whose members may run different builds.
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
//! Inputs -> outputs: the log's first records of terms, answers to pings -> this node's opening.
//! Invariants: the version never falls; a member acknowledges no record of a version that it lacks.
//! Not here: the rules.
//! Source: SAFETY 22.

use crate::control::RuleRefusal;
use crate::replicator::{Replicator, ReplicatorFault, planted};
use alloc::vec::Vec;
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_raft::{NodeSet, Role};
use gavel_types::{Body, Command, CommandKind, LogRecord, RulesVersion};

/// The version that a record brings, if it is the first of a term.
#[must_use]
#[inline]
pub fn rules_version_of(record: &LogRecord) -> Option<RulesVersion> {
    let is_start = record.command.kind == CommandKind::AdminStart.code();
    match is_start.then(|| record.command.parse())? {
        Ok(Body::AdminStart(start)) => Some(start.regime.rules.max(RulesVersion::FIRST)),
        _ => None,
    }
}

#[derive(Debug)]
pub(crate) struct Versions {
    /// By version, from the first.
    openings: Vec<Command>,
    /// The highest that the log ever had.
    pub(crate) logged: RulesVersion,
    /// The highest that a leader announced.
    announced: RulesVersion,
}

impl Versions {
    pub(crate) fn new(openings: &[Command], logged: RulesVersion) -> Self {
        assert!(!openings.is_empty(), "a build supports some version");
        Self { openings: openings.to_vec(), logged, announced: RulesVersion::FIRST }
    }

    /// The newest that this node supports.
    pub(crate) fn newest(&self) -> RulesVersion {
        // A machine that has no versions logs none.
        RulesVersion(self.openings.len() as u32)
    }

    /// The one that this node would lead under.
    pub(crate) fn next(&self) -> RulesVersion {
        self.logged.max(self.announced)
    }

    pub(crate) fn announce(&mut self, version: RulesVersion) {
        self.announced = self.announced.max(version.min(self.newest()));
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// The first command of a term that this node begins to lead.
    pub(crate) fn opening(&mut self) -> Command {
        let version = if self.window.last().0 == 0 || planted!(self, OpensWithNewest) {
            self.versions.newest()
        } else if planted!(self, RulesForgotten) {
            self.versions.announced
        } else {
            self.versions.next()
        };
        self.versions.logged = version;
        self.versions.openings[version.0 as usize - 1]
    }

    /// The log has a term that begins under this version.
    #[cold]
    pub(crate) fn hear_version(&mut self, version: RulesVersion) {
        match version <= self.versions.newest() {
            true => self.versions.logged = self.versions.logged.max(version),
            false => self.fail(ReplicatorFault::NewerRules(version)),
        }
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
        self.versions.announce(newest);
        Ok(())
    }

    /// Brings about the term in which an announced version begins. Called once per heartbeat
    /// interval.
    pub(crate) fn activate_version(&mut self) {
        let next = self.versions.next();
        if self.leads.is_none() || next == self.versions.logged {
            return;
        }
        if self.raft.config().voters.len() == 1 {
            self.step_down();
        } else if let Ok(heir) = self.heir_for(None)
            && self.pings.pong(heir).is_some_and(|pong| pong.rules_next >= next)
            && self.has_caught_up(heir)
        {
            self.transfer(heir);
        }
    }
}
