//! The command line.

use crate::schedule::Arrivals;
use crate::validity::HostClass;
use clap::builder::RangedU64ValueParser;
use gavel_lab::load::Mix;
use std::path::{Path, PathBuf};

/// Most messages a second that can be asked for.
pub(crate) const RATE_MAX: u64 = 10_000_000;

/// Measures the latency of a private node or cluster. Exit status: 0 valid, 1 invalid or short of
/// its aim, 2 could not run.
#[derive(Debug, clap::Parser)]
#[command(name = "gavel-load", version)]
pub(crate) struct Args {
    #[command(subcommand)]
    pub(crate) verb: Verb,
    /// Print one line of JSON.
    #[arg(long, global = true)]
    pub(crate) json: bool,
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Verb {
    /// One run at one rate.
    Run(crate::measure::RunArgs),
    /// Runs at rising rates, and finds the highest that keeps a bound on p99.
    Sweep(crate::sweep::SweepArgs),
    /// Runs two builds or configurations in turns, and says whether they differ.
    Compare(crate::compare::CompareArgs),
    /// Sizes memory, rings, log and network for a venue, and tries twice its peak on this host.
    Plan(crate::capacity::PlanArgs),
}

/// What is measured, and under which flow.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Scenario {
    /// Number of nodes; 1 runs without a cluster.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub(crate) nodes: u8,
    /// A cluster's acknowledgement rule: local, held, quorum or durable=D,held=H.
    #[arg(long, default_value = "quorum", value_name = "RULE", value_parser = rule)]
    pub(crate) ack: String,
    /// How clients and nodes are connected.
    #[arg(long, value_enum, default_value = "loopback")]
    pub(crate) network: Network,
    /// The nodes' configuration file, without a [cluster] section.
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// The `gaveld`, `gavel` or `gavel-load` that is measured. Default: this program.
    #[arg(long, value_name = "FILE")]
    pub(crate) binary: Option<PathBuf>,
    /// A directory on the disk to measure; the logs are removed afterwards. Default: --out.
    #[arg(long, value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// How long a run is measured.
    #[arg(long, default_value_t = 10.0, value_parser = between(0.1, 3_600.0))]
    pub(crate) seconds: f64,
    /// Seconds of unmeasured load before the run.
    #[arg(long, default_value_t = 2.0, value_parser = between(0.0, 600.0))]
    pub(crate) warmup: f64,
    /// The pattern of arrivals.
    #[arg(long, value_enum, default_value = "fixed")]
    pub(crate) schedule: Arrivals,
    /// Sessions that take turns.
    #[arg(long, default_value_t = 2, value_parser = up_to(1_024))]
    pub(crate) sessions: u64,
    /// The kinds of messages.
    #[arg(long, value_enum, default_value = "balanced")]
    pub(crate) mix: Mix,
    /// Trade this many generated symbols in place of the configuration's.
    #[arg(long, value_parser = up_to(10_000))]
    pub(crate) symbols: Option<u64>,
    /// The n-th symbol gets flow in proportion to 1 / n^ZIPF.
    #[arg(long, default_value_t = 1.0, value_parser = between(0.0, 10.0))]
    pub(crate) zipf: f64,
    /// Seed of the schedule and the flow.
    #[arg(long, default_value_t = 1)]
    pub(crate) seed: u64,
    /// The thresholds of validity.
    #[arg(long, value_enum, default_value = "shared")]
    pub(crate) host: HostClass,
    /// Where the report and the results go. Files of an earlier run are replaced.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: PathBuf,
}

impl Scenario {
    /// The directory that holds the nodes' logs during a run.
    pub(crate) fn logs(&self) -> &Path {
        self.data.as_ref().unwrap_or(&self.out)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Network {
    Loopback,
    /// Each node in a network namespace of its own, on kernel sockets.
    Veth,
    /// As veth, with AF_XDP for orders and peers. It needs root.
    Xdp,
}

impl Network {
    /// Unless the network is loopback, the first call runs the command line again in a new
    /// namespace.
    pub(crate) fn enter(self) -> anyhow::Result<()> {
        if self == Self::Loopback { Ok(()) } else { gavel_lab::hosts::move_in() }
    }
}

/// Faults that are planted in a run, to test the report.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct Faults {
    /// Stop the primary's process for this many milliseconds in each second.
    #[arg(long, value_name = "MS", value_parser = up_to(450))]
    pub(crate) stall_ms: Option<u64>,
    /// Kill the primary of a cluster after this share of the run.
    #[arg(long, value_name = "PERCENT", value_parser = up_to(99), conflicts_with = "stall_ms")]
    pub(crate) kill_at: Option<u64>,
    /// Give the node another priority rule than the reference book, so that its fills are wrong.
    #[arg(long)]
    pub(crate) wrong_fills: bool,
}

/// A whole number from 1 to `most`.
pub(crate) fn up_to(most: u64) -> RangedU64ValueParser<u64> {
    RangedU64ValueParser::new().range(1..=most)
}

pub(crate) fn between(least: f64, most: f64) -> impl Fn(&str) -> Result<f64, String> + Clone {
    move |text| {
        let number = text.parse().ok().filter(|number| (least..=most).contains(number));
        number.ok_or_else(|| format!("a number from {least} to {most} is expected"))
    }
}

pub(crate) fn rule(text: &str) -> Result<String, String> {
    let rule = text.parse::<gavel_contract::CopyRule>();
    rule.map(|rule| rule.to_string()).map_err(|error| error.to_string())
}

/// An enum value's name on the command line.
pub(crate) fn name_of(choice: &impl clap::ValueEnum) -> String {
    choice.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}
