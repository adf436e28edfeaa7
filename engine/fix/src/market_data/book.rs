//! One instrument's price levels, and the differences between them and what a firm was shown.
//!
//! Limits: [`TOUCHED_MAX`].

use super::FeedName;
use gavel_types::{Price, Qty, Side};
use std::collections::{BTreeMap, VecDeque};

/// How many changed prices a book remembers. A reader that is further behind compares all levels.
const TOUCHED_MAX: usize = 256;

/// The totals of the displayed orders at one price.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Level {
    pub qty: Qty,
    pub orders: u64,
}

/// A side and a price. Bids sort first, and each side from its best price.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LevelKey {
    pub(super) is_offer: bool,
    rank: i64,
}

impl LevelKey {
    pub(super) fn price(self) -> Price {
        Price(if self.is_offer { self.rank } else { !self.rank })
    }
}

pub(super) type Levels = BTreeMap<LevelKey, Level>;

/// The levels that a firm has asked for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Extent {
    /// Whether it wants bids, and offers.
    pub(super) sides: [bool; 2],
    /// The most levels of a side; `usize::MAX` for the full book.
    pub(super) depth: usize,
}

/// Names one state of one book.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Revision {
    book: u64,
    changes: usize,
}

/// A level that a firm must delete, change or add.
#[derive(Clone, Copy, Debug)]
pub(super) struct Difference {
    pub(super) place: LevelKey,
    pub(super) was_shown: bool,
    pub(super) level: Option<Level>,
}

#[derive(Debug, Default)]
pub(super) struct Book {
    pub(super) name: FeedName,
    /// The decimals of a quantity.
    pub(super) scale: u8,
    /// The market's version when the book was last put in doubt.
    pub(super) doubted_at: u64,
    pub(super) revision: Revision,
    levels: Levels,
    /// The places of the newest changes, oldest first.
    touched: VecDeque<LevelKey>,
}

impl Book {
    /// `id` differs from 0, and from that of any other book.
    pub(super) fn new(id: u64) -> Self {
        Self { revision: Revision { book: id, changes: 0 }, ..Self::default() }
    }

    pub(super) fn set(&mut self, side: Side, price: Price, level: Option<Level>) {
        let is_offer = side == Side::Sell;
        let place = LevelKey { is_offer, rank: if is_offer { price.0 } else { !price.0 } };
        replace(&mut self.levels, place, level);
        if self.touched.len() == TOUCHED_MAX {
            self.touched.pop_front();
        }
        self.touched.push_back(place);
        self.revision.changes += 1;
    }

    fn within(&self, extent: Extent) -> Levels {
        let side = |is_offer| {
            let [best, worst] = [i64::MIN, i64::MAX].map(|rank| LevelKey { is_offer, rank });
            self.levels.range(best..=worst).take(extent.depth)
        };
        let sides = [false, true].into_iter().filter(|it| extent.sides[usize::from(*it)]);
        sides.flat_map(side).map(|(place, level)| (*place, *level)).collect()
    }

    /// Brings `shown` from the revision `since` to this one. Returns the differences, with the
    /// deletions first, so that a firm's book never exceeds its depth.
    pub(super) fn show(
        &self,
        extent: Extent,
        since: Revision,
        shown: &mut Levels,
    ) -> Vec<Difference> {
        let behind =
            (since.book == self.revision.book).then(|| self.revision.changes - since.changes);
        let wanted: Vec<_> = match behind {
            Some(0) => return Vec::new(),
            Some(count @ ..=TOUCHED_MAX) if extent.depth == usize::MAX => {
                let places = self.touched.iter().rev().take(count);
                let places = places.filter(|it| extent.sides[usize::from(it.is_offer)]);
                places.map(|place| (*place, self.levels.get(place).copied())).collect()
            }
            _ => {
                let new = self.within(extent);
                let gone = shown.keys().filter(|it| !new.contains_key(it)).map(|it| (*it, None));
                gone.chain(new.iter().map(|(place, level)| (*place, Some(*level)))).collect()
            }
        };
        let differ = |(place, level)| {
            let old = replace(shown, place, level);
            (old != level).then_some(Difference { place, was_shown: old.is_some(), level })
        };
        let mut differences: Vec<_> = wanted.into_iter().filter_map(differ).collect();
        differences.sort_unstable_by_key(|it| (it.level.is_some(), it.place));
        differences
    }
}

fn replace(levels: &mut Levels, place: LevelKey, level: Option<Level>) -> Option<Level> {
    match level {
        Some(level) => levels.insert(place, level),
        None => levels.remove(&place),
    }
}
