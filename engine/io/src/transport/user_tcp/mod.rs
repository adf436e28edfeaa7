//! TCP in this process (smoltcp), over the frames of an AF_XDP device.
//!
//! Inputs -> outputs: frames -> events and bytes of connections; bytes -> frames.
//! Invariants: the cost of a segment does not depend on the number of connections. A connection
//! gets an id only after its handshake. If the device loses its sockets, all connections are reset.
//! Limits: [`FRAMES_PER_ROUND`], [`HANDSHAKE_NS`], [`LINGER_NS`]. The congestion control is Reno,
//! and at most one buffer of a connection is in flight.
//! Not here: connections that the kernel accepts on the same port (tcp/).

mod connections;
mod loss_detection;
#[cfg(test)]
mod lossy_link_tests;
mod receive_times;
mod smoltcp_device;
#[cfg(test)]
mod tests;
mod timers;

use crate::xdp::packet_headers::{MERGED_BYTES_MAX, Packet, Route};
use crate::xdp::{ClientState, Device, Link, frame_buffer};
use connections::{Phase, Table};
use gavel_contract::{AT_ONCE, IngressEvent, NEVER, Received, Sent};
use gavel_types::{ConnId, Nanos};
use loss_detection::LossDetection;
use smoltcp::iface::{Config, Interface, PollResult, SocketSet};
use smoltcp::socket::tcp::{CongestionControl, State};
use smoltcp::time::Instant;
use smoltcp::wire::{HardwareAddress, IpCidr};
use smoltcp_device::{Acknowledgement, Wire};
use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex, MutexGuard};
use timers::Timers;

const FRAMES_PER_ROUND: usize = 64;
const HANDSHAKE_NS: u64 = 10_000_000_000;
/// How long a released connection may take to deliver its last bytes.
const LINGER_NS: u64 = 10_000_000_000;
/// Resolution of the timers.
const TICK_NS: u64 = 100_000;
/// smoltcp's least retransmission timeout is fixed at 1 s. Its clock runs five times as fast, which
/// gives Linux's 200 ms, and delays an acknowledgement by 2 ms at most.
const NS_PER_STACK_US: u64 = 200;
/// smoltcp's delay of an acknowledgement, by that clock.
const ACK_DELAY_NS: u64 = 10_000 * NS_PER_STACK_US;
/// Segments further from the window are dropped: smoltcp can panic on one that is 2^31 away.
const DISTANCE_MAX: u32 = 1 << 30;
/// The segment size that every host accepts (RFC 9293).
const SEGMENT_BYTES_MIN: usize = 536;

/// Memory of a stack's buffers.
#[must_use]
pub fn stack_bytes(connections_max: u32, buffer_bytes: usize) -> u64 {
    ((2 * buffer_bytes + receive_times::MEMORY_BYTES)
        * (connections_max as usize + connections::SPARE)) as u64
}

/// Both halves of the transport run on one thread, so the lock is never contended.
#[derive(Clone)]
pub(super) struct SharedStack(Arc<Mutex<Stack>>);

pub(super) struct Stack {
    device: Device,
    frame: Vec<u8>,
    /// How often the device had lost its AF_XDP traffic to the kernel, as of the last poll.
    withdrawals: u64,
    tcp: Tcp,
}

struct Tcp {
    interface: Interface,
    /// The MTU that `interface` was made with.
    mtu: usize,
    address: SocketAddrV4,
    table: Table,
    timers: Timers,
    events: VecDeque<IngressEvent>,
    now: Nanos,
    ticked_at: Nanos,
    /// False while the device's sockets are about to close.
    accepts: bool,
}

impl SharedStack {
    pub(super) fn new(
        device: Device,
        address: SocketAddrV4,
        connections_max: u32,
        buffer_bytes: usize,
    ) -> Self {
        let tcp = Tcp::new(&mut *device.lock(), address, connections_max, buffer_bytes);
        let frame = frame_buffer(MERGED_BYTES_MAX);
        Self(Arc::new(Mutex::new(Stack { device, frame, withdrawals: 0, tcp })))
    }

    /// Polls the card, and returns when the next round has something to do.
    #[inline(never)]
    pub(super) fn due_at(&self) -> Nanos {
        let Stack { device, tcp, .. } = &*self.lock();
        let has_frames = || {
            let queues = &mut *device.lock();
            queues.has_tcp_frames() || queues.has_unsent()
        };
        let meter = device.meter();
        if has_frames()
            || device.busy_poll() && has_frames()
            || meter.withdrawals.get() != meter.withdrawals_answered.get()
        {
            return AT_ONCE;
        }
        tcp.timers.earliest().max(Nanos(tcp.ticked_at.0 + TICK_NS))
    }

    #[inline]
    pub(super) fn lock(&self) -> MutexGuard<'_, Stack> {
        self.0.lock().expect("a panic ends the process")
    }
}

impl Stack {
    /// Processes frames and fires timers. `admit` returns an id for a new connection, or refuses
    /// it. Returns the time of arrival up to which all frames have been taken.
    pub(super) fn begin_round(
        &mut self,
        now: Nanos,
        mut admit: impl FnMut() -> Option<ConnId>,
    ) -> Nanos {
        let tcp = &mut self.tcp;
        let queues = &mut *self.device.lock();
        let meter = self.device.meter();
        tcp.now = now.max(tcp.now);
        let withdrawals = meter.withdrawals.get();
        tcp.accepts = meter.is_withdrawn.get() == 0;
        if std::mem::replace(&mut self.withdrawals, withdrawals) != withdrawals {
            tcp.reset_all(queues);
        }
        if tcp.mtu != queues.mtu() {
            tcp.mtu = queues.mtu();
            tcp.interface = interface(queues, tcp.address);
        }
        let mut taken_until = NEVER;
        for _ in 0..FRAMES_PER_ROUND {
            let Some(arrived) = queues.receive_tcp(&mut self.frame) else {
                taken_until = NEVER;
                break;
            };
            taken_until = arrived;
            if let Some(at) = tcp.process(&self.frame, arrived, queues) {
                tcp.announce(at, &mut admit);
                tcp.answer(at, queues);
            }
        }
        if tcp.now >= tcp.timers.earliest() && tcp.now.since(tcp.ticked_at) >= TICK_NS {
            tcp.ticked_at = tcp.now;
            let mut from = 0;
            while let Some(at) = tcp.timers.next_due(from, now) {
                tcp.dispatch(at, queues);
                from = at + 1;
            }
            tcp.timers.find_earliest();
        }
        queues.flush();
        if meter.withdrawals_answered.get() != withdrawals && queues.has_sent_all() {
            meter.withdrawals_answered.set(withdrawals);
        }
        taken_until
    }

    #[inline]
    pub(super) fn next_event(&mut self) -> Option<IngressEvent> {
        let event = self.tcp.events.pop_front()?;
        self.device.meter().connections.add(u64::from(matches!(event, IngressEvent::Opened(_))));
        Some(event)
    }

    /// The number of connections from other hosts that the kernel serves, for the metrics.
    pub(super) fn set_kernel_connections(&self, count: u64) {
        self.device.meter().kernel_connections.set(count);
    }

    /// This and the following methods return `None` if the connection does not belong to this
    /// stack.
    pub(super) fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Option<Received> {
        let at = self.tcp.table.named(conn)?;
        let entry = &mut self.tcp.table.entries[at];
        let (most, arrived) = entry.arrivals.take(into.len()).unwrap_or_default();
        let socket = entry.socket();
        let is_empty = most == 0 && socket.may_recv();
        let read = if is_empty { Ok(0) } else { socket.recv_slice(&mut into[..most]) };
        Some(match read {
            Ok(0) => {
                entry.is_announced = false;
                Received::Empty
            }
            Ok(bytes) => {
                // Reading may have opened the TCP receive window, so send any window update.
                if !entry.delays_ack {
                    self.dispatch(at);
                }
                self.device.meter().received_bytes.add(bytes as u64);
                Received::Bytes(bytes, arrived)
            }
            Err(_) => Received::Closed,
        })
    }

    pub(super) fn address_of(&self, conn: ConnId) -> Option<Ipv4Addr> {
        Some(*self.tcp.table.entries[self.tcp.table.named(conn)?].client?.ip())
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
        if self.tcp.table.entries[at].is_finished {
            return Some(Sent::Closed);
        }
        Some(match self.tcp.table.entries[at].socket().send_slice(bytes) {
            Ok(0) => Sent::Full,
            Ok(bytes) => {
                self.tcp.dispatch(at, &mut *self.device.lock());
                self.device.meter().sent_bytes.add(bytes as u64);
                Sent::Bytes(bytes)
            }
            Err(_) => Sent::Closed,
        })
    }

    /// Transmits the segments that [`Stack::send`] has queued. One system call serves many.
    pub(super) fn flush(&mut self) {
        self.device.lock().flush();
    }

    pub(super) fn finish(&mut self, conn: ConnId) -> Option<()> {
        let at = self.tcp.table.named(conn)?;
        self.tcp.table.entries[at].is_finished = true;
        self.dispatch(at);
        Some(())
    }

    pub(super) fn release(&mut self, conn: ConnId) -> Option<()> {
        let at = self.tcp.table.named(conn)?;
        let connections = &self.device.meter().connections;
        connections.set(connections.get() - 1);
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

/// smoltcp's IP layer for the link's present MTU. It holds no state of any connection, and making
/// one allocates nothing.
fn interface(link: &mut impl Link, address: SocketAddrV4) -> Interface {
    let mut config = Config::new(HardwareAddress::Ip);
    config.random_seed = RandomState::new().hash_one(address);
    let sent = &mut Acknowledgement::default();
    let mut wire = Wire { link, route: Route::default(), received: None, sent };
    let mut interface = Interface::new(config, &mut wire, Instant::ZERO);
    interface.update_ip_addrs(|own| own.extend([IpCidr::new((*address.ip()).into(), 32)]));
    interface
}

impl Tcp {
    fn new(
        link: &mut impl Link,
        address: SocketAddrV4,
        connections_max: u32,
        buffer_bytes: usize,
    ) -> Self {
        let mtu = link.mtu();
        let interface = interface(link, address);
        let table = Table::new(connections_max as usize, buffer_bytes);
        let timers = Timers::new(table.entries.len());
        let events = VecDeque::with_capacity(2 * FRAMES_PER_ROUND + connections_max as usize);
        Self {
            interface,
            mtu,
            address,
            table,
            timers,
            events,
            now: Nanos(0),
            ticked_at: Nanos(0),
            accepts: true,
        }
    }

    /// Resets every connection, so that its client and the gateway learn of the end at once.
    #[cold]
    fn reset_all(&mut self, link: &mut impl Link) {
        for at in 0..self.table.entries.len() {
            if self.table.entries[at].phase != Phase::Free {
                self.table.entries[at].socket().abort();
                self.announce(at, || None);
                self.dispatch(at, link);
            }
        }
    }

    fn clock(&self) -> Instant {
        Instant::from_micros((self.now.0 / NS_PER_STACK_US) as i64)
    }

    /// Gives a segment to its connection. One without a connection is answered with a reset.
    fn process(&mut self, frame: &[u8], arrived: Nanos, link: &mut impl Link) -> Option<usize> {
        let packet = Packet::parse(frame)?;
        let segment = packet.tcp()?;
        let client = SocketAddrV4::new(packet.ip.src_addr(), segment.src_port());
        let mut at = self.table.of_client(client);
        let opens = segment.syn() && !segment.ack();
        let yields = |at: &mut usize| self.table.entries[*at].yields_to(segment.seq_number());
        if opens && let Some(old) = at.take_if(yields) {
            self.table.remove(old);
        }
        if let Some(entry) = at.filter(|_| opens).map(|at| &self.table.entries[at]) {
            // RFC 5961 4.2: acknowledge, which smoltcp omits. A client that has lost the connection
            // answers with a reset, and its next SYN finds the port free.
            if !matches!(entry.phase, Phase::Handshake { .. }) {
                entry.sent.send(link, packet.route, (self.address, client), 0);
            }
            return None;
        }
        if at.is_none() && opens && self.accepts {
            let new = self.table.insert(client, packet.route, Nanos(self.now.0 + HANDSHAKE_NS));
            let socket = self.table.entries[new].socket();
            socket.listen(self.address.port()).expect("a free socket is closed");
            // The window of the socket's previous connection would stay otherwise.
            socket.set_congestion_control(CongestionControl::Reno);
            self.table.entries[new].expected = segment.seq_number();
            at = Some(new);
        }
        let clock = self.clock();
        let route = packet.route;
        let received = Some(packet.ip.into_inner());
        let Some(entry) = at.map(|at| &mut self.table.entries[at]) else {
            let mut wire = Wire { link, route, received, sent: &mut Acknowledgement::default() };
            self.interface.poll_ingress_single(clock, &mut wire, &mut SocketSet::new(Vec::new()));
            return None;
        };
        if segment.seq_number().0.wrapping_sub(entry.expected.0).unsigned_abs() > DISTANCE_MAX {
            return None;
        }
        if let Phase::Handshake { until } = entry.phase {
            let round_trip_ns = self.now.since(Nanos(until.0 - HANDSHAKE_NS));
            entry.losses = LossDetection::new(entry.sent.seq, round_trip_ns);
        }
        let unread = entry.socket().recv_queue();
        let unacknowledged = entry.socket().send_queue();
        if !entry.losses.only_names_duplicate(&segment) {
            let mut wire = Wire { link, route, received, sent: &mut entry.sent };
            self.interface.poll_ingress_single(clock, &mut wire, &mut entry.set);
        }
        entry.delays_ack = false;
        if let Some(bytes @ 1..) = entry.socket().recv_queue().checked_sub(unread) {
            entry.expected += bytes;
            let little = SEGMENT_BYTES_MIN.min(entry.socket().recv_capacity() / 2);
            entry.delays_ack = unread == 0
                && entry.expected + 1 < entry.sent.ack + little
                && matches!(entry.phase, Phase::Open(_))
                && !entry.is_finished
                && entry.socket().state() == State::Established
                && entry.socket().send_queue() == 0;
            entry.arrivals.push(bytes, arrived);
            // Take the return route from this packet, in case the router changed. Only in-sequence
            // data may change it.
            entry.route = route;
        }
        let left = entry.socket().send_queue();
        if entry.losses.on_receive(&segment, unacknowledged.saturating_sub(left)) && left > 0 {
            self.resend(at?, client, link);
        }
        at
    }

    /// Makes smoltcp resend the first bytes that are not acknowledged, and halve its window. It has
    /// no call for that, so it is handed the three duplicate acknowledgements that it waits for.
    #[cold]
    fn resend(&mut self, at: usize, client: SocketAddrV4, link: &mut impl Link) {
        let clock = self.clock();
        let entry = &mut self.table.entries[at];
        let socket = entry.socket();
        let has_fin = !matches!(socket.state(), State::Established | State::FinWait1);
        let seq = entry.expected + 1 + usize::from(has_fin);
        let ack = entry.losses.acknowledged;
        let window = entry.losses.window;
        // Changing the window and back starts smoltcp's count of duplicates anew.
        let other = if window == 1 { 2 } else { window - 1 };
        for window in [other, window, window, window, window] {
            let packet = Acknowledgement { seq, ack, window }.packet((client, self.address));
            let received = Some(&packet[..]);
            let mut wire = Wire { link, route: entry.route, received, sent: &mut entry.sent };
            self.interface.poll_ingress_single(clock, &mut wire, &mut entry.set);
        }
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
        entry.is_finished = true;
        entry.phase = Phase::Closing { until: Nanos(self.now.0 + LINGER_NS) };
    }

    /// Follows a segment. After a lone order smoltcp has nothing to send, so it is not asked: the
    /// report will carry the acknowledgement, or else the timer sends one. The same holds after the
    /// client's acknowledgement of that report.
    fn answer(&mut self, at: usize, link: &mut impl Link) {
        let entry = &mut self.table.entries[at];
        if entry.delays_ack {
            self.timers.advance(at, Nanos(self.now.0 + ACK_DELAY_NS));
        } else if entry.is_idle()
            && !self.timers.has_expired(at, self.now)
            && let Some(client) = entry.client
        {
            link.note_client(at, ClientState::new(client, entry.route, [entry.sent.seq; 2]));
            self.timers.set(at, NEVER);
        } else {
            self.dispatch(at, link);
        }
    }

    /// Sends what a connection has to send, sets its timer, and frees it at its end.
    fn dispatch(&mut self, at: usize, link: &mut impl Link) {
        let clock = self.clock();
        let entry = &mut self.table.entries[at];
        entry.delays_ack = false;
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
        // Once both sides have closed, smoltcp resends only after its timeout. So after the
        // client's FIN, ours waits until every byte is acknowledged.
        if entry.is_finished
            && (entry.socket().state() != State::CloseWait || entry.socket().send_queue() == 0)
        {
            entry.socket().close();
        }
        // Bounded: smoltcp can repeat a window probe without end. The next tick sends what is left.
        let queued = entry.socket().send_queue();
        let segments_max = 2 + queued / SEGMENT_BYTES_MIN;
        let (sent_before, end) = (entry.sent.seq, entry.losses.acknowledged + queued);
        let mut wire = Wire { link, route: entry.route, received: None, sent: &mut entry.sent };
        for _ in 0..segments_max {
            // Check for a free transmit frame first, or smoltcp would drop a fast retransmission.
            if !wire.link.can_transmit()
                || self.interface.poll_egress(clock, &mut wire, &mut entry.set) == PollResult::None
            {
                break;
            }
            entry.losses.on_send(wire.sent.seq);
            // New bytes leave last, and carry the acknowledgement.
            if wire.sent.seq == end && sent_before != end && until == NEVER && !entry.is_finished {
                break;
            }
        }
        if entry.socket().is_active()
            && let Some(client) = entry.client
        {
            if entry.socket().send_queue() > 0 && entry.losses.is_probe_due(self.now) {
                let probe = Acknowledgement { seq: entry.losses.acknowledged - 1, ..entry.sent };
                probe.send(link, entry.route, (self.address, client), 1);
            }
            let flight = [entry.losses.acknowledged, entry.sent.seq];
            link.note_client(at, ClientState::new(client, entry.route, flight));
            let timer = self.interface.poll_at(clock, &entry.set);
            let timer = timer.map(|timer| Nanos(timer.total_micros() as u64 * NS_PER_STACK_US));
            self.timers.set(at, until.min(timer.unwrap_or(NEVER)).min(entry.losses.probe_at));
            return;
        }
        link.note_client(at, ClientState::default());
        self.timers.set(at, NEVER);
        if until == NEVER { self.table.forget_client(at) } else { self.table.remove(at) }
    }
}
