//! One symbol: its price and quantity rules, its phase, and its four ladders.
//!
//! Inputs -> outputs: prices and quantities -> whether they are legal; prices <-> ticks.
//! Invariants: a level belongs to one ladder of one symbol.
//! Not here: orders and levels themselves (orders.rs, levels.rs), which all symbols share.

use crate::calls::Guards;
use crate::ladder::{First, Ladder};
use crate::levels::{LevelId, Levels};
use crate::moves::Custody;
use crate::pages::Pages;
use alloc::vec;
use alloc::vec::Vec;
use gavel_types::{
    BandAction, DefineSymbol, Price, Qty, Side, StpInstruction, SymbolId, TradingPhase,
};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// Largest scale: 10^18 is the largest power of ten in an i64.
pub(crate) const SCALE_MAX: u8 = 18;

/// Fast division by a fixed divisor, for dividends below 2^63.
///
/// Source: Granlund and Montgomery, Division by Invariant Integers using Multiplication, theorem
/// 4.2 with N = 63.
#[derive(Clone, Copy, Debug)]
struct Divisor {
    factor: u64,
    shift: u32,
}

impl Divisor {
    fn new(by: u64) -> Self {
        let shift = u64::BITS - (by - 1).leading_zeros();
        let factor = (1_u128 << (63 + shift)) / u128::from(by) + 1;
        Self { factor: factor as u64, shift }
    }

    #[inline]
    fn divide(self, dividend: u64) -> u64 {
        // Double the dividend, so that the quotient is in the product's upper half.
        let product = u128::from(dividend << 1) * u128::from(self.factor);
        (product >> 64) as u64 >> self.shift
    }
}

/// A symbol's validated definition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rules {
    pub(crate) symbol: SymbolId,
    pub(crate) tick: i64,
    pub(crate) lot: u64,
    pub(crate) price_min: i64,
    pub(crate) price_max: i64,
    pub(crate) qty_max: u64,
    pub(crate) qty_scale: u8,
    pub(crate) stp: StpInstruction,
    pub(crate) protection: i64,
    per_tick: Divisor,
    /// 10 to the power of `qty_scale`.
    units: u64,
}

impl Rules {
    /// Validates a definition; `None` if a value is invalid or `qty_max * orders_max` overflows.
    pub(crate) fn new(asked: &DefineSymbol, orders_max: u32) -> Option<Self> {
        let prices = asked.tick >= Price(1)
            && asked.price_min >= Price(1)
            && asked.price_max >= asked.price_min
            && asked.price_max < Price::NULL
            && asked.protection >= Price(0);
        let quantities = asked.lot >= Qty(1) && asked.qty_max >= Qty(1);
        let rest = asked.qty_scale <= SCALE_MAX && asked.stp != StpInstruction::Default;
        let rules = (prices && quantities && rest).then(|| Self {
            symbol: asked.symbol,
            tick: asked.tick.0,
            lot: asked.lot.0,
            price_min: asked.price_min.0,
            price_max: asked.price_max.0,
            qty_max: asked.qty_max.0,
            qty_scale: asked.qty_scale,
            stp: asked.stp,
            protection: asked.protection.0,
            per_tick: Divisor::new(asked.tick.0 as u64),
            units: 10_u64.pow(asked.qty_scale.into()),
        });
        rules.filter(|rules| rules.goes_with(orders_max))
    }

    /// True if the total quantity of `orders_max` orders always fits in a Qty.
    pub(crate) fn goes_with(&self, orders_max: u32) -> bool {
        self.qty_max.checked_mul(u64::from(orders_max)).is_some()
    }

    /// True if both definitions allow the same prices and quantities.
    pub(crate) fn is_alike(&self, other: &Self) -> bool {
        self.tick == other.tick
            && self.lot == other.lot
            && self.qty_scale == other.qty_scale
            && self.price_min == other.price_min
            && self.price_max == other.price_max
            && self.qty_max == other.qty_max
    }

    /// True if every order that `old` allows is legal under this definition, and means the same.
    pub(crate) fn widens(&self, old: &Self) -> bool {
        (self.tick, self.qty_scale) == (old.tick, old.qty_scale)
            && old.lot.is_multiple_of(self.lot)
            && self.price_min <= old.price_min
            && self.price_max >= old.price_max
            && self.qty_max >= old.qty_max
    }

    #[inline]
    pub(crate) fn is_legal_price(&self, price: Price) -> bool {
        self.legal_ticks(price).is_some()
    }

    /// The price in ticks, if it is legal.
    #[inline(always)]
    pub(crate) fn legal_ticks(&self, price: Price) -> Option<u64> {
        let ticks = self.ticks(price);
        let is_legal = (self.price_min..=self.price_max).contains(&price.0)
            && ticks.wrapping_mul(self.tick as u64) == price.0 as u64;
        is_legal.then_some(ticks)
    }

    /// True if `qty` is whole lots and at most `qty_max`. Callers decide whether 0 is acceptable.
    #[inline]
    pub(crate) fn is_legal_qty(&self, qty: Qty) -> bool {
        qty.0 <= self.qty_max && self.is_lots(qty)
    }

    #[inline]
    pub(crate) fn is_lots(&self, qty: Qty) -> bool {
        self.lot <= 1 || qty.0.is_multiple_of(self.lot)
    }

    /// Converts a non-negative price to ticks, rounding down.
    #[inline]
    pub(crate) fn ticks(&self, price: Price) -> u64 {
        self.per_tick.divide(price.0 as u64)
    }

    #[inline]
    pub(crate) fn price(&self, ticks: u64) -> Price {
        // The product wraps only beyond the highest price, and is then not a legal price.
        Price((ticks as i64).wrapping_mul(self.tick))
    }

    /// 10^`qty_scale`: the factor that makes an amount of money comparable to price * quantity.
    #[inline]
    pub(crate) fn units(&self) -> u128 {
        self.units.into()
    }
}

/// A symbol's static and dynamic price bands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bands {
    pub(crate) low: Price,
    pub(crate) high: Price,
    /// The dynamic band's distance from the last trade or reference price; 0 for none.
    pub(crate) dynamic: Price,
    pub(crate) action: BandAction,
}

impl Bands {
    pub(crate) const NONE: Self =
        Self { low: Price(0), high: Price::NULL, dynamic: Price(0), action: BandAction::Reject };
}

/// The index of a symbol's book.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(transparent)]
pub(crate) struct BookIndex(pub(crate) u32);

impl BookIndex {
    /// Stands for "no book".
    pub(crate) const NONE: Self = Self(u32::MAX);

    #[inline(always)]
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// The index of a ladder within a symbol's book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(transparent)]
pub(crate) struct LadderIndex(u32);

pub(crate) const BIDS: LadderIndex = LadderIndex(0);
pub(crate) const ASKS: LadderIndex = LadderIndex(1);
pub(crate) const BUY_STOPS: LadderIndex = LadderIndex(2);
pub(crate) const SELL_STOPS: LadderIndex = LadderIndex(3);

impl LadderIndex {
    pub(crate) const ALL: [Self; 4] = [BIDS, ASKS, BUY_STOPS, SELL_STOPS];

    #[inline(always)]
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }

    /// The next ladder, if this is not the last.
    pub(crate) fn next(self) -> Option<Self> {
        Self::ALL.get(self.index() + 1).copied()
    }
}

/// The ladder of a side's resting orders.
#[inline]
pub(crate) const fn resting(side: Side) -> LadderIndex {
    // Branch-free: a branch on the side would be mispredicted half the time.
    LadderIndex(BIDS.0 + side.code() as u32 - Side::Buy.code() as u32)
}

/// The ladder of a side's untriggered stop orders.
#[inline]
pub(crate) const fn waiting(side: Side) -> LadderIndex {
    LadderIndex(BUY_STOPS.0 + resting(side).0)
}

/// One symbol's book.
#[derive(Debug)]
pub(crate) struct SymbolBook {
    pub(crate) rules: Rules,
    pub(crate) phase: TradingPhase,
    /// The reference price, null if there is none.
    pub(crate) reference: Price,
    /// Price of the last trade, null if there was none.
    pub(crate) last: Price,
    pub(crate) bands: Bands,
    pub(crate) guards: Guards,
    /// 1 if a dynamic or a static range is set. The fast path tests it with two counts at once.
    pub(crate) has_range: u32,
    pub(crate) is_killed: bool,
    /// The phase of the latest auction trade. No rule reads it, and snapshots omit it.
    pub(crate) uncrossed_in: TradingPhase,
    pub(crate) custody: Custody,
    /// The number of resting all-or-none orders. If it is 0, a sweep never skips an order.
    pub(crate) all_or_none: u32,
    /// The number of icebergs in the ladders.
    pub(crate) icebergs: u32,
    /// The number of live orders.
    pub(crate) live: u32,
    pub(crate) ladders: [Ladder; 4],
}

/// Identifies a ladder across all symbols.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LadderId(u32);

impl LadderId {
    #[inline(always)]
    pub(crate) const fn of(place: BookIndex, which: LadderIndex) -> Self {
        Self(place.0 * 4 + which.0)
    }

    /// The symbol's book.
    #[inline(always)]
    pub(crate) fn book(self) -> BookIndex {
        BookIndex(self.0 / 4)
    }

    /// The ladder in that book.
    #[inline(always)]
    pub(crate) fn which(self) -> LadderIndex {
        LadderIndex(self.0 % 4)
    }

    /// A number that is unique to this ladder.
    #[inline(always)]
    pub(crate) fn number(self) -> u32 {
        self.0
    }
}

impl SymbolBook {
    pub(crate) fn new(rules: Rules, phase: TradingPhase, place: BookIndex) -> Self {
        let ladder = |first, which| Ladder::new(first, LadderId::of(place, which).number());
        Self {
            rules,
            phase,
            reference: Price::NULL,
            last: Price::NULL,
            bands: Bands::NONE,
            guards: Guards::default(),
            has_range: 0,
            is_killed: false,
            uncrossed_in: phase,
            custody: Custody::Own,
            all_or_none: 0,
            icebergs: 0,
            live: 0,
            ladders: [
                ladder(First::High, BIDS),
                ladder(First::Low, ASKS),
                ladder(First::Low, BUY_STOPS),
                ladder(First::High, SELL_STOPS),
            ],
        }
    }

    #[inline]
    pub(crate) fn side(&self, side: Side) -> &Ladder {
        &self.ladders[resting(side).index()]
    }

    /// The ladder that an order of a side trades with.
    #[inline]
    pub(crate) fn other(&self, side: Side) -> &Ladder {
        &self.ladders[(Side::Sell.code() as usize) - side.code() as usize]
    }

    /// True if there are no icebergs and no all-or-none orders, so that each level's displayed
    /// quantity is exactly what can trade there.
    #[inline]
    pub(crate) fn has_plain_levels(&self) -> bool {
        self.all_or_none == 0 && self.icebergs == 0
    }

    /// True if the symbol has untriggered stop orders.
    #[inline]
    pub(crate) fn has_stops(&self) -> bool {
        self.stop_levels() != 0
    }

    /// The number of price levels of untriggered stop orders.
    #[inline]
    pub(crate) fn stop_levels(&self) -> u32 {
        self.ladders[BUY_STOPS.index()].len() + self.ladders[SELL_STOPS.index()].len()
    }

    /// The level at a price of a ladder, created if it is missing. The caller has checked for room.
    #[inline(always)]
    pub(crate) fn open_level(
        &mut self,
        levels: &mut Levels,
        pages: &mut Pages,
        which: LadderIndex,
        ticks: u64,
        place: BookIndex,
    ) -> LevelId {
        let id = LadderId::of(place, which);
        self.ladders[which.index()].find_or_insert(
            pages,
            ticks,
            #[inline(always)]
            || levels.take(id, ticks),
        )
    }

    /// Frees an empty level and removes it from its ladder.
    #[inline(always)]
    pub(crate) fn close_level(&mut self, levels: &mut Levels, pages: &mut Pages, id: LevelId) {
        let gone = levels.release(id);
        let ladder = &mut self.ladders[gone.ladder.which().index()];
        ladder.remove(pages, gone.ticks, |level| levels.level(level).ticks);
    }

    /// Ends the trading day: the last trade price, if any, becomes the reference price.
    pub(crate) fn turn_prices(&mut self) {
        self.guards.anchor_at(None);
        if self.last != Price::NULL {
            self.reference = core::mem::replace(&mut self.last, Price::NULL);
        }
    }

    /// The market price for bands and risk checks: the last trade price, else the reference price.
    #[inline]
    pub(crate) fn market(&self) -> Option<Price> {
        let known = |price: Price| (price != Price::NULL).then_some(price);
        known(self.last).or(known(self.reference))
    }

    /// The price that breaks ties in auctions: the reference price, else the last trade price.
    pub(crate) fn reference_first(&self) -> Option<Price> {
        let known = |price: Price| (price != Price::NULL).then_some(price);
        known(self.reference).or(known(self.last))
    }

    /// True if a limit price is within the static band.
    #[inline]
    pub(crate) fn is_within_band(&self, price: Price) -> bool {
        price == Price::NULL || (self.bands.low <= price && price <= self.bands.high)
    }
}

/// A hash table from symbol id to book index. Symbol ids are often consecutive, so the id itself is
/// a good hash. Symbols that collide are chained: probing would walk through whole runs of ids.
#[derive(Debug)]
pub(crate) struct Places {
    /// The first entry of each chain. The length is a power of two.
    slots: Vec<Place>,
    /// By book index: the entry that follows that symbol's in its chain.
    next: Vec<Place>,
    mask: usize,
}

type Place = (SymbolId, BookIndex);

const NO_PLACE: Place = (SymbolId(0), BookIndex::NONE);

impl Places {
    pub(crate) fn new(symbols_max: u32) -> Self {
        let slots = (symbols_max as usize * 2).max(2).next_power_of_two();
        Self {
            slots: vec![NO_PLACE; slots],
            next: vec![NO_PLACE; symbols_max as usize],
            mask: slots - 1,
        }
    }

    #[inline]
    pub(crate) fn find(&self, symbol: SymbolId) -> Option<BookIndex> {
        Some(self.find_or_none(symbol)).filter(|place| *place != BookIndex::NONE)
    }

    /// The index of a symbol's book, or [`BookIndex::NONE`].
    #[inline(always)]
    pub(crate) fn find_or_none(&self, symbol: SymbolId) -> BookIndex {
        match self.slots.get(symbol.0 as usize & self.mask) {
            Some(&(known, place)) if known == symbol => place,
            _ => self.find_beyond(symbol),
        }
    }

    #[cold]
    #[inline]
    fn find_beyond(&self, symbol: SymbolId) -> BookIndex {
        self.before(symbol).map_or(NO_PLACE, |before| self.next[before.index()]).1
    }

    /// Adds a new symbol at the end of its chain.
    pub(crate) fn insert(&mut self, symbol: SymbolId, place: BookIndex) {
        let entry = self.entry(symbol);
        assert!(*entry == NO_PLACE, "a symbol has one book");
        *entry = (symbol, place);
    }

    /// Removes a symbol that the table has.
    pub(crate) fn remove(&mut self, symbol: SymbolId) {
        let (_, place) = *self.entry(symbol);
        let next = self.next[place.index()];
        *self.entry(symbol) = next;
        self.next[place.index()] = NO_PLACE;
    }

    /// The symbol's entry, or else the empty one at the end of its chain.
    fn entry(&mut self, symbol: SymbolId) -> &mut Place {
        match self.before(symbol) {
            Some(before) => &mut self.next[before.index()],
            None => &mut self.slots[symbol.0 as usize & self.mask],
        }
    }

    /// The book of the last other symbol that precedes this one, or the end, in its chain.
    #[inline]
    fn before(&self, symbol: SymbolId) -> Option<BookIndex> {
        let (mut before, mut entry) = (None, self.slots[symbol.0 as usize & self.mask]);
        while entry.1 != BookIndex::NONE && entry.0 != symbol {
            (before, entry) = (Some(entry.1), self.next[entry.1.index()]);
        }
        before
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        (self.slots.capacity() + self.next.capacity()) * size_of::<Place>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_whole_quotients_for_every_tick_and_price() {
        let ticks = [1, 2, 3, 5, 7, 10, 100, 1_000, 10_000_000, (1 << 40) - 1, 1 << 62, i64::MAX];
        let mut dice = 1_u64;
        for tick in ticks.map(|tick| tick as u64) {
            let divisor = Divisor::new(tick);
            for n in 0..10_000_u64 {
                dice = dice.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                let near = (dice >> 40).wrapping_mul(tick) & (u64::MAX >> 1);
                for price in [n, dice >> 1, near, near.saturating_sub(1), i64::MAX as u64 - n] {
                    assert_eq!(divisor.divide(price), price / tick, "{price} / {tick}");
                }
            }
        }
    }

    #[test]
    fn symbols_are_found_where_they_collide() {
        let mut places = Places::new(4);
        let symbols = [0, 8, 16, u32::MAX].map(SymbolId);
        for (place, symbol) in symbols.into_iter().enumerate() {
            assert_eq!(places.find(symbol), None);
            places.insert(symbol, BookIndex(place as u32));
        }
        assert_eq!(
            symbols.map(|symbol| places.find(symbol)),
            [0, 1, 2, 3].map(|place| Some(BookIndex(place)))
        );
        assert_eq!(places.find(SymbolId(24)), None);
        [8, 0].into_iter().for_each(|id| places.remove(SymbolId(id)));
        places.insert(SymbolId(24), BookIndex(0));
        let found = [0, 8, 16, 24].map(|id| places.find(SymbolId(id)).map(|place| place.0));
        assert_eq!(found, [None, None, Some(2), Some(0)]);
    }
}
