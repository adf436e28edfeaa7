//! `raft`: the cost of the Raft core alone, with three nodes on one thread, in memory.
//!
//! Inputs -> outputs: none -> nanoseconds per round, and per record in batches.
//! Limits: no payload, no disk, no network.
//! Not here: other libraries (benches/peers).
#![forbid(unsafe_code)]

use gavel_raft::memory::Trio;
use std::time::Instant;

/// Rounds in one run.
const ROUNDS: u64 = 100_000;
const RUNS: usize = 15;

/// The median and the least time of a round of `entries` entries (ns).
fn measure(entries: u64) -> (f64, f64) {
    let mut trio = Trio::new();
    let mut runs: Vec<f64> = (0..RUNS)
        .map(|_| {
            // A heartbeat between runs keeps the leader in office.
            trio.beat(15_000_000);
            let began = Instant::now();
            for _ in 0..ROUNDS {
                trio.round(entries);
            }
            began.elapsed().as_nanos() as f64 / ROUNDS as f64
        })
        .collect();
    runs.sort_by(f64::total_cmp);
    (runs[RUNS / 2], runs[0])
}

fn main() {
    println!("three nodes, one thread, in memory; {RUNS} runs of {ROUNDS} rounds; median (least)");
    let (median, least) = measure(1);
    println!("unbatched round       {median:8.1} ns ({least:.1})");
    for entries in [16, 256] {
        let (median, least) = measure(entries);
        let count = entries as f64;
        println!(
            "record, batches of {entries:<3}{:8.2} ns ({:.2}); {median:.1} ns a batch",
            median / count,
            least / count
        );
    }
}
