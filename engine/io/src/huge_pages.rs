//! Puts large allocations on huge pages, each at a different offset.
//!
//! Inputs -> outputs: layouts of at least [`LARGE`] bytes -> zeroed memory, freed with the same
//! layout.
//! Invariants: each allocation has its own mapping, which is aligned to [`PAGE`] and whose length
//! follows from the layout, so freeing needs no table.
//! Limits: an allocation takes up to two extra huge pages of address space; untouched pages take no
//! memory. Without huge pages, small ones are used.
//! Not here: the global allocator (allocation_guard.rs).
//!
//! Why: on 4 KiB pages a book of a million orders misses the TLB on nearly every access. The
//! offsets keep arrays from competing for the same cache sets.

use std::alloc::Layout;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A huge page (bytes).
const PAGE: usize = 2 << 20;

/// The smallest allocation that this module serves (bytes).
pub(crate) const LARGE: usize = 2 * PAGE;

/// The number of distinct offsets. They are `OFFSET_STEP` bytes apart: an odd number of cache
/// lines.
const OFFSETS: usize = 64;
const OFFSET_STEP: usize = 129 * 64;

const _: () = assert!(OFFSETS * OFFSET_STEP < PAGE);

/// Counts allocations, to choose the next offset.
static GIVEN: AtomicUsize = AtomicUsize::new(0);

/// True if this module serves the layout. Freeing passes the same layout, so it gets the same
/// answer.
#[inline]
pub(crate) fn serves(layout: Layout) -> bool {
    layout.size() >= LARGE && layout.align() <= 64
}

/// Zeroed memory, or null if there is none.
pub(crate) fn take(layout: Layout) -> *mut u8 {
    let Some(bytes) = mapped(layout) else { return std::ptr::null_mut() };
    let protection = libc::PROT_READ | libc::PROT_WRITE;
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
    // SAFETY: an anonymous mapping at an address that the kernel chooses overlaps no other memory.
    let at = unsafe { libc::mmap(std::ptr::null_mut(), bytes + PAGE, protection, flags, -1, 0) };
    if at == libc::MAP_FAILED {
        return std::ptr::null_mut();
    }
    let at = at.cast::<u8>();
    let before = at.align_offset(PAGE);
    let begin = at.wrapping_add(before);
    release(at, before);
    release(begin.wrapping_add(bytes), PAGE - before);
    // SAFETY: the range is the mapping made above; the call is advice, and changes no contents.
    unsafe { libc::madvise(begin.cast(), bytes, libc::MADV_HUGEPAGE) };
    begin.wrapping_add(GIVEN.fetch_add(1, Ordering::Relaxed) % OFFSETS * OFFSET_STEP)
}

/// Gives memory back.
///
/// # Safety
/// `at` came from [`take`] with this layout and is no longer used.
pub(crate) unsafe fn give(at: *mut u8, layout: Layout) {
    let begin = at.wrapping_sub(at.addr() % PAGE);
    // `mapped` succeeded for this layout when it was allocated.
    release(begin, mapped(layout).unwrap_or(0));
}

/// The length of the mapping for a layout; `None` on overflow.
fn mapped(layout: Layout) -> Option<usize> {
    (layout.size() + OFFSETS * OFFSET_STEP).checked_next_multiple_of(PAGE)
}

/// Unmaps unused whole pages of one of this module's mappings.
fn release(at: *mut u8, bytes: usize) {
    if bytes > 0 {
        // SAFETY: callers pass unused pages of a mapping made by `take`.
        unsafe { libc::munmap(at.cast(), bytes) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout(bytes: usize) -> Layout {
        Layout::from_size_align(bytes, 64).expect("a layout")
    }

    #[test]
    fn pieces_are_zeroed_apart_and_at_offsets_of_their_own() {
        let sizes = [LARGE, LARGE + 1, 3 * LARGE - 64, 5 * LARGE];
        let pieces: Vec<_> = sizes.map(|bytes| (take(layout(bytes)), bytes)).into();
        for &(at, bytes) in &pieces {
            assert!(!at.is_null() && at.addr() % 64 == 0);
            // SAFETY: the allocation has that many bytes and is not aliased.
            let bytes = unsafe { std::slice::from_raw_parts_mut(at, bytes) };
            assert!(bytes.iter().all(|&byte| byte == 0));
            bytes.fill(0xA5);
        }
        let mut offsets: Vec<usize> = pieces.iter().map(|(at, _)| at.addr() % PAGE).collect();
        offsets.sort_unstable();
        offsets.dedup();
        assert_eq!(offsets.len(), sizes.len());
        for (at, bytes) in pieces {
            // SAFETY: each allocation is freed once, with its own layout.
            unsafe { give(at, layout(bytes)) };
        }
    }

    #[test]
    fn freed_memory_is_unmapped() {
        // The size of the process's address space, in pages.
        let mapped = || {
            let statm = std::fs::read_to_string("/proc/self/statm").expect("there is one");
            statm.split(' ').next().and_then(|pages| pages.parse::<usize>().ok()).expect("a number")
        };
        let before = mapped();
        for _ in 0..200 {
            let at = take(layout(64 * PAGE));
            assert!(!at.is_null());
            // SAFETY: the allocation is freed once, with its layout.
            unsafe { give(at, layout(64 * PAGE)) };
        }
        assert!(mapped() < before + 8 * 64 * PAGE / 4_096);
    }

    #[test]
    fn small_and_strange_layouts_are_not_served() {
        assert!(!serves(layout(LARGE - 1)) && serves(layout(LARGE)));
        assert!(!serves(Layout::from_size_align(LARGE, 128).expect("a layout")));
    }
}
