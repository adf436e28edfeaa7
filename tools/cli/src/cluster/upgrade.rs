//! `gavel cluster upgrade`: raises the version of the matching rules once every member supports it.
//!
//! Invariants: the version counts as raised when a record of it is committed.
//! Limits: [`UPGRADE_MAX`].
//! Not here: how it comes into force (gavel-replication), installing builds (ansible).

use super::control::{StatusArgs, leader_of, members, status_of};
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result, bail, ensure};
use gavel_node::control::{Answer, Request, ask};
use std::time::{Duration, Instant};

const UPGRADE_MAX: Duration = Duration::from_secs(30);

pub(super) fn run(args: &StatusArgs) -> Result<Outcome> {
    let members = members(&args.dir)?;
    let leader = leader_of(&members)?;
    let silent = || format!("the node on {} does not answer", leader.display());
    let status = status_of(leader).with_context(silent)?;
    let (before, newest) = (status.matching_rules, status.matching_rules_max);
    if let Answer::Refused(why) = ask(leader, Request::UpgradeRules).with_context(silent)? {
        bail!("{why}");
    }
    let (began, mut logged) = (Instant::now(), None);
    while !status_of(leader).is_some_and(|now| {
        now.matching_rules >= newest && now.commit >= *logged.get_or_insert(now.last)
    }) {
        ensure!(
            began.elapsed() < UPGRADE_MAX,
            "no standby could take over within {UPGRADE_MAX:?}; version {newest} begins when one \
             does: look at `gavel cluster status`"
        );
        pause(Duration::from_millis(10));
    }
    if args.json {
        println!("{}", serde_json::json!({ "matching_rules": newest, "changed": before < newest }));
    } else if before < newest {
        println!("The matching rules are at version {newest}. Builds without it cannot return.");
    } else {
        println!("The matching rules are at version {newest}, the primary's newest.");
    }
    Ok(Outcome::Agrees)
}
