//! `gavel cluster alone`: turns a member into a single node after the others are permanently lost.
//!
//! Inputs -> outputs: a data directory, and the cluster's name as the operator types it -> a single
//! node's directory.
//! Invariants: typing the name confirms that every other node is stopped (SAFETY 16), so it has no
//! default.
//! Not here: recording the decision (gavel-node, `alone`).

use crate::outcome::Outcome;
use anyhow::{Context, Result, anyhow};
use gavel_contract::Clock;
use gavel_io::clock::SystemClock;
use gavel_node::alone::{Question, decide, next_step, question};
use std::io::Write;
use std::path::PathBuf;

/// Arguments of `gavel cluster alone`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct AloneArgs {
    /// Data directory of the surviving node. All nodes must be stopped.
    pub dir: PathBuf,
    /// The cluster's name, as confirmation that every other node is permanently stopped. Prompted
    /// for if left out.
    #[arg(long, value_name = "NAME")]
    pub name: Option<String>,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

/// Asks for the name, and takes the node out of its cluster.
///
/// # Errors
/// If the name is wrong, or the node may not leave.
pub(super) fn run(args: &AloneArgs) -> Result<Outcome> {
    let asked = question(&args.dir).map_err(|why| anyhow!(why))?;
    let typed = match &args.name {
        Some(name) => name.clone(),
        None => ask(&asked)?,
    };
    decide(&args.dir, &typed, SystemClock::new().now()).map_err(|why| anyhow!(why))?;
    if args.json {
        println!("{}", serde_json::json!({ "cluster": asked.cluster, "stopped": asked.others }));
        return Ok(Outcome::Success);
    }
    println!("This node has left the cluster {:?}. {}", asked.cluster, next_step(&args.dir));
    println!("Never start the others again: what only they had is lost.");
    Ok(Outcome::Success)
}

fn ask(asked: &Question) -> Result<String> {
    let others = asked.others.iter().map(u8::to_string).collect::<Vec<_>>().join(", ");
    eprintln!(
        "If one of the nodes {others} still runs, or is ever started again, clients are told two \
         different histories."
    );
    eprint!("Type the cluster's name if every one of them is stopped for good: ");
    std::io::stderr().flush()?;
    let mut typed = String::new();
    std::io::stdin().read_line(&mut typed).context("cannot read a confirmation: give --name")?;
    Ok(typed)
}
