//! An aggressor's matching terms: its price limits and its self-trade prevention.
//!
//! Inputs -> outputs: an order and its symbol as it is when it begins to trade -> [`Terms`].
//! Invariants: the terms are fixed when the sweep begins.
//! Not here: the trading itself (sweep.rs, all_or_none.rs).

use crate::book::Book;
use crate::instrument::symbol_book::SymbolBook;
use crate::tables::book_and_ladder_ids::{BookIndex, LadderIndex, resting};
use crate::tables::orders::{Order, Slot, flag};
use gavel_types::{Account, FirmId, Price, Side, StpInstruction};

/// The owner of an order, for self-trade prevention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    /// An SMPID, and the firm within which it counts.
    SmpId(u64, FirmId),
    Firm(FirmId),
    Account(u32),
    Session(u32),
}

/// The price limits and self-trade prevention under which an aggressor trades.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    pub(crate) book: BookIndex,
    pub(crate) side: Side,
    /// The effective instruction: `Default` has been replaced by the symbol's.
    pub(crate) stp: StpInstruction,
    pub(crate) owner: Owner,
    /// The worst price, in ticks, at which the order may trade.
    limit: u64,
    /// Lowest and highest price, in ticks, that the dynamic and the static range allow.
    low: u64,
    high: u64,
    /// The same of the static band. A parked sweep goes on with the newest.
    band: (u64, u64),
    /// Lowest and highest price, in ticks, that the order's own risk limits allow.
    floor: u64,
    cap: u64,
}

impl Terms {
    /// True if the order's limit allows a trade at `ticks`.
    #[inline]
    pub(crate) fn reaches(&self, ticks: u64) -> bool {
        match self.side {
            Side::Buy => ticks <= self.limit,
            Side::Sell => ticks >= self.limit,
        }
    }

    #[inline]
    pub(crate) fn is_within_bands(&self, ticks: u64) -> bool {
        self.low <= ticks && ticks <= self.high && (self.band.0..=self.band.1).contains(&ticks)
    }

    /// True if a trade at `ticks` keeps the order within its limits on value and price.
    #[inline]
    pub(crate) fn is_within_risk(&self, ticks: u64) -> bool {
        self.floor <= ticks && ticks <= self.cap
    }

    /// True if neither a band nor a risk limit forbids a trade at `ticks`.
    #[inline]
    pub(crate) fn allows(&self, ticks: u64) -> bool {
        self.is_within_bands(ticks) && self.is_within_risk(ticks)
    }

    /// The prices that were fixed when the sweep began.
    pub(crate) fn prices(&self) -> [u64; 5] {
        [self.limit, self.low, self.high, self.floor, self.cap]
    }

    /// These terms with the [`Terms::prices`] of a sweep that goes on.
    pub(crate) fn with_prices(self, [limit, low, high, floor, cap]: [u64; 5]) -> Self {
        Self { limit, low, high, floor, cap, ..self }
    }

    /// The opposite side's ladder.
    #[inline]
    pub(crate) fn other(&self) -> LadderIndex {
        resting(self.side.opposite())
    }
}

impl Book {
    /// The terms of an order that would begin to trade now.
    #[inline]
    pub(crate) fn terms(&self, order: &Order, smp_id: u64) -> Terms {
        let book = &self.books[order.book.index()];
        let limit = if order.price == Price::NULL {
            self.market_limit(book, order.side)
        } else {
            book.rules.ticks(order.price)
        };
        let (low, high) = if book.has_range { ranges(book) } else { (0, u64::MAX) };
        let stp = self.stp(order);
        let owner = self.owner(order, smp_id);
        let (floor, cap) = self.risk_band(book, order);
        let band = if self.band_guards_trades() { static_band(book) } else { (0, u64::MAX) };
        Terms { book: order.book, side: order.side, stp, owner, limit, low, high, band, floor, cap }
    }

    /// The prices, in ticks, at which an order's whole open quantity stays within its limit on
    /// value; for an order without a price, also within its collar.
    fn risk_band(&self, book: &SymbolBook, order: &Order) -> (u64, u64) {
        let limits = self.limits_of(order);
        let mut floor = i64::MIN;
        let mut cap = i64::MAX;
        if limits.notional_max != 0 {
            let value = u128::from(limits.notional_max) * book.rules.units();
            cap = i64::try_from(value / book.rules.value(Price(1), order.leaves)).unwrap_or(cap);
            floor = -cap;
        }
        if limits.collar != 0
            && order.price == Price::NULL
            && let Some(market) = book.market().or_else(|| self.best_against(book, order.side))
        {
            match order.side {
                Side::Buy => cap = cap.min(market.0.saturating_add(limits.collar)),
                Side::Sell => floor = floor.max(market.0.saturating_sub(limits.collar)),
            }
        }
        (book.rules.grid.ticks_up(floor), book.rules.ticks(Price(cap)))
    }

    /// The best price of the side against which an order of `side` trades.
    pub(crate) fn best_against(&self, book: &SymbolBook, side: Side) -> Option<Price> {
        let level = book.side(side.opposite()).first()?;
        Some(book.rules.price(self.levels.level(level).ticks))
    }

    /// A market order's limit in ticks: the opposite best price moved by the protection, if any.
    fn market_limit(&self, book: &SymbolBook, side: Side) -> u64 {
        let none = match side {
            Side::Buy => u64::MAX,
            Side::Sell => 0,
        };
        let protection = book.rules.protection;
        if protection == 0 {
            return none;
        }
        let Some(Price(best)) = self.best_against(book, side) else { return none };
        match side {
            Side::Buy => book.rules.ticks(Price(best.saturating_add(protection))),
            Side::Sell => book.rules.grid.ticks_up(best.saturating_sub(protection)),
        }
    }

    /// An aggressor's self-trade prevention: its own, else its firm's, else its symbol's.
    #[inline(always)]
    pub(crate) fn stp(&self, order: &Order) -> StpInstruction {
        let firms = &self.risk.firms;
        let of_firm = || {
            if firms.prevents_any {
                firms.firm(firms.of(order.account)).stp
            } else {
                StpInstruction::Default
            }
        };
        match order.stp {
            StpInstruction::Default => match of_firm() {
                StpInstruction::Default => self.books[order.book.index()].rules.stp,
                chosen => chosen,
            },
            chosen => chosen,
        }
    }

    #[inline]
    pub(crate) fn owner(&self, order: &Order, smp_id: u64) -> Owner {
        let firms = &self.risk.firms;
        if smp_id != 0 {
            Owner::SmpId(smp_id, firms.of(order.account))
        } else if firms.prevents_any
            && firms.firm(firms.of(order.account)).stp != StpInstruction::Default
        {
            Owner::Firm(firms.of(order.account))
        } else if order.account != Account(0) {
            Owner::Account(order.account.0)
        } else {
            Owner::Session(order.session.0)
        }
    }

    /// SMPID of a live order, 0 if it has none.
    #[inline]
    pub(crate) fn smp_id(&self, slot: Slot) -> u64 {
        if self.orders.order(slot).is(flag::SMP_ID) { self.orders.extra(slot).smp_id } else { 0 }
    }
}

fn static_band(book: &SymbolBook) -> (u64, u64) {
    (book.rules.grid.ticks_up(book.bands.lowest().0), book.rules.ticks(book.bands.high))
}

fn ranges(book: &SymbolBook) -> (u64, u64) {
    let (low, high) = book.ranges();
    (book.rules.grid.ticks_up(low), book.rules.ticks(Price(high)))
}
