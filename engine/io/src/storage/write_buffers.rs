//! The store's write buffers: one mapping, cut into equal, page-aligned pieces.
//!
//! Inputs -> outputs: a count and a size in; addresses for the kernel, slices for the journal out.
//! Invariants: a buffer in flight is never borrowed; the mapping outlives every write from it, or
//! is leaked (see [`Buffers::leak`]).
//! Limits: fixed when made.
//! Not here: write completion (log_store.rs).

use crate::kernel_shared_memory::Mapping;
use gavel_contract::BufferId;
use std::io;
use std::ptr::NonNull;

/// The alignment of addresses, lengths and offsets that O_DIRECT requires on common devices.
pub(super) const ALIGNMENT_BYTES: usize = 4096;

pub(super) struct Buffers {
    /// `None` once it is leaked.
    mapping: Option<Mapping>,
    buffer_bytes: usize,
    in_flight: Box<[bool]>,
}

impl Buffers {
    /// Maps `count` zeroed buffers and touches every page.
    pub(super) fn new(count: usize, buffer_bytes: usize) -> io::Result<Self> {
        assert!(count > 0, "a store has at least one buffer");
        assert!(
            buffer_bytes > 0 && buffer_bytes.is_multiple_of(ALIGNMENT_BYTES),
            "a buffer is a multiple of 4,096 bytes"
        );
        let bytes = count.checked_mul(buffer_bytes).expect("the buffers fit in the address space");
        let mapping = Some(Mapping::anonymous(bytes)?);
        Ok(Self { mapping, buffer_bytes, in_flight: vec![false; count].into() })
    }

    pub(super) fn count(&self) -> usize {
        self.in_flight.len()
    }

    pub(super) fn buffer_bytes(&self) -> usize {
        self.buffer_bytes
    }

    /// The buffer's first byte, for the kernel.
    #[inline]
    pub(super) fn address(&self, id: BufferId) -> NonNull<u8> {
        assert!(id.0 < self.count(), "a buffer's number is below the count");
        let mapping = self.mapping.as_ref().expect("leaked buffers are not used");
        NonNull::new(mapping.at(id.0 * self.buffer_bytes)).expect("no mapping is at address 0")
    }

    /// The buffer's bytes, for the journal.
    #[inline]
    pub(super) fn bytes(&mut self, id: BufferId) -> &mut [u8] {
        assert!(!self.in_flight[id.0], "a buffer in flight is not touched");
        let address = self.address(id);
        // SAFETY: the piece lies in the mapping; it is not in flight, so neither the kernel nor
        // another piece's borrow overlaps it; `&mut self` keeps it exclusive.
        unsafe { std::slice::from_raw_parts_mut(address.as_ptr(), self.buffer_bytes) }
    }

    pub(super) fn take_off(&mut self, id: BufferId) {
        assert!(!self.in_flight[id.0], "a buffer is in flight once");
        self.in_flight[id.0] = true;
    }

    #[inline(always)]
    pub(super) fn land(&mut self, id: BufferId) {
        assert!(self.in_flight[id.0], "only a buffer in flight lands");
        self.in_flight[id.0] = false;
    }

    pub(super) fn any_in_flight(&self) -> bool {
        self.in_flight.iter().any(|&flying| flying)
    }

    /// Prevents unmapping on drop, because a write in flight may still read the buffers.
    pub(super) fn leak(&mut self) {
        std::mem::forget(self.mapping.take());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffers_are_aligned_and_apart() {
        let mut buffers = Buffers::new(3, 8192).unwrap();
        for id in 0..3 {
            assert_eq!(buffers.address(BufferId(id)).as_ptr() as usize % ALIGNMENT_BYTES, 0);
            buffers.bytes(BufferId(id)).fill(id as u8 + 1);
        }
        for id in 0..3 {
            assert!(buffers.bytes(BufferId(id)).iter().all(|&b| b == id as u8 + 1));
        }
    }

    #[test]
    #[should_panic(expected = "in flight is not touched")]
    fn a_buffer_in_flight_is_not_lent() {
        let mut buffers = Buffers::new(1, 4096).unwrap();
        buffers.take_off(BufferId(0));
        buffers.bytes(BufferId(0));
    }
}
