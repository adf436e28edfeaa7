//! Until when something may be done: a moment that its writer moves on, or takes back.

use alloc::sync::Arc;
use core::sync::atomic::{AtomicU64, Ordering};
use gavel_types::Nanos;

/// Its own pair of cache lines, as a watermark's.
#[derive(Debug)]
#[repr(align(128))]
struct Line(AtomicU64);

/// Makes a lease that is not held.
#[must_use]
pub fn lease() -> (LeaseWriter, Lease) {
    let line = Arc::new(Line(AtomicU64::new(0)));
    (LeaseWriter { line: Arc::clone(&line) }, Lease { line })
}

/// The one writer.
#[derive(Debug)]
pub struct LeaseWriter {
    line: Arc<Line>,
}

impl LeaseWriter {
    /// Another reader of it.
    #[must_use]
    pub fn reader(&self) -> Lease {
        Lease { line: Arc::clone(&self.line) }
    }

    /// The lease holds until then (monotone time).
    #[inline]
    pub fn hold_until(&mut self, until: Nanos) {
        self.line.0.store(until.0, Ordering::Release);
    }

    /// Revokes the lease. A reader may still act on a deadline that it read earlier.
    #[inline]
    pub fn void(&mut self) {
        self.hold_until(Nanos(0));
    }
}

/// A reader. Clone it freely.
#[derive(Clone, Debug)]
pub struct Lease {
    line: Arc<Line>,
}

impl Lease {
    /// The lease's deadline (monotonic time); 0 if it is not held.
    #[must_use]
    #[inline]
    pub fn until(&self) -> Nanos {
        Nanos(self.line.0.load(Ordering::Acquire))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_moves_on_and_can_be_taken_back() {
        let (mut writer, reader) = lease();
        assert_eq!(reader.until(), Nanos(0));
        writer.hold_until(Nanos(7));
        assert_eq!(reader.clone().until(), Nanos(7));
        writer.void();
        assert_eq!(reader.until(), Nanos(0));
    }
}
