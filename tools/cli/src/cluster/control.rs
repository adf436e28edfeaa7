//! `gavel cluster status`, and finding the members that run on this host.
//!
//! Inputs -> outputs: data directories -> the status of their nodes.
//! Not here: the socket (gavel-node, `control`).

use crate::outcome::Outcome;
use anyhow::{Context, Result, ensure};
use gavel_api::model::HealthIssue;
use gavel_node::control::{Answer, Request, SOCKET, Status, ask};
use gavel_text::printable;
use gavel_types::Term;
use std::path::{Path, PathBuf};

/// Arguments of `gavel cluster status`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct StatusArgs {
    /// The data directory of a node on this host, or the directory of `gavel cluster up --dir`.
    pub dir: PathBuf,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

/// The data directories for `dir`: itself, or those that `gavel cluster up` created in it.
pub(super) fn members(dir: &Path) -> Result<Vec<PathBuf>> {
    if dir.join(SOCKET).exists() {
        return Ok(vec![dir.to_owned()]);
    }
    let found = std::fs::read_dir(dir)
        .with_context(|| format!("{} cannot be read", dir.display()))?
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| path.join(SOCKET).exists());
    let mut found: Vec<PathBuf> = found.collect();
    found.sort();
    ensure!(
        !found.is_empty(),
        "no member of a cluster runs on {}: name the data directory of a node that has a [cluster] \
         section, on the host where it runs",
        dir.display()
    );
    let names =
        found.iter().filter_map(|dir| gavel_history::recovery::survivor::question(dir).ok());
    let names: std::collections::BTreeSet<_> = names.map(|it| it.cluster).collect();
    ensure!(
        names.len() <= 1,
        "{} holds nodes of the clusters {names:?}: name one node's data directory",
        dir.display()
    );
    Ok(found)
}

/// The leader among `members`. A single member is returned as it is: its answer names the leader.
pub(super) fn leader_of(members: &[PathBuf]) -> Result<&PathBuf> {
    let term = |dir| status_of(dir).filter(|status| status.role == "leader").map(|it| it.term);
    // Take the highest term, because a deposed leader may still report itself as leader.
    let newest = members.iter().filter_map(|dir| Some((term(dir)?, dir))).max();
    let leader = newest.map(|it| it.1).or_else(|| members.first().filter(|_| members.len() == 1));
    leader.context("no node there leads: an election may be under way")
}

/// The status of the node on this data directory, or `None` if it is not running.
pub(crate) fn status_of(dir: &Path) -> Option<Status> {
    match ask(dir, Request::Status) {
        Ok(Answer::Status(status)) => Some(status),
        _ => None,
    }
}

/// The problems that the node on this data directory reports; empty if its build reports none.
pub(super) fn issues_of(dir: &Path) -> Vec<HealthIssue> {
    match ask(dir, Request::HealthIssues) {
        Ok(Answer::HealthIssues(issues)) => issues,
        _ => Vec::new(),
    }
}

/// Prints the status of each member.
pub(super) fn status(args: &StatusArgs) -> Result<Outcome> {
    let members = members(&args.dir)?;
    let found: Vec<Option<Status>> = members.iter().map(|dir| status_of(dir)).collect();
    ensure!(
        found.iter().any(Option::is_some),
        "no node on {} answers. For a node without [cluster], use `gavel status`",
        args.dir.display()
    );
    let serves = found.iter().flatten().any(|status| {
        status.serves || (status.leader.is_some() && members.len() == 1 && status.role != "leader")
    });
    if args.json {
        let document = |(dir, status): (&PathBuf, &Option<Status>)| {
            let mut node = serde_json::json!(status.as_ref()?);
            node["findings"] = serde_json::json!(issues_of(dir));
            Some(node)
        };
        let nodes: Vec<_> = members.iter().zip(&found).filter_map(document).collect();
        println!("{}", serde_json::json!({ "serves": serves, "nodes": nodes }));
        return Ok(Outcome::success_if(serves));
    }
    println!(
        "node  role           term   leader  ack               last record      durable    \
         committed"
    );
    for (dir, status) in members.iter().zip(&found) {
        match status {
            Some(status) => print_node(status, &issues_of(dir)),
            None => println!("   -  does not answer: {}", dir.display()),
        }
    }
    if let Some(status) = found.iter().flatten().max_by_key(|status| (status.term, status.serves)) {
        println!("Members:");
        status.members.iter().for_each(|member| println!("      {member}"));
        println!("{}", status.verification);
        if (1..status.matching_rules_max).contains(&status.matching_rules) {
            println!("Newer matching rules are available: see `gavel cluster upgrade --help`.");
        }
    }
    if let Some(status) = found.iter().flatten().max_by_key(|status| status.ack_since)
        && status.ack_since > 0
    {
        println!("The rule {} holds since record {} of the log.", status.ack, status.ack_since);
    }
    Ok(Outcome::success_if(serves))
}

fn print_node(status: &Status, issues: &[HealthIssue]) {
    let leader = status.leader.map_or("-".into(), |leader| leader.to_string());
    println!(
        "{:>4}  {:<13} {:>5}  {leader:>6}  {:<17} {:>11}  {:>11}  {:>11}{}{}",
        status.node,
        status.role,
        Term(status.term),
        status.ack,
        status.last,
        status.durable,
        status.commit,
        if status.writes { "" } else { "  cannot write" },
        if status.unsure { "  repairs its log" } else { "" },
    );
    status.impaired.iter().for_each(|why| println!("      AVOIDS LEADING: {why}"));
    for peer in &status.peers {
        let state = match (peer.answers, &peer.failed_duties[..]) {
            (false, _) => "SILENT".into(),
            (true, []) => "answers".into(),
            (true, failed) => {
                format!("UNHEALTHY ({})", gavel_api::model::FailedDuty::causes(failed))
            }
        };
        println!(
            "      node {}: {state}, {} records behind{}",
            peer.node,
            peer.behind,
            if peer.votes { "" } else { ", has no vote" },
        );
    }
    issues.iter().for_each(|issue| println!("      ! {}", printable(&issue.to_string())));
}
