//! `gavel cluster rule`: changes the acknowledgement rule of a running cluster.
//!
//! Inputs -> outputs: a data directory and a rule -> a record of the cluster's log, and a word on
//! what may be lost from then on.
//! Invariants: the rule counts as changed when the node says that its record is committed.
//! Limits: [`CHANGE_MAX`].
//! Not here: what a rule asks for (gavel-contract), how it comes into force (gavel-replication).

use super::control::{leader_of, members, status_of};
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result, bail, ensure};
use gavel_contract::CopyRule;
use gavel_node::control::{Answer, Request, Status, ask};
use gavel_types::SetAck;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Longest time that a change may take.
const CHANGE_MAX: Duration = Duration::from_secs(10);

/// Arguments of `gavel cluster rule`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct RuleArgs {
    /// The leader's data directory, or the directory of `gavel cluster up --dir`.
    pub dir: PathBuf,
    /// quorum, held, local, or how many nodes must have an order: durable=2,held=3.
    pub rule: CopyRule,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

/// Changes the rule, and waits until the change is committed.
///
/// # Errors
/// If nobody leads, the node refuses, or it takes too long.
pub(super) fn run(args: &RuleArgs) -> Result<Outcome> {
    let members = members(&args.dir)?;
    let leader = leader_of(&members)?;
    let silent = || format!("the node on {} does not answer", leader.display());
    let before = status_of(leader).with_context(silent)?;
    let SetAck { durable, held, .. } = args.rule.into();
    match ask(leader, Request::Rule { durable, held }).with_context(silent)? {
        Answer::Proposed => {}
        Answer::Refused(why) => bail!("{why}"),
        _ => {
            bail!("unexpected answer: the node runs another version")
        }
    }
    let now = wait(leader, &before)?;
    ensure!(
        now.ack.parse() == Ok(args.rule),
        "another change came between: the rule in force is {}. Run the command again",
        now.ack
    );
    let weakens = weaker(&before, &now);
    if args.json {
        let line = serde_json::json!({
            "rule": now.ack, "record": now.ack_since, "before": before.ack,
            "weaker": weakens.is_some(),
        });
        println!("{line}");
        return Ok(Outcome::Agrees);
    }
    println!(
        "rule {} counts from record {} on; before it was {}",
        now.ack, now.ack_since, before.ack
    );
    if let Some(risk) = weakens {
        println!("WEAKER than before: {risk}");
    }
    Ok(Outcome::Agrees)
}

/// Waits until the log says another rule than it did.
fn wait(node: &std::path::Path, before: &Status) -> Result<Status> {
    let until = Instant::now() + CHANGE_MAX;
    let is_committed = |now: &Status| (before.ack_since + 1..=now.commit).contains(&now.ack_since);
    while Instant::now() < until {
        if let Some(now) = status_of(node).filter(is_committed) {
            return Ok(now);
        }
        pause(Duration::from_micros(200));
    }
    bail!(
        "the change is not committed after {CHANGE_MAX:?}, and may still be: look at \
         `gavel cluster status`"
    )
}

/// What may be lost now that could not be before; nothing if the rule asks for no fewer copies.
fn weaker(before: &Status, now: &Status) -> Option<String> {
    let rule = |status: &Status| status.ack.parse::<CopyRule>().ok();
    let (old, new, voters) = (rule(before)?, rule(now)?, now.voters);
    if !new.is_weaker_than(old, voters) {
        return None;
    }
    Some(match now.promise.as_str() {
        "local" => format!(
            "if another node takes over, acknowledged orders may be lost: at most the newest {}, \
             and those of {} ms",
            now.local_records_max, now.local_ms_max
        ),
        "held" => {
            format!("orders are lost if {} of {voters} nodes fail at the same time", voters / 2 + 1)
        }
        _ => format!(
            "orders are lost if the disks of {} of {voters} nodes are lost",
            new.durable.among(voters)
        ),
    })
}
