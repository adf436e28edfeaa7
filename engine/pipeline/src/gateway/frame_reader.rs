//! Reads a connection up to its next whole frame, and keeps the bytes until they are handled.
//!
//! Invariants: a connection is read only while it has no whole frame. So all of its whole frames
//! end in its last read, and have that read's arrival.
//! Limits: [`READ_BYTES_MAX`]. At most [`LONG_READS_MAX`] connections keep a large buffer of
//! unhandled input; while that many do, the others read at most [`HELD_BYTES`].
//! Not here: whose turn it is (arrival_order.rs); what a frame means.

use super::ready_connections::Arrival;
use super::{Conn, Gateway, HELD_BYTES};
use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{Ingress, Received};
use gavel_types::{Nanos, planted};
use gavel_wire::frame;

/// Most bytes of one read.
pub const READ_BYTES_MAX: usize = 64 << 10;
/// Most connections that keep more than [`HELD_BYTES`] of input.
pub(super) const LONG_READS_MAX: usize = 16;

/// What the last read of a connection found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LastRead {
    Bytes,
    Nothing,
    /// The end of the stream. It waits for its turn like a message, because it may cancel orders.
    End,
}

/// A buffer for one read. The bytes `from..to` are not handled yet.
#[derive(Debug)]
pub(super) struct Input {
    pub(super) bytes: Box<[u8]>,
    pub(super) from: usize,
    to: usize,
}

impl Input {
    /// Makes the read buffers: [`LONG_READS_MAX`] that connections may keep, and one to spare.
    pub(super) fn pool() -> Vec<Self> {
        let new = |_| Self { bytes: vec![0xA5; READ_BYTES_MAX].into(), from: 0, to: 0 };
        (0..=LONG_READS_MAX).map(new).collect()
    }

    pub(super) fn rest(&self) -> &[u8] {
        &self.bytes[self.from..self.to]
    }
}

impl<P: Ingress> Gateway<P> {
    /// A buffer with the connection's unhandled bytes.
    pub(super) fn take_input(&mut self, conn: &mut Conn) -> Input {
        conn.unhandled.take().unwrap_or_else(|| {
            let mut bytes = self.inputs.pop().expect("no connection keeps the last buffer").bytes;
            bytes[..conn.held_used].copy_from_slice(&conn.held[..conn.held_used]);
            Input { bytes, from: 0, to: conn.held_used }
        })
    }

    pub(super) fn keep_input(&mut self, conn: &mut Conn, input: Input) {
        let rest = if conn.gone.is_none() { input.rest() } else { &[] };
        if rest.len() > HELD_BYTES {
            conn.unhandled = Some(input);
            return;
        }
        conn.held[..rest.len()].copy_from_slice(rest);
        conn.held_used = rest.len();
        self.inputs.push(input);
    }

    /// Reads until there is something to handle: a whole frame, bytes that cannot become one, or
    /// the end of the stream. Returns false if the transport runs out of bytes before that.
    pub(super) fn read_frame(&mut self, conn: &mut Conn, input: &mut Input) -> bool {
        while matches!(frame::split(input.rest()), Ok(None)) {
            input.bytes.copy_within(input.from..input.to, 0);
            input.to -= input.from;
            input.from = 0;
            // A connection without a session gets no large buffer to keep.
            let may_keep = conn.acceptor.slot().is_some() && !self.inputs.is_empty();
            let most = if may_keep { READ_BYTES_MAX } else { HELD_BYTES };
            match self.port.recv(conn.acceptor.conn(), &mut input.bytes[input.to..most]) {
                Received::Bytes(bytes, arrived) => {
                    self.counts.received_bytes += bytes as u64;
                    input.to += bytes;
                    self.note_arrival(conn, arrived);
                    conn.last_read = LastRead::Bytes;
                }
                Received::Empty if !conn.is_broken => {
                    conn.last_read = LastRead::Nothing;
                    return false;
                }
                Received::Empty | Received::Closed => {
                    self.note_arrival(conn, self.port.time());
                    conn.last_read = LastRead::End;
                    break;
                }
            }
        }
        true
    }

    fn note_arrival(&mut self, conn: &mut Conn, arrived: Nanos) {
        let was_caught_up = conn.last_read == LastRead::Nothing && conn.acceptor.slot().is_some();
        self.counts.late_arrivals += u64::from(was_caught_up && arrived < self.sequenced_until);
        if planted!(self, LaterBytesKeepPlace) && conn.last_read == LastRead::Bytes {
            return;
        }
        let arrived = if planted!(self, OrderOfReadiness) { self.port.cutoff() } else { arrived };
        self.set_arrival(conn, arrived);
    }

    pub(super) fn set_arrival(&mut self, conn: &mut Conn, arrived: Nanos) {
        self.reads += 1;
        conn.arrival = Arrival { time: arrived.max(conn.arrival.time), read: self.reads };
    }
}
