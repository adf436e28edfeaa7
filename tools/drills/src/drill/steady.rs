//! `gavel lab drill steady`: does a cluster keep its primary while its CPUs are overcommitted?
//!
//! Inputs -> outputs: a duration and a number of busy threads -> the elections that were held.
//! Invariants: no node is harmed, so every change of term is a false failover.
//! Limits: under `local`, memory for the messages of the run.
//! Not here: real failures (fault.rs).

use super::{ClusterArgs, fault};
use crate::cluster::PrivateCluster;
use crate::outcome::Outcome;
use crate::runner::Runner;
use crate::{output, progress};
use anyhow::{Context, Result};
use serde::Serialize;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

/// Arguments of `gavel lab drill steady`.
#[derive(Clone, Debug, clap::Args)]
pub struct SteadyArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// How long orders flow.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    seconds: u64,
    /// Threads that spin at ordinary priority. Default: two for each CPU.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(0..=4_096))]
    busy: Option<u64>,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Serialize)]
struct SteadyReport {
    seconds: u64,
    busy_threads: u64,
    false_failovers: u64,
    /// The duties that a node was seen to fail, which is checked once a second.
    failed_duties: BTreeSet<String>,
    answered: u64,
    longest_silence_ms: f64,
    lost: u64,
    duplicated: u64,
    timeout_ms: u64,
    lease_ms: u64,
}

pub(super) fn run(args: &SteadyArgs) -> Result<Outcome> {
    let cpus = thread::available_parallelism().map_or(1, usize::from) as u64;
    let busy_threads = args.busy.unwrap_or(2 * cpus);
    let mut runner = args.cluster.start(None, "")?;
    fault::await_healthy(&mut runner)?;
    let first = term(&runner.cluster)?;
    runner.longest_gap = Duration::ZERO;
    let is_over = AtomicBool::new(false);
    let failed_duties = thread::scope(|scope| {
        let spin = || while !std::hint::black_box(&is_over).load(Ordering::Relaxed) {};
        let start = |_| thread::Builder::new().spawn_scoped(scope, spin).map(drop);
        let started = (0..busy_threads).try_for_each(start).context("starting a busy thread");
        let traded = started.and_then(|()| trade(&mut runner, args.seconds));
        is_over.store(true, Ordering::Relaxed);
        traded
    })?;
    let lost = runner.count_lost()?;
    let counts = runner.fleet.counts();
    let report = SteadyReport {
        seconds: args.seconds,
        busy_threads,
        false_failovers: term(&runner.cluster)? - first,
        failed_duties,
        answered: counts.answered,
        longest_silence_ms: runner.longest_gap.as_secs_f64() * 1e3,
        lost,
        duplicated: counts.duplicates,
        timeout_ms: runner.cluster.timing().election_ns / 1_000_000,
        lease_ms: runner.cluster.timing().lease_ns / 1_000_000,
    };
    output::print(&report, args.json, SteadyReport::print)?;
    Ok(Outcome::success_if(report.false_failovers + lost + report.duplicated == 0))
}

/// Returns the duties that nodes have failed meanwhile.
fn trade(runner: &mut Runner, seconds: u64) -> Result<BTreeSet<String>> {
    let mut failed_duties = BTreeSet::new();
    let bar = progress::bar(seconds, "drill");
    let mut known = term(&runner.cluster)?;
    for second in 1..=seconds {
        runner.trade_for(Duration::from_secs(1))?;
        runner.fleet.forget_history();
        let mut now = known;
        for status in runner.cluster.addrs().into_iter().filter_map(|it| runner.cluster.status(it))
        {
            now = now.max(status.term);
            failed_duties.extend(status.failed_duties.into_iter().map(|failed| failed.duty));
        }
        if now > known {
            bar.suspend(|| {
                eprintln!("gavel: an election in second {second}: term {}", gavel_types::Term(now))
            });
            known = now;
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    Ok(failed_duties)
}

/// The newest term that a node knows.
fn term(cluster: &PrivateCluster) -> Result<u64> {
    let statuses = cluster.addrs().into_iter().filter_map(|addr| cluster.status(addr));
    statuses.map(|status| status.term).max().context("no node answers")
}

impl SteadyReport {
    fn print(&self) {
        let Self { seconds, busy_threads, false_failovers, answered, .. } = self;
        println!(
            "{seconds} s beside {busy_threads} busy threads: {false_failovers} false failovers"
        );
        println!("answered {answered}, longest silence {:.1} ms", self.longest_silence_ms);
        self.failed_duties.iter().for_each(|duty| println!("a node has failed the duty {duty}"));
        println!("lost {}, duplicated {}", self.lost, self.duplicated);
        println!("timeout {} ms, lease {} ms", self.timeout_ms, self.lease_ms);
    }
}
