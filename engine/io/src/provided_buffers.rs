//! What the multishot receives of io_uring share: rings of provided buffers, and cancellation.
//!
//! Source: io_uring_register_buf_ring(3), io_uring_register_sync_cancel(3).

use crate::kernel_shared_memory::Mapping;
use io_uring::IoUring;
use io_uring::types::{BufRingEntry, CancelBuilder};
use std::io;
use std::sync::atomic::{AtomicU16, Ordering};

/// The ring's tail lies in a reserved field of its first entry.
const TAIL_OFFSET: usize = 14;

/// A ring of free buffers. It lies in a mapping, and its `BUFFERS` buffers follow it.
pub(crate) struct BufferRing<const BUFFERS: u16, const BUFFER_BYTES: usize> {
    /// Where it begins in the mapping.
    start: usize,
    tail: u16,
}

impl<const BUFFERS: u16, const BUFFER_BYTES: usize> BufferRing<BUFFERS, BUFFER_BYTES> {
    const ENTRIES_BYTES: usize = BUFFERS as usize * size_of::<BufRingEntry>();
    /// The size of the ring with its buffers.
    pub(crate) const BYTES: usize = Self::ENTRIES_BYTES + BUFFERS as usize * BUFFER_BYTES;

    /// Registers the ring at `start`, a multiple of the page size, and provides all its buffers.
    ///
    /// # Safety
    /// `memory` must stay mapped until every request that uses `group` was cancelled.
    pub(crate) unsafe fn register(
        ring: &IoUring,
        group: u16,
        memory: &Mapping,
        start: usize,
    ) -> io::Result<Self> {
        let entries = memory.at::<u8>(start) as u64;
        // SAFETY: the caller keeps the memory.
        unsafe { ring.submitter().register_buf_ring_with_flags(entries, BUFFERS, group, 0) }?;
        let mut buffers = Self { start, tail: 0 };
        (0..BUFFERS).for_each(|buffer| buffers.provide(memory, buffer));
        Ok(buffers)
    }

    /// Where a buffer begins in the mapping.
    #[inline]
    pub(crate) fn offset(&self, buffer: u16) -> usize {
        self.start + Self::ENTRIES_BYTES + usize::from(buffer) * BUFFER_BYTES
    }

    /// Gives the kernel a buffer that it has completed.
    #[inline]
    pub(crate) fn provide(&mut self, memory: &Mapping, buffer: u16) {
        let entry = self.start + usize::from(self.tail % BUFFERS) * size_of::<BufRingEntry>();
        // SAFETY: the ring has an entry for each buffer, and this buffer is not in it.
        let entry = unsafe { &mut *memory.at::<BufRingEntry>(entry) };
        entry.set_addr(memory.at::<u8>(self.offset(buffer)) as u64);
        entry.set_len(BUFFER_BYTES as u32);
        entry.set_bid(buffer);
        self.tail = self.tail.wrapping_add(1);
        // SAFETY: the tail field is mapped, and the kernel only reads it.
        let shared = unsafe { AtomicU16::from_ptr(memory.at(self.start + TAIL_OFFSET)) };
        shared.store(self.tail, Ordering::Release);
    }
}

/// Cancels requests, and waits until they have ended. It is no error if there are none.
pub(crate) fn cancel(ring: &IoUring, which: CancelBuilder) -> io::Result<()> {
    match ring.submitter().register_sync_cancel(None, which) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        cancelled => cancelled,
    }
}
