//! `gavel cluster add`, `remove`, `replace`, `promote` and `demote`.
//!
//! Inputs -> outputs: the primary's data directory and a change -> the members afterwards.
//! Invariants: a change counts as done when a node's status shows it. The cluster carries it out,
//! so ending this command does not cancel it.
//! Limits: [`BUSY_MAX`]; `--wait`.
//! Not here: what is refused, and why (gavel-replication).

use super::control::{leader_of, members, status_of};
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result, bail, ensure};
use gavel_contract::Address;
use gavel_node::control::{Answer, Request, TRY_AGAIN, ask};
use gavel_node::members::{Change, Member, Role};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// How long a change is offered again while the primary is new or busy.
const BUSY_MAX: Duration = Duration::from_secs(5);
/// Between two looks at the status.
const POLL: Duration = Duration::from_millis(10);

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

/// What every change is told.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Target {
    /// The data directory of the node that leads, or the directory of `gavel cluster up --dir`.
    dir: PathBuf,
    /// The node's id.
    node: u8,
    /// How long to wait for the change to complete; with 0, only until it is accepted.
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    wait: u32,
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
    /// What it is to do.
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

/// Asks for the change and waits until it is complete.
///
/// # Errors
/// If no node there leads, or the change is refused.
pub(super) fn run(verb: &MemberVerb) -> Result<Outcome> {
    let (target, change) = verb.change();
    let nodes = members(&target.dir)?;
    let status = leader_of(&nodes).ok().and_then(|dir| status_of(dir));
    let changed = !status.as_ref().is_some_and(|status| change.is_in_force(status));
    let mut now = status.map(|status| status.members).unwrap_or_default();
    if changed {
        propose(&nodes, change)?;
    }
    let until = Instant::now() + Duration::from_secs(target.wait.into());
    let done = loop {
        now = roster(&nodes).unwrap_or(now);
        if change.is_done(&now) || Instant::now() >= until {
            break change.is_done(&now);
        }
        pause(POLL);
    };
    ensure!(
        target.wait == 0 || change.has_begun(&now),
        "the change was accepted and is not in the list of members: it was taken back, or lost \
         with its primary. Run the command again at the primary"
    );
    if target.json {
        println!("{}", serde_json::json!({ "done": done, "changed": changed, "members": now }));
    } else {
        now.iter().for_each(|member| println!("{member}"));
        println!("{}", if done { tolerance(&now) } else { UNFINISHED.into() });
        let peers = leader_of(&nodes).ok().and_then(|dir| status_of(dir)).map(|it| it.peers);
        for peer in peers.iter().flatten().filter(|peer| peer.votes && !peer.answers) {
            println!("Node {} does not answer, and counts as failed.", peer.node);
        }
    }
    Ok(Outcome::agrees_if(done || target.wait == 0))
}

const UNFINISHED: &str = "Accepted and not complete yet: the cluster goes on with it. A joining node \
    must run with an empty data directory, the cluster's name and key, and a cluster.peers that \
    lists itself and the members.";

/// The members, as the leader among these nodes knows them, or the only node.
fn roster(nodes: &[PathBuf]) -> Option<Vec<Member>> {
    Some(status_of(leader_of(nodes).ok()?)?.members)
}

fn propose(nodes: &[PathBuf], change: Change) -> Result<()> {
    let until = Instant::now() + BUSY_MAX;
    loop {
        let may_retry = Instant::now() < until;
        match leader_of(nodes) {
            Ok(leader) => {
                let silent = || format!("the node on {} does not answer", leader.display());
                match ask(leader, Request::Members(change)).with_context(silent)? {
                    Answer::Refused(why) if why.ends_with(TRY_AGAIN) && may_retry => {}
                    Answer::Refused(why) => bail!("{why}"),
                    _ => return Ok(()),
                }
            }
            Err(_) if may_retry => {}
            Err(error) => return Err(error),
        }
        pause(POLL);
    }
}

/// How many failures the active members tolerate.
fn tolerance(members: &[Member]) -> String {
    let count = |role| members.iter().filter(|it| it.state == "active" && it.role == role).count();
    let (copies, witnesses) = (count(Role::Voter), count(Role::Witness));
    let spare = copies.saturating_sub((copies + witnesses) / 2 + 1);
    format!("Done. The cluster keeps trading if {spare} of its {copies} voters fail.")
}
