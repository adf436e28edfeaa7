//! Compares order latency with and without some background work, in alternating turns.

use crate::figures::{Times, median};
use crate::orders::Flow;
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// Length of the warm-up, and of the first turn without work. Later turns last as long as the work.
const FIRST_TURN: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_micros(50);

/// The order latencies of all turns without the work (`quiet`), and of all with it (`busy`).
#[derive(Debug, Default)]
pub struct Comparison {
    pub quiet: Times,
    pub busy: Times,
    /// For each round, p99 with the work divided by p99 without, in ascending order.
    pub p99_ratios: Vec<f64>,
    pub p99_ratio_median: f64,
    /// The median duration of the work.
    pub work_s: f64,
}

impl Comparison {
    /// Adds the latencies and their ratios to a JSON object, and prints it.
    pub fn print_json(&self, mut line: Value) {
        line["rounds"] = json!(self.p99_ratios.len());
        line["without_us"] = self.quiet.json();
        line["with_us"] = self.busy.json();
        line["p99_ratios"] = json!(self.p99_ratios);
        line["p99_ratio_median"] = json!(self.p99_ratio_median);
        println!("{line}");
    }

    /// Prints two rows of latencies, titled `quiet` and `busy`, then `work` and the p99 ratios.
    pub fn print(&self, [quiet, busy]: [&str; 2], work: &str) {
        println!("{}\n{}\n{}", Times::heading(), self.quiet.row(quiet), self.busy.row(busy));
        let ratio = self.p99_ratio_median;
        let rounds = self.p99_ratios.len();
        let all = self.busy.us(99.0) / self.quiet.us(99.0);
        println!(
            "{work}; p99 with / without: {ratio:.2} (median of {rounds} rounds), {all:.2} over all"
        );
    }
}

/// Sends `rate` messages a second, for `rounds` pairs of a quiet turn and a turn in which `work`
/// runs on another thread. `work` returns how long it took.
pub fn compare(
    flow: &mut Flow,
    rate: u32,
    rounds: usize,
    work: impl Fn() -> Result<Duration> + Sync,
) -> Result<Comparison> {
    let mut measure = |go_on: &dyn Fn() -> bool| {
        let mut times = Times::new();
        flow.at_rate((rate.into(), POLL_INTERVAL), go_on, |ns| times.record(ns)).map(|()| times)
    };
    let until = |end: Instant| move || Instant::now() < end;
    measure(&until(Instant::now() + FIRST_TURN))?;
    let mut found = Comparison::default();
    let mut lengths = Vec::new();
    let mut turn = FIRST_TURN;
    for round in 1..=rounds {
        let without = measure(&until(Instant::now() + turn))?;
        let with = std::thread::scope(|scope| {
            let worker = scope.spawn(&work);
            let times = measure(&|| !worker.is_finished());
            turn = worker.join().ok().context("the background work panicked")??;
            times
        })?;
        let without_us = without.us(99.0);
        let with_us = with.us(99.0);
        eprintln!(
            "round {round}/{rounds}: {turn:.2?}, p99 without {without_us:.1} us, \
             with {with_us:.1} us"
        );
        lengths.push(turn.as_secs_f64());
        found.p99_ratios.push(with_us / without_us);
        found.quiet.add(&without);
        found.busy.add(&with);
    }
    found.p99_ratio_median = median(&mut found.p99_ratios);
    found.work_s = median(&mut lengths);
    Ok(found)
}
