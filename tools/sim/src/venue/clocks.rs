//! Faults that break the bound on clock drift, on which leases rest.
//!
//! Invariants: two members may then hold a lease at once, which is counted and is no violation. All
//! other invariants must still hold.
//! Source: SAFETY 10, 25.

use super::fault_schedule::{Class, Hit, Timed};
use super::world::{MS, World};

pub(super) const JUMP_NS_MAX: u64 = 1_000 * MS;

/// How long a host that wakes up may be without messages from its peers.
const UNAWARE_NS: u64 = 200 * MS;

impl World {
    /// True if the profile's faults can make leases overlap.
    pub(super) fn breaks_leases(&self) -> bool {
        self.profile.has(Class::Freeze) || self.profile.has(Class::ClockJump)
    }

    /// Stops a host with all its clocks. It may serve clients before it learns of a new leader.
    pub(super) fn stop_host(&mut self, hit: Hit) -> Option<()> {
        self.pause(hit)?;
        self.setting.wires.freeze(hit.at + 1, hit.ns);
        self.split(Hit { until: hit.until + hit.draw % UNAWARE_NS, ..hit }, 1 << hit.at)
    }

    /// Resets the primary's connections to provoke an election. The winner's clocks then jump
    /// ahead, which shortens its wait for the old lease to expire.
    pub(super) fn jump_in_hold_back(&mut self, hit: Hit) -> Option<()> {
        let (at, _) = self.primary()?;
        self.next_leader_fault = Some(Timed::JumpAhead);
        self.reset_links(Hit { at, ..hit })
    }

    pub(super) fn jump(&mut self, at: usize, ns: i64) {
        self.setting.wires.jump(at + 1, ns);
        self.members[at].jumped_ns += ns;
    }

    /// Moves the clocks by which a member times leases, forwards or backwards.
    pub(super) fn jump_clocks(&mut self, hit: Hit) -> Option<()> {
        let clocks = self.setting.wires.clocks(hit.at + 1);
        let ns = (hit.draw % (2 * JUMP_NS_MAX)) as i64 - JUMP_NS_MAX as i64;
        // A clock cannot go below zero.
        clocks.raw.0.checked_add_signed(ns)?;
        self.jump(hit.at, ns);
        Some(())
    }
}
