//! The lifecycle of an order: it becomes live, joins a level, changes quantity, leaves the level
//! and is removed.
//!
//! Inputs -> outputs: orders and slots in; events out.
//! Invariants: open and displayed quantities change here only, so that levels, positions
//! and events follow.
//! Not here: the rules that cause these changes (one file each).

use crate::book::Book;
use crate::quotes::protected_orders::Protected;
use crate::reports::{Emit, ended_by};
use crate::tables::book_and_ladder_ids::{BookIndex, LadderIndex, resting, waiting};
use crate::tables::cl_ord_ids::Vacancy;
use crate::tables::ended_orders::EndedOrder;
use crate::tables::levels::Parts;
use crate::tables::orders::OrderView;
use crate::tables::orders::{DEFERRED, Extra, Node, Order, Slot, flag};
use crate::tables::session_orders::about;
use gavel_contract::Outbox;
use gavel_types::{
    CancelReason, ClOrdId, Event, EventKind, Feature, Nanos, OrdStatus, Price, Qty, Side,
};

impl Book {
    /// Makes an order live, at no level yet. `vacancy` is where its ClOrdID goes.
    #[inline]
    pub(crate) fn insert_live(&mut self, vacancy: Vacancy, order: &Order) -> Slot {
        let slot = self.orders.take(order);
        self.cl_ord_ids.insert(vacancy, slot);
        self.index_live(slot, order);
        slot
    }

    /// Puts an order, which has its slot, into its session's list, and counts it.
    #[inline(always)]
    pub(crate) fn index_live(&mut self, slot: Slot, order: &Order) {
        self.session_orders.append((order.session, order.book), slot, about(self.now));
        self.books[order.book.index()].live += 1;
        self.orders.account_tags.add(slot, order.account);
        if order.is(flag::RISK_TRACKED) {
            let open = self.orders.open(slot);
            self.count_live(slot, 1, (Qty(0), open));
        }
    }

    /// Stores a live order's rare fields, and starts its expiry timer if it has an ExpireTime.
    pub(crate) fn insert_extra(&mut self, slot: Slot, extra: &Extra) {
        *self.orders.extra_mut(slot) = *extra;
        if extra.expire_time != Nanos(0) || extra.protected != Protected::No {
            self.entries += 1;
            self.orders.extra_mut(slot).entry = self.entries;
        }
        if extra.protected != Protected::No {
            self.link_protected(slot);
        }
        if extra.expire_time != Nanos(0) {
            self.timers.insert(self.orders.order(slot).book, slot, self.orders.extra(slot));
        }
    }

    /// Removes a filled order that is at no level, and records it in the order history.
    #[inline]
    pub(crate) fn remove_filled(&mut self, slot: Slot) {
        let shown = self.view(slot);
        let session = shown.order.session;
        self.ended.push(session, EndedOrder::of(shown, Some(OrdStatus::Filled)));
        self.remove_live(slot);
    }

    /// Removes an order that is at no level from all lists, and frees its slot.
    #[inline(always)]
    pub(crate) fn remove_live(&mut self, slot: Slot) {
        if !self.activity.is_idle() {
            self.step_walks_back(slot);
        }
        let order = self.orders.order(slot);
        let session = order.session;
        let flags = order.flags;
        let Order { cl_ord_id, book, .. } = *order;
        self.session_orders.remove(session, slot);
        self.books[book.index()].live -= 1;
        self.cl_ord_ids.remove(session, cl_ord_id, slot);
        if flags & (flag::EXTRA | flag::RISK_TRACKED) != 0 {
            self.remove_rare(slot, flags);
        }
        if self.funds.is_on {
            self.release_any_hold(slot);
        }
        self.orders.release(slot);
    }

    /// Removes an order from the timers, the protected orders and its account's risk counters.
    #[cold]
    fn remove_rare(&mut self, slot: Slot, flags: u8) {
        if flags & flag::EXTRA != 0 {
            self.clear_expiry(slot);
            if self.orders.extra(slot).protected != Protected::No {
                self.unlink_protected(slot);
            }
        }
        if flags & flag::RISK_TRACKED != 0 {
            self.uncount_live(slot);
        }
    }

    /// Subtracts an ending order from its tracked account's order count and open quantity.
    pub(crate) fn uncount_live(&mut self, slot: Slot) {
        let open = self.orders.open(slot);
        self.count_live(slot, -1, (open, Qty(0)));
    }

    /// Removes an order's ExpireTime and its timer.
    pub(crate) fn clear_expiry(&mut self, slot: Slot) {
        if self.orders.extra(slot).expire_time != Nanos(0) {
            self.timers.remove(self.orders.order(slot).book, slot);
        }
        self.orders.extra_mut(slot).expire_time = Nanos(0);
    }

    /// The book, ladder and price (the stop price, for an untriggered stop) of an order's level.
    #[inline]
    pub(crate) fn home_of(&self, slot: Slot) -> (BookIndex, LadderIndex, Price) {
        let order = self.orders.order(slot);
        if order.is(flag::WAITS) {
            let Extra { call, stop_px, .. } = *self.orders.extra(slot);
            (order.book, waiting(order.side), call.queue(order.side, stop_px))
        } else {
            (order.book, resting(order.side), order.price)
        }
    }

    /// Appends an order to its level's queue, and publishes it unless it is an untriggered stop.
    #[inline]
    pub(crate) fn rest_and_publish(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) {
        self.charge(slot);
        self.add_to_level(slot);
        self.publish_order(slot, EventKind::Add, self.orders.order(slot).leaves, emit);
    }

    /// Puts an order at the end of its queue.
    #[inline]
    pub(crate) fn add_to_level(&mut self, slot: Slot) {
        let order = *self.orders.order(slot);
        let (_, which, price) = self.home_of(slot);
        self.books[order.book.index()].auction_orders += u32::from(self.call_of(slot).is_active());
        let book = &mut self.books[order.book.index()];
        let ticks = book.rules.ticks(price);
        let level = book.open_level(&mut self.levels, &mut self.pages, which, ticks, order.book);
        self.levels.append(&mut self.orders, level, slot);
        if order.is(flag::ALL_OR_NONE | flag::ICEBERG) {
            book.all_or_none += u32::from(order.is(flag::ALL_OR_NONE));
            book.icebergs += u32::from(order.is(flag::ICEBERG));
            self.levels.change_parts(level, Parts::default(), self.parts_of(slot));
        }
    }

    /// What an order adds to the parts of its level.
    pub(crate) fn parts_of(&self, slot: Slot) -> Parts {
        let order = self.orders.order(slot);
        let all_or_none = if order.is(flag::ALL_OR_NONE) { order.leaves.0 } else { 0 };
        Parts { hidden: self.orders.hidden(slot).0, all_or_none }
    }

    /// Sets an iceberg's hidden quantity, and its level's total if it is at one.
    pub(crate) fn hide(&mut self, slot: Slot, hidden: Qty) {
        let before = core::mem::replace(&mut self.orders.extra_mut(slot).hidden, hidden);
        let parts = |hidden: Qty| Parts { hidden: hidden.0, all_or_none: 0 };
        let node = self.orders.node(slot);
        if node.is_at_level() {
            self.levels.change_parts(node.level, parts(before), parts(hidden));
        }
    }

    /// Takes an order out of its queue, and removes the level if it is now empty. A deferred order
    /// leaves the backlog.
    #[inline]
    pub(crate) fn remove_from_level(&mut self, slot: Slot) -> Order {
        if !self.activity.is_idle() {
            let node = self.orders.node(slot);
            if node.is_deferred() {
                self.undefer(slot);
                return *self.orders.order(slot);
            }
            let book = node.order.book;
            if self.backlog(book).leaving.at == slot {
                self.scheduler.backlog_mut(book).leaving.at = self.next_of_symbol(slot);
            }
        }
        let (order, id, emptied) = self.levels.unlink(&mut self.orders, slot);
        if order.is(flag::EXTRA) {
            self.discharge(slot);
            self.books[order.book.index()].auction_orders -=
                u32::from(self.call_of(slot).is_active());
        }
        if order.is(flag::ALL_OR_NONE | flag::ICEBERG) {
            self.levels.change_parts(id, self.parts_of(slot), Parts::default());
            let book = &mut self.books[order.book.index()];
            book.all_or_none -= u32::from(order.is(flag::ALL_OR_NONE));
            book.icebergs -= u32::from(order.is(flag::ICEBERG));
        }
        if emptied {
            self.books[order.book.index()].close_level(&mut self.levels, &mut self.pages, id);
        }
        order
    }

    /// Cancels a resting order or an untriggered stop: reports it and removes it.
    #[inline]
    pub(crate) fn cancel_resting<O: Outbox>(
        &mut self,
        slot: Slot,
        why: CancelReason,
        request: ClOrdId,
        emit: &mut Emit<'_, O>,
    ) {
        if O::KEEPS_EVENTS {
            self.publish_order(slot, EventKind::Delete, self.orders.order(slot).leaves, emit);
        }
        let order = self.remove_from_level(slot);
        if order.is(flag::ICEBERG) {
            return self.cancel_aggressor(slot, why, request, emit);
        }
        let id = self.orders.id(slot);
        let symbol = self.books[order.book.index()].rules.symbol;
        let shown = OrderView { order: &order, id, symbol, open: order.leaves };
        self.ended.push(order.session, EndedOrder::of(shown, Some(ended_by(why))));
        emit.canceled(self.counters.exec(), shown, why, request);
        self.remove_live(slot);
    }

    /// As [`Self::cancel_resting`], as Killed, with a mark of `ExecCanceled` that names the cause.
    #[cold]
    pub(crate) fn cancel_marked<O: Outbox>(
        &mut self,
        slot: Slot,
        mark: u8,
        emit: &mut Emit<'_, O>,
    ) {
        if O::KEEPS_EVENTS {
            self.publish_order(slot, EventKind::Delete, self.orders.order(slot).leaves, emit);
        }
        self.remove_from_level(slot);
        emit.canceled_marked(self.counters.exec(), self.view(slot), mark);
        let ended = EndedOrder::of(self.view(slot), Some(ended_by(CancelReason::Killed)));
        self.ended.push(self.orders.order(slot).session, ended);
        self.remove_live(slot);
    }

    /// Cancels an order that is at no level: reports it and removes it.
    #[inline]
    pub(crate) fn cancel_aggressor(
        &mut self,
        slot: Slot,
        why: CancelReason,
        request: ClOrdId,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        emit.canceled(self.counters.exec(), self.view(slot), why, request);
        let ended = EndedOrder::of(self.view(slot), Some(ended_by(why)));
        self.ended.push(self.orders.order(slot).session, ended);
        self.remove_live(slot);
    }

    /// Cancels an order that is at no level, because its account can pay for no more of it.
    #[cold]
    pub(crate) fn cancel_for_funds(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) {
        let names_funds = self.has(gavel_types::Feature::PartialFunds);
        emit.canceled_for_funds(self.counters.exec(), self.view(slot), names_funds);
        let ended = EndedOrder::of(self.view(slot), Some(ended_by(CancelReason::PriceBand)));
        self.ended.push(self.orders.order(slot).session, ended);
        self.remove_live(slot);
    }

    /// Decreases a resting order's displayed quantity without changing its queue position.
    #[inline]
    pub(crate) fn shrink(&mut self, slot: Slot, by: Qty) {
        let Node { order, level, .. } = self.orders.node_mut(slot);
        order.leaves.0 -= by.0;
        if *level == DEFERRED {
            return;
        }
        self.levels.shrink(*level, by);
        if order.is(flag::ALL_OR_NONE) {
            let gone = Parts { hidden: 0, all_or_none: by.0 };
            self.levels.change_parts(*level, gone, Parts::default());
        }
    }

    /// Splits an iceberg's open quantity into its displayed and hidden parts.
    pub(crate) fn display(&mut self, slot: Slot) {
        if self.orders.order(slot).is(flag::ICEBERG) {
            let open = self.orders.open(slot);
            let displayed = open.min(self.orders.extra(slot).display);
            self.hide(slot, Qty(open.0 - displayed.0));
            self.orders.order_mut(slot).leaves = displayed;
        }
    }

    /// Refills a resting iceberg whose displayed quantity is used up.
    pub(crate) fn display_anew(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) {
        self.display(slot);
        let level = self.orders.node(slot).level;
        self.levels.swell(level, self.orders.order(slot).leaves);
        if self.conventions.iceberg_keeps_place {
            return self.publish_add_in_place(slot, emit);
        }
        let level = self.orders.node(slot).level;
        self.levels.requeue(&mut self.orders, level, slot);
        self.publish_order(slot, EventKind::Add, self.orders.order(slot).leaves, emit);
    }

    /// Publishes an order's market data event, unless it is an untriggered stop or deferred.
    #[inline(always)]
    pub(crate) fn publish_order<O: Outbox>(
        &mut self,
        slot: Slot,
        kind: EventKind,
        qty: Qty,
        emit: &mut Emit<'_, O>,
    ) {
        if O::KEEPS_EVENTS
            && !self.orders.order(slot).is(flag::WAITS)
            && !self.orders.node(slot).is_deferred()
        {
            let event = self.event_of(slot, kind, qty);
            self.publish_event(self.orders.order(slot).book, emit, event);
        } else if O::KEEPS_EVENTS && self.call_of(slot).is_active() {
            // A market order shows only in its auction's imbalance.
            let change = Event { kind: EventKind::Change.code(), ..Event::default() };
            self.publish_event(self.orders.order(slot).book, emit, change);
        }
    }

    /// Publishes an iceberg refill that keeps its queue position.
    pub(crate) fn publish_add_in_place<O: Outbox>(&mut self, slot: Slot, emit: &mut Emit<'_, O>) {
        if O::KEEPS_EVENTS {
            let order = self.orders.order(slot);
            let book = order.book;
            let event = self.event_of(slot, EventKind::Add, order.leaves);
            self.publish_event(book, emit, Event { other: self.handle_behind(slot), ..event });
        }
    }

    /// An order's market data event, without its symbol.
    #[inline]
    pub(crate) fn event_of(&self, slot: Slot, kind: EventKind, qty: Qty) -> Event {
        let order = self.orders.order(slot);
        Event {
            order_id: self.orders.id(slot),
            price: order.price,
            qty,
            kind: kind.code(),
            side: order.side.code(),
            flags: u8::from(order.is(flag::ALL_OR_NONE)),
            ..Event::default()
        }
    }

    /// The OrderID of the next order in the same queue, 0 if `slot` is the last.
    fn handle_behind(&self, slot: Slot) -> u64 {
        match self.orders.node(slot).next {
            Slot::NIL => 0,
            next => self.orders.id(next).0,
        }
    }

    /// Publishes an event of a symbol.
    #[inline(always)]
    pub(crate) fn publish_event<O: Outbox>(
        &self,
        book: BookIndex,
        emit: &mut Emit<'_, O>,
        event: Event,
    ) {
        if O::KEEPS_EVENTS {
            emit.event(Event { symbol: self.books[book.index()].rules.symbol, ..event });
        }
    }

    /// True in a call phase. From version 5 of the rules on, a halted or closed symbol may hold
    /// the orders of an auction that was frozen.
    pub(crate) fn may_be_crossed(&self, place: BookIndex) -> bool {
        self.books[place.index()].phase.is_collecting()
            || self.has(Feature::SafePhaseChanges) && !self.is_continuous(place)
    }

    /// True if the book is crossed, ignoring all-or-none orders.
    pub(crate) fn is_crossed(&self, place: BookIndex) -> bool {
        let first = |side| self.regular(self.first_in(place, resting(side)));
        let bid = first(Side::Buy);
        let ask = first(Side::Sell);
        let price = |slot: Slot| self.orders.order(slot).price;
        bid != Slot::NIL && ask != Slot::NIL && price(bid) >= price(ask)
    }
}
