//! The sockets of one interface, shared by order entry (TCP) and the peer network (UDP).
//!
//! Invariants: both users run on one thread, and the thread that replaces sockets (socket_setup.rs)
//! takes their lock only when sockets come or go. Unread UDP frames do not hold up TCP. Frames
//! leave through queue 0, in order. Received frames of all queues are merged by their timestamps.
//! Limits: [`DEFERRED_MAX`] UDP frames wait for their reader; more are dropped.

use super::client_table::{ClientState, ClientTable};
use super::counters::{Counts, Meter};
use super::packet_headers::{Route, allow_fragments, is_udp};
use super::socket::Socket;
use super::{MTU_MAX, QUEUES_MAX, State, UDP_FRAME_BYTES, checked};
use gavel_types::Nanos;
use std::collections::VecDeque;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::sync::{Arc, Mutex, MutexGuard};

const DEFERRED_MAX: usize = 256;
/// How far the reader of TCP looks past UDP frames before it sets them aside.
const UDP_AHEAD_MAX: usize = 8;
/// The least MTU that is used: the longest IP and TCP headers.
const MTU_MIN: usize = 120;

/// A handle to an interface's AF_XDP sockets. It has none while the kernel serves the interface.
#[derive(Clone)]
pub struct Device(Arc<Shared>);

struct Shared {
    queues: Mutex<Queues>,
    meter: Arc<Meter>,
    state: Mutex<State>,
    /// A level-triggered epoll of the sockets: one descriptor that outlasts them.
    epoll: OwnedFd,
}

pub(crate) struct Queues {
    sockets: Vec<Socket>,
    /// The queue that goes first among frames without timestamps.
    next: usize,
    /// UDP frames, each with its length.
    deferred: VecDeque<([u8; UDP_FRAME_BYTES], usize)>,
    meter: Arc<Meter>,
    /// The IP identification of the last packet that routers may fragment.
    identification: u16,
    /// None before the first attachment.
    clients: Option<ClientTable>,
}

/// An empty buffer for received frames of up to `bytes`, whose pages have been touched.
pub(crate) fn frame_buffer(bytes: usize) -> Vec<u8> {
    let mut buffer = vec![0xA5; bytes];
    buffer.clear();
    buffer
}

impl Device {
    pub(super) fn new() -> io::Result<Self> {
        // SAFETY: takes no memory.
        let epoll = checked(unsafe { libc::epoll_create1(libc::EPOLL_CLOEXEC) })?;
        // SAFETY: the descriptor is new, and has no other owner.
        let epoll = unsafe { OwnedFd::from_raw_fd(epoll) };
        let meter = Arc::<Meter>::default();
        meter.mtu.set(MTU_MAX as u64);
        let queues = Mutex::new(Queues {
            sockets: Vec::with_capacity(QUEUES_MAX),
            next: 0,
            deferred: VecDeque::with_capacity(DEFERRED_MAX),
            meter: Arc::clone(&meter),
            identification: 0,
            clients: None,
        });
        Ok(Self(Arc::new(Shared { queues, meter, state: Mutex::default(), epoll })))
    }

    /// A descriptor that is readable when a frame has arrived. Valid while the device lives.
    #[must_use]
    pub fn readiness(&self) -> RawFd {
        self.0.epoll.as_raw_fd()
    }

    /// The state at the last periodic check. Reading it does not disturb the hot thread.
    #[must_use]
    pub fn state(&self) -> State {
        lock(&self.0.state).clone()
    }

    #[must_use]
    pub fn counts(&self) -> Counts {
        self.0.meter.read()
    }

    /// The memory that the sockets' frames take at present.
    #[must_use]
    pub fn memory_bytes(&self) -> u64 {
        self.meter().frame_bytes.get()
    }

    /// Has the driver hand over what the card has received, if the card is polled. Returns whether
    /// it is.
    #[inline]
    pub(crate) fn busy_poll(&self) -> bool {
        self.meter().rounds.add(1);
        let is_polled = self.meter().is_polled.get() != 0;
        if is_polled && let Some(socket) = self.lock().sockets.first() {
            socket.run_driver();
        }
        is_polled
    }

    /// Polls the card, and returns true if a frame of the peer network waits or one waits to leave.
    #[inline]
    pub(crate) fn has_input(&self) -> bool {
        self.has_udp_work() || self.busy_poll() && self.has_udp_work()
    }

    fn has_udp_work(&self) -> bool {
        let queues = &mut *self.lock();
        !queues.deferred.is_empty()
            || queues.has_unsent()
            || queues.sockets.iter_mut().any(|it| it.peek().is_some_and(|(frame, _)| is_udp(frame)))
    }

    /// True if a frame of a client may wait.
    pub(crate) fn has_tcp_frames(&self) -> bool {
        self.lock().has_tcp_frames()
    }

    /// Notes the connections in the loader's file from now on.
    pub(super) fn share_clients(&self, file: &OwnedFd) -> io::Result<()> {
        // Map before the lock is taken, and unmap after it is released.
        let mut table = Some(ClientTable::new(file)?);
        std::mem::swap(&mut self.lock().clients, &mut table);
        Ok(())
    }

    #[inline]
    pub(crate) fn meter(&self) -> &Meter {
        &self.0.meter
    }

    #[inline]
    pub(crate) fn lock(&self) -> MutexGuard<'_, Queues> {
        lock(&self.0.queues)
    }

    pub(super) fn replace_state(&self, state: State) -> State {
        std::mem::replace(&mut lock(&self.0.state), state)
    }

    pub(super) fn set_mtu(&self, mtu: usize) {
        self.meter().mtu.set(mtu.clamp(MTU_MIN, MTU_MAX) as u64);
    }

    /// Adds the bound sockets of the next queues.
    pub(super) fn add(&self, sockets: Vec<Socket>) -> io::Result<()> {
        for socket in sockets {
            let epoll = self.readiness();
            let fd = socket.readiness();
            let mut event = libc::epoll_event { events: libc::EPOLLIN as u32, u64: 0 };
            // SAFETY: the kernel reads one event, which is ours.
            checked(unsafe { libc::epoll_ctl(epoll, libc::EPOLL_CTL_ADD, fd, &raw mut event) })?;
            self.meter().is_withdrawn.set(0);
            self.meter().frame_bytes.add(socket.memory_bytes() as u64);
            self.lock().sockets.push(socket);
            self.meter().sockets.add(1);
        }
        Ok(())
    }

    /// Tells the TCP stack to reset its clients and to accept no more, because the kernel is about
    /// to get their frames.
    pub(super) fn withdraw(&self) {
        self.meter().is_withdrawn.set(1);
        self.meter().is_polled.set(0);
        self.meter().withdrawals.add(1);
    }

    /// Closes the sockets, which frees their queues, and ends the connections that used them.
    pub(super) fn close(&self) {
        if self.meter().sockets.get() > 0 {
            self.meter().sockets.set(0);
            self.meter().frame_bytes.set(0);
            // Allocate before the lock is taken, and unmap after it is released.
            let mut sockets = Vec::with_capacity(QUEUES_MAX);
            std::mem::swap(&mut self.lock().sockets, &mut sockets);
        }
    }
}

#[inline(always)]
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("a panic ends the process")
}

impl Queues {
    /// True unless all that waits is a few UDP frames, which their reader takes without a copy.
    pub(crate) fn has_tcp_frames(&mut self) -> bool {
        self.sockets.iter_mut().any(|socket| {
            let Some((first, _)) = socket.peek() else { return false };
            !is_udp(first)
                || socket.received() > UDP_AHEAD_MAX
                || !(1..).map_while(|nth| socket.waiting(nth).map(is_udp)).all(|is_udp| is_udp)
        })
    }

    /// True if the kernel has yet to take a frame that was queued.
    #[inline]
    pub(crate) fn has_unsent(&self) -> bool {
        self.sockets.first().is_some_and(Socket::has_unsent)
    }

    pub(crate) fn has_sent_all(&mut self) -> bool {
        self.sockets.first_mut().is_none_or(Socket::has_sent_all)
    }

    /// Takes the oldest frame, and returns its arrival. A UDP frame is set aside for its reader,
    /// and leaves `into` empty.
    pub(crate) fn receive_tcp(&mut self, into: &mut Vec<u8>) -> Option<Nanos> {
        let arrived = self.receive(into, |_| true)?;
        if is_udp(into) {
            core::hint::cold_path();
            if self.deferred.len() < DEFERRED_MAX && into.len() <= UDP_FRAME_BYTES {
                let mut frame = [0; UDP_FRAME_BYTES];
                frame[..into.len()].copy_from_slice(into);
                self.deferred.push_back((frame, into.len()));
            } else {
                self.meter.own_drops.add(1);
            }
            into.clear();
        }
        Some(arrived)
    }

    /// Takes the next UDP frame. A TCP frame stays in its ring, where it keeps the thread from
    /// sleeping.
    pub(crate) fn receive_udp(&mut self, into: &mut Vec<u8>) -> bool {
        let Some((frame, bytes)) = self.deferred.front() else {
            return self.receive(into, is_udp).is_some();
        };
        frame[..*bytes].clone_into(into);
        self.deferred.pop_front();
        true
    }

    /// Takes the oldest wanted frame at the head of a queue, and returns when it arrived. Leaves
    /// `into` empty for a frame that exceeds its capacity.
    #[inline]
    fn receive(&mut self, into: &mut Vec<u8>, is_wanted: impl Fn(&[u8]) -> bool) -> Option<Nanos> {
        let mut oldest: Option<(usize, Option<Nanos>)> = None;
        for (queue, socket) in self.sockets.iter_mut().enumerate() {
            // Among equal timestamps the queues take turns.
            let precedes = |timestamp, (other, its): (usize, Option<Nanos>)| {
                timestamp < its || timestamp == its && other < self.next && queue >= self.next
            };
            if let Some((frame, timestamp)) = socket.peek()
                && is_wanted(frame)
                && oldest.is_none_or(|oldest| precedes(timestamp, oldest))
            {
                oldest = Some((queue, timestamp));
            }
        }
        let (queue, timestamp) = oldest?;
        self.next = queue + 1;
        self.meter.lacks_timestamps.set(timestamp.is_none().into());
        let arrived = self.sockets[queue].take(into)?;
        if into.is_empty() { &self.meter.own_drops } else { &self.meter.received_frames }.add(1);
        Some(arrived)
    }

    #[inline]
    pub(crate) fn flush(&mut self) {
        if let Some(socket) = self.sockets.first_mut() {
            socket.flush();
        }
    }
}

/// A link on which IP packets can be transmitted.
pub(crate) trait Link {
    fn mtu(&self) -> usize;

    fn can_transmit(&mut self) -> bool;

    /// Queues a packet of so many bytes, after [`Link::can_transmit`].
    fn transmit<R>(&mut self, route: Route, bytes: usize, write: impl FnOnce(&mut [u8]) -> R) -> R;

    /// Notes the state of the connection with this index, for a reset after this process's death.
    fn note_client(&mut self, at: usize, client: ClientState);
}

impl Link for Queues {
    fn note_client(&mut self, at: usize, client: ClientState) {
        if let Some(clients) = &mut self.clients {
            clients.set(at, client);
        }
    }

    fn mtu(&self) -> usize {
        self.meter.mtu.get() as usize
    }

    fn can_transmit(&mut self) -> bool {
        self.sockets.first_mut().is_some_and(Socket::can_transmit)
    }

    fn transmit<R>(&mut self, route: Route, bytes: usize, write: impl FnOnce(&mut [u8]) -> R) -> R {
        // Not every driver pads to Ethernet's minimum in zero-copy mode.
        const FRAME_BYTES_MIN: usize = 60;
        let ethernet = route.header();
        let identification = &mut self.identification;
        self.meter.sent_frames.add(1);
        self.sockets[0].transmit(FRAME_BYTES_MIN.max(ethernet.len() + bytes), |frame| {
            let (header, rest) = frame.split_at_mut(ethernet.len());
            let (packet, padding) = rest.split_at_mut(bytes);
            header.copy_from_slice(ethernet);
            padding.fill(0);
            let written = write(packet);
            allow_fragments(packet, identification);
            written
        })
    }
}
