//! `gavel cluster alone` and `switch-site`: one member goes on after the others are lost for good.
//!
//! Inputs -> outputs: a data directory, and the cluster's name as the operator types it -> a single
//! node's directory.
//! Invariants: typing the name confirms that every other node is stopped (SAFETY 16), so it has no
//! default.
//! Not here: recording the decision (gavel-node, `alone`).

use crate::outcome::Outcome;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_contract::{Clock, Now};
use gavel_io::clock::SystemClock;
use gavel_node::force_single_node::{self, Question, last_record, next_step, question};
use std::io::Write;
use std::path::{Path, PathBuf};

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

/// Runs `gavel cluster alone`.
pub(super) fn run(member: &AloneArgs) -> Result<Outcome> {
    leave(member, false, force_single_node::decide)
}

/// Runs `gavel cluster switch-site`.
pub(super) fn switch_site(args: &SwitchSiteArgs) -> Result<Outcome> {
    leave(&args.member, args.dry_run, force_single_node::switch_site)
}

/// Names the member's last record, asks for the cluster's name, and makes the member the venue.
///
/// # Errors
/// If the name is wrong, or the node may not leave.
fn leave(
    member: &AloneArgs,
    dry_run: bool,
    decide: impl FnOnce(&Path, &str, Now) -> Result<(), String>,
) -> Result<Outcome> {
    let asked = question(&member.dir).map_err(|why| anyhow!(why))?;
    let last = last_record(&member.dir).map_err(|why| anyhow!(why))?;
    let index = last.index.0;
    let time = gavel_venue::instant(last.time);
    ensure!(index > 0, "{} has no record: choose another member", member.dir.display());
    let has = format!(
        "This member's last record is {index} ({time}), of term {}. Going on with it loses later \
         ones. Of several survivors, choose the highest term, and within it the highest record.",
        last.term.0
    );
    match member.json {
        true => eprintln!("{has}"),
        false => println!("{has}"),
    }
    if force_single_node::is_superseded(&member.dir) {
        eprintln!(
            "gavel: WARNING: a newer history has replaced this member's. Going on with this \
             member undoes all that happened in the newer one."
        );
    }
    if !dry_run {
        let typed = member.name.clone().map_or_else(|| ask(&asked), Ok)?;
        let now = SystemClock::new().now();
        decide(&member.dir, &typed, now).map_err(|why| anyhow!(why))?;
    }
    if member.json {
        let answer = serde_json::json!({
            "cluster": asked.cluster, "stopped": asked.others, "changed": !dry_run,
            "index": index, "term": last.term.0, "time": time,
        });
        println!("{answer}");
    } else if !dry_run {
        println!("This node has left the cluster {:?}. {}", asked.cluster, next_step(&member.dir));
        println!("Never start the others on their old data directories.");
    }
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
