//! What a tile does between turns without work.
//!
//! A tile that may park keeps polling for a while, because a wake-up costs tens of microseconds,
//! and then sleeps until its next timer. If its CPU is contended it sleeps at once: a thread that
//! yields waits out the other threads' whole time slices, while a thread that is woken does not. It
//! also sleeps at once under a flood, where one wake-up serves many orders, and the shadow needs
//! the CPU.
//!
//! Limits: [`SLEEP_NS_MAX`], [`POLLED_SLEEP_NS`], [`NAP`].
//! Not here: what wakes a tile (gavel-io, thread_wakeup.rs).

use super::agent_schedule::Turn;
use gavel_config::Idle;
use gavel_io::thread_wakeup::Sleeper;
use gavel_types::Nanos;
use std::thread;
use std::time::Duration;

/// Longest sleep of a tile that I/O readiness can wake. The watchdog counts its turns.
const SLEEP_NS_MAX: u64 = 20_000_000;
/// The same while an agent polls for something that wakes no tile, such as room in a socket.
const POLLED_SLEEP_NS: u64 = 500_000;
/// Turns that follow each other while agents run without work, as for heartbeats and their answers.
const TURNS_BEFORE_SLEEP: u8 = 4;
/// Sleep time when there are several tiles. Rings wake no thread, so an order may wait this long.
const NAP: Duration = Duration::from_micros(50);
/// How long a tile polls after its last work.
const POLL_NS: u64 = 5_000_000;
/// A yield that lasts this long means that the CPU is contended: another thread used a whole time
/// slice.
const CONTENDED_NS: u64 = 1_500_000;
/// How long a tile refrains from polling after it has detected contention.
const CONTENTION_LASTS_NS: u64 = 50_000_000;
/// The work of one turn that counts as a flood: that of about a hundred orders.
const FLOOD_WORK: usize = 400;
/// How long a tile refrains from polling after such a turn.
const FLOOD_LASTS_NS: u64 = 2_000_000;

pub(crate) struct Idler {
    kind: Idle,
    sleeper: Option<Sleeper>,
    nap: Duration,
    poll_ns: u64,
    /// The turns in a row that have run an agent, which had no work.
    polls: u8,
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
            nap: NAP,
            poll_ns: POLL_NS,
            polls: 0,
            worked_at: Nanos(0),
            yielded_at: None,
            polls_from: Nanos(0),
        }
    }

    /// Saves CPU time at the cost of latency, if this build is not for measuring anyway.
    pub(crate) fn fitted_to_build(self) -> Self {
        if cfg!(debug_assertions) { self.without_polling() } else { self }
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

    /// Called after every turn, which began at `now`: spins, yields or sleeps if there was no work.
    #[inline(always)]
    pub(super) fn after_turn(&mut self, turn: Turn, now: Nanos) {
        match self.kind {
            Idle::Park => self.park(turn, now),
            _ if turn.work > 0 || turn.timer_at <= now => {}
            Idle::Spin => std::hint::spin_loop(),
            Idle::Yield => thread::yield_now(),
        }
    }

    #[inline(never)]
    fn park(&mut self, turn: Turn, now: Nanos) {
        match (self.next_step(turn, now), &mut self.sleeper) {
            (Step::Turn, _) => {}
            (Step::Yield, _) => thread::yield_now(),
            (Step::Sleep { ns }, Some(sleeper)) => _ = sleeper.sleep(Duration::from_nanos(ns)),
            (Step::Sleep { .. }, None) => thread::park_timeout(self.nap),
        }
    }

    fn next_step(&mut self, turn: Turn, now: Nanos) -> Step {
        if self.yielded_at.take().is_some_and(|at| now.since(at) > CONTENDED_NS) {
            self.polls_from = Nanos(now.0 + CONTENTION_LASTS_NS);
        }
        if turn.work >= FLOOD_WORK && self.sleeper.is_some() {
            self.polls_from = self.polls_from.max(Nanos(now.0 + FLOOD_LASTS_NS));
        }
        let polls = std::mem::take(&mut self.polls);
        if turn.work > 0 {
            self.worked_at = now;
            return Step::Turn;
        }
        if turn.timer_at <= now {
            return Step::Turn;
        }
        // An agent that has run may have left input for an earlier one, or have set a timer.
        if turn.has_run && polls < TURNS_BEFORE_SLEEP {
            self.polls = polls + 1;
            return Step::Turn;
        }
        if now.since(self.worked_at) < self.poll_ns && now >= self.polls_from {
            self.yielded_at = Some(now);
            return Step::Yield;
        }
        let ns_max = if turn.has_run { POLLED_SLEEP_NS } else { SLEEP_NS_MAX };
        Step::Sleep { ns: turn.timer_at.since(now).min(ns_max) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Turn,
    Yield,
    Sleep { ns: u64 },
}

#[cfg(test)]
mod tests {
    use super::Step::{Sleep, Yield};
    use super::*;
    use gavel_contract::NEVER;

    const MS: u64 = 1_000_000;
    const AGAIN: Step = Step::Turn;
    const LONG_SLEEP: Step = Sleep { ns: SLEEP_NS_MAX };

    /// The steps after turns of (work, millisecond).
    fn steps<const N: usize>(sleeper: Option<Sleeper>, turns: [(usize, u64); N]) -> [Step; N] {
        let mut idler = Idler::new(Idle::Park, sleeper);
        turns.map(|(work, ms)| {
            idler.next_step(Turn { work, has_run: work > 0, timer_at: NEVER }, Nanos(ms * MS))
        })
    }

    #[test]
    fn a_tile_polls_after_work_and_then_sleeps() {
        let turns = [(1, 10), (0, 13), (0, 14), (0, 15), (1, 16), (0, 16)];
        assert_eq!(steps(None, turns), [AGAIN, Yield, Yield, LONG_SLEEP, AGAIN, Yield]);
    }

    #[test]
    fn under_a_flood_a_tile_sleeps_at_once_if_its_ports_can_wake_it() {
        let turns = [(FLOOD_WORK, 10), (0, 10), (0, 11), (1, 12), (0, 12)];
        assert_eq!(steps(None, turns), [AGAIN, Yield, Yield, AGAIN, Yield]);
        let sleeper = Sleeper::new(&[]).unwrap();
        assert_eq!(steps(Some(sleeper), turns), [AGAIN, LONG_SLEEP, LONG_SLEEP, AGAIN, Yield]);
    }

    #[test]
    fn a_tile_that_lost_a_time_slice_sleeps_at_once_for_a_while() {
        let turns = [(1, 10), (0, 10), (1, 14), (0, 14), (1, 70), (0, 70)];
        assert_eq!(steps(None, turns), [AGAIN, Yield, AGAIN, LONG_SLEEP, AGAIN, Yield]);
    }

    #[test]
    fn a_tile_sleeps_until_its_next_timer_and_only_briefly_while_an_agent_polls() {
        let mut idler = Idler::new(Idle::Park, None);
        let mut step = |has_run, timer_ms: u64| {
            idler.next_step(
                Turn { work: 0, has_run, timer_at: Nanos(timer_ms * MS) },
                Nanos(50 * MS),
            )
        };
        assert_eq!(step(false, 57), Sleep { ns: 7 * MS });
        assert_eq!(step(true, 50), AGAIN);
        assert!((0..TURNS_BEFORE_SLEEP).all(|_| step(true, 57) == AGAIN));
        assert_eq!(step(true, 57), Sleep { ns: POLLED_SLEEP_NS });
    }
}
