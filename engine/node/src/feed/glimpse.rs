//! The GLIMPSE server of one channel: a snapshot over SoupBinTCP for each login.
//!
//! Invariants: one thread serves all clients in turns, and never waits for one of them.
//! Limits: [`CONNECTIONS_MAX`] connections, `feed.connections_per_client` from one IP address.

use super::Channel;
use super::snapshot::{Snapshot, Snapshots};
use gavel_config::FeedSettings;
use gavel_replication::ReadIndex;
use gavel_wire::feed::mold::SessionName;
use gavel_wire::feed::soup::{self, Packet};
use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token, Waker};
use rustix::net::{SendFlags, send};
use std::io::{ErrorKind, Read, Write};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(super) const OUTCOMES: [&str; 4] = ["sent", "left", "refused", "failed"];

/// Most connections of all clients together.
pub(super) const CONNECTIONS_MAX: usize = 1_024;
/// The longest life of a connection, so that a slow reader does not keep a snapshot for good.
const LIFE_MAX: Duration = Duration::from_secs(120);
/// The server thread's longest sleep: `WAIT` while a client waits for a snapshot, and `REST` while
/// clients are merely connected.
const WAIT: Duration = Duration::from_millis(10);
const REST: Duration = Duration::from_millis(250);

enum Stage {
    Login,
    /// The client waits for a snapshot. The fields are its login's time and requested session.
    Waiting(Instant, SessionName),
    /// The client is being sent a snapshot. The number counts the bytes sent so far.
    Sending(Arc<Snapshot>, usize),
    /// The whole snapshot is sent. The server waits for the client to log out, because a client's
    /// library may drop queued messages when the connection closes.
    Sent,
}

struct Connection {
    stream: TcpStream,
    client: IpAddr,
    stage: Stage,
    unread: Vec<u8>,
    opened: Instant,
    /// When the client last sent or accepted bytes. `said` is when the server last sent it any.
    heard: Instant,
    said: Instant,
}

struct Server {
    listener: TcpListener,
    poll: Poll,
    channel: Arc<Channel>,
    settings: FeedSettings,
    reads: ReadIndex,
    snapshots: Snapshots,
    connections: Vec<Connection>,
}

/// Starts the server's threads.
pub(super) fn start(
    listener: std::net::TcpListener,
    channel: Arc<Channel>,
    settings: &FeedSettings,
    reads: ReadIndex,
    make: impl Fn() -> Option<Snapshot> + Send + 'static,
) -> std::io::Result<()> {
    listener.set_nonblocking(true)?;
    rustix::net::listen(&listener, CONNECTIONS_MAX as i32)?;
    let mut listener = TcpListener::from_std(listener);
    let poll = Poll::new()?;
    poll.registry().register(&mut listener, Token(0), Interest::READABLE)?;
    let waker = Waker::new(poll.registry(), Token(0))?;
    // If waking the server's thread fails, that thread still wakes at its next timeout.
    let snapshots = Snapshots::start(make, move || drop(waker.wake()))?;
    let settings = settings.clone();
    let connections = Vec::new();
    let mut server = Server { listener, poll, channel, settings, reads, snapshots, connections };
    super::spawn("gavel-glimpse", move || server.run())
}

impl Server {
    fn run(&mut self) {
        let mut events = Events::with_capacity(64);
        loop {
            while let Ok((stream, from)) = self.listener.accept() {
                self.admit(stream, from);
            }
            let mut rest = REST;
            self.connections.retain_mut(|connection| {
                let turn = connection.turn(&self.channel, &self.reads, &mut self.snapshots);
                // Yield after sending: a tile on this CPU would else wait for a scheduler tick.
                if turn == Ok(Duration::ZERO) {
                    std::thread::yield_now();
                }
                turn.map(|wait| rest = rest.min(wait))
                    .map_err(|it| self.channel.snapshots.count(it))
                    .is_ok()
            });
            if self.connections.is_empty() {
                self.snapshots.forget();
            }
            // An interrupted wait only makes the next round earlier.
            let _ = self.poll.poll(&mut events, Some(rest));
        }
    }

    fn admit(&mut self, mut stream: TcpStream, from: SocketAddr) {
        let client = from.ip();
        let now = Instant::now();
        let own = self.connections.iter().filter(|it| it.client == client).count();
        let is_welcome = matches!(client, IpAddr::V4(client) if self.settings.serves(client))
            && own < self.settings.connections_per_client
            && self.connections.len() < CONNECTIONS_MAX;
        let interest = Interest::READABLE | Interest::WRITABLE;
        if !is_welcome || self.poll.registry().register(&mut stream, Token(0), interest).is_err() {
            say(&mut stream, Packet::Rejected(soup::NOT_AUTHORIZED));
            return self.channel.snapshots.count("refused");
        }
        let stage = Stage::Login;
        let unread = Vec::new();
        let connection =
            Connection { stream, client, stage, unread, opened: now, heard: now, said: now };
        self.connections.push(connection);
    }
}

/// Tries to send a short packet. False if it was sent only in part, which corrupts the stream.
fn say(stream: &mut TcpStream, packet: Packet<'_>) -> bool {
    let mut bytes = Vec::new();
    packet.write(|part| bytes.extend_from_slice(part));
    stream.write(&bytes).ok().is_none_or(|written| written == bytes.len())
}

impl Connection {
    /// Reads from and writes to the client once, without blocking. Returns the longest wait before
    /// the next call or, if the connection must close, one of [`OUTCOMES`] as the error.
    fn turn(
        &mut self,
        channel: &Channel,
        reads: &ReadIndex,
        snapshots: &mut Snapshots,
    ) -> Result<Duration, &'static str> {
        let read = self.read();
        // A client that wants only the session's name leaves after Login Accepted, and one that
        // only checks the port leaves before its login.
        let (ending, leaving) = match self.stage {
            Stage::Sent => ("sent", "sent"),
            Stage::Sending(..) => ("failed", "left"),
            Stage::Login if self.unread.is_empty() => ("failed", "left"),
            _ => ("failed", "failed"),
        };
        let has_more = read.ok_or(leaving)?;
        let since = if matches!(self.stage, Stage::Login) { self.opened } else { self.heard };
        if since.elapsed().as_secs() >= soup::TIMEOUT_S || self.opened.elapsed() > LIFE_MAX {
            matches!(self.stage, Stage::Sent).then(|| say(&mut self.stream, Packet::EndOfSession));
            return Err(ending);
        }
        if let Stage::Waiting(login, asked) = self.stage {
            let made = match channel.session().filter(|_| !reads.is_superseded()) {
                Some(_) => snapshots.for_login(login, &channel.history.head()),
                None => Some(None),
            };
            let is_asked = |it: &Arc<Snapshot>| {
                [soup::ANY_SESSION, it.session.name(channel.channel)].contains(&asked)
            };
            match made.map(|made| made.filter(is_asked)) {
                Some(Some(snapshot)) => self.stage = Stage::Sending(snapshot, 0),
                Some(None) => {
                    say(&mut self.stream, Packet::Rejected(soup::NO_SUCH_SESSION));
                    return Err("refused");
                }
                None => self.heard = Instant::now(),
            }
        }
        let wait = self.write().ok_or(leaving)?;
        Ok(if has_more { WAIT.min(wait) } else { wait })
    }

    /// Reads some of the client's packets. True if more may wait; `None` ends the connection.
    fn read(&mut self) -> Option<bool> {
        let mut buffer = [0; soup::PACKET_BYTES_MAX];
        let bytes = match self.stream.read(&mut buffer) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Some(false),
            // A client may close its own half after the login, and still read.
            Ok(0) if matches!(self.stage, Stage::Waiting(..) | Stage::Sending(..)) => {
                return Some(false);
            }
            read => read.ok().filter(|bytes| *bytes > 0)?,
        };
        self.unread.extend_from_slice(&buffer[..bytes]);
        self.heard = Instant::now();
        while let Some((packet, bytes)) = soup::split(&self.unread).ok()? {
            match (packet, &self.stage) {
                (Packet::Login { session, .. }, Stage::Login) => {
                    self.stage = Stage::Waiting(self.heard, session)
                }
                (Packet::ClientHeartbeat | Packet::Debug(_), _) => {}
                _ => return None,
            }
            self.unread.drain(..bytes);
        }
        Some(true)
    }

    /// Sends snapshot bytes or a heartbeat. Returns the wait until the next call; `None` to close.
    fn write(&mut self) -> Option<Duration> {
        let now = Instant::now();
        let Stage::Sending(snapshot, sent) = &mut self.stage else {
            let is_due = !matches!(self.stage, Stage::Login)
                && (now - self.said + REST).as_secs() >= soup::HEARTBEAT_S;
            if is_due {
                say(&mut self.stream, Packet::ServerHeartbeat).then(|| self.said = now)?;
            }
            return Some(if matches!(self.stage, Stage::Waiting(..)) { WAIT } else { REST });
        };
        let flags = SendFlags::EOR | SendFlags::NOSIGNAL;
        match send(&self.stream, snapshot.turn(*sent), flags) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Some(REST),
            written => *sent += written.ok()?,
        }
        self.heard = now;
        self.said = now;
        if snapshot.turn(*sent).is_empty() {
            self.stage = Stage::Sent;
        }
        Some(Duration::ZERO)
    }
}
