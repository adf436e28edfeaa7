//! `catch-up`: the latency of other sessions' orders with and without a reconnected session that
//! fetches a million missed reports.
#![forbid(unsafe_code)]

use anyhow::Result;
use clap::Parser;
use gavel_benches::background::compare;
use gavel_benches::node;
use gavel_benches::orders::Flow;
use serde_json::json;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

/// Measures orders with and without another session that catches up.
#[derive(Debug, Parser)]
#[command(name = "catch-up")]
struct Args {
    /// Where files go; a real filesystem with O_DIRECT. Default: a temporary folder in ./target.
    #[arg(long)]
    data: Option<PathBuf>,
    /// Reports that the session missed.
    #[arg(long, default_value_t = 1_000_000)]
    reports: u64,
    /// Messages a second of the measured session.
    #[arg(long, default_value_t = 100_000)]
    rate: u32,
    /// Pairs of turns, without and with a catch-up.
    #[arg(long, default_value_t = 10)]
    rounds: usize,
    /// One line of JSON on standard output.
    #[arg(long)]
    json: bool,
}

/// A report store that is large enough for the whole retransmission.
const CONFIG: &str = "[reports]\nstore_mib = 2048\n";
const WINDOW: usize = 16_384;
/// The number of the session that catches up.
const AWAY: u8 = 1;

fn main() -> ExitCode {
    node::main("catch-up", || measure(&Args::parse()).map(|()| true))
}

fn measure(args: &Args) -> Result<()> {
    let folder = node::folder(args.data.as_deref(), "catch-up-")?;
    let mut node = node::start(folder.path(), CONFIG)?;
    let mut away = Flow::open(node.addr(), AWAY, WINDOW)?;
    away.pipelined(args.reports.next_multiple_of(2))?;
    drop(away);
    let address = node.addr();
    let mut flow = Flow::open(node.addr(), 2, WINDOW)?;
    let found = compare(&mut flow, args.rate, args.rounds, || fetch(address, args.reports))?;
    node.stop()?;
    let reports = args.reports;
    let rate = args.rate;
    let s = found.work_s;
    if args.json {
        found.print_json(json!({ "reports": reports, "rate_per_s": rate, "catch_up_s_median": s }));
    } else {
        let rows = ["others' order, nobody catches up", "others' order, a session catches up"];
        let work = format!("{reports} reports in {s:.2} s (median) beside {rate} messages/s");
        found.print(rows, &work);
    }
    Ok(())
}

/// Establishes the session from its first report, and times how long all reports take to arrive.
fn fetch(address: SocketAddr, reports: u64) -> Result<Duration> {
    let began = Instant::now();
    let got = Flow::fetch_history(address, AWAY, reports)?;
    anyhow::ensure!(got >= reports, "{got} of {reports} reports came");
    Ok(began.elapsed())
}
