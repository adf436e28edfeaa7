//! Faults that are timed to hit a handover, an election or a change of members. Each step is an
//! ordinary fault, but random timing would rarely put the steps together.

use super::fault_schedule::{Hit, Timed};
use super::world::{MS, World};
use gavel_replication::ControlRequest;

/// How long [`Timed::Isolate`] cuts a member off.
pub(super) const ISOLATION_NS: u64 = 700 * MS;

impl World {
    /// Schedules an event within the next two milliseconds.
    fn soon(&mut self, draw: u64, timed: Timed) {
        self.agenda.push((self.time() + (draw >> 40) % (2 * MS), timed));
    }

    /// Crashes a member several times in a row, while its messages are delayed.
    pub(super) fn flap(&mut self, hit: Hit) -> Option<()> {
        let mut time = self.time();
        for crash in 0..3 + hit.draw % 5 {
            self.agenda.push((time, Timed::End(hit.at)));
            time += 150 * MS + (hit.draw >> (4 * crash)) % (350 * MS);
        }
        self.setting.wires.set_lossy(hit.at + 1, time);
        Some(())
    }

    /// Isolates the primary in the middle of a handover.
    pub(super) fn cut_transfer(&mut self, hit: Hit) -> Option<()> {
        let (primary, _) = self.primary()?;
        self.soon(hit.draw, Timed::Isolate(primary));
        self.ask(primary, ControlRequest::Transfer(None))
    }

    /// Crashes the primary in the middle of a change of members.
    pub(super) fn lose_change(&mut self, hit: Hit) -> Option<()> {
        let (primary, _) = self.primary()?;
        self.change_members(hit)?;
        self.soon(hit.draw, Timed::End(primary));
        Some(())
    }

    /// Resets the primary's connections to provoke an election, and crashes the winner.
    pub(super) fn usurp(&mut self, hit: Hit) -> Option<()> {
        let (at, _) = self.primary()?;
        self.next_leader_fault = Some(Timed::End);
        self.reset_links(Hit { at, ..hit })
    }

    /// Crashes the primary, hides the election from another member, and then isolates the winner.
    pub(super) fn interregnum(&mut self, hit: Hit) -> Option<()> {
        let (primary, _) = self.primary()?;
        self.end(primary, 10 * MS);
        self.soon(0, Timed::Isolate(hit.other));
        self.next_leader_fault = Some(Timed::Isolate);
        Some(())
    }

    /// Stalls two members' disks, and crashes one before the records that it received are durable.
    pub(super) fn crash_unsynced(&mut self, hit: Hit) -> Option<()> {
        self.stall_disk(hit)?;
        self.agenda.push((self.time() + hit.draw % (200 * MS), Timed::End(hit.other)));
        self.stall_disk(Hit { at: hit.other, ..hit });
        Some(())
    }

    /// Schedules `next_leader_fault`, if it is set, against member `at`, which was just elected.
    pub(super) fn on_elected(&mut self, at: usize) {
        if let Some(fault) = self.next_leader_fault.take().filter(|_| self.is_storm) {
            let draw = self.random.word();
            self.soon(draw, fault(at));
        }
    }
}
