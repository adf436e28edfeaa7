//! Retries resting all-or-none orders when new liquidity may fill them.
//!
//! Inputs -> outputs: an order that came to rest, one that wants less, or trading that begins ->
//! trades of all-or-none orders for which there is enough now.
//! Invariants: each is tried once, in priority order.
//! Limits: [`RETRIES_MAX`] of them; orders on the way that are not all-or-none are walked past.
//! Not here: how partners are found (aon_match.rs).

use crate::book::{Book, Step, Task};
use crate::orders::{Slot, flag};
use crate::reports::Emit;
use crate::symbol::BookIndex;
use gavel_contract::Outbox;
use gavel_types::Side;

/// Most orders that try again.
const RETRIES_MAX: u32 = 64;

/// Orders that try again, one by one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AonRetry {
    /// Place of the symbol's book.
    book: BookIndex,
    /// Side of the orders that try again.
    side: Side,
    /// Price, in ticks, that theirs must reach: there is the other, or the best of the other side.
    ticks: u64,
    /// The order that is looked at next.
    at: Slot,
    tried: u32,
    /// The other side's orders come next.
    then_others: bool,
}

impl Book {
    /// An order came to rest: all-or-none orders of the other side try again.
    pub(crate) fn retry_aon_after_rest(&mut self, slot: Slot) -> Step {
        let order = self.orders.order(slot);
        let (book, side) = (order.book, order.side.opposite());
        let ticks = self.levels.level(self.orders.node(slot).level).ticks;
        let at = self.first_in(book, crate::symbol::resting(side));
        self.continue_with(Task::AonRetry(AonRetry {
            book,
            side,
            ticks,
            at,
            tried: 0,
            then_others: false,
        }))
    }

    /// An all-or-none order wants less than it did: it alone tries again.
    pub(crate) fn retry_one_aon(&mut self, slot: Slot) -> Step {
        let order = self.orders.order(slot);
        let (book, side) = (order.book, order.side);
        let ticks = self.levels.level(self.orders.node(slot).level).ticks;
        let tried = RETRIES_MAX - 1;
        let retry = AonRetry { book, side, ticks, at: slot, tried, then_others: false };
        self.continue_with(Task::AonRetry(retry))
    }

    /// All-or-none orders were not retried while trading was off: retry bids, then asks.
    pub(crate) fn retry_all_aon(&mut self, book: BookIndex) -> Step {
        let bids = self.crossed(book, Side::Buy);
        self.continue_with(Task::AonRetry(AonRetry { then_others: true, ..bids }))
    }

    /// Orders of a side that reach the best of the other.
    fn crossed(&self, book: BookIndex, side: Side) -> AonRetry {
        let best = self.books[book.index()].other(side).first();
        let none = AonRetry { book, side, ticks: 0, at: Slot::NIL, tried: 0, then_others: false };
        best.map_or(none, |level| AonRetry {
            ticks: self.levels.level(level).ticks,
            at: self.first_in(book, crate::symbol::resting(side)),
            ..none
        })
    }

    /// Goes on with second chances.
    pub(crate) fn retry_aon(&mut self, retry: AonRetry, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let AonRetry { book, side, ticks, mut at, mut tried, .. } = retry;
        while at != Slot::NIL && tried < RETRIES_MAX && self.reaches(at, side, ticks) {
            let next = self.following(at);
            let order = *self.orders.order(at);
            if order.is(flag::ALL_OR_NONE) {
                tried += 1;
                let terms = self.terms(&order, self.smp_id(at));
                let after = AonRetry { at: next, tried, ..retry };
                if let Some(row) = self.find_partners(at, &terms, Some(after)) {
                    let leaves = order.leaves;
                    self.publish_order(at, gavel_types::EventKind::Delete, leaves, emit);
                    self.remove_from_level(at);
                    return self.continue_with(Task::AonMatch(row));
                }
            }
            at = next;
        }
        if retry.then_others {
            let others = self.crossed(book, side.opposite());
            return self.continue_with(Task::AonRetry(others));
        }
        self.finish_symbol(book, emit)
    }

    /// True if the price of a resting order of this side reaches so far.
    fn reaches(&self, slot: Slot, side: Side, ticks: u64) -> bool {
        let own = self.levels.level(self.orders.node(slot).level).ticks;
        match side {
            Side::Buy => own >= ticks,
            Side::Sell => own <= ticks,
        }
    }
}
