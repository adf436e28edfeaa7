//! Events for changes in a cluster that are not health issues: a new leader, new matching rules, a
//! member that matches the others again.
//!
//! Limits: the status is polled, so a leader that comes and goes between two polls gets no event.

use super::replicator_handle::ReplicatorHandle;
use crate::events::event;
use gavel_api::model::Replication;
use gavel_types::Term;

/// The member's status at the last poll.
#[derive(Default)]
pub(crate) struct Transitions(Option<Replication>);

impl Transitions {
    /// Logs what has changed since the last call.
    pub(crate) fn log(&mut self, replicator: &ReplicatorHandle) {
        let Some(now) = replicator.status() else { return };
        let before = self.0.replace(now.clone());
        let is_new =
            before.as_ref().is_none_or(|it| (it.leader, it.term) != (now.leader, now.term));
        if let Some(node) = now.leader.filter(|_| is_new) {
            event!(Leader, "node {node} leads, in term {}", Term(now.term));
        }
        let Some(before) = before else { return };
        if (1..now.matching_rules).contains(&before.matching_rules) {
            event!(RulesUpgraded, "the matching rules are at version {}", now.matching_rules);
        }
        let old = &before.verification;
        let new = &now.verification;
        if new.differing.is_empty()
            && (!old.differing.is_empty() || new.mismatches > old.mismatches)
        {
            event!(Verified, "no member differs at record {}", new.index);
        }
    }
}
