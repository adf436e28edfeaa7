//! `gavel cluster add`, `remove`, `replace`, `promote` and `demote`.
//!
//! Inputs -> outputs: the primary's data directory and a change -> the members afterwards.
//! Invariants: a change counts as done when a node's status shows it. The cluster carries it out,
//! so ending this command does not cancel it.
//! Not here: validating a change (gavel-replication).

use super::changes::Socket;
use super::control::{issues_of, leader_of, members, status_of};
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_contract::Address;
use gavel_node::control::{Effect, Request, Unfinished};
use gavel_node::membership_requests::{Change, Member, Role};
use serde_json::json;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// A change of the members.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum MemberVerb {
    /// Add a node: it copies the log as a learner, then gets its role.
    Add {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        new: NewNode,
    },
    /// Remove a member, or cancel its joining. A primary hands over first.
    Remove(Target),
    /// Add node NEW, and remove NODE once NEW has caught up.
    Replace {
        #[command(flatten)]
        target: Target,
        /// The new node's id.
        #[arg(value_name = "NEW")]
        successor: u8,
        #[command(flatten)]
        new: NewNode,
    },
    /// Make a learner a voter.
    Promote(Target),
    /// Make a voter a learner.
    Demote(Target),
}

/// The arguments that all changes of the members share.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Target {
    /// The data directory of the node that leads, or the directory of `gavel cluster up --dir`.
    dir: PathBuf,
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

impl MemberVerb {
    fn change(&self) -> (&Target, Change) {
        let add = |node, NewNode { address, orders, role }, replaces| Change::Add {
            node,
            address,
            orders,
            role,
            replaces,
        };
        match self {
            Self::Add { target, new } => (target, add(target.node, *new, None)),
            Self::Replace { target, successor, new } => {
                (target, add(*successor, *new, Some(target.node)))
            }
            Self::Remove(it) => (it, Change::Remove { node: it.node }),
            Self::Promote(it) => (it, Change::SetRole { node: it.node, role: Role::Voter }),
            Self::Demote(it) => (it, Change::SetRole { node: it.node, role: Role::Learner }),
        }
    }
}

/// Requests the change and waits until it is complete.
pub(super) fn run(verb: &MemberVerb) -> Result<Outcome> {
    let (target, change) = verb.change();
    let Target { dir, wait, dry_run, reason, json, .. } = target;
    if matches!(verb, MemberVerb::Remove(_) | MemberVerb::Replace { .. }) {
        warn_of_last_copy(target)?;
    }
    let socket = Socket { dir, dry_run: *dry_run, reason: reason.as_deref(), json: *json };
    socket.change(Request::Members(change), Some(*wait), |before, Effect { status, result }| {
        let done = match result {
            Ok(()) => true,
            Err(Unfinished::Late) => false,
            Err(lost) => return Err(lost.into()),
        };
        ensure!(
            *wait == 0 || change.has_begun(&status.members),
            "the change was accepted and is not in the list of members: run the command again at \
             the primary"
        );
        let mut lines: Vec<_> = status.members.iter().map(Member::to_string).collect();
        lines.push(if done { tolerance(&status.members) } else { UNFINISHED.into() });
        for peer in status.peers.iter().filter(|peer| peer.votes && !peer.is_up()) {
            let why = if peer.answers { "cannot store records" } else { "does not answer" };
            lines.push(format!("Node {} {why}, and counts as failed.", peer.node));
        }
        let changed = !change.is_in_force(before);
        let answer = json!({ "done": done, "changed": changed, "members": status.members });
        Ok(socket.print(&answer, &lines.join("\n"), done || *wait == 0))
    })
}

/// Warns if a member on this host waits for history from the node that is to leave or has evicted
/// trades of today, or if no other member stores what that node does.
fn warn_of_last_copy(Target { dir, node, .. }: &Target) -> Result<()> {
    let nodes = members(dir)?;
    let status = leader_of(&nodes).ok().and_then(|leader| status_of(leader));
    for store in status.map(|it| stored_only_by(&it.members, *node)).unwrap_or_default() {
        eprintln!(
            "gavel: WARNING: node {node} has the last copy of the stored {store}, because the \
             other members have {store}.store_mib = 0. Keep its data directory."
        );
    }
    let mut risks = BTreeSet::new();
    for member in &nodes {
        let stays = status_of(member).is_some_and(|it| it.node != *node);
        for issue in issues_of(member) {
            risks.extend(at_risk(&issue.code, &issue.summary, *node, stays));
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
fn stored_only_by(members: &[Member], node: u8) -> Vec<&'static str> {
    let holders = members.iter().filter(|it| it.role != Role::Witness && it.state != "removed");
    let holders: Vec<_> = holders.filter(|it| it.node == node || it.state != "leaving").collect();
    let is_last = |is_off: fn(&Member) -> bool| {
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
fn tolerance(members: &[Member]) -> String {
    let count = |role| members.iter().filter(|it| it.state == "active" && it.role == role).count();
    let copies = count(Role::Voter);
    let witnesses = count(Role::Witness);
    let spare = copies.saturating_sub((copies + witnesses) / 2 + 1);
    format!("Done. The cluster keeps trading if {spare} of its {copies} voters fail.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_staying_member_with_a_store_has_the_last_copy() {
        let member = |node, state: &str, stores_no_trades| Member {
            node,
            role: Role::Voter,
            state: state.into(),
            address: "127.0.0.1:1".parse().unwrap(),
            orders: "127.0.0.1:2".parse().unwrap(),
            stores_no_reports: false,
            stores_no_trades,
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
