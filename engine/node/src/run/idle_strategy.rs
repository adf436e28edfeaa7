//! What a tile does between rounds without work.
//!
//! A tile that may park keeps polling for a while, because a wake-up costs tens of microseconds,
//! and then sleeps. If its CPU is contended it sleeps at once: a thread that yields waits out the
//! other threads' whole time slices, while a thread that is woken does not. It also sleeps at once
//! under a flood, where one wake-up serves many orders, and the shadow needs the CPU.
//!
//! Limits: [`SLEEP`], [`NAP`].
//! Not here: what wakes a tile (gavel-io, thread_wakeup.rs).

use gavel_config::Idle;
use gavel_io::thread_wakeup::Sleeper;
use gavel_types::Nanos;
use std::thread;
use std::time::Duration;

/// Longest sleep of a tile that I/O readiness can wake. This is the resolution of its agents'
/// timers.
const SLEEP: Duration = Duration::from_micros(500);
/// The same in a build without optimisation, whose idle rounds would take a quarter of a CPU.
const DEBUG_SLEEP: Duration = Duration::from_millis(2);
/// Sleep time when there are several tiles. Rings wake no thread, so an order may wait this long.
const NAP: Duration = Duration::from_micros(50);
/// How long a tile polls after its last work.
const POLL_NS: u64 = 5_000_000;
/// A yield that lasts this long means that the CPU is contended: another thread used a whole time
/// slice.
const CONTENDED_NS: u64 = 1_500_000;
/// How long a tile refrains from polling after it has detected contention.
const CONTENTION_LASTS_NS: u64 = 50_000_000;
/// The work of one round that counts as a flood: that of about a hundred orders.
const FLOOD_WORK: usize = 400;
/// How long a tile refrains from polling after such a round.
const FLOOD_LASTS_NS: u64 = 2_000_000;
/// Idle rounds before a sleep. One is not enough: an agent may leave work for an agent earlier in
/// the round.
const ROUNDS_BEFORE_SLEEP: u32 = 2;

pub(crate) struct Idler {
    kind: Idle,
    sleeper: Option<Sleeper>,
    sleep: Duration,
    nap: Duration,
    poll_ns: u64,
    rounds: u32,
    worked_at: Nanos,
    yielded_at: Option<Nanos>,
    polls_from: Nanos,
}

impl Idler {
    /// `sleeper` is for a tile that runs every hot agent.
    pub(crate) fn new(kind: Idle, sleeper: Option<Sleeper>) -> Self {
        Self {
            kind,
            sleeper,
            sleep: SLEEP,
            nap: NAP,
            poll_ns: POLL_NS,
            rounds: 0,
            worked_at: Nanos(0),
            yielded_at: None,
            polls_from: Nanos(0),
        }
    }

    /// Saves CPU time at the cost of latency, if this build is not for measuring anyway.
    pub(crate) fn fitted_to_build(self) -> Self {
        if cfg!(debug_assertions) {
            return Self { sleep: DEBUG_SLEEP, ..self.without_polling() };
        }
        self
    }

    /// Disables polling, for a tile whose work comes from another thread that polling would starve
    /// of CPU time.
    pub(crate) fn without_polling(self) -> Self {
        Self { poll_ns: 0, ..self }
    }

    /// For a tile that another thread unparks when there is work. It sleeps for `nap` at most.
    pub(crate) fn until_unparked(nap: Duration) -> Self {
        Self { nap, ..Self::new(Idle::Park, None).without_polling() }
    }

    /// Called after every round, which began at `now`: spins, yields or sleeps if there was no
    /// work.
    #[inline]
    pub(crate) fn after_round(&mut self, work: usize, now: Nanos) {
        match self.kind {
            Idle::Park => self.park(work, now),
            _ if work > 0 => {}
            Idle::Spin => std::hint::spin_loop(),
            Idle::Yield => thread::yield_now(),
        }
    }

    fn park(&mut self, work: usize, now: Nanos) {
        match (self.next_step(work, now), &mut self.sleeper) {
            (Step::Round, _) => {}
            (Step::Yield, _) => thread::yield_now(),
            (Step::Sleep, Some(sleeper)) => _ = sleeper.sleep(self.sleep),
            (Step::Sleep, None) => thread::park_timeout(self.nap),
        }
    }

    fn next_step(&mut self, work: usize, now: Nanos) -> Step {
        if self.yielded_at.take().is_some_and(|at| now.since(at) > CONTENDED_NS) {
            self.polls_from = Nanos(now.0 + CONTENTION_LASTS_NS);
        }
        if work >= FLOOD_WORK && self.sleeper.is_some() {
            self.polls_from = self.polls_from.max(Nanos(now.0 + FLOOD_LASTS_NS));
        }
        if work > 0 {
            self.rounds = 0;
            self.worked_at = now;
            return Step::Round;
        }
        if now.since(self.worked_at) < self.poll_ns && now >= self.polls_from {
            self.yielded_at = Some(now);
            return Step::Yield;
        }
        self.rounds = (self.rounds + 1) % ROUNDS_BEFORE_SLEEP;
        if self.rounds == 0 { Step::Sleep } else { Step::Round }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Round,
    Yield,
    Sleep,
}

#[cfg(test)]
mod tests {
    use super::Step::{Round, Sleep, Yield};
    use super::*;

    /// The steps after rounds of (work, millisecond).
    fn steps<const N: usize>(rounds: [(usize, u64); N]) -> [Step; N] {
        let mut idler = Idler::new(Idle::Park, None);
        rounds.map(|(work, ms)| idler.next_step(work, Nanos(ms * 1_000_000)))
    }

    #[test]
    fn a_tile_polls_after_work_and_then_sleeps() {
        let rounds = [(1, 10), (0, 13), (0, 14), (0, 15), (0, 15), (1, 16), (0, 16)];
        assert_eq!(steps(rounds), [Round, Yield, Yield, Round, Sleep, Round, Yield]);
    }

    #[test]
    fn under_a_flood_a_tile_sleeps_at_once_if_its_ports_can_wake_it() {
        let rounds = [(FLOOD_WORK, 10), (0, 10), (0, 11), (1, 12), (0, 12)];
        assert_eq!(steps(rounds), [Round, Yield, Yield, Round, Yield]);
        let mut idler = Idler::new(Idle::Park, Some(Sleeper::new(&[]).unwrap()));
        let steps = rounds.map(|(work, ms)| idler.next_step(work, Nanos(ms * 1_000_000)));
        assert_eq!(steps, [Round, Round, Sleep, Round, Yield]);
    }

    #[test]
    fn a_tile_that_lost_a_time_slice_sleeps_at_once_for_a_while() {
        let rounds = [(1, 10), (0, 10), (1, 14), (0, 14), (0, 14), (1, 70), (0, 70)];
        assert_eq!(steps(rounds), [Round, Yield, Round, Round, Sleep, Round, Yield]);
    }
}
