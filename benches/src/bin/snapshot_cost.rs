//! `snapshot-cost`: order latency with and without a snapshot being written, in alternating turns.
//!
//! One session rests a million orders; another sends orders and their cancels at a fixed rate (open
//! loop). In every round that flow is measured for a while without a snapshot, then from the
//! request for one until it is there.
#![forbid(unsafe_code)]

use anyhow::Result;
use clap::Parser;
use gavel_benches::background::compare;
use gavel_benches::node;
use gavel_benches::orders::Flow;
use serde_json::json;
use std::path::PathBuf;
use std::process::ExitCode;

/// Measures orders with and without a snapshot being written.
#[derive(Debug, Parser)]
#[command(name = "snapshot-cost")]
struct Args {
    /// Where files go; a real filesystem with O_DIRECT. Default: a temporary folder in ./target.
    #[arg(long)]
    data: Option<PathBuf>,
    /// Orders that rest in the book.
    #[arg(long, default_value_t = 1_000_000)]
    orders: u64,
    /// Messages a second of the flow that is measured.
    #[arg(long, default_value_t = 20_000)]
    rate: u32,
    /// Pairs of turns, without and with a snapshot.
    #[arg(long, default_value_t = 10)]
    rounds: usize,
    /// One line of JSON on standard output.
    #[arg(long)]
    json: bool,
}

/// Snapshots only when asked for.
const CONFIG: &str = "[snapshots]\nevery_records = 1_000_000_000_000\n";
const WINDOW: usize = 8_192;

fn main() -> ExitCode {
    node::main("snapshot-cost", || measure(&Args::parse()).map(|()| true))
}

fn measure(args: &Args) -> Result<()> {
    let folder = node::folder(args.data.as_deref(), "snapshot-cost-")?;
    let mut node = node::start(folder.path(), CONFIG)?;
    let mut resting = Flow::open(node.addr(), 1, WINDOW)?;
    resting.rest_from_now_on(4_096);
    let took = resting.pipelined(args.orders)?;
    drop(resting);
    eprintln!("{} orders rest after {took:.1?}", args.orders);
    let took = node.take_snapshot()?;
    eprintln!("the first snapshot, with the way to it, took {took:.1?}");

    let mut flow = Flow::open(node.addr(), 2, WINDOW)?;
    let found = compare(&mut flow, args.rate, args.rounds, || node.take_snapshot())?;
    node.stop()?;
    let orders = args.orders;
    let rate = args.rate;
    let s = found.work_s;
    if args.json {
        found.print_json(json!({ "orders": orders, "rate_per_s": rate, "snapshot_s_median": s }));
    } else {
        let work = format!("{orders} orders, {rate} messages/s; a snapshot took {s:.2} s (median)");
        found.print(["order, no snapshot", "order, while a snapshot is written"], &work);
    }
    Ok(())
}
