//! Orders at a fixed rate, and how long they went without an answer.
//!
//! Invariants: open loop: orders are sent on schedule, with or without answers.
//! Not here: the sessions and what they check (load).

use crate::load::{Fleet, REST};
use crate::pause::pause;
use anyhow::Result;
use std::time::{Duration, Instant};

/// What was measured of the trials so far.
#[derive(Default)]
pub(crate) struct Times {
    pub(super) outages: Vec<Duration>,
    pub(super) noticed: Vec<Duration>,
    pub(super) refused: Vec<Duration>,
}

impl Times {
    /// The outage of the last trial.
    pub(crate) fn outage_ms(&self) -> Option<f64> {
        self.outages.last().map(|outage| outage.as_secs_f64() * 1e3)
    }
}

/// Orders that flow at a fixed rate.
pub(crate) struct Flow {
    pub(crate) fleet: Fleet,
    every: Duration,
    due: Instant,
    /// When the last answer came, and the longest time between two since [`Flow::listen`].
    last: Instant,
    pub(super) gap: Duration,
}

impl Flow {
    pub(crate) fn new(fleet: Fleet, rate: u64) -> Self {
        let (every, now) = (Duration::from_nanos(1_000_000_000 / rate), Instant::now());
        Self { fleet, every, due: now, last: now, gap: Duration::ZERO }
    }

    /// From now on the longest time between two answers counts.
    pub(super) fn listen(&mut self) {
        self.gap = Duration::ZERO;
    }

    /// Waits for all answers, and counts what is missing from the sessions' reports and the books.
    pub(super) fn lost(&mut self) -> Result<u64> {
        self.fleet.settle(&mut |_, _| {})?;
        let (_, different) = self.fleet.compare_books()?;
        different.iter().for_each(|what| eprintln!("gavel: {what}"));
        let counts = self.fleet.counts();
        Ok(counts.missing + counts.gaps + counts.faults + different.len() as u64)
    }

    /// Lets orders flow for a while.
    pub(crate) fn go_on_for(&mut self, time: Duration) -> Result<()> {
        let since = Instant::now();
        while since.elapsed() < time {
            self.turn(since)?;
        }
        Ok(())
    }

    /// Sends what is due and takes what has come. Returns the first answer to an order that was due
    /// after `since`.
    pub(super) fn turn(&mut self, since: Instant) -> Result<Option<Instant>> {
        while self.due <= Instant::now() && self.fleet.submit(self.due)? {
            self.due += self.every;
        }
        self.fleet.flush();
        let (mut first, last, gap) = (None, &mut self.last, &mut self.gap);
        let events = self.fleet.poll(&mut |sent, at| {
            *gap = (*gap).max(at.duration_since(*last));
            *last = at;
            if sent.intended > since {
                first.get_or_insert(at);
            }
        })?;
        if events == 0 {
            pause(REST);
        }
        Ok(first)
    }
}
