//! Sends the races. A *round* pairs the racing sessions at random, races one pair after the other,
//! and then waits for all answers. Busy sessions send before each race, in long gaps, and during
//! that wait.
//!
//! Invariants: in a round that counts, a racing session sends nothing between its order and the
//! answer. The node's kernel would give both the later timestamp.

use super::report::{LoadReport, Race};
use crate::pause::{Wait, stop_flag};
use crate::progress;
use anyhow::{Result, ensure};
use gavel_types::Random;
use socket2::SockRef;
use std::io;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

/// The wait for a logon, or for the answers of a round.
pub(super) const ANSWER: Wait =
    Wait { within: Duration::from_secs(30), every: Duration::from_micros(50) };
/// The upper ends of the ranges from which gaps are drawn. Each range is equally likely.
pub(super) const GAPS_US: [u64; 10] = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000];
/// A longer round is repeated, because the SDK sends a heartbeat 2.5 s after an order.
const ROUND_MAX: Duration = Duration::from_secs(2);
/// Most consecutive rounds that may take longer than [`ROUND_MAX`].
const SLOW_ROUNDS_MAX: u32 = 10;
/// How many busy sessions have their turn before each race.
const BUSY_TURNS_PER_RACE: usize = 8;
/// Most unanswered orders of a busy session, in an ordinary round and in a burst. A burst leaves
/// more orders waiting than the node takes in one duty cycle, and no session over its quota.
const BUSY_ORDERS_MAX: u64 = 4;
const BURST_ORDERS_MAX: u64 = 48;
/// On average, one of this many rounds is a burst.
const ROUNDS_PER_BURST: u64 = 32;
/// Busy sessions send within a gap while at least this much of it is left.
const BUSY_MARGIN: Duration = Duration::from_micros(150);

/// An established session, binary or FIX.
pub(super) trait Session {
    /// Queues an order that can neither trade nor rest.
    fn submit(&mut self) -> Result<()>;
    /// Sends the queued orders.
    fn flush(&mut self);
    /// Reads answers. Returns true if every order has one.
    fn poll(&mut self) -> Result<bool>;
    /// A number that rises with the place in the log of the order that was answered last.
    fn place(&self) -> u64;
    /// A duplicate of the session's socket.
    fn socket(&self) -> io::Result<OwnedFd>;
}

pub(super) struct Rounds<S> {
    /// In the order of their logons.
    racing: Vec<S>,
    busy: Vec<S>,
    busy_turn: usize,
    busy_orders: u64,
    is_burst: bool,
    random: Random,
    is_interrupted: Arc<AtomicBool>,
}

/// A race whose orders are sent. The sessions are indexes into [`Rounds::racing`].
struct Sent {
    earlier: usize,
    later: usize,
    gap: Duration,
    send_time: Duration,
}

impl<S: Session> Rounds<S> {
    pub(super) fn new(racing: Vec<S>) -> Result<Self> {
        // BBR paces a connection, and so may hold an order back after `send` has returned. Every
        // user may choose Reno, which does not.
        let use_reno = |it: &S| SockRef::from(&it.socket()?).set_tcp_congestion(b"reno");
        if let Err(why) = racing.iter().try_for_each(use_reno) {
            eprintln!("gavel: TCP pacing cannot be turned off, and may reorder the races: {why}");
        }
        Ok(Self {
            racing,
            busy: Vec::new(),
            busy_turn: 0,
            busy_orders: 0,
            is_burst: false,
            random: Random::new(std::process::id().into()),
            is_interrupted: stop_flag()?,
        })
    }

    /// Opens or ends busy sessions until there are `count`, and keeps the others alive meanwhile.
    pub(super) fn resize_busy(&mut self, count: usize, open: impl Fn() -> Result<S>) -> Result<()> {
        while self.busy.len() != count {
            if self.busy.len() < count {
                self.busy.push(open()?);
            } else {
                self.busy.pop();
            }
            self.poll_racing()?;
            self.busy.iter_mut().try_for_each(|it| it.poll().map(drop))?;
        }
        Ok(())
    }

    pub(super) fn run(&mut self, races: u64) -> Result<LoadReport> {
        let mut report = LoadReport::new(self.busy.len());
        let bar = progress::bar(races, "races");
        let began = Instant::now();
        let mut slow_rounds = 0;
        self.busy_orders = 0;
        while report.count.races < races {
            let round_began = Instant::now();
            let round = self.round((races - report.count.races) as usize)?;
            if round_began.elapsed() > ROUND_MAX {
                slow_rounds += 1;
                ensure!(slow_rounds <= SLOW_ROUNDS_MAX, "answers keep taking over {ROUND_MAX:?}");
                continue;
            }
            slow_rounds = 0;
            round.iter().for_each(|race| report.add(race));
            bar.set_position(report.count.races);
        }
        bar.finish_and_clear();
        report.busy_orders_per_s = (self.busy_orders as f64 / began.elapsed().as_secs_f64()) as u64;
        Ok(report)
    }

    fn round(&mut self, races_max: usize) -> Result<Vec<Race>> {
        self.is_burst = self.random.one_in(ROUNDS_PER_BURST);
        let mut free: Vec<_> = (0..self.racing.len()).collect();
        let mut sent = Vec::new();
        while free.len() >= 2 && sent.len() < races_max {
            let pair = [(); 2].map(|()| free.swap_remove(self.random.index(free.len())));
            self.serve_busy(BUSY_TURNS_PER_RACE)?;
            sent.push(self.send(pair)?);
        }
        ANSWER.until("the answers to a race", || {
            self.serve_busy(BUSY_TURNS_PER_RACE)?;
            self.poll_racing()
        })?;
        let judge = |it: &Sent| Race {
            gap: it.gap,
            send_time: it.send_time,
            is_later_session_older: it.later < it.earlier,
            is_overtaken: self.racing[it.later].place() < self.racing[it.earlier].place(),
        };
        Ok(sent.iter().map(judge).collect())
    }

    fn send(&mut self, [earlier, later]: [usize; 2]) -> Result<Sent> {
        let wanted = self.draw_gap();
        self.racing[earlier].submit()?;
        self.racing[later].submit()?;
        let began = Instant::now();
        self.racing[earlier].flush();
        let returned = Instant::now();
        let mut gap = Duration::ZERO;
        while gap < wanted {
            if wanted - gap >= BUSY_MARGIN {
                self.serve_busy(1)?;
            }
            gap = returned.elapsed();
        }
        self.racing[later].flush();
        Ok(Sent { earlier, later, gap, send_time: returned - began })
    }

    /// The first range stands for the smallest gap that the sender can make.
    fn draw_gap(&mut self) -> Duration {
        Duration::from_nanos(match self.random.index(GAPS_US.len()) {
            0 => 0,
            range => self.random.between(GAPS_US[range - 1] * 1_000, GAPS_US[range] * 1_000),
        })
    }

    /// Returns true if all racing sessions have their answers.
    fn poll_racing(&mut self) -> Result<bool> {
        ensure!(!self.is_interrupted.load(Relaxed), "the drill was interrupted");
        self.racing.iter_mut().try_fold(true, |are_answered, it| Ok(it.poll()? && are_answered))
    }

    /// Gives the next busy sessions a turn. One that has all its answers sends further orders.
    fn serve_busy(&mut self, turns: usize) -> Result<()> {
        let orders_max = if self.is_burst { BURST_ORDERS_MAX } else { BUSY_ORDERS_MAX };
        for _ in 0..turns.min(self.busy.len()) {
            self.busy_turn = (self.busy_turn + 1) % self.busy.len();
            let session = &mut self.busy[self.busy_turn];
            if session.poll()? {
                let orders = self.random.between(1, orders_max);
                (0..orders).try_for_each(|_| session.submit())?;
                session.flush();
                self.busy_orders += orders;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    /// A session of an imagined venue, whose `rule` gives an order its place from the numbers of
    /// its session's logon and of its arrival.
    struct Modelled<'a> {
        rule: fn(u64, u64) -> u64,
        arrivals: &'a Cell<u64>,
        logon: u64,
        place: u64,
        is_waiting: bool,
    }

    impl Session for Modelled<'_> {
        fn submit(&mut self) -> Result<()> {
            assert!(!self.is_waiting, "a racing session has one unanswered order at most");
            self.is_waiting = true;
            Ok(())
        }

        fn flush(&mut self) {
            self.arrivals.set(self.arrivals.get() + 1);
            self.place = (self.rule)(self.logon, self.arrivals.get());
        }

        fn poll(&mut self) -> Result<bool> {
            self.is_waiting = false;
            Ok(true)
        }

        fn place(&self) -> u64 {
            self.place
        }

        fn socket(&self) -> io::Result<OwnedFd> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    fn race(rule: fn(u64, u64) -> u64) -> LoadReport {
        let arrivals = &Cell::new(0);
        let open = |logon| Modelled { rule, arrivals, logon, place: 0, is_waiting: false };
        Rounds::new((0..5).map(open).collect()).unwrap().run(201).unwrap()
    }

    #[test]
    fn a_fair_venue_a_reversing_one_and_one_that_prefers_old_sessions_are_told_apart() {
        let fair = race(|_, arrival| arrival).count;
        assert_eq!((fair.races, fair.overtaken), (201, 0));
        assert_eq!(race(|_, arrival| u64::MAX - arrival).count.overtaken, 201);
        let by_age = race(|logon, _| logon);
        assert!(by_age.later_session_older.races > 0);
        assert_eq!(by_age.later_session_older.overtaken, by_age.later_session_older.races);
        assert_eq!(by_age.later_session_newer.overtaken, 0);
    }
}
