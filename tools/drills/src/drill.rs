//! `gavel lab drill failover`: how long clients wait when a cluster loses its primary, and whether
//! anything is lost.
//!
//! ```text
//! orders at a fixed rate --> the primary fails --> another node leads --> it comes back --> again
//!                            |<--- outage: until the first answer to an order first sent after it
//! ```
//!
//! Inputs -> outputs: a kind of failure and a number of trials -> what clients saw.
//! Invariants: the load is open-loop; at the end the books equal the sum of the sessions' reports.
//! Limits: memory for the messages of the run.
//! Not here: one failure (drill/fault.rs), the load and its checks (runner.rs).

mod crash;
mod fault;
mod feed;
mod fix_engine;
mod fix_message;
mod moves;
mod race;
mod report;
mod steady;
mod storm;
mod venue;
mod watch;

pub use fault::Kill;
pub(crate) use fault::trial;
pub use report::{DrillReport, Spread};
pub use steady::SteadyArgs;

use crate::cluster::{ClusterSetup, NODES};
use crate::hosts::{self, Hosts};
use crate::outcome::Outcome;
use crate::runner::{Preset, Runner};
use crate::{output, progress};
use anyhow::Result;
use std::path::PathBuf;
use std::time::Duration;

/// Sessions that trade.
const SESSIONS: usize = 2;

/// How long members take to rely on an order address again that they had lost.
const ADDRESS_RETURN: Duration = Duration::from_secs(4);

/// Without frequent snapshots, each trial would wait longer than the last for a node to restart.
const DEFAULT_CONFIG: &str = "[snapshots]\nevery_records = 10_000\n";

/// Subcommands of `gavel lab drill`.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum DrillVerb {
    /// Kill a single node at random moments under load, and check that every acknowledged order
    /// survives.
    Crash(crash::CrashArgs),
    /// Fail the primary of a loaded cluster repeatedly, and measure each outage.
    Failover(DrillArgs),
    /// Overcommit the CPUs of a cluster under load, and count false failovers.
    Steady(SteadyArgs),
    /// Inflict random faults of processes, networks, disks and members, and judge the history.
    Storm(storm::StormArgs),
    /// Move a symbol between two loaded clusters, and compare with a book that never moved.
    Move(moves::MoveDrillArgs),
    /// Lose packets, a line and primaries, and compare every subscriber of the feed with the log.
    Feed(feed::FeedArgs),
    /// Use a whole venue through changes and faults, and compare all that it tells with its log.
    Venue(venue::VenueArgs),
    /// Race the orders of two sessions, and count how often the later one is first in the log.
    Race(race::RaceArgs),
    /// Read the book of one node, for `drill storm`.
    #[command(hide = true)]
    Reader { data: PathBuf },
    /// Keep a running venue under load while a command runs, and report what its clients saw.
    Watch(watch::WatchArgs),
}

/// Arguments of `gavel lab drill failover`.
#[derive(Clone, Debug, clap::Args)]
pub struct DrillArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// How the primary fails.
    #[arg(long, value_enum, default_value = "crash")]
    pub kill: Kill,
    /// Number of failures.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub trials: u32,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

/// The private cluster of a drill, and its load.
#[derive(Clone, Debug, clap::Args)]
struct ClusterArgs {
    /// Number of nodes.
    #[arg(long, default_value_t = 3,
          value_parser = clap::value_parser!(u8).range(3..=*NODES.end() as i64))]
    nodes: u8,
    /// Acknowledgement rule.
    #[arg(long, default_value = "quorum", value_name = "RULE",
          value_parser = ["memory", "local", "held", "quorum"])]
    ack: String,
    /// Orders per second.
    #[arg(long, default_value_t = 1_000,
          value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    rate: u64,
    /// The nodes' configuration file, without a [cluster] section.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The nodes' `cluster.heartbeat_ms`.
    #[arg(long, value_name = "MS")]
    heartbeat_ms: Option<u64>,
    /// The nodes' `cluster.election_ms`.
    #[arg(long, value_name = "MS")]
    election_ms: Option<u64>,
    /// The nodes' `cluster.lease_ms`.
    #[arg(long, value_name = "MS")]
    lease_ms: Option<u64>,
}

impl ClusterArgs {
    /// Starts the nodes, with further lines of `[cluster]`, and establishes the sessions.
    fn start(&self, hosts: Option<Hosts>, keys: &str) -> Result<Runner> {
        let Self { nodes, ack, config, .. } = self.clone();
        let default = gavel_lab::config::temporary(DEFAULT_CONFIG)?;
        let config = config.or_else(|| Some(default.path().into()));
        let setup = ClusterSetup { nodes, ack, dir: None, config };
        let keys = self.keys() + keys;
        let rate = self.rate;
        Runner::start(Preset { hosts, keys, sessions: SESSIONS, rate, ..Preset::of(setup) })
    }

    /// The lines of `[cluster]` that the flags set.
    fn keys(&self) -> String {
        let keys = [
            ("heartbeat_ms", self.heartbeat_ms),
            ("election_ms", self.election_ms),
            ("lease_ms", self.lease_ms),
        ];
        let chosen = keys.iter().filter_map(|(key, ms)| Some(format!("{key} = {}\n", (*ms)?)));
        chosen.collect()
    }
}

/// Runs the verb.
///
/// # Errors
/// If the cluster or the sessions failed, so that there is nothing to judge.
pub fn run(verb: &DrillVerb) -> Result<Outcome> {
    let args = match verb {
        DrillVerb::Failover(args) => args,
        DrillVerb::Crash(args) => return crash::run(args),
        DrillVerb::Steady(args) => return steady::run(args),
        DrillVerb::Storm(args) => return storm::run(args),
        DrillVerb::Reader { data } => return storm::readers::serve(data),
        DrillVerb::Move(args) => return moves::run(args),
        DrillVerb::Feed(args) => return feed::run(args),
        DrillVerb::Venue(args) => return venue::run(args),
        DrillVerb::Race(args) => return race::run(args),
        DrillVerb::Watch(args) => return watch::run(args),
    };
    if args.kill.needs_hosts() {
        hosts::move_in()?;
    }
    let report = failover(args)?;
    output::print(&report, args.json, DrillReport::print_table)?;
    Ok(Outcome::success_if(report.agrees()))
}

fn failover(args: &DrillArgs) -> Result<DrillReport> {
    let mut runner = if args.kill.needs_hosts() {
        let keys = format!("local_ms_max = {}\n", fault::ALONE_MAX.as_millis());
        args.cluster.start(Some(Hosts::new(args.cluster.nodes)?), &keys)?
    } else {
        args.cluster.start(None, "")?
    };
    let mut trials = Vec::new();
    let bar = progress::bar(u64::from(args.trials), "drill");
    for _ in 0..args.trials {
        if args.kill == Kill::OrderSwitch && !trials.is_empty() {
            runner.trade_for(ADDRESS_RETURN)?;
        }
        fault::await_healthy(&mut runner)?;
        trials.push(trial(args.kill, &mut runner)?);
        bar.inc(1);
    }
    bar.finish_and_clear();
    let lost = runner.count_lost()?;
    let counts = runner.fleet.counts();
    let timing = runner.cluster.timing();
    let spread = |of: fn(&fault::Trial) -> Option<Duration>| {
        Spread::of(&trials.iter().filter_map(of).collect::<Vec<_>>())
    };
    Ok(DrillReport {
        trials: args.trials,
        outage_ms: spread(|it| Some(it.outage)),
        detect_ms: spread(|it| Some(it.detected)),
        elect_ms: spread(|it| Some(it.outage - it.detected)),
        lost,
        duplicated: counts.duplicates,
        rolled_back: counts.rolled_back,
        unnamed_rollbacks: counts.unnamed_rollbacks,
        kill_to_refused_ms: spread(|it| it.refused).p50,
        timeout_ms: timing.election_ns / 1_000_000,
        lease_ms: timing.lease_ns / 1_000_000,
    })
}
