//! Health issues about the members' data directories: those that are out of date, hold another
//! history, or prevent an election although the nodes reach each other.

use super::issue_collector::{HealthIssues, name_nodes};
use gavel_api::model::Severity::{Critical, Warning};
use gavel_api::model::{Directories, Replication, Severity};

pub(super) fn check(found: &mut HealthIssues, view: &Replication) {
    let seen = &view.directories;
    if !seen.superseded.is_empty() {
        return two_histories(found, view);
    }
    other_logs(found, view);
    old_copies(found, view);
    if !view.has_leader() {
        no_primary(found, view);
    }
    transfer(found, view);
    limits(found, view);
}

/// Critical if this node is one of `nodes` or the cluster has no leader; otherwise a warning.
fn severity(view: &Replication, nodes: &[u8]) -> Severity {
    if nodes.contains(&view.node) || !view.has_leader() { Critical } else { Warning }
}

fn two_histories(found: &mut HealthIssues, view: &Replication) {
    let Directories { superseded, newest, .. } = &view.directories;
    let older = name_nodes(superseded);
    let newer = match newest.is_empty() {
        true => "the node that is not connected now".into(),
        false => name_nodes(newest),
    };
    let summary = format!(
        "Two histories have met. The newer one, on {newer}, began with a restore, a site switch \
         or `gavel cluster alone`. The older one, on {older}, is not served again."
    );
    let action = format!(
        "Stop {older}, and move the data there aside with `gavel data set-aside`: it may hold the \
         only copy of undone records. Keep that of {newer}. Then start one node at a time. After a \
         site switch, add it with `gavel cluster add` before you start the next: together they \
         would found an empty cluster. See \"Old nodes come back\" in docs/operating/recovery.md. \
         If the older history is the right one, see \"When two histories meet\" in \
         docs/reference/rollbacks.md."
    );
    found.add(severity(view, superseded), "two_histories", summary, &action).explains("no_leader");
}

fn other_logs(found: &mut HealthIssues, view: &Replication) {
    let Directories { members, outside, foreign, .. } = &view.directories;
    if members.is_empty() && outside.len() > 1 {
        let summary = format!(
            "No cluster can be founded: {} each hold a log, and only one may.",
            name_nodes(outside)
        );
        let action = "Keep the log of one node. Stop the others, run `gavel data set-aside` on \
                      them, and start them. A backup is restored on one node only.";
        found.add(Critical, "several_logs", summary, action).explains("no_leader");
    }
    let absent = &view.directories.absent;
    if members.is_empty() && outside[..] == [view.node] && !absent.is_empty() {
        let summary = format!(
            "This node was restored, left its cluster or was a single node. It waits to found a \
             new cluster with {}.",
            name_nodes(absent)
        );
        let action = "Start the others with empty data directories, never with their old ones. To \
                      go on without them, list only this node in cluster.peers.";
        found.add(Critical, "founding", summary, action).explains("no_leader").explains("joining");
    }
    let strangers = [(outside, "was restored, left its cluster or is a single node's")];
    let strangers = strangers.into_iter().filter(|_| !members.is_empty());
    for (nodes, why) in strangers.chain([(foreign, "is of another cluster of the same name")]) {
        for node in nodes {
            let summary = format!("Node {node} is not admitted: its data directory {why}.");
            let action = format!(
                "Decide which log is to go on. If that of node {node}: stop all nodes, and run \
                 `gavel data set-aside` on {}. If the cluster's: stop node {node} and all that \
                 share its log, run that command on them, and add them one at a time.",
                name_nodes(
                    &members.iter().copied().filter(|it| !nodes.contains(it)).collect::<Vec<_>>()
                )
            );
            let severity = if *node == view.node { Critical } else { Warning };
            found.add(severity, "foreign_log", summary, &action).about(*node);
            if *node == view.node {
                found.explains("no_leader").explains("joining");
            }
        }
    }
}

fn old_copies(found: &mut HealthIssues, view: &Replication) {
    const CAUSE: &str = "it was put back from an older image, or its disk lost confirmed writes";
    let seen = &view.directories;
    for node in &seen.stale {
        let summary =
            format!("Node {node} has no vote, because its data directory is an old copy: {CAUSE}.");
        let action = match (view.has_leader(), seen.absent.is_empty()) {
            (true, _) => "Wait: the primary adds it again. Check its disk's write cache.".into(),
            (false, false) => format!(
                "Start {}: it may hold acknowledged orders that the others lack. If that cannot be \
                 done, see `gavel cluster alone`.",
                name_nodes(&seen.absent)
            ),
            (false, true) => "It is added again once there is a primary.".into(),
        };
        found.add(severity(view, &[*node]), "old_copy", summary, &action).about(*node);
        if !seen.absent.is_empty() {
            found.explains("no_leader");
        }
    }
    if seen.was_stale && !seen.stale.contains(&view.node) {
        let summary = format!("This node's data directory was an old copy: {CAUSE}.");
        let action = "It has been added again, and nothing is lost. Check its disk's write cache.";
        found.add(Warning, "old_copy", summary, action).about(view.node);
    }
}

fn no_primary(found: &mut HealthIssues, view: &Replication) {
    let seen = &view.directories;
    let voting = view.voters.saturating_sub(seen.without_vote.len());
    if !seen.other_peers.is_empty() {
        let summary = format!(
            "No cluster can be founded: cluster.peers lists other nodes at {}.",
            name_nodes(&seen.other_peers)
        );
        let action = "Give every node the same cluster.peers, and restart those that change.";
        found.add(Critical, "peers_differ", summary, action).explains("no_leader");
    } else if !seen.members.is_empty() && !seen.without_vote.is_empty() && 2 * voting <= view.voters
    {
        let are_empty = seen.without_vote.iter().all(|node| seen.empty.contains(node));
        let why = if are_empty { "is empty" } else { "is empty, an old copy or not admitted" };
        let summary = format!(
            "Too few voters are left for a majority: the data directory of {} {why}, so it has no \
             vote.",
            name_nodes(&seen.without_vote)
        );
        let action = "If the lost disks can be brought back, do so. Otherwise go on with one \
                      node, or restore a backup: see docs/operating/recovery.md.";
        found.add(Critical, "votes_lost", summary, action).explains("no_leader");
    } else if seen.absent.is_empty() && seen.unfit.len() >= voting.max(1) {
        let summary = "No voter can lead: each has a damaged log, a full or stalled disk, a wrong \
                       clock or a wrong state.";
        let action = "Run `gavel status` on each node, and mend what it names on one of them.";
        found.add(Critical, "no_candidate", summary, action).explains("no_leader");
    }
}

fn transfer(found: &mut HealthIssues, view: &Replication) {
    let Some(transfer) = view.fetching.as_ref().filter(|it| it.failures > 0) else { return };
    let summary = format!(
        "The snapshot from node {} has failed {} times: it arrived damaged, or could not be \
         written.",
        transfer.from, transfer.failures
    );
    let action = "The sender checks its file and replaces a damaged one. If this lasts, check the \
                  room on this node's disk.";
    found.add(Warning, "snapshot_transfer_failed", summary, action);
}

fn limits(found: &mut HealthIssues, view: &Replication) {
    if view.pending_limits.is_empty() {
        return;
    }
    let each = view
        .pending_limits
        .iter()
        .map(|it| format!("{} is {} here and {} in force", it.key, it.configured, it.in_force));
    let summary = format!("A larger limit waits: {}.", each.collect::<Vec<_>>().join("; "));
    let action = match view.lacking_limits.is_empty() {
        true => "Wait: every member has it, and the primary hands over to put it in force.".into(),
        false => format!("Restart {} with the same value.", name_nodes(&view.lacking_limits)),
    };
    found.add(Warning, "limits_pending", summary, &action);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health_rules::{ProbeKind, assess, failures};
    use gavel_api::model::{Peer, Status};

    /// The status of node 1 in a cluster of three. If node 1 leads, it sees node 2 as unreachable.
    fn assessed(leader: Option<u8>, directories: Directories) -> Status {
        let mut status = Status::default();
        let leads = leader == Some(1);
        let silent = Peer { node: 2, voter: true, ..Peer::default() };
        status.replication = Replication {
            node: 1,
            cluster: Some("east".into()),
            role: if leads { "leader" } else { "follower" }.into(),
            primary: leads,
            voters: 3,
            peers: leads.then_some(silent).into_iter().collect(),
            leader,
            directories,
            ..Replication::default()
        };
        assess(&mut status, 1.0);
        status
    }

    fn text(status: &Status) -> String {
        status.issues.iter().map(|it| format!("{}: {it}\n", it.code)).collect()
    }

    #[test]
    fn both_sides_of_two_histories_name_the_directories_to_move_aside() {
        for (superseded, newest) in [(vec![1, 2], vec![3]), (vec![2, 3], vec![1])] {
            let moved = format!("Stop {}, and move", name_nodes(&superseded));
            let status = assessed(None, Directories { superseded, newest, ..Default::default() });
            assert_eq!(status.issues[0].code, "two_histories");
            assert!(text(&status).contains(&moved), "{}", text(&status));
            assert!(text(&status).contains("`gavel cluster add` before you start the next"));
        }
    }

    #[test]
    fn a_member_that_is_not_counted_is_not_ready_and_the_network_is_not_blamed() {
        let foreign = |node| Directories { foreign: vec![node], ..Default::default() };
        let stale = |node| Directories { stale: vec![node], ..Default::default() };
        for (of, code) in [(&foreign as &dyn Fn(u8) -> _, "foreign_log"), (&stale, "old_copy")] {
            let own = assessed(Some(3), of(1));
            assert_eq!(failures(&own, ProbeKind::Ready)[0].code, code);
            let primary = assessed(Some(1), of(2));
            assert!(primary.healthy && text(&primary).contains(code), "{}", text(&primary));
            assert!(!text(&primary).contains("does not answer"), "{}", text(&primary));
        }
    }

    #[test]
    fn each_cause_of_no_primary_among_connected_nodes_is_named() {
        let none = Directories::default;
        let all = || vec![1, 2, 3];
        let two = || vec![2, 3];
        let causes = [
            ("several_logs", Directories { outside: all(), without_vote: all(), ..none() }),
            ("votes_lost", Directories { members: vec![1], without_vote: two(), ..none() }),
            ("founding", Directories { outside: vec![1], absent: two(), ..none() }),
            ("peers_differ", Directories { other_peers: two(), ..none() }),
            ("no_candidate", Directories { members: all(), unfit: all(), ..none() }),
            ("old_copy", Directories { stale: vec![2], absent: vec![3], ..none() }),
        ];
        for (code, directories) in causes {
            let status = assessed(None, directories);
            let advice = status.issues.iter().find(|it| it.code == "no_leader").unwrap();
            assert_eq!(advice.action, format!("See its cause, `{code}`."), "{}", text(&status));
        }
        let founding = Directories { empty: all(), without_vote: all(), ..none() };
        assert_eq!(assessed(None, founding).issues.len(), 1, "a new cluster has lost no vote");
    }
}
