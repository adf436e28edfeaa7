//! The send and receive buffers for one peer. Both are allocated once.
//!
//! Inputs -> outputs: frames -> bytes of a stream, and back.
//! Invariants: a frame is queued whole or not at all; only frames with a valid authentication tag
//! are delivered.
//! Limits: [`OUT_BYTES`] queued for sending; the receive buffer holds two frames of maximum length.
//! Not here: encryption (encryption.rs).

use super::advertised_node_text::Label;
use super::authentication::{Session, Terms};
use super::compression::{Compressor, decompress};
use super::encryption::{COMPRESSED, FRAME_HEAD_BYTES, FrameHead, Opener, PLAIN, REPORT, Sealer};
use super::udp_check::UdpCheck;
use super::{OUT_BYTES, io_bytes};
use gavel_contract::PEER_FRAME_BYTES_MAX;
use std::io::{Read, Write};
use std::net::TcpStream;
use zerocopy::{FromBytes, IntoBytes};

/// Bytes that are read at one time, at most.
const IN_BYTES: usize = 2 * (PEER_FRAME_BYTES_MAX + FRAME_HEAD_BYTES);

/// A direction's connection, with its [`Sealer`] or [`Opener`].
type Link<End> = Option<(TcpStream, Terms, End)>;

/// What this node sends to another.
pub(super) struct Outgoing {
    link: Link<Sealer>,
    buffer: Box<[u8]>,
    /// The unsent bytes are `buffer[sent..end]`.
    sent: usize,
    end: usize,
    compressor: Compressor,
    pub(super) is_writable: bool,
    /// The connection broke.
    pub(super) is_over: bool,
}

impl Outgoing {
    pub(super) fn new() -> Self {
        // A non-zero fill touches every page now, so the hot path takes no page faults.
        let buffer = vec![0xA5; OUT_BYTES].into();
        let compressor = Compressor::new();
        Self { link: None, buffer, sent: 0, end: 0, compressor, is_writable: false, is_over: false }
    }

    pub(super) fn connect(&mut self, stream: TcpStream, session: Session) {
        self.link = Some((stream, session.terms, session.into_sealer()));
        self.sent = 0;
        self.end = 0;
        self.is_writable = true;
        self.is_over = false;
    }

    pub(super) fn disconnect(&mut self) {
        self.link = None;
        self.is_over = false;
    }

    pub(super) fn terms(&self) -> Option<&Terms> {
        self.link.as_ref().map(|(_, terms, _)| terms)
    }

    pub(super) fn is_connected(&self) -> bool {
        self.link.is_some() && !self.is_over
    }

    pub(super) fn room_bytes(&self) -> usize {
        match self.link {
            Some(_) => (OUT_BYTES - (self.end - self.sent)).saturating_sub(FRAME_HEAD_BYTES),
            None => 0,
        }
    }

    /// Queues a frame; it leaves with the next flush.
    pub(super) fn push(&mut self, head: &[u8], body: &[u8]) -> bool {
        self.push_kind(PLAIN, head, body)
    }

    /// Queues a report on whether the peer's datagrams arrive (udp_check.rs), with this node's
    /// label (advertised_node_text.rs). It is dropped if the buffer is full.
    pub(super) fn push_report(&mut self, report: &[u8], label: &[u8]) {
        self.push_kind(REPORT, report, label);
    }

    fn push_kind(&mut self, kind: u8, head: &[u8], body: &[u8]) -> bool {
        let bytes = head.len() + body.len();
        assert!(bytes <= PEER_FRAME_BYTES_MAX, "a frame has a longest length");
        if self.is_over || bytes > self.room_bytes() {
            return false;
        }
        if OUT_BYTES - self.end < bytes + FRAME_HEAD_BYTES {
            self.buffer.copy_within(self.sent..self.end, 0);
            (self.sent, self.end) = (0, self.end - self.sent);
        }
        let Some((.., sealer)) = &mut self.link else { return false };
        let (before, frame) = self.buffer[self.end..].split_at_mut(FRAME_HEAD_BYTES);
        frame[..head.len()].copy_from_slice(head);
        frame[head.len()..bytes].copy_from_slice(body);
        let compressed =
            if kind == PLAIN { self.compressor.compress(&mut frame[..bytes]) } else { None };
        let frame = &mut frame[..compressed.unwrap_or(bytes)];
        before.copy_from_slice(
            sealer.seal_frame(frame, compressed.map_or(kind, |_| COMPRESSED)).as_bytes(),
        );
        self.end += FRAME_HEAD_BYTES + frame.len();
        true
    }

    /// Writes as much as the socket accepts.
    pub(super) fn flush(&mut self) {
        let Some((stream, ..)) = &mut self.link else { return };
        while self.is_writable && self.sent < self.end && !self.is_over {
            match io_bytes(stream.write(&self.buffer[self.sent..self.end])) {
                Ok(Some(bytes)) => self.sent += bytes,
                Ok(None) => {
                    self.is_writable = false;
                    self.compressor.on_congestion();
                }
                Err(_) => self.is_over = true,
            }
        }
        if self.sent == self.end {
            self.sent = 0;
            self.end = 0;
        }
    }

    /// The connection's keys also seal datagrams.
    pub(super) fn sealer(&mut self) -> Option<&mut Sealer> {
        self.link.as_mut().map(|(.., sealer)| sealer)
    }
}

/// What another node sends to this one.
pub(super) struct Incoming {
    link: Link<Opener>,
    buffer: Box<[u8]>,
    pub(super) udp: UdpCheck,
    /// The label in the peer's last report. It outlasts the connection.
    pub(super) label: Option<Label>,
    taken: usize,
    end: usize,
    pub(super) is_readable: bool,
    /// The peer has closed the connection. Unread bytes may remain, and epoll will not signal
    /// again.
    pub(super) is_ending: bool,
    /// The connection's key is no longer accepted.
    pub(super) is_withdrawn: bool,
}

impl Incoming {
    pub(super) fn new() -> Self {
        let buffer = vec![0xA5; IN_BYTES].into();
        Self {
            link: None,
            buffer,
            udp: UdpCheck::default(),
            label: None,
            taken: 0,
            end: 0,
            is_readable: false,
            is_ending: false,
            is_withdrawn: false,
        }
    }

    /// Replaces any older connection: the peer has abandoned that one.
    pub(super) fn connect(&mut self, stream: TcpStream, session: Session) {
        self.link = Some((stream, session.terms, session.into_opener()));
        self.taken = 0;
        self.end = 0;
        self.is_readable = true;
        self.is_ending = false;
        self.is_withdrawn = false;
        self.udp = UdpCheck::default();
    }

    pub(super) fn disconnect(&mut self) {
        self.link = None;
        self.udp = UdpCheck::default();
    }

    pub(super) fn terms(&self) -> Option<&Terms> {
        self.link.as_ref().map(|(_, terms, _)| terms)
    }

    /// The connection's keys also open datagrams.
    pub(super) fn opener(&mut self) -> Option<&mut Opener> {
        self.link.as_mut().map(|(.., opener)| opener)
    }

    /// False if [`Incoming::next`] has nothing to do until epoll signals more.
    pub(super) fn has_input(&self) -> bool {
        self.is_readable || self.is_withdrawn || self.taken < self.end
    }

    /// The next whole frame's length; its bytes are put into `into`. None if there is none now.
    ///
    /// # Errors
    /// If the connection has ended. The value is true if it delivered an invalid frame.
    pub(super) fn next(&mut self, into: &mut [u8]) -> Result<Option<usize>, bool> {
        if std::mem::take(&mut self.is_withdrawn) {
            return Err(false);
        }
        loop {
            if let Some(bytes) = self.take(into)? {
                return Ok(Some(bytes));
            }
            let Some((stream, ..)) = &mut self.link else { return Ok(None) };
            if !self.is_readable {
                return Ok(None);
            }
            self.buffer.copy_within(self.taken..self.end, 0);
            (self.taken, self.end) = (0, self.end - self.taken);
            let room = self.buffer.len() - self.end;
            match io_bytes(stream.read(&mut self.buffer[self.end..])) {
                Ok(Some(bytes)) => {
                    self.end += bytes;
                    // A short read emptied the socket: epoll will signal more data.
                    self.is_readable = bytes == room || self.is_ending;
                }
                Ok(None) => self.is_readable = false,
                Err(_) => return Err(false),
            }
        }
    }

    fn take(&mut self, into: &mut [u8]) -> Result<Option<usize>, bool> {
        let Some((.., opener)) = &mut self.link else { return Ok(None) };
        loop {
            let waiting = &mut self.buffer[self.taken..self.end];
            let Ok((head, rest)) = FrameHead::mut_from_prefix(waiting) else { return Ok(None) };
            let bytes = head.bytes.get() as usize;
            if bytes > PEER_FRAME_BYTES_MAX {
                return Err(true);
            }
            let Some(frame) = rest.get_mut(..bytes) else { return Ok(None) };
            if !opener.open_frame(head, frame) {
                return Err(true);
            }
            self.taken += FRAME_HEAD_BYTES + bytes;
            match head.kind {
                REPORT => {
                    self.udp.on_report(frame);
                    self.label = Label::of_report(frame);
                }
                COMPRESSED => return decompress(frame, into).map(Some).ok_or(true),
                _ => {
                    into[..bytes].copy_from_slice(frame);
                    return Ok(Some(bytes));
                }
            }
        }
    }
}
