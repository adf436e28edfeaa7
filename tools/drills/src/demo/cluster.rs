//! `gavel lab demo cluster`: three nodes trade, the primary is killed, another node takes over, and
//! the killed node rejoins. The output narrates each step, and ends with what was lost.
//!
//! Not here: repeated failures and their percentiles (drill.rs).

use crate::cluster::{ClusterSetup, PrivateCluster};
use crate::drill::{Kill, trial};
use crate::outcome::Outcome;
use crate::runner::{Ending, Preset, Runner};
use anyhow::Result;
use std::time::Duration;

/// How long orders flow before and after a failure.
const CALM: Duration = Duration::from_secs(2);
/// Sessions that trade with each other.
const SESSIONS: usize = 4;

/// Arguments of `gavel lab demo cluster`.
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
    let setup = ClusterSetup { nodes: 3, ack: args.ack.clone(), dir: None, config: None };
    let preset = Preset { sessions: SESSIONS, rate: args.rate, ..Preset::of(setup) };
    let mut runner = Runner::start(preset)?;
    let primary = runner.primary()?;
    let first = name(&runner.cluster, primary);
    println!("Three nodes, each a process with its own log. {first} leads.");
    runner.trade_for(CALM)?;
    let before = runner.fleet.counts().answered;
    println!("{SESSIONS} clients trade: {before} messages are answered so far, each on two disks.");

    let outage_ms = trial(Kill::Crash, &mut runner)?.outage.as_secs_f64() * 1e3;
    let second = name(&runner.cluster, runner.primary()?);
    println!("{first} is killed (SIGKILL).");
    println!("{second} leads, and answers after {outage_ms:.1} ms.");
    runner.trade_for(CALM)?;
    let role = runner.cluster.status(primary).map_or("silent".to_owned(), |status| status.role);
    println!("{first} was started again, and is a {role} now.");

    runner.fleet.settle(&mut |_| {})?;
    runner.compare_books()?;
    let Ending { findings, books_different: different, book_digests: digests, .. } =
        runner.finish()?;
    let counts = findings.counts;
    println!();
    println!("outage        {outage_ms:.1} ms");
    println!("acknowledged  {}", counts.answered);
    println!("lost          {}", counts.missing + counts.gaps);
    println!("duplicated    {}", counts.duplicates);
    println!("wrong         {}", counts.faults + different.len() as u64);
    different.iter().for_each(|what| eprintln!("gavel: {what}"));
    (1..).zip(&digests).for_each(|(id, digest)| println!("book, node {id}  {digest}"));
    let wrong = counts.missing + counts.gaps + counts.duplicates + counts.faults;
    let is_one = digests.windows(2).all(|two| two[0] == two[1]);
    Ok(Outcome::success_if(wrong == 0 && different.is_empty() && is_one))
}

fn name(cluster: &PrivateCluster, addr: std::net::SocketAddr) -> String {
    let id = cluster.nodes().find(|(_, orders, ..)| *orders == addr).map_or(0, |(id, ..)| id);
    format!("Node {id}")
}
