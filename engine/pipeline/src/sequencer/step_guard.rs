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
}

impl StepGuard {
    pub(super) fn new(timing: &ClusterTiming) -> Self {
        let hold_ns = HOLD_HEARTBEATS * timing.heartbeat_ns;
        Self { step_max_ns: timing.clock_offset_max_ns, hold_ns, accepted: None }
    }

    #[inline]
    pub(super) fn utc(&mut self, now: Now) -> Nanos {
        if let Some(before) = self.accepted.filter(|_| self.step_max_ns > 0) {
            let passed_ns = now.mono.since(before.mono);
            let expected = before.utc.0 + passed_ns;
            if now.utc.0 > expected + self.step_max_ns && passed_ns < self.hold_ns {
                return Nanos(expected);
            }
        }
        self.accepted = Some(now);
        now.utc
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_step_counts_only_once_it_has_lasted() {
        let mut guard = StepGuard { step_max_ns: 5, hold_ns: 100, accepted: None };
        let readings = [
            (0, 70, 70),
            (10, 85, 85),
            (20, 900, 95),
            (30, 105, 105),
            (129, 990, 204),
            (130, 991, 991),
        ];
        for (mono, utc, taken) in readings {
            assert_eq!(guard.utc(Now { mono: Nanos(mono), utc: Nanos(utc) }), Nanos(taken));
        }
    }
}
