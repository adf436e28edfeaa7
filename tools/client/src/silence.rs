//! Schedules probes of other nodes while an answer is overdue.
//!
//! ```text
//! owes an answer |<-- QUIET -->| ask | pause | ask |  pause  | ask |   pause   | ...
//! ```
//!
//! Invariants: the pause between probes grows with the silence, so a long silence costs few probes.
//! Limits: [`PAUSE_MAX`] between two questions.
//! Not here: choosing a node (route.rs), probing it (client/elsewhere.rs).

use std::time::{Duration, Instant};

/// An engine that answers orders needs a small part of it, also where its disk is slow.
pub(crate) const QUIET: Duration = Duration::from_millis(30);

/// A pause is this part of the silence. What a new leader may not say yet takes longer.
const SILENCE_PART: u32 = 8;

const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// A node that owes an answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Silence {
    since: Instant,
    /// When another one is asked next.
    due: Instant,
}

impl Silence {
    /// It owes one from now on.
    pub(crate) fn new(now: Instant) -> Self {
        Self { since: now, due: now + QUIET }
    }

    /// How long it takes until another node is to be asked.
    pub(crate) fn patience(&self, now: Instant) -> Duration {
        self.due.saturating_duration_since(now)
    }

    /// Another node was asked, and knew nothing.
    pub(crate) fn go_on(&mut self, now: Instant) {
        let pause = (now - self.since) / SILENCE_PART;
        self.due = now + pause.clamp(PAUSE_MIN, PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_come_soon_and_then_ever_more_seldom() {
        let start = Instant::now();
        let (mut silence, mut now, mut asked) = (Silence::new(start), start, Vec::new());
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
