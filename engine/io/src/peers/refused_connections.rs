//! Refused peer connections: their causes, their counts, and the messages for the operator.
//!
//! Invariants: every refusal is counted; the same cause at the same host is logged once a minute.
//! Limits: [`NAMED_MAX`] lines in [`NAMED_FOR`], however many hosts connect.
//! Not here: the handshake (authentication.rs).

use super::NODES_MAX;
use super::authentication::VERSIONS;
use gavel_types::NodeId;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const NAMED_MAX: usize = 64;
const NAMED_FOR: Duration = Duration::from_secs(60);
/// A refusal is reported as a current problem for this long. A refused node redials far more often.
const RECENT_FOR: Duration = Duration::from_secs(3);

/// The nodes of a rehearsal flip these bits of their configuration's digest. So the venue's nodes
/// refuse them, whatever their build.
pub const REHEARSAL_BITS: u64 = u64::from_be_bytes(*b"rehearse");

/// Why the other end of a connection is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stranger {
    /// The peer does not speak the protocol between nodes.
    Protocol,
    /// The peer has no protocol version in common with this build.
    Version,
    /// The peer belongs to a cluster of another name.
    Cluster,
    /// The peer expects the given node, not this one, at our address.
    Address(NodeId),
    /// The given node answered instead of the one that was dialled.
    Other(NodeId),
    /// The peer claims the given id, which is this node's own or out of range.
    Id(NodeId),
    /// The peer does not know the cluster key.
    Key,
    /// Either the peer or this node belongs to a rehearsal, and the other does not.
    Rehearsal,
    /// The peer has other instruments or conventions.
    Configuration {
        node: NodeId,
        /// This node's digest of instruments and conventions.
        ours: u64,
        /// The peer's digest.
        theirs: u64,
    },
}

/// A refused connection. It displays as a message for the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The other end.
    pub address: SocketAddr,
    /// The node that was dialled, or that the other end claims to be.
    pub node: NodeId,
    pub why: Stranger,
}

impl Stranger {
    /// Why the peer is refused.
    #[must_use]
    pub fn cause(&self) -> String {
        match self {
            Self::Protocol => "it is not a Gavel node".into(),
            Self::Version => format!(
                "it speaks none of the peer protocol's versions {} to {}",
                VERSIONS.start(),
                VERSIONS.end()
            ),
            Self::Cluster => "it belongs to another cluster".into(),
            Self::Address(node) => format!("it expects node {node} at this node's address"),
            Self::Other(node) => format!("node {node} answers at that address"),
            Self::Id(node) => {
                format!("it calls itself node {node}, which is this node's id or no valid one")
            }
            Self::Key => "it has another key".into(),
            Self::Rehearsal => "only one of the two nodes belongs to a rehearsal".into(),
            Self::Configuration { node, ours, theirs } => format!(
                "node {node} would match orders otherwise: the digest of its instruments and \
                 conventions is {theirs:016x}, and {ours:016x} here"
            ),
        }
    }

    /// Advice for the operator on how to fix the cause.
    #[must_use]
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::Protocol => "Clients use the order port, and nodes the address in cluster.peers",
            Self::Version => "Upgrade the older node",
            Self::Cluster => "Compare cluster.name and cluster.peers at both nodes",
            Self::Address(_) | Self::Other(_) => {
                "Give all nodes the same cluster.peers, and each its own cluster.node"
            }
            Self::Id(_) => "Check its cluster.node",
            Self::Key => "Copy one cluster.key file to every node, and reload them",
            Self::Rehearsal => {
                "An empty node joins the rehearsal by itself. If the restored copy is the venue \
                 now, remove the file `rehearsal` from each data directory, and restart those nodes"
            }
            Self::Configuration { .. } => {
                "Give all nodes the same [[symbol]], [conventions] and book.sample_instruments, and \
                 start again"
            }
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { address, why, .. } = self;
        write!(f, "refused the peer at {address}: {}. {}", why.cause(), why.remedy())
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
    /// Frames with an invalid authentication tag.
    pub frames: u64,
}

/// Counts and logs refusals.
pub(super) struct Refusals {
    /// In the order of the fields of [`PeerCounts`].
    counts: [AtomicU64; 5],
    named: Mutex<Vec<(IpAddr, Stranger, Instant)>>,
    /// The last refusal of each node, indexed by id.
    last: Mutex<[Option<(Refusal, Instant)>; NODES_MAX]>,
    name: fn(Refusal),
    /// A node that this one dialled was refused as [`Stranger::Rehearsal`].
    pub(super) has_dialled_rehearsal: AtomicBool,
}

impl Refusals {
    pub(super) fn new(name: fn(Refusal)) -> Self {
        let (counts, named, last, has_dialled_rehearsal) = Default::default();
        Self { counts, named, last, name, has_dialled_rehearsal }
    }

    /// Counts and logs a refusal. Takes locks, so do not call it on a hot thread.
    pub(super) fn add(&self, address: SocketAddr, node: NodeId, why: Stranger) {
        let address = SocketAddr::new(address.ip().to_canonical(), address.port());
        let refusal = Refusal { address, node, why };
        // A peer that does not speak the protocol has no valid node id.
        if why != Stranger::Protocol {
            self.set_last(node, Some((refusal, Instant::now())));
        }
        let mut named = self.named.lock().unwrap_or_else(PoisonError::into_inner);
        named.retain(|(.., at)| at.elapsed() < NAMED_FOR);
        let is_new = named.iter().all(|(host, cause, _)| (*host, *cause) != (address.ip(), why));
        if is_new && named.len() < NAMED_MAX {
            named.push((address.ip(), why, Instant::now()));
            (self.name)(refusal);
        }
        let [protocol, elsewhere, key, configuration, _] = &self.counts;
        let count = match why {
            Stranger::Protocol | Stranger::Version => protocol,
            Stranger::Cluster | Stranger::Address(_) | Stranger::Other(_) | Stranger::Id(_) => {
                elsewhere
            }
            Stranger::Key => key,
            Stranger::Configuration { .. } | Stranger::Rehearsal => configuration,
        };
        count.fetch_add(1, Ordering::Relaxed);
    }

    /// Clears the node's last refusal, after a successful handshake.
    pub(super) fn forget(&self, node: NodeId) {
        self.set_last(node, None);
    }

    fn set_last(&self, node: NodeId, refusal: Option<(Refusal, Instant)>) {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(last) = last.get_mut(usize::from(node.0)) {
            *last = refusal;
        }
    }

    /// The nodes that are being refused.
    pub(super) fn recent(&self) -> Vec<Refusal> {
        let last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        last.iter().flatten().filter(|(_, at)| at.elapsed() < RECENT_FOR).map(|it| it.0).collect()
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
