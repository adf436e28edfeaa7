//! Settings that are changed node by node amid faults, and a virtual machine that is paused.
//!
//! Invariants: no member stops for another's limits (check.rs); a limit that all members have comes
//! into force.
//! Source: SAFETY 9, 11.

use super::weather::Hit;
use super::world::{MS, World};

/// By how much `book.orders_max` rises, and what members begin with.
pub(super) const ORDERS_STEP: u32 = 256;

impl World {
    /// The member with the smallest limit, or this one, is restarted with a larger one.
    pub(super) fn raise_limit(&mut self, hit: Hit) -> Option<()> {
        let least = (0..self.members.len()).min_by_key(|at| self.members[*at].orders_max)?;
        let at = if hit.draw & 1 == 0 { least } else { hit.at };
        let most = self.setting.plan.book.orders_max;
        let limit = Some(&mut self.members[at].orders_max).filter(|limit| **limit < most)?;
        *limit += ORDERS_STEP;
        self.end(at, 0);
        Some(())
    }

    /// True if all members have a larger limit than the log.
    pub(super) fn can_raise_limit(&self) -> bool {
        self.members.iter().all(|member| member.orders_max > self.history.orders_max)
    }

    /// A member is restarted with another length of the lease.
    pub(super) fn change_lease(&mut self, hit: Hit) -> Option<()> {
        let (usual, member) = (self.setting.cluster.timing.lease_ns, &mut self.members[hit.at]);
        member.lease_ns = if member.lease_ns == usual { usual / 2 } else { usual };
        self.end(hit.at, 0);
        Some(())
    }

    /// No clock of the member counts the pause, so it wakes with a lease that is long over.
    pub(super) fn pause_machine(&mut self, hit: Hit) -> Option<()> {
        self.pause(hit)?;
        self.setting.wires.freeze(hit.at + 1, hit.ns);
        let lease_ns = self.setting.cluster.timing.lease_ns;
        self.members[hit.at].lease_void_until = hit.until + lease_ns + 10 * MS;
        Some(())
    }
}
