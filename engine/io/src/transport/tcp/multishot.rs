//! Receives through io_uring, with a multishot request and a provided-buffer ring per connection.
//!
//! With one ring for all, a client that is not being read would use up the others' buffers. A
//! connection that fills its own is read by recvmsg(2) until it is empty, and then armed again.
//!
//! Invariants: a socket is read directly only when no request is armed and no buffer is unread.
//! Limits: Linux 6.0; [`BUFFERS`] of [`BUFFER_BYTES`] a connection; 65,536 connections.
//! Source: io_uring_prep_recvmsg_multishot(3), io_uring_register_buf_ring(3).

use super::super::connection_slots::slot_of;
use super::receive_timestamps::{Read, Timestamps, message_header, receive};
use crate::kernel_shared_memory::Mapping;
use crate::provided_buffers::{BufferRing, cancel};
use gavel_types::ConnId;
use io_uring::types::{CancelBuilder, Fd, RecvMsgOut};
use io_uring::{IoUring, cqueue, opcode};
use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::os::fd::{AsRawFd, RawFd};
use zerocopy::{FromBytes, FromZeros};

const BUFFERS: u16 = 8;
const BUFFER_BYTES: usize = 496;
/// A buffer begins with `struct io_uring_recvmsg_out` and the timestamps; received bytes follow.
const PAYLOAD_OFFSET: usize = 16 + size_of::<Timestamps>();
const SUBMISSIONS: u32 = 256;

/// A connection's buffers, which fit into one page.
type Buffers = BufferRing<BUFFERS, BUFFER_BYTES>;

const _: () = assert!(Buffers::BYTES <= 4_096);

struct Group {
    conn: Option<ConnId>,
    is_armed: bool,
    /// Buffers that hold received bytes, and which of those are unread.
    filled: VecDeque<(u16, Range<usize>)>,
    buffers: Buffers,
}

pub(super) struct Multishot {
    ring: IoUring,
    /// A page for each connection, and a last one with the message header of all requests.
    pages: Mapping,
    page_bytes: usize,
    groups: Box<[Group]>,
    /// The open connections, and how many of them have a request armed.
    open: usize,
    armed: usize,
}

impl Multishot {
    pub(super) fn new(connections_max: usize) -> io::Result<Self> {
        let last = u16::try_from(connections_max - 1);
        let last = last.map_err(|_| io::Error::other("it serves 65,536 connections at most"))?;
        let completions = SUBMISSIONS + connections_max as u32 * u32::from(BUFFERS);
        let mut builder = IoUring::builder();
        builder.setup_coop_taskrun().setup_taskrun_flag().setup_cqsize(completions).setup_clamp();
        let ring = builder.build(SUBMISSIONS)?;
        // Detects multishot receive, which has no probe: synchronous cancel came in the same
        // kernel.
        cancel(&ring, CancelBuilder::any())?;
        // SAFETY: takes no memory.
        let page_bytes = unsafe { libc::sysconf(libc::_SC_PAGESIZE) } as usize;
        let pages = Mapping::anonymous((connections_max + 1) * page_bytes)?;
        // SAFETY: the last page is ours, and no request names it yet.
        unsafe { pages.at::<libc::msghdr>(connections_max * page_bytes).write(message_header()) };
        let group = |slot: u16| {
            let page = usize::from(slot) * page_bytes;
            // SAFETY: the page is unmapped only after every request was cancelled (`drop`).
            let buffers = unsafe { Buffers::register(&ring, slot, &pages, page) }?;
            let filled = VecDeque::with_capacity(BUFFERS.into());
            Ok(Group { conn: None, is_armed: false, filled, buffers })
        };
        let groups = (0..=last).map(group).collect::<io::Result<_>>()?;
        Ok(Self { ring, pages, page_bytes, groups, open: 0, armed: 0 })
    }

    pub(super) fn readiness(&self) -> RawFd {
        self.ring.as_raw_fd()
    }

    /// Starts receiving on a connection. Returns false if the request cannot be queued.
    pub(super) fn open(&mut self, conn: ConnId, fd: RawFd) -> bool {
        let is_armed = self.arm(conn, fd);
        self.groups[slot_of(conn)].conn = is_armed.then_some(conn);
        self.open += usize::from(is_armed);
        is_armed
    }

    /// True if there is nothing to submit, to complete or to read. It only reads memory.
    #[inline]
    pub(super) fn is_quiet(&mut self) -> bool {
        !self.needs_kernel() && self.ring.completion().is_empty()
    }

    #[inline]
    fn needs_kernel(&mut self) -> bool {
        let queue = self.ring.submission();
        !queue.is_empty() || queue.taskrun() || queue.cq_overflow()
    }

    /// Has the kernel complete the reads of all bytes that have arrived.
    ///
    /// The kernel flags only the first of a thread's rings that has such work. Bytes behind another
    /// ring's are announced a turn later, which matters only if bytes that take another way could
    /// overtake them: those of a socket that is read directly, or with `has_bypass` of AF_XDP.
    pub(super) fn begin_round(&mut self, has_bypass: bool) {
        let may_be_overtaken = self.armed > 0 && (self.armed < self.open || has_bypass);
        if may_be_overtaken || self.needs_kernel() {
            self.submit();
        }
    }

    fn submit(&self) {
        // After a failure the work is still there for the next round.
        let _ = self.ring.submit();
    }

    pub(super) fn next_readable(&mut self) -> Option<ConnId> {
        loop {
            let done = self.ring.completion().next()?;
            let conn = ConnId(done.user_data());
            let bytes = done.result().max(0) as usize;
            let group = &mut self.groups[slot_of(conn)];
            let is_open = group.conn == Some(conn);
            // If the request has ended, a direct read will find the cause (end of file or an
            // error).
            if is_open && !cqueue::more(done.flags()) {
                self.armed -= usize::from(std::mem::take(&mut group.is_armed));
            }
            match cqueue::buffer_select(done.flags()) {
                Some(buffer) if is_open && bytes > PAYLOAD_OFFSET => {
                    group.filled.push_back((buffer, PAYLOAD_OFFSET..bytes));
                }
                Some(buffer) => self.provide(slot_of(conn), buffer),
                None => {}
            }
            if is_open {
                return Some(conn);
            }
        }
    }

    /// True if a read of this connection would find nothing.
    #[inline]
    pub(super) fn is_drained(&self, conn: ConnId) -> bool {
        let group = &self.groups[slot_of(conn)];
        group.is_armed && group.filled.is_empty()
    }

    /// Reads from one buffer only, because each has a timestamp of its own.
    pub(super) fn recv(&mut self, conn: ConnId, fd: RawFd, into: &mut [u8]) -> Read {
        let slot = slot_of(conn);
        let Some((buffer, unread)) = self.groups[slot].filled.pop_front() else {
            assert!(!self.groups[slot].is_armed, "a drained connection is not read");
            return match receive(fd, into) {
                Read::Empty if !self.arm(conn, fd) => Read::Closed,
                read => read,
            };
        };
        let offset = self.groups[slot].buffers.offset(buffer);
        // SAFETY: a completed buffer is ours until it is provided again.
        let filled = unsafe { self.pages.slice(offset, unread.end) };
        let message = RecvMsgOut::parse(filled, &message_header()).expect("it has a payload");
        let timestamps = Timestamps::read_from_bytes(message.control_data());
        let timestamps = timestamps.unwrap_or(Timestamps::new_zeroed());
        let bytes = unread.len().min(into.len());
        into[..bytes].copy_from_slice(&filled[unread.start..][..bytes]);
        if bytes < unread.len() {
            self.groups[slot].filled.push_front((buffer, unread.start + bytes..unread.end));
        } else {
            self.provide(slot, buffer);
        }
        Read::Bytes(bytes, timestamps)
    }

    /// Cancels the connection's request and returns its buffers. Call it before closing the
    /// descriptor.
    pub(super) fn release(&mut self, conn: ConnId) {
        let slot = slot_of(conn);
        self.groups[slot].conn = None;
        self.open -= 1;
        if std::mem::take(&mut self.groups[slot].is_armed) {
            self.armed -= 1;
            // Submit first: a request that is still queued could apply to a reused descriptor.
            while !self.ring.submission().is_empty() && self.ring.submit().is_ok() {}
            // If it stays armed, its completions are discarded until the client closes.
            let _ = cancel(&self.ring, CancelBuilder::user_data(conn.0));
        }
        while let Some((buffer, _)) = self.groups[slot].filled.pop_front() {
            self.provide(slot, buffer);
        }
    }

    fn arm(&mut self, conn: ConnId, fd: RawFd) -> bool {
        if self.ring.submission().is_full() {
            self.submit();
        }
        let header = self.pages.at(self.groups.len() * self.page_bytes);
        let request = opcode::RecvMsgMulti::new(Fd(fd), header, slot_of(conn) as u16).build();
        // SAFETY: the request uses only the mapped pages, which outlive it (`drop`).
        let is_armed = unsafe { self.ring.submission().push(&request.user_data(conn.0)) }.is_ok();
        self.groups[slot_of(conn)].is_armed = is_armed;
        self.armed += usize::from(is_armed);
        is_armed
    }

    fn provide(&mut self, slot: usize, buffer: u16) {
        self.groups[slot].buffers.provide(&self.pages, buffer);
    }
}

impl Drop for Multishot {
    fn drop(&mut self) {
        cancel(&self.ring, CancelBuilder::any()).expect("no request outlives its buffers");
    }
}
