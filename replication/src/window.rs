//! The newest records of the log, in memory. They are sent to peers from here, and archived from
//! here before a truncation.
//!
//! Inputs -> outputs: records in log order -> slices of them.
//! Invariants: what it holds is the end of the log, without a gap.
//! Limits: as many records as it was made for; all of its memory is touched at the start.
//! Not here: older records (links.rs, `SupplyLinks`).

use crate::END_OF_TERM;
use alloc::vec::Vec;
use gavel_types::{Index, LogRecord, Nanos};

#[derive(Debug)]
pub(crate) struct Window {
    slots: Vec<LogRecord>,
    /// The index of the oldest record in the window.
    first: u64,
    /// The index of the next record to be pushed.
    next: u64,
    /// The time of the record that the window began after. No later record is older.
    began: Nanos,
}

impl Window {
    /// Creates an empty window whose first record will follow `last`.
    pub(crate) fn new(records: usize, last: Index) -> Self {
        assert!(records.is_power_of_two(), "a window's length is a power of two");
        let next = last.next().0;
        Self { slots: alloc::vec![END_OF_TERM; records], first: next, next, began: Nanos(0) }
    }

    /// Sets the time of the record that the window begins after.
    pub(crate) fn since(self, began: Nanos) -> Self {
        Self { began, ..self }
    }

    /// A time that the next record must not lie before.
    #[inline]
    pub(crate) fn last_time(&self) -> Nanos {
        match self.first < self.next {
            true => self.slots[self.place(self.next - 1)].stamp.time,
            false => self.began,
        }
    }

    #[inline]
    fn place(&self, index: u64) -> usize {
        index as usize & (self.slots.len() - 1)
    }

    /// The index of the oldest record in the window, if it is not empty.
    #[inline]
    pub(crate) fn first(&self) -> Index {
        Index(self.first)
    }

    /// Where the log ends.
    #[inline]
    pub(crate) fn last(&self) -> Index {
        Index(self.next - 1)
    }

    #[inline]
    pub(crate) fn push(&mut self, record: &LogRecord) {
        assert!(record.stamp.index.0 == self.next, "a log has no gap");
        let place = self.place(self.next);
        self.slots[place] = *record;
        self.next += 1;
        self.first += u64::from(self.next - self.first > self.slots.len() as u64);
    }

    /// Appends consecutive records.
    #[inline]
    pub(crate) fn extend(&mut self, records: &[LogRecord]) {
        match records {
            [lone] => self.push(lone),
            _ => self.copy_runs(records),
        }
    }

    fn copy_runs(&mut self, mut records: &[LogRecord]) {
        while !records.is_empty() {
            let place = self.place(self.next);
            let (run, rest) = records.split_at(records.len().min(self.slots.len() - place));
            self.slots[place..][..run.len()].copy_from_slice(run);
            self.next += run.len() as u64;
            assert!(run[run.len() - 1].stamp.index == self.last(), "a log has no gap");
            records = rest;
        }
        self.first = self.first.max(self.next.saturating_sub(self.slots.len() as u64));
    }

    /// Drops the records after `keep`.
    pub(crate) fn cut(&mut self, keep: Index) {
        self.next = self.next.min(keep.next().0);
        self.first = self.first.min(self.next);
    }

    /// The records `from..=last`, in two slices if the ring wraps. None if any is not in the
    /// window.
    #[inline]
    pub(crate) fn between(&self, from: Index, last: Index) -> Option<[&[LogRecord]; 2]> {
        if from.0 < self.first || last.0 >= self.next || from > last {
            return None;
        }
        let begin = self.place(from.0);
        let end = self.place(last.0);
        Some(match begin <= end {
            true => [&self.slots[begin..=end], &[]],
            false => [&self.slots[begin..], &self.slots[..=end]],
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(index: u64) -> LogRecord {
        let mut record = END_OF_TERM;
        record.stamp.index = Index(index);
        record
    }

    fn indexes(window: &Window, from: u64, last: u64) -> Option<Vec<u64>> {
        let slices = window.between(Index(from), Index(last))?;
        Some(slices.into_iter().flatten().map(|record| record.stamp.index.0).collect())
    }

    #[test]
    fn the_window_holds_only_the_newest_records() {
        let mut window = Window::new(4, Index(10));
        assert_eq!((window.last(), indexes(&window, 10, 10)), (Index(10), None));
        (11..=17).for_each(|index| window.push(&record(index)));
        assert_eq!(indexes(&window, 14, 17), Some(vec![14, 15, 16, 17]));
        assert_eq!(indexes(&window, 13, 17), None);
        assert_eq!(indexes(&window, 15, 18), None);
        window.cut(Index(15));
        assert_eq!((window.last(), indexes(&window, 14, 15)), (Index(15), Some(vec![14, 15])));
        window.push(&record(16));
        window.cut(Index(3));
        assert_eq!((window.last(), indexes(&window, 3, 3)), (Index(3), None));
    }
}
