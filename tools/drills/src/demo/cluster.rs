//! `gavel demo cluster`: three nodes trade, the primary dies, another one goes on, and the dead one
//! comes back.
//!
//! Inputs -> outputs: a rate of orders -> what happened, in order, and a short table of what was
//! lost.
//! Limits: [`CALM`] of trading before each step.
//! Not here: many failures, and their percentiles (drill.rs).

use crate::cluster::status_of;
use crate::cluster::{ClusterSetup, PrivateCluster};
use crate::digest;
use crate::drill::{Flow, Kill, Times, trial};
use crate::load::Fleet;
use crate::outcome::Outcome;
use anyhow::{Context, Result};
use gavel_config::Settings;
use std::time::Duration;

/// How long orders flow before and after a failure.
const CALM: Duration = Duration::from_secs(2);
/// Sessions that trade with each other.
const SESSIONS: usize = 4;

/// Arguments of `gavel demo cluster`.
#[derive(Clone, Debug, clap::Args)]
pub struct ClusterDemoArgs {
    /// Orders per second.
    #[arg(long, default_value_t = 2_000,
          value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub rate: u64,
    /// Acknowledgement rule.
    #[arg(long, default_value = "quorum", value_name = "RULE", value_parser = ["held", "quorum"])]
    pub ack: String,
}

/// Runs the verb.
///
/// # Errors
/// If the cluster or the sessions failed.
pub(super) fn run(args: &ClusterDemoArgs) -> Result<Outcome> {
    let settings = Settings::embedded();
    let dir = gavel_lab::node::scratch_dir()?;
    let place = Some(dir.path().to_owned());
    let setup = ClusterSetup { nodes: 3, ack: args.ack.clone(), dir: place, config: None };
    let mut cluster = PrivateCluster::start(&setup)?;
    let mut fleet = Fleet::new(&settings.plan, cluster.addrs(), SESSIONS, 1)?;
    fleet.establish()?;
    let mut flow = Flow::new(fleet, args.rate);

    let primary = flow.fleet.address().context("the sessions are connected")?;
    println!("Three nodes, each a process with its own log. {} leads.", name(&cluster, primary));
    flow.go_on_for(CALM)?;
    let before = flow.fleet.counts().answered;
    println!("{SESSIONS} clients trade: {before} messages are answered so far, each on two disks.");

    let mut times = Times::default();
    trial(Kill::Crash, &mut cluster, &mut flow, &mut times)?;
    let heir = flow.fleet.address().context("the sessions are connected")?;
    let outage_ms = times.outage_ms().context("a failure was measured")?;
    println!("{} is killed (SIGKILL).", name(&cluster, primary));
    println!("{} leads, and answers after {outage_ms:.1} ms.", name(&cluster, heir));
    flow.go_on_for(CALM)?;
    let data = cluster.data(primary).context("a node has a directory")?;
    let role = status_of(data).map_or("silent".to_owned(), |status| status.role);
    println!("{} was started again, and is a {role} now.", name(&cluster, primary));

    flow.fleet.settle(&mut |_, _| {})?;
    let (_, different) = flow.fleet.compare_books()?;
    let counts = flow.fleet.counts();
    let nodes: Vec<_> = cluster.nodes().map(|(id, addr, ..)| (id, addr)).collect();
    cluster.stop()?;
    println!();
    println!("outage        {outage_ms:.1} ms");
    println!("acknowledged  {}", counts.answered);
    println!("lost          {}", counts.missing + counts.gaps);
    println!("duplicated    {}", counts.duplicates);
    println!("wrong         {}", counts.faults + different.len() as u64);
    different.iter().for_each(|what| eprintln!("gavel: {what}"));
    let mut digests = Vec::new();
    for (id, addr) in nodes {
        let data = cluster.data(addr).context("a node has a directory")?;
        let digest = digest::digest(data, &settings)?.book_digest;
        println!("book, node {id}  {digest}");
        digests.push(digest);
    }
    let wrong = counts.missing + counts.gaps + counts.duplicates + counts.faults;
    let is_one = digests.windows(2).all(|two| two[0] == two[1]);
    Ok(Outcome::agrees_if(wrong == 0 && different.is_empty() && is_one))
}

/// A node, as the story calls it.
fn name(cluster: &PrivateCluster, addr: std::net::SocketAddr) -> String {
    let id = cluster.nodes().find(|(_, orders, ..)| *orders == addr).map_or(0, |(id, ..)| id);
    format!("Node {id}")
}
