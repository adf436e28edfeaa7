//! Positions of accounts and firms: the net traded quantity, and that of their live orders.
//!
//! Inputs -> outputs: trades and changes of live orders -> what a party holds and has open.
//! Invariants: a position's open quantities equal those of the account's live orders in the symbol.
//! Limits: `positions_max` positions, in a hash table with at least twice as many entries.
//! Not here: which accounts are tracked (risk.rs), when a position begins to be counted
//! (tracking.rs).

use crate::risk::AccountIndex;
use crate::symbol::BookIndex;
use crate::uncounted::Uncounted;
use alloc::vec;
use alloc::vec::Vec;
use gavel_simd::prefetch_whole;
use gavel_types::{Qty, Side};

/// The index of a position in the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(transparent)]
pub(crate) struct PositionIndex(u32);

impl PositionIndex {
    /// Stands for "not tracked".
    const NONE: Self = Self(u32::MAX);

    #[inline(always)]
    const fn index(self) -> usize {
        self.0 as usize
    }
}

/// One account's position in one symbol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) account: AccountIndex,
    pub(crate) book: BookIndex,
    /// Quantity bought minus quantity sold.
    pub(crate) net: i128,
    /// Open quantity of the account's live orders: buys, then sells.
    pub(crate) open: [u64; 2],
}

impl Position {
    /// How long (for buys) or short (for sells) the account would be if all its orders on that side
    /// filled.
    #[inline(always)]
    pub(crate) fn held(&self, side: Side) -> i128 {
        let net = if side == Side::Buy { self.net } else { -self.net };
        net + i128::from(self.open[of(side)])
    }
}

/// All positions.
#[derive(Debug)]
pub(crate) struct Positions {
    list: Vec<Position>,
    /// A hash table of indices into `list`; its length is a power of two.
    places: Vec<PositionIndex>,
    /// The current limit on positions, at most the allocated capacity.
    limit: u32,
    pub(crate) uncounted: Uncounted,
}

#[inline(always)]
pub(crate) fn hash(account: AccountIndex, book: BookIndex) -> usize {
    let key = u64::from(account.0) << 32 | u64::from(book.0);
    (key.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32) as usize
}

const fn of(side: Side) -> usize {
    match side {
        Side::Buy => 0,
        Side::Sell => 1,
    }
}

impl Positions {
    pub(crate) fn new(positions_max: u32) -> Self {
        let places = (positions_max as usize * 2).max(2).next_power_of_two();
        let list = Vec::with_capacity(positions_max as usize);
        let uncounted = Uncounted::new(positions_max);
        Self { list, places: vec![PositionIndex::NONE; places], limit: positions_max, uncounted }
    }

    /// Sets the maximum number of positions.
    pub(crate) fn limit(&mut self, positions_max: u32) {
        self.limit = positions_max;
    }

    /// Prefetches the position in the first hash table entry probed for this account and book.
    #[inline(always)]
    pub(crate) fn prefetch(&self, account: AccountIndex, book: BookIndex) {
        let place = self.places[self.home(account, book)];
        prefetch_whole(&self.list, place.index().min(self.list.len()));
    }

    #[inline(always)]
    fn home(&self, account: AccountIndex, book: BookIndex) -> usize {
        hash(account, book) & (self.places.len() - 1)
    }

    fn seek(&self, account: AccountIndex, book: BookIndex) -> usize {
        let mask = self.places.len() - 1;
        let mut at = self.home(account, book);
        while let Some(position) = self.list.get(self.places[at].index()) {
            if (position.account, position.book) == (account, book) {
                break;
            }
            at = (at + 1) & mask;
        }
        at
    }

    /// The index of an account's position in a book, if it is tracked.
    #[inline]
    pub(crate) fn find(&self, account: AccountIndex, book: BookIndex) -> Option<PositionIndex> {
        let place = self.places[self.seek(account, book)];
        (place != PositionIndex::NONE).then_some(place)
    }

    /// True if no more positions can be tracked.
    pub(crate) fn is_full(&self) -> bool {
        self.list.len() >= self.limit as usize
    }

    /// The number of positions that can still be tracked.
    pub(crate) fn room(&self) -> u32 {
        self.limit.saturating_sub(self.list.len() as u32)
    }

    /// Starts to track a position and returns its index.
    ///
    /// # Panics
    /// If the position is already tracked or the table is full. Callers check both first.
    pub(crate) fn begin(&mut self, position: Position) -> PositionIndex {
        assert!(!self.is_full(), "room is looked for before");
        let at = self.seek(position.account, position.book);
        assert!(self.places[at] == PositionIndex::NONE, "a position is counted once");
        let place = PositionIndex(self.list.len() as u32);
        self.places[at] = place;
        self.list.push(position);
        self.uncounted.change((position.account, position.book), |open| *open = [0; 2]);
        place
    }

    /// Records that an order's open quantity changed from `from` to `to`.
    #[inline]
    pub(crate) fn opened(
        &mut self,
        account: AccountIndex,
        book: BookIndex,
        side: Side,
        from: Qty,
        to: Qty,
    ) {
        let at = self.seek(account, book);
        let change = |open: &mut [u64; 2]| open[of(side)] = open[of(side)] - from.0 + to.0;
        match self.list.get_mut(self.places[at].index()) {
            Some(position) => change(&mut position.open),
            None => self.uncounted.change((account, book), change),
        }
    }

    /// Moves a traded quantity from the open quantity to the net position.
    #[inline]
    pub(crate) fn traded(&mut self, account: AccountIndex, book: BookIndex, side: Side, qty: Qty) {
        let at = self.seek(account, book);
        if let Some(position) = self.list.get_mut(self.places[at].index()) {
            position.open[of(side)] -= qty.0;
            position.net += match side {
                Side::Buy => i128::from(qty.0),
                Side::Sell => -i128::from(qty.0),
            };
        } else {
            self.uncounted.change((account, book), |open| open[of(side)] -= qty.0);
        }
    }

    #[inline(always)]
    pub(crate) fn position(&self, position: PositionIndex) -> &Position {
        &self.list[position.index()]
    }

    /// Sets the open quantities of some parties to 0, before their live orders are counted again.
    pub(crate) fn forget_open(&mut self, is_meant: impl Fn(AccountIndex) -> bool) {
        let meant = self.list.iter_mut().filter(|position| is_meant(position.account));
        meant.for_each(|position| position.open = [0; 2]);
        self.uncounted.forget(is_meant);
    }

    /// Adds a fill to a net position, if that is counted.
    pub(crate) fn add_net(&mut self, account: AccountIndex, book: BookIndex, side: Side, qty: Qty) {
        if let Some(position) = self.find(account, book) {
            self.list[position.index()].net +=
                i128::from(qty.0) * if side == Side::Buy { 1 } else { -1 };
        }
    }

    pub(crate) fn net(&self, position: PositionIndex) -> i128 {
        self.list[position.index()].net
    }

    pub(crate) fn set_net(&mut self, position: PositionIndex, net: i128) {
        self.list[position.index()].net = net;
    }

    pub(crate) fn list(&self) -> &[Position] {
        &self.list
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.list.capacity() * size_of::<Position>()
            + self.uncounted.memory_bytes()
            + self.places.capacity() * size_of::<PositionIndex>()
    }
}
