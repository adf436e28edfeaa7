//! MoldUDP64: numbered messages in datagrams, and the request to send some again.
//!
//! Limits: [`PACKET_BYTES_MAX`] in a packet that Gavel sends; [`NUMBER_END`].
//! Source: Nasdaq MoldUDP64 1.00.

/// A session's name, in ASCII.
pub type SessionName = [u8; 10];

/// Bytes of a packet's header, and of a whole re-request.
pub const HEADER_BYTES: usize = 20;
/// The longest packet. It fits an Ethernet frame in a tunnel, and the buffers of common handlers.
pub const PACKET_BYTES_MAX: usize = 1_400;
/// The value of [`Header::count`] that marks the end of a session.
pub const END_OF_SESSION: u16 = u16::MAX;
/// Message numbers are below this. It suffices for a day at twelve million messages a second.
pub const NUMBER_END: u64 = 1 << 40;

/// The header of a packet. Alone, sent to a re-request server, it asks for messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    pub session: SessionName,
    /// The number of the packet's first message; in an empty packet, that of the next message to
    /// come.
    pub first: u64,
    /// The number of messages, 0 in a heartbeat, or [`END_OF_SESSION`].
    pub count: u16,
}

impl Header {
    /// Decodes a header; `None` if `bytes` has the wrong length or `first` is out of range.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let (session, rest) = bytes.split_first_chunk()?;
        let (first, count) = rest.split_first_chunk()?;
        let first = u64::from_be_bytes(*first);
        let count = u16::from_be_bytes(count.try_into().ok()?);
        (1..NUMBER_END).contains(&first).then_some(Self { session: *session, first, count })
    }

    #[must_use]
    pub fn bytes(&self) -> [u8; HEADER_BYTES] {
        let mut bytes = [0; HEADER_BYTES];
        bytes[..10].copy_from_slice(&self.session);
        bytes[10..18].copy_from_slice(&self.first.to_be_bytes());
        bytes[18..].copy_from_slice(&self.count.to_be_bytes());
        bytes
    }

    /// The number after the packet's last message.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.first + if self.count == END_OF_SESSION { 0 } else { self.count.into() }
    }
}

/// A series of messages, each preceded by its length in two bytes, as in a packet and in an ITCH
/// file.
#[derive(Clone, Copy, Debug)]
pub struct Blocks<'a>(pub &'a [u8]);

impl<'a> Iterator for Blocks<'a> {
    type Item = &'a [u8];

    /// Stops before a message that is incomplete.
    fn next(&mut self) -> Option<&'a [u8]> {
        let (length, rest) = self.0.split_first_chunk()?;
        let (message, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
        self.0 = rest;
        Some(message)
    }
}

/// Splits a packet; `None` unless it holds exactly the messages that its header counts.
#[must_use]
pub fn split(packet: &[u8]) -> Option<(Header, Blocks<'_>)> {
    let (header, rest) = packet.split_at_checked(HEADER_BYTES)?;
    let (header, mut blocks) = (Header::read(header)?, Blocks(rest));
    let count = blocks.by_ref().count() as u64;
    (count == header.end() - header.first && blocks.0.is_empty()).then_some((header, Blocks(rest)))
}

/// A packet that is being filled.
#[derive(Debug)]
pub struct PacketWriter {
    header: Header,
    buffer: [u8; PACKET_BYTES_MAX],
    len: usize,
    /// The longest packet that this writer makes.
    bytes_max: usize,
}

impl Default for PacketWriter {
    fn default() -> Self {
        let header = Header { session: [b' '; 10], first: 1, count: 0 };
        Self {
            header,
            buffer: [0; PACKET_BYTES_MAX],
            len: HEADER_BYTES,
            bytes_max: PACKET_BYTES_MAX,
        }
    }
}

impl PacketWriter {
    /// Starts an empty packet at the message number `first`. If it stays empty, it is a heartbeat.
    pub fn begin(&mut self, session: SessionName, first: u64) {
        self.header = Header { session, first, count: 0 };
        self.len = HEADER_BYTES;
    }

    /// From now on fills packets up to this length only.
    pub fn limit(&mut self, bytes_max: usize) {
        self.bytes_max = bytes_max.min(PACKET_BYTES_MAX);
    }

    /// Appends a message; false if it does not fit.
    #[inline]
    pub fn push(&mut self, message: &[u8]) -> bool {
        let place = self.len..self.len + 2 + message.len();
        let Some(room) = self.buffer[..self.bytes_max].get_mut(place) else {
            return false;
        };
        room[..2].copy_from_slice(&(message.len() as u16).to_be_bytes());
        room[2..].copy_from_slice(message);
        self.len += room.len();
        self.header.count += 1;
        true
    }

    #[must_use]
    pub fn header(&self) -> Header {
        self.header
    }

    /// Writes the header, and returns the packet's bytes.
    pub fn finish(&mut self) -> &[u8] {
        self.buffer[..HEADER_BYTES].copy_from_slice(&self.header.bytes());
        &self.buffer[..self.len]
    }
}
