//! The leader's lease clock. It goes on from the last logged value, and stands still between
//! leaders and while the service is stalled, because no renewal can be taken then.
//!
//! Invariants: it never runs faster than the monotonic clock, so no lease ends early.

/// Most time that counts between two polls (ms). An idle service polls more often than this.
const STEP_MS_MAX: u64 = 50;

#[derive(Clone, Copy)]
pub(super) struct LeaseClock {
    pub(super) clock_ms: u64,
    pub(super) polled_ms: u64,
}

impl LeaseClock {
    pub(super) fn advance(&mut self, now_ms: u64) -> u64 {
        self.clock_ms += now_ms.saturating_sub(self.polled_ms).min(STEP_MS_MAX);
        self.polled_ms = self.polled_ms.max(now_ms);
        self.clock_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_of_the_leader_does_not_use_up_leases() {
        let mut clock = LeaseClock { clock_ms: 100, polled_ms: 7_000 };
        let read = [7_010, 7_009, 7_020, 9_000, 9_001].map(|now_ms| clock.advance(now_ms));
        assert_eq!(read, [110, 110, 120, 170, 171]);
    }
}
