//! The radix tree behind every price ladder, built from pages of 64 adjacent keys.
//!
//! Inputs -> outputs: a key -> its value; the highest key; the next key above or below another.
//! Invariants: every page in use belongs to exactly one tree; no page is empty; an inner page has
//! at least two children. So a tree's pages depend only on its keys, not on their history.
//! Limits: `pages_max` pages for all trees, fixed at construction; a tree of n keys has fewer than
//! 2n pages. A key has 63 bits, so a path from the root has at most 11 pages; with prices close
//! together it has one or two.
//! Not here: what a key or a value means (ladder.rs).
//! Source: a radix tree of 6 bits a step with path compression (Morrison's PATRICIA), whose nodes
//! are bitmaps: the highest key of a page is one instruction away.
//!
//! Unlike a window of ticks with an overflow, this needs no second structure for far
//! prices and no moving of the window, and memory only where there are orders.

mod descending;
mod verify;

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use gavel_simd::prefetch;

/// The index of a page in the pool shared by all trees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(transparent)]
struct PageId(u32);

impl PageId {
    /// Stands for "no page".
    const NIL: Self = Self(u32::MAX);

    #[inline(always)]
    const fn index(self) -> usize {
        self.0 as usize
    }
}

/// The number of key bits that one page indexes.
const STEP: u32 = 6;

/// Maximum number of pages on a path from the root to a leaf.
const DEPTH_MAX: usize = 11;

/// Maximum number of pages that adding one key takes: a leaf and an inner page.
pub(crate) const PAGES_PER_KEY_MAX: u32 = 2;

/// A tree node. The fields that a lookup reads first are at the start, for [`Pages::prefetch`].
#[derive(Clone, Copy, Debug)]
#[repr(C)]
struct Page {
    /// Bitmap of the children that exist.
    bits: u64,
    /// The key bits above those that this page indexes.
    prefix: u64,
    /// The position of the key bits that this page indexes; 0 in a leaf.
    shift: u32,
    /// In a free page, the next free page.
    next: PageId,
    /// Page ids in an inner page, values in a leaf.
    children: [u32; 64],
}

impl Page {
    #[inline]
    fn index(&self, key: u64) -> usize {
        (key >> self.shift) as usize & 63
    }

    #[inline]
    fn has(&self, index: usize) -> bool {
        self.bits >> index & 1 == 1
    }

    /// True if the key has this page's prefix.
    #[inline]
    fn covers(&self, key: u64) -> bool {
        above(key, self.shift) == self.prefix
    }

    #[inline]
    fn highest(&self) -> usize {
        63 - self.bits.leading_zeros() as usize
    }

    /// The child at `index` of an inner page.
    #[inline]
    fn under(&self, index: usize) -> PageId {
        PageId(self.children[index])
    }

    fn set(&mut self, index: usize, child: u32) {
        self.bits |= 1 << index;
        self.children[index] = child;
    }
}

/// The key bits above those that a page with this shift indexes.
#[inline]
fn above(key: u64, shift: u32) -> u64 {
    key >> shift >> STEP
}

/// All pages of the venue.
#[derive(Debug)]
pub(crate) struct Pages {
    pages: Vec<Page>,
    free: PageId,
    free_count: u32,
    /// The number of allocated pages beyond the current limit, which may not be used.
    held_back: u32,
    /// The number of pages ever used. Later pages are free, but not in the free list.
    touched: u32,
    /// A direct-mapped cache of leaves, which avoids the descent. An entry is never stale.
    recent: Box<[RecentLeaf; RECENT_LEAVES]>,
}

const RECENT_LEAVES: usize = 2_048;

#[derive(Clone, Copy, Debug)]
struct RecentLeaf {
    prefix: u64,
    tree: u32,
    leaf: PageId,
}

/// An empty cache entry; no key has this prefix.
const NO_LEAF: RecentLeaf = RecentLeaf { prefix: u64::MAX, tree: 0, leaf: PageId::NIL };

/// A tree whose pages are stored in [`Pages`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tree {
    root: PageId,
    /// A unique hash of the tree's number, used in the leaf cache.
    salt: u32,
}

impl Tree {
    /// `number` must be unique among the trees that share one [`Pages`].
    pub(crate) const fn new(number: u32) -> Self {
        Self { root: PageId::NIL, salt: number.wrapping_mul(0x9E37_79B9) }
    }

    /// The index of the key's entry in the leaf cache.
    #[inline(always)]
    fn recent(self, key: u64) -> usize {
        ((key >> STEP) as u32).wrapping_add(self.salt) as usize % RECENT_LEAVES
    }
}

impl Pages {
    pub(crate) fn new(pages_max: u32) -> Self {
        let empty = Page { bits: 0, prefix: 0, shift: 0, next: PageId(0), children: [0; 64] };
        Self {
            pages: vec![empty; pages_max as usize],
            free: PageId::NIL,
            free_count: pages_max,
            held_back: 0,
            touched: 0,
            recent: Box::new([NO_LEAF; RECENT_LEAVES]),
        }
    }

    /// Sets the maximum number of pages in use.
    pub(crate) fn limit(&mut self, pages_max: u32) {
        self.held_back = self.pages.len() as u32 - pages_max;
    }

    /// The number of pages still available under the limit.
    #[inline]
    pub(crate) fn free_count(&self) -> u32 {
        self.free_count - self.held_back
    }

    /// The current limit on pages in use.
    pub(crate) fn capacity(&self) -> u32 {
        self.pages.len() as u32 - self.held_back
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.pages.capacity() * size_of::<Page>() + size_of_val(&*self.recent)
    }

    #[inline]
    fn page(&self, id: PageId) -> &Page {
        &self.pages[id.index()]
    }

    /// The value of a key.
    #[inline(always)]
    pub(crate) fn find(&self, tree: &Tree, key: u64) -> Option<u32> {
        let leaf = self.leaf(tree, key)?;
        let page = self.page(leaf);
        let index = key as usize & 63;
        page.has(index).then(|| page.children[index])
    }

    /// Prefetches the root, which in a narrow tree is the key's leaf.
    #[inline(always)]
    pub(crate) fn prefetch(&self, tree: &Tree, key: u64) {
        if let Some(page) = self.pages.get(tree.root.index()) {
            // If the root is not a leaf, prefetching its child entry may be wasted.
            prefetch(&self.pages, tree.root.index());
            prefetch(&page.children, key as usize & 63);
        }
    }

    /// The leaf that a key is or would be in.
    #[inline(always)]
    fn leaf(&self, tree: &Tree, key: u64) -> Option<PageId> {
        let mut at = tree.root;
        loop {
            let page = self.pages.get(at.index())?;
            if page.shift == 0 {
                return (page.prefix == key >> STEP).then_some(at);
            }
            let index = page.index(key);
            if !page.has(index) {
                return None;
            }
            at = page.under(index);
        }
    }

    /// The number of pages that adding this key would take.
    pub(crate) fn needed(&self, tree: &Tree, key: u64) -> u32 {
        let mut at = tree.root;
        while at != PageId::NIL {
            let page = self.page(at);
            if !page.covers(key) {
                return 2;
            }
            if page.shift == 0 {
                return 0;
            }
            let index = page.index(key);
            if !page.has(index) {
                break;
            }
            at = page.under(index);
        }
        1
    }

    /// The value of a key; a missing key is added with the value that `make` gives.
    ///
    /// # Panics
    /// If no page is free. Callers check `free_count` first.
    #[inline(always)]
    pub(crate) fn find_or_insert(
        &mut self,
        tree: &mut Tree,
        key: u64,
        make: impl FnOnce() -> u32,
    ) -> u32 {
        let leaf = self.recent_leaf(tree, key).unwrap_or_else(|| self.seek_leaf(tree, key));
        let page = &mut self.pages[leaf.index()];
        let index = key as usize & 63;
        if !page.has(index) {
            core::hint::cold_path();
            page.set(index, make());
        }
        page.children[index]
    }

    #[inline(always)]
    fn recent_leaf(&self, tree: &Tree, key: u64) -> Option<PageId> {
        let recent = &self.recent[tree.recent(key)];
        (recent.prefix == key >> STEP && recent.tree == tree.salt).then_some(recent.leaf)
    }

    /// Finds or adds a key's leaf, and caches it.
    #[cold]
    #[inline]
    fn seek_leaf(&mut self, tree: &mut Tree, key: u64) -> PageId {
        let leaf = self.leaf(tree, key).unwrap_or_else(|| self.grow(tree, key));
        self.recent[tree.recent(key)] = RecentLeaf { prefix: key >> STEP, tree: tree.salt, leaf };
        leaf
    }

    /// The value of a key, if its leaf is cached.
    #[inline(always)]
    pub(crate) fn find_recent(&self, tree: &Tree, key: u64) -> Option<u32> {
        let page = self.page(self.recent_leaf(tree, key)?);
        let index = key as usize & 63;
        page.has(index).then(|| page.children[index])
    }

    /// Adds an empty leaf for a key that no leaf covers.
    #[inline]
    fn grow(&mut self, tree: &mut Tree, key: u64) -> PageId {
        let leaf = self.take(key >> STEP, 0);
        let mut parent = PageId::NIL;
        let mut at = tree.root;
        while at != PageId::NIL {
            let page = self.page(at);
            if !page.covers(key) {
                // Add an inner page at the highest bit where the key and this page's prefix differ.
                let differ = 63 - (above(key, page.shift) ^ page.prefix).leading_zeros();
                let shift = page.shift + STEP + differ / STEP * STEP;
                let known = page.prefix >> (shift - page.shift - STEP);
                let fork = self.take(above(key, shift), shift);
                let fork_page = &mut self.pages[fork.index()];
                fork_page.set(known as usize & 63, at.0);
                fork_page.set(fork_page.index(key), leaf.0);
                self.hang(tree, parent, key, fork);
                return leaf;
            }
            let index = page.index(key);
            if !page.has(index) {
                self.pages[at.index()].set(index, leaf.0);
                return leaf;
            }
            parent = at;
            at = page.under(index);
        }
        self.hang(tree, parent, key, leaf);
        leaf
    }

    /// Makes `page` a child of `parent`, or the root if `parent` is NIL.
    #[inline]
    fn hang(&mut self, tree: &mut Tree, parent: PageId, key: u64, page: PageId) {
        if parent == PageId::NIL {
            tree.root = page;
        } else {
            let parent = &mut self.pages[parent.index()];
            parent.set(parent.index(key), page.0);
        }
    }

    /// Removes a key.
    ///
    /// # Panics
    /// If the key is not in the tree.
    #[inline(always)]
    pub(crate) fn remove(&mut self, tree: &mut Tree, key: u64) {
        let leaf = self.recent_leaf(tree, key).unwrap_or_else(|| self.seek_leaf(tree, key));
        let page = &mut self.pages[leaf.index()];
        let index = key as usize & 63;
        assert!(page.has(index), "a key that is removed is there");
        page.bits &= !(1 << index);
        if page.bits == 0 {
            self.prune(tree, key, leaf);
        }
    }

    /// Removes an empty leaf, and its parent too if only one other child remains.
    #[cold]
    #[inline]
    fn prune(&mut self, tree: &mut Tree, key: u64, leaf: PageId) {
        let mut grandparent = PageId::NIL;
        let mut parent = PageId::NIL;
        let mut at = tree.root;
        for _ in 0..=DEPTH_MAX {
            if at == leaf {
                break;
            }
            let page = self.page(at);
            grandparent = parent;
            parent = at;
            at = page.under(page.index(key));
        }
        assert!(at == leaf, "a leaf hangs in its tree");
        self.recent[tree.recent(key)] = NO_LEAF;
        self.release(leaf);
        if parent == PageId::NIL {
            tree.root = PageId::NIL;
            return;
        }
        let page = &mut self.pages[parent.index()];
        let index = page.index(key);
        page.bits &= !(1 << index);
        if page.bits.count_ones() == 1 {
            let other = page.under(page.highest());
            self.hang(tree, grandparent, key, other);
            self.release(parent);
        }
    }

    /// The value of the highest key.
    #[inline]
    pub(crate) fn highest(&self, tree: &Tree) -> Option<u32> {
        (tree.root != PageId::NIL).then(|| self.highest_under(tree.root))
    }

    #[inline]
    fn highest_under(&self, mut at: PageId) -> u32 {
        loop {
            let page = self.page(at);
            let child = page.children[page.highest()];
            if page.shift == 0 {
                return child;
            }
            at = PageId(child);
        }
    }

    /// The value of the highest key below `key`, which need not be in the tree.
    #[inline]
    pub(crate) fn below(&self, tree: &Tree, key: u64) -> Option<u32> {
        let lower = |page: &Page, index: usize| page.bits & ((1 << index) - 1);
        if let Some(page) = self.recent_leaf(tree, key).map(|leaf| self.page(leaf))
            && let Some(index) = u64::checked_ilog2(lower(page, key as usize & 63))
        {
            return Some(page.children[index as usize]);
        }
        // The deepest lower sibling seen on the way down, as (its parent's shift, child).
        let mut best = None;
        let mut at = tree.root;
        while at != PageId::NIL {
            let page = self.page(at);
            let prefix = above(key, page.shift);
            if prefix != page.prefix {
                if prefix > page.prefix {
                    return Some(self.highest_under(at));
                }
                break;
            }
            let index = page.index(key);
            let bits = lower(page, index);
            if bits != 0 {
                best = Some((page.shift, page.children[63 - bits.leading_zeros() as usize]));
            }
            if page.shift == 0 || !page.has(index) {
                break;
            }
            at = page.under(index);
        }
        best.map(
            |(shift, child)| if shift == 0 { child } else { self.highest_under(PageId(child)) },
        )
    }

    fn lowest_under(&self, mut at: PageId) -> u32 {
        loop {
            let page = self.page(at);
            let child = page.children[page.bits.trailing_zeros() as usize];
            if page.shift == 0 {
                return child;
            }
            at = PageId(child);
        }
    }

    /// The value of the lowest key above `key`, which need not be in the tree.
    pub(crate) fn above(&self, tree: &Tree, key: u64) -> Option<u32> {
        let higher = |page: &Page, index: usize| page.bits & !1 << index;
        if let Some(page) = self.recent_leaf(tree, key).map(|leaf| self.page(leaf))
            && let bits @ 1.. = higher(page, key as usize & 63)
        {
            return Some(page.children[bits.trailing_zeros() as usize]);
        }
        let mut best = None;
        let mut at = tree.root;
        while at != PageId::NIL {
            let page = self.page(at);
            let prefix = above(key, page.shift);
            if prefix != page.prefix {
                if prefix < page.prefix {
                    return Some(self.lowest_under(at));
                }
                break;
            }
            let index = page.index(key);
            let bits = higher(page, index);
            if bits != 0 {
                best = Some((page.shift, page.children[bits.trailing_zeros() as usize]));
            }
            if page.shift == 0 || !page.has(index) {
                break;
            }
            at = page.under(index);
        }
        best.map(|(shift, child)| if shift == 0 { child } else { self.lowest_under(PageId(child)) })
    }

    #[inline]
    fn take(&mut self, prefix: u64, shift: u32) -> PageId {
        let id = if self.free == PageId::NIL {
            self.touched += 1;
            PageId(self.touched - 1)
        } else {
            let id = self.free;
            self.free = self.page(id).next;
            id
        };
        assert!(self.free_count > 0, "room is decided before anything changes");
        self.free_count -= 1;
        let page = &mut self.pages[id.index()];
        page.bits = 0;
        page.prefix = prefix;
        page.shift = shift;
        page.next = PageId::NIL;
        id
    }

    #[inline]
    fn release(&mut self, id: PageId) {
        self.pages[id.index()].next = self.free;
        self.free = id;
        self.free_count += 1;
    }
}

#[cfg(test)]
impl Pages {
    pub(crate) fn lose_one(&mut self) {
        self.free_count -= 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    /// The number of pages in a tree of these keys, as RULES.md counts them.
    fn counted(keys: &BTreeMap<u64, u32>) -> usize {
        let mut groups: Vec<u64> = keys.keys().map(|key| key >> 6).collect();
        groups.dedup();
        let mut pages = groups.len();
        while groups.len() > 1 {
            let mut parents: Vec<u64> = groups.iter().map(|group| group >> 6).collect();
            parents.dedup();
            let forks =
                parents.iter().filter(|&p| groups.iter().filter(|&g| g >> 6 == *p).count() > 1);
            pages += forks.count();
            groups = parents;
        }
        pages
    }

    #[test]
    fn agrees_with_a_sorted_map_while_keys_come_and_go() {
        // Keys that are dense, sparse, and spread over the whole range.
        for (spread, base) in [(40, 0), (500, 1 << 40), (1 << 20, 7), (u64::MAX >> 1, 0)] {
            let mut pages = Pages::new(2 * 64);
            let mut tree = Tree::new(0);
            let mut model = BTreeMap::new();
            let mut dice = 1_u64;
            for round in 0..20_000 {
                dice = dice.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(round | 1);
                let key = base + (dice >> 20).wrapping_mul(0x9E37_79B9) % spread;
                let known: Vec<u64> = model.keys().copied().collect();
                if model.len() == 40 || dice >> 60 > 9 && !known.is_empty() {
                    let key = known[(dice >> 30) as usize % known.len()];
                    pages.remove(&mut tree, key);
                    model.remove(&key);
                } else if pages.find(&tree, key).is_none() {
                    let left = pages.free_count() - pages.needed(&tree, key);
                    pages.find_or_insert(&mut tree, key, || round as u32);
                    assert_eq!(pages.free_count(), left);
                    assert_eq!(model.insert(key, round as u32), None);
                }
                assert_eq!(pages.find(&tree, key), model.get(&key).copied());
                let below = model.range(..key).next_back().map(|(_, value)| *value);
                assert_eq!(pages.below(&tree, key), below);
                let above = model.range(key + 1..).next().map(|(_, value)| *value);
                assert_eq!(pages.above(&tree, key), above);
                assert_eq!(pages.highest(&tree), model.values().next_back().copied());
                assert!(pages.descending(&tree).eq(model.values().rev().copied()));
                let used = pages.verify(&tree);
                assert_eq!(used as usize, counted(&model));
                assert_eq!(pages.free_count() + used, pages.capacity());
            }
        }
    }

    #[test]
    fn two_trees_share_pages_and_not_keys() {
        let mut pages = Pages::new(16);
        let mut a = Tree::new(0);
        let mut b = Tree::new(RECENT_LEAVES as u32);
        pages.find_or_insert(&mut a, 5, || 1);
        pages.find_or_insert(&mut b, 5, || 2);
        pages.remove(&mut a, 5);
        pages.find_or_insert(&mut b, 1000, || 3);
        assert_eq!((pages.find(&a, 5), pages.find(&b, 5)), (None, Some(2)));
        assert_eq!((pages.find(&a, 1000), pages.find(&b, 1000)), (None, Some(3)));
    }
}
