//! Counts the orders that a change of phase trades or ends, for its answer and its dry run.
//!
//! Limits: an order that arrives between the count and the commit is not counted.
//! Source: engine/book/RULES.md, *Phases* and *Auction orders*.

use gavel_book::{Book, SymbolSettings};
use gavel_types::TradingPhase::{Closed, ClosingAuction, Continuous, Halt, OpeningAuction};
use gavel_types::{Price, SetBands, SymbolId, TradingPhase, Width};
use std::fmt;

/// What an answer says of an auction that [may leave orders beyond a range](cancels_beyond_ranges).
pub(crate) const REST_IS_CANCELLED: &str =
    "Orders that the auction leaves beyond a price range are cancelled.";

/// What an operator's change of phase does to orders. An order may be in several counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PhaseEffects {
    /// The orders that may trade in an uncross.
    in_uncross: u32,
    /// The stop and all-or-none orders that may trade once continuous trading has begun.
    waiting: u32,
    /// The orders that are cancelled because they rest beyond a price range.
    beyond_ranges: u32,
    /// True if that can also happen to the orders that an auction leaves, which are not counted.
    cancels_rest: bool,
    day_orders: u32,
    /// The auction orders that end, by a fill or otherwise.
    auction_orders: u32,
    /// Those of them that end without a chance to trade.
    without_auction: u32,
}

impl PhaseEffects {
    /// The effects of moving a symbol to the phase `to`, with or without a new reference price.
    #[must_use]
    pub fn of(book: &Book, symbol: SymbolId, to: TradingPhase, reference: Option<Price>) -> Self {
        let Some(now) = book.symbol_settings(symbol) else { return Self::default() };
        let from = now.phase.phase;
        let begins_trading = to == Continuous && from != to;
        let uncrosses = begins_trading || from.is_collecting() && to == Closed;
        let ends_day = to == Closed || to == Halt && now.after_call == Some(Closed);
        let mut effects = Self::default();
        if uncrosses {
            effects.in_uncross = orders_in_uncross(book, symbol, from == Halt, reference.is_some());
        }
        if to == Continuous {
            effects.beyond_ranges = orders_beyond_ranges(book, symbol, reference);
            effects.cancels_rest = begins_trading && now.has_auction && cancels_beyond_ranges(&now);
        }
        if begins_trading {
            effects.waiting = book.stops_reached(symbol) + book.all_or_none_filled(symbol);
        }
        if ends_day {
            effects.day_orders = book.orders_of_day(symbol);
            effects.auction_orders = ending_auction_orders(book, &now.bands, Closed);
        } else if to != Halt {
            effects.auction_orders = ending_auction_orders(book, &now.bands, to);
        }
        effects.without_auction = match from {
            _ if !uncrosses => effects.auction_orders,
            Halt => book.orders_of_call(symbol, OpeningAuction),
            _ => 0,
        };
        effects
    }

    /// The effects of two changes together.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            in_uncross: self.in_uncross + other.in_uncross,
            waiting: self.waiting + other.waiting,
            beyond_ranges: self.beyond_ranges + other.beyond_ranges,
            cancels_rest: self.cancels_rest || other.cancels_rest,
            day_orders: self.day_orders + other.day_orders,
            auction_orders: self.auction_orders + other.auction_orders,
            without_auction: self.without_auction + other.without_auction,
        }
    }

    /// Sentences about the orders that lose their auction or are beyond a range, each after a
    /// space.
    #[must_use]
    pub fn loss(&self) -> String {
        let counts = [
            ("that end without their auction", self.without_auction),
            ("that are cancelled as beyond a price range", self.beyond_ranges),
        ];
        let sentence = |(which, count): (&str, u32)| format!(" Orders {which}: {count}.");
        counts.into_iter().filter(|it| it.1 > 0).map(sentence).collect()
    }
}

impl fmt::Display for PhaseEffects {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { in_uncross, waiting, day_orders, auction_orders, .. } = self;
        write!(f, "In an uncross: {in_uncross}. Day orders that end: {day_orders}.")?;
        write!(f, " Auction orders that end: {auction_orders}.{}", self.loss())?;
        if *waiting > 0 {
            write!(f, " Stop or all-or-none orders that may trade: {waiting}.")?;
        }
        if self.cancels_rest {
            write!(f, " {REST_IS_CANCELLED}")?;
        }
        Ok(())
    }
}

/// True if continuous trading cancels the symbol's orders that rest beyond its ranges.
pub(crate) fn cancels_beyond_ranges(settings: &SymbolSettings) -> bool {
    let SymbolSettings { bands, ranges, .. } = settings;
    [ranges.dynamic(bands.dynamic), ranges.fixed] != [Width::ANY; 2] && !ranges.interrupts
}

/// How many orders may trade in a symbol's next uncross. With `drops_close`, its orders for the
/// close expire first. `is_repriced` is true if the same change may give the uncross another price.
pub(crate) fn orders_in_uncross(
    book: &Book,
    symbol: SymbolId,
    drops_close: bool,
    is_repriced: bool,
) -> u32 {
    let drops_orders = drops_close && book.orders_of_call(symbol, OpeningAuction) > 0;
    if drops_orders || is_repriced {
        book.crossed_orders(symbol, !drops_orders)
    } else {
        book.orders_in_uncross(symbol)
    }
}

/// How many auction orders end when the symbol of `bands` enters the phase `to` with those bands.
pub(crate) fn ending_auction_orders(book: &Book, bands: &SetBands, to: TradingPhase) -> u32 {
    let barred = if to == ClosingAuction { book.orders_barred_from_close(bands) } else { 0 };
    book.orders_of_call(bands.symbol, to) + barred
}

/// How many orders continuous trading would cancel as beyond a symbol's ranges, with or without a
/// new reference price.
pub(crate) fn orders_beyond_ranges(book: &Book, symbol: SymbolId, reference: Option<Price>) -> u32 {
    let count =
        |it: SymbolSettings| book.orders_beyond((&it.bands, &it.ranges), Continuous, reference);
    book.symbol_settings(symbol).map_or(0, count)
}
