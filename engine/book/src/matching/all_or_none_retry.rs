//! Retries resting all-or-none orders when new liquidity may fill them.
//!
//! Inputs -> outputs: a newly resting order, a reduced all-or-none order, or the start of
//! continuous trading -> trades of the all-or-none orders that can now be filled.
//! Invariants: each order is tried once, in priority order.
//! Limits: work_limits.rs limits the orders that a pass reads, and those that it retries.
//! Not here: how partners are found (all_or_none.rs).

use crate::book::{Book, Step, Task};
use crate::reports::Emit;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::{Slot, flag};
use crate::work_limits::Budgets;
use gavel_contract::Outbox;
use gavel_types::Side;

/// Progress of a retry pass over one side of a book.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AonRetry {
    book: BookIndex,
    /// The side whose orders are retried.
    side: Side,
    /// The price, in ticks, that a retried order must reach: that of the newly resting order, or
    /// the opposite side's best.
    ticks: u64,
    /// The next order to examine.
    at: Slot,
    /// The orders that were examined, and those of them that were retried.
    read: u64,
    tried: u64,
    /// True if the opposite side is retried after this pass.
    then_others: bool,
}

impl Book {
    /// Retries the opposite side's all-or-none orders after the order in `slot` came to rest.
    pub(crate) fn retry_aon_after_rest(&mut self, slot: Slot) -> Step {
        let order = self.orders.order(slot);
        let book = order.book;
        let side = order.side.opposite();
        let ticks = self.levels.level(self.orders.node(slot).level).ticks;
        let at = self.first_in(book, crate::tables::book_and_ladder_ids::resting(side));
        self.continue_with(Task::AonRetry(AonRetry {
            book,
            side,
            ticks,
            at,
            read: 0,
            tried: 0,
            then_others: false,
        }))
    }

    /// Retries a single all-or-none order after its quantity was reduced.
    pub(crate) fn retry_one_aon(&mut self, slot: Slot) -> Step {
        let order = self.orders.order(slot);
        let book = order.book;
        let side = order.side;
        let ticks = self.levels.level(self.orders.node(slot).level).ticks;
        let tried = self.budgets.retries_max - 1;
        let retry = AonRetry { book, side, ticks, at: slot, read: 0, tried, then_others: false };
        self.continue_with(Task::AonRetry(retry))
    }

    /// All-or-none orders were not retried while trading was off: retry bids, then asks.
    pub(crate) fn retry_all_aon(&mut self, book: BookIndex) -> Step {
        let bids = self.crossed(book, Side::Buy);
        self.continue_with(Task::AonRetry(AonRetry { then_others: true, ..bids }))
    }

    /// Builds a retry pass over the orders of `side` that cross the opposite best price.
    fn crossed(&self, book: BookIndex, side: Side) -> AonRetry {
        let best = self.books[book.index()].other(side).first();
        let none =
            AonRetry { book, side, ticks: 0, at: Slot::NIL, read: 0, tried: 0, then_others: false };
        best.map_or(none, |level| AonRetry {
            ticks: self.levels.level(level).ticks,
            at: self.first_in(book, crate::tables::book_and_ladder_ids::resting(side)),
            ..none
        })
    }

    /// Continues a retry pass until an order can be filled or the pass ends.
    pub(crate) fn retry_aon(&mut self, retry: AonRetry, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let AonRetry { book, side, ticks, mut at, mut read, mut tried, .. } = retry;
        let Budgets { pass_max, retries_max, .. } = self.budgets;
        // A trade has tripped a protection, whose orders must not trade with a further aggressor.
        if self.needs_cleaning(book) {
            return self.finish_symbol(book);
        }
        while at != Slot::NIL
            && read < pass_max
            && tried < retries_max
            && self.reaches(at, side, ticks)
        {
            read += 1;
            self.note_effort(1);
            let next = self.following(at);
            let order = *self.orders.order(at);
            if order.is(flag::ALL_OR_NONE) {
                tried += 1;
                let terms = self.terms(&order, self.smp_id(at));
                let after = AonRetry { at: next, read, tried, ..retry };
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
        self.finish_symbol(book)
    }

    /// True if the resting order's limit price allows a trade at `ticks`.
    fn reaches(&self, slot: Slot, side: Side, ticks: u64) -> bool {
        let own = self.levels.level(self.orders.node(slot).level).ticks;
        match side {
            Side::Buy => own >= ticks,
            Side::Sell => own <= ticks,
        }
    }
}
