//! `stalls`: how long one firm's requests, or an operator's, keep a quiet client waiting.
//!
//! A private node with the feed on holds a large book. A quiet client sends one order at a time in
//! an instrument of its own, while costly scenarios, the *rows* (rows.rs), run one by one. A row's
//! *figure* is the most CPU time that the hot thread used while that client awaited one answer.
//!
//! A row fails if its figure is above [`LIMIT_MS`]. A figure above [`GOAL_MS`] also fails if it is
//! over [`GROWTH_MAX`] times the figure for a tenth of the orders. A cluster's hot thread polls
//! while it waits for the other nodes, so with `--nodes` a row fails only if it causes an election.
#![forbid(unsafe_code)]

mod desk;
mod quiet;
mod rows;
mod venue;

use anyhow::{Context, Result, ensure};
use clap::{Parser, ValueEnum};
use rows::{ROWS, Row};
use serde_json::json;
use std::path::PathBuf;
use std::process::ExitCode;
use venue::{Size, Venue};

const LIMIT_MS: f64 = 2.0;
const GOAL_MS: f64 = 0.5;
const GROWTH_MAX: f64 = 1.5;

/// Measures how long costly requests keep a quiet client waiting.
#[derive(Debug, Parser)]
#[command(name = "stalls")]
struct Args {
    /// Resting orders. Every row also runs with a tenth of them.
    #[arg(long, default_value_t = 1_000_000, value_parser = 1_000..=8_000_000)]
    orders: i64,
    /// The instruments that they rest in.
    #[arg(long, default_value_t = 2_000, value_parser = 2..=15_000)]
    instruments: i64,
    /// How the orders are spread.
    #[arg(long, value_delimiter = ',', default_value = "even,skewed")]
    books: Vec<Shape>,
    /// Only these rows.
    #[arg(long, value_delimiter = ',')]
    #[arg(value_parser = ROWS.iter().map(|row| row.name).collect::<Vec<_>>())]
    rows: Vec<String>,
    /// The nodes of a cluster with the default timings, or 1 for a single node.
    #[arg(long, default_value_t = 1)]
    nodes: u8,
    /// How often a row above 0.5 ms is run. The least counts: a stall of the node's own comes each
    /// time, one of the host does not.
    #[arg(long, default_value_t = 3, value_parser = 1..=100)]
    tries: i64,
    /// Where the nodes keep their files. On a disk, the figures include polling for its writes.
    #[arg(long, default_value = "/dev/shm")]
    dir: PathBuf,
    /// Prints one JSON object in place of the table.
    #[arg(long)]
    json: bool,
    /// Exits with status 0 whatever the verdicts are, if every row could be run.
    #[arg(long)]
    ignore_verdicts: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Shape {
    /// The same number in every instrument.
    Even,
    /// A fifth of them in one instrument.
    Skewed,
}

/// The result of one row of the table, for one size of the book.
#[derive(Clone, Copy, Debug)]
struct Figure {
    cpu_ms: f64,
    tries: i64,
    elections: u64,
}

fn main() -> ExitCode {
    gavel_benches::node::main("stalls", run)
}

fn run() -> Result<bool> {
    let args = Args::parse();
    ensure!(args.nodes >= 1, "--nodes is at least 1");
    let is_picked = |row: &&Row| args.rows.is_empty() || args.rows.iter().any(|it| it == row.name);
    let rows: Vec<&Row> = ROWS.iter().filter(is_picked).collect();
    let mut passes = true;
    let mut results = Vec::new();
    for shape in &args.books {
        let book = format!("{shape:?}").to_lowercase();
        let [tenth, full] = [args.orders / 10, args.orders].map(|orders| orders as u64);
        // Two clusters at once would take each other's CPUs, and cause elections.
        let [tenths, fulls] = if args.nodes == 1 {
            measure(&args, &rows, *shape, [tenth, full])?
        } else {
            let [tenths] = measure(&args, &rows, *shape, [tenth])?;
            let [fulls] = measure(&args, &rows, *shape, [full])?;
            [tenths, fulls]
        };
        if !args.json {
            println!("\n{book} book: the hot thread's CPU time in the longest wait (ms)");
            println!("{:<18}{tenth:>9}{full:>9}  {:<9}", "orders", "verdict");
        }
        for (row, (tenth, full)) in rows.iter().zip(tenths.into_iter().zip(fulls)) {
            let verdict = verdict(args.nodes, tenth, full);
            passes &= verdict == "ok";
            let name = row.name;
            let [small, large] = [tenth.cpu_ms, full.cpu_ms];
            if !args.json {
                println!("{name:<18}{small:>9.2}{large:>9.2}  {verdict:<9}{}", row.about);
            }
            results.push(json!({
                "book": book, "row": name, "cpu_ms": large, "cpu_ms_at_a_tenth": small,
                "tries": full.tries, "elections": tenth.elections + full.elections,
                "verdict": verdict,
            }));
        }
    }
    let Args { orders, instruments, nodes, .. } = args;
    match args.json {
        true => println!(
            "{}",
            json!({
                "orders": orders, "instruments": instruments, "nodes": nodes, "rows": results,
                "passes": passes,
            })
        ),
        false => println!("\n{}", if passes { "every row passes" } else { "some rows FAIL" }),
    }
    Ok(passes || args.ignore_verdicts)
}

fn verdict(nodes: u8, tenth: Figure, full: Figure) -> &'static str {
    match full.cpu_ms {
        _ if tenth.elections + full.elections > 0 => "ELECTION",
        _ if nodes > 1 => "ok",
        ms if ms.max(tenth.cpu_ms) > LIMIT_MS => "SLOW",
        ms if ms > GOAL_MS && ms > GROWTH_MAX * tenth.cpu_ms => "GROWS",
        _ => "ok",
    }
}

/// Runs the rows on a venue of each size. The venues take turns at every try, because a shared
/// host's speed changes from one minute to the next.
fn measure<const N: usize>(
    args: &Args,
    rows: &[&Row],
    shape: Shape,
    sizes: [u64; N],
) -> Result<[Vec<Figure>; N]> {
    let start = |orders: u64| {
        let instruments = args.instruments as u32;
        let even = orders.div_ceil(instruments.into());
        let large = if shape == Shape::Skewed { even.max(orders / 5) } else { even };
        Venue::start(&args.dir, args.nodes, Size { orders, instruments, large })
    };
    let mut venues = sizes.into_iter().map(start).collect::<Result<Vec<_>>>()?;
    let unmeasured = Figure { cpu_ms: f64::INFINITY, tries: 0, elections: 0 };
    let mut figures = sizes.map(|_| vec![unmeasured; rows.len()]);
    for (nth, row) in rows.iter().enumerate() {
        let tries = if row.is_repeatable && args.nodes == 1 { args.tries } else { 1 };
        for at in (0..tries).flat_map(|_| 0..N) {
            let venue = &mut venues[at];
            let figure = &mut figures[at][nth];
            if figure.cpu_ms <= GOAL_MS {
                continue;
            }
            let outcome = (row.run)(venue);
            // Look for an election before looking at the row's error: an election breaks the row's
            // connections, so an error is expected then.
            figure.elections = venue.elections();
            if figure.elections > 0 {
                (figure.cpu_ms, *venue) = (f64::NAN, start(sizes[at])?);
                continue;
            }
            let cpu_ms = outcome.with_context(|| format!("row {}", row.name))?;
            eprintln!("{shape:?}, {} orders, {}: {cpu_ms:.2} ms", sizes[at], row.name);
            figure.cpu_ms = figure.cpu_ms.min(cpu_ms);
            figure.tries += 1;
        }
    }
    Ok(figures)
}
