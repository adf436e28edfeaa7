//! Iterates over a radix tree, from the highest key down.
//!
//! Invariants: the tree is borrowed, so it cannot change between two values.
//! Not here: finding the neighbour of one key ([`Pages::below`]).
//!
//! The next value is found from the leaf's bitmap alone, so the CPU can load several of the
//! caller's price levels in parallel. A lookup of each next key would have to wait for the previous
//! level. SIMD gathers are slower than this loop (benches/README.md).

use super::{DEPTH_MAX, PageId, Pages, STEP, Tree};

/// The values of a tree, in descending order of their keys.
pub(crate) struct Descending<'a> {
    pages: &'a Pages,
    /// The tree node (page) being read; NIL if the tree is empty.
    at: PageId,
    /// Bitmap of the page's children that are not visited yet.
    unvisited: u64,
    /// The page's ancestors from the root on.
    path: [PageId; DEPTH_MAX - 1],
    depth: usize,
}

impl Pages {
    #[inline]
    pub(crate) fn descending(&self, tree: &Tree) -> Descending<'_> {
        let unvisited = self.pages.get(tree.root.index()).map_or(0, |root| root.bits);
        Descending { pages: self, at: tree.root, unvisited, path: [PageId(0); _], depth: 0 }
    }
}

impl Iterator for Descending<'_> {
    type Item = u32;

    #[inline(always)]
    fn next(&mut self) -> Option<u32> {
        loop {
            let page = self.pages.pages.get(self.at.index())?;
            let Some(index) = self.unvisited.checked_ilog2() else {
                self.depth = self.depth.checked_sub(1)?;
                self.at = self.path[self.depth];
                let parent = self.pages.page(self.at);
                let visited = parent.index(page.prefix << page.shift << STEP);
                self.unvisited = parent.bits & ((1 << visited) - 1);
                continue;
            };
            self.unvisited ^= 1 << index;
            let child = page.children[index as usize];
            if page.shift == 0 {
                return Some(child);
            }
            self.path[self.depth] = self.at;
            self.depth += 1;
            self.at = PageId(child);
            self.unvisited = self.pages.page(self.at).bits;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_deepest_possible_tree_is_iterated_in_order() {
        let mut pages = Pages::new(256);
        let mut tree = Tree::new(0);
        assert_eq!(pages.descending(&tree).next(), None);
        for bit in 0..63 {
            pages.find_or_insert(&mut tree, 1 << bit, || bit);
        }
        assert!(pages.descending(&tree).eq((0..63).rev()));
    }
}
