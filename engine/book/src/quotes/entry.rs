//! One entry of a mass quote: each of its sides becomes a new order, a replace, a reduce or a
//! cancel.
//!
//! Inputs -> outputs: [`Quote`] -> the reports of those requests.
//! Invariants: a refused side has no quote afterwards. A side that can trade comes last, so neither
//! it nor the stops that it triggers meet the quote that the same entry replaces.
//! Not here: the mass quote's one answer (the session layer).
//! Source: RULES.md, *Quotes*, which numbers the cases of a side.

use crate::book::{Book, Step, Task};
use crate::quotes::protected_orders::Protected;
use crate::reports::Emit;
use crate::scheduler::mass_cancel::MassCancel;
use crate::tables::orders::{Slot, flag};
use crate::work_limits::LOOKS_PER_REPORT;
use gavel_contract::{Outbox, Quote};
use gavel_types::limits::BURST;
use gavel_types::{
    CancelReason, CancelRejectReason, ClOrdId, NewOrder, OrderRejectReason, Price, Qty,
    ReplaceOrder, SessionSlot, Side, SymbolId, TimeInForce, exec_inst, planted, quote_option,
};

/// Progress of an entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Quoting {
    session: SessionSlot,
    quote: Quote,
    /// The side that comes next; `None` until the order of the sides is decided.
    side: Option<Side>,
    is_last: bool,
    is_crossed: bool,
}

impl Quoting {
    fn kind(&self) -> Protected {
        match self.quote.options & quote_option::UNTIL_AUCTION {
            0 => Protected::Quote,
            _ => Protected::QuoteUntilAuction,
        }
    }

    fn is_post_only(&self) -> bool {
        self.quote.options & quote_option::POST_ONLY != 0
    }

    /// One side, as the order that it would be if it were new.
    fn order(&self, side: Side) -> NewOrder {
        let Quote { entry, account, .. } = self.quote;
        let name = ClOrdId::of_quote(entry.symbol, side);
        let asked = entry.side(side);
        let exec_inst = if self.is_post_only() { exec_inst::POST_ONLY } else { 0 };
        let order = NewOrder::limit(name, entry.symbol, side, asked.size, asked.price);
        NewOrder { account, exec_inst, ..order }
    }
}

impl Book {
    /// Begins an entry, after some of the work that earlier records have left in its symbol.
    pub(crate) fn begin_quote(
        &mut self,
        session: SessionSlot,
        quote: &Quote,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let quoting =
            Quoting { session, quote: *quote, side: None, is_last: false, is_crossed: false };
        let Some(book) = self.book_of(quote.entry.symbol) else {
            return self.continue_with(Task::Quote(quoting));
        };
        self.turn_to(book);
        if self.has_fast_path_for_quotes(book) {
            return self.quote_fast(quoting, emit);
        }
        self.grant(self.budgets.aid_step);
        self.first_then(Task::Work(book), Task::Quote(quoting))
    }

    /// Handles the sides of an entry on the fast path, until one needs the general path.
    fn quote_fast(&mut self, mut quoting: Quoting, emit: &mut Emit<'_, impl Outbox>) -> Step {
        self.failpoint("quote");
        let live = self.live_quotes(&quoting);
        let first = self.plan_quote(&mut quoting, live);
        let is_refused = quoting.is_crossed || self.protections.is_tripped(quoting.quote.account);
        for side in [first, first.opposite()] {
            if quoting.quote.entry.side(side).is_left_out() {
                continue;
            }
            let slot = live[usize::from(side == Side::Sell)];
            let moved =
                slot.filter(|it| !is_refused && self.is_alike(*it, &quoting)).and_then(|it| {
                    self.move_quote_fast(it, &self.replace_of(it, &quoting.order(side)), emit)
                });
            if moved.is_none() {
                let rest = Quoting { side: Some(side), is_last: side != first, ..quoting };
                return self.continue_with(Task::Quote(rest));
            }
            self.note_effort(LOOKS_PER_REPORT);
        }
        Step::Done
    }

    /// Handles the next side of an entry.
    pub(crate) fn continue_quote(
        &mut self,
        mut quoting: Quoting,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        if !emit.has_room(BURST) {
            return self.pause(Task::Quote(quoting));
        }
        self.failpoint("quote");
        let side = quoting.side.unwrap_or_else(|| {
            let live = self.live_quotes(&quoting);
            self.plan_quote(&mut quoting, live)
        });
        if !quoting.is_last {
            let other = Quoting { side: Some(side.opposite()), is_last: true, ..quoting };
            self.afterwards(Task::Quote(other));
        }
        if quoting.quote.entry.side(side).is_left_out() {
            return Step::Done;
        }
        // The side's report may never reach the outbox, so the work is not counted by it.
        self.note_effort(LOOKS_PER_REPORT);
        self.quote_side(&quoting, &quoting.order(side), emit)
    }

    /// Sets an entry's budget, finds out whether it is crossed, and returns its first side.
    fn plan_quote(&mut self, quoting: &mut Quoting, live: [Option<Slot>; 2]) -> Side {
        let entry = quoting.quote.entry;
        let is_busy = self.book_of(entry.symbol).is_some_and(|book| self.is_busy(book));
        self.grant(if is_busy { 0 } else { self.budgets.aid_step });
        let live_price =
            |side| live[usize::from(side == Side::Sell)].map(|slot| self.orders.order(slot).price);
        let [bid, ask] = [Side::Buy, Side::Sell].map(|side| match entry.side(side) {
            asked if asked.is_left_out() => live_price(side),
            asked => (asked.size != Qty(0)).then_some(asked.price),
        });
        let cross = |bid: Option<Price>, ask: Option<Price>| {
            bid.zip(ask).is_some_and(|(bid, ask)| bid >= ask)
        };
        let book = self.book_of(entry.symbol);
        let best_ask = book.and_then(|it| self.best_against(&self.books[it.index()], Side::Buy));
        let bid_can_trade = cross(bid, best_ask) || cross(bid, live_price(Side::Sell));
        let ask_is_first = bid_can_trade && !cross(live_price(Side::Buy), ask);
        quoting.is_crossed = cross(bid, ask);
        if ask_is_first { Side::Sell } else { Side::Buy }
    }

    /// The session's bid and ask in an entry's symbol.
    fn live_quotes(&self, quoting: &Quoting) -> [Option<Slot>; 2] {
        let symbol = quoting.quote.entry.symbol;
        [Side::Buy, Side::Sell].map(|side| self.live_quote(quoting.session, symbol, side))
    }

    fn live_quote(&self, session: SessionSlot, symbol: SymbolId, side: Side) -> Option<Slot> {
        let named = self.cl_ord_ids.find(&self.orders, session, ClOrdId::of_quote(symbol, side));
        named.filter(|slot| self.is_quote(*slot))
    }

    fn quote_side(
        &mut self,
        quoting: &Quoting,
        asked: &NewOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let session = quoting.session;
        let live = self.live_quote(session, asked.symbol, asked.side);
        if let Some(slot) = live.filter(|slot| self.is_in_uncross(*slot)) {
            self.reject(session, asked, OrderRejectReason::ExchangeClosed, emit);
            return self.end_after_uncross(slot);
        }
        if asked.qty == Qty(0) {
            return live.map_or(Step::Done, |slot| self.end_quote(slot, emit));
        }
        if let Some(reason) = self.objection_to_quote(quoting, asked, live.is_some()) {
            self.reject(session, asked, reason, emit);
            return live.map_or(Step::Done, |slot| self.end_quote(slot, emit));
        }
        if let Some(slot) = live {
            if let Some(step) = self.reuse_quote(slot, quoting, asked, emit) {
                return step;
            }
            self.cancel_resting(slot, CancelReason::Requested, asked.cl_ord_id, emit);
        }
        self.enter_as(session, asked, quoting.kind(), emit)
    }

    /// The checks that a quote has beyond those of an order.
    fn objection_to_quote(
        &self,
        quoting: &Quoting,
        asked: &NewOrder,
        is_live: bool,
    ) -> Option<OrderRejectReason> {
        let is_in_call =
            || self.book_of(asked.symbol).is_some_and(|it| self.coming_phase(it).is_collecting());
        if quoting.is_crossed {
            Some(OrderRejectReason::UnsupportedOrderCharacteristic)
        } else if self.protections.is_tripped(asked.account) {
            Some(OrderRejectReason::Killed)
        } else if quoting.kind() == Protected::QuoteUntilAuction && is_in_call() {
            Some(OrderRejectReason::ExchangeClosed)
        } else {
            (!is_live && !quoting.quote.may_add).then_some(OrderRejectReason::BookFull)
        }
    }

    /// Reduces or replaces a live quote. `None` if a new order must take its place.
    fn reuse_quote(
        &mut self,
        slot: Slot,
        quoting: &Quoting,
        asked: &NewOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let old = *self.orders.order(slot);
        if !self.is_alike(slot, quoting) || self.check_fate(slot, self.is_busy(old.book)).is_err() {
            return None;
        }
        let replace = self.replace_of(slot, asked);
        let changed = if asked.price == old.price && asked.qty <= old.leaves {
            self.reduce_quote(slot, &replace, emit)
        } else if self.replaces_quotes() && old.leaves == old.qty {
            self.replace_order(slot, &replace, emit)
        } else {
            // A replace names the total quantity, which would grow with every fill.
            return None;
        };
        if changed.is_none() && planted!(self.funds, RefusedUpdateKeepsQuote) {
            return Some(self.finish_symbol(old.book));
        }
        Some(changed.unwrap_or_else(|| self.end_quote(slot, emit)))
    }

    /// True if a live quote has an entry's account and options.
    fn is_alike(&self, slot: Slot, quoting: &Quoting) -> bool {
        let old = self.orders.order(slot);
        old.account == quoting.quote.account
            && old.is(flag::POST_ONLY) == quoting.is_post_only()
            && self.protected_as(slot) == quoting.kind()
    }

    /// False under the conventions that decide whether a replace may trade. Only a quote's options
    /// may decide that.
    pub(crate) fn replaces_quotes(&self) -> bool {
        !self.conventions.post_only_on_entry_only && !self.conventions.refuse_replace_that_trades
    }

    /// The replace that gives a live quote the price and the size of `asked`.
    fn replace_of(&self, slot: Slot, asked: &NewOrder) -> ReplaceOrder {
        ReplaceOrder {
            cl_ord_id: asked.cl_ord_id,
            orig_cl_ord_id: asked.cl_ord_id,
            order_id: self.orders.id(slot),
            price: asked.price,
            qty: asked.qty,
            symbol: asked.symbol,
            side: asked.side,
            time_in_force: TimeInForce::Day,
            exec_inst: 0,
            reserved: 0,
            stop_px: Price(0),
        }
    }

    /// Leaves `asked.qty` of a quote open, in its place. `None` if that is refused.
    fn reduce_quote(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let old = *self.orders.order(slot);
        if !self.books[old.book.index()].rules.is_lots(asked.qty) {
            self.refuse_replace(slot, asked, CancelRejectReason::IncorrectQuantity, emit);
            return None;
        }
        self.decrease(slot, Qty(old.leaves.0 - asked.qty.0), emit);
        emit.replaced(self.counters.exec(), self.view(slot), old.cl_ord_id);
        Some(self.finish_symbol(old.book))
    }

    fn end_quote(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let order = *self.orders.order(slot);
        self.cancel_resting(slot, CancelReason::Requested, order.cl_ord_id, emit);
        self.finish_symbol(order.book)
    }

    /// Has a mass cancel end what the running uncross leaves of a quote.
    fn end_after_uncross(&mut self, slot: Slot) -> Step {
        if self.is_condemned(slot) {
            return Step::Done;
        }
        let order = self.orders.order(slot);
        let mass = MassCancel::of_order(order.session, order.book, self.orders.id(slot));
        self.begin_mass_cancel(mass)
    }
}
