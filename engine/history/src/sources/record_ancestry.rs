//! Finds which of the sources' records lead to a given one.
//!
//! All earlier records of its term do. The record before a term's first is the one that some source
//! holds just before it. The highest term at an index would be wrong: see Raft's figure 8.

use super::{Extent, Source};
use gavel_types::{Index, LogId, Term, TermRun};
use std::cmp::Reverse;
use std::ops::RangeInclusive;

/// The records after `after` up to `last`, of which each is intact in some source.
#[derive(Clone, Debug)]
pub struct Chain {
    /// If no source tells this record's term, it is taken to be that of the next record.
    pub after: LogId,
    pub last: LogId,
    /// Newest first. The oldest begins with `after`.
    runs: Vec<TermRun>,
}

impl Chain {
    /// The longest chain that ends with `last`. It has no records if no source holds that one.
    pub fn ending_with(sources: &[Source], last: LogId) -> Self {
        Self::of(sources.iter().flat_map(Source::extents).collect(), last)
    }

    fn of(mut extents: Vec<&Extent>, last: LogId) -> Self {
        extents.sort_unstable_by_key(|extent| Reverse(LogId::from(extent.last)));
        let mut after = last;
        let mut runs = Vec::new();
        for extent in extents {
            if extent.has(after) {
                after.index = Index(extent.first.0 - 1);
            }
            if (extent.last.term, extent.first) == (after.term, after.index.next())
                && let Some(before) = extent.before.filter(|term| *term < after.term)
            {
                runs.push(TermRun { term: after.term, first_index: extent.first });
                after.term = before;
            }
        }
        runs.push(TermRun { term: after.term, first_index: after.index });
        Self { after, last, runs }
    }

    /// The chain that ends with the newest record of `among` before this chain's missing one.
    pub fn before(&self, sources: &[Source], among: &[Source]) -> Option<Self> {
        let extents = among.iter().flat_map(Source::extents);
        let ends = extents
            .filter(|it| it.first <= self.after.index)
            .map(|it| LogId { term: it.last.term, index: it.last.index.min(self.after.index) });
        let states = among.iter().flat_map(Source::snapshots).map(|it| LogId::from(it.last));
        let is_earlier =
            |it: &LogId| *it < self.after && (Index(1)..=self.after.index).contains(&it.index);
        Some(Self::ending_with(sources, ends.chain(states).filter(is_earlier).max()?))
    }

    /// The term of a record of the chain, or of `after`.
    pub(crate) fn term_at(&self, index: Index) -> Option<Term> {
        let run = self.runs.get(self.runs.partition_point(|run| run.first_index > index))?;
        (index <= self.last.index).then_some(run.term)
    }

    /// True for a record of the chain, and for `after`.
    pub fn has(&self, record: LogId) -> bool {
        self.term_at(record.index).is_some_and(|it| it == record.term || record.index == Index(0))
    }

    /// The last record that this chain shares with another log, which `holds` its own records.
    pub(crate) fn last_shared(&self, holds: impl Fn(Term, Index) -> bool) -> Index {
        let mut shared = self.after.index.0;
        let mut parted = self.last.index.0 + 1;
        while shared + 1 < parted {
            let middle = Index(shared.midpoint(parted));
            match self.term_at(middle).is_some_and(|term| holds(term, middle)) {
                true => shared = middle.0,
                false => parted = middle.0,
            }
        }
        Index(shared)
    }

    /// The records of an extent that belong to the chain. They are always its first ones.
    pub(crate) fn part_of(&self, extent: &Extent) -> Option<RangeInclusive<Index>> {
        let term = extent.last.term;
        let later = &self.runs[..self.runs.partition_point(|run| run.term > term)];
        let end = later.last().map_or(self.last.index, |run| Index(run.first_index.0 - 1));
        self.has(LogId { term, index: extent.first })
            .then(|| extent.first..=end.min(extent.last.index))
    }
}

#[cfg(test)]
mod tests {
    use super::super::Location;
    use super::*;
    use gavel_types::{Nanos, Stamp};

    fn extent(before: Option<u64>, term: u64, [first, last]: [u64; 2]) -> Extent {
        Extent {
            first: Index(first),
            last: Stamp { index: Index(last), term: Term(term), time: Nanos(0) },
            before: before.map(Term),
            commit: Index(0),
            location: Location::ArchiveFile(0),
        }
    }

    fn parts(extents: &[Extent]) -> Vec<Option<[u64; 2]>> {
        let last = extents.iter().map(|it| LogId::from(it.last)).max().unwrap();
        let chain = Chain::of(extents.iter().collect(), last);
        extents.iter().map(|it| chain.part_of(it).map(|it| [it.start().0, it.end().0])).collect()
    }

    #[test]
    fn an_overwritten_tail_does_not_count_even_if_it_is_longer_or_of_a_higher_term() {
        let extents = [
            extent(Some(0), 1, [1, 9]),
            extent(Some(1), 2, [2, 3]),
            extent(Some(1), 3, [2, 8]),
            extent(Some(2), 4, [4, 4]),
        ];
        assert_eq!(parts(&extents), [Some([1, 1]), Some([2, 3]), None, Some([4, 4])]);
    }

    #[test]
    fn a_chain_shares_no_record_that_a_rollback_has_undone() {
        let extents = [extent(Some(0), 1, [1, 4]), extent(Some(1), 2, [5, 9])];
        let chain = Chain::of(extents.iter().collect(), extents[1].last.into());
        for kept in (0..=9).map(Index) {
            let holds = |term, index| index <= kept && chain.term_at(index) == Some(term);
            assert_eq!(chain.last_shared(holds), kept);
        }
    }

    #[test]
    fn damage_is_bridged_within_a_term_but_the_record_before_a_term_is_not_guessed() {
        let mut extents =
            vec![extent(Some(0), 1, [1, 4]), extent(None, 2, [5, 6]), extent(None, 2, [7, 9])];
        assert_eq!(parts(&extents), [None, Some([5, 6]), Some([7, 9])]);
        extents.push(extent(Some(1), 2, [5, 5]));
        assert_eq!(parts(&extents)[0], Some([1, 4]));
    }
}
