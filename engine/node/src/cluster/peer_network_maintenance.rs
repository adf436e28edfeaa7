//! The peer network of a running member: key reloads, link faults, and host name lookups.
//!
//! Invariants: a process has one peer network. A key file that cannot be used changes nothing.
//! Limits: [`LOOKUP_EVERY`], [`RETRY_EVERY`].
//! Not here: sockets and handshakes (gavel-io).

use crate::events::event;
use crate::start::Start;
use gavel_api::model::LinkTrouble;
use gavel_io::peers::{ClusterKey, Lookup, PeerNet, PeerTrouble, PeerWatch, Refusal};
use gavel_link::Writer;
use gavel_replication::{Roster, Stage};
use gavel_types::NodeId;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// The interval between DNS lookups of a host name to which clients are redirected.
const LOOKUP_EVERY: Duration = Duration::from_secs(10);
/// The lookup interval while lookups fail, and for [`LOOKUP_EVERY`] after the named member has
/// connected: it may have a new address that DNS does not show yet.
const RETRY_EVERY: Duration = Duration::from_millis(500);

static NETWORK: OnceLock<PeerWatch> = OnceLock::new();

/// Makes the process's peer network known to reloads and to the status.
pub(super) fn watch(network: PeerWatch) {
    NETWORK.get_or_init(|| network);
}

/// The process's peer network; `None` on a single node.
pub(crate) fn peers() -> Option<&'static PeerWatch> {
    NETWORK.get()
}

/// Tells the other members where this node's admin API is.
pub(crate) fn announce_admin_url(url: &str) {
    if let Some(network) = NETWORK.get() {
        network.set_label(url);
    }
}

/// The admin URL that a member has announced.
pub(crate) fn admin_url(node: NodeId) -> Option<String> {
    NETWORK.get()?.label(node)
}

/// What is wrong between this node and its peers; nothing on a single node.
pub(crate) fn troubles() -> Vec<LinkTrouble> {
    let shown = |trouble| match trouble {
        PeerTrouble::Refused(Refusal { address, node, why }) => LinkTrouble::Refused {
            node: node.0,
            address: address.ip().to_string(),
            cause: why.cause(),
            remedy: why.remedy().into(),
        },
        PeerTrouble::Unresolved { node, address, error } => {
            LinkTrouble::Unresolved { node: node.0, address: address.to_string(), error }
        }
        PeerTrouble::UdpDropped { node, inbound, outbound } => {
            LinkTrouble::UdpDropped { node: node.0, inbound, outbound }
        }
    };
    NETWORK.get().into_iter().flat_map(PeerWatch::troubles).map(shown).collect()
}

/// Reads the cluster's key file again.
pub(crate) fn reload_key(start: &Start) {
    let Some((cluster, network)) = start.settings.cluster.as_ref().zip(NETWORK.get()) else {
        return;
    };
    match ClusterKey::read(&cluster.key) {
        Ok(keys) => {
            let which = if keys.count() == 1 { "one key is" } else { "two keys are" };
            if network.set_keys(keys) {
                let file = cluster.key.display();
                event!(Reloaded, "read {file} again: {which} accepted from peers");
            }
        }
        Err(why) => event!(ReloadFailed, "{why}. The cluster key stays as it was"),
    }
}

/// Resolves the host names of the members' order ports: a client's redirect needs an IP address.
pub(super) struct OrderAddresses {
    network: PeerWatch,
    own: SocketAddr,
    names: BTreeMap<NodeId, Name>,
}

struct Name {
    lookup: Lookup,
    /// How many connections to the node there have been, and when that count last changed.
    connections: (u32, Instant),
    reported: Option<SocketAddr>,
}

impl OrderAddresses {
    pub(super) fn new(peers: &PeerNet) -> Self {
        Self { network: peers.peer_watch(), own: peers.local_address(), names: BTreeMap::new() }
    }

    /// Repeats the lookups that are due, and sends new addresses to the replicator. Never blocks.
    pub(super) fn refresh(&mut self, roster: &Roster, to: &mut Writer<(NodeId, SocketAddr)>) {
        self.names.retain(|node, name| {
            roster.entry(*node).is_some_and(|entry| entry.orders == *name.lookup.address())
        });
        for entry in
            roster.entries().filter(|it| it.orders.ip().is_none() && it.stage != Stage::Removed)
        {
            let name = self.names.entry(entry.node).or_insert_with(|| Name {
                lookup: Lookup::new(entry.orders, self.own),
                connections: (0, Instant::now()),
                reported: None,
            });
            let connections = self.network.connections(entry.node);
            if connections != name.connections.0 {
                name.connections = (connections, Instant::now());
            }
            let is_unsure =
                name.lookup.failure().is_some() || name.connections.1.elapsed() < LOOKUP_EVERY;
            name.lookup.refresh(if is_unsure { RETRY_EVERY } else { LOOKUP_EVERY });
            let found = name.lookup.found().first().copied();
            if let Some(orders) = found.filter(|_| found != name.reported && to.has_room(1)) {
                to.push((entry.node, orders));
                name.reported = found;
            }
        }
    }
}
