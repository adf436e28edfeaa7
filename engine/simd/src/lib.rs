//! Processor features that safe Rust does not offer: memory prefetching, and vector instructions
//! that are chosen at run time (cpu_feature_detection.rs).
//!
//! Inputs -> outputs: an element of a slice -> nothing; its cache line starts loading.
//! Invariants: a prefetch has no visible effect except on timing.
//! Limits: a prefetched line may be evicted before it is used; a processor has about ten prefetches
//! in flight, and further ones wait.
//! Not here: single comparisons that are inlined into their callers (crate `wide`).
#![cfg_attr(not(test), no_std)]
#![allow(clippy::inline_always, reason = "a few instructions, or compiled for the caller's CPU")]

mod byte_gather;
mod cpu_feature_detection;
mod short_crc;
mod tag_search;

pub use byte_gather::{BytePicker, PickedBytes};
pub use cpu_feature_detection::Isa;
pub use short_crc::short_crc32c;

/// The size of a cache line.
const LINE_BYTES: usize = 64;

/// Prefetches the cache line in which element `at` begins. Unlike a load, it does not stall later
/// instructions. An index beyond the end of the slice is harmless.
#[inline(always)]
pub fn prefetch<T>(items: &[T], at: usize) {
    prefetch_line(items.as_ptr().wrapping_add(at).cast());
}

#[inline(always)]
fn prefetch_line(place: *const u8) {
    #[cfg(target_arch = "x86_64")]
    {
        use core::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        // SAFETY: PREFETCHh is a hint: it neither faults nor reads for the program, whatever the
        // address is (AMD64 manual, volume 3); every x86-64 processor has it.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(place.cast()) }
    }
    #[cfg(target_arch = "aarch64")]
    // SAFETY: PRFM is a hint of the base instruction set: it raises no data abort, whatever the
    // address is (Arm Architecture Reference Manual, "Prefetch memory").
    unsafe {
        core::arch::asm!(
            "prfm pldl1keep, [{}]",
            in(reg) place,
            options(readonly, nostack, preserves_flags),
        );
    }
    #[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
    let _ = place;
}

/// Prefetches every cache line of element `at`, whatever its alignment.
#[inline(always)]
pub fn prefetch_whole<T>(items: &[T], at: usize) {
    prefetch_start(items, at, size_of::<T>());
}

/// Prefetches the first `bytes` of element `at`.
#[inline(always)]
pub fn prefetch_start<T>(items: &[T], at: usize, bytes: usize) {
    let begins = items.as_ptr().wrapping_add(at).cast::<u8>();
    for line in (0..bytes).step_by(LINE_BYTES) {
        prefetch_line(begins.wrapping_add(line));
    }
    prefetch_line(begins.wrapping_add(bytes.saturating_sub(1)));
}

/// Prefetches the element at `address` of an array that is written in order. A cache line that it
/// shares with the following element may be left to that one. Any address is harmless.
#[inline(always)]
pub fn prefetch_next<T>(address: usize) {
    for line in (0..size_of::<T>()).step_by(LINE_BYTES) {
        prefetch_to_write(address.wrapping_add(line));
    }
}

/// Unlike a plain prefetch, this one also takes the line from a core that has read it.
#[inline(always)]
fn prefetch_to_write(address: usize) {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: PREFETCHW is a hint like PREFETCHh. Processors that lack it execute it as NOP.
    unsafe {
        core::arch::asm!("prefetchw [{}]", in(reg) address, options(nomem, nostack, preserves_flags));
    }
    #[cfg(target_arch = "aarch64")]
    // SAFETY: PRFM is a hint also when it prepares for a store: it writes nothing.
    unsafe {
        core::arch::asm!(
            "prfm pstl1keep, [{}]",
            in(reg) address,
            options(nomem, nostack, preserves_flags),
        );
    }
    #[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
    let _ = address;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefetching_any_index_is_harmless() {
        let items = [[1_u64; 8]; 4];
        for at in [0, 3, 4, 1 << 40, usize::MAX / 64, usize::MAX] {
            prefetch(&items, at);
            prefetch_whole(&items, at);
            prefetch_next::<[u64; 16]>(at);
        }
        prefetch::<u8>(&[], 0);
        assert_eq!(items, [[1; 8]; 4]);
    }
}
