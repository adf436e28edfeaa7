//! Applies log records in small batches.
//!
//! Inputs -> outputs: records one by one -> a machine that has applied them, and their reports.
//! Invariants: records are applied in order and completely; none is pending after
//! [`Batch::finish`].
//! Limits: at most [`RECORDS`] records are buffered.
//! Not here: where records come from (recovery).
//!
//! Most records miss the cache. Prefetching for a batch lets those misses overlap.

use alloc::vec::Vec;
use gavel_contract::{Machine, Outbox};
use gavel_types::LogRecord;

/// The batch size: this many records are prefetched before the first is applied.
pub(crate) const RECORDS: usize = 32;

/// Records buffered until the batch is full.
pub(crate) struct Batch {
    records: Vec<LogRecord>,
}

impl Batch {
    pub(crate) fn new() -> Self {
        Self { records: Vec::with_capacity(RECORDS) }
    }

    /// Buffers a record, and applies the batch if it is now full.
    #[inline]
    pub(crate) fn push(
        &mut self,
        record: &LogRecord,
        machine: &mut impl Machine,
        out: &mut impl Outbox,
    ) {
        self.records.push(*record);
        if self.records.len() == RECORDS {
            self.finish(machine, out);
        }
    }

    /// Applies all buffered records.
    pub(crate) fn finish(&mut self, machine: &mut impl Machine, out: &mut impl Outbox) {
        machine.prefetch(&self.records);
        self.records.iter().for_each(|record| machine.apply_whole(record, out));
        self.records.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Tally, negotiate, order, plan};
    use gavel_session::Sessioned;
    use gavel_types::{Command, Index, Nanos, Stamp, Term};

    fn record(index: u64, command: Command) -> LogRecord {
        let stamp = Stamp { index: Index(index), term: Term(1), time: Nanos(index) };
        LogRecord { stamp, command }
    }

    #[test]
    fn any_number_of_records_is_applied_once_and_in_order() {
        for count in [0, 1, RECORDS - 1, RECORDS, RECORDS + 1, 3 * RECORDS, 100] {
            let mut machine = Sessioned::new(&plan().session, Tally::default());
            let mut batch = Batch::new();
            batch.push(&record(1, negotiate(0)), &mut machine, &mut gavel_contract::Discard);
            for n in 1..=count as u64 {
                batch.push(
                    &record(n + 1, order(0, n, n % 5)),
                    &mut machine,
                    &mut gavel_contract::Discard,
                );
            }
            batch.finish(&mut machine, &mut gavel_contract::Discard);
            batch.finish(&mut machine, &mut gavel_contract::Discard);
            assert_eq!(machine.applied(), Index(count as u64 + 1));
            let names: Vec<u64> = (1..=count as u64).collect();
            assert_eq!(machine.machine().orders, names);
        }
    }
}
