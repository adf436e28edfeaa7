//! The open quantity of *tracked parties* (accounts and firms under risk controls) in symbols for
//! which they have no entry in the table of positions yet.
//!
//! Inputs -> outputs: changes of open quantity -> the open quantity with which a new position
//! starts, without reading the symbol's orders.
//! Invariants: the table follows from the live orders, so it is not saved. An entry goes when its
//! last order does.
//! Limits: `positions_max` entries, rounded up. After one overflow, every lookup returns `None`.

use crate::Holder;
use crate::risk::positions::Key;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::linear_probing;
use alloc::vec;
use alloc::vec::Vec;
use gavel_types::Account;

#[derive(Clone, Copy, Debug)]
struct Entry {
    key: Key,
    /// The open quantity of buy orders, and of sell orders; both 0 in an empty entry.
    open: [u64; 2],
}

const EMPTY: Entry = Entry { key: Key::of_account(Account(0), BookIndex(0)), open: [0; 2] };

/// A hash table with linear probing; its length is a power of two, and at most half is used.
#[derive(Debug, Default)]
pub(crate) struct PendingPositions {
    entries: Vec<Entry>,
    len: usize,
    has_overflowed: bool,
}

impl PendingPositions {
    pub(crate) fn new(positions_max: u32) -> Self {
        let entries = vec![EMPTY; (positions_max as usize * 2).max(2).next_power_of_two()];
        Self { entries, len: 0, has_overflowed: false }
    }

    /// A party's open buys and sells in a symbol; `None` if the table has overflowed.
    pub(crate) fn open(&self, key: Key) -> Option<[u64; 2]> {
        (!self.has_overflowed).then(|| self.entries[self.seek(key)].open)
    }

    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Changes a party's open buys and sells in a symbol.
    #[cold]
    pub(crate) fn change(&mut self, key: Key, change: impl FnOnce(&mut [u64; 2])) {
        if self.has_overflowed {
            return;
        }
        let at = self.seek(key);
        let mut open = self.entries[at].open;
        let was_empty = open == EMPTY.open;
        change(&mut open);
        match (was_empty, open == EMPTY.open) {
            (true, true) => {}
            (false, true) => self.remove(at),
            (true, false) if self.len == self.entries.len() / 2 => self.has_overflowed = true,
            (_, false) => {
                self.len += usize::from(was_empty);
                self.entries[at] = Entry { key, open };
            }
        }
    }

    /// Forgets the entries of the parties that `is_meant` picks.
    pub(crate) fn forget(&mut self, is_meant: impl Fn(Holder) -> bool) {
        for at in 0..if self.len == 0 || self.has_overflowed { 0 } else { self.entries.len() } {
            while self.entries[at].open != EMPTY.open && is_meant(self.entries[at].key.holder()) {
                self.remove(at);
            }
        }
    }

    fn remove(&mut self, at: usize) {
        let hash_of = |entry: &Entry| (entry.open != EMPTY.open).then(|| entry.key.hash());
        linear_probing::remove(&mut self.entries, at, EMPTY, hash_of);
        self.len -= 1;
    }

    fn seek(&self, key: Key) -> usize {
        let ends_search = |entry: &Entry| entry.open == EMPTY.open || entry.key == key;
        linear_probing::find(&self.entries, key.hash(), ends_search)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.entries[..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeMap;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn open_quantities_are_those_of_a_map_until_the_table_overflows(
            changes in prop::collection::vec((0..4_u32, 0..3_u32, 0..4_u64), 0..80),
        ) {
            let mut table = PendingPositions::new(8);
            let mut map = BTreeMap::new();
            let mut most = 0;
            for (of, book, qty) in changes {
                if qty == 3 {
                    table.forget(|it| it == Holder::Account(Account(of)));
                    map.retain(|key: &(u32, u32), _| key.0 != of);
                } else {
                    table.change(Key::of_account(Account(of), BookIndex(book)), |open| open[1] = qty);
                    map.insert((of, book), qty);
                    map.retain(|_, qty| *qty != 0);
                }
                most = map.len().max(most);
                for (of, book) in (0..12).map(|n| (n / 3, n % 3)) {
                    let open = (most <= 8).then(|| [0, map.get(&(of, book)).copied().unwrap_or(0)]);
                    prop_assert_eq!(table.open(Key::of_account(Account(of), BookIndex(book))), open);
                }
            }
        }
    }
}
