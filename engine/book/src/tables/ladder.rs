//! One symbol's sorted price levels for bids, asks or untriggered stops, with the best one cached.
//!
//! Inputs -> outputs: a price in ticks -> its level, or the next level; the best level.
//! Invariants: one level per price; `first` is the level that trades (or triggers) first.
//! Limits: `levels_max` levels, and the pages shared by all ladders (price_radix_tree.rs).
//! Not here: the orders in a level (levels.rs).

use crate::tables::levels::LevelId;
use crate::tables::price_radix_tree::{PAGES_PER_KEY_MAX, Pages, Tree};

/// The sort direction of a ladder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum First {
    /// Highest price first: bids and sell stops.
    High,
    /// Lowest price first: asks and buy stops.
    Low,
}

/// Keys have 63 bits.
const KEYS: u64 = u64::MAX >> 1;

/// Price levels in priority order.
#[derive(Debug)]
pub(crate) struct Ladder {
    tree: Tree,
    /// XOR mask (all ones or all zeros) that maps prices to keys, so the best has the highest key.
    flip: u64,
    /// The level that comes first, NIL if there is none.
    first: LevelId,
    /// The key of `first`, -1 if the ladder is empty.
    first_key: i64,
    len: u32,
}

impl Ladder {
    pub(crate) const fn new(first: First, number: u32) -> Self {
        let flip = match first {
            First::High => 0,
            First::Low => KEYS,
        };
        Self { tree: Tree::new(number), flip, first: LevelId::NIL, first_key: -1, len: 0 }
    }

    /// The level at a price, if there is one.
    #[inline(always)]
    pub(crate) fn find(&self, pages: &Pages, ticks: u64) -> Option<LevelId> {
        pages.find(&self.tree, ticks ^ self.flip).map(LevelId)
    }

    /// The level at a price, if its leaf page is cached.
    #[inline(always)]
    pub(crate) fn find_recent(&self, pages: &Pages, ticks: u64) -> Option<LevelId> {
        pages.find_recent(&self.tree, ticks ^ self.flip).map(LevelId)
    }

    /// Prefetches the memory that a lookup of this price reads first.
    #[inline(always)]
    pub(crate) fn prefetch(&self, pages: &Pages, ticks: u64) {
        pages.prefetch(&self.tree, ticks ^ self.flip);
    }

    /// The level that comes first.
    #[inline]
    pub(crate) fn first(&self) -> Option<LevelId> {
        (self.first != LevelId::NIL).then_some(self.first)
    }

    /// All levels, in priority order.
    #[inline]
    pub(crate) fn levels<'a>(&self, pages: &'a Pages) -> impl Iterator<Item = LevelId> + use<'a> {
        pages.descending(&self.tree).map(LevelId)
    }

    /// True if an opposite order with the limit `ticks` would cross the first level.
    #[inline]
    pub(crate) fn reaches(&self, ticks: u64) -> bool {
        self.first_key >= (ticks ^ self.flip).cast_signed()
    }

    /// The level that comes after a price, whether or not there is one at that price.
    #[inline]
    pub(crate) fn after(&self, pages: &Pages, ticks: u64) -> Option<LevelId> {
        pages.below(&self.tree, ticks ^ self.flip).map(LevelId)
    }

    /// The level that comes before a price, whether or not there is one at that price.
    pub(crate) fn before(&self, pages: &Pages, ticks: u64) -> Option<LevelId> {
        pages.above(&self.tree, ticks ^ self.flip).map(LevelId)
    }

    /// The level at a price, created with `make` if it is missing.
    ///
    /// # Panics
    /// If no page is free. Callers check `has_room` first.
    #[inline(always)]
    pub(crate) fn find_or_insert(
        &mut self,
        pages: &mut Pages,
        ticks: u64,
        make: impl FnOnce() -> LevelId,
    ) -> LevelId {
        let key = ticks ^ self.flip;
        LevelId(pages.find_or_insert(
            &mut self.tree,
            key,
            #[inline(always)]
            || {
                let level = make();
                self.len += 1;
                if key.cast_signed() > self.first_key {
                    self.first = level;
                    self.first_key = key.cast_signed();
                }
                level.0
            },
        ))
    }

    /// Removes the level at a price.
    ///
    /// # Panics
    /// If there is no level at that price.
    #[inline(always)]
    pub(crate) fn remove(
        &mut self,
        pages: &mut Pages,
        ticks: u64,
        price_ticks: impl Fn(LevelId) -> u64,
    ) {
        let key = ticks ^ self.flip;
        pages.remove(&mut self.tree, key);
        self.len -= 1;
        if key.cast_signed() == self.first_key {
            self.advance(pages, price_ticks);
        }
    }

    /// Updates the cached first level after the previous one was removed.
    #[cold]
    #[inline]
    fn advance(&mut self, pages: &Pages, price_ticks: impl Fn(LevelId) -> u64) {
        let next = pages.below(&self.tree, self.first_key.cast_unsigned()).map(LevelId);
        self.first = next.unwrap_or(LevelId::NIL);
        self.first_key = next.map_or(-1, |next| (price_ticks(next) ^ self.flip).cast_signed());
    }

    /// The number of levels.
    #[inline]
    pub(crate) fn len(&self) -> u32 {
        self.len
    }

    /// True if a level could be added after `freed` existing levels are removed.
    #[inline]
    pub(crate) fn has_room(&self, pages: &Pages, levels_max: u32, freed: u32) -> bool {
        self.len - freed < levels_max && pages.free_count() >= PAGES_PER_KEY_MAX
    }

    /// True if the free pages suffice for a level at exactly this price.
    pub(crate) fn fits(&self, pages: &Pages, ticks: u64) -> bool {
        pages.free_count() >= pages.needed(&self.tree, ticks ^ self.flip)
    }

    /// Checks the ladder's invariants and returns the number of pages that it uses.
    pub(crate) fn verify(&self, pages: &Pages) -> u32 {
        let highest = pages.highest(&self.tree).map(LevelId);
        assert!(highest == self.first(), "the first level is the first");
        pages.verify(&self.tree)
    }
}
