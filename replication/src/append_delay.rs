//! Under the rule `local`, lets a report leave before its record is sent to the standbys.
//!
//! Sending to two standbys takes longer than all else that one thread does for an order, and under
//! `local` no report needs it. So appends wait for one duty cycle, in which the journal starts its
//! write. They wait for another if that has released reports, which egress then sends first. A
//! write to a disk lasts longer, so the sends still overlap it.
//!
//! Invariants: an append waits for [`CYCLES_MAX`] at most. The rule's bounds count a record from
//! when the replicator takes it, whether it was sent or not (SAFETY 7).
//! Not here: the bounds (release.rs).

use crate::replicator::Replicator;
use gavel_contract::{AckRule, CopyRule, Peers, TailArchive, VoteStore};

const CYCLES_MAX: u8 = 2;
/// With more uncommitted records nothing waits: the standbys' progress then matters more.
const UNCOMMITTED_MAX: u64 = 32;

#[derive(Debug, Default)]
pub(crate) struct AppendDelay {
    /// The sequencer has stamped records in this duty cycle.
    pub(crate) has_new_records: bool,
    /// `release` has risen in this duty cycle.
    pub(crate) has_released: bool,
    /// How many duty cycles in a row, including this one, have sent no append.
    cycles: u8,
    pub(crate) is_waiting: bool,
}

impl AppendDelay {
    /// True if this duty cycle gives appends a reason to wait.
    fn has_reason(&self) -> bool {
        (self.has_released || self.has_new_records && self.cycles == 0) && self.cycles < CYCLES_MAX
    }

    /// Ends a duty cycle. Returns true if appends wait, so that the next cycle must follow at once.
    #[inline]
    pub(crate) fn end_cycle(&mut self) -> bool {
        let ended = core::mem::take(self);
        if ended.is_waiting {
            core::hint::cold_path();
            self.cycles = ended.cycles + 1;
        }
        ended.is_waiting
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Decides whether appends are to wait now.
    #[inline(always)]
    pub(crate) fn delay_appends(&mut self) {
        self.append_delay.is_waiting = self.rules.now().rule == CopyRule::LOCAL
            && self.append_delay.has_reason()
            && self.leads.is_some()
            && self.promise_now() == AckRule::Local
            && !self.exposure.is_fallen()
            && self.raft.log().last().index.0 <= self.raft.commit().0 + UNCOMMITTED_MAX;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether appends wait, in duty cycles of (new records, released reports).
    fn waits<const N: usize>(cycles: [(bool, bool); N]) -> [bool; N] {
        let mut delay = AppendDelay::default();
        cycles.map(|cycle| {
            (delay.has_new_records, delay.has_released) = cycle;
            delay.is_waiting = delay.has_reason();
            delay.end_cycle()
        })
    }

    #[test]
    fn appends_wait_for_a_report_only_if_its_write_is_done_at_once() {
        assert_eq!(waits([(true, false), (false, true), (false, false)]), [true, true, false]);
        assert_eq!(waits([(true, false), (false, false)]), [true, false]);
    }

    #[test]
    fn a_steady_flow_cannot_hold_appends_back() {
        assert_eq!(waits([(true, false); 4]), [true, false, true, false]);
        assert_eq!(waits([(true, true); 6]), [true, true, false, true, true, false]);
    }
}
