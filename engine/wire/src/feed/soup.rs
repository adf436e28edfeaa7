//! SoupBinTCP: the packets in which GLIMPSE, the feed's snapshot service, sends the books.
//!
//! Limits: [`PACKET_BYTES_MAX`].
//! Source: Nasdaq SoupBinTCP 4.00.

use super::mold::SessionName;
use super::{ascii_number, number_in_ascii};

/// Most bytes of a received packet, including its length field. GLIMPSE's packets are far shorter.
pub const PACKET_BYTES_MAX: usize = 1_024;
/// Each side sends something at least this often (s).
pub const HEARTBEAT_S: u64 = 1;
/// A side that has heard nothing for this long closes the connection (s).
pub const TIMEOUT_S: u64 = 15;
/// The session name by which a Login Request asks for the current session.
pub const ANY_SESSION: SessionName = [b' '; 10];
/// The code of Login Rejected for a session that is not available.
pub const NO_SUCH_SESSION: u8 = b'S';
/// The code of Login Rejected for a client that is not authorized.
pub const NOT_AUTHORIZED: u8 = b'A';

/// A packet of either direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Packet<'a> {
    /// Login Request. Its user and password are not read, and are written as spaces.
    Login {
        session: SessionName,
        next: u64,
    },
    ClientHeartbeat,
    Logout,
    /// Login Accepted.
    Accepted {
        session: SessionName,
        next: u64,
    },
    /// Login Rejected, with its code.
    Rejected(u8),
    /// Sequenced Data: one message.
    Sequenced(&'a [u8]),
    ServerHeartbeat,
    EndOfSession,
    /// Text for people, which the receiver ignores.
    Debug(&'a [u8]),
}

/// The error for an invalid packet. The stream cannot be read further.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Garbled;

/// Decodes a stream's first packet. Returns it and its size in bytes; `None` if it is incomplete.
///
/// # Errors
/// [`Garbled`]: close the connection.
pub fn split(stream: &[u8]) -> Result<Option<(Packet<'_>, usize)>, Garbled> {
    let Some(length) = stream.first_chunk() else { return Ok(None) };
    let whole = 2 + usize::from(u16::from_be_bytes(*length));
    if !(3..=PACKET_BYTES_MAX).contains(&whole) {
        return Err(Garbled);
    }
    let Some(payload) = stream.get(3..whole) else { return Ok(None) };
    let place = |fields: &[u8]| {
        let (session, next) = fields.split_first_chunk().ok_or(Garbled)?;
        Ok((*session, ascii_number(next).ok_or(Garbled)?))
    };
    let packet = match (stream[2], payload.len()) {
        // Version 4.10 appends a heartbeat timeout of five characters.
        (b'L', 46 | 51) => {
            place(&payload[16..46]).map(|(session, next)| Packet::Login { session, next })?
        }
        (b'A', 30) => place(payload).map(|(session, next)| Packet::Accepted { session, next })?,
        (b'J', 1) => Packet::Rejected(payload[0]),
        (b'R', 0) => Packet::ClientHeartbeat,
        (b'O', 0) => Packet::Logout,
        (b'H', 0) => Packet::ServerHeartbeat,
        (b'Z', 0) => Packet::EndOfSession,
        (b'S', _) => Packet::Sequenced(payload),
        (b'+', _) => Packet::Debug(payload),
        _ => return Err(Garbled),
    };
    Ok(Some((packet, whole)))
}

impl Packet<'_> {
    /// Passes the packet's bytes to `put`, in pieces.
    pub fn write(&self, mut put: impl FnMut(&[u8])) {
        let mut packet = |kind: u8, parts: &[&[u8]]| {
            let length = 1 + parts.iter().map(|part| part.len()).sum::<usize>();
            let [high, low] = (length as u16).to_be_bytes();
            put(&[high, low, kind]);
            parts.iter().for_each(|part| put(part));
        };
        match *self {
            Self::Login { session, next } => {
                packet(b'L', &[&[b' '; 16], &session, &number_in_ascii(next, b' ')]);
            }
            Self::Accepted { session, next } => {
                packet(b'A', &[&session, &number_in_ascii(next, b' ')]);
            }
            Self::Rejected(code) => packet(b'J', &[&[code]]),
            Self::ClientHeartbeat => packet(b'R', &[]),
            Self::Logout => packet(b'O', &[]),
            Self::ServerHeartbeat => packet(b'H', &[]),
            Self::EndOfSession => packet(b'Z', &[]),
            Self::Sequenced(message) => packet(b'S', &[message]),
            Self::Debug(text) => packet(b'+', &[text]),
        }
    }
}
