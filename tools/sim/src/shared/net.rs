//! An in-memory TCP-like transport between clients and one node.
//!
//! Inputs -> outputs: bytes in, the same bytes out, in pieces of any size.
//! Invariants: a connection keeps its bytes in order; a crash or a cut may lose any suffix of those
//! in flight. Each node process numbers its connections from generation 1, so ids recur.
//! Each packet to the node has a time of its own. A round names packets in any order, and may leave
//! out the newest, as if they had come just after the poll.
//! Limits: [`NetLimits`].
//! Not here: delays, since the scheduler decides when bytes move; the node's ports (ports.rs).

use crate::shared::check::{Captured, Tap};
use gavel_contract::{IngressEvent, Received, Sent};
use gavel_types::{ConnId, Nanos, Random};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::Read;
use std::rc::Rc;

/// Sizes of a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NetLimits {
    /// Most connections at one time.
    pub connections: usize,
    /// Bytes that a direction of a connection holds before its writer finds it full.
    pub socket_bytes: usize,
}

#[derive(Debug, Default)]
struct Pipe {
    bytes: VecDeque<u8>,
    is_finished: bool,
}

impl Pipe {
    /// Ends the pipe, and loses a random suffix of the bytes in flight.
    fn lose(&mut self, random: &mut Random) {
        let keep = random.index(self.bytes.len() + 1);
        self.bytes.truncate(keep);
        self.is_finished = true;
    }

    fn take(&mut self, into: &mut [u8]) {
        self.bytes.read_exact(into).expect("no more is taken than the pipe holds");
    }
}

#[derive(Debug, Default)]
struct Connection {
    to_node: Pipe,
    /// For each packet in `to_node`: how many of its bytes are unread, and its arrival.
    packets: VecDeque<(usize, Nanos)>,
    tap: Tap,
    to_client: Pipe,
    /// Identifies the client's socket.
    serial: u64,
    /// Identifies the connection within the node's current process.
    generation: u32,
    /// The client's end is closed or cut: the node's bytes go nowhere.
    is_cut: bool,
    /// True if the node has released the connection, or its process is dead.
    is_free: bool,
}

#[derive(Debug)]
struct State {
    limits: NetLimits,
    connections: Vec<Connection>,
    /// The events that no round has taken, each with its time.
    events: VecDeque<(IngressEvent, Nanos)>,
    /// The remaining events of the present round, last first.
    round: Option<Vec<IngressEvent>>,
    cutoff: Nanos,
    /// The time of the last event, and what that was at the start of the last round.
    time: Nanos,
    polled_at: Nanos,
    captured: Vec<Captured>,
    random: Random,
    serials: u64,
    is_listening: bool,
}

/// The network between clients and one node. Clones are the same network.
#[derive(Clone, Debug)]
pub struct Net(Rc<RefCell<State>>);

/// A client's end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Socket {
    slot: usize,
    serial: u64,
}

fn slot(conn: ConnId) -> usize {
    conn.0 as u32 as usize
}

impl State {
    fn of_client(&mut self, socket: Socket) -> Option<&mut Connection> {
        let connection = &mut self.connections[socket.slot];
        (connection.serial == socket.serial).then_some(connection)
    }

    /// The connection, unless it was released or its slot reused.
    fn of_node(&mut self, conn: ConnId) -> Option<&mut Connection> {
        let connection = &mut self.connections[slot(conn)];
        let same = u64::from(connection.generation) == conn.0 >> 32;
        (same && !connection.is_free).then_some(connection)
    }

    fn readable(&mut self, slot: usize) {
        let connection = &self.connections[slot];
        if !connection.is_free {
            self.raise(IngressEvent::Readable(name(slot, connection.generation)));
        }
    }

    fn raise(&mut self, event: IngressEvent) {
        self.time.0 += 1;
        self.events.push_back((event, self.time));
    }

    /// Chooses the cut-off of a new round, and returns the events up to it, last first.
    fn begin_round(&mut self) -> Vec<IngressEvent> {
        let mut count = self.events.len();
        if count > 1 && self.random.one_in(2) {
            let overdue = self.events.partition_point(|(_, time)| *time <= self.polled_at);
            count = overdue.max(1 + self.random.index(count));
        }
        self.polled_at = self.time;
        self.cutoff = self.events.get(count).map_or(self.time, |(_, time)| Nanos(time.0 - 1));
        let mut events: Vec<_> = self.events.drain(..count).map(|(event, _)| event).collect();
        events.sort_by_cached_key(|it| (matches!(it, IngressEvent::Opened(_)), self.random.word()));
        events
    }
}

fn name(slot: usize, generation: u32) -> ConnId {
    ConnId(u64::from(generation) << 32 | slot as u64)
}

impl Net {
    /// A network without a listener.
    #[must_use]
    pub fn new(limits: NetLimits, random: Random) -> Self {
        let connection = |_| Connection { is_cut: true, is_free: true, ..Connection::default() };
        Self(Rc::new(RefCell::new(State {
            limits,
            connections: (0..limits.connections).map(connection).collect(),
            events: VecDeque::new(),
            round: None,
            cutoff: Nanos(0),
            time: Nanos(0),
            polled_at: Nanos(0),
            captured: Vec::new(),
            random,
            serials: 0,
            is_listening: false,
        })))
    }

    /// A new process listens.
    pub fn listen(&self) {
        let mut state = self.0.borrow_mut();
        state.is_listening = true;
        for connection in &mut state.connections {
            assert!(connection.is_free, "one process at a time listens");
            connection.generation = 0;
        }
    }

    /// The node's process ends: nothing listens, every connection is cut.
    pub fn crash(&self) {
        let state = &mut *self.0.borrow_mut();
        state.is_listening = false;
        state.events.clear();
        state.round = None;
        for connection in state.connections.iter_mut().filter(|connection| !connection.is_free) {
            connection.to_client.lose(&mut state.random);
            connection.to_node.bytes.clear();
            connection.is_cut = true;
            connection.is_free = true;
        }
    }

    /// Connects a client. None if there is no listener or no room.
    #[must_use]
    pub fn connect(&self) -> Option<Socket> {
        let state = &mut *self.0.borrow_mut();
        if !state.is_listening {
            return None;
        }
        let slot = state.connections.iter().position(|connection| connection.is_free)?;
        state.serials += 1;
        let connection = &mut state.connections[slot];
        let generation = connection.generation + 1;
        *connection = Connection { serial: state.serials, generation, ..Connection::default() };
        let conn = name(slot, connection.generation);
        state.raise(IngressEvent::Opened(conn));
        Some(Socket { slot, serial: state.serials })
    }

    /// Sends a client's bytes; returns how many were taken. None if the connection is gone.
    pub fn client_send(&self, socket: Socket, bytes: &[u8], now: Nanos) -> Option<usize> {
        let taken = self.client_send_untapped(socket, bytes, now)?;
        self.tap(socket, &bytes[..taken]);
        Some(taken)
    }

    /// Shows the connection's tap the session's bytes that the last packet has brought.
    pub fn tap(&self, socket: Socket, bytes: &[u8]) {
        let state = &mut *self.0.borrow_mut();
        state.connections[socket.slot].tap.on_bytes(bytes, state.time, &mut state.captured);
    }

    /// As [`Net::client_send`], for bytes that a tap cannot read.
    pub fn client_send_untapped(&self, socket: Socket, bytes: &[u8], now: Nanos) -> Option<usize> {
        let state = &mut *self.0.borrow_mut();
        let limit = state.limits.socket_bytes;
        let in_pieces = state.random.one_in(8);
        let share = state.random.word();
        let connection = state.of_client(socket).filter(|connection| !connection.is_cut)?;
        let room = limit - connection.to_node.bytes.len();
        let most = bytes.len().min(room);
        let taken = if in_pieces { (share % (most as u64 + 1)) as usize } else { most };
        connection.to_node.bytes.extend(&bytes[..taken]);
        if taken > 0 {
            state.time = state.time.max(now);
            state.readable(socket.slot);
            state.connections[socket.slot].packets.push_back((taken, state.time));
        }
        Some(taken)
    }

    /// Takes bytes that came for a client. None if the connection is gone and nothing is left.
    pub fn client_recv(&self, socket: Socket, into: &mut [u8]) -> Option<usize> {
        let state = &mut *self.0.borrow_mut();
        let in_pieces = state.random.one_in(4);
        let share = state.random.word();
        let pipe = &mut state.of_client(socket)?.to_client;
        let most = into.len().min(pipe.bytes.len());
        let taken = if in_pieces { (share % (most as u64 + 1)) as usize } else { most };
        pipe.take(&mut into[..taken]);
        let over = pipe.is_finished && pipe.bytes.is_empty();
        if taken == 0 && over { None } else { Some(taken) }
    }

    /// The client closes, or dies, or the network cuts the connection.
    pub fn client_close(&self, socket: Socket) {
        let state = &mut *self.0.borrow_mut();
        let mut random = state.random.split();
        if let Some(connection) = state.of_client(socket)
            && !connection.is_cut
        {
            connection.to_node.lose(&mut random);
            connection.to_client.lose(&mut random);
            connection.is_cut = true;
            state.readable(socket.slot);
        }
    }

    /// True if the client has unread bytes, or its connection has ended.
    #[must_use]
    pub fn has_news(&self, socket: Socket) -> bool {
        let mut state = self.0.borrow_mut();
        state
            .of_client(socket)
            .is_none_or(|c| !c.to_client.bytes.is_empty() || c.to_client.is_finished)
    }

    /// The node's next event.
    #[must_use]
    pub fn poll(&self) -> Option<IngressEvent> {
        let state = &mut *self.0.borrow_mut();
        let mut round = state.round.take().unwrap_or_else(|| state.begin_round());
        let event = round.pop()?;
        state.round = Some(round);
        Some(event)
    }

    /// True if a poll would name an event.
    #[must_use]
    pub fn has_events(&self) -> bool {
        let state = self.0.borrow();
        !state.events.is_empty() || state.round.is_some()
    }

    /// The time up to which the last round has named all events.
    #[must_use]
    pub fn cutoff(&self) -> Nanos {
        self.0.borrow().cutoff
    }

    /// The time of the last event.
    #[must_use]
    pub fn time(&self) -> Nanos {
        self.0.borrow().time
    }

    /// The orders, cancels and replaces that have reached the node's host.
    #[must_use]
    pub fn captured(&self) -> Vec<Captured> {
        self.0.borrow().captured.clone()
    }

    /// Reads bytes for the node.
    pub fn recv(&self, conn: ConnId, into: &mut [u8]) -> Received {
        let state = &mut *self.0.borrow_mut();
        let share = state.random.word();
        let Some(connection) = state.of_node(conn) else { return Received::Closed };
        let pipe = &mut connection.to_node;
        let most = into.len().min(pipe.bytes.len());
        if most == 0 {
            connection.tap.on_empty();
            return if pipe.is_finished { Received::Closed } else { Received::Empty };
        }
        let (unread, arrived) = connection.packets.pop_front().expect("bytes come in packets");
        let most = most.min(unread);
        // Three reads in four return all that is left of a packet.
        let taken = if share.is_multiple_of(4) { 1 + (share >> 2) as usize % most } else { most };
        pipe.take(&mut into[..taken]);
        if taken < unread {
            connection.packets.push_front((unread - taken, arrived));
        }
        Received::Bytes(taken, arrived)
    }

    /// Releases the node's end of a connection.
    ///
    /// # Panics
    /// If it was already released.
    pub fn release(&self, conn: ConnId) {
        let state = &mut *self.0.borrow_mut();
        let connection = state.of_node(conn).expect("a connection is released once");
        connection.is_free = true;
        connection.is_cut = true;
        connection.to_client.is_finished = true;
    }

    /// True if the node has released the connection.
    #[must_use]
    pub fn is_released(&self, conn: ConnId) -> bool {
        self.0.borrow_mut().of_node(conn).is_none()
    }

    /// Writes bytes for the node.
    ///
    /// # Panics
    /// If the node has released the connection.
    pub fn send(&self, conn: ConnId, bytes: &[u8]) -> Sent {
        let state = &mut *self.0.borrow_mut();
        let limit = state.limits.socket_bytes;
        let share = state.random.word();
        let connection = state.of_node(conn).expect("nothing is sent on a released connection");
        if connection.is_cut || connection.to_client.is_finished {
            return Sent::Closed;
        }
        let most = bytes.len().min(limit - connection.to_client.bytes.len());
        if most == 0 {
            return Sent::Full;
        }
        let taken = if share.is_multiple_of(4) { 1 + (share >> 2) as usize % most } else { most };
        connection.to_client.bytes.extend(&bytes[..taken]);
        Sent::Bytes(taken)
    }

    /// Shuts down the node's sending direction.
    pub fn finish(&self, conn: ConnId) {
        if let Some(connection) = self.0.borrow_mut().of_node(conn) {
            connection.to_client.is_finished = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn net() -> Net {
        let net = Net::new(NetLimits { connections: 1, socket_bytes: 64 }, Random::new(3));
        net.listen();
        net
    }

    fn opened(net: &Net) -> ConnId {
        match net.poll() {
            Some(IngressEvent::Opened(conn)) => conn,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn bytes_keep_their_order_in_pieces_of_any_size() {
        let net = net();
        let socket = net.connect().unwrap();
        let conn = opened(&net);
        let mut sent = 0_usize;
        let mut got = Vec::new();
        while got.len() < 1_000 {
            let bytes: Vec<u8> = (sent..sent + 40).map(|n| n as u8).collect();
            sent += net.client_send(socket, &bytes, Nanos(0)).unwrap();
            let mut into = [0; 50];
            if let Received::Bytes(bytes, _) = net.recv(conn, &mut into) {
                got.extend_from_slice(&into[..bytes]);
            }
        }
        assert!(got.iter().enumerate().all(|(n, byte)| *byte == n as u8));
    }

    #[test]
    fn a_crash_frees_every_connection_and_ids_recur() {
        let net = net();
        let old = net.connect().unwrap();
        let first = opened(&net);
        assert!(net.connect().is_none(), "there is room for one");
        net.crash();
        assert!(net.connect().is_none(), "nobody listens");
        net.listen();
        let new = net.connect().unwrap();
        assert_eq!(opened(&net), first);
        assert_eq!(net.client_send(old, &[1], Nanos(0)), None);
        assert!(net.client_send(new, &[1], Nanos(0)).is_some());
    }

    #[test]
    fn a_released_connection_ends_for_the_client_once_it_has_read_all() {
        let net = net();
        let socket = net.connect().unwrap();
        let conn = opened(&net);
        let Sent::Bytes(sent) = net.send(conn, &[7; 8]) else { panic!("there is room") };
        net.release(conn);
        let mut got = 0;
        let mut into = [0; 64];
        while let Some(bytes) = net.client_recv(socket, &mut into) {
            got += bytes;
        }
        assert_eq!(got, sent);
    }
}
