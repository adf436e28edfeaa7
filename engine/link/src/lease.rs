//! A shared deadline until which a primary may answer clients. Its writer extends or revokes it.

use crate::change_count;
use alloc::sync::Arc;
use core::sync::atomic::{AtomicU64, Ordering};
use gavel_types::Nanos;

/// Aligned to a pair of cache lines, so that polling it does not disturb neighbouring data.
#[derive(Debug)]
#[repr(align(128))]
struct Line(AtomicU64);

/// Makes a lease that is not held.
#[must_use]
pub fn lease() -> (LeaseWriter, Lease) {
    let line = Arc::new(Line(AtomicU64::new(0)));
    (LeaseWriter { line: Arc::clone(&line) }, Lease { line })
}

/// The only writer of a [`Lease`].
#[derive(Debug)]
pub struct LeaseWriter {
    line: Arc<Line>,
}

impl LeaseWriter {
    /// Makes another reader of this lease.
    #[must_use]
    pub fn reader(&self) -> Lease {
        Lease { line: Arc::clone(&self.line) }
    }

    /// Sets the lease's deadline (monotone time).
    #[inline]
    pub fn hold_until(&mut self, until: Nanos) {
        change_count::note(true);
        self.line.0.store(until.0, Ordering::Release);
    }

    /// Revokes the lease. A reader may still act on a deadline that it read earlier.
    #[inline]
    pub fn void(&mut self) {
        self.hold_until(Nanos(0));
    }
}

/// Reads a lease's deadline. Clone it freely.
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
    fn a_lease_can_be_extended_and_revoked() {
        let (mut writer, reader) = lease();
        assert_eq!(reader.until(), Nanos(0));
        writer.hold_until(Nanos(7));
        assert_eq!(reader.clone().until(), Nanos(7));
        writer.void();
        assert_eq!(reader.until(), Nanos(0));
    }
}
