//! `standby_lag`: how far the standbys are behind under load, and how long one that was away takes
//! to catch up while the primary serves half of its maximum rate.
//!
//! Lag is sampled at the primary: its last record less the last that a standby has acknowledged.
#![forbid(unsafe_code)]

use anyhow::{Context, Result, ensure};
use clap::Parser;
use gavel_benches::node;
use gavel_benches::orders::Flow;
use gavel_command::pause::pause;
use gavel_lab::cluster::status_of;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

const WINDOW: usize = 16_384;
const SAMPLE_EVERY: Duration = Duration::from_millis(5);
const SEND_EVERY: Duration = Duration::from_micros(200);
const CATCH_UP_MAX: Duration = Duration::from_secs(600);

/// Measures replication lag and catch-up in a cluster of three under `quorum`.
#[derive(Debug, Parser)]
#[command(name = "standby_lag")]
struct Args {
    /// Where files go. Default: ./target.
    #[arg(long)]
    data: Option<PathBuf>,
    /// How long lag is sampled at each rate.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Records that a standby misses.
    #[arg(long, default_value_t = 10_000_000)]
    away: u64,
}

fn main() -> ExitCode {
    node::main("standby_lag", || measure(&Args::parse()).map(|()| true))
}

fn measure(args: &Args) -> Result<()> {
    let folder = node::folder(args.data.as_deref(), "standby-lag-")?;
    let dir = Some(folder.path().canonicalize()?);
    let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config: None };
    let mut cluster = PrivateCluster::start(&setup)?;
    let mut flow = Flow::open_any(&cluster.addrs(), 1, WINDOW)?;
    flow.sleep_from_now_on();
    let primary = flow.address().context("the session is connected")?;
    let data = cluster.data(primary).context("a node has a directory")?.to_owned();
    print_lag(&mut flow, &data, 40_000.0, args.seconds)?;
    let half = 0.5 * 2e6 / flow.pipelined(2_000_000)?.as_secs_f64();
    println!("maximum rate {:.0} messages/s", 2.0 * half);
    print_lag(&mut flow, &data, half, args.seconds)?;

    let away = cluster.addrs().into_iter().find(|addr| *addr != primary).context("a standby")?;
    cluster.kill(away)?;
    flow.pipelined(args.away)?;
    cluster.restart(away)?;
    let (served, took) = beside(&mut flow, half, || {
        let began = Instant::now();
        while lags_of(&data)?.iter().any(|lag| *lag > WINDOW as u64) {
            ensure!(began.elapsed() < CATCH_UP_MAX, "the standby does not catch up");
            pause(20 * SAMPLE_EVERY);
        }
        Ok(began.elapsed())
    })?;
    println!("away for {} records: caught up in {took:.1?}, beside {served:.0}/s", args.away);
    cluster.stop()
}

fn print_lag(flow: &mut Flow, primary: &Path, rate: f64, seconds: u64) -> Result<()> {
    let (served, mut lags) = beside(flow, rate, || {
        let began = Instant::now();
        let mut lags = Vec::new();
        while began.elapsed().as_secs() < seconds {
            lags.extend(lags_of(primary)?);
            pause(SAMPLE_EVERY);
        }
        Ok(lags)
    })?;
    lags.sort_unstable();
    let [p50, p99] = [50, 99].map(|percent| lags[lags.len() * percent / 100]);
    println!(
        "at {served:.0}/s: lag p50 {p50}, p99 {p99} records, which is {:.1} ms ({} samples)",
        p99 as f64 / served * 1e3,
        lags.len()
    );
    Ok(())
}

/// How many records each standby has not received yet.
fn lags_of(primary: &Path) -> Result<Vec<u64>> {
    let view = status_of(primary).filter(|view| view.role == "leader");
    let view = view.context("the primary has changed")?;
    Ok(view.peers.iter().map(|peer| view.behind(peer)).collect())
}

/// Sends at a fixed rate while `work` runs. Returns the answered rate and the result of `work`.
fn beside<T: Send>(
    flow: &mut Flow,
    rate: f64,
    work: impl FnOnce() -> Result<T> + Send,
) -> Result<(f64, T)> {
    std::thread::scope(|scope| {
        let work = scope.spawn(work);
        let began = Instant::now();
        let mut answered = 0_u64;
        flow.at_rate((rate, SEND_EVERY), || !work.is_finished(), |_| answered += 1)?;
        let served = answered as f64 / began.elapsed().as_secs_f64();
        Ok((served, work.join().ok().context("the sampler panicked")??))
    })
}
