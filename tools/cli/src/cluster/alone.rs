//! `gavel cluster alone` and `switch-site`: one member goes on after the others are lost for good.
//!
//! Inputs -> outputs: a data directory, and the cluster's name as the operator types it -> a single
//! node's directory.
//! Invariants: typing the name confirms that every other node is stopped (SAFETY 16), so it has no
//! default.
//! Not here: recording the decision (gavel-node, `alone`).

use crate::outcome::Outcome;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_contract::Clock;
use gavel_io::clock::SystemClock;
use gavel_node::alone::{self, Question, decide, last_record, next_step, question};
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

/// Arguments of `gavel cluster switch-site`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct SwitchSiteArgs {
    #[command(flatten)]
    member: AloneArgs,
    /// Only name the member's last record. Its node may be running.
    #[arg(long)]
    dry_run: bool,
}

/// Names the member's last record, asks for the cluster's name, and makes the member the venue.
///
/// # Errors
/// If the name is wrong, or the node may not leave.
pub(super) fn switch_site(SwitchSiteArgs { member, dry_run }: &SwitchSiteArgs) -> Result<Outcome> {
    let asked = question(&member.dir).map_err(|why| anyhow!(why))?;
    let last = last_record(&member.dir).map_err(|why| anyhow!(why))?;
    let (index, time) = (last.index.0, gavel_venue::instant(last.time));
    ensure!(index > 0, "{} has no record: choose another member", member.dir.display());
    let has =
        format!("This member's last record is {index} ({time}). The switch loses later ones.");
    match member.json {
        true => eprintln!("{has}"),
        false => println!("{has}"),
    }
    if !dry_run {
        let typed = member.name.clone().map_or_else(|| ask(&asked), Ok)?;
        let now = SystemClock::new().now();
        alone::switch_site(&member.dir, &typed, now).map_err(|why| anyhow!(why))?;
    }
    if member.json {
        let answer = serde_json::json!({
            "cluster": asked.cluster, "stopped": asked.others, "changed": !dry_run,
            "index": index, "term": last.term.0, "time": time,
        });
        println!("{answer}");
    } else if !dry_run {
        println!("{}", next_step(&member.dir));
    }
    Ok(Outcome::Success)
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
