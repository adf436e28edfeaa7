//! Connections that are not the cluster's: why, how many, and what the operator is told.
//!
//! Invariants: every refusal is counted; the same cause at the same host is named once a minute.
//! Limits: [`NAMED_MAX`] lines in [`NAMED_FOR`], however many hosts connect.
//! Not here: the handshake (seal.rs).

use super::seal::VERSIONS;
use gavel_types::NodeId;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const NAMED_MAX: usize = 64;
const NAMED_FOR: Duration = Duration::from_secs(60);

/// Why a connection is not one of the cluster's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stranger {
    /// It does not speak the protocol between nodes.
    Protocol,
    /// It has no version of the protocol in common with this build.
    Version,
    /// It belongs to a cluster of another name.
    Cluster,
    /// It expects this other node at our address.
    Address(NodeId),
    /// It has this id, which is this node's own or out of range.
    Id(NodeId),
    /// It does not know the key.
    Key,
    /// It has other instruments or conventions.
    Configuration {
        /// Its id.
        node: NodeId,
        /// Their digest at this node.
        ours: u64,
        /// Their digest at that node.
        theirs: u64,
    },
}

/// A refused connection. It displays as a message for the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The other end.
    pub address: SocketAddr,
    /// The cause.
    pub why: Stranger,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "refused the peer at {}: ", self.address)?;
        match self.why {
            Stranger::Protocol => write!(f, "it is not a Gavel node. Clients use the order port"),
            Stranger::Version => write!(
                f,
                "it speaks none of the peer protocol's versions {} to {}. Upgrade the older node",
                VERSIONS.start(),
                VERSIONS.end()
            ),
            Stranger::Cluster => write!(
                f,
                "it belongs to another cluster. Compare cluster.name and cluster.peers at both nodes"
            ),
            Stranger::Address(node) => write!(
                f,
                "it expects node {node} at this node's address. Give all nodes the same \
                 cluster.peers, and each its own cluster.node"
            ),
            Stranger::Id(node) => write!(
                f,
                "it calls itself node {node}, which is this node's id or no valid one. Check its \
                 cluster.node"
            ),
            Stranger::Key => {
                write!(f, "it has another key. Copy one cluster.key file to every node")
            }
            Stranger::Configuration { node, ours, theirs } => write!(
                f,
                "node {node} would match orders otherwise: the digest of its instruments and \
                 conventions is {theirs:016x}, and {ours:016x} here. Give all nodes the same \
                 [[symbol]] and [conventions] sections, and start again"
            ),
        }
    }
}

/// What was refused since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeerCounts {
    /// Handshakes of another protocol or version.
    pub protocol: u64,
    /// Handshakes from another cluster or an unknown node, or meant for another node.
    pub elsewhere: u64,
    /// Handshakes without the cluster's key.
    pub key: u64,
    /// Handshakes of members with other instruments or conventions.
    pub configuration: u64,
    /// Frames without a good tag.
    pub frames: u64,
}

/// Counts refusals and names them.
pub(super) struct Refusals {
    /// In the order of the fields of [`PeerCounts`].
    counts: [AtomicU64; 5],
    named: Mutex<Vec<(IpAddr, Stranger, Instant)>>,
    name: fn(Refusal),
}

impl Refusals {
    pub(super) fn new(name: fn(Refusal)) -> Self {
        Self { counts: Default::default(), named: Mutex::default(), name }
    }

    /// Not for a hot thread.
    pub(super) fn add(&self, address: SocketAddr, why: Stranger) {
        let mut named = self.named.lock().unwrap_or_else(PoisonError::into_inner);
        named.retain(|(.., at)| at.elapsed() < NAMED_FOR);
        let is_new = named.iter().all(|(host, cause, _)| (*host, *cause) != (address.ip(), why));
        if is_new && named.len() < NAMED_MAX {
            named.push((address.ip(), why, Instant::now()));
            (self.name)(Refusal { address, why });
        }
        let [protocol, elsewhere, key, configuration, _] = &self.counts;
        let count = match why {
            Stranger::Protocol | Stranger::Version => protocol,
            Stranger::Cluster | Stranger::Address(_) | Stranger::Id(_) => elsewhere,
            Stranger::Key => key,
            Stranger::Configuration { .. } => configuration,
        };
        count.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn add_frame(&self) {
        let [.., frames] = &self.counts;
        frames.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn counts(&self) -> PeerCounts {
        let [protocol, elsewhere, key, configuration, frames] =
            self.counts.each_ref().map(|count| count.load(Ordering::Relaxed));
        PeerCounts { protocol, elsewhere, key, configuration, frames }
    }
}
