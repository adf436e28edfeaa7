//! `gavel cluster add`, `remove`, `replace`, `promote` and `demote`.
//!
//! Inputs -> outputs: the primary's data directory or URL, and a change -> the members afterwards.
//! Invariants: a change counts as done when a node's status shows it. The cluster carries it out,
//! so ending this command does not cancel it.
//! Not here: validating a change (gavel-replication).

use super::target::{Target, Until};
use crate::admin_api::{ChangeArgs, Connection, UserArgs, print, show};
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_api::model::{Change, ClusterMember, ClusterRole, Join, Leave, RoleChange};
use gavel_contract::Address;
use gavel_node::await_members;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;

/// A change of the members.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum MemberVerb {
    /// Add a node: it copies the log as a learner, then gets its role.
    Add {
        #[command(flatten)]
        args: MemberArgs,
        #[command(flatten)]
        new: NewNode,
    },
    /// Remove a member, or cancel its joining. A primary hands over first.
    Remove(MemberArgs),
    /// Add node NEW, and remove NODE once NEW has caught up.
    Replace {
        #[command(flatten)]
        args: MemberArgs,
        /// The new node's id.
        #[arg(value_name = "NEW")]
        successor: u8,
        #[command(flatten)]
        new: NewNode,
    },
    /// Make a learner a voter.
    Promote(MemberArgs),
    /// Make a voter a learner.
    Demote(MemberArgs),
}

/// The arguments that all changes of the members share.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct MemberArgs {
    /// The primary's data directory, the directory of `gavel cluster up --dir`, or admin URLs with
    /// commas.
    #[arg(value_name = "DIR|URL")]
    nodes: String,
    /// The node's id.
    node: u8,
    /// How long to wait for the change to complete; with 0, only until it is accepted.
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    wait: u32,
    /// Check the change without making it.
    #[arg(long)]
    dry_run: bool,
    /// A note for the audit trail.
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Print one line of JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    user: UserArgs,
}

/// A node that joins.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct NewNode {
    /// Where the other nodes reach the new one.
    #[arg(long, value_name = "HOST:PORT")]
    address: Address,
    /// Where clients reach it.
    #[arg(long, value_name = "HOST:PORT")]
    orders: Address,
    /// The node's role.
    #[arg(long, value_enum, default_value = "voter")]
    role: Role,
}

/// What a member does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Role {
    /// Holds a copy of the log, votes, and may lead.
    Voter,
    /// Holds a copy of the log and never counts towards a majority.
    Learner,
    /// Votes and holds no copy.
    Witness,
}

impl MemberVerb {
    /// The shared arguments, the change, and its route and body.
    fn request(&self) -> (&MemberArgs, Change, &'static str, Value) {
        let add = |args, node, new: &NewNode, replaces| {
            let join = Join {
                node,
                address: new.address.to_string(),
                orders: new.orders.to_string(),
                learner: new.role == Role::Learner,
                witness: new.role == Role::Witness,
                replaces,
            };
            (args, Change::Join(join.clone()), "join_cluster", json!(join))
        };
        match self {
            Self::Add { args, new } => add(args, args.node, new, None),
            Self::Replace { args, successor, new } => add(args, *successor, new, Some(args.node)),
            Self::Remove(args) => {
                let leave = Leave { node: args.node };
                (args, Change::Leave(leave.clone()), "leave_cluster", json!(leave))
            }
            Self::Promote(args) | Self::Demote(args) => {
                let role = RoleChange { node: args.node, learner: matches!(self, Self::Demote(_)) };
                (args, Change::SetRole(role.clone()), "member_role", json!(role))
            }
        }
    }
}

/// Requests the change and waits until it is complete.
pub(super) fn run(verb: &MemberVerb) -> Result<Outcome> {
    let (args, change, route, body) = verb.request();
    let target = Target { name: &args.nodes, user: &args.user };
    if matches!(verb, MemberVerb::Remove(_) | MemberVerb::Replace { .. }) {
        warn_of_last_copy(&target, args.node)?;
    }
    let options = ChangeArgs {
        dry_run: args.dry_run,
        reason: args.reason.clone(),
        idempotency_key: None,
        connection: Connection::default(),
    };
    let (before, answer) = target.change(route, &body, &options, Until::Accepted)?;
    if args.dry_run {
        return show((answer, print::applied), args.json);
    }
    // Ask the current leader: the node that accepted the change may be the one that was removed,
    // and its successor may have started since.
    let poll = || Some(target.leader(&target.places().ok()?).ok()?.1);
    let wait = Duration::from_secs(args.wait.into());
    let (now, done) = await_members(&change, &before, wait, &poll)?;
    if args.json {
        let changed = &answer["changed"];
        println!("{}", json!({ "done": done, "changed": changed, "members": now.members }));
    } else {
        now.members.iter().for_each(|member| println!("{member}"));
        println!("{}", if done { tolerance(&now.members) } else { UNFINISHED.into() });
        for peer in now.peers.iter().filter(|peer| peer.voter && !peer.is_up()) {
            let why = if peer.silent { "does not answer" } else { "cannot store records" };
            println!("Node {} {why}, and counts as failed.", peer.node);
        }
    }
    Ok(Outcome::success_if(done || wait.is_zero()))
}

/// Warns if one of the named members waits for history from the node that is to leave or has
/// evicted trades of today, or if no other member stores what that node does.
fn warn_of_last_copy(target: &Target<'_>, node: u8) -> Result<()> {
    let places = target.places()?;
    let members = target.leader(&places).map(|(_, view)| view.members);
    for store in stored_only_by(&members.unwrap_or_default(), node) {
        eprintln!(
            "gavel: WARNING: node {node} has the last copy of the stored {store}, because the \
             other members have {store}.store_mib = 0. Keep its data directory."
        );
    }
    let mut risks = BTreeSet::new();
    for status in places.iter().flat_map(|place| target.status(place)) {
        let stays = status.replication.node != node;
        for issue in status.issues {
            risks.extend(at_risk(&issue.code, &issue.summary, node, stays));
        }
    }
    for what in risks {
        eprintln!(
            "gavel: WARNING: node {node} may have the last copy of {what}, and a removed node is \
             not asked for them. Keep its data directory."
        );
    }
    Ok(())
}

/// What may leave with `node`, by the health issue of a member that `stays` or is that node.
fn at_risk(code: &str, summary: &str, node: u8, stays: bool) -> Option<&'static str> {
    match code {
        "history_missing" if names_node(summary, node) => {
            Some("some reports or trades (history_missing)")
        }
        "trades_evicted" if stays => Some("some trades of the current day (trades_evicted)"),
        _ => None,
    }
}

/// The stores that `node` has, and that all other staying members have switched off.
fn stored_only_by(members: &[ClusterMember], node: u8) -> Vec<&'static str> {
    let holders = members.iter().filter(|it| !it.is(ClusterRole::Witness) && it.state != "removed");
    let holders: Vec<_> = holders.filter(|it| it.node == node || it.state != "leaving").collect();
    let is_last = |is_off: fn(&ClusterMember) -> bool| {
        holders.len() > 1 && holders.iter().filter(|it| !is_off(it)).map(|it| it.node).eq([node])
    };
    let reports = is_last(|it| it.stores_no_reports).then_some("reports");
    reports.into_iter().chain(is_last(|it| it.stores_no_trades).then_some("trades")).collect()
}

fn names_node(summary: &str, node: u8) -> bool {
    summary.split([':', ',', '.']).any(|part| part.trim() == format!("node {node}"))
}

const UNFINISHED: &str = "Accepted and not complete yet: the cluster goes on with it. A joining node \
    must run with an empty data directory, the cluster's name and key, and a cluster.peers that \
    lists itself and the members. A leaving node stays while another member shows \
    history_fetching or history_missing.";

/// How many failures the active members tolerate.
fn tolerance(members: &[ClusterMember]) -> String {
    let count = |role| members.iter().filter(|it| it.state == "active" && it.is(role)).count();
    let copies = count(ClusterRole::Voter);
    let witnesses = count(ClusterRole::Witness);
    let spare = copies.saturating_sub((copies + witnesses) / 2 + 1);
    format!("Done. The cluster keeps trading if {spare} of its {copies} voters fail.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_staying_member_with_a_store_has_the_last_copy() {
        let member = |node, state: &str, stores_no_trades| ClusterMember {
            node,
            role: Some(ClusterRole::Voter),
            state: state.into(),
            stores_no_trades,
            ..ClusterMember::default()
        };
        for (state, last) in [("active", ""), ("leaving", "trades"), ("removed", "trades")] {
            let all =
                [member(1, "active", false), member(2, state, false), member(3, "active", true)];
            assert_eq!(stored_only_by(&all, 1).concat(), last);
            assert!(stored_only_by(&all, 3).is_empty());
        }
    }

    #[test]
    fn trades_that_a_staying_member_has_evicted_are_at_risk() {
        let warns = [true, false].map(|stays| at_risk("trades_evicted", "", 3, stays).is_some());
        assert_eq!(warns, [true, false]);
    }

    #[test]
    fn only_a_node_that_the_finding_lists_may_have_the_last_copy() {
        let summary = "It cannot get them from: node 3, node 12. Clients wait up to 30 seconds.";
        let named = [1, 3, 12, 30].map(|node| names_node(summary, node));
        assert_eq!(named, [false, true, true, false]);
    }
}
