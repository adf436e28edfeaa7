//! The threads that make connections between nodes, so that the hot half only uses them.
//!
//! ```text
//! gavel-peers      accepts; a short-lived thread for each greeting
//! gavel-dial-N     dials node N whenever its connection is gone, and tells if it is refused
//! ```
//!
//! Inputs -> outputs: addresses, the cluster's key -> sockets with a session each, as [`News`].
//! Invariants: both sides refuse and report a peer with a different matching configuration. The
//! port stays open for the life of the process, served by its own thread, so a refused connection
//! proves that the process has ended (SAFETY 12, 13). A refusal is reported only for an attempt
//! that began after the probe was requested.
//! Limits: [`GREETINGS_MAX`] greetings at one time, each within [`GREETING`]; one more is closed.
//! Not here: frames.

mod addresses;

pub use addresses::{AddressBook, DialResult};

use super::refusal::{PeerCounts, Refusals, Stranger};
use super::seal::{Answer, ClusterKey, Hello, Session, VERSIONS, Welcome, is_same};
use super::{NODES_MAX, Peer, PeerOptions};
use crate::doorbell;
use addresses::{Slot, lock};
use gavel_types::NodeId;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use zerocopy::{FromZeros, IntoBytes};

/// Greetings at one time.
const GREETINGS_MAX: u32 = 32;
/// How long a greeting may take.
const GREETING: Duration = Duration::from_secs(1);
/// How long a connection may take to come about.
const DIAL: Duration = Duration::from_millis(250);
/// The pause between attempts to reach a node doubles from the first to the second: a process that
/// dies closes its port within milliseconds, and that is what failover waits for.
const PAUSE_MIN: Duration = Duration::from_micros(250);
const PAUSE: Duration = Duration::from_millis(20);
/// TCP options of a stream. After a cut in the network, the kernel's doubling retransmission
/// timeout would keep a stream silent for as long again: the first retries come evenly, and after a
/// second the stream is dialled anew. Unsent bytes wait in our buffer, where congestion shows.
const STREAM_OPTIONS: [(libc::c_int, libc::c_int); 3] = [
    (libc::TCP_THIN_LINEAR_TIMEOUTS, 1),
    (libc::TCP_USER_TIMEOUT, 1_000),
    (libc::TCP_NOTSENT_LOWAT, 128 << 10),
];
/// News that the hot half has not taken yet.
const NEWS_MAX: usize = 4 * NODES_MAX;

/// A socket that could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum PeerFault {
    /// Another process listens there.
    #[error(
        "{address}, where the other nodes are to reach this one, is taken by another process (see \
         `ss -lntup 'sport = :{}'`); stop it, or check cluster.node and cluster.peers",
        .address.port()
    )]
    Taken {
        /// What was asked for.
        address: SocketAddr,
    },
    /// It is no address of this host.
    #[error(
        "{address} is no address of this host (see `ip address`): cluster.node must name this \
         host's entry in cluster.peers"
    )]
    NotOurs {
        /// What was asked for.
        address: SocketAddr,
    },
    /// A system call failed.
    #[error("{address}, for the other nodes: {doing}: {error}")]
    System {
        /// What was asked for.
        address: SocketAddr,
        /// What was being done.
        doing: &'static str,
        /// What the system said.
        error: io::Error,
    },
}

/// What the threads tell the hot half.
#[expect(clippy::large_enum_variant, reason = "a box would be freed on the hot thread")]
pub(super) enum News {
    /// Buffers for a node that was not configured at the start.
    Added(Peer),
    /// That node has another address now, or none: its connection is to be closed.
    Moved(NodeId),
    /// This node can send to that one.
    Dialled { node: NodeId, address: SocketAddr, stream: TcpStream, session: Session },
    /// That one can send to this node.
    Accepted { node: NodeId, stream: TcpStream, session: Session },
    /// The node's port refused a connection that was attempted for this probe.
    Refused { node: NodeId, probe: u32 },
}

/// What all threads share.
struct Shared {
    id: NodeId,
    cluster: String,
    key: ClusterKey,
    slots: [Slot; NODES_MAX],
    threads: Mutex<Vec<JoinHandle<()>>>,
    is_over: AtomicBool,
    greetings: AtomicU32,
    refusals: Refusals,
    news: SyncSender<News>,
    /// Of what orders are matched under.
    configuration: u64,
}

/// The hot half's hold on the threads.
pub(super) struct Keeper {
    shared: Arc<Shared>,
    news: Receiver<News>,
    listener: TcpListener,
    address: SocketAddr,
}

impl Keeper {
    pub(super) fn start(options: &PeerOptions) -> Result<(Self, UdpSocket), PeerFault> {
        let address = options.listen;
        let system = |doing| move |error| PeerFault::System { address, doing, error };
        let listener = TcpListener::bind(address).map_err(|error| match error.kind() {
            io::ErrorKind::AddrInUse => PeerFault::Taken { address },
            io::ErrorKind::AddrNotAvailable => PeerFault::NotOurs { address },
            _ => system("binding")(error),
        })?;
        let bound = listener.local_addr().map_err(system("asking for the port"))?;
        let udp = UdpSocket::bind(bound).map_err(|error| match error.kind() {
            io::ErrorKind::AddrInUse => PeerFault::Taken { address: bound },
            _ => system("binding the datagram socket")(error),
        })?;
        udp.set_nonblocking(true).map_err(system("making the datagram socket non-blocking"))?;
        let (tell, news) = sync_channel(NEWS_MAX);
        let shared = Arc::new(Shared {
            id: options.id,
            cluster: options.cluster.clone(),
            key: options.key.clone(),
            slots: Default::default(),
            threads: Mutex::default(),
            is_over: AtomicBool::new(false),
            greetings: AtomicU32::new(0),
            refusals: Refusals::new(options.refused),
            news: tell,
            configuration: options.configuration,
        });
        options.others.iter().for_each(|(id, _)| *lock(&shared.slot(*id).has_buffers) = true);
        let door = listener.try_clone().map_err(system("sharing the listener"))?;
        let accepting = Arc::clone(&shared);
        let named = thread::Builder::new().name("gavel-peers".into());
        let acceptor = named.spawn(move || accept(&accepting, &door));
        lock(&shared.threads).push(acceptor.map_err(system("starting a thread"))?);
        let keeper = Self { shared, news, listener, address: bound };
        let address_of = |node| options.others.iter().find(|it| it.0 == node).map(|it| it.1);
        keeper.address_book().update(address_of).map_err(system("starting a thread"))?;
        Ok((keeper, udp))
    }

    pub(super) fn address_book(&self) -> AddressBook {
        AddressBook(Arc::clone(&self.shared))
    }

    pub(super) fn id(&self) -> NodeId {
        self.shared.id
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    pub(super) fn news(&self) -> Option<News> {
        self.news.try_recv().ok()
    }

    pub(super) fn counts(&self) -> PeerCounts {
        self.shared.refusals.counts()
    }

    pub(super) fn count_forged(&self) {
        self.shared.refusals.add_frame();
    }

    /// The connection to a node broke: another is wanted.
    pub(super) fn dial(&self, node: NodeId) {
        self.wish(node, |slot| &slot.dials);
    }

    /// True if no later probe was requested. An older answer may concern an older incarnation.
    pub(super) fn is_newest_probe(&self, node: NodeId, probe: u32) -> bool {
        self.shared.slot(node).probes.load(Ordering::Relaxed) == probe
    }

    /// Whether the node's process lives is wanted to be known.
    pub(super) fn probe(&self, node: NodeId) {
        self.wish(node, |slot| &slot.probes);
    }

    fn wish(&self, node: NodeId, which: impl Fn(&Slot) -> &AtomicU32) {
        let slot = self.shared.slot(node);
        which(slot).fetch_add(1, Ordering::Release);
        slot.wake();
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.shared.is_over.store(true, Ordering::Release);
        // SAFETY: the descriptor is open; shutting a listener down wakes the thread that accepts.
        unsafe { libc::shutdown(self.listener.as_raw_fd(), libc::SHUT_RDWR) };
        self.shared.slots.iter().for_each(Slot::wake);
        for thread in lock(&self.shared.threads).drain(..) {
            // A panic of it was printed when it happened.
            let _ = thread.join();
        }
    }
}

impl Shared {
    fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Acquire)
    }

    fn answer(&self) -> io::Result<Answer> {
        Ok(Answer {
            configuration: self.configuration.into(),
            nonce: nonce()?,
            version: *VERSIONS.end(),
        })
    }

    /// Holds a member's configuration against this node's.
    fn compare(&self, node: NodeId, theirs: u64) -> Result<(), Stranger> {
        let ours = self.configuration;
        if theirs == ours { Ok(()) } else { Err(Stranger::Configuration { node, ours, theirs }) }
    }

    fn tell(&self, news: News) -> io::Result<()> {
        self.news.try_send(news).map_err(|_| io::ErrorKind::WouldBlock)?;
        doorbell::ring();
        Ok(())
    }

    /// Makes a socket ready for the hot half and hands it over. If that has not taken its news for
    /// long, the connection is dropped, and made anew later.
    fn hand_over(&self, stream: TcpStream, news: impl FnOnce(TcpStream) -> News) -> io::Result<()> {
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        for (name, value) in STREAM_OPTIONS {
            let (at, bytes) = ((&raw const value).cast(), size_of_val(&value) as libc::socklen_t);
            // SAFETY: the kernel reads one int, which is ours. The stream works without the option.
            unsafe { libc::setsockopt(stream.as_raw_fd(), libc::IPPROTO_TCP, name, at, bytes) };
        }
        self.tell(news(stream))
    }
}

fn nonce() -> io::Result<[u8; 32]> {
    let mut nonce = [0; 32];
    File::open("/dev/urandom")?.read_exact(&mut nonce)?;
    Ok(nonce)
}

/// The thread that accepts.
fn accept(shared: &Arc<Shared>, listener: &TcpListener) {
    while !shared.is_over() {
        let Ok((stream, address)) = listener.accept() else {
            // Too many open files, or the end.
            thread::park_timeout(PAUSE);
            continue;
        };
        if shared.greetings.fetch_add(1, Ordering::AcqRel) >= GREETINGS_MAX {
            shared.greetings.fetch_sub(1, Ordering::AcqRel);
            continue;
        }
        let greeting = Arc::clone(shared);
        let run = move || {
            if let Err(Some(stranger)) = greet(&greeting, stream) {
                greeting.refusals.add(address, stranger);
            }
            greeting.greetings.fetch_sub(1, Ordering::AcqRel);
        };
        if thread::Builder::new().name("gavel-greet".into()).spawn(run).is_err() {
            shared.greetings.fetch_sub(1, Ordering::AcqRel);
        }
    }
}

/// The acceptor's side of a greeting.
///
/// # Errors
/// Why it came to nothing; none if the connection just ended, as that of a probe does.
fn greet(shared: &Shared, mut stream: TcpStream) -> Result<(), Option<Stranger>> {
    let gone = |_| None;
    stream.set_read_timeout(Some(GREETING)).map_err(gone)?;
    stream.set_write_timeout(Some(GREETING)).map_err(gone)?;
    let mut hello = Hello::new_zeroed();
    stream.read_exact(hello.as_mut_bytes()).map_err(gone)?;
    let answer = shared.answer().map_err(gone)?;
    let answer = hello.answer(&shared.key, &shared.cluster, shared.id, answer);
    let (welcome, expected, session) = answer.map_err(Some)?;
    // Any id that knows the key: it may have joined while this node was down.
    if !(1..NODES_MAX).contains(&usize::from(hello.from)) || hello.from == shared.id.0 {
        return Err(Some(Stranger::Id(NodeId(hello.from))));
    }
    stream.write_all(welcome.as_bytes()).map_err(gone)?;
    let mut proof = [0; 32];
    stream.read_exact(&mut proof).map_err(gone)?;
    if !is_same(&proof, &expected) {
        return Err(Some(Stranger::Key));
    }
    let node = NodeId(hello.from);
    shared.compare(node, hello.configuration.get()).map_err(Some)?;
    shared.provide_buffers(node).map_err(gone)?;
    shared.hand_over(stream, |stream| News::Accepted { node, stream, session }).map_err(gone)
}

/// The thread that dials one node.
fn dial(shared: &Shared, node: NodeId) {
    let (slot, mut connected_to) = (shared.slot(node), None);
    let (mut dialled, mut answered, mut refused, mut pause) = (0, 0, 0, PAUSE_MIN);
    while !shared.is_over() {
        // Read before the attempt: a refusal answers only what was asked before it began.
        let (dials, probes) =
            (slot.dials.load(Ordering::Acquire), slot.probes.load(Ordering::Acquire));
        let address = *lock(&slot.address);
        if connected_to.is_some() && connected_to != address {
            connected_to = connected_to.filter(|_| shared.tell(News::Moved(node)).is_err());
            thread::park_timeout(PAUSE);
            continue;
        }
        let Some(address) = address.filter(|_| dials != dialled || probes != answered) else {
            pause = PAUSE_MIN;
            thread::park();
            continue;
        };
        match TcpStream::connect_timeout(&address, DIAL) {
            Ok(stream) => {
                // It lives.
                answered = probes;
                if dials != dialled {
                    if introduce(shared, node, stream).is_ok() {
                        *lock(&slot.last_dial) = Some(DialResult::Connected);
                        (dialled, connected_to) = (dials, Some(address));
                        continue;
                    }
                    *lock(&slot.last_dial) = Some(DialResult::NoHandshake);
                }
            }
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                *lock(&slot.last_dial) = Some(DialResult::PortClosed);
                // Also after a connection: a dying process may close its port last.
                if probes != refused && shared.tell(News::Refused { node, probe: probes }).is_ok() {
                    (answered, refused) = (probes, probes);
                }
            }
            Err(_) if dials != dialled => *lock(&slot.last_dial) = Some(DialResult::NoAnswer),
            Err(_) => {}
        }
        thread::park_timeout(pause);
        pause = PAUSE.min(2 * pause);
    }
}

/// The dialler's side of a greeting.
fn introduce(shared: &Shared, node: NodeId, mut stream: TcpStream) -> io::Result<()> {
    stream.set_read_timeout(Some(GREETING))?;
    stream.set_write_timeout(Some(GREETING))?;
    let address = stream.peer_addr()?;
    let hello = Hello::new(&shared.cluster, shared.id, node, shared.answer()?);
    stream.write_all(hello.as_bytes())?;
    let mut welcome = Welcome::new_zeroed();
    stream.read_exact(welcome.as_mut_bytes())?;
    let accepted = hello.accept(&shared.key, &welcome);
    let refused = |stranger| {
        shared.refusals.add(address, stranger);
        io::Error::from(io::ErrorKind::PermissionDenied)
    };
    if accepted.is_err() {
        // A proof that cannot be right, so that the other side names this node too.
        let _ = stream.write_all(&[0; 32]);
    }
    let (proof, session) = accepted.map_err(refused)?;
    stream.write_all(&proof)?;
    shared.compare(node, welcome.answer.configuration.get()).map_err(refused)?;
    shared.provide_buffers(node)?;
    shared.hand_over(stream, |stream| News::Dialled { node, address, stream, session })
}
