//! The sockets of one interface, shared by order entry (TCP) and the peer network (UDP).
//!
//! Invariants: both users run on one thread, so the lock is never contended. Unread UDP frames do
//! not hold up TCP. Frames leave through queue 0, in order.
//! Limits: [`DEFERRED_MAX`] UDP frames wait for their reader; more are dropped.

use super::packet::{ETHERNET_BYTES, Route, is_udp};
use super::socket::{FRAME_BYTES, Socket};
use std::collections::VecDeque;
use std::os::fd::RawFd;
use std::sync::{Arc, Mutex, MutexGuard};

const DEFERRED_MAX: usize = 256;
/// Largest IP packet that is sent, also on a link with jumbo frames.
const MTU_MAX: usize = 1_500;

/// A handle to an interface's AF_XDP sockets.
#[derive(Clone)]
pub struct Device(Arc<Mutex<Queues>>);

pub(crate) struct Queues {
    sockets: Vec<Socket>,
    next: usize,
    deferred: VecDeque<Frame>,
    mtu: usize,
}

/// A copy of a received frame.
#[derive(Clone)]
pub(crate) struct Frame {
    room: [u8; FRAME_BYTES],
    length: usize,
}

impl Frame {
    pub(crate) const EMPTY: Self = Self { room: [0; _], length: 0 };

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.room[..self.length]
    }
}

impl Device {
    pub(super) fn new(sockets: Vec<Socket>, mtu: usize) -> Self {
        let deferred = VecDeque::with_capacity(DEFERRED_MAX);
        Self(Arc::new(Mutex::new(Queues { sockets, next: 0, deferred, mtu: mtu.min(MTU_MAX) })))
    }

    /// One of these is readable when a frame has arrived.
    #[must_use]
    pub fn readiness(&self) -> Vec<RawFd> {
        self.lock().sockets.iter().map(Socket::readiness).collect()
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Queues> {
        self.0.lock().expect("a panic ends the process")
    }
}

impl Queues {
    /// Takes the next TCP frame, and sets aside the UDP frames before it.
    pub(crate) fn receive_tcp(&mut self, into: &mut Frame) -> bool {
        for _ in 0..DEFERRED_MAX {
            if !self.receive(into, |_| true) {
                break;
            }
            if !is_udp(into.bytes()) {
                return true;
            }
            if self.deferred.len() < DEFERRED_MAX {
                self.deferred.push_back(into.clone());
            }
        }
        false
    }

    /// Takes the next UDP frame. A TCP frame stays in its ring, where it keeps the thread from
    /// sleeping.
    pub(crate) fn receive_udp(&mut self, into: &mut Frame) -> bool {
        self.deferred.pop_front().map(|frame| *into = frame).is_some() || self.receive(into, is_udp)
    }

    fn receive(&mut self, into: &mut Frame, is_wanted: fn(&[u8]) -> bool) -> bool {
        for _ in 0..self.sockets.len() {
            self.next = if self.next + 1 < self.sockets.len() { self.next + 1 } else { 0 };
            let socket = &mut self.sockets[self.next];
            if let Some(frame) = socket.peek().filter(|frame| is_wanted(frame)) {
                into.length = frame.len();
                into.room[..frame.len()].copy_from_slice(frame);
                socket.consume();
                return true;
            }
        }
        false
    }

    pub(crate) fn flush(&mut self) {
        self.sockets[0].flush();
    }
}

/// A link on which IP packets can be transmitted.
pub(crate) trait Link {
    fn mtu(&self) -> usize;

    fn can_transmit(&mut self) -> bool;

    /// Queues a packet of so many bytes, after [`Link::can_transmit`].
    fn transmit<R>(&mut self, route: Route, bytes: usize, write: impl FnOnce(&mut [u8]) -> R) -> R;
}

impl Link for Queues {
    fn mtu(&self) -> usize {
        self.mtu
    }

    fn can_transmit(&mut self) -> bool {
        self.sockets[0].can_transmit()
    }

    fn transmit<R>(&mut self, route: Route, bytes: usize, write: impl FnOnce(&mut [u8]) -> R) -> R {
        // Not every driver pads to Ethernet's minimum in zero-copy mode.
        const FRAME_BYTES_MIN: usize = 60;
        self.sockets[0].transmit(FRAME_BYTES_MIN.max(ETHERNET_BYTES + bytes), |frame| {
            let (header, packet) = frame.split_at_mut(ETHERNET_BYTES);
            header.copy_from_slice(&route.0);
            packet[bytes..].fill(0);
            write(&mut packet[..bytes])
        })
    }
}
