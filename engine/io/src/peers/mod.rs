//! The other nodes of a cluster: streams and datagrams between processes that know one key.
//!
//! ```text
//! connector threads: accept, dial, shake hands, probe  --sockets with a session key-->  PeerNet
//! PeerNet (hot):  authenticated frames, in buffers that were allocated at the start
//! ```
//!
//! Each node dials every other one and sends on the connection that it dialled; so between two
//! nodes there are two connections, one for each direction.
//!
//! Inputs -> outputs: addresses and the cluster's key -> the port [`Peers`].
//! Invariants: a frame is handed out only if its sender knows the key, its authentication tag is
//! valid, and it is the next one of its connection (SAFETY 15); no call of the port blocks or
//! allocates.
//! Limits: [`OUT_BYTES`] queued for each node; one frame is at most
//! [`gavel_contract::PEER_FRAME_BYTES_MAX`].
//! Not here: what a frame says (replication).

mod advertised_node_text;
mod authentication;
mod buffer;
mod cluster_key;
mod compression;
mod connector;
mod datagram_batch;
mod datagrams;
mod dns;
mod refused_connections;
#[cfg(test)]
mod tests;
mod udp_check;

pub use cluster_key::{ClusterKey, KeyFault};
pub use connector::{
    AddressBook, CallLink, DialResult, PeerFault, PeerTrouble, PeerWatch, ask_history,
    connect_for_calls,
};
pub use dns::{Lookup, listen_address};
pub use refused_connections::{PeerCounts, REHEARSAL_BITS, Refusal, Stranger};

use crate::clock::lease_clocks;
use crate::socket_poller::SocketPoller;
use crate::xdp::Device;
use crate::xdp::packet_headers::Route;
use authentication::{DATAGRAM_HEAD_BYTES, DATAGRAM_LANE, DatagramHead, PROBE_LANE};
use buffer::{Incoming, Outgoing};
use connector::{Connector, News};
use datagrams::Datagrams;
use gavel_contract::{
    Address, DATAGRAM_BYTES_MAX, DatagramPath, Lane, LeaseClocks, PEER_FRAME_BYTES_MAX, PeerEvent,
    Peers,
};
use gavel_types::NodeId;
use mio::unix::SourceFd;
use mio::{Interest, Token};
use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsRawFd, RawFd};
use udp_check::PROBE;

/// Bytes that may wait for one node's socket.
pub const OUT_BYTES: usize = 4 << 20;

/// Nodes that a cluster can name: ids lie below this.
pub const NODES_MAX: usize = 32;

/// Most datagrams that are taken in a row before the streams have their turn.
const DATAGRAMS_PER_ROUND: usize = 64;

/// A flag in a datagram's `from` field. Up to release 0.4.0, a node with AF_XDP sends copies of
/// short stream frames as datagrams with this flag. They are ignored: the stream brings them too.
const STREAM_COPY: u8 = 0x80;

const UDP: Token = Token(usize::MAX);

/// The settings of the peer network.
#[derive(Clone, Debug)]
pub struct PeerOptions {
    /// This node.
    pub id: NodeId,
    /// The address on which this node listens, for streams and datagrams.
    pub listen: SocketAddr,
    /// The other nodes and their addresses.
    pub others: Vec<(NodeId, Address)>,
    /// The cluster's name. Nodes of another cluster are refused.
    pub cluster: String,
    /// The secret that all members share.
    pub key: ClusterKey,
    /// Digest of the matching configuration. Members with another digest are refused.
    pub configuration: u64,
    /// Called for refused connections, once a minute per cause, on a thread that may block.
    pub refused: fn(Refusal),
}

/// One other node.
struct Peer {
    id: NodeId,
    /// The address at which the node was last dialled.
    address: Option<SocketAddr>,
    /// The AF_XDP route to the node, known while its datagrams arrive through AF_XDP.
    route: Option<Route>,
    out: Outgoing,
    into: Incoming,
    /// True if the last event reported for the node was `Up`.
    is_up: bool,
}

impl Peer {
    fn new(id: NodeId) -> Self {
        Self {
            id,
            address: None,
            route: None,
            out: Outgoing::new(),
            into: Incoming::new(),
            is_up: false,
        }
    }

    /// Sends a datagram. If the socket does not accept it at once, it is dropped.
    fn send_datagram(
        &mut self,
        udp: &Datagrams,
        of: (NodeId, u8),
        head: &[u8],
        body: &[u8],
    ) -> bool {
        let mut datagram = [0; DATAGRAM_HEAD_BYTES + DATAGRAM_BYTES_MAX];
        let sealed = self.out.seal_datagram(of, head, body, &mut datagram).zip(self.address);
        sealed.is_some_and(|(bytes, to)| udp.send(to, self.route, &datagram[..bytes]))
    }
}

/// The peer network's hot half: sends and receives frames without blocking or allocating.
pub struct PeerNet {
    peers: Vec<Peer>,
    /// Maps a node id to its index in `peers`.
    places: [Option<u8>; NODES_MAX],
    udp: Datagrams,
    datagrams_left: usize,
    datagram: [u8; DATAGRAM_HEAD_BYTES + DATAGRAM_BYTES_MAX],
    connector: Connector,
    poller: SocketPoller,
    is_in_round: bool,
    cursor: usize,
}

impl std::fmt::Debug for PeerNet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PeerNet")
            .field("address", &self.connector.address())
            .finish_non_exhaustive()
    }
}

impl PeerNet {
    /// Listens, and begins to dial the others.
    ///
    /// # Errors
    /// [`PeerFault`] if the address is taken or not ours.
    ///
    /// # Panics
    /// If an id is 0, above the bound, or named twice: the configuration was checked.
    pub fn new(options: &PeerOptions) -> Result<Self, PeerFault> {
        let (connector, udp) = Connector::start(options)?;
        let system =
            |doing| move |error| PeerFault::System { address: options.listen, doing, error };
        // Two streams for each other node, and the datagram socket.
        let poller = SocketPoller::new(2 * NODES_MAX).map_err(system("setting epoll up"))?;
        let fd = udp.as_raw_fd();
        poller
            .registry()
            .register(&mut SourceFd(&fd), UDP, Interest::READABLE)
            .map_err(system("watching the datagram socket"))?;
        let mut places = [None; NODES_MAX];
        for (place, (id, _)) in options.others.iter().enumerate() {
            let slot = &mut places[usize::from(id.0)];
            assert!(id.0 != 0 && *id != options.id && slot.is_none(), "ids are checked");
            *slot = Some(place as u8);
        }
        let mut peers = Vec::with_capacity(NODES_MAX);
        peers.extend(options.others.iter().map(|(id, _)| Peer::new(*id)));
        Ok(Self {
            peers,
            places,
            udp: Datagrams::new(udp),
            datagrams_left: 0,
            datagram: [0; DATAGRAM_HEAD_BYTES + DATAGRAM_BYTES_MAX],
            connector,
            poller,
            is_in_round: false,
            cursor: 0,
        })
    }

    /// Sends and receives datagrams through `device` where it can.
    ///
    /// # Panics
    /// If it does not listen on an IPv4 address.
    pub fn bypass(&mut self, device: Device) {
        let SocketAddr::V4(own) = self.local_address() else { panic!("AF_XDP serves IPv4") };
        self.udp.bypass = Some((device, own));
    }

    /// The listen address; if port 0 was requested, with the port that the system chose.
    #[must_use]
    pub fn local_address(&self) -> SocketAddr {
        self.connector.address()
    }

    /// Counts of refused handshakes and frames, for a housekeeping thread to read.
    #[must_use]
    pub fn counts(&self) -> PeerCounts {
        self.connector.counts()
    }

    /// A descriptor that is readable when a peer has sent something. Valid while `self` lives.
    #[must_use]
    pub fn readiness(&self) -> RawFd {
        self.poller.readiness()
    }

    /// A handle for changing which nodes are dialled, and where.
    #[must_use]
    pub fn address_book(&self) -> AddressBook {
        self.connector.address_book()
    }

    /// A handle for reading the network's problems and changing its keys.
    #[must_use]
    pub fn peer_watch(&self) -> PeerWatch {
        self.connector.watch()
    }

    fn place(&self, id: NodeId) -> Option<usize> {
        self.places.get(usize::from(id.0)).copied().flatten().map(usize::from)
    }

    fn watch(&self, fd: RawFd, token: Token) {
        // A socket that cannot be watched breaks when it is used: then the node is dialled again.
        let both = Interest::READABLE | Interest::WRITABLE;
        let _ = self.poller.registry().register(&mut SourceFd(&fd), token, both);
    }

    /// Handles messages from the connection threads, until one yields an event.
    fn take_news(&mut self) -> Option<PeerEvent> {
        while let Some(news) = self.connector.news() {
            match news {
                News::Added(peer) => {
                    self.places[usize::from(peer.id.0)] = Some(self.peers.len() as u8);
                    self.peers.push(peer);
                }
                News::Moved(node) => {
                    let place = self.place(node).expect("it was connected");
                    self.peers[place].out.is_over = true;
                }
                News::Dialled { node, address, stream, session } => {
                    let place = self.place(node).expect("the connector dials members");
                    self.watch(stream.as_raw_fd(), Token(place * 2));
                    self.peers[place].out.connect(stream, session);
                    self.peers[place].address = Some(address);
                    self.peers[place].route = None;
                    self.peers[place].is_up = true;
                    return Some(PeerEvent::Up(node));
                }
                News::Accepted { node, stream, session } => {
                    let place = self.place(node).expect("the connector accepts members");
                    self.watch(stream.as_raw_fd(), Token(place * 2 + 1));
                    let peer = &mut self.peers[place];
                    peer.into.connect(stream, session);
                    // If only the incoming direction had broken, the peer is up again.
                    if peer.out.is_connected() && !std::mem::replace(&mut peer.is_up, true) {
                        return Some(PeerEvent::Up(node));
                    }
                }
                // SAFETY 12: the answer to an older probe may concern an older incarnation.
                News::Refused { node, probe } if self.connector.is_newest_probe(node, probe) => {
                    return Some(PeerEvent::Refused(node));
                }
                News::Refused { .. } => {}
                News::Tick => self.tick(),
            }
        }
        None
    }

    /// Ends the connections of a key that was withdrawn, checks datagrams, and exchanges labels.
    #[cold]
    fn tick(&mut self) {
        for peer in &mut self.peers {
            peer.out.is_over |=
                peer.out.session().is_some_and(|it| self.connector.is_withdrawn(it));
            // Drop the connection of a node that gets no frames from us once our history generation
            // has risen: it learns the new one only from a new handshake.
            let gets_frames = peer.out.is_connected();
            peer.into.is_withdrawn = peer.into.session().is_some_and(|it| {
                self.connector.is_withdrawn(it) || (!gets_frames && self.connector.is_outdated(it))
            });
            if peer.out.session().is_some_and(|session| session.checks_udp) {
                let probe = (self.connector.id(), PROBE_LANE);
                peer.send_datagram(&self.udp, probe, &[0; DATAGRAM_BYTES_MAX], &[]);
                peer.out.push_report(&peer.into.udp.tick(), self.connector.own_label());
            }
            self.connector.note_label(peer.id, peer.into.label);
            let check = &peer.into.udp;
            let lost = [check.is_lost_inbound, check.is_lost_outbound];
            self.connector.set_udp_lost(peer.id, lost.map(|is_lost| is_lost && peer.is_up));
        }
        self.connector.end_tick();
    }

    fn begin_round(&mut self) {
        self.is_in_round = true;
        self.cursor = 0;
        self.datagrams_left = DATAGRAMS_PER_ROUND;
        self.udp.busy_poll();
        for event in self.poller.poll() {
            match event.token() {
                UDP => self.udp.is_readable = true,
                Token(name) if name % 2 == 1 => {
                    let into = &mut self.peers[name / 2].into;
                    into.is_readable = true;
                    into.is_ending |= event.is_read_closed() || event.is_error();
                }
                Token(name) => {
                    let out = &mut self.peers[name / 2].out;
                    out.is_writable = true;
                    // The peer never writes on this connection, so it is readable only when closed.
                    out.is_over |= event.is_read_closed() || event.is_error();
                }
            }
        }
        self.flush();
    }

    /// Handles a broken connection: reports the peer down once, and redials if it was outgoing.
    fn lose(&mut self, place: usize) -> Option<PeerEvent> {
        let peer = &mut self.peers[place];
        if peer.out.is_over {
            peer.out.disconnect();
            self.connector.dial(peer.id);
        }
        std::mem::take(&mut peer.is_up).then_some(PeerEvent::Down(peer.id))
    }

    fn next_datagram(&mut self, into: &mut [u8]) -> Option<PeerEvent> {
        while self.datagrams_left > 0 {
            self.datagrams_left -= 1;
            let Some((bytes, route)) = self.udp.receive(&mut self.datagram) else {
                self.datagrams_left = 0;
                break;
            };
            let split = DatagramHead::split(&self.datagram[..bytes]);
            let place =
                split.and_then(|(head, _)| self.place(NodeId(head.from & !(STREAM_COPY | PROBE))));
            if let Some(((head, frame), place)) = split.zip(place) {
                let peer = &mut self.peers[place];
                let is_copy = head.from & STREAM_COPY != 0;
                if is_copy && peer.into.session().is_some_and(|it| it.opens_copy(head, frame)) {
                    continue;
                }
                let lane = if head.from & PROBE == 0 { DATAGRAM_LANE } else { PROBE_LANE };
                if !is_copy && peer.into.opens_datagram(lane, head, frame) {
                    peer.route = route;
                    if lane == PROBE_LANE {
                        peer.into.udp.on_probe();
                        continue;
                    }
                    into[..frame.len()].copy_from_slice(frame);
                    return Some(PeerEvent::Frame { from: peer.id, bytes: frame.len() });
                }
            }
            self.connector.count_forged();
        }
        None
    }

    fn next_frame(&mut self, into: &mut [u8]) -> Option<PeerEvent> {
        while self.cursor < self.peers.len() {
            let peer = &mut self.peers[self.cursor];
            match peer.into.next(into) {
                Ok(Some(bytes)) => return Some(PeerEvent::Frame { from: peer.id, bytes }),
                Ok(None) => {}
                Err(is_forged) => {
                    if is_forged {
                        self.connector.count_forged();
                    }
                    self.peers[self.cursor].into.disconnect();
                    if let Some(event) = self.lose(self.cursor) {
                        return Some(event);
                    }
                }
            }
            if self.peers[self.cursor].out.is_over
                && let Some(event) = self.lose(self.cursor)
            {
                return Some(event);
            }
            self.cursor += 1;
        }
        None
    }
}

impl Peers for PeerNet {
    fn send(&mut self, to: NodeId, lane: Lane, head: &[u8], body: &[u8]) -> bool {
        let Some(place) = self.place(to) else { return false };
        let peer = &mut self.peers[place];
        let is_udp_lost = peer.into.udp.is_lost_outbound;
        match lane {
            Lane::Stream => peer.out.push(head, body),
            Lane::Datagram => {
                let own = (self.connector.id(), DATAGRAM_LANE);
                peer.send_datagram(&self.udp, own, head, body)
                    | (is_udp_lost && peer.out.push(head, body))
            }
        }
    }

    fn flush(&mut self) {
        self.udp.flush();
        self.peers.iter_mut().for_each(|peer| peer.out.flush());
    }

    fn datagram_path(&self, to: NodeId) -> DatagramPath {
        match self.place(to).map(|place| &self.peers[place]) {
            Some(peer) if peer.route.is_some() && !peer.into.udp.is_lost_outbound => {
                DatagramPath::Bypass
            }
            _ => DatagramPath::Lost,
        }
    }

    fn room_bytes(&self, to: NodeId) -> usize {
        self.place(to).map_or(0, |place| self.peers[place].out.room_bytes())
    }

    /// Returns `None` at the end of a pass over the sockets; the next call begins another.
    fn poll(&mut self, into: &mut [u8]) -> Option<PeerEvent> {
        assert!(into.len() >= PEER_FRAME_BYTES_MAX, "there is room for the longest frame");
        if let Some(event) = self.take_news() {
            return Some(event);
        }
        if !self.is_in_round {
            self.begin_round();
        }
        let event = self.next_datagram(into).or_else(|| self.next_frame(into));
        if event.is_none() {
            self.is_in_round = false;
        }
        event
    }

    fn probe(&mut self, node: NodeId) {
        self.connector.probe(node);
    }

    fn set_history(&mut self, generation: u32) {
        self.connector.set_history(generation);
    }

    fn history_of(&self, node: NodeId) -> u32 {
        self.place(node).and_then(|place| self.peers[place].out.session()?.history).unwrap_or(0)
    }

    fn clocks(&self) -> LeaseClocks {
        lease_clocks()
    }
}

/// Maps the result of a socket read or write to a byte count; `None` if it would block.
fn io_bytes(result: io::Result<usize>) -> io::Result<Option<usize>> {
    match result {
        Ok(0) => Err(io::ErrorKind::UnexpectedEof.into()),
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) => match error.kind() {
            io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted => Ok(None),
            _ => Err(error),
        },
    }
}
