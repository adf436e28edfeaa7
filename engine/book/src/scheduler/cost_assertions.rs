//! Counts the orders and levels that each call into the book reads, and asserts an upper bound.
//!
//! Invariants: from version 5 of the rules on, a call makes at most `Book::reads_max` reads, plus
//! [`READS_PER_REPORT`] for each execution report. The only exception is work that must finish
//! within one record, which RULES.md lists under *Steps*.
//! Limits: it counts only with the feature `verify`, and costs nothing without.

#[cfg(feature = "verify")]
use crate::book::Book;
#[cfg(feature = "verify")]
use gavel_types::Feature;

/// The accesses to orders and levels that each execution report allows. Matching accesses an order
/// several times when it trades.
#[cfg(feature = "verify")]
const READS_PER_REPORT: u64 = 48;

#[cfg(feature = "verify")]
impl Book {
    /// The accesses to orders and levels so far.
    #[must_use]
    pub fn reads(&self) -> u64 {
        self.orders.meter.reads.get() + self.levels.meter.reads.get()
    }

    /// The reads that any call may make, in addition to those allowed for each of its reports.
    #[must_use]
    pub fn reads_max(&self) -> u64 {
        let levels = self.regime.limits.levels_max.min(self.orders.capacity());
        8_192 + 128 * u64::from(self.step_reports) + 16 * u64::from(levels)
    }

    /// Begins to count the reads of a call.
    pub(crate) fn begin_metering(&mut self) {
        self.scheduler.metered =
            self.has(Feature::BoundedWork).then(|| (self.reads(), self.counters.exec));
    }

    /// # Panics
    /// If the call has read more orders and levels since `begin_metering` than its bound allows.
    pub(crate) fn end_metering(&mut self) {
        let Some((reads, exec)) = self.scheduler.metered.take() else { return };
        let reads = self.reads() - reads;
        let reports = self.counters.exec - exec;
        let most = self.reads_max().saturating_add(reports.saturating_mul(READS_PER_REPORT));
        assert!(reads <= most, "a record costs what it changes: {reads} reads, {reports} reports");
    }
}

#[cfg(not(feature = "verify"))]
impl crate::book::Book {
    #[inline(always)]
    pub(crate) fn begin_metering(&mut self) {}

    #[inline(always)]
    pub(crate) fn end_metering(&mut self) {}
}
