//! Probes the shadow. Each of its duty cycles and each call on a snapshot or a store is progress.

use super::checks_in;
use crate::observe::health_issues::Diagnosis;
use gavel_contract::{Agent, Now};
use gavel_io::thread_progress::{ThreadProgress, count_step};
use gavel_replication::StallCounter;
use std::sync::Arc;
use std::time::Duration;

/// How long the shadow may be blocked without progress.
const BLOCKED_CHECKS_MAX: u64 = checks_in(Duration::from_secs(5));
/// How long it may compute, or wait for a CPU. The digest of a large state is a single step.
const BUSY_CHECKS_MAX: u64 = checks_in(Duration::from_secs(120));

/// The shadow, whose thread shows its progress to the node's diagnosis.
pub(crate) struct WatchedShadow<A>(pub(crate) A, pub(crate) Arc<Diagnosis>);

impl<A: Agent> Agent for WatchedShadow<A> {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        self.1.shadow_thread.get_or_init(ThreadProgress::of_current);
        count_step();
        self.0.duty_cycle(now)
    }
}

#[derive(Default)]
pub(super) struct ShadowProbe {
    stall: StallCounter,
    /// The checks since the last progress that found the thread blocked.
    blocked_checks: u64,
}

impl ShadowProbe {
    pub(super) fn hangs(&mut self, steps: u64, is_blocked: impl Fn() -> bool) -> bool {
        let checks = self.stall.check(steps, true);
        match checks {
            0 => self.blocked_checks = 0,
            _ => self.blocked_checks += u64::from(is_blocked()),
        }
        self.blocked_checks >= BLOCKED_CHECKS_MAX || checks >= BUSY_CHECKS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_shadow_does_not_hang_and_one_without_a_cpu_gets_more_time() {
        let first_alarm = |checks_per_step: u64, is_blocked| {
            let mut probe = ShadowProbe::default();
            (1..10_000).find(|check| probe.hangs(check / checks_per_step, || is_blocked))
        };
        assert_eq!(first_alarm(BLOCKED_CHECKS_MAX - 1, true), None);
        assert_eq!(first_alarm(u64::MAX, true), Some(BLOCKED_CHECKS_MAX));
        assert_eq!(first_alarm(u64::MAX, false), Some(BUSY_CHECKS_MAX));
    }
}
