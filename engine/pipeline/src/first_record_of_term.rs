//! Builds AdminStart, the first record of every start and of every leader's term. It disconnects
//! all sessions (SAFETY 21), and names the limits and matching rules that hold from there on.
//!
//! Not here: which limits and rules a cluster's leader chooses (gavel-replication).

use crate::config_compatibility::Given;
use gavel_contract::Plan;
use gavel_replication::Openings;
use gavel_types::{AdminStart, Command, Regime, RulesVersion, SeqNo, SessionSlot};

/// Builds the AdminStart records of one process run.
#[derive(Debug)]
pub(crate) struct NodeOpenings {
    given: Given,
    rules_max: RulesVersion,
    incarnation: u64,
    idle_expiry_ms: u64,
}

impl NodeOpenings {
    pub(crate) fn new(plan: &Plan, incarnation: u64, rules_max: RulesVersion) -> Self {
        let given = Given::of(plan);
        let idle_expiry_ms = plan.session.idle_expiry_ms;
        let incarnation = incarnation | if plan.starts_closed { AdminStart::CLOSED } else { 0 };
        Self { given, rules_max, incarnation, idle_expiry_ms }
    }
}

impl Openings for NodeOpenings {
    fn supported(&self) -> Regime {
        Regime { rules: self.rules_max, ..self.given.regime() }
    }

    fn opening(&self, regime: &Regime) -> Command {
        let Self { incarnation, idle_expiry_ms, .. } = *self;
        let configuration = self.given.digest(regime);
        let start =
            AdminStart { incarnation, configuration, idle_expiry_ms, regime: regime.stored() };
        Command::admin_start(SessionSlot::NONE, SeqNo(0), &start)
    }

    fn has_instruments_of(&self, start: &AdminStart) -> bool {
        // Gavel's first version logged only a digest of its limits. Such a record passes here, and
        // recovery searches for limits that match the digest.
        let is_comparable = start.regime.get().has_limits() && start.configuration != 0;
        !is_comparable || start.configuration == self.given.digest(&start.regime.get())
    }
}

/// The first command of a single node's start.
pub(crate) fn admin_start(plan: &Plan, incarnation: u64) -> Command {
    let openings = NodeOpenings::new(plan, incarnation, RulesVersion::CURRENT);
    openings.opening(&openings.supported())
}
