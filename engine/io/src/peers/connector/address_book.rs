//! The address book: which nodes are dialled, and where. It can change while the process runs.
//!
//! Terms: the *hot half* is the latency-critical side, which only uses connected sockets.
//! Inputs -> outputs: addresses -> a dialling thread and buffers for each node.
//! Invariants: the hot half has a node's buffers before any connection of that node; both are made
//! on threads that may allocate, once per id.
//! Not here: who the members are (replication).

use super::super::advertised_node_text::Label;
use super::super::{NODES_MAX, Peer};
use super::dialler::dial;
use super::{News, Shared};
use gavel_contract::Address;
use gavel_types::NodeId;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread::{self, Thread};

/// What the threads share about one node id.
#[derive(Default)]
pub(super) struct Slot {
    /// Counts requests to dial; incremented whenever the connection breaks.
    pub(super) dials: AtomicU32,
    /// Counts requests to check whether the node's process is alive.
    pub(super) probes: AtomicU32,
    /// Connections that were accepted from the node.
    pub(super) accepts: AtomicU32,
    /// The address to dial; `None` while the node is not dialled.
    pub(super) address: Mutex<Option<Address>>,
    /// The address at which the node last authenticated.
    pub(super) proved_at: Mutex<Option<SocketAddr>>,
    /// The DNS error for the node's host name, kept while the node is unreachable.
    pub(super) lookup_failure: Mutex<Option<String>>,
    /// Whether datagrams are dropped: from the node, and to the node.
    pub(super) udp_lost: [AtomicBool; 2],
    /// The last handshake with the node chose a version that does not encrypt.
    pub(super) is_unencrypted: AtomicBool,
    pub(super) label: Mutex<Option<Label>>,
    pub(super) has_buffers: Mutex<bool>,
    pub(super) last_dial: Mutex<Option<DialResult>>,
    dialler: OnceLock<Thread>,
}

/// How an attempt to connect to a node ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DialResult {
    Connected,
    /// The host answered that no process listens.
    PortClosed,
    /// The host did not answer.
    NoAnswer,
    /// The port is open, and the handshake failed.
    NoHandshake,
}

impl Slot {
    pub(super) fn wake(&self) {
        self.dialler.get().inspect(|thread| thread.unpark());
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Changes the addresses that a [`PeerNet`](super::super::PeerNet) dials. Not for a hot thread.
pub struct AddressBook(pub(super) Arc<Shared>);

impl AddressBook {
    /// How the last attempt to connect to this node ended, if one has.
    #[must_use]
    pub fn last_dial(&self, node: NodeId) -> Option<DialResult> {
        *lock(&self.0.slot(node).last_dial)
    }

    /// From now on each node is dialled at this address, or not at all.
    ///
    /// # Errors
    /// If the system refuses a thread. The call can be repeated.
    pub fn update(&self, address_of: impl Fn(NodeId) -> Option<Address>) -> io::Result<()> {
        let mut threads = lock(&self.0.threads);
        for node in (1..NODES_MAX as u8).map(NodeId).filter(|node| *node != self.0.id) {
            let slot = self.0.slot(node);
            let address = address_of(node);
            *lock(&slot.address) = address;
            if address.is_some() && slot.dialler.get().is_none() {
                slot.dials.fetch_add(1, Ordering::Release);
                let shared = Arc::clone(&self.0);
                let named = thread::Builder::new().name(format!("gavel-dial-{node}"));
                let handle = named.spawn(move || dial(&shared, node))?;
                slot.dialler.get_or_init(|| handle.thread().clone());
                threads.push(handle);
            }
            slot.wake();
        }
        Ok(())
    }
}

impl Shared {
    pub(super) fn slot(&self, node: NodeId) -> &Slot {
        &self.slots[usize::from(node.0)]
    }

    /// Gives the hot half buffers for a node, unless it has them.
    pub(super) fn provide_buffers(&self, node: NodeId) -> io::Result<()> {
        let mut has_buffers = lock(&self.slot(node).has_buffers);
        if !*has_buffers {
            self.tell(News::Added(Peer::new(node)))?;
            *has_buffers = true;
        }
        Ok(())
    }
}
