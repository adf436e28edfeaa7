//! A non-blocking connection that fetches a snapshot of the feed's books from a GLIMPSE server.
//!
//! Limits: [`ANSWER_TIMEOUT`]; [`READ_BYTES_PER_CALL`], so that the live feed is read in between.

use gavel_types::FeedChannel;
use gavel_wire::feed::mold::SessionName;
use gavel_wire::feed::soup::{self, Packet};
use gavel_wire::feed::{Body, decode};
use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use std::io::{ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// A server sends a heartbeat every second. Another node is asked after this much silence.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
const READ_BYTES_PER_CALL: usize = 64 << 10;

/// The result of reading from the server.
pub(super) enum Progress {
    /// Nothing is to be read now.
    Idle,
    Busy,
    /// The snapshot's last message has come, and [`Glimpse::messages`] is whole.
    Done {
        next: u64,
    },
}

#[derive(Debug)]
pub(super) struct Glimpse {
    stream: TcpStream,
    channel: FeedChannel,
    unsent: Vec<u8>,
    unread: Vec<u8>,
    /// The feed's session, once the login is accepted.
    pub(super) session: Option<SessionName>,
    /// The snapshot's messages so far, each preceded by its length.
    pub(super) messages: Vec<u8>,
    heard: Instant,
    said: Instant,
}

impl Glimpse {
    pub(super) fn connect(
        server: SocketAddr,
        channel: FeedChannel,
        registry: &Registry,
    ) -> std::io::Result<Self> {
        let mut stream = TcpStream::connect(server)?;
        registry.register(&mut stream, Token(0), Interest::READABLE | Interest::WRITABLE)?;
        let mut unsent = Vec::new();
        let [unread, messages] = Default::default();
        let now = Instant::now();
        Packet::Login { session: soup::ANY_SESSION, next: 1 }.write(|it| unsent.extend(it));
        Ok(Self { stream, channel, unsent, unread, session: None, messages, heard: now, said: now })
    }

    /// Sends and reads as much as the socket allows without blocking.
    ///
    /// # Errors
    /// Why this server gives no snapshot.
    pub(super) fn advance(&mut self) -> Result<Progress, String> {
        if self.said.elapsed().as_secs() >= soup::HEARTBEAT_S {
            Packet::ClientHeartbeat.write(|it| self.unsent.extend(it));
            self.said = Instant::now();
        }
        if !self.unsent.is_empty() {
            match self.stream.write(&self.unsent) {
                Ok(bytes) => drop(self.unsent.drain(..bytes)),
                // After login, ignore write errors: the server may have sent everything and closed.
                Err(error) if error.kind() == ErrorKind::WouldBlock || self.session.is_some() => {}
                Err(error) => return Err(error.to_string()),
            }
        }
        let mut buffer = [0; READ_BYTES_PER_CALL];
        match self.stream.read(&mut buffer) {
            Ok(0) => return Err("it has closed the connection".into()),
            Ok(bytes) => self.unread.extend_from_slice(&buffer[..bytes]),
            Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error.to_string()),
            Err(_) if self.heard.elapsed() > ANSWER_TIMEOUT => return Err("it is silent".into()),
            Err(_) => return Ok(Progress::Idle),
        }
        self.heard = Instant::now();
        self.read_packets()
    }

    fn read_packets(&mut self) -> Result<Progress, String> {
        let mut taken = 0;
        let garbled = |_| "it does not speak SoupBinTCP".to_owned();
        while let Some((packet, bytes)) = soup::split(&self.unread[taken..]).map_err(garbled)? {
            match packet {
                Packet::Accepted { session, .. } => self.session = Some(session),
                Packet::Rejected(soup::NO_SUCH_SESSION) => {
                    return Err("it has no session, or is out of date".into());
                }
                Packet::Rejected(_) => {
                    return Err("it refuses this host (feed.networks), or has no room".into());
                }
                Packet::Sequenced(message) => {
                    self.messages.extend((message.len() as u16).to_be_bytes());
                    self.messages.extend_from_slice(message);
                    match decode(self.channel, message).map(|it| it.body) {
                        Some(Body::SnapshotEnd { next }) => return Ok(Progress::Done { next }),
                        None if self.messages.len() == 2 + message.len() => {
                            return Err(format!(
                                "it is not of the channel {}",
                                self.channel.name()
                            ));
                        }
                        _ => {}
                    }
                }
                _ => {}
            }
            taken += bytes;
        }
        self.unread.drain(..taken);
        Ok(Progress::Busy)
    }
}
