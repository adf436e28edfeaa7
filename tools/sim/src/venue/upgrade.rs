//! A rolling upgrade amid faults: members get the newest matching rules one by one, and the
//! operator asks for them at any time, also too early.
//!
//! Invariants: the newest rules take effect once all members support them.
//! Not here: the check that the version never falls (check.rs).
//! Source: SAFETY 22.

use super::fault_schedule::Hit;
use super::world::World;
use gavel_types::RulesVersion;

impl World {
    pub(super) fn upgrade_member(&mut self, hit: Hit) -> Option<()> {
        // Wait for a primary, because a new cluster begins with its founder's version.
        self.primary()?;
        let mut places = (0..self.members.len()).map(|nth| (hit.at + nth) % self.members.len());
        let at = places.find(|at| self.members[*at].rules_max < RulesVersion::CURRENT)?;
        self.members[at].rules_max = RulesVersion::CURRENT;
        self.end(at, 0);
        Some(())
    }

    /// True if all members support a newer version than the log has.
    pub(super) fn can_upgrade(&self) -> bool {
        self.members.iter().all(|member| member.rules_max > self.history.version)
    }
}
