//! A hash table of fixed size with linear probing, whose empty rows are zero.
//!
//! Invariants: a row is always free, so that every search ends. Where a row lies depends on the
//! table's history, so nothing that is saved or reported may follow the table's order.

use alloc::vec::Vec;
use zerocopy::FromZeros;

/// 2^64 over the golden ratio. Its multiples spread consecutive numbers most evenly.
pub(super) const GOLDEN: u64 = 0x9E37_79B9_7F4A_7C15;

/// The bound of the offset in [`Row::hash`].
pub(super) const NEIGHBOURS: usize = 4;

pub(super) trait Row: Copy + FromZeros {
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
pub(super) fn zeroed<T: FromZeros>(len: usize) -> Vec<T> {
    T::new_vec_zeroed(len).expect("the host has memory for the configured limits")
}

#[derive(Debug)]
pub(super) struct Table<R> {
    pub(super) rows: Vec<R>,
    shift: u32,
    len: u32,
}

impl<R: Row> Table<R> {
    /// A table that so many rows fill to a half at most.
    pub(super) fn new(most: u32) -> Self {
        let places = (2 * most as usize).max(16).next_power_of_two();
        Self { rows: zeroed(places), shift: u64::BITS - places.ilog2(), len: 0 }
    }

    pub(super) fn len(&self) -> u32 {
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
    pub(super) fn prefetch(&self, key: R::Key) {
        gavel_simd::prefetch_whole(&self.rows, self.home(key));
    }

    /// The place of the key's row, or else the free place that it would take.
    #[inline(always)]
    pub(super) fn seek(&self, key: R::Key) -> Result<usize, usize> {
        let mut at = self.home(key);
        while self.rows[at].key() != key {
            core::hint::cold_path();
            if self.rows[at].is_empty() {
                return Err(at);
            }
            at = self.wrap(at + 1);
        }
        Ok(at)
    }

    pub(super) fn get(&self, key: R::Key) -> Option<&R> {
        self.seek(key).ok().map(|at| &self.rows[at]).filter(|row| !row.is_empty())
    }

    /// Adds a row with a new key, and returns its place.
    pub(super) fn insert(&mut self, row: R) -> usize {
        let at = self.seek(row.key()).expect_err("a key has one row");
        (self.rows[at], self.len) = (row, self.len + 1);
        assert!((self.len as usize) < self.rows.len(), "room is looked for before");
        at
    }

    /// Removes a row. Later rows move into the hole, so that searches still find them.
    #[cold]
    pub(super) fn remove(&mut self, key: R::Key) {
        let mut hole = self.seek(key).expect("only a row that is there is removed");
        let mut at = self.wrap(hole + 1);
        while !self.rows[at].is_empty() {
            let home = self.home(self.rows[at].key());
            if self.wrap(at.wrapping_sub(home)) >= self.wrap(at.wrapping_sub(hole)) {
                (self.rows[hole], hole) = (self.rows[at], at);
            }
            at = self.wrap(at + 1);
        }
        (self.rows[hole], self.len) = (R::new_zeroed(), self.len - 1);
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &R> {
        self.rows.iter().filter(|row| !row.is_empty()).take(self.len as usize)
    }

    /// The rows, ascending by key.
    pub(super) fn sorted(&self) -> impl Iterator<Item = &R> {
        let mut rows: Vec<_> = self.iter().map(|row| (row.key(), row)).collect();
        rows.sort_unstable_by_key(|(key, _)| *key);
        rows.into_iter().map(|(_, row)| row)
    }

    /// The rows whose hash is in the `nth` of so many equal `parts`, a power of two.
    pub(super) fn part(&self, nth: u32, parts: u32) -> impl Iterator<Item = &R> {
        let places = self.rows.len() / parts as usize;
        let first = nth as usize * places;
        let rows = (0..self.rows.len()).map(move |at| (at, &self.rows[self.wrap(first + at)]));
        let is_own = move |row: &&R| {
            !row.is_empty() && (R::hash(row.key()).0 >> self.shift) / places as u64 == nth.into()
        };
        let near = rows.take_while(move |(at, row)| *at < places + NEIGHBOURS || !row.is_empty());
        near.map(|(_, row)| row).filter(is_own)
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_of_val(&self.rows[..])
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
        fn a_table_is_a_set_and_its_parts_cover_it(keys in prop::collection::vec(1..60_u8, 0..200)) {
            let (mut table, mut set) = (Table::<u8>::new(32), BTreeSet::new());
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
