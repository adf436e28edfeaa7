//! Archives the tail that a deposed primary must truncate.
//!
//! ```text
//! an append that would cut off what this node may have told clients of
//!   -> write an archive; hold the append back until it is durable; then take it
//! ```
//!
//! Inputs -> outputs: the part of the log that is at stake -> archives.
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

/// How far an archive is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    /// There is none of the log's end.
    #[default]
    None,
    /// These are being written, `next` behind them; all up to `last` are to be.
    Writing { first: Index, next: Index, last: Index },
    /// These are durable.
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

    /// True if the log from `first` to its end is in an archive; else one is being written from now
    /// on.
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

    /// Writes from `next` on: up to `last`, or to where the window begins again.
    fn write(&mut self, window: &Window, first: Index, next: Index, last: Index) {
        let Some([part, _]) = window.between(next, last) else {
            self.failures += 1;
            self.state = State::None;
            return;
        };
        self.archive.submit(part);
        self.state = State::Writing { first, next: Index(next.0 + part.len() as u64), last };
    }

    /// Goes on; true if something happened.
    pub(crate) fn poll(&mut self, window: &Window) -> bool {
        let State::Writing { first, next, last } = self.state else { return false };
        match self.archive.poll() {
            Ok(false) => return false,
            Ok(true) if next <= last => self.write(window, first, next, last),
            Ok(true) => {
                self.records += last.0 - first.0 + 1;
                self.state = State::Kept { first, last };
            }
            // Nothing is cut off; the next append that would do so tries again.
            Err(_) => {
                self.failures += 1;
                self.state = State::None;
            }
        }
        true
    }

    /// The log's end is another one now.
    pub(crate) fn changed(&mut self) {
        self.state = match self.state {
            // What is being written is written; it stands for nothing.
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
    fn a_tail_that_reaches_beyond_the_window_is_kept_as_far_as_that_goes() {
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
