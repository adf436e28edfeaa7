//! Health issues about this node's place in its cluster, and about the other members.

use super::issue_collector::{HealthIssues, name_nodes};
use gavel_api::model::Severity::{Critical, Warning};
use gavel_api::model::{Link, Replication};

/// A standby that lacks more records than this is not ready, however recent those records are.
const LAG_ENTRIES_MAX: u64 = 100_000;

pub(super) fn check(found: &mut HealthIssues, view: &Replication, lag_max_seconds: f64) {
    membership(found, view, lag_max_seconds);
    leadership(found, view);
    fitness(found, view);
    peers(found, view, lag_max_seconds);
    quorum(found, view);
}

fn membership(found: &mut HealthIssues, view: &Replication, lag_max_seconds: f64) {
    let is_behind = view.lag_seconds > lag_max_seconds || view.queue_entries > LAG_ENTRIES_MAX;
    match view.member(view.node).map(|own| own.state.as_str()) {
        Some("removed") => {
            let summary = "This node was removed from its cluster and receives no more records.";
            let action = "Stop it. To use the host again, run `gavel data set-aside` and \
                          `gavel cluster add`.";
            found.add(Critical, "removed", summary, action).explains("no_leader");
        }
        Some("leaving") => {
            let summary = "This node is being removed from its cluster.";
            found.add(Warning, "leaving", summary, "Stop it once it says that it was removed.");
        }
        Some("joining") if view.leader.is_none() => {
            let summary = "This node is not a member yet: no primary has admitted it.";
            let action = "A new cluster forms once all of its nodes run. To join a running \
                          cluster, run `gavel cluster add` at its primary.";
            found.add(Warning, "joining", summary, action);
            if link_advice(&links(view)).is_none() {
                found.explains("no_leader");
            }
        }
        Some("joining") => {
            let summary = "This node is joining: it copies the log and has no vote yet.";
            found.add(Warning, "joining", summary, "Wait, and restart no other node meanwhile.");
        }
        _ => {}
    }
    if view.role == "follower" && view.leader.is_some() && (is_behind || view.catching_up) {
        let by = view.fetching.as_ref().map(|it| format!(" by a snapshot from node {}", it.from));
        let by = by.unwrap_or_default();
        let records = view.queue_entries;
        let summary = format!("This standby is catching up{by}: {records} records.");
        let action = "Wait. If the number does not fall, compare its disk and CPU with the \
                      primary's in `gavel top`.";
        found.add(Warning, "catching_up", summary, action);
    }
}

fn leadership(found: &mut HealthIssues, view: &Replication) {
    if !view.has_leader() {
        let if_lost = " If a majority is lost for good, see `gavel cluster switch-site --dry-run`.";
        let action = link_advice(&links(view)).map(|it| it + if_lost).unwrap_or_else(|| {
            "Every member is connected. An election takes a moment; if this lasts, run `gavel \
             cluster status` on the others: one may be paused, or unable to lead."
                .into()
        });
        let summary = "This node serves no client: no leader is known.";
        found.add(Critical, "no_leader", summary, &action);
    } else if view.role == "leader" && !view.primary {
        let summary = "This node leads but does not serve clients yet.";
        let action = "It waits until the former primary's lease has ended and, in a new cluster, \
                      until the other voters have joined.";
        found.add(Warning, "taking_over", summary, action);
    }
}

fn fitness(found: &mut HealthIssues, view: &Replication) {
    if view.repairing {
        let summary = "Part of this node's log was damaged and is being fetched again.";
        let action = "Keep the other nodes up; check this disk. If all nodes run and none becomes \
                      the primary, stop them and merge their logs: `gavel data restore DIR1 NEW_DIR \
                      --log DIR2 --log DIR3 --as-venue`.";
        found.add(Critical, "log_repair", summary, action);
    }
    if let Some(why) = &view.impaired {
        let summary = format!("This node avoids leading: {why}.");
        found.add(Warning, "impaired", summary, "Check this host; see docs/concepts/failures.md.");
    }
    for node in view.state_hash.iter().flat_map(|hash| &hash.differing) {
        let severity = if *node == view.node { Critical } else { Warning };
        let summary = format!("The state of node {node} differs from that of the others.");
        let action = "Do not promote it. Keep its data and run `gavel cluster verify`.";
        found.add(severity, "state_mismatch", summary, action).about(*node);
    }
}

fn peers(found: &mut HealthIssues, view: &Replication, lag_max_seconds: f64) {
    for peer in view.peers.iter().filter(|it| !view.directories.is_uncounted(it.node)) {
        let node = peer.node;
        if !peer.reachable {
            let link = view.member(node).map_or(Link::Unknown, |member| member.link);
            let action = link_advice(&[(node, link)]).unwrap_or_else(|| {
                "It is connected, so the network reaches it. Run `gavel cluster status` on its \
                 host: its process may be paused or stuck."
                    .into()
            });
            let summary = format!("Node {node} does not answer.");
            found.add(Warning, "peer_down", summary, &action).about(node);
        } else if peer.lag_seconds > lag_max_seconds {
            let summary = format!("Node {node} is {:.1} s behind.", peer.lag_seconds);
            let action = "Wait. If the lag does not fall, run `gavel top` on that node.";
            found.add(Warning, "peer_lagging", summary, action).about(node);
        }
    }
}

fn quorum(found: &mut HealthIssues, view: &Replication) {
    let Some(up) = view.voters_up() else { return };
    // `view.voters` omits a voter whose removal is held back.
    let is_leaving = |node| view.member(node).is_some_and(|it| it.state == "leaving");
    let voters =
        view.voters + view.peers.iter().filter(|it| it.voter && is_leaving(it.node)).count();
    if up < view.ack_copies {
        let summary = format!(
            "Nothing is acknowledged: the rule {} needs {} voters, and {up} are up.",
            view.ack, view.ack_copies
        );
        let action = "Bring the others back, or ask for fewer copies with `gavel cluster rule`.";
        found.add(Critical, "rule_unmet", summary, action);
    }
    if up < voters && up <= voters / 2 + 1 {
        let summary = format!("{up} of {voters} voters are up: the cluster can lose no other.");
        found.add(Warning, "quorum_at_risk", summary, "Do not restart any other node.");
    }
}

/// The id of each other member, and the state of this node's connection to it.
fn links(view: &Replication) -> Vec<(u8, Link)> {
    let others = view.members.iter().filter(|it| it.node != view.node && it.state != "removed");
    others.map(|it| (it.node, it.link)).collect()
}

/// What to do about the members that this node cannot connect to; `None` if there are none.
fn link_advice(links: &[(u8, Link)]) -> Option<String> {
    let advice = [
        (
            Link::PortClosed,
            "Start {}: the host answers, but no process listens at \
             the address in cluster.peers.",
        ),
        (
            Link::NoAnswer,
            "Check the host, the address in cluster.peers and the network of {}: \
             connection attempts get no answer.",
        ),
        (
            Link::NoHandshake,
            "Read the events of {}: the port is open, but the process there is paused or \
             refuses this node.",
        ),
    ];
    let sentences = advice.into_iter().filter_map(|(state, sentence)| {
        let nodes: Vec<_> = links.iter().filter(|it| it.1 == state).map(|it| it.0).collect();
        (!nodes.is_empty()).then(|| sentence.replace("{}", &name_nodes(&nodes)))
    });
    sentences.reduce(|all, next| format!("{all} {next}"))
}
