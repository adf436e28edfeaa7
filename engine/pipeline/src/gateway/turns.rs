//! Serves the connections in turns, and reads them.
//!
//! A connection is *busy* if its last turn ended with input left. The others are served first, in
//! the order in which their input arrived, but with short turns. Busy ones share the rest.
//!
//! Invariants: a connection that is passed over keeps its place; bytes that were read are kept
//! until their frames are handled.
//! Limits: [`TURNS_PER_CYCLE`], [`READ_BYTES_MAX`]. At most [`LONG_READS_MAX`] connections keep a
//! large buffer of unhandled input; while that many do, the others read at most [`HELD_BYTES`].
//! Not here: the length of a turn (share.rs); what a frame means.

use super::{Conn, Gateway, HELD_BYTES};
use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{Ingress, Received};
use gavel_types::limits::GATEWAY_ROOM_MIN;
use gavel_types::{DisconnectCause, Nanos, TerminationCode};
use gavel_wire::acceptor::Close;

/// Most turns that one duty cycle gives to busy connections, and to the others.
pub const TURNS_PER_CYCLE: usize = 16;
/// Most bytes of one read.
pub const READ_BYTES_MAX: usize = 64 << 10;
/// Most connections that keep more than [`HELD_BYTES`] of input.
pub(super) const LONG_READS_MAX: usize = 16;
/// Most slots that one frame takes in a ring.
const SLOTS_PER_FRAME: usize = 2;

/// The result of serving a connection once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    /// There may be more to do at once.
    Again,
    /// The turn was too short for the connection's input.
    Busy,
    /// The connection leaves the queue until something new happens to it, such as more input.
    Rest,
    /// Skipped, because the rings are too full or this duty cycle may take no more input.
    PassedOver,
}

/// A buffer for one read. The bytes `from..to` are not handled yet.
#[derive(Debug)]
pub(super) struct Input {
    pub(super) bytes: Box<[u8]>,
    from: usize,
    to: usize,
}

impl Input {
    /// Makes the read buffers: [`LONG_READS_MAX`] that connections may keep, and one to spare.
    pub(super) fn pool() -> Vec<Self> {
        let new = |_| Self { bytes: vec![0xA5; READ_BYTES_MAX].into(), from: 0, to: 0 };
        (0..=LONG_READS_MAX).map(new).collect()
    }

    fn rest(&self) -> &[u8] {
        &self.bytes[self.from..self.to]
    }
}

impl<P: Ingress> Gateway<P> {
    /// Serves the queued connections. Returns the number of frames handled.
    pub(super) fn take_turns(&mut self, now: Nanos) -> usize {
        self.is_passing_over = false;
        if self.ready.iter().all(|queue| queue.is_empty()) {
            return 0;
        }
        self.share.begin_cycle(self.place.is_leading(), now);
        let mut moved = 0;
        self.serve(false, now, &mut moved);
        self.share.reserve_for_busy();
        self.serve(true, now, &mut moved);
        self.share.end_cycle(self.counts.commands);
        moved
    }

    /// Gives turns to the busy connections, or to the others. Adds the frames handled to `moved`.
    fn serve(&mut self, is_busy: bool, now: Nanos, moved: &mut usize) {
        let (queue, mut place) = (usize::from(is_busy), 0);
        for _ in 0..TURNS_PER_CYCLE.min(self.ready[queue].len()) {
            let at = self.ready[queue][place];
            let mut conn = self.conns[at as usize].take().expect("a queued connection is open");
            let turn = self.turn(&mut conn, is_busy, now, moved);
            conn.is_queued = turn != Turn::Rest;
            if turn == Turn::PassedOver {
                conn.acceptor.on_not_read(now);
                (place, self.is_passing_over) = (place + 1, true);
            } else {
                self.ready[queue].remove(place);
                if conn.is_queued {
                    self.ready[usize::from(turn == Turn::Busy)].push_back(at);
                }
            }
            self.conns[at as usize] = Some(conn);
        }
    }

    pub(super) fn room(&self) -> usize {
        self.links.commands.free().min(self.links.requests.free())
    }

    fn turn(&mut self, conn: &mut Conn, is_busy: bool, now: Nanos, moved: &mut usize) -> Turn {
        if conn.gone.is_some() {
            self.inputs.extend(conn.unhandled.take());
        }
        if conn.is_told && !conn.is_dismissed {
            return self.discard(conn);
        }
        let room = self.room();
        if room < GATEWAY_ROOM_MIN {
            return Turn::PassedOver;
        }
        if conn.is_dismissed || (conn.gone.is_some() && !self.place.is_leading()) {
            return self.dismiss(conn, now);
        }
        if let Some(close) = conn.gone {
            return self.tell(conn, close);
        }
        if !self.ask_authenticator(conn) {
            conn.acceptor.on_not_read(now);
            return Turn::Again;
        }
        if conn.is_waiting() {
            return Turn::Rest;
        }
        if self.intake_stopped {
            conn.acceptor.on_not_read(now);
            return Turn::Again;
        }
        if !self.share.begin_turn(is_busy, room / SLOTS_PER_FRAME, now) {
            return Turn::PassedOver;
        }
        let (mut input, commands) = (self.take_input(conn), self.counts.commands);
        let turn = self.read(conn, &mut input, now, moved);
        self.keep_input(conn, input);
        if self.counts.commands > commands {
            self.share.hear(conn.acceptor.conn(), now);
        }
        turn
    }

    /// A buffer with the connection's unhandled bytes.
    fn take_input(&mut self, conn: &mut Conn) -> Input {
        conn.unhandled.take().unwrap_or_else(|| {
            let mut bytes = self.inputs.pop().expect("no connection keeps the last buffer").bytes;
            bytes[..conn.held_used].copy_from_slice(&conn.held[..conn.held_used]);
            Input { bytes, from: 0, to: conn.held_used }
        })
    }

    fn keep_input(&mut self, conn: &mut Conn, input: Input) {
        let rest = if conn.gone.is_none() { input.rest() } else { &[] };
        if rest.len() > HELD_BYTES {
            conn.unhandled = Some(input);
            return;
        }
        conn.held[..rest.len()].copy_from_slice(rest);
        conn.held_used = rest.len();
        self.inputs.push(input);
    }

    /// Handles the frames in `input`, and reads more while the turn lasts.
    fn read(&mut self, conn: &mut Conn, input: &mut Input, now: Nanos, moved: &mut usize) -> Turn {
        let mut may_have_more = true;
        loop {
            input.from += self.frames(conn, now, input.rest(), moved);
            if conn.gone.is_some() || conn.is_waiting() {
                return Turn::Again;
            }
            if self.share.is_turn_over() {
                return Turn::Busy;
            }
            if !may_have_more {
                return Turn::Again;
            }
            // Less than a frame is left. A connection without a session gets no buffer to keep.
            input.bytes.copy_within(input.from..input.to, 0);
            (input.from, input.to) = (0, input.to - input.from);
            let may_keep = conn.acceptor.slot().is_some() && !self.inputs.is_empty();
            let most = if may_keep { READ_BYTES_MAX } else { HELD_BYTES };
            match self.port.recv(conn.acceptor.conn(), &mut input.bytes[input.to..most]) {
                Received::Bytes(bytes) => {
                    self.counts.received_bytes += bytes as u64;
                    input.to += bytes;
                    may_have_more = input.to == most;
                }
                Received::Empty if !conn.is_broken => return Turn::Rest,
                Received::Empty | Received::Closed => {
                    let cause = DisconnectCause::PeerClosed;
                    conn.gone = Some(Close::of(TerminationCode::Finished, cause));
                    return Turn::Again;
                }
            }
        }
    }
}
