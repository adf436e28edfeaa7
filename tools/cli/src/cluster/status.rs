//! `gavel cluster status`.
//!
//! Inputs -> outputs: data directories or URLs -> each member's view of its cluster.

use super::target::Target;
use crate::admin_api::UserArgs;
use crate::outcome::Outcome;
use anyhow::{Result, bail};
use gavel_api::model::{FailedDuty, Peer, Replication, Status};
use gavel_text::printable;
use gavel_types::Term;
use serde_json::{Value, json};

/// Arguments of `gavel cluster status`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct StatusArgs {
    /// A member's data directory, the directory of `gavel cluster up --dir`, or admin URLs with
    /// commas.
    #[arg(value_name = "DIR|URL")]
    nodes: String,
    /// Print one line of JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    user: UserArgs,
}

/// Prints the status of each member.
pub(super) fn run(args: &StatusArgs) -> Result<Outcome> {
    let target = Target { name: &args.nodes, user: &args.user };
    let places = target.places()?;
    let found: Vec<_> = places.iter().map(|place| target.status(place)).collect();
    if let Some(Err(why)) = found.first().filter(|_| found.iter().all(Result::is_err)) {
        bail!("no node on {} answers: {why:#}", args.nodes);
    }
    let serves = found.iter().flatten().any(|Status { replication: view, issues, .. }| {
        let follows = view.leader.is_some() && view.role != "leader";
        // A stalled node's view is that of its last samples.
        let is_current = issues.iter().all(|issue| issue.code != "agent_stalled");
        is_current && (view.primary || (follows && places.len() == 1))
    });
    if args.json {
        let nodes: Vec<_> = found.iter().flatten().map(document).collect();
        println!("{}", json!({ "serves": serves, "nodes": nodes }));
        return Ok(Outcome::success_if(serves));
    }
    println!(
        "node  role           term   leader  ack               last record      durable    \
         committed"
    );
    for (place, status) in places.iter().zip(&found) {
        match status {
            Ok(status) => print_node(status),
            Err(_) => println!("   -  does not answer: {place}"),
        }
    }
    let views = || found.iter().flatten().map(|status| &status.replication);
    if let Some(view) = views().max_by_key(|view| (view.term, view.primary)) {
        println!("Members:");
        view.members.iter().for_each(|member| println!("      {member}"));
        println!("{}", view.verification);
        if (1..view.matching_rules_max).contains(&view.matching_rules) {
            println!("Newer matching rules are available: see `gavel cluster upgrade --help`.");
        }
    }
    if let Some(view) = views().filter(|it| it.ack_since > 0).max_by_key(|it| it.ack_since) {
        println!("The rule {} holds since record {} of the log.", view.ack, view.ack_since);
    }
    Ok(Outcome::success_if(serves))
}

/// A member's entry in the output of `--json`.
fn document(Status { replication: view, issues, maintenance, .. }: &Status) -> Value {
    let peer = |peer: &Peer| {
        json!({
            "node": peer.node, "votes": peer.voter, "answers": answers(peer),
            "durable": peer.match_index, "behind": view.behind(peer),
            "failed_duties": peer.failed_duties,
        })
    };
    json!({
        "node": view.node, "role": view.role, "term": view.term, "leader": view.leader,
        "ack": view.ack, "ack_since": view.ack_since, "promise": view.promise,
        "local_records_max": view.local_records_max, "local_ms_max": view.local_ms_max,
        "last": view.last_index, "durable": view.durable_index, "commit": view.commit_index,
        "serves": view.primary, "writes": !view.cannot_write, "unsure": view.repairing,
        "maintenance": maintenance, "impaired": view.impaired, "failed_duties": view.failed_duties,
        "matching_rules": view.matching_rules, "matching_rules_max": view.matching_rules_max,
        "superseded": view.directories.superseded.contains(&view.node),
        "voters": view.voters, "members": view.members,
        "peers": view.peers.iter().map(peer).collect::<Vec<_>>(),
        "verification": view.verification, "findings": issues,
    })
}

fn answers(peer: &Peer) -> bool {
    peer.reachable && !peer.silent
}

fn print_node(Status { replication: view, issues, .. }: &Status) {
    let Replication { node, role, ack, last_index, durable_index, commit_index, .. } = view;
    let leader = view.leader.map_or("-".into(), |leader| leader.to_string());
    println!(
        "{node:>4}  {role:<13} {:>5}  {leader:>6}  {ack:<17} {last_index:>11}  {durable_index:>11}  \
         {commit_index:>11}{}{}",
        Term(view.term),
        if view.cannot_write { "  cannot write" } else { "" },
        if view.repairing { "  repairs its log" } else { "" },
    );
    view.impaired.iter().for_each(|why| println!("      AVOIDS LEADING: {why}"));
    for peer in &view.peers {
        let state = match (answers(peer), &peer.failed_duties[..]) {
            (false, _) => "SILENT".into(),
            (true, []) => "answers".into(),
            (true, failed) => format!("UNHEALTHY ({})", FailedDuty::causes(failed)),
        };
        println!(
            "      node {}: {state}, {} records behind{}",
            peer.node,
            view.behind(peer),
            if peer.voter { "" } else { ", has no vote" },
        );
    }
    issues.iter().for_each(|issue| println!("      ! {}", printable(&issue.to_string())));
}
