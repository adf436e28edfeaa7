//! Counts the changes that a thread makes to links. Without the feature `sim` it does nothing.

#[cfg(feature = "sim")]
extern crate std;

#[cfg(feature = "sim")]
std::thread_local! {
    static CHANGES: core::cell::Cell<u64> = const { core::cell::Cell::new(0) };
}

/// Notes a write to a link, or a read from a ring, if `is_change`.
#[inline(always)]
pub(crate) fn note(is_change: bool) {
    #[cfg(feature = "sim")]
    CHANGES.set(CHANGES.get() + u64::from(is_change));
    let _ = is_change;
}

/// How often this thread has changed a ring, a watermark, a counter, a flag or a lease.
#[cfg(feature = "sim")]
#[must_use]
pub fn changes() -> u64 {
    CHANGES.get()
}
