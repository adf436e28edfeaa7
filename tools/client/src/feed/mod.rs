//! A subscriber of the public feed: it joins, takes each message once from whichever line has it
//! first, asks for what both have lost, falls back to a snapshot, and keeps the books.
//!
//! ```text
//! lines A and B --+
//! re-requests ----+--> Arbiter --> messages in order --> Books --> FeedEvent
//! GLIMPSE: the session's name, and snapshots ----------/
//! ```
//!
//! Invariants: only the feed session that GLIMPSE, the snapshot server, reports as current is read,
//! and only from the configured multicast groups.
//! Limits: [`HELD_BYTES_MAX`] of out-of-order packets. Unlike the order client, this one allocates.
//! Source: docs/clients/market-data.md.
//!
//! # Example
//!
//! ```no_run
//! use gavel_client::feed::{FeedConfig, FeedEvent, Subscriber};
//! use std::time::Duration;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let mut subscriber = Subscriber::join(FeedConfig::new(
//!     vec!["239.195.0.1:9030".parse()?, "239.195.0.2:9031".parse()?],
//!     vec!["127.0.0.1:9032".parse()?],
//!     vec!["127.0.0.1:9033".parse()?],
//! ))?;
//! loop {
//!     subscriber.poll(Duration::from_secs(1), &mut |event, books| {
//!         if let FeedEvent::Message { trade: Some(trade), .. } = event {
//!             println!("{} {} @ {}", books[trade.instrument].name(), trade.qty, trade.price);
//!         }
//!     })?;
//! }
//! # }
//! ```

mod arbiter;
mod books;
mod glimpse;
mod subscriber;

pub use arbiter::{Arbiter, HELD_BYTES_MAX, Heard, Source};
pub use books::{Books, Contradiction, Instrument, Level, Order, Trade};
pub use gavel_wire::feed::mold::SessionName;
pub use gavel_wire::feed::{
    Body, CROSS_NUMBERS, Message, OrderRef, ProductBody, ProductMessage, decode, decode_product,
};
pub use subscriber::Subscriber;

use gavel_types::FeedChannel;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

/// The addresses and options with which to subscribe to one channel of a venue's feed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FeedConfig {
    pub channel: FeedChannel,
    /// The lines' addresses: multicast groups, or this host's own if the venue sends by unicast.
    pub lines: Vec<SocketAddrV4>,
    /// This host's address on each line's network. If there are more lines, the rest use the last
    /// address. If it is empty, all use the local address that reaches the first GLIMPSE server.
    pub interfaces: Vec<Ipv4Addr>,
    /// If not empty, each group is joined only for these senders: every address from which a member
    /// of the cluster sends a line. A group in 232.0.0.0/8 needs them.
    pub sources: Vec<Ipv4Addr>,
    /// The re-request server of each node.
    pub rerequest: Vec<SocketAddr>,
    /// The GLIMPSE server of each node.
    pub glimpse: Vec<SocketAddr>,
    /// If true, each session is read from its first message, never by snapshot; a loss is an error.
    pub is_whole: bool,
}

impl FeedConfig {
    /// A configuration for the ITCH channel at these addresses, which starts from a snapshot.
    #[must_use]
    pub fn new(
        lines: Vec<SocketAddrV4>,
        rerequest: Vec<SocketAddr>,
        glimpse: Vec<SocketAddr>,
    ) -> Self {
        let channel = FeedChannel::Itch;
        let interfaces = Vec::new();
        let sources = Vec::new();
        Self { channel, lines, interfaces, sources, rerequest, glimpse, is_whole: false }
    }

    /// The first line whose group is in 232.0.0.0/8, and so needs [`FeedConfig::sources`].
    #[must_use]
    pub fn source_specific_line(&self) -> Option<SocketAddrV4> {
        // RFC 4607, section 1.
        self.lines.iter().copied().find(|line| line.ip().octets()[0] == 232)
    }
}

/// An event for the application. The [`Books`] passed along with it already include its effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FeedEvent<'a> {
    /// The books were emptied. A snapshot follows, or else the session from its first message.
    Joined { session: SessionName, by_snapshot: bool },
    /// A message, once and in order. A snapshot's messages have no number; its last one is
    /// [`Body::SnapshotEnd`].
    Message { number: Option<u64>, bytes: &'a [u8], message: Message, trade: Option<Trade> },
    /// A message about a contract or a tick table. It is numbered among the others.
    Product { number: Option<u64>, bytes: &'a [u8], message: ProductMessage },
    /// The session has ended. The subscriber goes on to the next one.
    Ended,
    /// This line has carried nothing of the session for 2.5 seconds, while another line has. The
    /// books are current, but depend on the other lines.
    LineSilent { line: SocketAddrV4 },
    /// A line that was reported as silent carries the session again.
    LineHeard { line: SocketAddrV4 },
}

/// A subscriber's counts of packets, re-requests and snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FeedCounts {
    /// Packets of the current session from the lines. The next field counts those that had no new
    /// message.
    pub packets: u64,
    pub duplicates: u64,
    /// Dropped packets of other sessions or unknown senders. The next field counts invalid packets.
    pub foreign: u64,
    pub malformed: u64,
    pub rerequests: u64,
    pub snapshots: u64,
}

/// Why a subscriber cannot go on.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FeedError {
    #[error(
        "a subscriber needs a line, a re-request server and a GLIMPSE server, and at most 64 of each"
    )]
    Addresses,
    #[error("the line {line} cannot be joined on the interface {interface}: {error}")]
    Line { line: SocketAddrV4, interface: Ipv4Addr, error: std::io::Error },
    #[error(
        "the line {0} is a source-specific group (232.0.0.0/8), and has no source: list the \
         addresses from which the members send the feed"
    )]
    NoSource(SocketAddrV4),
    #[error("{0} cannot be a source: list the addresses from which the members send the feed")]
    InvalidSource(Ipv4Addr),
    /// The message with this number cannot be recovered. It occurs only with
    /// [`FeedConfig::is_whole`]: otherwise the subscriber takes a snapshot.
    #[error("no re-request server has given message {0}: none keeps it, or none answers this host")]
    Lost(u64),
    #[error("the feed contradicts itself: {0}")]
    Contradiction(#[from] Contradiction),
    #[error("the subscriber's sockets: {0}")]
    Io(#[from] std::io::Error),
}
