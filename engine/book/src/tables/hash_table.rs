//! A hash table of fixed size with linear probing, whose empty rows are zero.
//!
//! Invariants: a row never moves. Where it lies depends on the table's history, so nothing that is
//! saved or reported may follow the table's order.
//! Source: the overflow counts of Folly's F14, which need no tombstones.

use alloc::vec::Vec;
use zerocopy::FromZeros;

/// 2^64 over the golden ratio. Its multiples spread consecutive numbers most evenly.
pub(crate) const GOLDEN: u64 = 0x9E37_79B9_7F4A_7C15;

/// The bound of the offset in [`Row::hash`].
pub(crate) const NEIGHBOURS: usize = 4;

pub(crate) trait Row: Copy + FromZeros {
    /// The default key is that of an empty row.
    type Key: Copy + Default + Ord;

    fn key(&self) -> Self::Key;

    /// A hash whose high bits give a place, and an offset from that place.
    fn hash(key: Self::Key) -> (u64, usize);

    #[inline(always)]
    fn is_empty(&self) -> bool {
        self.key() == Self::Key::default()
    }
}

/// A vector of zeros, which costs no memory until it is used or locked.
pub(crate) fn zeroed<T: FromZeros>(len: usize) -> Vec<T> {
    T::new_vec_zeroed(len).expect("the host has memory for the configured limits")
}

#[derive(Debug)]
pub(crate) struct Table<R> {
    pub(crate) rows: Vec<R>,
    /// By place: how many rows have had to go beyond it. A count that reaches its maximum stays.
    passed: Vec<u16>,
    shift: u32,
    len: u32,
}

impl<R: Row> Table<R> {
    /// A table that so many rows fill to a half at most.
    pub(crate) fn new(most: u32) -> Self {
        let places = (2 * most as usize).max(16).next_power_of_two();
        Self {
            rows: zeroed(places),
            passed: zeroed(places),
            shift: u64::BITS - places.ilog2(),
            len: 0,
        }
    }

    pub(crate) fn len(&self) -> u32 {
        self.len
    }

    #[inline(always)]
    fn wrap(&self, at: usize) -> usize {
        at & (self.rows.len() - 1)
    }

    #[inline(always)]
    fn home(&self, key: R::Key) -> usize {
        let (hash, offset) = R::hash(key);
        self.wrap((hash >> self.shift) as usize + offset)
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, key: R::Key) {
        gavel_simd::prefetch_whole(&self.rows, self.home(key));
    }

    /// The place of the key's row.
    #[inline(always)]
    pub(crate) fn seek(&self, key: R::Key) -> Option<usize> {
        let at = self.home(key);
        if self.rows[at].key() == key { Some(at) } else { self.seek_beyond(key) }
    }

    #[cold]
    #[inline(never)]
    fn seek_beyond(&self, key: R::Key) -> Option<usize> {
        let passed = (self.home(key)..)
            .take(self.rows.len())
            .take_while(|at| self.passed[self.wrap(*at)] > 0);
        passed.map(|at| self.wrap(at + 1)).find(|at| self.rows[*at].key() == key)
    }

    pub(crate) fn get(&self, key: R::Key) -> Option<&R> {
        self.seek(key).map(|at| &self.rows[at]).filter(|row| !row.is_empty())
    }

    /// Adds a row with a new key, and returns its place.
    pub(crate) fn insert(&mut self, row: R) -> usize {
        assert!((self.len as usize) < self.rows.len(), "room is looked for before");
        let mut at = self.home(row.key());
        while !self.rows[at].is_empty() {
            self.passed[at] = self.passed[at].saturating_add(1);
            at = self.wrap(at + 1);
        }
        (self.rows[at], self.len) = (row, self.len + 1);
        at
    }

    #[cold]
    #[inline(never)]
    pub(crate) fn remove(&mut self, key: R::Key) {
        let mut at = self.home(key);
        while self.rows[at].key() != key {
            assert!(self.passed[at] > 0, "only a row that is there is removed");
            self.passed[at] -= u16::from(self.passed[at] < u16::MAX);
            at = self.wrap(at + 1);
        }
        (self.rows[at], self.len) = (R::new_zeroed(), self.len - 1);
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &R> {
        self.rows.iter().filter(|row| !row.is_empty()).take(self.len as usize)
    }

    /// The rows, ascending by key.
    pub(crate) fn sorted(&self) -> impl Iterator<Item = &R> {
        let mut rows: Vec<_> = self.iter().map(|row| (row.key(), row)).collect();
        rows.sort_unstable_by_key(|(key, _)| *key);
        rows.into_iter().map(|(_, row)| row)
    }

    /// The rows whose hash is in the `nth` of so many equal `parts`, a power of two.
    pub(crate) fn part(&self, nth: u32, parts: u32) -> impl Iterator<Item = &R> {
        let places = self.rows.len() / parts as usize;
        let first = nth as usize * places;
        let is_own = move |row: &&R| {
            !row.is_empty() && (R::hash(row.key()).0 >> self.shift) / places as u64 == nth.into()
        };
        let is_near = move |at: &usize| {
            *at < places + NEIGHBOURS || self.passed[self.wrap(first + at - 1)] > 0
        };
        (0..self.rows.len())
            .take_while(is_near)
            .map(move |at| &self.rows[self.wrap(first + at)])
            .filter(is_own)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.rows[..]) + size_of_val(&self.passed[..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    impl Row for u8 {
        type Key = Self;

        fn key(&self) -> Self {
            *self
        }

        fn hash(key: Self) -> (u64, usize) {
            (u64::from(key / 8).wrapping_mul(GOLDEN), usize::from(key) % NEIGHBOURS)
        }
    }

    proptest! {
        #[test]
        fn a_table_is_a_set_of_its_parts(keys in prop::collection::vec(1..60_u8, 0..200)) {
            let mut table = Table::<u8>::new(32);
            let mut set = BTreeSet::new();
            for key in keys {
                if set.insert(key) {
                    table.insert(key);
                } else {
                    table.remove(set.take(&key).unwrap());
                }
                prop_assert!((0..60).all(|it| table.get(it) == set.get(&it)));
            }
            let mut parts: Vec<_> = (0..8).flat_map(|nth| table.part(nth, 8)).collect();
            parts.sort_unstable();
            prop_assert!(table.sorted().eq(&set) && parts.into_iter().eq(&set));
        }
    }
}
