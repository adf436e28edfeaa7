//! The writing half of the TCP transport.

use super::super::connection_slots::SlotUser;
use super::super::user_tcp::SharedStack;
use super::send_ring::SendRing;
use crate::clock::SystemClock;
use gavel_contract::{BATCH_SENDS_MAX, BatchedSend, Deadline, Egress, Sent};
use gavel_types::{ConnId, Nanos};
use rustix::io::Errno;
use rustix::net::SendFlags;
use std::os::fd::{BorrowedFd, RawFd};

/// A batch must begin this long before its deadline (ns), because the clocks are not read between
/// its packets. Closer to the deadline, the caller sends one by one.
const BATCH_NS_MAX: u64 = 1_000_000;

/// Sends to clients. Closes nothing.
pub struct TcpEgress {
    slots: SlotUser,
    clock: SystemClock,
    /// None where the host has no io_uring.
    ring: Option<SendRing>,
    pub(super) stack: Option<SharedStack>,
}

impl TcpEgress {
    pub(super) fn new(slots: SlotUser, clock: SystemClock) -> Self {
        Self { slots, clock, ring: SendRing::new().ok(), stack: None }
    }

    /// Sends on a kernel socket at once. A segment of the AF_XDP stack waits for a flush.
    #[inline(always)]
    fn queue(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        assert!(!bytes.is_empty(), "who sends has something to send");
        let is_late = || is_past(&self.clock, not_after);
        let by_kernel = |fd| if is_late() { Sent::TooLate } else { send(fd, bytes) };
        let sent = self.stack.as_ref().and_then(|stack| stack.lock().send(conn, bytes, is_late));
        match sent {
            Some(sent) => sent,
            None => self.slots.with(conn, by_kernel).unwrap_or(Sent::Closed),
        }
    }

    #[inline(always)]
    fn flush(&self) {
        if let Some(stack) = &self.stack {
            stack.lock().flush();
        }
    }
}

/// A deadline is on the monotone scale of the clock that the transport was made with.
impl Egress for TcpEgress {
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        let sent = self.queue(conn, bytes, not_after);
        self.flush();
        sent
    }

    fn send_batch(&mut self, batch: &mut [BatchedSend<'_>], not_after: Deadline) {
        let not_after = match not_after {
            Deadline::At(moment) => Deadline::At(Nanos(moment.0.saturating_sub(BATCH_NS_MAX))),
            Deadline::Never => Deadline::Never,
        };
        let Some(ring) = self.ring.take_if(|_| self.stack.is_none()) else {
            for send in batch {
                if let Sent::Bytes(bytes) = self.queue(send.conn, send.bytes, not_after) {
                    send.sent_bytes = bytes;
                }
            }
            return self.flush();
        };
        self.ring = self.slots.with_any(|descriptor_of| {
            let mut descriptors = [None; BATCH_SENDS_MAX];
            for (descriptor, send) in descriptors.iter_mut().zip(&*batch) {
                *descriptor = descriptor_of(send.conn);
            }
            if is_past(&self.clock, not_after) {
                Some(ring)
            } else {
                ring.send(batch, &descriptors)
            }
        });
    }

    fn finish(&mut self, conn: ConnId) {
        if self.stack.as_ref().and_then(|stack| stack.lock().finish(conn)).is_some() {
            return;
        }
        // SAFETY: the descriptor stays open for the call; no memory is passed. The result is
        // ignored: if the peer has reset the connection, the reading half will see that.
        self.slots.with(conn, |fd| unsafe { libc::shutdown(fd, libc::SHUT_WR) });
    }
}

fn is_past(clock: &SystemClock, deadline: Deadline) -> bool {
    matches!(deadline, Deadline::At(moment) if clock.latest() > moment)
}

fn send(fd: RawFd, bytes: &[u8]) -> Sent {
    // SAFETY: the descriptor stays open for the call.
    let socket = unsafe { BorrowedFd::borrow_raw(fd) };
    match rustix::net::send(socket, bytes, SendFlags::DONTWAIT | SendFlags::NOSIGNAL) {
        Ok(sent @ 1..) => Sent::Bytes(sent),
        Ok(0) | Err(Errno::AGAIN | Errno::INTR | Errno::NOBUFS | Errno::NOMEM) => Sent::Full,
        Err(_) => Sent::Closed,
    }
}
