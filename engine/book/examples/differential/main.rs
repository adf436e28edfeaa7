//! Differential test of the fast book against the naive one, with random commands of every kind.
//!
//! `differential [SEEDS] [FROM] [COMMANDS]` prints its progress, and a table of outcomes at the
//! end. If the books disagree, it prints the seed and exits with status 1.

mod admin_commands;
mod boundary_flow;
mod coverage;
mod displayed_book;
mod driver;
mod fast_path_comparison;
mod flow;
mod ledger_comparison;
mod ledger_flow;
mod price_guard_invariants;
mod products_and_auction_orders_flow;
mod quote_flow;
mod quote_invariants;
mod random_orders;
mod report_invariants;

use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

fn main() {
    let mut words = std::env::args().skip(1).map(|word| word.parse::<u64>());
    let mut number = |default| match words.next() {
        None => default,
        Some(Ok(number)) => number,
        Some(Err(_)) => {
            eprintln!("usage: differential [SEEDS] [FROM] [COMMANDS]");
            std::process::exit(2);
        }
    };
    let seeds = number(100);
    let from = number(1);
    let commands = number(20_000);
    let running = Arc::new(AtomicU64::new(0));
    let named = running.clone();
    let say = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        say(panic);
        let seed = named.load(Ordering::Relaxed);
        eprintln!("the books disagree at seed {seed}; again: differential 1 {seed} {commands}");
        std::process::exit(1);
    }));
    let started = Instant::now();
    let mut coverage = coverage::Coverage::default();
    for seed in from..from + seeds {
        running.store(seed, Ordering::Relaxed);
        driver::run(seed, commands, None, &mut coverage);
        fast_path_comparison::run(seed, commands / 20, &mut coverage);
        let done = seed + 1 - from;
        if std::io::stderr().is_terminal() || done % 50 == 0 {
            let rate = coverage.commands as f64 / started.elapsed().as_secs_f64();
            eprint!("\r{done} of {seeds} seeds, {rate:.0} commands/s   ");
        }
    }
    eprintln!();
    println!(
        "{seeds} seeds from {from}: {} commands, {} pauses, {} with work left, {} restores, \
         no disagreement",
        coverage.commands, coverage.pauses, coverage.unfinished, coverage.restores
    );
    let named = coverage.named();
    for (outcome, count) in named.iter().chain(&coverage.noted) {
        println!("  {outcome}: {count}");
    }
    let accepted = named.get("New").copied().unwrap_or(0);
    println!("{accepted} of {} new orders were accepted", coverage.asked);
}
