//! `modes`: compares the values of `journal.mode` end to end, on this machine.
//!
//! In each round a fresh node for each mode takes orders one at a time, and then pipelined. The
//! meaning of `journal.mode = "auto"` was chosen with this.
#![forbid(unsafe_code)]

use anyhow::{Context, Result};
use clap::Parser;
use gavel_benches::figures::{Times, median};
use gavel_benches::node;
use gavel_benches::orders::Flow;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// Compares the durable modes end to end.
#[derive(Debug, Parser)]
#[command(name = "modes")]
struct Args {
    /// Where files go; a real filesystem with O_DIRECT. Default: a temporary folder in ./target.
    #[arg(long)]
    data: Option<PathBuf>,
    /// How often the modes take turns.
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Orders one at a time, in a turn.
    #[arg(long, default_value_t = 1_000)]
    samples: usize,
    /// Pipelined messages in a turn.
    #[arg(long, default_value_t = 300_000)]
    pipelined: u64,
    /// Most pipelined messages in flight.
    #[arg(long, default_value_t = 4_096)]
    window: usize,
    /// Lines for the `[journal]` section of every node, e.g. --journal 'blocks_in_flight_max = 1'.
    #[arg(long)]
    journal: Vec<String>,
    /// One line of JSON on standard output.
    #[arg(long)]
    json: bool,
}

const MODES: [&str; 3] = ["uring-dsync", "uring-fdatasync", "thread"];

#[derive(Default)]
struct Found {
    order: Times,
    per_s: Vec<f64>,
}

fn main() -> ExitCode {
    node::main("modes", || compare(&Args::parse()).map(|()| true))
}

fn compare(args: &Args) -> Result<()> {
    let folder = node::folder(args.data.as_deref(), "modes-")?;
    let mut found = MODES.map(|_| Found::default());
    for round in 0..args.rounds {
        for (mode, found) in MODES.iter().zip(&mut found) {
            let place = folder.path().join(format!("{mode}-{round}"));
            turn(args, mode, &place, found).with_context(|| format!("mode {mode}"))?;
            std::fs::remove_dir_all(&place)?;
        }
        eprintln!("round {}/{}", round + 1, args.rounds);
    }
    let medians = found.each_mut().map(|found| median(&mut found.per_s));
    if args.json {
        let mut line = json!({});
        for (mode, found) in MODES.into_iter().zip(&found) {
            line[mode] = json!({ "order_us": found.order.json(), "per_s": found.per_s });
        }
        println!("{line}");
        return Ok(());
    }
    println!("{}", Times::heading());
    for (mode, found) in MODES.iter().zip(&found) {
        println!("{}", found.order.row(&format!("durable order, one at a time, {mode}")));
    }
    for (mode, rate) in MODES.iter().zip(medians) {
        println!(
            "{mode:<16} {rate:>9.0} durable acknowledged messages/s, {} in flight (median of {})",
            args.window, args.rounds
        );
    }
    Ok(())
}

fn turn(args: &Args, mode: &str, place: &Path, found: &mut Found) -> Result<()> {
    std::fs::create_dir_all(place)?;
    let lines = args.journal.join("\n");
    let mut node = node::start(place, &format!("[journal]\nmode = \"{mode}\"\n{lines}\n"))?;
    let mut flow = Flow::open(node.addr(), 1, args.window)?;
    flow.one_at_a_time(args.samples / 10 + 1, |_| {})?;
    flow.one_at_a_time(args.samples, |ns| found.order.record(ns))?;
    let count = args.pipelined.next_multiple_of(2);
    let took = flow.pipelined(count)?;
    found.per_s.push(count as f64 / took.as_secs_f64());
    drop(flow);
    node.stop()
}
