//! The command line.

use crate::funding::ACCOUNTS_MAX;
use crate::schedule::Arrivals;
use crate::validity::HostClass;
use clap::builder::RangedU64ValueParser;
use gavel_lab::hosts::Network;
use gavel_lab::load::Mix;
use gavel_types::{Account, Price};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Most messages a second that can be asked for.
pub(crate) const RATE_MAX: u64 = 10_000_000;

/// Measures the latency of a running venue, or of a private node or cluster. Exit status: 0 valid,
/// 1 invalid or short of its aim, 2 could not run.
#[derive(Debug, clap::Parser)]
#[command(name = "gavel-load", version = gavel_text::version())]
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
    /// Checks and measures this host before a venue opens on it: a verdict and a remedy for each of
    /// tuning, jitter, disk, card, order of arrival and latency.
    Qualify(crate::qualify::QualifyArgs),
}

/// What is measured, and under which flow.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Scenario {
    /// Number of nodes; 1 runs without a cluster.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub(crate) nodes: u8,
    /// A cluster's acknowledgement rule: memory, local, held, quorum or durable=D,held=H.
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
    /// A directory on the disk to measure, for the floor and the private nodes' logs, which are
    /// removed afterwards. Default: --out.
    #[arg(long, value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// How long a run is measured.
    #[arg(long, default_value_t = 10.0, value_parser = between(0.1, 3_600.0))]
    pub(crate) seconds: f64,
    /// Seconds of unmeasured load before the run.
    #[arg(long, default_value_t = 2.0, value_parser = between(0.0, 600.0))]
    pub(crate) warmup: f64,
    /// How long a bare durable server is measured before the run; 0 leaves the floor out.
    #[arg(long, default_value_t = 2.0, value_parser = between(0.0, 3_600.0))]
    pub(crate) floor_seconds: f64,
    /// The pattern of arrivals.
    #[arg(long, value_enum, default_value = "fixed")]
    pub(crate) schedule: Arrivals,
    /// Sessions that take turns.
    #[arg(long, default_value_t = 2, value_parser = up_to(1_024))]
    pub(crate) sessions: u64,
    /// The kinds of messages.
    #[arg(long, value_enum, default_value = "balanced")]
    pub(crate) mix: Mix,
    /// Trade this many generated symbols in place of the configuration's. With --connect: at most
    /// this many of the venue's (default 64).
    #[arg(long, value_parser = up_to(10_000))]
    pub(crate) symbols: Option<u64>,
    /// The n-th symbol gets flow in proportion to 1 / n^ZIPF.
    #[arg(long, default_value_t = 1.0, value_parser = between(0.0, 10.0))]
    pub(crate) zipf: f64,
    /// Give the private nodes assets, fees and deposits, and spread the orders over so many
    /// accounts (1,000 without a number). A running venue takes --accounts.
    #[arg(long, value_name = "ACCOUNTS", num_args = 0..=1, default_missing_value = "1000")]
    #[arg(value_parser = up_to(ACCOUNTS_MAX))]
    pub(crate) funded: Option<u64>,
    /// Seed of the schedule and the flow.
    #[arg(long, default_value_t = 1)]
    pub(crate) seed: u64,
    /// Also subscribe to the market data feed, and time each order's public message. Private nodes
    /// get a feed; that of a running venue is found with --admin.
    #[arg(long)]
    pub(crate) feed: bool,
    /// Every second, so many more subscribers ask at once for a snapshot and 1,000 lost messages.
    #[arg(long, value_name = "N", requires = "feed")]
    #[arg(value_parser = up_to(crate::recovery::RECOVERING_MAX))]
    pub(crate) recovering: Option<u64>,
    /// The thresholds of validity.
    #[arg(long, value_enum, default_value = "shared")]
    pub(crate) host: HostClass,
    /// Where the report and the results go. Files of an earlier run are replaced.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: PathBuf,
    #[command(flatten)]
    pub(crate) tls: gavel_command::tls::TlsArgs,
    #[command(flatten)]
    pub(crate) target: Target,
}

/// A venue that runs already.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "A running venue")]
#[group(requires = "connect", conflicts_with_all = ["nodes", "ack", "network", "config", "binary"])]
pub(crate) struct Target {
    /// Trade on this venue, and start no node: the order addresses of its nodes, separated by
    /// commas.
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) connect: Option<String>,
    /// A client key that may trade, if the venue requires one.
    #[arg(long, value_name = "FILE")]
    pub(crate) key: Option<PathBuf>,
    /// Spread the orders over these accounts, such as 7,100-199. The run deposits nothing.
    #[arg(long, value_name = "LIST", value_parser = accounts)]
    pub(crate) accounts: Option<Arc<[Account]>>,
    /// Trade these symbols. Default: those that are open.
    #[arg(long, value_name = "ID", value_delimiter = ',', conflicts_with = "symbols")]
    #[arg(value_parser = symbol_id)]
    pub(crate) symbol: Vec<u32>,
    /// Trade around this price. Default: the book's best, the reference price, or 100.
    #[arg(long, value_parser = gavel_config::parse_decimal)]
    pub(crate) price: Option<Price>,
    /// Go on although the symbols have live orders of others, and trade with those.
    #[arg(long)]
    pub(crate) allow_other_orders: bool,
    /// The nodes' admin URLs, separated by commas, for the symbols' settings and the primary's
    /// stages.
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    pub(crate) admin: Vec<String>,
    /// A file with the token of an admin user; the role viewer is enough.
    #[arg(long, value_name = "FILE", requires = "admin")]
    pub(crate) token_file: Option<PathBuf>,
    /// The authority that issued the admin API's certificates (PEM).
    #[arg(long, value_name = "FILE", requires = "admin")]
    pub(crate) ca: Option<PathBuf>,
    /// A client certificate for the admin API (PEM).
    #[arg(long, value_name = "FILE", requires_all = ["admin", "cert_key"])]
    pub(crate) cert: Option<PathBuf>,
    /// The private key of --cert (PEM).
    #[arg(long, value_name = "FILE", requires = "cert")]
    pub(crate) cert_key: Option<PathBuf>,
}

impl Scenario {
    /// The directory that holds the nodes' logs during a run.
    pub(crate) fn logs(&self) -> &Path {
        self.data.as_ref().unwrap_or(&self.out)
    }

    /// Refuses `--connect` for a verb that configures its own nodes.
    pub(crate) fn require_private(&self, verb: &str) -> anyhow::Result<()> {
        anyhow::ensure!(
            self.target.connect.is_none(),
            "{verb} starts nodes of its own. For a running venue, use run or sweep with --connect"
        );
        Ok(())
    }
}

/// Faults that are planted in a run, to test the report.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(conflicts_with = "connect")]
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

fn accounts(text: &str) -> Result<Arc<[Account]>, String> {
    let number = |it: &str| it.trim().parse().ok().filter(|it| (1..Account::FEES.0).contains(it));
    let mut all = Vec::new();
    for part in text.split(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let ends = number(first).zip(number(last)).filter(|(first, last)| first <= last);
        let (first, last) = ends.ok_or("accounts and ranges are expected, such as 7,100-199")?;
        if all.len() as u64 + u64::from(last - first) >= ACCOUNTS_MAX {
            return Err(format!("at most {ACCOUNTS_MAX} accounts are expected"));
        }
        all.extend((first..=last).map(Account));
    }
    Ok(all.into())
}

fn symbol_id(text: &str) -> Result<u32, &'static str> {
    text.parse()
        .map_err(|_| "a symbol's id is expected; `gavel venue instrument show` lists the ids")
}
