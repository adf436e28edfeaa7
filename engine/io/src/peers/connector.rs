//! The threads that connect nodes. The *hot half* ([`PeerNet`](super::PeerNet)) runs on a
//! latency-critical thread, and only uses the connected sockets.
//!
//! ```text
//! gavel-peers      accepts; a short-lived thread for each greeting
//! gavel-dial-N     dials node N whenever its connection is gone, and tells if it is refused
//! gavel-peer-tick  paces the hot half's checks of datagrams and keys
//! ```
//!
//! Inputs -> outputs: addresses, the cluster's key -> sockets with a session each, as [`News`].
//! Invariants: both sides refuse and report a peer with a different matching configuration. The
//! port stays open for the life of the process, served by its own thread, so a refused connection
//! proves that the process has ended (SAFETY 12, 13).
//! Not here: frames.

mod address_book;
mod control_handle;
mod cross_site_history_proof;
mod dialler;
pub(super) mod handshake;
mod rpc;
mod udp_port;

pub use address_book::{AddressBook, DialResult};
pub use control_handle::{PeerTrouble, PeerWatch};
pub use handshake::{ask_history, connect_for_calls};
pub use rpc::CallLink;

use super::advertised_node_text::Label;
use super::authentication::{Session, Terms};
use super::cluster_key::{ClusterKey, KEYS_MAX, Key};
use super::refused_connections::{PeerCounts, Refusals};
use super::{NODES_MAX, Peer, PeerOptions};
use crate::thread_wakeup;
use address_book::{Slot, lock};
use gavel_types::NodeId;
use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The longest pause between two attempts to reach a node.
const PAUSE: Duration = Duration::from_millis(20);
/// TCP options of a stream. After a cut in the network, the kernel's doubling retransmission
/// timeout would keep a stream silent for as long again: the first retries come evenly, and after a
/// second the stream is dialled anew. Unsent bytes wait in our buffer, where congestion shows.
const STREAM_OPTIONS: [(libc::c_int, libc::c_int); 3] = [
    (libc::TCP_THIN_LINEAR_TIMEOUTS, 1),
    (libc::TCP_USER_TIMEOUT, 1_000),
    (libc::TCP_NOTSENT_LOWAT, 128 << 10),
];
/// Capacity of the channel to the hot half.
const NEWS_MAX: usize = 4 * NODES_MAX;

/// A socket that could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum PeerFault {
    /// Another process listens there.
    #[error(
        "{address}, where the other nodes are to reach this one, is taken by another process (see \
         `ss -lntup 'sport = :{}'`); stop it, or check cluster.node, cluster.peers and \
         cluster.listen",
        .address.port()
    )]
    Taken { address: SocketAddr },
    /// The listen address is not an address of this host.
    #[error(
        "{address} is no address of this host (see `ip address`). If the other nodes reach this one \
         through address translation or a published port, set cluster.listen to a local address, \
         e.g. \"0.0.0.0:{}\". Otherwise cluster.node must name this host's entry in cluster.peers",
        .address.port()
    )]
    NotOurs { address: SocketAddr },
    /// A system call failed.
    #[error("{address}, for the other nodes: {doing}: {error}")]
    System {
        address: SocketAddr,
        /// The operation that failed.
        doing: &'static str,
        error: io::Error,
    },
}

/// A message from the connection threads to the hot half.
#[expect(clippy::large_enum_variant, reason = "a box would be freed on the hot thread")]
pub(super) enum News {
    /// Buffers for a node that was not configured at the start.
    Added(Peer),
    /// The node's address changed or was removed: its connection must be closed.
    Moved(NodeId),
    /// An outgoing connection to `node` is ready.
    Dialled { node: NodeId, address: SocketAddr, stream: TcpStream, session: Session },
    /// An incoming connection from `node` is ready.
    Accepted { node: NodeId, stream: TcpStream, session: Session },
    /// The node's port refused a connection that was attempted for this probe.
    Refused { node: NodeId, probe: u32 },
    /// It is time to check datagrams and keys.
    Tick,
}

/// What all threads share.
struct Shared {
    id: NodeId,
    cluster: String,
    listen: SocketAddr,
    keys: Mutex<ClusterKey>,
    /// The fingerprints of `keys`, which the hot half reads without a lock.
    fingerprints: [AtomicU64; KEYS_MAX],
    /// The generation of this node's history (a restore or a new cluster begins a new one), sent to
    /// dialling peers in the handshake.
    history: AtomicU32,
    /// The text that this node tells its peers (advertised_node_text.rs).
    label: OnceLock<String>,
    /// Answers other members' calls (rpc.rs).
    handler: OnceLock<rpc::Handler>,
    slots: [Slot; NODES_MAX],
    threads: Mutex<Vec<JoinHandle<()>>>,
    is_over: AtomicBool,
    is_timer_due: AtomicBool,
    refusals: Refusals,
    news: SyncSender<News>,
    /// Counts what was put into `news`. Reading it is cheaper than asking the channel.
    news_sent: AtomicU32,
    /// Digest of the matching configuration (instruments and conventions).
    configuration: u64,
}

/// The hot half's handle to the connection threads.
pub(super) struct Connector {
    shared: Arc<Shared>,
    news: Receiver<News>,
    news_taken: u32,
    listener: TcpListener,
    address: SocketAddr,
}

impl Connector {
    pub(super) fn start(options: &PeerOptions) -> Result<(Self, UdpSocket), PeerFault> {
        let address = options.listen;
        let system = |doing| move |error| PeerFault::System { address, doing, error };
        let listener = TcpListener::bind(address).map_err(|error| match error.kind() {
            io::ErrorKind::AddrInUse => PeerFault::Taken { address },
            io::ErrorKind::AddrNotAvailable => PeerFault::NotOurs { address },
            _ => system("binding")(error),
        })?;
        let bound = listener.local_addr().map_err(system("asking for the port"))?;
        let udp = udp_port::bind(bound).map_err(|error| match error.kind() {
            io::ErrorKind::AddrInUse => PeerFault::Taken { address: bound },
            _ => system("binding the datagram socket")(error),
        })?;
        udp.set_nonblocking(true).map_err(system("making the datagram socket non-blocking"))?;
        let (tell, news) = sync_channel(NEWS_MAX);
        let shared = Arc::new(Shared {
            id: options.id,
            cluster: options.cluster.clone(),
            listen: bound,
            keys: Mutex::new(options.key.clone()),
            fingerprints: options.key.0.each_ref().map(Key::fingerprint).map(AtomicU64::new),
            history: AtomicU32::new(0),
            label: OnceLock::new(),
            handler: OnceLock::new(),
            slots: Default::default(),
            threads: Mutex::default(),
            is_over: AtomicBool::new(false),
            is_timer_due: AtomicBool::new(false),
            refusals: Refusals::new(options.refused),
            news: tell,
            news_sent: AtomicU32::new(0),
            configuration: options.configuration,
        });
        options.others.iter().for_each(|(id, _)| *lock(&shared.slot(*id).has_buffers) = true);
        let door = listener.try_clone().map_err(system("sharing the listener"))?;
        let accepting = Arc::clone(&shared);
        let named = thread::Builder::new().name("gavel-peers".into());
        let acceptor = named.spawn(move || handshake::accept(&accepting, &door));
        lock(&shared.threads).push(acceptor.map_err(system("starting a thread"))?);
        let ticking = Arc::clone(&shared);
        let named = thread::Builder::new().name("gavel-peer-tick".into());
        let ticker = named.spawn(move || control_handle::tick(&ticking));
        lock(&shared.threads).push(ticker.map_err(system("starting a thread"))?);
        let connector = Self { shared, news, news_taken: 0, listener, address: bound };
        let address_of = |node| options.others.iter().find(|it| it.0 == node).map(|it| it.1);
        connector.address_book().update(address_of).map_err(system("starting a thread"))?;
        Ok((connector, udp))
    }

    pub(super) fn address_book(&self) -> AddressBook {
        AddressBook(Arc::clone(&self.shared))
    }

    pub(super) fn watch(&self) -> PeerWatch {
        PeerWatch(Arc::clone(&self.shared))
    }

    pub(super) fn set_history(&self, generation: u32) {
        self.shared.history.store(generation, Ordering::Relaxed);
    }

    /// True if this accepted session was told an older history than this node has now.
    pub(super) fn is_outdated(&self, terms: &Terms) -> bool {
        terms.history < self.shared.history.load(Ordering::Relaxed)
    }

    /// Allows the next [`News::Tick`] to be queued.
    pub(super) fn end_tick(&self) {
        self.shared.is_timer_due.store(false, Ordering::Release);
    }

    /// True if the key of this session is no longer accepted.
    pub(super) fn is_withdrawn(&self, terms: &Terms) -> bool {
        self.shared.fingerprints.iter().all(|it| it.load(Ordering::Acquire) != terms.fingerprint)
    }

    /// Publishes whether datagrams from a node, and to it, are dropped.
    pub(super) fn set_udp_lost(&self, node: NodeId, lost: [bool; 2]) {
        let flags = self.shared.slot(node).udp_lost.iter();
        flags.zip(lost).for_each(|(flag, is_lost)| flag.store(is_lost, Ordering::Relaxed));
    }

    pub(super) fn own_label(&self) -> &[u8] {
        self.shared.label.get().map_or("", String::as_str).as_bytes()
    }

    /// Publishes a peer's label. If a reader holds the lock, the next tick does it.
    pub(super) fn note_label(&self, node: NodeId, label: Option<Label>) {
        if let Ok(mut published) = self.shared.slot(node).label.try_lock() {
            *published = label;
        }
    }

    pub(super) fn id(&self) -> NodeId {
        self.shared.id
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    #[inline]
    pub(super) fn has_news(&self) -> bool {
        self.shared.news_sent.load(Ordering::Acquire) != self.news_taken
    }

    pub(super) fn news(&mut self) -> Option<News> {
        let news = self.has_news().then(|| self.news.try_recv().ok())??;
        self.news_taken = self.news_taken.wrapping_add(1);
        Some(news)
    }

    pub(super) fn counts(&self) -> PeerCounts {
        self.shared.refusals.counts()
    }

    pub(super) fn count_forged(&self) {
        self.shared.refusals.add_frame();
    }

    /// Requests a new connection to a node, after the old one broke.
    pub(super) fn dial(&self, node: NodeId) {
        self.wish(node, |slot| &slot.dials);
    }

    /// True if no later probe (liveness check) was requested. An older answer may concern an
    /// earlier process of that node.
    pub(super) fn is_newest_probe(&self, node: NodeId, probe: u32) -> bool {
        self.shared.slot(node).probes.load(Ordering::Relaxed) == probe
    }

    /// Requests a check of whether the node's process is alive.
    pub(super) fn probe(&self, node: NodeId) {
        self.wish(node, |slot| &slot.probes);
    }

    fn wish(&self, node: NodeId, which: impl Fn(&Slot) -> &AtomicU32) {
        let slot = self.shared.slot(node);
        which(slot).fetch_add(1, Ordering::Release);
        slot.wake();
    }
}

impl Drop for Connector {
    fn drop(&mut self) {
        self.shared.is_over.store(true, Ordering::Release);
        // SAFETY: the descriptor is open; shutting a listener down wakes the thread that accepts.
        unsafe { libc::shutdown(self.listener.as_raw_fd(), libc::SHUT_RDWR) };
        self.shared.slots.iter().for_each(Slot::wake);
        for thread in lock(&self.shared.threads).drain(..) {
            thread.thread().unpark();
            // If the thread panicked, the message has already been printed.
            let _ = thread.join();
        }
    }
}

impl Shared {
    fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Acquire)
    }

    fn tell(&self, news: News) -> io::Result<()> {
        self.news.try_send(news).map_err(|_| io::ErrorKind::WouldBlock)?;
        self.news_sent.fetch_add(1, Ordering::Release);
        thread_wakeup::ring();
        Ok(())
    }

    /// Configures a socket and passes it to the hot half. If the channel is full, the connection is
    /// dropped and made again later.
    fn hand_over(
        &self,
        node: NodeId,
        stream: TcpStream,
        news: impl FnOnce(TcpStream) -> News,
    ) -> io::Result<()> {
        self.provide_buffers(node)?;
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        for (name, value) in STREAM_OPTIONS {
            let at = (&raw const value).cast();
            let bytes = size_of_val(&value) as libc::socklen_t;
            // SAFETY: the kernel reads one int, which is ours. The stream works without the option.
            unsafe { libc::setsockopt(stream.as_raw_fd(), libc::IPPROTO_TCP, name, at, bytes) };
        }
        self.tell(news(stream))
    }
}
