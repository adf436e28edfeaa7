//! Receives the datagrams of a kernel socket through io_uring, with one multishot request.
//!
//! The kernel copies a datagram when the thread next leaves a system call or an interrupt. Until
//! then a flag shows that one waits. So a datagram takes one system call at most, and often none.
//!
//! Invariants: datagrams come in the socket's order. While all buffers are full, the request ends
//! and the socket keeps the rest.
//! Limits: Linux 6.0; [`BUFFERS`]. A datagram that is too long is cut, and then fails its check.
//! Source: io_uring_prep_recv_multishot(3), io_uring_register_buf_ring(3).

use super::datagrams::PACKET_BYTES_MAX;
use crate::kernel_shared_memory::Mapping;
use crate::provided_buffers::{BufferRing, cancel};
use crate::uring_flags::{has_completions, has_task_work};
use io_uring::types::{CancelBuilder, Fd};
use io_uring::{IoUring, cqueue, opcode};
use std::io;
use std::os::fd::{AsRawFd, RawFd};

const BUFFERS: u16 = 32;
const GROUP: u16 = 0;

type Buffers = BufferRing<BUFFERS, PACKET_BYTES_MAX>;

pub(super) struct DatagramRing {
    ring: IoUring,
    memory: Mapping,
    socket: RawFd,
    buffers: Buffers,
    /// The request is submitted by the thread that receives, because that thread completes it.
    is_armed: bool,
}

impl DatagramRing {
    /// The socket must stay open while the ring lives.
    pub(super) fn new(socket: RawFd) -> io::Result<Self> {
        let mut builder = IoUring::builder();
        builder.setup_coop_taskrun().setup_taskrun_flag().setup_cqsize(2 * u32::from(BUFFERS));
        let ring = builder.build(1)?;
        // Detects multishot receive, which has no probe: synchronous cancel came in the same
        // kernel.
        cancel(&ring, CancelBuilder::any())?;
        let memory = Mapping::anonymous(Buffers::BYTES)?;
        // SAFETY: the memory is unmapped only after the request was cancelled (`drop`).
        let buffers = unsafe { Buffers::register(&ring, GROUP, &memory, 0) }?;
        Ok(Self { ring, memory, socket, buffers, is_armed: false })
    }

    /// A descriptor that is readable while a datagram waits.
    pub(super) fn readiness(&self) -> RawFd {
        self.ring.as_raw_fd()
    }

    /// False if [`DatagramRing::receive`] has nothing to do. It only reads memory.
    #[inline(always)]
    pub(super) fn has_input(&mut self) -> bool {
        // The flag comes first: an interrupt in between clears it, and adds the completion.
        !self.is_armed || has_task_work(&mut self.ring) || has_completions(&mut self.ring)
    }

    /// Passes the next datagram to `read`.
    pub(super) fn receive<R>(&mut self, read: impl FnOnce(&[u8]) -> R) -> Option<R> {
        if !has_completions(&mut self.ring) {
            if !self.has_input() {
                return None;
            }
            self.enter();
        }
        let done = self.ring.completion().next()?;
        self.is_armed = cqueue::more(done.flags());
        let Some(buffer) = cqueue::buffer_select(done.flags()) else {
            // The request has ended: the buffers were full, or a datagram was empty.
            self.enter();
            return None;
        };
        let offset = self.buffers.offset(buffer);
        // SAFETY: a completed buffer is ours until it is provided again.
        let datagram = unsafe { self.memory.slice(offset, done.result().max(0) as usize) };
        let result = read(datagram);
        self.buffers.provide(&self.memory, buffer);
        Some(result)
    }

    /// Lets the kernel complete what has arrived, and submits the request if it has ended.
    #[inline(never)]
    fn enter(&mut self) {
        let mut queue = self.ring.submission();
        if !self.is_armed && queue.is_empty() {
            let request = opcode::RecvMulti::new(Fd(self.socket), GROUP).build();
            // SAFETY: the request uses only the mapping, which outlives it (`drop`).
            unsafe { queue.push(&request) }.expect("the queue is empty");
        }
        let has_work = !queue.is_empty() || queue.taskrun();
        drop(queue);
        // After a failure the work is still there for the next call.
        if has_work && self.ring.submit().is_ok_and(|submitted| submitted > 0) {
            self.is_armed = true;
        }
    }
}

impl Drop for DatagramRing {
    fn drop(&mut self) {
        cancel(&self.ring, CancelBuilder::any()).expect("no request outlives its buffers");
    }
}
