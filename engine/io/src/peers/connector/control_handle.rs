//! Lets housekeeping threads read the peer network's problems and change its keys.
//!
//! Terms: the *hot half* is the latency-critical side, which only uses connected sockets; a *tick*
//! is the periodic check of datagrams and keys.
//! Not here: health issues and events (the node).

use super::super::cluster_key::ClusterKey;
use super::super::refused_connections::Refusal;
use super::super::udp_check::TICK;
use super::address_book::lock;
use super::handshake::challenge;
use super::rpc::{CONNECT, CallLink};
use super::{NODES_MAX, News, Shared};
use gavel_contract::Address;
use gavel_types::NodeId;
use std::io::{self, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// What is wrong between this node and another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeerTrouble {
    /// Handshakes fail.
    Refused(Refusal),
    /// The node's host name cannot be looked up, and the node does not answer.
    Unresolved { node: NodeId, address: Address, error: String },
    /// The TCP connection works, but datagrams from or to the node are dropped.
    UdpDropped { node: NodeId, inbound: bool, outbound: bool },
}

/// A handle on a running [`PeerNet`](super::super::PeerNet). Not for a hot thread.
#[derive(Clone)]
pub struct PeerWatch(pub(super) Arc<Shared>);

impl std::fmt::Debug for PeerWatch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PeerWatch")
    }
}

impl PeerWatch {
    /// The current problems with each peer.
    #[must_use]
    pub fn troubles(&self) -> Vec<PeerTrouble> {
        let mut found =
            Vec::from_iter(self.0.refusals.recent().into_iter().map(PeerTrouble::Refused));
        for node in (1..NODES_MAX as u8).map(NodeId) {
            let slot = self.0.slot(node);
            let failure = lock(&slot.lookup_failure).clone();
            if let Some((error, address)) = failure.zip(*lock(&slot.address)) {
                found.push(PeerTrouble::Unresolved { node, address, error });
            }
            let [inbound, outbound] = slot.udp_lost.each_ref().map(|it| it.load(Ordering::Relaxed));
            if inbound || outbound {
                found.push(PeerTrouble::UdpDropped { node, inbound, outbound });
            }
        }
        found
    }

    /// True if this node has dialled a peer, and only one of the two belonged to a rehearsal.
    #[must_use]
    pub fn has_dialled_rehearsal(&self) -> bool {
        self.0.refusals.has_dialled_rehearsal.load(Ordering::Relaxed)
    }

    /// The number of connections accepted from `node`. With each new one, its host name may resolve
    /// to another address.
    #[must_use]
    pub fn connections(&self, node: NodeId) -> u32 {
        self.0.slot(node).accepts.load(Ordering::Relaxed)
    }

    /// True if the last connection that this node dialled to `node` was made without encryption,
    /// because that node runs an older build.
    #[must_use]
    pub fn is_unencrypted(&self, node: NodeId) -> bool {
        self.0.slot(node).is_unencrypted.load(Ordering::Relaxed)
    }

    /// Sets this node's *label*, a short text that its peers are told. Only the first call counts.
    pub fn set_label(&self, text: &str) {
        self.0.label.get_or_init(|| text.to_owned());
    }

    /// The label of this node, or the one that a peer has told last.
    #[must_use]
    pub fn label(&self, node: NodeId) -> Option<String> {
        if node == self.0.id {
            return self.0.label.get().cloned();
        }
        let label = *lock(&self.0.slot(node).label);
        label.map(|it| it.text())
    }

    /// Has `handler` answer other members' calls, on a thread for each. Only the first one counts.
    pub fn answer_calls(&self, handler: impl Fn(Vec<u8>) -> Vec<u8> + Send + Sync + 'static) {
        let _ = self.0.handler.set(Box::new(handler));
    }

    /// Opens a connection for calls.
    ///
    /// # Errors
    /// If the node is not reached, or has another history. The kind is `Unsupported` if it runs a
    /// build without calls.
    pub fn connect_for_calls(&self, node: NodeId) -> io::Result<CallLink> {
        let address = lock(&self.0.slot(node).proved_at).ok_or(io::ErrorKind::NotConnected)?;
        let mut stream = TcpStream::connect_timeout(&address, CONNECT)?;
        let (proof, session) = challenge(&self.0, node, &stream, true)?;
        if !session.terms.is_for_calls {
            return Err(io::ErrorKind::Unsupported.into());
        }
        if session.terms.history != self.0.history.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::InvalidData.into());
        }
        stream.write_all(&proof)?;
        CallLink::new(stream, session)
    }

    /// Accepts these keys from now on. Connections under another key end at the next tick.
    /// Returns true if the keys are not those that were in force.
    pub fn set_keys(&self, keys: ClusterKey) -> bool {
        let (mut in_force, mut is_changed) = (lock(&self.0.keys), false);
        for (fingerprint, key) in self.0.fingerprints.iter().zip(&keys.0) {
            is_changed |=
                fingerprint.swap(key.fingerprint(), Ordering::AcqRel) != key.fingerprint();
        }
        *in_force = keys;
        is_changed
    }
}

/// The thread that tells the hot half of each tick, so that it need not read a clock.
pub(super) fn tick(shared: &Shared) {
    while !shared.is_over() {
        std::thread::park_timeout(TICK);
        // Queue at most one tick, so that ticks do not pile up while the hot half is stalled.
        if !shared.is_timer_due.swap(true, Ordering::AcqRel) && shared.tell(News::Tick).is_err() {
            shared.is_timer_due.store(false, Ordering::Release);
        }
    }
}
