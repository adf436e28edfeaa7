//! Stop orders: the last trade price triggers (*elects*) them, one at a time.
//!
//! Inputs -> outputs: a symbol whose last trade may have moved -> Triggered, and what follows.
//! Invariants: the last trade price is re-read after each trigger, so a cascade has a fixed order:
//! buys by the lowest stop price first, then sells by the highest, first in first out.
//! Not here: going on with a cascade, in this record or a later one (scheduler/backlog.rs).

use crate::book::{Book, Step, Task};
use crate::reports::Emit;
use crate::tables::book_and_ladder_ids::{BUY_STOPS, BookIndex, LadderIndex, SELL_STOPS};
use crate::tables::orders::{Order, Slot, flag};
use gavel_contract::Outbox;
use gavel_types::{CancelReason, Price, TimeInForce};

impl Book {
    /// Triggers a stop order that is elected.
    pub(crate) fn trigger(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let Order { cl_ord_id, book, .. } = self.remove_from_level(slot);
        self.orders.order_mut(slot).flags &= !flag::WAITS;
        emit.triggered(self.counters.exec(), self.view(slot));
        let Some(why) = self.objection(slot) else { return self.aggress(slot, emit) };
        self.cancel_aggressor(slot, why, cl_ord_id, emit);
        self.continue_with(Task::Work(book))
    }

    /// The first stop order whose stop price the last trade has reached.
    pub(crate) fn elected(&self, place: BookIndex) -> Option<Slot> {
        let book = &self.books[place.index()];
        if book.last == Price::NULL || !self.is_continuous(place) {
            return None;
        }
        let first = |ladder: LadderIndex| {
            let slot = self.first_in(place, ladder);
            let stop = (slot != Slot::NIL).then(|| (slot, self.orders.extra(slot).stop_px));
            stop.filter(|(_, stop_px)| *stop_px != Price::NULL)
        };
        let buy = first(BUY_STOPS).filter(|&(_, stop_px)| stop_px <= book.last);
        let sale = || first(SELL_STOPS).filter(|&(_, stop_px)| stop_px >= book.last);
        buy.or_else(sale).map(|(slot, _)| slot)
    }

    /// The reason to cancel a triggered or deferred order instead of matching it, if there is one.
    pub(crate) fn objection(&mut self, slot: Slot) -> Option<CancelReason> {
        let order = &{ *self.orders.order(slot) };
        let other = self.books[order.book.index()].side(order.side.opposite());
        if order.price == Price::NULL && other.first().is_none() && !order.is(flag::WAITS) {
            return Some(CancelReason::NoLiquidity);
        }
        if self.exceeds_limits(order) || self.exceeds_position(order) || self.is_out_of_band(order)
        {
            return Some(CancelReason::PriceBand);
        }
        if order.time_in_force == TimeInForce::Fok {
            let terms = self.terms(order, self.smp_id(slot));
            let reach = self.reach(&terms, order.leaves, order.leaves);
            if reach.is_none_or(|it| !self.can_pay_all(slot, it.paid)) {
                return Some(CancelReason::FillOrKill);
            }
        }
        (!self.has_place(order, self.home_of(slot).2)).then_some(CancelReason::BookFull)
    }
}
