//! Corrupts the state of a member's executor, its shadow or both, and checks the repair.
//!
//! Inputs -> outputs: a fault -> a diverged machine; the member's findings -> verdicts.
//! Invariants: a diverged machine is replaced within [`REPAIR_NS`]; there is no false alarm.
//! Not here: whether the rebuilt state is right (check.rs).

use super::fault_schedule::Hit;
use super::world::{MS, World};
use crate::shared::check::{Verdict, Violation};
use crate::shared::machine::Divergence;
use gavel_pipeline::ShadowNews;

/// Long enough for two verifications, two restarts and one failed snapshot.
const REPAIR_NS: u64 = 10_000 * MS;

impl World {
    pub(super) fn diverge(&mut self, hit: Hit) -> Option<()> {
        let (primary, leader) = self.primary()?;
        let drops = Divergence::DropsAfter(leader.applied().0);
        let node = &self.members[hit.at].process.as_ref()?.node;
        let alike = self.members.iter().filter(|it| it.skew_ns == self.members[primary].skew_ns);
        let is_clock_outvoted = 2 * alike.count() <= self.members.len();
        let (executor, shadow) = match (hit.draw % 4, hit.at == primary) {
            (0, _) => (Divergence::None, drops),
            (_, true) => (Divergence::StrayOrder, Divergence::None),
            // Corrupt only the shadow: the primary's clock is in the minority, so this node may
            // lead soon, and wrong reports of a primary cannot be taken back.
            _ if is_clock_outvoted => (Divergence::None, drops),
            (1, false) => (drops, Divergence::None),
            (_, false) => (drops, drops),
        };
        node.shadow.machine()?.machine().divergence.set(shadow);
        node.executor.machine().machine().divergence.set(executor);
        self.faults_end = self.time() + REPAIR_NS;
        self.members[hit.at].repaired_by = Some(self.faults_end);
        Some(())
    }

    /// Corrects the clocks if a repair is overdue: it needs a primary, and nodes with wrong clocks
    /// do not lead.
    fn set_clocks_for_repair(&mut self, at: usize) {
        if self.members[at].repaired_by.is_some_and(|by| by <= self.time())
            && self.primary().is_none()
            && self.members.iter().any(|member| member.skew_ns != 0)
        {
            self.members.iter_mut().for_each(|member| member.skew_ns = 0);
            self.faults_end = self.time() + REPAIR_NS;
            self.members[at].repaired_by = Some(self.faults_end);
        }
    }

    pub(super) fn check_findings(&mut self, at: usize) -> Verdict {
        let fail = |what| Err(Violation::new("divergence", format!("node {}: {what}", at + 1)));
        self.set_clocks_for_repair(at);
        let time = self.time();
        let member = &mut self.members[at];
        let Some(node) = member.process.as_mut().map(|it| &mut it.node) else { return Ok(()) };
        if member.repaired_by.take_if(|by| *by <= time).is_some() {
            let machines = node.shadow.machine().into_iter().chain([node.executor.machine()]);
            let mut states = machines.map(|machine| machine.machine().divergence.take());
            if states.any(|it| matches!(it, Divergence::Dropped | Divergence::StrayOrder)) {
                return fail("its wrong state was not rebuilt".to_owned());
            }
        }
        match node.handles.news.pop() {
            Some(ShadowNews::Diverged { what, .. }) if member.repaired_by.is_none() => {
                return fail(format!("false alarm: {what}"));
            }
            Some(ShadowNews::Diverged { what, .. }) => {
                self.see(if what.contains("majority") {
                    "outvoted"
                } else {
                    "an executor differs"
                });
                self.note(what);
            }
            Some(ShadowNews::PeerDiverged { .. }) => self.see("a peer's difference is located"),
            Some(ShadowNews::Repaired { .. }) => self.see("repaired in place"),
            _ => {}
        }
        Ok(())
    }
}
