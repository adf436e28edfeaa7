//! The optional fast path of plain orders, cancels and replaces: one function each.
//!
//! Inputs -> outputs: as entry.rs, matching.rs, cancel.rs and replace.rs.
//! Invariants: every result equals that of the general path in those files. **If you change a rule
//! there, change it here**: matching.rs has the table. Whatever is not plain goes to the general
//! path before anything changed, or between two trades.
//! Not here: every other order.
//!
//! An incoming order gets its slot, and so its OrderID, at once. It enters the table of ClOrdIDs
//! and its session's list only if it rests; most do not.

use crate::book::{Book, Step};
use crate::cl_ord_ids::{Spot, Vacancy};
use crate::ended::EndedOrder;
use crate::entry::order_of;
use crate::levels::LevelId;
use crate::matching::Sweep;
use crate::order_kinds::is_plain;
use crate::orders::{Order, Slot, flag, handle};
use crate::replace::is_supported;
use crate::reports::{Aggressor, Emit, Match, OrderView};
use crate::symbol::{BookIndex, SymbolBook, resting};
use gavel_contract::Outbox;
use gavel_types::{
    CancelOrder, CancelReason, ClOrdId, EventKind, NewOrder, OrdStatus, OrderId, Price, Qty,
    ReplaceOrder, SessionSlot, StpInstruction, TimeInForce, TradingPhase,
};

/// An order on the fast path, and what is at hand of it.
struct Incoming {
    slot: Slot,
    id: OrderId,
    order: Order,
    /// Its price.
    ticks: u64,
    /// Where its ClOrdID goes, until it is indexed.
    vacancy: Option<Vacancy>,
}

impl SymbolBook {
    /// True if plain orders do nothing here but trade and rest.
    #[inline(always)]
    fn is_quiet(&self) -> bool {
        self.all_or_none == 0
            && !self.has_stops()
            && self.phase == TradingPhase::Continuous
            && self.bands.dynamic == Price(0)
    }

    /// The price in ticks, if an order is legal here, whatever it is otherwise.
    #[inline(always)]
    fn legal(&self, qty: Qty, price: Price) -> Option<u64> {
        let is_legal = qty != Qty(0) && self.rules.is_legal_qty(qty) && self.is_within_band(price);
        if is_legal { self.rules.legal_ticks(price) } else { None }
    }
}

impl Book {
    /// For tests: from here on every record takes the general path.
    #[doc(hidden)]
    pub fn take_general_path_always(&mut self) {
        self.has_fast_path = false;
    }

    /// The fast path of a new order; None, and nothing has changed, if the general path has to
    /// answer.
    #[inline(always)]
    pub(crate) fn enter_fast(
        &mut self,
        session: SessionSlot,
        asked: &NewOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        if !is_plain(asked) {
            return None;
        }
        let place = self.book_of(asked.symbol)?;
        let book = &self.books[place.index()];
        if !book.is_quiet() {
            return None;
        }
        let ticks = book.legal(asked.qty, asked.price)?;
        let vacancy = self.cl_ord_ids.vacancy_at_home(session, asked.cl_ord_id)?;
        let has_room =
            book.side(asked.side).has_room(&self.pages, self.regime.limits.levels_max, 0);
        if self.orders.is_full() || !has_room {
            return None;
        }
        let stays = asked.time_in_force != TimeInForce::Ioc;
        let rests = stays && !book.other(asked.side).reaches(ticks);
        let mut flags = 0;
        if self.risk.is_armed {
            match self.check_new(&order_of(session, place, asked, 0), asked) {
                Ok(known) => flags = known,
                Err(reason) => return Some(self.reject(session, asked, reason, emit)),
            }
        }
        let order = order_of(session, place, asked, flags);
        if rests {
            return Some(self.rest_fast(order, ticks, vacancy, emit));
        }
        let at = (ticks, vacancy);
        Some(self.enter_crossing(session, asked, (place, flags), at, emit))
    }

    /// Rests an order that does not cross.
    #[inline(always)]
    fn rest_fast(
        &mut self,
        order: Order,
        ticks: u64,
        vacancy: Vacancy,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let symbol = self.books[order.book.index()].rules.symbol;
        let slot = self.orders.begin();
        let id = self.add_to_level_fast(slot, order, ticks);
        self.cl_ord_ids.insert(vacancy, slot);
        self.index_live(slot, &order);
        let shown = OrderView { order: &order, id, symbol, open: order.qty };
        emit.accepted(self.counters.exec(), shown);
        self.publish_order(slot, EventKind::Add, order.leaves, emit);
        self.finish(emit)
    }

    /// Puts an order in its slot, at the end of the queue at its price.
    #[inline(always)]
    fn add_to_level_fast(&mut self, slot: Slot, order: Order, ticks: u64) -> OrderId {
        let book = &mut self.books[order.book.index()];
        let which = resting(order.side);
        let level = book.open_level(&mut self.levels, &mut self.pages, which, ticks, order.book);
        let before = self.levels.push(level, slot, order.leaves);
        self.orders.put(slot, order, level, before)
    }

    /// Takes an order, as it is, out of its queue; its links stay as they are.
    #[inline(always)]
    fn remove_from_level_fast(&mut self, slot: Slot, order: &Order) {
        let (level, is_empty) = self.levels.take_out(&mut self.orders, slot, order.leaves);
        if is_empty {
            self.books[order.book.index()].close_level(&mut self.levels, &mut self.pages, level);
        }
    }

    /// Enters an order that crosses or cannot rest.
    #[inline(never)]
    fn enter_crossing(
        &mut self,
        session: SessionSlot,
        asked: &NewOrder,
        (book, flags): (BookIndex, u8),
        (ticks, vacancy): (u64, Vacancy),
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let order = order_of(session, book, asked, flags);
        let slot = self.orders.take(&order);
        let id = self.orders.id(slot);
        let symbol = self.books[order.book.index()].rules.symbol;
        emit.accepted(
            self.counters.exec(),
            OrderView { order: &order, id, symbol, open: order.qty },
        );
        let mut incoming = Incoming { slot, id, order, ticks, vacancy: Some(vacancy) };
        self.cross(&mut incoming, emit)
    }

    /// Matches a crossing order.
    fn cross(&mut self, incoming: &mut Incoming, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let book = incoming.order.book.index();
        let stp = match incoming.order.stp {
            StpInstruction::Default => self.books[book].rules.stp,
            chosen => chosen,
        };
        // What is counted of accounts that were named asks for orders by their slots.
        if incoming.order.is(flag::RISK_TRACKED) {
            self.index_incoming(incoming);
        }
        let which = resting(incoming.order.side).index() ^ 1;
        while incoming.order.leaves != Qty(0) {
            let ladder = &self.books[book].ladders[which];
            let Some(level) = ladder.first().filter(|_| ladder.reaches(incoming.ticks)) else {
                break;
            };
            let maker = self.levels.level(level).head;
            let order = self.orders.order(maker);
            let is_own = stp != StpInstruction::Allow
                && self.owner(order, 0) == self.owner(&incoming.order, 0);
            if !order.is_plain() || is_own || !emit.has_room(2) {
                return self.leave_to_sweep(incoming, emit);
            }
            self.match_first(incoming, level, maker, emit);
        }
        self.settle_fast(incoming, emit)
    }

    /// The general path goes on.
    #[cold]
    fn leave_to_sweep(
        &mut self,
        incoming: &mut Incoming,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        self.index_incoming(incoming);
        let terms = self.terms(&incoming.order, 0);
        self.sweep(Sweep::begin(incoming.slot, terms), emit)
    }

    /// One match with the first order of a level, a plain one.
    #[inline(always)]
    fn match_first(
        &mut self,
        incoming: &mut Incoming,
        level: LevelId,
        maker: Slot,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        let Order { price, leaves, flags, .. } = *self.orders.order(maker);
        let (slot, side) = (incoming.slot, incoming.order.side);
        let is_tracked = (flags | incoming.order.flags) & flag::RISK_TRACKED != 0;
        if is_tracked {
            self.count_positions([slot, maker], slot);
        }
        let qty = incoming.order.leaves.min(leaves);
        let matched = Match { id: self.counters.trd_match(), price, qty };
        incoming.order.leaves.0 -= qty.0;
        self.orders.order_mut(slot).leaves = incoming.order.leaves;
        let book = &mut self.books[incoming.order.book.index()];
        let symbol = book.rules.symbol;
        book.last = price;
        let open = incoming.order.leaves;
        let shown = OrderView { order: &incoming.order, id: incoming.id, symbol, open };
        emit.trade(self.counters.exec(), shown, matched, Aggressor::Yes);
        let node = self.orders.node_mut(maker);
        node.order.leaves.0 -= qty.0;
        let id = handle(node.generation, maker);
        let shown = OrderView { order: &node.order, id, symbol, open: node.order.leaves };
        emit.trade(self.counters.exec(), shown, matched, Aggressor::No);
        let is_gone = node.order.leaves == Qty(0);
        if is_gone {
            let (_, is_empty) = self.levels.take_out(&mut self.orders, maker, qty);
            if is_empty {
                book.close_level(&mut self.levels, &mut self.pages, level);
            }
        } else {
            self.levels.shrink(level, qty);
        }
        self.publish_trade(maker, matched, side.code(), emit);
        if is_tracked {
            self.count_trades([slot, maker], qty);
        }
        if is_gone {
            self.remove_filled(maker);
        }
    }

    /// The fast path of a cancel; None, and nothing has changed, if the general path has to answer.
    #[inline(always)]
    pub(crate) fn cancel_fast(
        &mut self,
        session: SessionSlot,
        asked: &CancelOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let (slot, spot) = self.named_at_home(session, asked.order_id, asked.orig_cl_ord_id)?;
        let order = *self.orders.order(slot);
        let book = &mut self.books[order.book.index()];
        let symbol = book.rules.symbol;
        let is_meant = symbol == asked.symbol && order.side == asked.side;
        if !is_meant || !order.is_plain() {
            return None;
        }
        book.live -= 1;
        self.publish_order(slot, EventKind::Delete, order.leaves, emit);
        self.remove_from_level_fast(slot, &order);
        if order.is(flag::RISK_TRACKED) {
            self.uncount_live(slot);
        }
        self.cl_ord_ids.clear(spot);
        self.session_orders.remove(session, slot);
        let id = self.orders.release(slot);
        let shown = OrderView { order: &order, id, symbol, open: order.leaves };
        self.ended.push(session, EndedOrder::of(shown, Some(OrdStatus::Canceled)));
        emit.canceled(self.counters.exec(), shown, CancelReason::Requested, asked.cl_ord_id);
        Some(self.finish_symbol(order.book, emit))
    }

    /// The fast path of a replace that moves an order; None, and nothing has changed, if
    /// the general path has to answer.
    #[inline(always)]
    pub(crate) fn replace_fast(
        &mut self,
        session: SessionSlot,
        asked: &ReplaceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let (slot, spot) = self.named_at_home(session, asked.order_id, asked.orig_cl_ord_id)?;
        let old = *self.orders.order(slot);
        let book = &self.books[old.book.index()];
        let is_meant = book.rules.symbol == asked.symbol && old.side == asked.side;
        if !is_meant || !old.is_plain() || !book.is_quiet() {
            return None;
        }
        let has_room = book.side(old.side).has_room(&self.pages, self.regime.limits.levels_max, 0);
        let filled = old.qty.0 - old.leaves.0;
        let ticks = book.legal(asked.qty, asked.price)?;
        let may_move = asked.qty.0 > filled
            && has_room
            && is_supported(&old, asked)
            && asked.time_in_force != TimeInForce::Ioc
            && !self.conventions.refuse_replace_that_trades;
        if !may_move || self.keeps_place(slot, &old, asked) {
            return None;
        }
        let vacancy = match asked.cl_ord_id == old.cl_ord_id {
            true => None,
            false => Some(self.cl_ord_ids.vacancy_at_home(session, asked.cl_ord_id)?),
        };
        let Qty(qty) = asked.qty;
        let (cl_ord_id, price, time_in_force) = (asked.cl_ord_id, asked.price, asked.time_in_force);
        let leaves = Qty(qty - filled);
        let new = Order { cl_ord_id, price, qty: asked.qty, leaves, time_in_force, ..old };
        if self.risk.is_armed {
            // A refusal takes nothing: the general path comes to it again, and says so.
            self.check_replace(slot, &Order { cl_ord_id: old.cl_ord_id, ..new }, asked).ok()?;
        }
        Some(self.move_fast(slot, (&old, new), ticks, (spot, vacancy), emit))
    }

    /// An order leaves its place and goes in again, under another name if there is a place for one.
    #[inline(always)]
    fn move_fast(
        &mut self,
        slot: Slot,
        (old, new): (&Order, Order),
        ticks: u64,
        (spot, vacancy): (Spot, Option<Vacancy>),
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        self.publish_order(slot, EventKind::Replace, old.leaves, emit);
        self.remove_from_level_fast(slot, old);
        if let Some(vacancy) = vacancy {
            self.cl_ord_ids.clear(spot);
            self.cl_ord_ids.insert(vacancy, slot);
            self.ended.push(old.session, EndedOrder::of(self.shown_as(slot, old), None));
        }
        let book = &self.books[new.book.index()];
        let symbol = book.rules.symbol;
        let rests = !book.other(new.side).reaches(ticks);
        let id = if rests {
            self.add_to_level_fast(slot, new, ticks)
        } else {
            self.orders.put(slot, new, LevelId::NIL, Slot::NIL)
        };
        if new.is(flag::RISK_TRACKED) {
            self.opened(slot, old.leaves, new.leaves);
        }
        let shown = OrderView { order: &new, id, symbol, open: new.leaves };
        emit.replaced(self.counters.exec(), shown, old.cl_ord_id);
        if !rests {
            return self.aggress(slot, emit);
        }
        self.publish_order(slot, EventKind::Add, new.leaves, emit);
        self.finish(emit)
    }

    /// The live order of this session that a cancel or replace names, and where the name stands, if
    /// that is where most do.
    #[inline(always)]
    fn named_at_home(
        &self,
        session: SessionSlot,
        order_id: OrderId,
        orig_cl_ord_id: ClOrdId,
    ) -> Option<(Slot, Spot)> {
        if order_id == OrderId(0) {
            return self.cl_ord_ids.find_at_home(&self.orders, session, orig_cl_ord_id);
        }
        let slot = self.orders.find(order_id)?;
        let order = self.orders.order(slot);
        let spot = self.cl_ord_ids.spot_at_home(session, order.cl_ord_id, slot)?;
        (order.session == session).then_some((slot, spot))
    }

    /// Nothing more trades: what is left rests, or ends.
    #[inline(always)]
    fn settle_fast(&mut self, incoming: &mut Incoming, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let order = incoming.order;
        if order.leaves != Qty(0) && order.time_in_force != TimeInForce::Ioc {
            self.index_incoming(incoming);
            self.add_to_level_fast(incoming.slot, order, incoming.ticks);
            self.publish_order(incoming.slot, EventKind::Add, order.leaves, emit);
            return self.finish(emit);
        }
        if order.leaves != Qty(0) && !emit.has_room(1) {
            return self.leave_to_sweep(incoming, emit);
        }
        let symbol = self.books[order.book.index()].rules.symbol;
        let shown = OrderView { order: &order, id: incoming.id, symbol, open: order.leaves };
        let mut status = OrdStatus::Filled;
        if order.leaves != Qty(0) {
            status = OrdStatus::Canceled;
            let why = CancelReason::ImmediateOrCancel;
            emit.canceled(self.counters.exec(), shown, why, order.cl_ord_id);
        }
        self.ended.push(order.session, EndedOrder::of(shown, Some(status)));
        match incoming.vacancy {
            Some(_) => {
                self.orders.release(incoming.slot);
            }
            None => self.remove_live(incoming.slot),
        }
        self.finish(emit)
    }

    #[inline(always)]
    fn index_incoming(&mut self, incoming: &mut Incoming) {
        let Some(vacancy) = incoming.vacancy.take() else { return };
        // No name was added meanwhile: the place is as good as it was.
        self.cl_ord_ids.insert(vacancy, incoming.slot);
        self.index_live(incoming.slot, &incoming.order);
    }
}
