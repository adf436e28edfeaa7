//! `gavel lab drill storm`: random faults for a cluster of real processes, and a verdict on what
//! its clients saw.
//!
//! ```text
//! sessions trade (clients.rs)     \
//! every node is read (readers.rs)  > history.rs -> check.rs
//! faults (faults.rs, disks.rs)    /
//! ```
//!
//! Invariants: each node has a network namespace and a file system of its own; the checker uses
//! none of Gavel's code.
//! Limits: memory for the history.

mod check;
mod clients;
mod disks;
mod faults;
mod history;
pub(super) mod readers;

use crate::cluster::{ClusterSetup, NODES, PrivateCluster};
use crate::hosts::{self, Hosts};
use crate::outcome::Outcome;
use crate::output;
use anyhow::{Result, anyhow};
use clap::ValueEnum;
use faults::{Fault, Storm, Tally};
use history::History;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

/// Small nodes that compact often, so that members come back by the log and by snapshots.
const CONFIG: &str = "[journal]\nsegment_mib = 4\n[book]\norders_max = 65536\n\
                      [snapshots]\nevery_records = 2000\n";
const CLUSTER_KEYS: &str = "verify_s = 2\nretain_mib = 8\n";

/// Arguments of `gavel lab drill storm`.
#[derive(Clone, Debug, clap::Args)]
pub struct StormArgs {
    /// Number of nodes.
    #[arg(long, default_value_t = 3,
          value_parser = clap::value_parser!(u8).range(3..=*NODES.end() as i64))]
    nodes: u8,
    /// How long faults are injected. Each kind is injected at least once.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(0..=86_400))]
    seconds: u64,
    /// Orders and cancels per second.
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// The kinds of fault; by default all.
    #[arg(long, value_enum, value_delimiter = ',')]
    faults: Vec<Fault>,
    /// Chooses faults and orders. Their timing differs from run to run.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

#[derive(Serialize)]
struct StormReport {
    seconds: u64,
    requests: usize,
    reads: usize,
    /// Terms whose primaries sent reports.
    primaries: usize,
    faults: BTreeMap<String, Tally>,
    violation: Option<String>,
}

/// The clock of a history, and whether the storm has ended.
struct Timeline {
    began: Instant,
    is_over: AtomicBool,
}

impl Timeline {
    fn now_ns(&self) -> u64 {
        self.began.elapsed().as_nanos() as u64
    }
}

pub(super) fn run(args: &StormArgs) -> Result<Outcome> {
    hosts::move_in()?;
    let hosts = Hosts::new(args.nodes)?;
    hosts.drop_incoming(1, None)?;
    let disks = disks::Disks::mount(args.nodes)?;
    let config = disks.dir().join("storm.toml");
    std::fs::write(&config, CONFIG)?;
    let dir = Some(disks.dir().to_owned());
    let config = Some(config);
    let setup = ClusterSetup { nodes: args.nodes, ack: "quorum".into(), dir, config };
    let cluster = PrivateCluster::start_with(
        &gavel_lab::node::own_binary()?,
        &setup,
        Some(hosts),
        CLUSTER_KEYS,
    )?;
    let addrs = cluster.addrs();
    let readers = readers::start(&cluster)?;
    let kinds = if args.faults.is_empty() { Fault::value_variants() } else { &args.faults };
    let mut storm = Storm::new(cluster, args.seed);
    let time = &Timeline { began: Instant::now(), is_over: false.into() };
    let mut history = History::default();
    let ended = std::thread::scope(|scope| {
        let trading = scope.spawn(|| {
            clients::trade(&addrs, args, time).inspect_err(|_| time.is_over.store(true, Relaxed))
        });
        let reading: Vec<_> = readers.into_iter().map(|it| scope.spawn(|| it.read(time))).collect();
        let stormed = storm.run(kinds, Duration::from_secs(args.seconds), time);
        time.is_over.store(true, Relaxed);
        history.sessions =
            stormed.and(trading.join().map_err(|_| anyhow!("a client panicked"))?)?;
        for reader in reading {
            history.reads.extend(reader.join().map_err(|_| anyhow!("a reader panicked"))??);
        }
        storm.verify()
    });
    let reports = history.sessions.iter().flat_map(|session| &session.reports);
    let terms: std::collections::BTreeSet<_> = reports.map(|it| it.sender_term).collect();
    let report = StormReport {
        seconds: time.began.elapsed().as_secs(),
        requests: history.sessions.iter().map(|session| session.requests.len()).sum(),
        reads: history.reads.len(),
        primaries: terms.len(),
        faults: std::mem::take(&mut storm.tally),
        violation: ended
            .map_err(|it| format!("{it:#}"))
            .and_then(|()| check::check(&history))
            .err(),
    };
    output::print(&report, args.json, StormReport::print)?;
    Ok(Outcome::success_if(report.violation.is_none()))
}

impl StormReport {
    fn print(&self) {
        println!("fault          times  at the primary  it was replaced  at the latest after");
        for (name, Tally { times, at_primary, replaced, replaced_ms_max }) in &self.faults {
            println!("{name:<13}{times:>7}{at_primary:>16}{replaced:>17}{replaced_ms_max:>18} ms");
        }
        let Self { seconds, requests, reads, primaries, .. } = self;
        println!("{seconds} s: {requests} requests, {reads} reads, {primaries} primaries");
        match &self.violation {
            None => println!("exactly once, linearizable, one primary at a time, equal digests"),
            Some(what) => println!("VIOLATION: {what}"),
        }
    }
}
