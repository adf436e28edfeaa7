//! TCP in this process (smoltcp), over the frames of an AF_XDP device.
//!
//! Inputs -> outputs: frames -> events and bytes of connections; bytes -> frames.
//! Invariants: the cost of a segment does not depend on the number of connections. A connection
//! gets an id only after its handshake.
//! Limits: [`FRAMES_PER_ROUND`], [`HANDSHAKE_NS`], [`LINGER_NS`]. No congestion control: at most
//! one buffer of a connection is in flight.
//! Not here: connections that the kernel accepts on the same port (tcp/).

mod table;
#[cfg(test)]
mod tests;
mod wire;

use crate::xdp::packet::{Packet, Route};
use crate::xdp::{Device, Frame, Link};
use gavel_contract::{IngressEvent, Received, Sent};
use gavel_types::{ConnId, Nanos};
use smoltcp::iface::{Config, Interface, PollResult, SocketSet};
use smoltcp::time::Instant;
use smoltcp::wire::{HardwareAddress, IpCidr};
use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddrV4;
use std::sync::{Arc, Mutex, MutexGuard};
use table::{Phase, Table};
use wire::Wire;

const FRAMES_PER_ROUND: usize = 64;
const HANDSHAKE_NS: u64 = 10_000_000_000;
/// How long a released connection may take to deliver its last bytes.
const LINGER_NS: u64 = 10_000_000_000;
/// Resolution of the timers.
const TICK_NS: u64 = 1_000_000;
/// smoltcp's least retransmission timeout is fixed at 1 s. Its clock runs five times as fast, which
/// gives Linux's 200 ms, and delays an acknowledgement by 2 ms at most.
const NS_PER_STACK_US: u64 = 200;
/// Segments further from the window are dropped: smoltcp can panic on one that is 2^31 away.
const DISTANCE_MAX: u32 = 1 << 30;
/// The segment size that every host accepts (RFC 9293).
const SEGMENT_BYTES_MIN: usize = 536;
const NEVER: Nanos = Nanos(u64::MAX);

/// Memory of a stack's buffers.
#[must_use]
pub fn stack_bytes(connections_max: u32, buffer_bytes: usize) -> u64 {
    (2 * buffer_bytes * (connections_max as usize + table::SPARE)) as u64
}

/// Both halves of the transport run on one thread, so the lock is never contended.
#[derive(Clone)]
pub(super) struct SharedStack(Arc<Mutex<Stack>>);

pub(super) struct Stack {
    device: Device,
    frame: Frame,
    tcp: Tcp,
}

struct Tcp {
    interface: Interface,
    port: u16,
    table: Table,
    /// The next timer of each table entry.
    due: Box<[Nanos]>,
    events: VecDeque<IngressEvent>,
    now: Nanos,
    ticked_at: Nanos,
}

impl SharedStack {
    pub(super) fn new(
        device: Device,
        address: SocketAddrV4,
        connections_max: u32,
        buffer_bytes: usize,
    ) -> Self {
        let tcp = Tcp::new(&mut *device.lock(), address, connections_max, buffer_bytes);
        Self(Arc::new(Mutex::new(Stack { device, frame: Frame::EMPTY, tcp })))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Stack> {
        self.0.lock().expect("a panic ends the process")
    }
}

impl Stack {
    /// Processes frames and fires timers. `admit` returns an id for a new connection, or refuses
    /// it.
    pub(super) fn begin_round(&mut self, now: Nanos, mut admit: impl FnMut() -> Option<ConnId>) {
        let (tcp, queues) = (&mut self.tcp, &mut *self.device.lock());
        tcp.now = now.max(tcp.now);
        for _ in 0..FRAMES_PER_ROUND {
            if !queues.receive_tcp(&mut self.frame) {
                break;
            }
            if let Some(at) = tcp.process(self.frame.bytes(), queues) {
                tcp.announce(at, &mut admit);
                tcp.dispatch(at, queues);
            }
        }
        if tcp.now.since(tcp.ticked_at) >= TICK_NS {
            tcp.ticked_at = tcp.now;
            let mut from = 0;
            while let Some(found) = tcp.due[from..].iter().position(|due| *due <= now) {
                tcp.dispatch(from + found, queues);
                from += found + 1;
            }
        }
        queues.flush();
    }

    pub(super) fn next_event(&mut self) -> Option<IngressEvent> {
        self.tcp.events.pop_front()
    }

    /// This and the following methods return `None` if the connection does not belong to this
    /// stack.
    pub(super) fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Option<Received> {
        let at = self.tcp.table.named(conn)?;
        let entry = &mut self.tcp.table.entries[at];
        Some(match entry.socket().recv_slice(into) {
            Ok(0) => {
                entry.is_announced = false;
                Received::Empty
            }
            Ok(bytes) => {
                // Reading may have opened the TCP receive window, so send any window update.
                self.dispatch(at);
                Received::Bytes(bytes)
            }
            Err(_) => Received::Closed,
        })
    }

    pub(super) fn send(
        &mut self,
        conn: ConnId,
        bytes: &[u8],
        is_late: impl FnOnce() -> bool,
    ) -> Option<Sent> {
        let at = self.tcp.table.named(conn)?;
        if is_late() {
            return Some(Sent::TooLate);
        }
        Some(match self.tcp.table.entries[at].socket().send_slice(bytes) {
            Ok(0) => Sent::Full,
            Ok(bytes) => {
                self.dispatch(at);
                Sent::Bytes(bytes)
            }
            Err(_) => Sent::Closed,
        })
    }

    pub(super) fn finish(&mut self, conn: ConnId) -> Option<()> {
        let at = self.tcp.table.named(conn)?;
        self.tcp.table.entries[at].socket().close();
        self.dispatch(at);
        Some(())
    }

    pub(super) fn release(&mut self, conn: ConnId) -> Option<()> {
        let at = self.tcp.table.named(conn)?;
        self.tcp.close(at);
        self.dispatch(at);
        Some(())
    }

    fn dispatch(&mut self, at: usize) {
        let mut queues = self.device.lock();
        self.tcp.dispatch(at, &mut *queues);
        queues.flush();
    }
}

impl Tcp {
    fn new(
        link: &mut impl Link,
        address: SocketAddrV4,
        connections_max: u32,
        buffer_bytes: usize,
    ) -> Self {
        let mut config = Config::new(HardwareAddress::Ip);
        config.random_seed = RandomState::new().hash_one(address);
        let mut wire = Wire { link, route: Route::default(), received: None };
        let mut interface = Interface::new(config, &mut wire, Instant::ZERO);
        interface.update_ip_addrs(|own| own.extend([IpCidr::new((*address.ip()).into(), 32)]));
        let table = Table::new(connections_max as usize, buffer_bytes);
        let due = vec![NEVER; table.entries.len()].into();
        let events = VecDeque::with_capacity(2 * FRAMES_PER_ROUND);
        let (port, now) = (address.port(), Nanos(0));
        Self { interface, port, table, due, events, now, ticked_at: now }
    }

    fn clock(&self) -> Instant {
        Instant::from_micros((self.now.0 / NS_PER_STACK_US) as i64)
    }

    /// Gives a segment to its connection. One without a connection is answered with a reset.
    fn process(&mut self, frame: &[u8], link: &mut impl Link) -> Option<usize> {
        let packet = Packet::parse(frame)?;
        let segment = packet.tcp()?;
        let client = SocketAddrV4::new(packet.ip.src_addr(), segment.src_port());
        let mut at = self.table.of_client(client);
        let opens = segment.syn() && !segment.ack();
        if let Some(old) = at.take_if(|at| opens && self.table.entries[*at].is_spent()) {
            self.table.remove(old);
        }
        if at.is_none() && opens {
            let new = self.table.insert(client, packet.route, Nanos(self.now.0 + HANDSHAKE_NS));
            self.table.entries[new].socket().listen(self.port).expect("a free socket is closed");
            self.table.entries[new].expected = segment.seq_number();
            at = Some(new);
        }
        let mut wire = Wire { link, route: packet.route, received: Some(packet.ip.into_inner()) };
        let (clock, mut none) = (self.clock(), SocketSet::new(Vec::new()));
        let Some(entry) = at.map(|at| &mut self.table.entries[at]) else {
            self.interface.poll_ingress_single(clock, &mut wire, &mut none);
            return None;
        };
        if segment.seq_number().0.wrapping_sub(entry.expected.0).unsigned_abs() > DISTANCE_MAX {
            return None;
        }
        let unread = entry.socket().recv_queue();
        self.interface.poll_ingress_single(clock, &mut wire, &mut entry.set);
        if let Some(bytes @ 1..) = entry.socket().recv_queue().checked_sub(unread) {
            entry.expected += bytes;
            // Take the return route from this packet, in case the router changed. Only in-sequence
            // data may change it.
            entry.route = packet.route;
        }
        at
    }

    fn announce(&mut self, at: usize, admit: impl FnOnce() -> Option<ConnId>) {
        let entry = &mut self.table.entries[at];
        if matches!(entry.phase, Phase::Handshake { .. }) && entry.socket().may_send() {
            let Some(conn) = admit() else { return self.close(at) };
            self.table.open(at, conn);
            self.events.push_back(IngressEvent::Opened(conn));
        }
        let entry = &mut self.table.entries[at];
        if let Phase::Open(conn) = entry.phase
            && (entry.socket().can_recv() || !entry.socket().may_recv())
            && !std::mem::replace(&mut entry.is_announced, true)
        {
            self.events.push_back(IngressEvent::Readable(conn));
        }
    }

    fn close(&mut self, at: usize) {
        let entry = &mut self.table.entries[at];
        entry.socket().close();
        entry.phase = Phase::Closing { until: Nanos(self.now.0 + LINGER_NS) };
    }

    /// Sends what a connection has to send, sets its timer, and frees it at its end.
    fn dispatch(&mut self, at: usize, link: &mut impl Link) {
        let (clock, entry) = (self.clock(), &mut self.table.entries[at]);
        let until = match entry.phase {
            Phase::Free | Phase::Open(_) => NEVER,
            Phase::Handshake { until } => until,
            Phase::Closing { until } => {
                while let Ok(1..) = entry.socket().recv(|unread| (unread.len(), unread.len())) {}
                until
            }
        };
        if until <= self.now {
            entry.socket().abort();
        }
        let mut wire = Wire { link, route: entry.route, received: None };
        // Bounded: smoltcp can repeat a window probe without end. The next tick sends what is left.
        for _ in 0..2 + entry.socket().send_queue() / SEGMENT_BYTES_MIN {
            // Check for a free transmit frame first, or smoltcp would drop a fast retransmission.
            if !wire.link.can_transmit()
                || self.interface.poll_egress(clock, &mut wire, &mut entry.set) == PollResult::None
            {
                break;
            }
        }
        if entry.socket().is_active() {
            let timer = self.interface.poll_at(clock, &entry.set);
            let timer = timer.map(|timer| Nanos(timer.total_micros() as u64 * NS_PER_STACK_US));
            self.due[at] = until.min(timer.unwrap_or(NEVER));
            return;
        }
        self.due[at] = NEVER;
        if until == NEVER { self.table.forget_client(at) } else { self.table.remove(at) }
    }
}
