//! Checks the invariants of a tree of pages, and of its cached leaves.

use super::{PageId, Pages, STEP, Tree};

impl Pages {
    /// Checks every page of a tree and returns the number of pages.
    ///
    /// # Panics
    /// If a rule of the tree does not hold.
    pub(crate) fn verify(&self, tree: &Tree) -> u32 {
        if tree.root == PageId::NIL { 0 } else { self.verify_under(tree, tree.root, None) }
    }

    fn verify_under(&self, tree: &Tree, at: PageId, above: Option<(u64, u32)>) -> u32 {
        let page = self.page(at);
        if let Some((prefix, shift)) = above {
            assert!(page.shift < shift, "a way leads down");
            let seen = page.prefix >> (shift - page.shift - STEP);
            assert!(seen == prefix, "a page is under the bits that lead to it");
        }
        let fewest = if page.shift == 0 { 1 } else { 2 };
        assert!(page.bits.count_ones() >= fewest, "no page is there for nothing");
        if page.shift == 0 {
            let cached = self.recent_leaf(tree, page.prefix << STEP);
            assert!(cached.is_none_or(|leaf| leaf == at), "a cached leaf is its tree's own");
            return 1;
        }
        let children = (0..64).filter(|&index| page.has(index));
        let under = |index| {
            let bits = page.prefix << STEP | index as u64;
            self.verify_under(tree, page.under(index), Some((bits, page.shift)))
        };
        1 + children.map(under).sum::<u32>()
    }
}
