//! A log without its entries: where it ends, and which term wrote which part of it.
//!
//! Inputs -> outputs: indexes and terms -> what matches, what conflicts, what is durable.
//! Invariants: runs rise in index and in term and leave no gap after `base`; `durable` <= `last`; a
//! truncation raises the generation, and write completions of older generations are ignored.
//! Limits: [`RUNS_MAX`] runs without allocating; never more runs than entries.
//! Not here: entries, and what is committed.
//! Source: Raft 5.3; the runs are all that its rules ask of a log.

use crate::limits::{RUNS_MAX, RUNS_PER_MESSAGE};
use alloc::vec::Vec;
use gavel_types::{Index, LogId, LogPosition, Term, TermRun};

/// The term runs of one message, at most [`RUNS_PER_MESSAGE`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Runs {
    len: u8,
    runs: [TermRun; RUNS_PER_MESSAGE],
}

impl Runs {
    #[must_use]
    #[inline]
    pub fn one(run: TermRun) -> Self {
        let mut runs = Self::default();
        runs.push(run);
        runs
    }

    /// Adds a run. False if the list is full.
    #[inline]
    pub fn push(&mut self, run: TermRun) -> bool {
        let has_room = usize::from(self.len) < RUNS_PER_MESSAGE;
        if has_room {
            self.runs[usize::from(self.len)] = run;
            self.len += 1;
        }
        has_room
    }

    #[must_use]
    #[inline]
    pub fn as_slice(&self) -> &[TermRun] {
        &self.runs[..usize::from(self.len)]
    }

    /// True if the runs cover `first..=last`, with rising terms between `after` and `until`.
    #[must_use]
    #[inline]
    pub fn are_sound(&self, first: Index, last: Index, after: Term, until: Term) -> bool {
        let runs = self.as_slice();
        let begins = match runs.first() {
            Some(run) => run.first_index == first && run.term >= after && first <= last,
            None => first > last,
        };
        let rises = runs
            .windows(2)
            .all(|two| two[0].first_index < two[1].first_index && two[0].term < two[1].term);
        let ends = runs.last().is_none_or(|run| run.first_index <= last && run.term <= until);
        begins && rises && ends
    }
}

/// The core's view of a log: indexes and terms, without entries.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Log {
    /// The index and term of the last compacted entry.
    base: LogId,
    runs: Vec<TermRun>,
    last: Index,
    durable: Index,
    generation: u32,
}

impl Log {
    /// Creates the log found at startup, all of which is durable.
    ///
    /// # Panics
    /// If the runs do not cover what lies after `base`.
    #[must_use]
    pub fn new(base: LogId, runs: &[TermRun], last: Index, generation: u32) -> Self {
        assert!(last >= base.index, "a log does not end before its base");
        let mut kept = Vec::with_capacity(RUNS_MAX.max(runs.len()) + 1);
        kept.extend_from_slice(runs);
        let log = Self { base, runs: kept, last, durable: last, generation };
        let begins =
            log.runs.first().map_or(last == base.index, |run| run.first_index == base.index.next());
        assert!(begins, "runs cover the log from its base on");
        log
    }

    /// The index and term of the last entry.
    #[must_use]
    #[inline]
    pub fn last(&self) -> LogId {
        LogId { term: self.runs.last().map_or(self.base.term, |run| run.term), index: self.last }
    }

    /// The index and term of the last compacted entry.
    #[must_use]
    #[inline]
    pub fn base(&self) -> LogId {
        self.base
    }

    /// The end of the contiguous prefix that is on this node's disk.
    #[must_use]
    #[inline]
    pub fn durable(&self) -> Index {
        self.durable
    }

    /// How often the log was truncated.
    #[must_use]
    #[inline]
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// The term runs, oldest first.
    #[must_use]
    pub fn runs(&self) -> &[TermRun] {
        &self.runs
    }

    /// The position of the run that holds `index`, which must be after `base`.
    #[inline]
    fn run_at(&self, index: Index) -> usize {
        // Nearly all lookups are in the last run.
        match self.runs.last() {
            Some(run) if run.first_index <= index => self.runs.len() - 1,
            _ => self.runs.partition_point(|run| run.first_index <= index) - 1,
        }
    }

    /// The term at an index, if the log knows it.
    #[must_use]
    #[inline]
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index > self.last || index < self.base.index {
            return None;
        }
        if index == self.base.index {
            return Some(self.base.term);
        }
        Some(self.runs[self.run_at(index)].term)
    }

    /// Appends up to `last` in `term`.
    ///
    /// # Panics
    /// If `last` or the term falls.
    #[inline]
    pub fn append(&mut self, term: Term, last: Index) {
        let newest = self.last().term;
        assert!(last >= self.last && term >= newest, "a log grows by rising term");
        if last == self.last {
            return;
        }
        if self.runs.is_empty() || newest != term {
            self.runs.push(TermRun { first_index: self.last.next(), term });
        }
        self.last = last;
    }

    /// Removes all entries after `keep`, and raises the generation.
    ///
    /// # Panics
    /// If `keep` lies before `base` or is the end.
    pub fn truncate(&mut self, keep: Index) {
        assert!(keep >= self.base.index && keep < self.last, "a truncation cuts the end off");
        while self.runs.last().is_some_and(|run| run.first_index > keep) {
            self.runs.pop();
        }
        self.last = keep;
        self.durable = self.durable.min(keep);
        // SAFETY 1: write completions of truncated entries must not count for their replacements.
        self.generation += 1;
    }

    /// Records that the log is durable up to `at`. True if the durable index advanced.
    #[inline]
    pub fn set_durable(&mut self, at: LogPosition) -> bool {
        // SAFETY 1: a completion of an older generation is for entries that may have been replaced.
        let is_news = at.generation == self.generation && at.index > self.durable;
        if is_news {
            assert!(at.index <= self.last, "what is durable was appended");
            self.durable = at.index;
        }
        is_news
    }

    /// Forgets the runs up to `index`, which a snapshot holds.
    pub fn compact(&mut self, index: Index) {
        let Some(term) = self.term_at(index) else { return };
        let gone = self.runs.partition_point(|run| run.first_index <= index);
        if gone > 0 {
            // Keep the run that holds the index, unless it ends there.
            let ends = self.runs.get(gone).map_or(self.last, |run| Index(run.first_index.0 - 1));
            let keep = usize::from(ends > index);
            self.runs.drain(..gone - keep);
            if keep == 1 {
                self.runs[0].first_index = index.next();
            }
        }
        self.base = LogId { term, index };
    }

    /// Installs a snapshot (Raft 7). Later entries are kept if the log has the snapshot's last
    /// entry; returns true in that case.
    pub fn restore(&mut self, mark: LogId) -> bool {
        if self.term_at(mark.index) == Some(mark.term) {
            self.compact(mark.index);
            self.durable = self.durable.max(mark.index);
            return true;
        }
        self.runs.clear();
        self.base = mark;
        self.last = mark.index;
        self.durable = mark.index;
        self.generation += 1;
        false
    }

    /// The runs after `prev` up to `last`, and the last index that they cover, which is lower than
    /// `last` if there are more runs than a message carries.
    #[inline]
    pub fn runs_between(&self, prev: Index, last: Index) -> (Runs, Index) {
        let mut runs = Runs::default();
        if prev >= last {
            return (runs, prev);
        }
        let mut at = self.run_at(prev.next());
        runs.push(TermRun { first_index: prev.next(), term: self.runs[at].term });
        loop {
            at += 1;
            match self.runs.get(at) {
                Some(run) if run.first_index <= last => {
                    if !runs.push(*run) {
                        return (runs, Index(run.first_index.0 - 1));
                    }
                }
                _ => return (runs, last),
            }
        }
    }

    /// The newest runs at or below `top`, oldest of them first.
    pub fn runs_below(&self, top: Index) -> Runs {
        let mut runs = Runs::default();
        let top = top.min(self.last);
        if top > self.base.index {
            let end = self.run_at(top) + 1;
            for run in &self.runs[end.saturating_sub(RUNS_PER_MESSAGE)..end] {
                runs.push(*run);
            }
        }
        runs
    }

    /// The first index at which `runs` and this log differ; None if they agree where they overlap.
    #[inline]
    pub fn conflict(&self, runs: &[TermRun], last: Index) -> Option<Index> {
        let end = last.min(self.last);
        for (place, run) in runs.iter().enumerate() {
            let run_end =
                runs.get(place + 1).map_or(end, |next| Index(next.first_index.0 - 1)).min(end);
            if run.first_index > run_end {
                break;
            }
            let own = self.run_at(run.first_index);
            if self.runs[own].term != run.term {
                return Some(run.first_index);
            }
            if let Some(next) = self.runs.get(own + 1).filter(|next| next.first_index <= run_end) {
                return Some(next.first_index);
            }
        }
        None
    }

    /// The highest index, at most `top`, at which this log agrees with a log that has the runs
    /// `theirs`. If there is none within those runs, the index just before them.
    ///
    /// Entries with the same index and term are equal, as are all before them (Raft 5.3). So the
    /// logs diverge after that index, and one rejection finds it if it lies within the reported
    /// runs.
    pub fn parting(&self, theirs: &[TermRun], top: Index) -> Index {
        let mut end = top;
        for run in theirs.iter().rev() {
            let own = self.runs.iter().position(|own| own.term == run.term);
            if let Some(own) = own {
                let own_last =
                    self.runs.get(own + 1).map_or(self.last, |n| Index(n.first_index.0 - 1));
                let both_first = run.first_index.max(self.runs[own].first_index);
                let both_last = end.min(own_last);
                if both_last >= both_first {
                    return both_last;
                }
            }
            end = Index(run.first_index.0 - 1);
        }
        end.min(self.last)
    }
}

#[cfg(test)]
mod tests;
