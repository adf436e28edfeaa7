//! `watched`: what it costs a node to be scraped and to have a console open.
//!
//! Three fresh nodes take turns in every round, in rotating order: admin API off, on, and on with
//! the requests of Prometheus and `gavel top` once a second each. Throughput is compared within a
//! round. CPU time is that of the main thread, which collects the samples, and the HTTP threads.
#![forbid(unsafe_code)]

use anyhow::{Context, Result, anyhow, ensure};
use clap::Parser;
use gavel_api::client::{Client, Credentials};
use gavel_benches::figures::median;
use gavel_benches::node;
use gavel_benches::orders::Flow;
use gavel_lab::node::{PrivateNode, Setup};
use serde_json::json;
use std::fs;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

/// Measures throughput and housekeeping CPU with and without metrics and the console.
#[derive(Debug, Parser)]
#[command(name = "watched")]
struct Args {
    /// Where files go. Default: a temporary folder in ./target.
    #[arg(long)]
    data: Option<PathBuf>,
    /// How often the three nodes take turns.
    #[arg(long, default_value_t = 12, value_parser = clap::value_parser!(u8).range(9..))]
    rounds: u8,
    /// Length of one turn.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// One line of JSON on standard output.
    #[arg(long)]
    json: bool,
}

const MODES: [&str; 3] = ["off", "on", "watched"];
const CONFIG: &str = "[snapshots]\nevery_records = 0\n[book]\norders_max = 65536\n";
const WINDOW: usize = 4_096;
const BATCH: u64 = 50_000;
/// Student's t for 95 % at 8 degrees of freedom; for more rounds the interval is a little wide.
const T_95: f64 = 2.306;

#[derive(Clone, Copy)]
struct Turn {
    orders_per_s: f64,
    cpu_ms_per_s: f64,
}

fn main() -> ExitCode {
    node::main("watched", || measure(Args::parse()).map(|()| true))
}

fn measure(args: Args) -> Result<()> {
    let mut turns: [Vec<Turn>; 3] = Default::default();
    for round in 0..usize::from(args.rounds) {
        for mode in (round..round + MODES.len()).map(|nth| nth % MODES.len()) {
            turns[mode].push(turn(&args, MODES[mode])?);
        }
        eprintln!("round {}/{}", round + 1, args.rounds);
    }
    let mut report = json!({ "rounds": args.rounds, "seconds": args.seconds });
    for (mode, own) in MODES.into_iter().zip(&turns) {
        let middle = |of: fn(&Turn) -> f64| median(&mut own.iter().map(of).collect::<Vec<_>>());
        let rate = middle(|turn| turn.orders_per_s);
        let cpu = middle(|turn| turn.cpu_ms_per_s);
        let [low, ratio, high] = ratio_interval(own, &turns[0]);
        report[mode] = json!({
            "orders_per_s": rate, "ratio": ratio, "ratio_95": [low, high], "cpu_ms_per_s": cpu,
        });
        if !args.json {
            println!(
                "{mode:8}{rate:9.0} orders/s, {ratio:.3} of off (95 %: {low:.3} to {high:.3}), \
                 {cpu:.1} ms of CPU a second"
            );
        }
    }
    if args.json {
        println!("{report}");
    }
    Ok(())
}

fn turn(args: &Args, mode: &str) -> Result<Turn> {
    let folder = node::folder(args.data.as_deref(), "watched-")?;
    let flags = Vec::from_iter((mode == "off").then(|| "--admin=off".into()));
    let node = PrivateNode::start(&Setup { flags, ..node::setup(folder.path(), CONFIG)? })?;
    let watcher = (mode == "watched").then(|| connect(&node)).transpose()?;
    let mut flow = Flow::open(node.addr(), 1, WINDOW)?;
    flow.pipelined(BATCH)?;
    let (stop, stopped) = mpsc::channel::<()>();
    let watching = std::thread::spawn(move || {
        let mut pause = Duration::from_millis(500);
        while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
            let began = Instant::now();
            watcher.iter().try_for_each(look)?;
            pause = Duration::from_secs(1).saturating_sub(began.elapsed());
        }
        anyhow::Ok(())
    });
    let cpu_before = housekeeping_ns(&node)?;
    let began = Instant::now();
    let mut orders = 0;
    while began.elapsed().as_secs() < args.seconds {
        flow.pipelined(BATCH)?;
        orders += BATCH;
    }
    let seconds = began.elapsed().as_secs_f64();
    let cpu_ns = housekeeping_ns(&node)? - cpu_before;
    drop(stop);
    watching.join().map_err(|_| anyhow!("the watcher panicked"))??;
    Ok(Turn { orders_per_s: orders as f64 / seconds, cpu_ms_per_s: cpu_ns as f64 / 1e6 / seconds })
}

/// Makes one untimed request, because the first also runs the tuning check (as one does every five
/// minutes).
fn connect(node: &PrivateNode) -> Result<Client> {
    let url = fs::read_to_string(node.data().join(gavel_api::URL_FILE))?;
    let client = Client::new(&url, &Credentials::default()).map_err(|error| anyhow!(error))?;
    look(&client).map(|()| client)
}

fn look(client: &Client) -> Result<()> {
    for request in ["GET /metrics", "GET /admin/status"] {
        let response = client.send(request, &[], "").map_err(|error| anyhow!(error))?;
        ensure!(response.status == 200, "{request}: {}", response.body);
    }
    Ok(())
}

fn housekeeping_ns(node: &PrivateNode) -> Result<u64> {
    let process = node.process().context("the node runs")?;
    node::cpu_ns(process, |thread, name| thread == process || name == "gavel-admin")
}

/// The geometric mean of the rounds' ratios, between the bounds of its 95 % interval.
fn ratio_interval(own: &[Turn], base: &[Turn]) -> [f64; 3] {
    let logs = own.iter().zip(base).map(|(own, base)| (own.orders_per_s / base.orders_per_s).ln());
    let rounds = own.len() as f64;
    let mean = logs.clone().sum::<f64>() / rounds;
    let variance = logs.map(|log| (log - mean).powi(2)).sum::<f64>() / (rounds - 1.0);
    let margin = T_95 * (variance / rounds).sqrt();
    [mean - margin, mean, mean + margin].map(f64::exp)
}
