//! Keeps a forward step of a member's clock out of the log until the cluster has judged it.
//!
//! Time stamps never fall, so one stamp from a clock that jumped by a day would expire orders and
//! close markets for good. A leader needs a few pings to learn that its clock is the wrong one.
//!
//! Inputs -> outputs: both clocks -> UTC, as if it had not stepped in the last moments.
//! Limits: [`HOLD_HEARTBEATS`].
//! Not here: comparing the members' clocks (gavel-replication).
//! Source: SAFETY 21.

use gavel_contract::{ClusterTiming, Now};
use gavel_types::Nanos;

/// Heartbeats after which a step is accepted.
const HOLD_HEARTBEATS: u64 = 500;

#[derive(Debug, Default)]
pub(super) struct StepGuard {
    /// Largest step that is accepted at once; 0 for any.
    step_max_ns: u64,
    hold_ns: u64,
    accepted: Option<Now>,
    /// The first reading after the newest step that is held back. Each step gets a whole hold.
    held: Option<Now>,
}

impl StepGuard {
    pub(super) fn new(timing: &ClusterTiming) -> Self {
        let hold_ns = HOLD_HEARTBEATS * timing.heartbeat_ns;
        Self { step_max_ns: timing.clock_offset_max_ns, hold_ns, accepted: None, held: None }
    }

    #[inline]
    pub(super) fn utc(&mut self, now: Now) -> Nanos {
        let expected = |before: Now| before.utc.0 + now.mono.since(before.mono);
        let has_stepped = |before: &Now| now.utc.0 > expected(*before) + self.step_max_ns;
        if let Some(before) = self.accepted.filter(|it| self.step_max_ns > 0 && has_stepped(it)) {
            let held = self.held.filter(|it| !has_stepped(it)).unwrap_or(now);
            if now.mono.since(held.mono) < self.hold_ns {
                self.held = Some(held);
                return Nanos(expected(before));
            }
        }
        (self.accepted, self.held) = (Some(now), None);
        now.utc
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_step_counts_only_once_it_has_lasted() {
        let mut guard = StepGuard { step_max_ns: 5, hold_ns: 100, accepted: None, held: None };
        let readings = [
            (0, 70, 70),
            (10, 85, 85),
            (20, 900, 95),
            (30, 105, 105),
            (129, 990, 204),
            // A second step, just before the first would count.
            (228, 5_000, 303),
            (327, 5_099, 402),
            (328, 5_100, 5_100),
        ];
        for (mono, utc, taken) in readings {
            assert_eq!(guard.utc(Now { mono: Nanos(mono), utc: Nanos(utc) }), Nanos(taken));
        }
    }
}
