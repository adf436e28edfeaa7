//! The writing half of the TCP transport.

use super::super::connection_slots::SlotUser;
use super::super::user_tcp::SharedStack;
use crate::clock::SystemClock;
use gavel_contract::{Deadline, Egress, Sent};
use gavel_types::ConnId;
use std::io;
use std::os::fd::RawFd;

/// Sends to clients. Closes nothing.
pub struct TcpEgress {
    slots: SlotUser,
    clock: SystemClock,
    pub(super) stack: Option<SharedStack>,
}

impl TcpEgress {
    pub(super) fn new(slots: SlotUser, clock: SystemClock) -> Self {
        Self { slots, clock, stack: None }
    }
}

impl Egress for TcpEgress {
    /// A deadline is on the monotone scale of the clock that the transport was made with.
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        assert!(!bytes.is_empty(), "who sends has something to send");
        let is_late = || matches!(not_after, Deadline::At(moment) if self.clock.latest() > moment);
        let by_kernel = |fd| if is_late() { Sent::TooLate } else { send(fd, bytes) };
        let sent = self.stack.as_ref().and_then(|stack| stack.lock().send(conn, bytes, is_late));
        sent.or_else(|| self.slots.with(conn, by_kernel)).unwrap_or(Sent::Closed)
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

fn send(fd: RawFd, bytes: &[u8]) -> Sent {
    let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
    // SAFETY: the kernel reads the bytes named, borrowed for the call; the descriptor stays open.
    let sent = unsafe { libc::send(fd, bytes.as_ptr().cast(), bytes.len(), flags) };
    if let Ok(sent @ 1..) = usize::try_from(sent) {
        return Sent::Bytes(sent);
    }
    match io::Error::last_os_error().raw_os_error() {
        Some(libc::EAGAIN | libc::EINTR | libc::ENOBUFS | libc::ENOMEM) => Sent::Full,
        _ => Sent::Closed,
    }
}
