//! The other nodes of a cluster: streams and datagrams between processes that know one key.
//!
//! ```text
//! connector threads: accept, dial, shake hands, probe  --sockets with their secrets-->  PeerNet
//! PeerNet (hot):  encrypted frames, in buffers that were allocated at the start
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
mod datagram_ring;
mod datagrams;
mod dns;
mod encryption;
mod peer_set;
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
use buffer::{Incoming, Outgoing};
use connector::{Connector, News};
use datagrams::{Datagrams, Received};
use encryption::{DATAGRAM_LANE, PROBE_LANE};
use gavel_contract::{
    Address, DATAGRAM_BYTES_MAX, DatagramPath, Lane, LeaseClocks, PEER_FRAME_BYTES_MAX, PeerEvent,
    Peers,
};
use gavel_types::NodeId;
use mio::unix::SourceFd;
use mio::{Interest, Token};
use peer_set::PeerSet;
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
        udp: &mut Datagrams,
        (own, lane): (NodeId, u8),
        head: &[u8],
        body: &[u8],
    ) -> bool {
        let Some((sealer, to)) = self.out.sealer().zip(self.address.as_ref()) else { return false };
        let from = if lane == PROBE_LANE { own.0 | PROBE } else { own.0 };
        udp.send((to, &self.route), head, body, |room, bytes| {
            sealer.seal_datagram((lane, from), room, bytes)
        })
    }
}

/// The peer network's hot half: sends and receives frames without blocking or allocating.
pub struct PeerNet {
    peers: Vec<Peer>,
    /// Maps a node id to its index in `peers`.
    places: [Option<u8>; NODES_MAX],
    udp: Datagrams,
    datagrams_left: usize,
    connector: Connector,
    poller: SocketPoller,
    /// The last poll has returned an event.
    is_in_round: bool,
    /// The peers whose streams may have input, or have broken.
    unread: PeerSet,
    /// The peers whose streams may have bytes to write, and room for them.
    unsent: PeerSet,
    /// The peers that have not had the present tick yet.
    unticked: PeerSet,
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
        let udp = Datagrams::new(udp);
        if let Some(fd) = udp.socket_for_epoll() {
            poller
                .registry()
                .register(&mut SourceFd(&fd), UDP, Interest::READABLE)
                .map_err(system("watching the datagram socket"))?;
        }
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
            udp,
            datagrams_left: 0,
            connector,
            poller,
            is_in_round: false,
            unread: PeerSet::EMPTY,
            unsent: PeerSet::EMPTY,
            unticked: PeerSet::EMPTY,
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

    /// Descriptors of which one is readable when a peer has sent something, from the first poll on.
    /// Valid while `self` lives.
    #[must_use]
    pub fn readiness(&self) -> Vec<RawFd> {
        std::iter::once(self.poller.readiness()).chain(self.udp.readiness()).collect()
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

    #[inline]
    fn place(&self, id: NodeId) -> Option<usize> {
        self.places.get(usize::from(id.0)).copied().flatten().map(usize::from)
    }

    fn watch(&self, fd: RawFd, token: Token) {
        // A socket that cannot be watched breaks when it is used: then the node is dialled again.
        let both = Interest::READABLE | Interest::WRITABLE;
        let _ = self.poller.registry().register(&mut SourceFd(&fd), token, both);
    }

    /// Handles messages from the connection threads, until one yields an event.
    #[cold]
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
                    self.unread.insert(place);
                }
                News::Dialled { node, address, stream, session } => {
                    let place = self.place(node).expect("the connector dials members");
                    self.watch(stream.as_raw_fd(), Token(place * 2));
                    self.peers[place].out.connect(stream, session);
                    self.peers[place].address = Some(address);
                    self.peers[place].route = None;
                    self.peers[place].into.udp.is_arriving_outbound = false;
                    self.peers[place].is_up = true;
                    return Some(PeerEvent::Up(node));
                }
                News::Accepted { node, stream, session } => {
                    let place = self.place(node).expect("the connector accepts members");
                    self.watch(stream.as_raw_fd(), Token(place * 2 + 1));
                    let peer = &mut self.peers[place];
                    peer.into.connect(stream, session);
                    self.unread.insert(place);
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
                News::Tick => {
                    self.unticked = PeerSet::first(self.peers.len());
                    self.connector.end_tick();
                }
            }
        }
        None
    }

    /// Ends a peer's connections if their key was withdrawn, checks its datagrams, and exchanges
    /// labels.
    #[cold]
    fn tick(&mut self, place: usize) {
        let peer = &mut self.peers[place];
        peer.out.is_over |= peer.out.terms().is_some_and(|it| self.connector.is_withdrawn(it));
        // Drop the connection of a node that gets no frames from us once our history generation
        // has risen: it learns the new one only from a new handshake.
        let gets_frames = peer.out.is_connected();
        peer.into.is_withdrawn = peer.into.terms().is_some_and(|it| {
            self.connector.is_withdrawn(it) || (!gets_frames && self.connector.is_outdated(it))
        });
        if peer.out.is_over || peer.into.is_withdrawn {
            self.unread.insert(place);
        }
        if gets_frames {
            let probe = (self.connector.id(), PROBE_LANE);
            peer.send_datagram(&mut self.udp, probe, &[0; DATAGRAM_BYTES_MAX], &[]);
            peer.out.push_report(&peer.into.udp.tick(), self.connector.own_label());
            self.unsent.insert(place);
        }
        self.connector.note_label(peer.id, peer.into.label);
        let check = &peer.into.udp;
        let lost = [check.is_lost_inbound, check.is_lost_outbound];
        self.connector.set_udp_lost(peer.id, lost.map(|is_lost| is_lost && peer.is_up));
        self.flush();
    }

    /// Notes what epoll says of the sockets.
    #[inline(never)]
    fn poll_sockets(&mut self) {
        for event in self.poller.poll() {
            let is_closed = event.is_read_closed() || event.is_error();
            match event.token() {
                UDP => self.udp.is_readable = true,
                Token(name) if name % 2 == 1 => {
                    let into = &mut self.peers[name / 2].into;
                    into.is_readable = true;
                    into.is_ending |= is_closed;
                    self.unread.insert(name / 2);
                }
                Token(name) => {
                    let out = &mut self.peers[name / 2].out;
                    out.is_writable = true;
                    // The peer never writes on this connection, so it is readable only when closed.
                    out.is_over |= is_closed;
                    self.unsent.insert(name / 2);
                }
            }
        }
        self.flush();
    }

    #[inline(never)]
    fn flush_streams(&mut self) {
        while let Some(place) = self.unsent.pop() {
            let out = &mut self.peers[place].out;
            out.flush();
            if out.is_over {
                self.unread.insert(place);
            }
        }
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
            let received = self.udp.receive(into)?;
            self.datagrams_left -= 1;
            match received.ok().and_then(|it| self.open_datagram(&it, into)) {
                Some(Opened::Frame(event)) => return Some(event),
                Some(Opened::Probe) => {}
                None => self.connector.count_forged(),
            }
        }
        None
    }

    /// Decrypts a datagram in `into`; `None` unless it is authentic and new.
    fn open_datagram(&mut self, received: &Received, into: &mut [u8]) -> Option<Opened> {
        let Received { head, bytes, route } = received;
        let place = self.place(NodeId(head.from & !PROBE))?;
        let peer = &mut self.peers[place];
        let lane = if head.from & PROBE == 0 { DATAGRAM_LANE } else { PROBE_LANE };
        let bytes = peer.into.opener()?.open_datagram(lane, head, &mut into[..*bytes])?;
        peer.route = *route;
        if lane == PROBE_LANE {
            peer.into.udp.on_probe();
            return Some(Opened::Probe);
        }
        Some(Opened::Frame(PeerEvent::Frame { from: peer.id, lane: Lane::Datagram, bytes }))
    }

    /// The next event of the peers in `unread`.
    #[inline(never)]
    fn next_frame(&mut self, into: &mut [u8]) -> Option<PeerEvent> {
        while let Some(place) = self.unread.pop() {
            let peer = &mut self.peers[place];
            let event = match peer.into.next(into) {
                Ok(Some(bytes)) => {
                    if peer.into.has_input() || peer.out.is_over {
                        self.unread.insert(place);
                    }
                    Some(PeerEvent::Frame { from: peer.id, lane: Lane::Stream, bytes })
                }
                Ok(None) if peer.out.is_over => self.lose(place),
                Ok(None) => None,
                Err(is_forged) => {
                    if is_forged {
                        self.connector.count_forged();
                    }
                    peer.into.disconnect();
                    self.lose(place)
                }
            };
            if event.is_some() {
                return event;
            }
        }
        None
    }
}

/// What an authentic datagram was.
enum Opened {
    Frame(PeerEvent),
    Probe,
}

impl Peers for PeerNet {
    #[inline]
    fn send(&mut self, to: NodeId, lane: Lane, head: &[u8], body: &[u8]) -> bool {
        let Some(place) = self.place(to) else { return false };
        let peer = &mut self.peers[place];
        let own = (self.connector.id(), DATAGRAM_LANE);
        let is_sent = lane == Lane::Datagram && peer.send_datagram(&mut self.udp, own, head, body);
        if lane == Lane::Datagram && !peer.into.udp.is_lost_outbound {
            return is_sent;
        }
        self.unsent.insert(place);
        peer.out.push(head, body) || is_sent
    }

    #[inline]
    fn flush(&mut self) {
        self.udp.flush();
        if !self.unsent.is_empty() {
            self.flush_streams();
        }
    }

    #[inline]
    fn datagram_path(&self, to: NodeId) -> DatagramPath {
        match self.place(to).map(|place| &self.peers[place]) {
            Some(peer) if peer.route.is_some() && !peer.into.udp.is_lost_outbound => {
                DatagramPath::Bypass
            }
            Some(peer) if peer.is_up && peer.into.udp.is_arriving_outbound => DatagramPath::Kernel,
            _ => DatagramPath::Lost,
        }
    }

    #[inline(always)]
    fn has_input(&mut self) -> bool {
        !(self.unread | self.unsent | self.unticked).is_empty()
            || self.udp.has_input()
            || !self.poller.is_quiet()
            || self.connector.has_news()
    }

    fn room_bytes(&self, to: NodeId) -> usize {
        self.place(to).map_or(0, |place| self.peers[place].out.room_bytes())
    }

    /// The caller may stop after any event. The first poll after a `None` also flushes.
    #[inline(always)]
    fn poll(&mut self, into: &mut [u8]) -> Option<PeerEvent> {
        assert!(into.len() >= PEER_FRAME_BYTES_MAX, "there is room for the longest frame");
        if self.is_in_round && !self.has_input() {
            self.is_in_round = false;
            return None;
        }
        if self.connector.has_news()
            && let Some(event) = self.take_news()
        {
            return Some(event);
        }
        // One peer in a call, so that no order waits for them all.
        if let Some(place) = self.unticked.pop() {
            self.tick(place);
        }
        if !self.is_in_round {
            self.udp.begin_round();
            self.flush();
        }
        if self.unread.is_empty() {
            self.datagrams_left = DATAGRAMS_PER_ROUND;
            if !self.poller.is_quiet() {
                self.poll_sockets();
            }
        }
        let mut event = self.next_datagram(into);
        if event.is_none() && !self.unread.is_empty() {
            event = self.next_frame(into);
        }
        self.is_in_round = event.is_some();
        event
    }

    fn probe(&mut self, node: NodeId) {
        self.connector.probe(node);
    }

    fn set_history(&mut self, generation: u32) {
        self.connector.set_history(generation);
    }

    fn history_of(&self, node: NodeId) -> u32 {
        self.place(node).and_then(|place| self.peers[place].out.terms()).map_or(0, |it| it.history)
    }

    #[inline]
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
