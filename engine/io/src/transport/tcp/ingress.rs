//! The reading half of the TCP transport: accepts, reads, closes.

use super::super::connection_slots::{SlotOwner, slot_of};
use super::super::user_tcp::SharedStack;
use super::multishot::Multishot;
use super::receive_timestamps::{self, ArrivalClock, Read, Stream, TcpInfo, receive};
use crate::clock::monotonic;
use crate::socket_owner::SocketOwners;
use crate::socket_poller::SocketPoller;
use crate::xdp::Device;
use gavel_contract::{AT_ONCE, Ingress, IngressEvent, NEVER, Now, Origin, Protocol, Received};
use gavel_types::{ConnId, Nanos};
use mio::unix::SourceFd;
use mio::{Interest, Token};
use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

/// Most connections accepted or refused in a round: a storm of them must not hold up the rest.
const ACCEPTS_MAX: usize = 16;

/// Most input bytes of a closing connection discarded in one call. Unread input would turn the
/// close into a reset.
const DISCARD_BYTES: usize = 1 << 20;

/// How long a released connection may take to deliver its last bytes (ns).
const LINGER_NS: u64 = 500_000_000;

/// Lingering connections checked per round. Each check takes two system calls.
const LINGERING_LOOKS: usize = 4;

/// Most connections that may linger without a slot; further ones are closed at once.
pub(super) const LINGERING_MAX: usize = 32;

/// The listener's epoll token. No connection id equals it: an id's low half is a slot index.
const LISTENER: Token = Token(usize::MAX);

/// The descriptor stored in the slot of a connection of the AF_XDP stack.
const NO_DESCRIPTOR: RawFd = -1;

/// Connection counts since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IngressCounters {
    /// Connections that got a slot.
    pub accepted: u64,
    /// Connections closed at once, because there was no slot.
    pub refused: u64,
    /// Times that accepting failed (too many open files, no memory); it is tried again.
    pub accept_faults: u64,
    /// Reads that had a plausible timestamp of the network card.
    pub card_timestamps: u64,
}

/// What this half knows of a connection.
struct Client {
    conn: ConnId,
    socket: OwnedFd,
    stream: Stream,
    /// The peer will send no more.
    over: bool,
    /// The client is on another host.
    is_remote: bool,
    address: IpAddr,
}

/// A released connection whose socket is not closed yet.
struct Lingering {
    /// Set while the slot cannot be reclaimed, because the writing half is using the connection.
    holds: Option<ConnId>,
    /// Kept open while the last bytes sent may be unacknowledged.
    socket: OwnedFd,
    until: Nanos,
}

/// Reads from clients. Owns every descriptor.
pub struct TcpIngress {
    listener: mio::net::TcpListener,
    address: SocketAddr,
    poller: SocketPoller,
    /// Connections that epoll reported readable and that `poll` has not returned yet, newest last.
    told: VecDeque<ConnId>,
    /// There may be more to accept.
    accepting: bool,
    accepts_left: usize,
    in_round: bool,
    slots: SlotOwner,
    clients: Box<[Option<Client>]>,
    lingering: VecDeque<Lingering>,
    now: Nanos,
    clock: ArrivalClock,
    tcp_info: TcpInfo,
    cutoff: Nanos,
    counters: IngressCounters,
    /// The number of connections from other hosts that use kernel sockets, not AF_XDP.
    remote_clients: u64,
    /// The users of this host who need no key. Until they are named, all are trusted.
    trusted: Option<(Vec<u32>, SocketOwners)>,
    /// Reads the sockets in place of epoll and recv.
    multishot: Option<Multishot>,
    pub(super) stack: Option<SharedStack>,
    /// The device under `stack`, which is polled without the stack's lock.
    pub(super) device: Option<Device>,
}

impl TcpIngress {
    pub(super) fn new(
        mut listener: mio::net::TcpListener,
        address: SocketAddr,
        slots: SlotOwner,
        connections_max: u32,
    ) -> io::Result<Self> {
        // One call returns every event, so that no earlier arrival is left for a later round.
        let events_max = connections_max as usize + LINGERING_MAX + 1;
        let poller = SocketPoller::new(events_max)?;
        poller.registry().register(&mut listener, LISTENER, Interest::READABLE)?;
        Ok(Self {
            listener,
            address,
            poller,
            told: VecDeque::with_capacity(events_max),
            accepting: false,
            accepts_left: 0,
            in_round: false,
            slots,
            clients: (0..connections_max).map(|_| None).collect(),
            lingering: VecDeque::with_capacity(connections_max as usize + LINGERING_MAX),
            now: Nanos(0),
            clock: ArrivalClock::new(),
            tcp_info: TcpInfo::new(),
            cutoff: Nanos(0),
            counters: IngressCounters::default(),
            remote_clients: 0,
            trusted: None,
            multishot: None,
            stack: None,
            device: None,
        })
    }

    /// Receives through io_uring from now on. Returns a descriptor that is readable when a client
    /// has sent something.
    ///
    /// # Errors
    /// If the kernel refuses; the transport then works as before.
    ///
    /// # Panics
    /// If a client has connected already.
    pub fn use_io_uring(&mut self) -> io::Result<RawFd> {
        assert_eq!(
            self.counters.accepted, 0,
            "the way to receive is chosen before the first client"
        );
        Ok(self.multishot.insert(Multishot::new(self.clients.len())?).readiness())
    }

    /// Prefers the network card's timestamps to the kernel's, for clients that connect from now on.
    ///
    /// # Errors
    /// If the kernel refuses.
    pub fn use_card_timestamps(&mut self) -> io::Result<()> {
        receive_timestamps::enable(self.listener.as_raw_fd(), true)
    }

    /// Makes [`Ingress::is_trusted`] hold only for these users of this host.
    pub fn trust_only(&mut self, users: Vec<u32>, owners: SocketOwners) {
        self.trusted = Some((users, owners));
    }

    pub(super) fn connections_max(&self) -> u32 {
        self.clients.len() as u32
    }

    /// The listen address.
    #[must_use]
    pub fn local_address(&self) -> SocketAddr {
        self.address
    }

    #[must_use]
    pub fn counters(&self) -> IngressCounters {
        self.counters
    }

    /// A descriptor that is readable when a client has connected or sent something. Valid while
    /// `self` lives.
    #[must_use]
    pub fn readiness(&self) -> RawFd {
        self.poller.readiness()
    }

    #[inline]
    fn client(&mut self, conn: ConnId) -> Option<&mut Client> {
        self.clients.get_mut(slot_of(conn))?.as_mut().filter(|client| client.conn == conn)
    }

    #[inline(never)]
    fn ask_epoll(&mut self) {
        for event in self.poller.poll() {
            match event.token() {
                LISTENER => self.accepting = true,
                Token(name) => self.told.push_back(ConnId(name as u64)),
            }
        }
    }

    /// The next connection that epoll or io_uring named and that is still of interest.
    #[inline]
    fn next_told(&mut self) -> Option<ConnId> {
        while let Some(conn) =
            self.told.pop_front().or_else(|| self.multishot.as_mut()?.next_readable())
        {
            if let Some(client) = self.client(conn).filter(|client| !client.over) {
                client.stream.is_drained = false;
                return Some(conn);
            }
        }
        None
    }

    #[cold]
    fn accept(&mut self) -> Option<ConnId> {
        while self.accepting && self.accepts_left > 0 {
            self.accepts_left -= 1;
            match self.listener.accept() {
                Ok((socket, from)) if self.slots.any_free() => return self.admit(socket, from),
                // No free slot: dropping the socket closes it.
                Ok(_) => self.counters.refused += 1,
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => self.accepting = false,
                // Too many open files, or an aborted connection. More may be pending, and epoll
                // will not signal them again, so retry in the next round.
                Err(_) => {
                    self.counters.accept_faults += 1;
                    return None;
                }
            }
        }
        None
    }

    #[cold]
    fn admit(&mut self, socket: mio::net::TcpStream, from: SocketAddr) -> Option<ConnId> {
        // This fails only if the connection is gone already, which the next read detects.
        let _ = socket.set_nodelay(true);
        let address = from.ip().to_canonical();
        // The kernel drops a packet from outside that claims an address of this host.
        let is_own = || socket.local_addr().is_ok_and(|own| own.ip() == from.ip());
        let is_remote = !address.is_loopback() && !is_own();
        let socket = OwnedFd::from(socket);
        let conn = self.slots.open(socket.as_raw_fd());
        let fd = socket.as_raw_fd();
        let token = Token(conn.0 as usize);
        let is_watched = if let Some(multishot) = &mut self.multishot {
            multishot.open(conn, fd)
        } else {
            self.poller.registry().register(&mut SourceFd(&fd), token, Interest::READABLE).is_ok()
        };
        if !is_watched {
            self.counters.accept_faults += 1;
            self.slots.close(conn);
            // During a batch of sends on another thread, no slot can be taken back.
            self.let_die(Lingering { holds: Some(conn), socket, until: self.now });
            return None;
        }
        let stream = Stream::default();
        let client = Client { conn, socket, stream, over: false, is_remote, address };
        self.clients[slot_of(conn)] = Some(client);
        self.set_remote_clients(self.remote_clients + u64::from(is_remote));
        self.counters.accepted += 1;
        Some(conn)
    }

    fn set_remote_clients(&mut self, count: u64) {
        self.remote_clients = count;
        self.stack.iter().for_each(|stack| stack.lock().set_kernel_connections(count));
    }

    /// Checks some lingering connections, and closes those that are done.
    #[cold]
    fn close_lingering(&mut self) {
        for _ in 0..self.lingering.len().min(LINGERING_LOOKS) {
            let Some(dying) = self.lingering.pop_front() else { return };
            self.let_die(dying);
        }
    }

    /// Closes the connection, or keeps it lingering. Closing a socket with unread input resets it
    /// and loses unsent output, so input is discarded until the peer has acknowledged all output.
    fn let_die(&mut self, mut dying: Lingering) {
        dying.holds = dying.holds.filter(|conn| !self.slots.reclaim(*conn));
        let fd = dying.socket.as_raw_fd();
        let settled = discard(fd) || has_arrived(fd) || self.now >= dying.until;
        let has_place = !settled && self.lingering.len() < LINGERING_MAX;
        if dying.holds.is_some() || has_place {
            self.lingering.push_back(dying);
        }
    }

    fn read(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        let client = self.clients.get_mut(slot_of(conn)).and_then(Option::as_mut);
        let Some(client) = client.filter(|client| client.conn == conn) else {
            let received = self.stack.as_ref().and_then(|stack| stack.lock().recv(conn, into));
            return received.unwrap_or(Received::Closed);
        };
        if client.over {
            return Received::Closed;
        }
        let fd = client.socket.as_raw_fd();
        let read = match &mut self.multishot {
            Some(multishot) if multishot.is_drained(conn) => return Received::Empty,
            Some(multishot) => multishot.recv(conn, fd, into),
            None => receive(fd, into),
        };
        match read {
            Read::Bytes(bytes, timestamps) => {
                self.counters.card_timestamps += u64::from(timestamps.card_delay_ns().is_some());
                let arrived = client.stream.on_read(
                    fd,
                    bytes,
                    &timestamps,
                    (&mut self.clock, &mut self.tcp_info),
                );
                Received::Bytes(bytes, arrived)
            }
            Read::Empty => Received::Empty,
            Read::Closed => {
                client.over = true;
                Received::Closed
            }
        }
    }

    #[inline(never)]
    fn begin_round(&mut self) {
        self.in_round = true;
        self.accepts_left = ACCEPTS_MAX;
        if !self.lingering.is_empty() {
            self.close_lingering();
        }
        // Frames that are polled after the cutoff would wait for the next round.
        if let Some(device) = self.device.as_ref().filter(|device| !device.has_tcp_frames()) {
            device.busy_poll();
        }
        // A read of a kernel socket notices by itself that UTC was set.
        let will_read = self.stack.is_none() && !self.poller.is_quiet();
        self.cutoff = if will_read { monotonic() } else { self.clock.now() };
        // A send on another thread locks its socket, and hides what arrives there until it returns.
        if let Some(sending_since) = self.slots.in_use_since() {
            self.cutoff = self.cutoff.min(sending_since);
        }
        if let Some(multishot) = &mut self.multishot {
            multishot.begin_round(self.stack.is_some());
        }
        if let Some(mut stack) = self.stack.as_ref().map(SharedStack::lock) {
            let taken_until = stack.begin_round(self.now, || {
                let conn = self.slots.any_free().then(|| self.slots.open(NO_DESCRIPTOR));
                self.counters.accepted += u64::from(conn.is_some());
                self.counters.refused += u64::from(conn.is_none());
                conn
            });
            self.cutoff = self.cutoff.min(taken_until);
        }
        if !self.poller.is_quiet() {
            self.ask_epoll();
        }
    }
}

impl Ingress for TcpIngress {
    #[inline(always)]
    fn due_at(&mut self) -> Nanos {
        let is_quiet = !self.in_round
            && !self.accepting
            && self.lingering.is_empty()
            && self.multishot.as_mut().is_none_or(Multishot::is_quiet)
            && self.poller.is_quiet();
        match &self.stack {
            _ if !is_quiet => AT_ONCE,
            Some(stack) => stack.due_at(),
            None => NEVER,
        }
    }

    #[inline]
    fn poll(&mut self, now: Now) -> Option<IngressEvent> {
        self.now = now.mono;
        if !self.in_round {
            self.begin_round();
        }
        if let Some(event) = self.stack.as_ref().and_then(|stack| stack.lock().next_event()) {
            return Some(event);
        }
        if let Some(conn) = self.next_told() {
            return Some(IngressEvent::Readable(conn));
        }
        if self.accepting
            && let Some(conn) = self.accept()
        {
            return Some(IngressEvent::Opened(conn));
        }
        self.in_round = false;
        None
    }

    #[inline]
    fn cutoff(&self) -> Nanos {
        self.cutoff
    }

    #[inline]
    fn time(&self) -> Nanos {
        monotonic()
    }

    #[inline]
    fn utc_of(&self, time: Nanos) -> Nanos {
        self.clock.utc_of(time)
    }

    #[inline]
    fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        assert!(!into.is_empty(), "who reads has room");
        let is_drained = |client: &mut Client| client.stream.is_drained && !client.over;
        if self.multishot.is_none() && self.client(conn).is_some_and(is_drained) {
            return Received::Empty;
        }
        self.read(conn, into)
    }

    fn origin(&self, conn: ConnId) -> Origin {
        let protocol = Protocol::Plain;
        if let Some(client) = self.clients[slot_of(conn)].as_ref().filter(|it| it.conn == conn) {
            return Origin { address: client.address, is_local: !client.is_remote, protocol };
        }
        // The stack forgets the address of a client that has reset its connection.
        let address = self.stack.as_ref().and_then(|stack| stack.lock().address_of(conn));
        let address = address.unwrap_or(Ipv4Addr::UNSPECIFIED).into();
        Origin { address, is_local: false, protocol }
    }

    fn is_trusted(&mut self, conn: ConnId) -> bool {
        let client = self.clients[slot_of(conn)].as_ref();
        let Some(client) = client.filter(|it| it.conn == conn && !it.is_remote) else {
            return false;
        };
        self.trusted.as_mut().is_none_or(|(users, owners)| {
            owners.caller_of(&client.socket).is_some_and(|user| users.contains(&user))
        })
    }

    fn release(&mut self, conn: ConnId) {
        if self.stack.as_ref().and_then(|stack| stack.lock().release(conn)).is_some() {
            return self.slots.free(conn);
        }
        let client = self.clients[slot_of(conn)].take_if(|client| client.conn == conn);
        let client = client.expect("a connection is released once");
        self.set_remote_clients(self.remote_clients - u64::from(client.is_remote));
        self.multishot.iter_mut().for_each(|multishot| multishot.release(conn));
        self.slots.close(conn);
        let until = Nanos(self.now.0 + LINGER_NS);
        self.let_die(Lingering { holds: Some(conn), socket: client.socket, until });
    }
}

/// Throws away what can be read; true if nothing will come any more.
fn discard(fd: RawFd) -> bool {
    let flags = libc::MSG_DONTWAIT | libc::MSG_TRUNC;
    // SAFETY: with MSG_TRUNC, TCP throws bytes away and writes to no memory (tcp(7)).
    let got = unsafe { libc::recv(fd, std::ptr::null_mut(), DISCARD_BYTES, flags) };
    let waits = [Some(libc::EAGAIN), Some(libc::EINTR)];
    got == 0 || got < 0 && !waits.contains(&io::Error::last_os_error().raw_os_error())
}

/// True if the peer's host has all that was sent: TIOCOUTQ (SIOCOUTQ, tcp(7)) counts what it has
/// not acknowledged.
fn has_arrived(fd: RawFd) -> bool {
    let mut unsent: libc::c_int = 0;
    // SAFETY: the kernel writes one int, which is ours; the descriptor is open.
    let failed = unsafe { libc::ioctl(fd, libc::TIOCOUTQ, &raw mut unsent) };
    failed != 0 || unsent == 0
}
