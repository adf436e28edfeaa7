//! Health issues about duties in which this node or a peer makes no progress.

use super::issue_collector::{HealthIssues, name_nodes};
use gavel_api::model::Severity::{Critical, Warning};
use gavel_api::model::{FailedDuty, Replication};

pub(super) fn check(found: &mut HealthIssues, view: &Replication) {
    // A full disk has a health issue of its own.
    if let Some(first) = view.failed_duties.iter().find(|it| it.code != "disk_full") {
        let causes = FailedDuty::causes(&view.failed_duties);
        let summary = format!("This node fails a duty: {causes}.");
        found.add(Critical, "duty_failed", summary, remedy(&first.duty));
    }
    for peer in view.peers.iter().filter(|it| it.reachable && !it.failed_duties.is_empty()) {
        let causes = FailedDuty::causes(&peer.failed_duties);
        let summary = format!("Node {} fails a duty: {causes}.", peer.node);
        let action = "Run `gavel status` on that node.";
        found.add(Warning, "peer_duty_failed", summary, action).about(peer.node);
        if !FailedDuty::can_store(&peer.failed_duties) {
            found.explains("peer_lagging");
        }
    }
    if !view.lost_order_addresses.is_empty() {
        let nodes = name_nodes(&view.lost_order_addresses);
        let summary = format!("This node cannot connect to the order address of {nodes}.");
        let action = "Check the clients' network at both ends. If clients cannot reach the \
                      primary, run `gavel cluster transfer` there.";
        found.add(Warning, "order_address_lost", summary, action);
    }
    if !view.other_clocks.is_empty() {
        let nodes = name_nodes(&view.other_clocks);
        let summary = format!("This node's clock is too far from that of {nodes}.");
        found.add(Warning, "clocks_differ", summary, "Check the time source of each host.");
    }
}

fn remedy(duty: &str) -> &'static str {
    match duty {
        FailedDuty::STORE => "Check the disk of the data directory, and the kernel's log.",
        "orders" => "Check the order address's interface, cable, switch and packet filters.",
        "lease" => {
            "Set cluster.lease_ms to twice the round trip between the voters plus three heartbeats, \
             and election_ms to twice that, on every member."
        }
        "shadow" => "Check the disk and the node's events. Restart the node if the disk is sound.",
        "feed" => "Check the feed's interfaces and routes, and the host's packet filter.",
        "clock" => "Check what sets this host's clock.",
        _ => "Check the host's CPU and disk; restart the node if it does not recover.",
    }
}
