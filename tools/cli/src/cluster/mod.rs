//! `gavel cluster`: several nodes with one log.
//!
//! Inputs -> outputs: a verb -> a cluster on loopback, or a key for one.
//! Not here: making the processes (private.rs).

mod alone;
pub(crate) mod control;
mod members;
pub(crate) mod private;
mod rule;
mod upgrade;
mod verify;

pub use private::{ClusterSetup, NODES, PrivateCluster};

use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result};
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Subcommands of `gavel cluster`.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum ClusterVerb {
    /// Run a cluster on this machine, on loopback, until Ctrl-C.
    Up(UpArgs),
    /// Show the role, term and log position of each member on this host.
    Status(control::StatusArgs),
    /// Transfer leadership to another node. No acknowledged order is lost, and clients follow.
    Transfer(control::TransferArgs),
    /// Change the acknowledgement rule of a running cluster.
    Rule(rule::RuleArgs),
    /// Compare digests of all members' state at one record.
    Verify(verify::VerifyArgs),
    /// After a rolling upgrade: switch to the newest matching rules. This cannot be taken back.
    Upgrade(control::StatusArgs),
    /// Change the members.
    #[command(flatten)]
    Members(members::MemberVerb),
    /// Turn a member into a single node after all others are permanently lost.
    Alone(alone::AloneArgs),
    /// Generate the key that a cluster's nodes share.
    Key {
        /// The file to create.
        file: PathBuf,
    },
}

impl ClusterVerb {
    /// True if standard output is to be one line of JSON.
    pub(crate) fn is_json(&self) -> bool {
        match self {
            Self::Status(args) | Self::Upgrade(args) => args.json,
            Self::Transfer(args) => args.json,
            Self::Rule(args) => args.json,
            Self::Members(verb) => verb.is_json(),
            Self::Verify(args) => args.json,
            Self::Alone(args) => args.json,
            Self::Up(_) | Self::Key { .. } => false,
        }
    }
}

/// Arguments of `gavel cluster up`.
#[derive(Clone, Debug, clap::Args)]
pub struct UpArgs {
    /// Number of nodes.
    #[arg(long, default_value_t = 3,
          value_parser = clap::value_parser!(u8)
              .range(*NODES.start() as i64..=*NODES.end() as i64))]
    pub nodes: u8,
    /// Acknowledgement rule: quorum, held, local, or node counts as in durable=2,held=3. A rule
    /// recorded in an existing log takes precedence.
    #[arg(long, default_value = "quorum", value_name = "RULE", value_parser = rule::named)]
    pub ack: String,
    /// Directory for the nodes' data; existing data is reused. By default a temporary directory.
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// The nodes' configuration file, without a [cluster] section.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Once all nodes run, write a line for each to this file.
    #[arg(long, value_name = "FILE")]
    pub ready_file: Option<PathBuf>,
}

/// Runs the verb.
///
/// # Errors
/// If the cluster or the key cannot be made.
pub fn run(verb: &ClusterVerb) -> Result<Outcome> {
    match verb {
        ClusterVerb::Up(args) => up(args),
        ClusterVerb::Status(args) => control::status(args),
        ClusterVerb::Transfer(args) => control::transfer(args),
        ClusterVerb::Rule(args) => rule::run(args),
        ClusterVerb::Members(verb) => members::run(verb),
        ClusterVerb::Verify(args) => verify::run(args),
        ClusterVerb::Upgrade(args) => upgrade::run(args),
        ClusterVerb::Alone(args) => alone::run(args),
        ClusterVerb::Key { file } => {
            private::make_key(file)?;
            println!("The key is in {}: copy it to every node of the cluster.", file.display());
            Ok(Outcome::Agrees)
        }
    }
}

fn up(args: &UpArgs) -> Result<Outcome> {
    let is_over = Arc::new(AtomicBool::new(false));
    for signal in [signal_hook::consts::SIGINT, signal_hook::consts::SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&is_over)).context("taking signals")?;
    }
    if let Some(path) = &args.ready_file {
        // What an earlier cluster left says nothing of this one.
        let _ = std::fs::remove_file(path);
    }
    let UpArgs { nodes, ack, dir, config, .. } = args.clone();
    let mut cluster = PrivateCluster::start(&ClusterSetup { nodes, ack, dir, config })?;
    for (id, orders, _, process) in cluster.nodes() {
        let admin = admin_url(&cluster, orders)?;
        println!("node {id}  orders on {orders}  status page {admin}  process {process}");
    }
    let first = cluster.addrs()[0];
    println!("{nodes} nodes run; one of them leads, and the others follow it. Ctrl-C stops them.");
    println!("Next, from another terminal:");
    println!("  cargo run --release -p gavel-client --example ping -- {first}");
    let gavel = "cargo run --release -p gavel-cli --bin gavel --";
    println!("  {gavel} cluster status {}", cluster.dir().display());
    println!("Kill one of the processes (kill -9), and the others go on.");
    if let Some(path) = &args.ready_file {
        publish(path, &cluster)?;
    }
    while !is_over.load(Ordering::Acquire) {
        pause(Duration::from_millis(20));
        if let Some(what) = cluster.bring_back()? {
            println!("{what}");
            if let Some(path) = &args.ready_file {
                publish(path, &cluster)?;
            }
        }
    }
    println!("Stopping.");
    if let Some(path) = &args.ready_file {
        let _ = std::fs::remove_file(path);
    }
    cluster.stop()?;
    Ok(Outcome::Agrees)
}

/// Whoever reads the file finds all of it or nothing.
fn publish(path: &Path, cluster: &PrivateCluster) -> Result<()> {
    let mut lines = String::new();
    for (id, orders, _, process) in cluster.nodes() {
        let url = admin_url(cluster, orders)?;
        let admin = url.rsplit('/').next().unwrap_or_default();
        let _ = writeln!(lines, "id={id} order={orders} admin={admin} pid={process}");
    }
    let half = path.with_extension("half");
    std::fs::write(&half, lines)
        .and_then(|()| std::fs::rename(&half, path))
        .with_context(|| format!("the ready file {} cannot be written", path.display()))
}

fn admin_url(cluster: &PrivateCluster, orders: std::net::SocketAddr) -> Result<String> {
    let file = cluster.data(orders).context("no such node")?.join(gavel_admin::URL_FILE);
    let url = std::fs::read_to_string(&file).with_context(|| file.display().to_string())?;
    Ok(url.trim().into())
}
