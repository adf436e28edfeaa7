//! Changes of a cluster's members: what a request asks for, and whether a status shows it.
//!
//! Not here: checking and carrying out a change (gavel-replication).

use super::status_document;
use gavel_api::Problem;
use gavel_api::model::{Change, ClusterMember, Join, Replication};
use gavel_contract::MemberRole;
use gavel_replication::{MemberChange, RosterEntry};
use gavel_types::NodeId;

/// The replicator's form of a change of the members.
pub(crate) fn parse(change: &Change) -> Result<MemberChange, Problem> {
    Ok(match change {
        Change::Join(join) => MemberChange::Add(entry(join)?),
        Change::Leave(leave) => MemberChange::Remove(NodeId(leave.node)),
        Change::SetRole(change) => {
            let role = if change.learner { MemberRole::Learner } else { MemberRole::Voter };
            MemberChange::SetRole(NodeId(change.node), role)
        }
        _ => return Err(Problem::invalid("This is no change of the members.")),
    })
}

fn entry(join: &Join) -> Result<RosterEntry, Problem> {
    let parse = |text: &str| {
        text.parse().map_err(|why| Problem::invalid(format!("{text:?} is not HOST:PORT: {why}.")))
    };
    let role = match (join.learner, join.witness) {
        (false, false) => MemberRole::Voter,
        (true, false) => MemberRole::Learner,
        (false, true) => MemberRole::Witness,
        (true, true) => {
            return Err(Problem::invalid("A node is a learner or a witness, not both."));
        }
    };
    let voter = RosterEntry::voter(NodeId(join.node), parse(&join.address)?, parse(&join.orders)?);
    Ok(RosterEntry { role, replaces: join.replaces.map(NodeId), ..voter })
}

/// The result of a change, in a sentence.
pub(crate) fn summary(change: &MemberChange) -> String {
    match *change {
        MemberChange::Add(RosterEntry { node, replaces: None, .. }) => {
            format!("Node {node} is a member.")
        }
        MemberChange::Add(RosterEntry { node, replaces: Some(old), .. }) => {
            format!("Node {node} is a member in place of node {old}.")
        }
        MemberChange::Remove(node) => {
            format!("Node {node} has left the cluster; stop its process.")
        }
        MemberChange::SetRole(node, role) => {
            format!("Node {node} is a {}.", status_document::role(role))
        }
    }
}

/// True if `status` shows the change as complete and can be trusted. The status of a node without a
/// leader may be out of date, so it is trusted only about that node's own removal.
pub(crate) fn is_in_force(change: &MemberChange, status: &Replication) -> bool {
    let is_own_removal = *change == MemberChange::Remove(NodeId(status.node));
    (status.leader.is_some() || is_own_removal) && is_done(change, status)
}

/// True if `status` shows the change as complete.
pub(crate) fn is_done(change: &MemberChange, status: &Replication) -> bool {
    let find = |node: NodeId, state| status.member(node.0).filter(|it| it.state == state);
    let is_removed = |node| find(node, "removed").is_some();
    match *change {
        MemberChange::Add(new) => {
            let is_new = |it: &ClusterMember| {
                has_role(it, new.role)
                    && it.address.as_ref().is_none_or(|it| *it == new.address.to_string())
                    && it.orders.as_ref().is_none_or(|it| *it == new.orders.to_string())
            };
            find(new.node, "active").is_some_and(is_new) && new.replaces.is_none_or(is_removed)
        }
        MemberChange::Remove(node) => is_removed(node),
        MemberChange::SetRole(node, role) => {
            find(node, "active").is_some_and(|it| has_role(it, role))
        }
    }
}

/// True if `status` shows the change as begun or complete.
pub(crate) fn has_begun(change: &MemberChange, status: &Replication) -> bool {
    let stays = |it: &ClusterMember| matches!(it.state.as_str(), "joining" | "active");
    match *change {
        MemberChange::Add(new) => status.member(new.node.0).is_some_and(stays),
        MemberChange::Remove(node) => status.member(node.0).is_some_and(|it| !stays(it)),
        MemberChange::SetRole(node, role) => {
            status.member(node.0).is_some_and(|it| stays(it) && has_role(it, role))
        }
    }
}

fn has_role(member: &ClusterMember, role: MemberRole) -> bool {
    member.role.is_none_or(|it| it == status_document::role(role))
}
