//! Reads a connection up to its next whole frame, and keeps the bytes until they are handled.
//!
//! Invariants: a connection is read only while it has no whole order or cancel. So each of those
//! ends in the last read, and has that read's arrival. The exception is an order behind a long mass
//! cancel, which may get a later one.
//! Limits: [`READ_BYTES_MAX`]. At most [`LONG_READS_MAX`] connections keep a large buffer of
//! unhandled input; while that many do, the others read at most [`HELD_BYTES`].
//! Not here: whose turn it is (arrival_order.rs); what a frame means.

use super::ready_connections::Arrival;
use super::{Conn, HELD_BYTES, Handler, Life};
use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use core::mem::replace;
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

/// A connection's buffer. The bytes `from..to` are not handled yet.
#[derive(Debug, Default)]
pub(super) struct Input {
    pub(super) bytes: Box<[u8]>,
    pub(super) from: u32,
    pub(super) to: u32,
}

impl Input {
    pub(super) fn new() -> Self {
        Self { bytes: vec![0xA5; HELD_BYTES].into(), from: 0, to: 0 }
    }

    #[inline]
    pub(super) fn rest(&self) -> &[u8] {
        &self.bytes[self.from as usize..self.to as usize]
    }

    /// True if it begins with a whole frame, or with bytes that cannot become one.
    #[inline]
    fn has_frame(&self) -> bool {
        let rest = self.rest();
        rest.first_chunk().is_some_and(|length| {
            u32::from_be_bytes(*length) as usize <= rest.len() || is_invalid(rest)
        })
    }
}

#[cold]
fn is_invalid(partial_frame: &[u8]) -> bool {
    frame::split(partial_frame).is_err()
}

/// Makes the buffer for the next read, and [`LONG_READS_MAX`] that can take its place.
pub(super) fn long_buffers() -> (Box<[u8]>, Vec<Box<[u8]>>) {
    let new = || Box::from(vec![0xA5; READ_BYTES_MAX]);
    (new(), (0..LONG_READS_MAX).map(|_| new()).collect())
}

impl<P: Ingress> Handler<P> {
    /// Reads until there is something to handle: a whole frame, bytes that cannot become one, or
    /// the end of the stream. Returns false if the transport runs out of bytes before that.
    #[inline(always)]
    pub(super) fn read_frame(&mut self, conn: &mut Conn) -> bool {
        while !conn.input.has_frame() {
            if !self.read(conn) {
                if conn.life == Life::Draining {
                    core::hint::cold_path();
                    self.note_arrival(conn, self.port.time());
                    conn.last_read = LastRead::End;
                    break;
                }
                conn.last_read = LastRead::Nothing;
                return false;
            }
        }
        true
    }

    /// Adds the bytes of one read to input that is shorter than [`HELD_BYTES`]. False if there were
    /// none.
    #[inline(always)]
    pub(super) fn read(&mut self, conn: &mut Conn) -> bool {
        if conn.input.from == conn.input.to && conn.input.bytes.len() == HELD_BYTES {
            conn.input.from = 0;
            conn.input.to = 0;
        } else {
            self.compact(conn);
        }
        let held = conn.input.to as usize;
        // A connection without a session gets no long buffer to keep.
        let may_keep = conn.has_session() && !self.long_buffers.is_empty();
        let most = if may_keep { READ_BYTES_MAX } else { HELD_BYTES };
        let (bytes, arrived) = match self.port.recv(conn.id(), &mut self.read_buffer[held..most]) {
            Received::Bytes(bytes, arrived) => (bytes, arrived),
            Received::Empty => return false,
            Received::Closed => {
                conn.life = Life::Draining;
                return false;
            }
        };
        self.counts.received_bytes += bytes as u64;
        let end = held + bytes;
        conn.input.to = end as u32;
        match conn.input.bytes.get_mut(held..end) {
            Some(room) => room.copy_from_slice(&self.read_buffer[held..end]),
            None => self.keep_read_buffer(conn, held),
        }
        self.note_arrival(conn, arrived);
        conn.last_read = LastRead::Bytes;
        true
    }

    /// Gives the connection the buffer of a long read, which began after `held` bytes of its own.
    #[cold]
    fn keep_read_buffer(&mut self, conn: &mut Conn, held: usize) {
        let next = self.long_buffers.pop().expect("a long read is made only if a buffer is left");
        let mut long = replace(&mut self.read_buffer, next);
        long[..held].copy_from_slice(&conn.input.bytes[..held]);
        conn.own_buffer = Some(replace(&mut conn.input.bytes, long));
    }

    /// Moves short input to the front of the connection's own buffer, and takes back a long one.
    #[cold]
    fn compact(&mut self, conn: &mut Conn) {
        let input = &mut conn.input;
        let rest = input.from as usize..input.to as usize;
        if let Some(own) = conn.own_buffer.take() {
            let long = replace(&mut input.bytes, own);
            input.bytes[..rest.len()].copy_from_slice(&long[rest]);
            self.long_buffers.push(long);
        } else {
            input.bytes.copy_within(rest, 0);
        }
        input.to -= input.from;
        input.from = 0;
    }

    /// Drops the connection's unhandled input.
    pub(super) fn drop_input(&mut self, conn: &mut Conn) {
        conn.input.from = conn.input.to;
        self.compact(conn);
    }

    #[inline]
    fn note_arrival(&mut self, conn: &mut Conn, arrived: Nanos) {
        if arrived < self.sequenced_until {
            let was_caught_up = conn.last_read == LastRead::Nothing && conn.has_session();
            self.counts.late_arrivals += u64::from(was_caught_up);
        }
        if planted!(self, LaterBytesKeepPlace) && conn.last_read == LastRead::Bytes {
            return;
        }
        let arrived = if planted!(self, OrderOfReadiness) { self.port.cutoff() } else { arrived };
        self.set_arrival(conn, arrived);
    }

    #[inline]
    pub(super) fn set_arrival(&mut self, conn: &mut Conn, arrived: Nanos) {
        self.reads += 1;
        conn.arrival = Arrival { time: arrived.max(conn.arrival.time), read: self.reads };
    }
}
