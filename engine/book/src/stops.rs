//! Stop orders: the last trade price triggers (*elects*) them, one at a time.
//!
//! Inputs -> outputs: a symbol whose last trade may have moved -> Triggered, and what follows.
//! Invariants: the last trade price is re-read after each trigger, so a cascade has a fixed order:
//! buys by the lowest stop price first, then sells by the highest, first in first out.
//! Limits: bounded by the number of stop orders; pauses when the outbox has no room.

use crate::book::{Book, Step, Task};
use crate::orders::{Slot, flag};
use crate::reports::Emit;
use crate::symbol::{BUY_STOPS, BookIndex, LadderIndex, SELL_STOPS};
use gavel_contract::Outbox;
use gavel_types::{CancelReason, Price, TimeInForce};

impl Book {
    /// Triggers the symbol's next stop order, if one is due.
    pub(crate) fn elect(&mut self, book: BookIndex, emit: &mut Emit<'_, impl Outbox>) -> Step {
        while let Some(slot) = self.elected(book) {
            if !emit.has_room(2) {
                return self.pause(Task::Elect(book));
            }
            self.remove_from_level(slot);
            let order = self.orders.order_mut(slot);
            order.flags &= !flag::WAITS;
            let own_name = order.cl_ord_id;
            emit.triggered(self.counters.exec(), self.view(slot));
            match self.objection(slot) {
                Some(why) => self.cancel_aggressor(slot, why, own_name, emit),
                None => return self.aggress(slot, emit),
            }
        }
        Step::Done
    }

    /// The first stop order whose stop price the last trade has reached.
    fn elected(&self, place: BookIndex) -> Option<Slot> {
        let book = &self.books[place.index()];
        if book.last == Price::NULL || !self.is_continuous(place) {
            return None;
        }
        let first = |ladder: LadderIndex| {
            let slot = self.first_in(place, ladder);
            (slot != Slot::NIL).then(|| (slot, self.orders.extra(slot).stop_px))
        };
        let buy = first(BUY_STOPS).filter(|&(_, stop_px)| stop_px <= book.last);
        let sale = || first(SELL_STOPS).filter(|&(_, stop_px)| stop_px >= book.last);
        buy.or_else(sale).map(|(slot, _)| slot)
    }

    /// The reason to cancel a triggered order instead of matching it, if there is one.
    fn objection(&self, slot: Slot) -> Option<CancelReason> {
        let order = self.orders.order(slot);
        let other = self.books[order.book.index()].side(order.side.opposite());
        if order.price == Price::NULL && other.first().is_none() {
            return Some(CancelReason::NoLiquidity);
        }
        if self.exceeds_limits(order) {
            return Some(CancelReason::PriceBand);
        }
        if order.time_in_force == TimeInForce::Fok {
            let terms = self.terms(order, self.smp_id(slot));
            if self.fillable(&terms, order.leaves, order.leaves).is_none() {
                return Some(CancelReason::FillOrKill);
            }
        }
        (order.may_rest() && !self.has_level(order, 0)).then_some(CancelReason::BookFull)
    }
}
