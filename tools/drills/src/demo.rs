//! `gavel lab demo`: a few seconds of trading on one node, with a crash in the middle.
//!
//! Inputs -> outputs: a number of orders and a rate -> what clients saw: latency, the outage, and
//! whether anything was lost.
//! Invariants: messages follow a fixed schedule, and latency counts from when each one was due.
//! Not here: measurements that check their own validity (gavel-load).

mod cluster;

use crate::load::Answer;
use crate::outcome::Outcome;
use crate::runner::{Ending, Preset, Runner};
use crate::{output, progress, state_digest};
use anyhow::{Context, Result};
use hdrhistogram::Histogram;
use serde::Serialize;
use std::path::PathBuf;
use std::time::Instant;

/// The upper bound of the histograms: an hour.
const LATENCY_MAX_NS: u64 = 3_600_000_000_000;

/// Arguments of `gavel lab demo`.
#[derive(Clone, Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct DemoArgs {
    /// The demonstration to run; by default the crash and recovery of a single node.
    #[command(subcommand)]
    pub what: Option<DemoKind>,
    /// Messages to send.
    #[arg(long, default_value_t = 40_000, value_parser = clap::value_parser!(u64).range(100..))]
    pub orders: u64,
    /// Messages per second.
    #[arg(long, default_value_t = 5_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub rate: u64,
    /// Sessions that trade with each other.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u8).range(1..=64))]
    pub sessions: u8,
    /// Seed of the generated order flow.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// A new data directory for the node; by default a temporary one.
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// The node's configuration file.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

/// The other demonstrations.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum DemoKind {
    /// Three nodes: the primary is killed under load, a standby takes over, the old primary
    /// rejoins.
    Cluster(cluster::ClusterDemoArgs),
}

/// Percentiles of the time from when a message was due until its answer (us).
#[derive(Serialize)]
struct LatencyUs {
    count: u64,
    p50: f64,
    p99: f64,
    p999: f64,
    max: f64,
}

#[derive(Serialize)]
struct DemoReport {
    answered: u64,
    accepted: u64,
    trades: u64,
    reports: u64,
    /// Messages scheduled per second.
    rate: u64,
    /// The latency of messages that were answered before the kill.
    before: LatencyUs,
    /// The latency of messages that were due after the node had recovered.
    after: LatencyUs,
    /// The latency of messages that the kill and the recovery delayed.
    delayed: LatencyUs,
    /// From the kill to the first answer to a message first sent after it.
    outage_ms: f64,
    /// From the restart to the first answer to a message first sent after the kill.
    recovery_ms: f64,
    resent: u64,
    /// Acknowledged orders, or reports, that are missing.
    lost: u64,
    duplicated: u64,
    /// Contradictory reports, and books and report streams that differ from the expected ones.
    faults: u64,
    /// The digest of the book in the node's log.
    book_digest: String,
    /// The digest of the book after an uninterrupted run of the same messages.
    expected_digest: String,
    /// sha256 over all reports received.
    reports_digest: String,
}

impl DemoReport {
    /// True if nothing was lost, repeated or changed.
    fn agrees(&self) -> bool {
        self.lost + self.duplicated + self.faults == 0 && self.book_digest == self.expected_digest
    }
}

/// Runs the verb.
///
/// # Errors
/// If node or sessions failed.
pub fn run(args: &DemoArgs) -> Result<Outcome> {
    if let Some(DemoKind::Cluster(args)) = &args.what {
        return cluster::run(args);
    }
    let (report, faults) = demo(args)?;
    output::print(&report, args.json, print_story)?;
    for fault in faults {
        eprintln!("gavel: {fault}");
    }
    Ok(Outcome::success_if(report.agrees()))
}

fn print_story(report: &DemoReport) {
    let DemoReport { answered, accepted, trades, rate, .. } = report;
    println!("A private node: one process, real TCP, its log on a real disk.");
    println!();
    println!("  flow       {answered} messages at {rate} /s: {accepted} orders, {trades} trades");
    println!("  latency    from a message's scheduled time to its durable answer:");
    for (when, latency) in
        [("before", &report.before), ("after", &report.after), ("delayed", &report.delayed)]
    {
        let LatencyUs { count, p50, p99, p999, max } = latency;
        println!(
            "    {when:<8} p50 {p50:>8.0} us   p99 {p99:>8.0} us   p99.9 {p999:>8.0} us   \
             max {max:>8.0} us   ({count})"
        );
    }
    println!();
    println!("In the middle the node was killed (SIGKILL) and started again.");
    println!();
    println!("  recovery   {:.0} ms from restart to the first new answer", report.recovery_ms);
    println!("  outage     {:.0} ms from kill to the same, as clients saw it", report.outage_ms);
    println!("  resent     {} messages that were on their way when it died", report.resent);
    println!();
    println!("Then everything was counted.");
    println!();
    println!("  reports    {}, in order, without a gap", report.reports);
    println!("  lost       {}", report.lost);
    println!("  duplicated {}", report.duplicated);
    println!("  wrong      {}", report.faults);
    println!("  reports    sha256 {}", report.reports_digest);
    println!("  book       {} in the node's log", report.book_digest);
    println!("             {} in an uninterrupted run", report.expected_digest);
    println!();
    let verdict =
        if report.agrees() { "Every order once, every report once." } else { "It does not agree." };
    println!("{verdict}");
}

/// Latencies before, during and after the outage.
struct Latencies {
    before: Histogram<u64>,
    after: Histogram<u64>,
    delayed: Histogram<u64>,
    killed: Option<Instant>,
    /// When the first answer came to a message that was first submitted after the kill.
    recovered: Option<Instant>,
}

impl Latencies {
    fn record(&mut self, Answer { due, submitted, answered }: Answer) {
        if self.killed.is_some_and(|killed| submitted > killed) {
            self.recovered.get_or_insert(answered);
        }
        let histogram = match (self.killed, self.recovered) {
            (None, _) => &mut self.before,
            (_, Some(recovered)) if due > recovered => &mut self.after,
            _ => &mut self.delayed,
        };
        histogram.saturating_record(answered.duration_since(due).as_nanos() as u64);
    }
}

/// Runs the demonstration. Returns its report, and a description of each fault found.
fn demo(args: &DemoArgs) -> Result<(DemoReport, Vec<String>)> {
    let bar = progress::bar(args.orders, "demo");
    let before = Histogram::new_with_bounds(1, LATENCY_MAX_NS, 3)?;
    let after = before.clone();
    let delayed = before.clone();
    let mut times = Latencies { before, after, delayed, killed: None, recovered: None };
    let DemoArgs { sessions, seed, rate, data, config, .. } = args.clone();
    let preset = Preset { sessions: sessions.into(), seed, rate, ..Preset::single(data, config) };
    let mut runner = Runner::start(preset)?;
    let node = runner.primary()?;
    gavel_io::cpu::shorten_slice();
    let send_until = |runner: &mut Runner, times: &mut Latencies, count: u64| {
        runner.load.sent_max = count as usize;
        while runner.load.next_due().is_some() {
            runner.step(&mut |answer| times.record(answer))?;
            runner.cluster.ended()?.map_or(Ok(()), |what| Err(anyhow::anyhow!(what)))?;
            bar.set_position(runner.load.sent as u64);
        }
        anyhow::Ok(())
    };
    bar.set_message("trading");
    send_until(&mut runner, &mut times, args.orders / 2)?;
    let killed = *times.killed.insert(Instant::now());
    runner.cluster.kill(node)?;
    let restarted = Instant::now();
    runner.cluster.restart(node)?;
    bar.set_message("trading after the kill");
    send_until(&mut runner, &mut times, args.orders)?;
    runner.cluster.node(node)?.wait_ready()?;
    runner.fleet.settle(&mut |answer| times.record(answer))?;
    runner.compare_books()?;
    bar.set_message("replaying the log");
    let Ending { findings, resent, books_different, mut book_digests, .. } = runner.finish()?;
    bar.finish_and_clear();
    let recovered = times.recovered.context("no new message was answered after the kill")?;
    let counts = findings.counts;
    let report = DemoReport {
        answered: counts.answered,
        accepted: counts.accepted,
        trades: counts.trades,
        reports: counts.reports,
        rate,
        before: show(&times.before),
        after: show(&times.after),
        delayed: show(&times.delayed),
        outage_ms: (recovered - killed).as_secs_f64() * 1e3,
        recovery_ms: (recovered - restarted).as_secs_f64() * 1e3,
        resent,
        lost: counts.missing + counts.gaps,
        duplicated: counts.duplicates,
        faults: counts.faults + findings.streams_bad + books_different.len() as u64,
        book_digest: book_digests.remove(0),
        expected_digest: state_digest::show(findings.expected_digest),
        reports_digest: findings.reports_digest,
    };
    Ok((report, [books_different, findings.faults].concat()))
}

fn show(histogram: &Histogram<u64>) -> LatencyUs {
    let us = |nanos: u64| nanos as f64 / 1e3;
    LatencyUs {
        count: histogram.len(),
        p50: us(histogram.value_at_quantile(0.5)),
        p99: us(histogram.value_at_quantile(0.99)),
        p999: us(histogram.value_at_quantile(0.999)),
        max: us(histogram.max()),
    }
}
