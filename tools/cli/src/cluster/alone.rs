//! `gavel cluster alone` and `switch-site`: one member goes on after the others are lost for good.
//!
//! Inputs -> outputs: a data directory, and the cluster's name as the operator types it -> a single
//! node's directory.
//! Invariants: typing the name confirms that every other node is stopped (SAFETY 16), so it has no
//! default. It does not count while other nodes are seen to serve.
//! Not here: recording the decision (gavel-history).

use crate::opening::Opening;
use crate::outcome::Outcome;
use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_command::order_port_probe::serving_primary;
use gavel_contract::Clock;
use gavel_history::data_directory::{node_kind, vote_file};
use gavel_history::recovery::Founders;
use gavel_history::recovery::survivor::{Question, go_on, last_record, next_step, question};
use gavel_io::clock::SystemClock;
use gavel_node::site_switch_checks::Survivor;
use gavel_node::why_stale;
use gavel_types::{Nanos, Stamp};
use std::io::Write;
use std::path::PathBuf;

const SECOND_NS: u64 = 1_000_000_000;
const DAY_NS: u64 = 86_400 * SECOND_NS;

/// Arguments of `gavel cluster alone` and `switch-site`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct AloneArgs {
    /// Data directory of the surviving node. All nodes must be stopped.
    pub dir: PathBuf,
    /// The cluster's name, as confirmation that every other node is permanently stopped. Prompted
    /// for if left out.
    #[arg(long, value_name = "NAME")]
    pub name: Option<String>,
    #[command(flatten)]
    opening: Opening,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
    /// Only say what the member has and lacks. Its node may be running.
    #[arg(long)]
    dry_run: bool,
}

/// Names the member's last record, asks for the cluster's name, and makes the member the venue.
///
/// # Errors
/// If the name is wrong, or the node may not leave.
pub(super) fn run(member: &AloneArgs, founders: Founders) -> Result<Outcome> {
    let dry_run = member.dry_run;
    let asked = question(&member.dir).map_err(|why| anyhow!(why))?;
    let last = last_record(&member.dir).map_err(|why| anyhow!(why))?;
    let index = last.index.0;
    let time = gavel_venue::instant(last.time);
    ensure!(index > 0, "{} has no record: choose another member", member.dir.display());
    let has = format!(
        "This member's last record is {index} ({time}), of term {}. Going on with it loses later \
         ones. Of several survivors, choose the highest term, and within it the highest record.",
        last.term
    );
    let survivor = Survivor::read(&member.dir);
    let archived = survivor.as_ref().and_then(Survivor::last_archived);
    let mut lacks = describe_loss(last, archived, SystemClock::new().now().utc);
    if dry_run && let Some(why) = why_stale(&member.dir) {
        lacks = format!("{lacks} {why}");
    }
    match member.json {
        true => eprintln!("{has}\n{lacks}"),
        false => println!("{has}\n{lacks}"),
    }
    if vote_file::is_superseded(&member.dir) {
        eprintln!(
            "gavel: WARNING: a newer history has replaced this member's. Going on with this \
             member undoes all that happened in the newer one."
        );
    }
    let typed =
        (!dry_run).then(|| member.name.clone().map_or_else(|| ask(&asked), Ok)).transpose()?;
    let has_market = !node_kind::is_hosted(&member.dir);
    let obstacle = survivor.as_ref().and_then(obstacle);
    match (typed, &obstacle) {
        (Some(_), Some(why)) => bail!("{why}. Nothing is changed"),
        (Some(typed), None) => {
            let now = SystemClock::new().now();
            go_on(&member.dir, &typed, member.opening.is_closed(), founders, now)
                .map_err(|why| anyhow!(why))?;
        }
        (None, Some(why)) => eprintln!("gavel: WARNING: the switch would be refused: {why}."),
        (None, None) => {}
    }
    if member.json {
        let answer = serde_json::json!({
            "cluster": asked.cluster, "stopped": asked.others, "changed": !dry_run,
            "index": index, "term": last.term.0, "time": time,
            "lacks": lacks, "obstacle": obstacle, "closed": has_market && member.opening.is_closed(),
        });
        println!("{answer}");
    } else if !dry_run {
        println!("This node has left the cluster {:?}. {}", asked.cluster, next_step(&member.dir));
        println!("Never start the others on their old data directories.");
        if has_market {
            member.opening.print_next_step();
        }
    }
    Ok(Outcome::Success)
}

/// An observation that contradicts the statement that all other nodes are stopped, and its remedy.
fn obstacle(survivor: &Survivor) -> Option<String> {
    let seen = match serving_primary(survivor.order_ports()) {
        Some(address) => format!("a primary serves clients at {address}"),
        None => format!(
            "a majority of the voters runs (nodes {})",
            listed(&survivor.running_majority()?)
        ),
    };
    Some(format!(
        "{seen}. Stop the other nodes first. To move a running venue without loss, use `gavel \
         cluster promote` and `gavel cluster transfer`"
    ))
}

/// Says what a member lacks whose log ends with the record `last`.
fn describe_loss(last: Stamp, archived: Option<Stamp>, now: Nanos) -> String {
    let age_s = now.0.saturating_sub(last.time.0) / SECOND_NS;
    let mut sentences = vec![format!(
        "It lacks all orders, trades and transfers of the last {} h {} min {} s.",
        age_s / 3_600,
        age_s / 60 % 60,
        age_s % 60
    )];
    if last.time.0 / DAY_NS < now.0 / DAY_NS {
        sentences.push("It has none of today's trades (UTC).".into());
    }
    if let Some(archived) = archived.filter(|it| it.index > last.index) {
        sentences.push(format!(
            "Its archive has {} more records, up to {}: `gavel data restore ARCHIVE DIR --as-venue` \
             keeps them.",
            archived.index.0 - last.index.0,
            gavel_venue::instant(archived.time)
        ));
    }
    sentences.join(" ")
}

fn listed(nodes: &[u8]) -> String {
    nodes.iter().map(u8::to_string).collect::<Vec<_>>().join(", ")
}

fn ask(asked: &Question) -> Result<String> {
    let others = listed(&asked.others);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_learner_that_was_cut_off_yesterday_is_said_to_lack_todays_trades() {
        let last = Stamp { time: Nanos(DAY_NS - 61 * SECOND_NS), ..Stamp::default() };
        let said = describe_loss(last, None, Nanos(DAY_NS + DAY_NS / 2));
        assert!(said.contains("12 h 1 min 1 s") && said.contains("today's trades"), "{said}");
        assert!(!describe_loss(last, None, last.time).contains("today"));
    }
}
