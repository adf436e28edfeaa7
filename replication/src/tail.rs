//! Archives the tail that a deposed primary must truncate.
//!
//! ```text
//! an append would truncate records that this node may have acknowledged to clients
//!   -> write an archive; hold the append until the archive is durable; then accept it
//! ```
//!
//! The window holds the newest log records in memory.
//!
//! Inputs -> outputs: the records to be truncated -> archives.
//! Invariants: an archive is durable before what it holds is cut off; it is never
//! replayed.
//! Limits: the records in the window. Older ones are committed, because a leader stops at half a
//! window of uncommitted records, apart from the first record of its term. Only half a window of
//! consecutive terms without a commit could exceed that; the oldest records are then truncated
//! without an archive. A crash between archiving and truncating archives the records again; index
//! and term identify the duplicates.
//! Not here: which records those are (`ExposedTerms`), files.

use crate::window::Window;
use gavel_contract::TailArchive;
use gavel_types::Index;

/// The progress of archiving.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    /// The log's current tail is not archived.
    #[default]
    None,
    /// The records `first..=last` are being archived; `next` is the first not yet submitted.
    Writing { first: Index, next: Index, last: Index },
    /// The records `first..=last` are durably archived.
    Kept { first: Index, last: Index },
}

#[derive(Debug)]
pub(crate) struct Tail<A> {
    archive: A,
    state: State,
    pub(crate) records: u64,
    pub(crate) failures: u64,
}

impl<A: TailArchive> Tail<A> {
    pub(crate) fn new(archive: A) -> Self {
        Self { archive, state: State::None, records: 0, failures: 0 }
    }

    /// True if the log from `first` to its end is archived. Otherwise starts archiving it.
    pub(crate) fn has(&mut self, window: &Window, first: Index) -> bool {
        let first = first.max(window.first());
        if first > window.last() {
            return true;
        }
        let all = (first, window.last());
        match self.state {
            State::Kept { first, last } if first <= all.0 && last >= all.1 => true,
            State::Writing { .. } => false,
            _ => {
                self.write(window, first, first, window.last());
                false
            }
        }
    }

    /// Submits the records from `next` up to `last`, or up to where the window's ring wraps.
    fn write(&mut self, window: &Window, first: Index, next: Index, last: Index) {
        let Some([part, _]) = window.between(next, last) else {
            self.failures += 1;
            self.state = State::None;
            return;
        };
        self.archive.submit(part);
        self.state = State::Writing { first, next: Index(next.0 + part.len() as u64), last };
    }

    pub(crate) fn is_writing(&self) -> bool {
        matches!(self.state, State::Writing { .. })
    }

    /// Advances a pending write. True if anything happened.
    pub(crate) fn poll(&mut self, window: &Window) -> bool {
        let State::Writing { first, next, last } = self.state else { return false };
        match self.archive.poll() {
            Ok(false) => return false,
            Ok(true) if next <= last => self.write(window, first, next, last),
            Ok(true) => {
                self.records += last.0 - first.0 + 1;
                self.state = State::Kept { first, last };
            }
            // Nothing is truncated; the next conflicting append tries again.
            Err(_) => {
                self.failures += 1;
                self.state = State::None;
            }
        }
        true
    }

    /// Invalidates the archive, because the log's tail has changed.
    pub(crate) fn changed(&mut self) {
        self.state = match self.state {
            // Let the pending write finish, but count it as covering no record.
            State::Writing { next, .. } => {
                State::Writing { first: next, next, last: Index(next.0 - 1) }
            }
            _ => State::None,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::END_OF_TERM;
    use alloc::vec::Vec;
    use gavel_contract::StoreFault;
    use gavel_types::LogRecord;

    #[derive(Default)]
    struct Archive(Vec<u64>);

    impl TailArchive for Archive {
        fn submit(&mut self, records: &[LogRecord]) {
            self.0.extend(records.iter().map(|record| record.stamp.index.0));
        }

        fn poll(&mut self) -> Result<bool, StoreFault> {
            Ok(true)
        }
    }

    #[test]
    fn a_tail_longer_than_the_window_is_archived_from_the_start_of_the_window() {
        let mut window = Window::new(4, Index(0));
        for index in 1..=10 {
            let mut record = END_OF_TERM;
            record.stamp.index = Index(index);
            window.push(&record);
        }
        let mut tail = Tail::new(Archive::default());
        assert!(!tail.has(&window, Index(3)), "it is being written");
        while tail.poll(&window) {}
        assert!(tail.has(&window, Index(3)));
        assert_eq!((tail.archive.0, tail.records, tail.failures), (vec![7, 8, 9, 10], 4, 0));
    }
}
