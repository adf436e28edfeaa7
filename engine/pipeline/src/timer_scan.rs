//! Visits a table of timers, and only once the earliest may be due.
//!
//! Traffic postpones a connection's timer without telling anybody, so an order pays nothing for it.
//! A scan finds the new earliest time. Its owner may spread it over several duty cycles.
//!
//! Invariants: a timer that was [noted](TimerScan::note) is visited at its time, or at most
//! [`PAUSE_NS_PER_SLOT`] for each slot later.
//! Not here: the timers, and what happens when one expires.

use gavel_contract::NEVER;
use gavel_types::Nanos;

/// Scans begin at least this far apart for each slot (ns), so their share of a CPU is bounded.
const PAUSE_NS_PER_SLOT: u64 = 5_000;

#[derive(Debug)]
pub(crate) struct TimerScan {
    /// The next slot of the scan that is under way; 0 if none is.
    cursor: usize,
    /// The earliest time that was noted since the last scan began.
    earliest: Nanos,
    paused_until: Nanos,
    due_at: Nanos,
}

impl TimerScan {
    pub(crate) fn new() -> Self {
        Self { cursor: 0, earliest: NEVER, paused_until: Nanos(0), due_at: NEVER }
    }

    /// When [`TimerScan::next`] has a slot to give (monotone).
    #[inline]
    pub(crate) fn due_at(&self) -> Nanos {
        self.due_at
    }

    /// Notes a timer: one that is set or brought forward, or that of a slot that is visited.
    #[inline]
    pub(crate) fn note(&mut self, expires_at: Nanos) {
        self.earliest = self.earliest.min(expires_at);
        self.due_at = self.due_at.min(expires_at.max(self.paused_until));
    }

    /// The next slot to visit in a table of `slots`, which may only grow.
    #[inline]
    pub(crate) fn next(&mut self, slots: usize, now: Nanos) -> Option<usize> {
        if now < self.due_at {
            return None;
        }
        if self.cursor == 0 {
            self.earliest = NEVER;
            self.paused_until = Nanos(now.0 + slots.max(1) as u64 * PAUSE_NS_PER_SLOT);
        }
        let slot = self.cursor;
        self.cursor += 1;
        if self.cursor >= slots {
            self.cursor = 0;
            self.due_at = self.earliest.max(self.paused_until);
        }
        (slot < slots).then_some(slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;
    use gavel_types::Random;

    #[test]
    fn every_timer_is_visited_in_time_and_none_is_visited_while_all_are_ahead() {
        const STEP_NS: u64 = 1_000;
        for seed in 0..50 {
            let mut random = Random::new(seed);
            let mut timers: Vec<_> = (0..1 + random.index(20)).map(|_| NEVER).collect();
            let slack_ns = timers.len() as u64 * (PAUSE_NS_PER_SLOT + 2 * STEP_NS);
            let mut scan = TimerScan::new();
            for now in (1..5_000).map(|step| Nanos(step * STEP_NS)) {
                if now.0 < 3_000_000 && random.one_in(50) {
                    let slot = random.index(timers.len());
                    timers[slot] = Nanos(now.0 + random.below(500_000));
                    scan.note(timers[slot]);
                }
                if let Some(slot) = scan.next(timers.len(), now) {
                    if timers[slot] <= now {
                        timers[slot] = NEVER;
                    }
                    scan.note(timers[slot]);
                }
                assert!(timers.iter().all(|timer| now.since(*timer) <= slack_ns), "seed {seed}");
            }
            assert_eq!(scan.due_at(), NEVER, "seed {seed}");
        }
    }
}
