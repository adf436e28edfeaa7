//! `sustained`: the highest rate that a venue can keep up, and whether it then levels off.
//!
//! A round ends only when every node's shadow has applied it, so a burst does not count. A fifth of
//! the messages are orders that trade; the others are orders and their cancels.
//! Not here: latency (gavel-load).
#![forbid(unsafe_code)]

use anyhow::{Context, Result, anyhow, ensure};
use clap::Parser;
use gavel_api::model::Status;
use gavel_benches::figures::median;
use gavel_benches::node;
use gavel_benches::orders::Flow;
use gavel_command::pause::pause;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::own_binary;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

const IN_FLIGHT: usize = 4_096;
const LOOK_EVERY: Duration = Duration::from_millis(10);
const CATCH_UP_MAX: Duration = Duration::from_secs(120);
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
    let place = folder.path().canonicalize()?;
    let config = place.join("gavel.toml");
    std::fs::write(&config, args.set.join("\n") + "\n[admin]\nlisten = \"127.0.0.1:0\"\n")?;
    let dir = Some(place.join("nodes"));
    let config = Some(config);
    let setup = ClusterSetup { nodes: args.nodes, ack: args.ack.clone(), dir, config };
    let mut cluster = PrivateCluster::start_venue(&own_binary()?, &setup, None, "")?;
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
        let all = cluster.nodes().map(|(_, _, process)| node::cpu_ns(process, |_, _| true));
        Ok([all.sum::<Result<_>>()?, node::cpu_ns(primary, |_, name| name == "gavel-hot")?])
    };
    let before = spent()?;
    let began = Instant::now();
    let answered_after = flow.pipelined(messages)?;
    while lag(&statuses(cluster)?) > 0 {
        ensure!(began.elapsed() < answered_after + CATCH_UP_MAX, "a shadow does not catch up");
        pause(LOOK_EVERY);
    }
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

fn statuses(cluster: &PrivateCluster) -> Result<Vec<Status>> {
    let status = |address| {
        cluster.with_admin(address, |admin| {
            let answer = admin.send("GET /admin/status", &[], "").map_err(|it| anyhow!(it))?;
            Ok(serde_json::from_value(answer.json().map_err(|it| anyhow!("{it:?}"))?)?)
        })
    };
    cluster.addrs().into_iter().map(status).collect()
}

/// How many records the slowest shadow is behind the highest commit index.
fn lag(nodes: &[Status]) -> u64 {
    let commit = |node: &Status| node.replication.commit_index;
    let highest = nodes.iter().map(commit).max().unwrap_or(0);
    nodes.iter().map(|it| highest - commit(it) + it.storage.shadow_lag_entries).max().unwrap_or(0)
}

/// The size of a file, or of all files below a folder. What is removed meanwhile counts as empty.
fn bytes_in(path: &Path) -> u64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| bytes_in(&entry.path())).sum(),
        Err(_) => path.metadata().map_or(0, |it| it.len()),
    }
}
