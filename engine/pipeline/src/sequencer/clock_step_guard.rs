//! Keeps a forward step of the clock out of the log until it has lasted.
//!
//! Time stamps never fall, so one stamp from a clock that jumped by a day would expire orders and
//! close markets for good. The monotone clock says how much time can have passed. A cluster's
//! leader also needs the delay to learn from pings that its clock is the wrong one.
//!
//! Inputs -> outputs: both clocks -> UTC without any recent forward step.
//! Invariants: the result is never ahead of the clock. A clock that was set back for a moment is
//! followed at once when it returns.
//! Limits: [`STEP_MAX_NS`], [`HOLD_NS`].
//! Not here: comparing the members' clocks (gavel-replication).
//! Source: SAFETY 21.

use gavel_contract::{ClusterTiming, Now};
use gavel_types::Nanos;

/// Largest step that is followed at once.
const STEP_MAX_NS: u64 = 500_000_000;
/// How long a larger step must last.
const HOLD_NS: u64 = 10_000_000_000;
/// In a cluster, a large step must also last this many heartbeat intervals.
const HOLD_HEARTBEATS: u64 = 500;

/// Decides which UTC the log's time follows.
#[derive(Clone, Debug)]
pub struct StepGuard {
    step_max_ns: u64,
    hold_ns: u64,
    accepted: Option<Now>,
    /// The first reading after the latest step that is held back. Each new step restarts the hold.
    held: Option<Now>,
}

impl Default for StepGuard {
    fn default() -> Self {
        Self { step_max_ns: STEP_MAX_NS, hold_ns: HOLD_NS, accepted: None, held: None }
    }
}

impl StepGuard {
    /// The guard of a cluster's member.
    pub(super) fn new(timing: &ClusterTiming) -> Self {
        let step_max_ns = match timing.clock_offset_max_ns {
            0 => STEP_MAX_NS,
            bound_ns => bound_ns.min(STEP_MAX_NS),
        };
        let hold_ns = HOLD_NS.max(HOLD_HEARTBEATS * timing.heartbeat_ns);
        Self { step_max_ns, hold_ns, ..Self::default() }
    }

    /// Accepts this reading as correct. Later steps are measured against it.
    pub fn trust(&mut self, now: Now) {
        self.accepted = Some(now);
        self.held = None;
    }

    /// True while a step is held back.
    pub(super) fn is_holding(&self) -> bool {
        self.held.is_some()
    }

    /// The largest step that is followed at once.
    pub(super) fn step_max_ns(&self) -> u64 {
        self.step_max_ns
    }

    /// The clock's UTC, minus a forward step that has not lasted long enough yet.
    #[inline]
    pub fn utc(&mut self, now: Now) -> Nanos {
        let expected = |before: Now| before.utc.0 + now.mono.since(before.mono);
        let has_stepped = |before: &Now| now.utc.0.abs_diff(expected(*before)) > self.step_max_ns;
        if let Some(before) = self.accepted.filter(has_stepped) {
            let held = self.held.filter(|it| !has_stepped(it)).unwrap_or(now);
            if now.mono.since(held.mono) < self.hold_ns {
                self.held = Some(held);
                return Nanos(expected(before)).min(now.utc);
            }
        }
        self.trust(now);
        now.utc
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each reading is (monotone time, the clock's UTC, the expected result).
    fn check(readings: &[(u64, u64, u64)]) {
        let mut guard = StepGuard { step_max_ns: 5, hold_ns: 100, ..StepGuard::default() };
        for &(mono, utc, taken) in readings {
            assert_eq!(guard.utc(Now { mono: Nanos(mono), utc: Nanos(utc) }), Nanos(taken));
        }
    }

    #[test]
    fn a_large_step_counts_only_once_it_has_lasted() {
        check(&[
            (0, 70, 70),
            (10, 85, 85),
            (20, 900, 95),
            (30, 105, 105),
            (129, 990, 204),
            // A second step, just before the first would be accepted.
            (228, 5_000, 303),
            (327, 5_099, 402),
            (328, 5_100, 5_100),
        ]);
    }

    #[test]
    fn the_return_of_a_clock_that_was_set_back_for_a_moment_is_no_step() {
        check(&[(0, 900, 900), (10, 70, 70), (20, 920, 920)]);
        check(&[(0, 900, 900), (10, 70, 70), (110, 170, 170), (120, 1_020, 180)]);
    }
}
