//! Settings that are changed node by node amid faults, and a virtual machine that is paused.
//!
//! Invariants: members keep running while their configured limits differ (check.rs); a raised limit
//! takes effect once all members are configured with it.
//! Source: SAFETY 9, 11.

use super::fault_schedule::Hit;
use super::world::{MS, World};

/// The members' initial `book.orders_max`, and the step by which it rises.
pub(super) const ORDERS_STEP: u32 = 256;

impl World {
    /// Restarts a member with a larger `book.orders_max`: the fault's target, or the member with
    /// the smallest value.
    pub(super) fn raise_limit(&mut self, hit: Hit) -> Option<()> {
        let least = (0..self.members.len()).min_by_key(|at| self.members[*at].orders_max)?;
        let at = if hit.draw & 1 == 0 { least } else { hit.at };
        let most = self.setting.plan.book.orders_max;
        let limit = Some(&mut self.members[at].orders_max).filter(|limit| **limit < most)?;
        *limit += ORDERS_STEP;
        self.end(at, 0);
        Some(())
    }

    /// True if every member is configured with a larger `book.orders_max` than the one in force.
    pub(super) fn can_raise_limit(&self) -> bool {
        self.members.iter().all(|member| member.orders_max > self.history.orders_max)
    }

    /// Restarts a member with a different lease duration.
    pub(super) fn change_lease(&mut self, hit: Hit) -> Option<()> {
        let usual = self.setting.cluster.timing.lease_ns;
        let member = &mut self.members[hit.at];
        member.lease_ns = if member.lease_ns == usual { usual / 2 } else { usual };
        self.end(hit.at, 0);
        Some(())
    }

    /// Pauses a virtual machine with all its clocks, so that it wakes with an expired lease.
    pub(super) fn pause_machine(&mut self, hit: Hit) -> Option<()> {
        self.pause(hit)?;
        self.setting.wires.freeze(hit.at + 1, hit.ns);
        let lease_ns = self.setting.cluster.timing.lease_ns;
        self.members[hit.at].lease_void_until = hit.until + lease_ns + 10 * MS;
        Some(())
    }
}
