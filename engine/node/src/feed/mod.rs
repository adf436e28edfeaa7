//! The feed's sockets, and its recovery servers, which run on housekeeping threads of every node.
//!
//! ```text
//! feed agent --> history --> rerequest.rs <--UDP--> subscribers
//! the shadow --> snapshots --> glimpse.rs <--TCP-->
//! ```
//!
//! Invariants: the servers answer only `feed.networks`, and no hot thread waits for them. They
//! serve nothing of a history that a newer one has replaced.
//! Not here: messages (gavel-session), sending (gavel-pipeline), starting sessions
//! (venue/feed_sessions.rs).

mod glimpse;
mod line_status;
mod rerequest;
mod snapshot;

pub(crate) use snapshot::Snapshot;

use crate::exit::{self, Failure};
use gavel_api::model;
use gavel_config::FeedSettings;
use gavel_io::cpu;
use gavel_io::feed_sockets::{UdpLines, tcp_server, udp_server};
use gavel_pipeline::{Feed, FeedHistory, FeedLinks};
use gavel_replication::ReadIndex;
use gavel_session::FeedStatus;
use gavel_types::{FeedChannel, FeedSession};
use line_status::Outlet;
pub(crate) use line_status::OutletHealth;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Most file descriptors that the feed needs, for GLIMPSE's clients and its own sockets.
pub(crate) const FILES_MAX: u32 = 2 * (glimpse::CONNECTIONS_MAX as u32 + 40);

/// The sockets of a node's feed, which are opened before recovery so that a mistake shows at once.
pub(crate) struct Sockets {
    settings: FeedSettings,
    lines: UdpLines,
    /// By channel: each destination of the feed's packets, with its counts of packets and errors.
    outlets: [Vec<Outlet>; 2],
    servers: Vec<(UdpSocket, TcpListener)>,
}

/// Counts how many of a server's requests ended with each named outcome.
struct Tally<const N: usize>([(&'static str, AtomicU64); N]);

impl<const N: usize> Tally<N> {
    fn new(outcomes: [&'static str; N]) -> Self {
        Self(outcomes.map(|outcome| (outcome, AtomicU64::new(0))))
    }

    fn count(&self, outcome: &str) {
        let found = self.0.iter().find(|(name, _)| *name == outcome);
        found.expect("every outcome is listed").1.fetch_add(1, Relaxed);
    }

    fn read(&self) -> BTreeMap<String, u64> {
        self.0.iter().map(|(name, count)| ((*name).to_owned(), count.load(Relaxed))).collect()
    }
}

/// What the threads of one channel share.
struct Channel {
    channel: FeedChannel,
    history: FeedHistory,
    outlets: Vec<Outlet>,
    /// The addresses of the re-request server and of the GLIMPSE server.
    servers: [String; 2],
    requests: Tally<6>,
    snapshots: Tally<4>,
}

/// What the admin API shows of the feed.
pub(crate) struct Figures {
    /// The node's order address.
    pub(crate) orders: SocketAddr,
    channels: Vec<Arc<Channel>>,
}

/// The servers, before their threads run.
pub(crate) struct Servers {
    settings: FeedSettings,
    sockets: Vec<(UdpSocket, TcpListener)>,
    pub(crate) figures: Arc<Figures>,
}

/// A session's name on a channel.
pub(crate) fn name_of(session: FeedSession, channel: FeedChannel) -> String {
    String::from_utf8_lossy(&session.name(channel)).into_owned()
}

impl Sockets {
    pub(crate) fn open(settings: &FeedSettings) -> Result<Self, Failure> {
        let mut lines = UdpLines::default();
        let mut servers = Vec::new();
        let mut outlets: [Vec<Outlet>; 2] = [Vec::new(), Vec::new()];
        for (channel, addresses) in FeedChannel::BOTH.into_iter().zip(&settings.channels) {
            for (at, (line, key)) in
                [("a", "interface"), ("b", "interface_b")].into_iter().enumerate()
            {
                let interface = settings.interfaces[at];
                for to in &addresses.lines[at] {
                    let counts = lines.add(channel, (interface, *to), settings.ttl);
                    let counts = counts.map_err(|error| refusal(key, &interface, &error))?;
                    outlets[channel as usize].push(Outlet::new(line, (interface, *to), counts));
                }
            }
        }
        // A server may wait for a line's address, because a health issue tells while that is
        // missing.
        let may_be_late = |ip: &Ipv4Addr| outlets.iter().flatten().any(|it| it.interface == *ip);
        for (channel, addresses) in FeedChannel::BOTH.into_iter().zip(&settings.channels) {
            let prefix = if channel == FeedChannel::Wide { "wide_" } else { "" };
            let refuse = |key, address, error| refusal(&format!("{prefix}{key}"), &address, &error);
            let udp = addresses.rerequest;
            let tcp = addresses.glimpse;
            servers.push((
                udp_server(udp, may_be_late(udp.ip()))
                    .map_err(|error| refuse("rerequest", udp, error))?,
                tcp_server(tcp, may_be_late(tcp.ip()))
                    .map_err(|error| refuse("glimpse", tcp, error))?,
            ));
        }
        Ok(Self { settings: settings.clone(), lines, outlets, servers })
    }

    /// The ITCH channel's addresses, as text to print at startup.
    pub(crate) fn describe(&self) -> String {
        let lines: Vec<_> = self.outlets[0].iter().map(|outlet| outlet.to.to_string()).collect();
        let [rerequest, glimpse] = addresses_of(&self.servers[0]);
        format!("ITCH to {}; re-requests on {rerequest}, GLIMPSE on {glimpse}", lines.join(" and "))
    }

    /// Makes the agent and the servers of a recovered node.
    pub(crate) fn attach(self, links: FeedLinks, orders: SocketAddr) -> (Feed<UdpLines>, Servers) {
        let Self { settings, lines, outlets, servers: sockets } = self;
        let parts = FeedChannel::BOTH.into_iter().zip(links.histories()).zip(outlets);
        let channel = |((channel, history), outlets): ((FeedChannel, _), _)| {
            let servers = addresses_of(&sockets[channel as usize]);
            let requests = Tally::new(rerequest::OUTCOMES);
            let snapshots = Tally::new(glimpse::OUTCOMES);
            Arc::new(Channel { channel, history, outlets, servers, requests, snapshots })
        };
        let figures = Arc::new(Figures { orders, channels: parts.map(channel).collect() });
        (Feed::new(links, lines), Servers { settings, sockets, figures })
    }
}

fn addresses_of((udp, tcp): &(UdpSocket, TcpListener)) -> [String; 2] {
    [udp.local_addr(), tcp.local_addr()].map(|it| it.map(|it| it.to_string()).unwrap_or_default())
}

fn refusal(key: &str, address: &dyn std::fmt::Display, error: &std::io::Error) -> Failure {
    let remedy = match error.kind() {
        std::io::ErrorKind::AddrNotAvailable => "Name an address that `ip address` shows",
        _ => "Choose another port, or stop the program that has it",
    };
    Failure::new(exit::ADDRESS, format!("feed.{key}: {address} cannot be used: {error}. {remedy}"))
}

impl Servers {
    /// Starts the threads, on the caller's CPUs. `snapshot` may block.
    pub(crate) fn start(
        self,
        reads: &ReadIndex,
        snapshot: impl Fn(FeedChannel) -> Option<Snapshot> + Clone + Send + 'static,
    ) -> std::io::Result<()> {
        for (channel, (udp, tcp)) in self.figures.channels.iter().zip(self.sockets) {
            let own = Arc::clone(channel);
            let settings = self.settings.clone();
            let own_reads = reads.clone();
            spawn("gavel-rerequest", move || rerequest::serve(&udp, &own, &settings, &own_reads))?;
            let snapshot = snapshot.clone();
            let name = channel.channel;
            let make = move || snapshot(name);
            glimpse::start(tcp, Arc::clone(channel), &self.settings, reads.clone(), make)?;
        }
        if !self.settings.interfaces.iter().all(Ipv4Addr::is_loopback) {
            let figures = Arc::clone(&self.figures);
            spawn("gavel-lines", move || line_status::watch(&figures))?;
        }
        Ok(())
    }
}

/// Starts a thread with short time slices. Its priority is not lowered, so that subscribers are
/// served even if a busy-polling tile shares its CPU.
fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> std::io::Result<()> {
    let thread = std::thread::Builder::new().name(name.into()).spawn(move || {
        cpu::shorten_slice();
        work();
    });
    thread.map(drop)
}

impl Channel {
    /// The feed session whose committed messages this node holds; `None` if that session has ended.
    fn session(&self) -> Option<FeedSession> {
        let head = self.history.head();
        Some(head.session).filter(|it| *it != FeedSession::NONE && !head.is_ended)
    }
}

impl Figures {
    pub(crate) fn session(&self) -> Option<FeedSession> {
        self.channels[0].session()
    }

    /// The health of each channel's outlets.
    pub(crate) fn outlets(&self, is_primary: bool) -> Vec<Vec<OutletHealth>> {
        let health = |outlet: &Outlet| outlet.health(is_primary);
        self.channels.iter().map(|it| it.outlets.iter().map(health).collect()).collect()
    }

    /// Each channel's figures. `made` is the executor's position in the feed, which includes
    /// messages that are not committed yet.
    pub(crate) fn channels(&self, made: &FeedStatus, is_primary: bool) -> Vec<model::FeedChannel> {
        let figures = |it: &Arc<Channel>| {
            let head = it.history.head();
            let [rerequest, glimpse] = it.servers.clone();
            let next_made =
                if made.session == head.session { made.next[it.channel as usize] } else { 0 };
            model::FeedChannel {
                channel: it.channel.name().into(),
                session: it.session().map(|session| name_of(session, it.channel)),
                first: head.first,
                next: head.next,
                next_made: next_made.max(head.next),
                outlets: it.outlets.iter().map(|outlet| outlet.figures(is_primary)).collect(),
                rerequest,
                glimpse,
                requests: it.requests.read(),
                snapshots: it.snapshots.read(),
            }
        };
        self.channels.iter().map(figures).collect()
    }
}
