//! `sustained`: the highest rate that a venue can keep up, and whether it then levels off.
//!
//! A round ends only when every node's shadow has applied it, so a burst does not count. A fifth of
//! the messages are orders that trade; the others are orders and their cancels.
//! Not here: latency (gavel-load).
#![forbid(unsafe_code)]

use anyhow::{Context, Result};
use clap::Parser;
use gavel_benches::cluster::{self, lag, statuses};
use gavel_benches::figures::median;
use gavel_benches::node;
use gavel_benches::orders::Flow;
use gavel_command::pause::pause;
use gavel_lab::cluster::PrivateCluster;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

const IN_FLIGHT: usize = 4_096;
const SEND_EVERY: Duration = Duration::from_micros(200);
/// A soak's rate, as a share of the highest.
const SOAK_SHARE: f64 = 0.9;
/// A soak is reported in this many equal parts.
const SOAK_PARTS: u32 = 10;

/// Measures the sustained rate and the CPU time of a message, and prints a line of JSON.
#[derive(Debug, Parser)]
#[command(name = "sustained")]
struct Args {
    /// Where files go. Default: ./target.
    #[arg(long)]
    data: Option<PathBuf>,
    /// Number of nodes; 1 runs without a cluster.
    #[arg(long, default_value_t = 1)]
    nodes: u8,
    /// A cluster's acknowledgement rule.
    #[arg(long, default_value = "quorum")]
    ack: String,
    /// A line of the nodes' configuration, such as feed.enabled=true.
    #[arg(long)]
    set: Vec<String>,
    /// The figures are medians of this many rounds, after one of warm-up.
    #[arg(long, default_value_t = 5, value_parser = 1..=1_000)]
    rounds: i64,
    /// Messages of a round.
    #[arg(long, default_value_t = 3_000_000, value_parser = clap::value_parser!(u64).range(1..))]
    messages: u64,
    /// Then send nine tenths of that rate for this long, and print a line for each tenth of it.
    #[arg(long, value_name = "SECONDS")]
    soak: Option<u64>,
}

fn main() -> ExitCode {
    node::main("sustained", || measure(&Args::parse()).map(|()| true))
}

fn measure(args: &Args) -> Result<()> {
    let folder = node::folder(args.data.as_deref(), "sustained-")?;
    let mut cluster = cluster::start(folder.path(), args.nodes, &args.ack, &args.set.join("\n"))?;
    let mut flow = Flow::open_any(&cluster.addrs(), 1, IN_FLIGHT)?;
    flow.sleep_from_now_on();
    flow.trade_from_now_on();
    let rounds = (0..=args.rounds).map(|_| round(&cluster, &mut flow, args.messages));
    let rounds = rounds.collect::<Result<Vec<_>>>()?;
    let [per_s, cpu_ns, hot_ns] =
        [0, 1, 2].map(|at| median(&mut Vec::from_iter(rounds[1..].iter().map(|it| it[at]))));
    println!("{}", json!({ "per_s": per_s, "cpu_ns": cpu_ns, "hot_thread_ns": hot_ns }));
    if let Some(seconds) = args.soak {
        soak(&cluster, &mut flow, SOAK_SHARE * per_s, Duration::from_secs(seconds))?;
    }
    cluster.stop()
}

/// The rate, and the CPU time of a message: of all threads, and of the primary's hot thread.
fn round(cluster: &PrivateCluster, flow: &mut Flow, messages: u64) -> Result<[f64; 3]> {
    let primary = flow.address().and_then(|it| cluster.process(it)).context("a node leads")?;
    let spent = || -> Result<[u64; 2]> {
        Ok([cluster::cpu_ns(cluster)?, node::cpu_ns(primary, |_, name| name == "gavel-hot")?])
    };
    let before = spent()?;
    let began = Instant::now();
    flow.pipelined(messages)?;
    cluster::await_shadows(cluster)?;
    let per_s = messages as f64 / began.elapsed().as_secs_f64();
    let after = spent()?;
    let each = |at: usize| after[at].saturating_sub(before[at]) as f64 / messages as f64;
    Ok([per_s, each(0), each(1)])
}

fn soak(cluster: &PrivateCluster, flow: &mut Flow, rate: f64, time: Duration) -> Result<()> {
    for _ in 0..SOAK_PARTS {
        let began = Instant::now();
        let mut answered = 0_u64;
        while began.elapsed() < time / SOAK_PARTS {
            pause(SEND_EVERY);
            // A second's messages at most, so that a part ends on time if the venue is too slow.
            let due = (began.elapsed().as_secs_f64() * rate - answered as f64).min(rate) as u64;
            flow.pipelined(due)?;
            answered += due;
        }
        let per_s = answered as f64 / began.elapsed().as_secs_f64();
        let nodes = statuses(cluster)?;
        let line = json!({
            "per_s": per_s.round(),
            "lag_records": lag(&nodes),
            "resident_mib": nodes.iter().map(|it| it.host.resident_bytes).sum::<u64>() >> 20,
            "disk_mib": bytes_in(cluster.dir()) >> 20,
        });
        println!("{line}");
    }
    Ok(())
}

/// The size of a file, or of all files below a folder. What is removed meanwhile counts as empty.
fn bytes_in(path: &Path) -> u64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| bytes_in(&entry.path())).sum(),
        Err(_) => path.metadata().map_or(0, |it| it.len()),
    }
}
