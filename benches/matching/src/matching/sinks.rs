//! The outboxes that receive the reports of a measured book.
//!
//! Inputs -> outputs: reports -> a tally of trades.
//! Invariants: a trade has two consecutive reports, the aggressor's first; [`Sink::is_sound`] is
//! false if one is missing.
//! Not here: comparing the tally with the expected one.

use crate::workload::Tally;
use gavel_contract::Outbox;
use gavel_types::{ExecTrade, OrderState, Report, ReportKind};
use std::hint::black_box;
use std::mem::offset_of;
use std::sync::atomic::{AtomicU64, Ordering};

/// An outbox that counts trades.
pub trait Sink: Outbox {
    /// Publishes the written reports to the reader. Timed, once a block.
    fn publish(&mut self) {}

    /// Consumes the published reports, to make room. Not timed.
    fn drain(&mut self) {}

    fn tally(&self) -> Tally;

    /// The number of reports, or 0 if this sink does not count them.
    fn reports(&self) -> u64;

    /// False if a trade was reported only for one of its two orders.
    fn is_sound(&self) -> bool;
}

/// A sink that counts trades and discards all reports.
#[derive(Clone, Copy, Debug, Default)]
pub struct Count {
    tally: Tally,
    /// The ClOrdID of a trade's aggressor, until the maker's report arrives.
    aggressor: u64,
    is_half: bool,
}

/// Reads a field of a report's body without validation, since the book has just written it.
#[inline]
fn number(report: &Report, offset: usize) -> u64 {
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&report.body[offset..offset + 8]);
    u64::from_le_bytes(bytes)
}

const CL_ORD_ID: usize = offset_of!(ExecTrade, order) + offset_of!(OrderState, cl_ord_id);
const LAST_PX: usize = offset_of!(ExecTrade, last_px);
const LAST_QTY: usize = offset_of!(ExecTrade, last_qty);

impl Count {
    #[inline(always)]
    fn take(&mut self, report: &Report) {
        if report.kind != ReportKind::Trade.code() {
            return;
        }
        let cl_ord_id = number(report, CL_ORD_ID);
        if self.is_half {
            let price = number(report, LAST_PX) as i64;
            self.tally.trade(cl_ord_id, self.aggressor, price, number(report, LAST_QTY));
        }
        self.aggressor = cl_ord_id;
        self.is_half = !self.is_half;
    }
}

impl Outbox for Count {
    const IS_HOT: bool = true;

    #[inline]
    fn free(&self) -> usize {
        usize::MAX
    }

    #[inline(always)]
    fn push(&mut self, report: Report) {
        self.take(&report);
    }
}

impl Sink for Count {
    fn tally(&self) -> Tally {
        self.tally
    }

    fn reports(&self) -> u64 {
        0
    }

    fn is_sound(&self) -> bool {
        !self.is_half
    }
}

/// A sink that stores whole reports in a ring, as the executor does for another thread. They are
/// counted outside the timed part.
#[derive(Debug)]
pub struct Ring {
    slots: Box<[Report]>,
    written: u64,
    drained: u64,
    published: AtomicU64,
    count: Count,
}

impl Ring {
    /// # Panics
    /// If `slots` is not a power of two.
    #[must_use]
    pub fn new(slots: usize) -> Self {
        assert!(slots.is_power_of_two(), "a ring has a power of two of slots");
        let empty: Report = zerocopy::FromZeros::new_zeroed();
        Self {
            slots: vec![empty; slots].into_boxed_slice(),
            written: 0,
            drained: 0,
            published: AtomicU64::new(0),
            count: Count::default(),
        }
    }
}

impl Outbox for Ring {
    const IS_HOT: bool = true;

    #[inline]
    fn free(&self) -> usize {
        self.slots.len() - (self.written - self.drained) as usize
    }

    #[inline(always)]
    fn push(&mut self, report: Report) {
        let at = self.written as usize & (self.slots.len() - 1);
        gavel_simd::prefetch_whole(&self.slots, at + 4);
        self.slots[at] = report;
        self.written += 1;
    }
}

impl Sink for Ring {
    #[inline]
    fn publish(&mut self) {
        self.published.store(self.written, Ordering::Release);
    }

    fn drain(&mut self) {
        let until = self.published.load(Ordering::Acquire);
        while self.drained < until {
            let at = self.drained as usize & (self.slots.len() - 1);
            self.count.take(black_box(&self.slots[at]));
            self.drained += 1;
        }
    }

    fn tally(&self) -> Tally {
        self.count.tally
    }

    fn reports(&self) -> u64 {
        self.written
    }

    fn is_sound(&self) -> bool {
        self.count.is_sound() && self.drained == self.written
    }
}
