//! Schedules probes of other nodes while an answer is overdue.
//!
//! ```text
//! owes an answer |<-- QUIET -->| ask | pause | ask |  pause  | ask |   pause   | ...
//! ```
//!
//! Invariants: the pause between probes grows with the silence, so a long silence costs few probes.
//! Limits: [`PAUSE_MAX`] between two probes.
//! Not here: choosing a node (route.rs), probing it (client/elsewhere.rs).

use std::time::{Duration, Instant};

/// The silence before the first probe. A working engine answers far sooner, even with a slow disk.
pub(crate) const QUIET: Duration = Duration::from_millis(30);

/// The pause between probes is the length of the silence divided by this. That is shorter than the
/// time that a new leader waits before it answers clients.
const SILENCE_PART: u32 = 8;

const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// The probe schedule while the serving node owes an answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Silence {
    since: Instant,
    /// When the next probe is due.
    due: Instant,
}

impl Silence {
    /// Starts timing a silence that begins at `now`.
    pub(crate) fn new(now: Instant) -> Self {
        Self { since: now, due: now + QUIET }
    }

    /// The time until the next probe is due.
    pub(crate) fn patience(&self, now: Instant) -> Duration {
        self.due.saturating_duration_since(now)
    }

    /// Schedules the next probe, after one that found no new leader.
    pub(crate) fn go_on(&mut self, now: Instant) {
        let pause = (now - self.since) / SILENCE_PART;
        self.due = now + pause.clamp(PAUSE_MIN, PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probes_start_soon_and_then_become_less_frequent() {
        let start = Instant::now();
        let mut silence = Silence::new(start);
        let mut now = start;
        let mut asked = Vec::new();
        while now < start + Duration::from_secs(60) {
            now += silence.patience(now);
            assert_eq!(silence.patience(now), Duration::ZERO);
            asked.push(now - start);
            silence.go_on(now);
        }
        assert_eq!(asked[0], QUIET);
        let within = |ms| asked.iter().filter(|at| **at <= Duration::from_millis(ms)).count();
        assert!((8..20).contains(&within(150)), "an election is noticed: {asked:?}");
        assert!(within(60_000) < 110, "{} questions in a minute", within(60_000));
    }
}
