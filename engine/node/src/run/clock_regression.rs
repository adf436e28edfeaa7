//! Detects that the wall clock was set back. Timestamps never fall, so log time runs at half speed
//! until the clock has caught up, and timers fire late.
//!
//! Inputs -> outputs: the last record's time at start, then clock samples -> the clock's lag.
//! Invariants: the reported lag is set when the clock falls behind, and stays until it catches up.
//! Limits: steps below [`LEAST_NS`] are normal for time daemons and are ignored. Changes between
//! two samples are not seen.
//! Source: SAFETY 21.

use gavel_contract::Now;
use gavel_types::Nanos;
use std::time::Duration;

/// The smallest backward step that is reported (ns).
const LEAST_NS: u64 = 1_000_000_000;

/// Tracks the log's time, and whether the clock is behind it.
#[derive(Debug)]
pub(crate) struct ClockRegression {
    /// The log's time, computed as the sequencer does.
    time: Nanos,
    /// The monotonic time at the last sample.
    mono: Option<Nanos>,
    behind: Option<Duration>,
}

impl ClockRegression {
    /// Begins with the time of the log's last record.
    pub(crate) fn new(last: Nanos) -> Self {
        Self { time: last, mono: None, behind: None }
    }

    /// Takes a clock sample. Until the clock has caught up, returns how far it first fell behind.
    pub(crate) fn poll(&mut self, now: Now) -> Option<Duration> {
        let passed = now.mono.since(self.mono.unwrap_or(now.mono));
        self.mono = Some(now.mono);
        self.time = now.utc.max(Nanos(self.time.0 + passed / 2));
        let behind_ns = self.time.since(now.utc);
        self.behind = match (self.behind, behind_ns) {
            (None, LEAST_NS..) => Some(Duration::from_nanos(behind_ns)),
            (_, 0) => None,
            (behind, _) => behind,
        };
        self.behind
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000_000;

    fn at(mono_s: u64, utc_ns: u64) -> Now {
        Now { mono: Nanos(mono_s * S), utc: Nanos(utc_ns) }
    }

    #[test]
    fn a_clock_that_advances_or_steps_back_slightly_causes_no_warning() {
        let mut watch = ClockRegression::new(Nanos(10 * S));
        for (mono, utc) in [(1, 10 * S), (2, 11 * S), (2, 11 * S - S / 2), (4, 13 * S)] {
            assert_eq!(watch.poll(at(mono, utc)), None, "{utc}");
        }
    }

    #[test]
    fn a_clock_set_back_is_reported_with_its_first_lag_until_it_has_caught_up() {
        let mut watch = ClockRegression::new(Nanos(0));
        assert_eq!(watch.poll(at(1, 100 * S)), None);
        let behind = Some(Duration::from_secs(60));
        assert_eq!(watch.poll(at(1, 40 * S)), behind);
        assert_eq!(watch.poll(at(11, 50 * S)), behind);
        assert_eq!(watch.poll(at(11, 30 * S)), behind, "further back is the same trouble");
        // UTC is back at 100 s, but the log's time has advanced at half speed to 135 s.
        assert_eq!(watch.poll(at(71, 100 * S)), behind);
        assert_eq!(watch.poll(at(141, 170 * S)), None);
        assert_eq!(watch.poll(at(142, 171 * S)), None);
    }

    #[test]
    fn a_log_ahead_of_the_clock_is_reported_at_the_start() {
        let mut watch = ClockRegression::new(Nanos(3_600 * S));
        assert_eq!(watch.poll(at(1, S)), Some(Duration::from_secs(3_599)));
    }
}
