//! Positions of accounts and firms: the net traded quantity, and that of their live orders.
//!
//! Inputs -> outputs: trades and changes of live orders -> what a party holds and has open.
//! Invariants: a position's open quantities equal those of the account's live orders in the symbol.
//! Limits: `positions_max` positions, in a hash table with at least twice as many entries.
//! Not here: which accounts are tracked (mod.rs), when a position begins to be counted
//! (position_tracking.rs).

use crate::risk::AccountIndex;
use crate::risk::open_quantity_without_position::PendingPositions;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::linear_probing;
use alloc::vec;
use alloc::vec::Vec;
use gavel_simd::prefetch_whole;
use gavel_types::{Account, FirmId, Qty, Side};

/// The index of a position in the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(transparent)]
struct PositionIndex(u32);

impl PositionIndex {
    /// Stands for "not tracked".
    const NONE: Self = Self(u32::MAX);

    #[inline(always)]
    const fn index(self) -> usize {
        self.0 as usize
    }
}

/// Names a position by its book and its holder's own number. An order thus finds its position, and
/// through that its account's index, in one search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Key(u64);

impl Key {
    /// The bit that tells a firm from an account. No book index has it.
    const OF_FIRM: u64 = 1 << 31;

    #[inline(always)]
    pub(crate) const fn of_account(account: Account, book: BookIndex) -> Self {
        Self((account.0 as u64) << 32 | book.0 as u64)
    }

    pub(crate) const fn of_firm(firm: FirmId, book: BookIndex) -> Self {
        Self((firm.0 as u64) << 32 | Self::OF_FIRM | book.0 as u64)
    }

    pub(crate) fn holder(self) -> Holder {
        let id = (self.0 >> 32) as u32;
        match self.0 & Self::OF_FIRM {
            0 => Holder::Account(Account(id)),
            _ => Holder::Firm(FirmId(id)),
        }
    }

    #[inline(always)]
    pub(crate) fn hash(self) -> usize {
        (self.0.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32) as usize
    }
}

/// One account's position in one symbol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) key: Key,
    pub(crate) account: AccountIndex,
    pub(crate) book: BookIndex,
    /// Quantity bought minus quantity sold.
    pub(crate) net: i128,
    /// Open quantity of the account's live orders: buys, then sells.
    pub(crate) open: [u64; 2],
    /// The last TrdMatchID before it was counted; 0 before version 5 of the rules.
    pub(crate) since: u64,
}

impl Position {
    /// How long (for buys) or short (for sells) the account would be if all its orders on that side
    /// filled.
    #[inline(always)]
    pub(crate) fn held(&self, side: Side) -> i128 {
        let net = if side == Side::Buy { self.net } else { -self.net };
        net + i128::from(self.open[of(side)])
    }

    /// Records that an order's open quantity changed from `from` to `to`.
    #[inline(always)]
    pub(crate) fn opened(&mut self, side: Side, from: Qty, to: Qty) {
        self.open[of(side)] = self.open[of(side)] - from.0 + to.0;
    }

    /// Adds a fill to the net position.
    #[inline(always)]
    pub(crate) fn add_net(&mut self, side: Side, qty: Qty) {
        self.net += if side == Side::Buy { i128::from(qty.0) } else { -i128::from(qty.0) };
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
    pub(crate) pending: PendingPositions,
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
        let pending = PendingPositions::new(positions_max);
        Self { list, places: vec![PositionIndex::NONE; places], limit: positions_max, pending }
    }

    /// Sets the maximum number of positions.
    pub(crate) fn limit(&mut self, positions_max: u32) {
        self.limit = positions_max;
    }

    /// Prefetches the position in the first hash table entry probed for this key.
    #[inline(always)]
    pub(crate) fn prefetch(&self, key: Key) {
        let place = self.places[self.home(key)];
        prefetch_whole(&self.list, place.index().min(self.list.len()));
    }

    #[inline(always)]
    fn home(&self, key: Key) -> usize {
        key.hash() & (self.places.len() - 1)
    }

    /// The key's entry in the hash table, or else the empty one that it would take, and what that
    /// entry holds.
    #[inline(always)]
    fn seek(&self, key: Key) -> (usize, PositionIndex) {
        let at = linear_probing::find(&self.places, key.hash(), |place| {
            self.list.get(place.index()).is_none_or(|position| position.key == key)
        });
        (at, self.places[at])
    }

    /// A position, if it is counted.
    #[inline(always)]
    pub(crate) fn find(&self, key: Key) -> Option<&Position> {
        self.list.get(self.seek(key).1.index())
    }

    #[inline(always)]
    pub(crate) fn find_mut(&mut self, key: Key) -> Option<&mut Position> {
        let (_, place) = self.seek(key);
        self.list.get_mut(place.index())
    }

    /// True if no more positions can be tracked.
    pub(crate) fn is_full(&self) -> bool {
        self.list.len() >= self.limit as usize
    }

    /// The number of positions that can still be tracked.
    pub(crate) fn room(&self) -> u32 {
        self.limit.saturating_sub(self.list.len() as u32)
    }

    /// Ends a position; false if it is not tracked. The last position takes its index.
    pub(crate) fn remove(&mut self, key: Key) -> bool {
        let (hole, place) = self.seek(key);
        if place == PositionIndex::NONE {
            return false;
        }
        let hash_of = |other: &PositionIndex| Some(self.list.get(other.index())?.key.hash());
        linear_probing::remove(&mut self.places, hole, PositionIndex::NONE, hash_of);
        if let Some(last) = self.list[place.index() + 1..].last() {
            let (at, _) = self.seek(last.key);
            self.places[at] = place;
        }
        let ended = self.list.swap_remove(place.index());
        self.pending.change(key, |open| *open = ended.open);
        true
    }

    /// Starts to track a position.
    ///
    /// # Panics
    /// If the position is already tracked or the table is full. Callers check both first.
    pub(crate) fn begin(&mut self, position: Position) {
        assert!(!self.is_full(), "room is looked for before");
        let (at, place) = self.seek(position.key);
        assert!(place == PositionIndex::NONE, "a position is counted once");
        self.places[at] = PositionIndex(self.list.len() as u32);
        self.list.push(position);
        self.pending.change(position.key, |open| *open = [0; 2]);
    }

    /// Records that an order's open quantity changed from `from` to `to`.
    pub(crate) fn opened(&mut self, key: Key, side: Side, from: Qty, to: Qty) {
        match self.find_mut(key) {
            Some(position) => position.opened(side, from, to),
            None => {
                self.pending.change(key, |open| open[of(side)] = open[of(side)] - from.0 + to.0)
            }
        }
    }

    /// Sets the open quantities of some parties to 0, before their live orders are counted again.
    pub(crate) fn forget_open(&mut self, is_meant: impl Fn(AccountIndex) -> bool) {
        let meant = self.list.iter_mut().filter(|position| is_meant(position.account));
        meant.for_each(|position| position.open = [0; 2]);
    }

    /// Adds a fill to a net position, if that is counted.
    pub(crate) fn add_net(&mut self, key: Key, side: Side, qty: Qty) {
        self.find_mut(key).into_iter().for_each(|position| position.add_net(side, qty));
    }

    pub(crate) fn list_mut(&mut self) -> &mut [Position] {
        &mut self.list
    }

    pub(crate) fn list(&self) -> &[Position] {
        &self.list
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.list.capacity() * size_of::<Position>()
            + self.pending.memory_bytes()
            + self.places.capacity() * size_of::<PositionIndex>()
    }
}

/// An account or a firm, as the holder of a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Holder {
    Account(Account),
    Firm(FirmId),
}
