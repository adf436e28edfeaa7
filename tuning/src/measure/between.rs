//! How long a cache line takes from one CPU to another.
//!
//! Inputs -> outputs: CPUs -> nanoseconds one way, for each pair.
//! Invariants: two threads, each pinned, write one line in turn; a batch in which either was held
//! up does not count, since the median of all batches is taken.
//! Limits: [`BATCHES`] of [`ROUNDS`] each; a pair takes at most [`PAIR_TIME_MAX`] and one batch.

use super::joined;
use anyhow::{Context, Result, ensure};
use gavel_io::cpu;
use serde::Serialize;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

const ROUNDS: u64 = 64;
const BATCHES: usize = 301;
const PAIR_TIME_MAX: Duration = Duration::from_millis(200);
/// The value that tells the responding thread to stop.
const OVER: u64 = u64::MAX;

/// The latency between two CPUs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Between {
    pub(super) first: usize,
    pub(super) second: usize,
    pub(super) one_way_ns: u64,
}

/// A counter alone in two cache lines, because processors prefetch lines in pairs.
#[repr(align(128))]
struct Line(AtomicU64);

/// Measures every pair.
///
/// # Errors
/// If this process may not run on one of them.
pub(super) fn every_pair(cpus: &[usize]) -> Result<Vec<Between>> {
    for &cpu in cpus {
        // Check each pin first: two threads on one CPU would spin waiting for each other.
        joined(thread::spawn(move || cpu::pin_current(cpu)).join())?;
    }
    let mut pairs = Vec::new();
    for (i, &first) in cpus.iter().enumerate() {
        for &second in &cpus[i + 1..] {
            pairs.push(Between { first, second, one_way_ns: pair(first, second)? });
        }
    }
    Ok(pairs)
}

fn pair(first: usize, second: usize) -> Result<u64> {
    let line = Line(AtomicU64::new(0));
    let (lead, follow) = thread::scope(|scope| {
        let follower = scope.spawn(|| {
            let pinned = cpu::pin_current(second);
            follow(&line);
            pinned
        });
        let leader = scope.spawn(|| {
            let pinned = cpu::pin_current(first);
            let times = lead(&line);
            pinned.map(|()| times)
        });
        (leader.join(), follower.join())
    });
    joined(follow)?;
    let mut times = joined(lead)?;
    ensure!(!times.is_empty(), "CPUs {first} and {second} are never free at one time");
    times.sort_unstable();
    times.get(times.len() / 2).copied().context("the median of some is one of them")
}

/// Writes the odd numbers and waits for the even ones. Returns each batch's one-way latency.
fn lead(line: &Line) -> Vec<u64> {
    let begin = Instant::now();
    let mut times = Vec::with_capacity(BATCHES);
    let mut next = 1;
    while times.len() < BATCHES && begin.elapsed() < PAIR_TIME_MAX {
        let batch = Instant::now();
        for _ in 0..ROUNDS {
            line.0.store(next, Ordering::Release);
            while line.0.load(Ordering::Acquire) != next + 1 {
                std::hint::spin_loop();
            }
            next += 2;
        }
        times.push(batch.elapsed().as_nanos() as u64 / (2 * ROUNDS));
    }
    line.0.store(OVER, Ordering::Release);
    times
}

/// Answers each odd number with the next even one.
fn follow(line: &Line) {
    loop {
        match line.0.load(Ordering::Acquire) {
            OVER => return,
            seen if seen % 2 == 1 => line.0.store(seen + 1, Ordering::Release),
            _ => std::hint::spin_loop(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pair_is_measured_once_and_a_foreign_cpu_is_an_error() {
        let cpus: Vec<_> = cpu::allowed_cpus().into_iter().take(3).collect();
        let pairs = every_pair(&cpus).unwrap();
        assert_eq!(pairs.len(), cpus.len() * (cpus.len() - 1) / 2);
        assert!(pairs.iter().all(|pair| pair.first < pair.second && pair.one_way_ns > 0));
        assert!(every_pair(&[cpus[0], cpu::CPUS_MAX]).is_err());
    }
}
