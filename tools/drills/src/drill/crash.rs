//! `gavel lab drill crash`: kills one node at random moments under load, while its log rotates and
//! snapshots are written.
//!
//! Inputs -> outputs: a number of kills and a seed -> whether every acknowledged order survived.
//! Invariants checked: after each restart every message is answered once, the report streams have
//! no gap, and the books equal the sessions' live orders. At the end the reports and the book in
//! the node's log equal those of an uninterrupted run of the same messages.
//! Limits: segments and snapshots are counted from the data directory after each kill, so those
//! that are created and removed between two kills are missed.
//! Not here: a crash of the host; SIGKILL leaves the page cache intact.

use crate::load::{REST, Sessions};
use crate::outcome::Outcome;
use crate::pause::pause;
use crate::runner::{Ending, Preset, Runner};
use crate::{output, progress, state_digest};
use anyhow::{Context, Result};
use gavel_types::Random;
use serde::Serialize;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Most messages submitted between two polls.
const BATCH_MAX: u64 = 64;

/// Longest wait until the first log segment is recycled.
const RECYCLE_TIMEOUT: Duration = Duration::from_secs(120);

/// Arguments of `gavel lab drill crash`.
#[derive(Clone, Debug, clap::Args)]
pub struct CrashArgs {
    /// Times that the node is killed.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..))]
    pub kills: u64,
    /// Seed of the order flow and of the kill times.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Sessions that trade with each other.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u8).range(1..=64))]
    pub sessions: u8,
    /// Longest time between two kills (ms).
    #[arg(long, default_value_t = 400, value_parser = clap::value_parser!(u64).range(1..))]
    pub spell_ms: u64,
    /// A new data directory for the node; by default a temporary one.
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// The node's configuration file. Without it: segments of 1 MiB, and many snapshots.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Records between two snapshots.
    #[arg(long, default_value_t = 1_500, value_parser = clap::value_parser!(u64).range(1..))]
    #[arg(conflicts_with = "config")]
    pub snapshot_every: u64,
    /// Begin killing only after old segments were recycled. Exit with status 1 unless the run saw
    /// segment rotation, snapshots, and a recovery from a snapshot.
    #[arg(long)]
    pub over_snapshots: bool,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

#[derive(Default, Serialize)]
struct CrashReport {
    kills: u64,
    /// Kills that hit the node while it was recovering from the previous one.
    kills_in_recovery: u64,
    /// How often the log moved on to a new segment file.
    rotations: u64,
    snapshots: u64,
    /// Recoveries that needed a snapshot, because the first segment had been recycled.
    recoveries_from_snapshot: u64,
    seed: u64,
    answered: u64,
    accepted: u64,
    trades: u64,
    reports: u64,
    resent: u64,
    /// Acknowledged orders that the engine did not know.
    missing: u64,
    duplicated: u64,
    /// Gaps in the report streams.
    gaps: u64,
    /// Reports that contradict earlier ones.
    faults: u64,
    books_compared: u64,
    /// Books that differed from the sessions' live orders.
    books_different: u64,
    /// Sessions whose reports are not those of an uninterrupted run.
    streams_different: u64,
    /// The digest of the book in the node's log.
    book_digest: String,
    /// The digest of the book after an uninterrupted run of the same messages.
    expected_digest: String,
    /// The median time from a kill until every message was answered.
    settled_ms_p50: f64,
    settled_ms_max: f64,
    elapsed_s: f64,
}

impl CrashReport {
    /// True if everything that was acknowledged exists exactly once.
    fn agrees(&self) -> bool {
        let bad = self.missing + self.duplicated + self.gaps + self.faults;
        bad + self.books_different + self.streams_different == 0
            && self.book_digest == self.expected_digest
    }

    /// True if the run saw a rotation, a snapshot, and a recovery from a snapshot.
    fn is_over_snapshots(&self) -> bool {
        self.rotations > 0 && self.snapshots > 0 && self.recoveries_from_snapshot > 0
    }
}

pub(crate) fn run(args: &CrashArgs) -> Result<Outcome> {
    let (report, faults) = drill(args)?;
    output::print(&report, args.json, print_table)?;
    for fault in faults {
        eprintln!("gavel: {fault}");
    }
    let met = !args.over_snapshots || report.is_over_snapshots();
    if !met {
        eprintln!("gavel: the drill met no rotation, no snapshot, or no start from one");
    }
    Ok(Outcome::success_if(report.agrees() && met))
}

fn print_table(report: &CrashReport) {
    let CrashReport { kills, kills_in_recovery, accepted, trades, .. } = report;
    println!("kills      {kills}, {kills_in_recovery} of them while it was recovering");
    let rotations = report.rotations;
    let snapshots = report.snapshots;
    let recoveries = report.recoveries_from_snapshot;
    println!(
        "log        {rotations} rotations, {snapshots} snapshots, {recoveries} recoveries from one"
    );
    println!(
        "flow       {} messages answered, {accepted} orders, {trades} trades",
        report.answered
    );
    println!("resent     {} messages; {} reports received", report.resent, report.reports);
    let missing = report.missing;
    let duplicated = report.duplicated;
    let gaps = report.gaps;
    println!("missing    {missing}");
    println!("duplicated {duplicated}");
    println!("gaps       {gaps}, other contradictions {}", report.faults);
    println!("books      {} compared, {} different", report.books_compared, report.books_different);
    println!("streams    {} differ from an uninterrupted run", report.streams_different);
    println!("digest     {} node, {} uninterrupted", report.book_digest, report.expected_digest);
    let p50 = report.settled_ms_p50;
    let max = report.settled_ms_max;
    println!("settled    {p50:.0} ms after a kill (median), {max:.0} ms at most");
    println!("verdict    {}", if report.agrees() { "everything stands" } else { "BROKEN" });
}

/// The segments and snapshots seen in the node's data directory.
#[derive(Debug, Default)]
struct Traces {
    first_segment: u64,
    last_segment: u64,
    snapshots: BTreeSet<u64>,
}

impl Traces {
    /// Lists the data directory, and adds to what was seen before.
    fn look(&mut self, data: &Path) -> Result<()> {
        let mut segments = BTreeSet::new();
        for entry in std::fs::read_dir(data).context("the node's directory cannot be listed")? {
            let name = entry.context("the node's directory cannot be listed")?.file_name();
            let name = name.to_string_lossy();
            segments.extend(number(&name, "wal-", ".seg"));
            self.snapshots.extend(number(&name, "snap-", ".gvs"));
        }
        self.first_segment = segments.first().copied().unwrap_or(0);
        self.last_segment = self.last_segment.max(segments.last().copied().unwrap_or(0));
        Ok(())
    }

    /// The number of finished segments: all but the one being written and the one prepared next.
    fn rotations(&self) -> u64 {
        self.last_segment.saturating_sub(2)
    }
}

/// Parses the hexadecimal number between `prefix` and `suffix` in a file's name.
fn number(name: &str, prefix: &str, suffix: &str) -> Option<u64> {
    let digits = name.strip_circumfix(prefix, suffix)?;
    u64::from_str_radix(digits, 16).ok()
}

struct Crashes {
    runner: Runner,
    node: SocketAddr,
    data: PathBuf,
    random: Random,
    /// The counts of kills and recoveries so far. The rest is filled in at the end.
    report: CrashReport,
    traces: Traces,
    settled_ms: Vec<f64>,
}

/// Runs the drill. Returns its report, and a description of each fault found.
fn drill(args: &CrashArgs) -> Result<(CrashReport, Vec<String>)> {
    let every = args.snapshot_every;
    let busy = format!("[journal]\nsegment_mib = 1\n\n[snapshots]\nevery_records = {every}\n");
    let busy = gavel_lab::config::temporary(&busy)?;
    let config = args.config.clone().or_else(|| Some(busy.path().into()));
    let began = Instant::now();
    let single = Preset::single(args.data.clone(), config);
    let runner =
        Runner::start(Preset { sessions: args.sessions.into(), seed: args.seed, ..single })?;
    let mut crashes = Crashes {
        node: runner.primary()?,
        data: runner.cluster.dir().to_owned(),
        runner,
        random: Random::new(!args.seed),
        report: CrashReport::default(),
        traces: Traces::default(),
        settled_ms: Vec::new(),
    };
    let bar = progress::bar(args.kills, "crashes");
    if args.over_snapshots {
        crashes.trade_until_recycled(args.spell_ms)?;
    }
    while crashes.report.kills < args.kills {
        crashes.burst(args.spell_ms)?;
        crashes.idle(args.spell_ms)?;
        crashes.crash(args.kills)?;
        crashes.runner.compare_books()?;
        bar.set_position(crashes.report.kills);
    }
    bar.finish_and_clear();
    crashes.finish(args, began)
}

impl Crashes {
    /// Sends orders as fast as the node takes them, for a random time.
    fn burst(&mut self, spell_ms: u64) -> Result<()> {
        let until = Instant::now() + Duration::from_micros(self.random.modulo(spell_ms * 1_000));
        loop {
            for _ in 0..self.random.modulo(BATCH_MAX) {
                if !self.runner.fleet.submit(Instant::now())? {
                    break;
                }
            }
            if Instant::now() >= until {
                return Ok(());
            }
            if self.runner.fleet.poll(&mut |_| {})? == 0 {
                pause(REST);
            }
        }
    }

    /// Trades until the first segment is recycled, after which every start needs a snapshot.
    fn trade_until_recycled(&mut self, spell_ms: u64) -> Result<()> {
        let began = Instant::now();
        while self.traces.first_segment <= 1 {
            anyhow::ensure!(
                began.elapsed() < RECYCLE_TIMEOUT,
                "no log segment was recycled within {RECYCLE_TIMEOUT:?}: are snapshots enabled?"
            );
            self.burst(spell_ms)?;
            self.idle(spell_ms)?;
            self.traces.look(&self.data)?;
        }
        Ok(())
    }

    /// In half of the cases, sends nothing for a random time, so that the low-priority thread that
    /// writes snapshots gets the CPU.
    fn idle(&mut self, spell_ms: u64) -> Result<()> {
        if self.random.modulo(100) < 50 {
            return Ok(());
        }
        let until = Instant::now() + Duration::from_micros(self.random.modulo(2_000 * spell_ms));
        while Instant::now() < until {
            if self.runner.fleet.poll(&mut |_| {})? == 0 {
                pause(REST);
            }
        }
        Ok(())
    }

    /// Kills the node, sometimes again during recovery, and waits until every message is answered.
    fn crash(&mut self, kills_max: u64) -> Result<()> {
        // In half of the cases the last messages are in flight at the kill.
        if self.random.modulo(100) < 50 {
            self.runner.fleet.flush();
        }
        let killed = Instant::now();
        self.runner.cluster.kill(self.node)?;
        self.traces.look(&self.data)?;
        self.report.kills += 1;
        self.runner.cluster.restart(self.node)?;
        while self.report.kills < kills_max && self.random.modulo(100) < 25 {
            pause(Duration::from_micros(self.random.modulo(60_000)));
            self.runner.cluster.kill(self.node)?;
            self.report.kills += 1;
            self.report.kills_in_recovery += 1;
            self.runner.cluster.restart(self.node)?;
        }
        self.runner.cluster.node(self.node)?.wait_ready()?;
        self.report.recoveries_from_snapshot += u64::from(self.traces.first_segment > 1);
        self.runner.fleet.settle(&mut |_| {})?;
        self.settled_ms.push(killed.elapsed().as_secs_f64() * 1e3);
        Ok(())
    }

    fn finish(mut self, args: &CrashArgs, began: Instant) -> Result<(CrashReport, Vec<String>)> {
        self.runner.fleet.settle(&mut |_| {})?;
        let ending = self.runner.finish()?;
        let Ending { cluster, findings, resent, books_compared, books_different, .. } = ending;
        let mut book_digests = ending.book_digests;
        self.traces.look(cluster.dir())?;
        let counts = findings.counts;
        self.settled_ms.sort_by(f64::total_cmp);
        let report = CrashReport {
            rotations: self.traces.rotations(),
            snapshots: self.traces.snapshots.len() as u64,
            seed: args.seed,
            answered: counts.answered,
            accepted: counts.accepted,
            trades: counts.trades,
            reports: counts.reports,
            resent,
            missing: counts.missing,
            duplicated: counts.duplicates,
            gaps: counts.gaps,
            faults: counts.faults,
            books_compared,
            books_different: books_different.len() as u64,
            streams_different: findings.streams_bad,
            book_digest: book_digests.remove(0),
            expected_digest: state_digest::show(findings.expected_digest),
            settled_ms_p50: self.settled_ms.get(self.settled_ms.len() / 2).copied().unwrap_or(0.0),
            settled_ms_max: self.settled_ms.last().copied().unwrap_or(0.0),
            elapsed_s: began.elapsed().as_secs_f64(),
            ..self.report
        };
        Ok((report, [books_different, findings.faults].concat()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotations_and_snapshots_are_counted_from_file_names() {
        let dir = tempfile::tempdir().unwrap();
        let mut traces = Traces::default();
        traces.look(dir.path()).unwrap();
        assert_eq!((traces.first_segment, traces.rotations()), (0, 0));
        for name in ["wal-000000000000000b.seg", "wal-000000000000000a.seg", "wal-1.seg.tmp"] {
            std::fs::write(dir.path().join(name), "").unwrap();
        }
        std::fs::write(dir.path().join("snap-00000000000000ff.gvs"), "").unwrap();
        std::fs::write(dir.path().join("snap-00000000000000fe.gvs.tmp"), "").unwrap();
        traces.look(dir.path()).unwrap();
        assert_eq!((traces.first_segment, traces.rotations()), (10, 9));
        assert!(traces.snapshots.iter().eq([&255]));
    }
}
