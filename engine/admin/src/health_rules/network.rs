//! Health issues about the network between this node and its peers.

use super::issue_collector::HealthIssues;
use gavel_api::model::Severity::Warning;
use gavel_api::model::{LinkTrouble, Replication};

pub(super) fn check(found: &mut HealthIssues, view: &Replication) {
    for trouble in &view.link_troubles {
        match trouble {
            LinkTrouble::Refused { node, address, cause, remedy } => {
                let summary =
                    format!("This node and node {node} at {address} refuse each other: {cause}.");
                found.add(Warning, "peer_refused", summary, &format!("{remedy}.")).about(*node);
                found.explains("peer_down").explains("no_leader");
            }
            LinkTrouble::Unresolved { node, address, error } => {
                let summary =
                    format!("The name of node {node}, {address}, has no address: {error}.");
                let action = "Start that node if its name exists only while it runs. Otherwise \
                              correct the name in cluster.peers, or the name service.";
                found.add(Warning, "peer_unresolved", summary, action).about(*node);
                found.explains("peer_down").explains("no_leader");
            }
            LinkTrouble::UdpDropped { node, inbound, outbound } => {
                let way = match (inbound, outbound) {
                    (true, true) => "from and to",
                    (true, false) => "from",
                    (false, _) => "to",
                };
                let summary = format!(
                    "UDP datagrams {way} node {node} are dropped, though TCP works. They go over \
                     TCP meanwhile, which may add latency."
                );
                let action = "Let firewalls and address translation pass UDP on the cluster's \
                              port, in packets of up to 1,280 bytes.";
                found.add(Warning, "udp_dropped", summary, action).about(*node);
            }
        }
    }
}
