//! The connections of the stack, by client address and by id.
//!
//! smoltcp searches a socket set linearly, so each connection has a set of its own.
//!
//! Invariants: nothing is allocated after construction; an open connection is never evicted.
//! Limits: [`SPARE`].

use super::super::connection_slots::slot_of;
use super::loss_detection::LossDetection;
use super::receive_times::Arrivals;
use super::smoltcp_device::Acknowledgement;
use crate::xdp::CLIENTS_MAX;
use crate::xdp::packet_headers::Route;
use gavel_types::{ConnId, Nanos};
use smoltcp::iface::{SocketHandle, SocketSet};
use smoltcp::socket::tcp::{Socket, SocketBuffer, State};
use smoltcp::wire::TcpSeqNumber;
use std::collections::HashMap;
use std::net::SocketAddrV4;

/// Entries beyond the open connections, for handshakes and closes. When all are taken, a new SYN
/// evicts them in turn.
pub(super) const SPARE: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Free,
    Handshake { until: Nanos },
    Open(ConnId),
    Closing { until: Nanos },
}

pub(super) struct Connection {
    pub(super) set: SocketSet<'static>,
    handle: SocketHandle,
    pub(super) client: Option<SocketAddrV4>,
    pub(super) route: Route,
    pub(super) sent: Acknowledgement,
    pub(super) losses: LossDetection,
    /// The sequence number of the client's last byte, or of its SYN.
    pub(super) expected: TcpSeqNumber,
    pub(super) phase: Phase,
    pub(super) arrivals: Arrivals,
    /// A Readable event was given, and no read has returned Empty since.
    pub(super) is_announced: bool,
    /// True once the node has written its last byte.
    pub(super) is_finished: bool,
    /// Only a little input has come since the last dispatch, and its acknowledgement can wait.
    pub(super) delays_ack: bool,
}

impl Connection {
    fn new(buffer_bytes: usize) -> Self {
        // A non-zero fill touches every page now, so the hot path takes no page faults.
        let buffer = || SocketBuffer::new(vec![0xA5; buffer_bytes]);
        let mut socket = Socket::new(buffer(), buffer());
        socket.set_nagle_enabled(false);
        let mut set = SocketSet::new(Vec::with_capacity(1));
        let handle = set.add(socket);
        let route = Route::default();
        Self {
            set,
            handle,
            client: None,
            route,
            sent: Acknowledgement::default(),
            losses: LossDetection::new(TcpSeqNumber(0), 0),
            expected: TcpSeqNumber(0),
            phase: Phase::Free,
            arrivals: Arrivals::new(),
            is_announced: false,
            is_finished: false,
            delays_ack: false,
        }
    }

    #[inline(always)]
    pub(super) fn socket(&mut self) -> &mut Socket<'static> {
        self.set.get_mut(self.handle)
    }

    /// True of an open connection whose bytes are all read and acknowledged, in both directions.
    #[inline]
    pub(super) fn is_idle(&mut self) -> bool {
        let is_open = matches!(self.phase, Phase::Open(_)) && !self.is_finished;
        let has_acknowledged = self.sent.ack == self.expected + 1;
        let socket = self.socket();
        is_open
            && has_acknowledged
            && socket.state() == State::Established
            && socket.send_queue() == 0
            && socket.recv_queue() == 0
    }

    /// True if a SYN with this sequence number may take the entry over: it holds the handshake of
    /// another SYN, or a released connection whose bytes the client has all acknowledged.
    pub(super) fn yields_to(&mut self, syn: TcpSeqNumber) -> bool {
        match self.phase {
            Phase::Handshake { .. } => syn != self.expected,
            Phase::Closing { .. } => self.socket().send_queue() == 0,
            Phase::Free | Phase::Open(_) => false,
        }
    }
}

pub(super) struct Table {
    pub(super) entries: Box<[Connection]>,
    by_client: HashMap<u64, usize>,
    by_slot: Box<[usize]>,
    free: Vec<usize>,
    last_evicted: usize,
}

/// One word is hashed much faster than an address.
fn key_of(client: SocketAddrV4) -> u64 {
    u64::from(client.ip().to_bits()) << u16::BITS | u64::from(client.port())
}

impl Table {
    pub(super) fn new(connections_max: usize, buffer_bytes: usize) -> Self {
        let count = connections_max + SPARE;
        assert!(count <= CLIENTS_MAX, "the loader can reset every connection");
        Self {
            entries: (0..count).map(|_| Connection::new(buffer_bytes)).collect(),
            // A map that is at most half full clears its tombstones in place.
            by_client: HashMap::with_capacity(2 * count + 2),
            by_slot: vec![0; connections_max].into(),
            free: (0..count).rev().collect(),
            last_evicted: 0,
        }
    }

    pub(super) fn of_client(&self, client: SocketAddrV4) -> Option<usize> {
        self.by_client.get(&key_of(client)).copied()
    }

    pub(super) fn named(&self, conn: ConnId) -> Option<usize> {
        let at = *self.by_slot.get(slot_of(conn))?;
        (self.entries[at].phase == Phase::Open(conn)).then_some(at)
    }

    /// An entry with a closed socket, for a client's handshake.
    pub(super) fn insert(&mut self, client: SocketAddrV4, route: Route, until: Nanos) -> usize {
        while self.free.is_empty() {
            self.last_evicted = (self.last_evicted + 1) % self.entries.len();
            if !matches!(self.entries[self.last_evicted].phase, Phase::Open(_)) {
                self.remove(self.last_evicted);
            }
        }
        let at = self.free.pop().expect("an entry was evicted");
        let entry = &mut self.entries[at];
        entry.client = Some(client);
        entry.route = route;
        entry.is_announced = false;
        entry.is_finished = false;
        entry.delays_ack = false;
        entry.phase = Phase::Handshake { until };
        entry.arrivals.clear();
        self.by_client.insert(key_of(client), at);
        at
    }

    pub(super) fn open(&mut self, at: usize, conn: ConnId) {
        self.entries[at].phase = Phase::Open(conn);
        self.by_slot[slot_of(conn)] = at;
    }

    /// Unmaps the client's address, so that a new connection can use it.
    pub(super) fn forget_client(&mut self, at: usize) {
        if let Some(client) = self.entries[at].client.take() {
            self.by_client.remove(&key_of(client));
        }
    }

    pub(super) fn remove(&mut self, at: usize) {
        self.forget_client(at);
        self.entries[at].socket().abort();
        self.entries[at].phase = Phase::Free;
        self.free.push(at);
    }
}
