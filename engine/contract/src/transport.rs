//! The clients' transport port, in two halves: one agent reads, another writes. And the feed's.
//!
//! A connection belongs to the reading half. It is released in two steps, so that no byte can reach
//! the wrong client: the reading agent tells the writing agent that the connection has ended, and
//! releases it only after the writing agent confirms that it will not send again.

use crate::{AT_ONCE, Now};
use core::net::{IpAddr, Ipv4Addr};
use gavel_types::{ConnId, FeedChannel, Nanos, VenueFingerprint};

/// What happened at the reading half.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IngressEvent {
    /// A client connected.
    Opened(ConnId),
    /// Bytes may be available: call [`Ingress::recv`] until it returns Empty.
    Readable(ConnId),
}

/// Outcome of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Received {
    /// This many bytes were read, at least 1. By this time on the transport's clock, they and all
    /// earlier bytes of the connection had arrived.
    Bytes(usize, Nanos),
    /// No bytes are available; a Readable event follows when some arrive.
    Empty,
    /// The peer closed or reset the connection. Nothing can be sent to it either.
    Closed,
}

/// What carries a connection's frames.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// The client has sent nothing yet. Bytes are sent as plain text.
    Unknown,
    Plain,
    /// A TLS handshake is under way. Bytes that are sent are dropped.
    Handshake,
    /// TLS, in which the node has shown the certificate with this fingerprint.
    Tls(VenueFingerprint),
}

/// Where a connection comes from, and how.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    pub address: IpAddr,
    /// The client is on the node's own host, so its bytes cross no network.
    pub is_local: bool,
    pub protocol: Protocol,
}

impl Origin {
    pub const LOOPBACK: Self = Self {
        address: IpAddr::V4(Ipv4Addr::LOCALHOST),
        is_local: true,
        protocol: Protocol::Plain,
    };
}

/// The reading half. It has a monotone clock of its own for the arrival of bytes.
pub trait Ingress {
    /// As [`Agent::due_at`](crate::Agent::due_at): until then a round has no event and no effect.
    fn due_at(&mut self) -> Nanos {
        AT_ONCE
    }

    /// The next event of this round, in no particular order. `None` ends the round, which has a
    /// bounded number of events; the next call begins another. Never blocks.
    fn poll(&mut self, now: Now) -> Option<IngressEvent>;

    /// The cut-off of the last round: all bytes that had arrived by this time have been announced.
    fn cutoff(&self) -> Nanos;

    /// The present time on the transport's clock.
    fn time(&self) -> Nanos;

    /// Converts a time on the transport's clock to UTC.
    fn utc_of(&self, time: Nanos) -> Nanos;

    /// Reads bytes that have one time of arrival, up to the length of `into`. Never blocks.
    fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Received;

    /// Closes the connection and frees its slot. Call it once the writing half is done with the
    /// connection.
    fn release(&mut self, conn: ConnId);

    /// The origin of a connection that is not released. Its protocol changes only in
    /// [`Ingress::recv`] and [`Ingress::take_news`].
    fn origin(&self, _: ConnId) -> Origin {
        Origin::LOOPBACK
    }

    /// True if the client runs on this host, as a user who needs no key in a venue without keys.
    /// It may make system calls.
    fn is_trusted(&mut self, conn: ConnId) -> bool {
        self.origin(conn).is_local
    }

    /// True if [`Ingress::take_news`] has something to take. It reads only links of the control
    /// plane, so it need not be asked in every turn.
    fn has_news(&self) -> bool {
        false
    }

    /// A connection that is to be read again without a Readable event, such as after a step of its
    /// handshake. It may have been released.
    fn take_news(&mut self) -> Option<ConnId> {
        None
    }
}

/// The latest time at which bytes may be sent. The I/O layer checks it on its own clocks
/// immediately before the system call (SAFETY 10).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deadline {
    /// No lease is needed: a single node.
    Never,
    /// Monotone time.
    At(Nanos),
}

/// Outcome of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sent {
    /// This many bytes were sent, at least 1.
    Bytes(usize),
    /// The send buffer is full.
    Full,
    /// The connection is gone.
    Closed,
    /// The deadline has passed: nothing was sent.
    TooLate,
}

/// The most sends of one [`Egress::send_batch`]. A reader on another thread waits for them all.
pub const BATCH_SENDS_MAX: usize = 16;

/// One connection's part of a batch.
#[derive(Clone, Copy, Debug)]
pub struct BatchedSend<'a> {
    pub conn: ConnId,
    pub bytes: &'a [u8],
    /// How many of the bytes were sent. If it stays 0, [`Egress::send`] tells why.
    pub sent_bytes: usize,
}

/// The writing half.
pub trait Egress {
    /// Hands bytes to the wire. Never blocks. The port may have committed itself to the first byte
    /// that it has not taken, so the connection's next send must begin with that byte. All frames
    /// begin with the same one.
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent;

    /// As [`Egress::send`] for up to [`BATCH_SENDS_MAX`] different connections, in this order.
    fn send_batch(&mut self, batch: &mut [BatchedSend<'_>], not_after: Deadline) {
        for send in batch {
            if let Sent::Bytes(bytes) = self.send(send.conn, send.bytes, not_after) {
                send.sent_bytes = bytes;
            }
        }
    }

    /// Sends FIN after the bytes already sent. No more bytes will follow.
    fn finish(&mut self, conn: ConnId);

    /// As [`Ingress::has_news`].
    fn has_news(&self) -> bool {
        false
    }

    /// Does a bounded part of the port's own work, such as sending a handshake. Returns how much.
    fn take_news(&mut self) -> usize {
        0
    }
}

/// The most datagrams of one [`Lines::send_batch`].
pub const BATCH_PACKETS_MAX: usize = 8;

/// The port on which the feed's datagrams leave. An *outlet* is one destination of a channel: a
/// multicast group, or a subscriber's address.
pub trait Lines {
    /// The number of a channel's outlets, which never changes.
    fn outlets(&self, channel: FeedChannel) -> usize;

    /// Hands a datagram to the wire. Never blocks. False if the outlet has no room now; a datagram
    /// that fails for another reason counts as lost on the way.
    fn send(&mut self, channel: FeedChannel, outlet: usize, packet: &[u8]) -> bool;

    /// Sends up to [`BATCH_PACKETS_MAX`] datagrams of one length; the last may be shorter. Returns
    /// how many the outlet had room for.
    fn send_batch(&mut self, channel: FeedChannel, outlet: usize, packets: &[&[u8]]) -> usize {
        packets.iter().take_while(|packet| self.send(channel, outlet, packet)).count()
    }
}
