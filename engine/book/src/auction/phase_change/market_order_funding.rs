//! Before a funded uncross, finds the price up to which its market orders must be able to pay.
//!
//! Orders that lack funds can push the first price far out. Judged at that price, one order of an
//! account would take the funds that all of them need at the final price. So this bisects.
//! Limits: a walk over one side's market orders for each bit of the price.
//! Source: RULES.md, *Funds in an uncross*.

use super::{RunningChange, Stage};
use crate::book::Book;
use crate::reports::Emit;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::Slot;
use gavel_contract::Outbox;
use gavel_types::{Price, Side};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// Trying an order's funds takes about as long as reading so many orders.
const TRIAL_LOOKS: u64 = 7;
/// Most searches of one uncross. One that has limited orders is followed by another.
const SEARCHES_MAX: u64 = 8;

/// The state of the bisection. Its prices are absolute, and all 0 before it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct Search {
    /// The highest price that has proved too low.
    low: i64,
    /// The price at which orders are being tried.
    trial: i64,
    /// The lowest price that has proved high enough.
    high: i64,
    /// The open quantity of the orders in this walk that cannot pay `trial`.
    short: u64,
    /// How many more searches may begin.
    left: u64,
}

impl Search {
    pub(super) const NONE: Self = Self { low: 0, trial: 0, high: 0, short: 0, left: SEARCHES_MAX };

    pub(crate) fn is_sound(&self) -> bool {
        [0, self.low, self.trial, self.high, Price::NULL.0 - 1].is_sorted()
            && self.left <= SEARCHES_MAX
    }
}

impl Book {
    /// The side that pays at the auction's first price, and that price's sign.
    fn payer(&self, book: BookIndex, leaving: &RunningChange) -> (Side, i64) {
        let price = self.books[book.index()].rules.price(leaving.ticks);
        if price < Price(0) { (Side::Sell, -1) } else { (Side::Buy, 1) }
    }

    fn first_payer(&self, book: BookIndex, leaving: &RunningChange) -> Slot {
        self.market_orders(book, self.payer(book, leaving).0).map_or(Slot::NIL, |it| it.head)
    }

    /// Begins the search at the auction's price. False if the uncross needs no more.
    pub(super) fn begin_search(
        &self,
        book: BookIndex,
        leaving: &mut RunningChange,
        price: Price,
    ) -> bool {
        let first = self.first_payer(book, leaving);
        let high = price.0.abs();
        let begins = self.is_funded(book) && leaving.search.left > 0 && first != Slot::NIL;
        if begins {
            let left = leaving.search.left - 1;
            leaving.at = first;
            leaving.search = Search { trial: high, high, left, ..Search::NONE };
        }
        begins
    }

    /// Tries or holds the next market order at the trial price, or ends a walk.
    pub(super) fn search_next(
        &mut self,
        book: BookIndex,
        leaving: &mut RunningChange,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Stage {
        let slot = leaving.at;
        let trial = Price(self.payer(book, leaving).1 * leaving.search.trial);
        if slot == Slot::NIL && leaving.stage == Stage::Limit {
            return Stage::Price;
        }
        if slot == Slot::NIL {
            leaving.at = self.first_payer(book, leaving);
            return self.end_trial(book, leaving);
        }
        leaving.at = self.orders.node(slot).next;
        self.look(TRIAL_LOOKS);
        if leaving.stage == Stage::Limit {
            self.drop_claim(slot);
            if !self.hold_at(slot, trial) {
                self.limit_to_funds(slot, trial, emit);
            }
        } else if !self.claim_at(slot, trial) {
            leaving.search.short = leaving.search.short.saturating_add(self.orders.open(slot).0);
        }
        leaving.stage
    }

    fn end_trial(&mut self, book: BookIndex, leaving: &mut RunningChange) -> Stage {
        let (side, sign) = self.payer(book, leaving);
        let search = &mut leaving.search;
        let short = core::mem::take(&mut search.short);
        if short == 0 && search.trial == search.high {
            search.left = 0;
            return Stage::Limit;
        }
        self.look_at_levels(book);
        let rules = &self.books[book.index()].rules;
        let auction = self.auction_without(book, side, short);
        match auction.is_some_and(|it| sign * rules.price(it.ticks).0 > search.trial) {
            true => search.low = search.trial,
            false => search.high = search.trial,
        }
        let [low, middle, high] = [search.low, search.low.midpoint(search.high), search.high]
            .map(|it| rules.ticks(Price(it)));
        search.trial = rules.price(middle.max(low + 1).min(high)).0;
        if low + 1 < high { Stage::Trial } else { Stage::Limit }
    }
}
