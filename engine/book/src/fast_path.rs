//! The optional fast path of new orders, cancels and replaces: one function each. It handles only
//! *plain* orders: Day, Gtc or Ioc limit orders without optional fields.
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
use crate::checks::Then;
use crate::cl_ord_ids::{Spot, Vacancy};
use crate::ended::EndedOrder;
use crate::entry::order_of;
use crate::levels::LevelId;
use crate::matching::Sweep;
use crate::order_kinds::is_plain;
use crate::orders::{Node, Order, Slot, flag, handle};
use crate::reports::{Aggressor, Emit, Match, OrderView};
use crate::symbol::{BookIndex, SymbolBook, resting};
use core::hint::cold_path;
use gavel_contract::{Outbox, StepResult};
use gavel_types::{
    CancelOrder, CancelReason, ClOrdId, Command, CommandKind, EventKind, LogRecord, NewOrder,
    OrdStatus, OrderId, Price, Qty, ReplaceOrder, SessionSlot, Side, StpInstruction, SymbolId,
    TimeInForce, TradingPhase, exec_inst,
};
use zerocopy::{Immutable, KnownLayout, TryFromBytes};

const NEW: u8 = CommandKind::NewOrder.code();
const CANCEL: u8 = CommandKind::Cancel.code();
const REPLACE: u8 = CommandKind::Replace.code();

#[inline(always)]
fn body_of<T: TryFromBytes + Immutable + KnownLayout>(command: &Command) -> Option<&T> {
    T::try_ref_from_prefix(&command.body).ok().map(|(body, _)| body)
}

/// An incoming order on the fast path.
struct Incoming {
    slot: Slot,
    /// The limit price, in ticks.
    ticks: u64,
    /// The lane reserved for the ClOrdID; `None` once the order is indexed.
    vacancy: Option<Vacancy>,
}

impl SymbolBook {
    /// True if plain orders can use the fast path: trading is continuous, and there are no
    /// all-or-none orders, stops or dynamic band.
    #[inline(always)]
    fn is_quiet(&self) -> bool {
        self.all_or_none == 0
            && !self.has_stops()
            && self.phase == TradingPhase::Continuous
            && self.bands.dynamic == Price(0)
    }

    /// The price in ticks, if quantity and price are legal and the price is in the static band.
    #[inline(always)]
    fn legal(&self, qty: Qty, price: Price) -> Option<u64> {
        let is_legal = qty.0.wrapping_sub(1) < self.rules.qty_max
            && self.rules.is_lots(qty)
            && (self.bands.low..=self.bands.high).contains(&price);
        if is_legal { self.rules.legal_ticks(price) } else { None }
    }
}

impl Book {
    /// For tests: from here on every record takes the general path.
    #[cfg(feature = "test-hooks")]
    pub fn take_general_path_always(&mut self) {
        (self.has_fast_path, self.takes_fast_path) = (false, false);
    }

    /// Applies a record on the fast path. No order may be due to expire, and no work be left.
    #[inline(always)]
    pub(crate) fn apply_fast(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        match (record.command.kind, self.risk.is_armed) {
            (NEW, false) => self.apply_kind::<NEW, false>(record, out),
            (NEW, true) => self.apply_kind::<NEW, true>(record, out),
            (CANCEL, false) => self.apply_kind::<CANCEL, false>(record, out),
            (CANCEL, true) => self.apply_kind::<CANCEL, true>(record, out),
            (REPLACE, false) => self.apply_kind::<REPLACE, false>(record, out),
            (REPLACE, true) => self.apply_kind::<REPLACE, true>(record, out),
            _ => self.apply_general(record, out),
        }
    }

    /// Compiled once per command kind, with and without risk checks, so that each copy gets its own
    /// register allocation.
    #[inline(never)]
    fn apply_kind<const KIND: u8, const RISK: bool>(
        &mut self,
        record: &LogRecord,
        out: &mut impl Outbox,
    ) -> StepResult {
        let mut emit = Emit::begin(out, &record.stamp);
        match self.try_kind::<KIND, RISK>(&record.command, &mut emit) {
            Some(Step::Done) => StepResult::Done,
            Some(step) => {
                cold_path();
                emit.lend(|emit| self.run(step, emit))
            }
            None => {
                cold_path();
                self.apply_general(record, out)
            }
        }
    }

    // Not `inline(always)`: rustc would inline it before LLVM, and drop the fact that stores to the
    // slabs cannot change `self`. For the same reason the cold functions it calls are `#[inline]`.
    #[inline]
    fn try_kind<const KIND: u8, const RISK: bool>(
        &mut self,
        command: &Command,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        match KIND {
            NEW => self.enter_fast::<RISK>(command.session, body_of(command)?, emit),
            CANCEL => self.cancel_fast::<RISK>(command.session, body_of(command)?, emit),
            _ => self.replace_fast::<RISK>(command.session, body_of(command)?, emit),
        }
    }

    /// The fast path of a new order. Returns `None`, with nothing changed, if the general path is
    /// needed.
    #[inline(always)]
    fn enter_fast<const RISK: bool>(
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
        let has_room = self.is_roomy(book.side(asked.side));
        if self.orders.is_full() || !has_room {
            return None;
        }
        let stays = asked.time_in_force != TimeInForce::Ioc;
        let rests = stays & !book.other(asked.side).reaches(ticks);
        let mut flags = 0;
        if RISK {
            match self.check_new(&order_of(session, place, asked, 0), asked, Then::Accept) {
                Ok(known) => flags = known,
                Err(reason) => {
                    emit.lend(|emit| self.reject(session, asked, reason, emit));
                    return Some(Step::Done);
                }
            }
        }
        let order = order_of(session, place, asked, flags);
        let slot = self.orders.take(&order);
        let id = self.orders.id(slot);
        let shown = OrderView { order: &order, id, symbol: asked.symbol, open: order.qty };
        emit.accepted(self.counters.exec(), shown);
        if !rests {
            let mut incoming = Incoming { slot, ticks, vacancy: Some(vacancy) };
            return Some(emit.lend(|emit| self.cross(&mut incoming, emit)));
        }
        self.index_live(slot, &order);
        self.cl_ord_ids.insert(vacancy, slot);
        Some(self.rest_fast(slot, (place, order.side, ticks), order.leaves, emit))
    }

    /// Puts an order at the end of the queue at its price, which ends the record.
    #[inline(always)]
    fn rest_fast(
        &mut self,
        slot: Slot,
        (place, side, ticks): (BookIndex, Side, u64),
        leaves: Qty,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let book = &mut self.books[place.index()];
        let level = book.open_level(&mut self.levels, &mut self.pages, resting(side), ticks, place);
        let before = self.levels.push(level, slot, leaves);
        self.orders.link(slot, level, before);
        self.publish_order(slot, EventKind::Add, leaves, emit);
        Step::Done
    }

    /// Unlinks an order that added `leaves` to its level's quantity; its own links stay stale.
    #[inline(always)]
    fn remove_from_level_fast(&mut self, slot: Slot, place: BookIndex, leaves: Qty) {
        let (level, is_empty) = self.levels.take_out(&mut self.orders, slot, leaves);
        if is_empty {
            self.books[place.index()].close_level(&mut self.levels, &mut self.pages, level);
        }
    }

    /// Matches an order that crosses or cannot rest.
    #[inline(never)]
    fn cross(&mut self, incoming: &mut Incoming, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let Order { book, side, flags, mut leaves, .. } = *self.orders.order(incoming.slot);
        let stp = self.stp(self.orders.order(incoming.slot));
        let step_end = self.counters.exec + self.bounds.step - 1;
        // Risk tracking counts an account's live orders, so index this one before it trades.
        if flags & flag::RISK_TRACKED != 0 {
            self.index_incoming(incoming);
        }
        while leaves != Qty(0) {
            let ladder = self.books[book.index()].other(side);
            let Some(level) = ladder.first().filter(|_| ladder.reaches(incoming.ticks)) else {
                break;
            };
            let maker = self.levels.level(level).head;
            let order = self.orders.order(maker);
            let is_own = stp != StpInstruction::Allow
                && self.owner(order, 0) == self.owner(self.orders.order(incoming.slot), 0);
            if !order.is_plain() || is_own || self.counters.exec >= step_end || !emit.has_room(2) {
                return self.leave_to_sweep(incoming, step_end, emit);
            }
            let qty = leaves.min(order.leaves);
            leaves.0 -= qty.0;
            self.match_first((incoming.slot, flags), maker, qty, emit);
        }
        self.settle_fast(incoming, step_end, emit)
    }

    /// Hands the incoming order over to the general path's sweep. The record's budget lasts until
    /// the ExecID `step_end`.
    #[cold]
    fn leave_to_sweep(
        &mut self,
        incoming: &mut Incoming,
        step_end: u64,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        self.index_incoming(incoming);
        let terms = self.terms(self.orders.order(incoming.slot), 0);
        let trades = (self.counters.exec + self.bounds.step - 1 - step_end) / 2;
        self.grant(step_end.saturating_sub(self.counters.exec));
        let step = self.sweep(Sweep::begin(incoming.slot, terms, trades as u32), emit);
        // The fast path ends a record that is done without looking for work that is left.
        if step == Step::Done && self.work.is_pending() {
            self.end_call();
        }
        step
    }

    /// Executes one trade against `maker`, a plain order at the head of its level.
    #[inline(always)]
    fn match_first(
        &mut self,
        (slot, flags): (Slot, u8),
        maker: Slot,
        qty: Qty,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        let Node { ref order, level, next, .. } = *self.orders.node(maker);
        let Order { price, leaves, book: place, side, .. } = *order;
        self.orders.prefetch(next.min(Slot(self.orders.capacity())));
        self.session_orders.prefetch(maker);
        self.cl_ord_ids.prefetch(order.session, order.cl_ord_id);
        let is_tracked = (flags | order.flags) & flag::RISK_TRACKED != 0;
        // Both orders are counted as live, so a position that either lacks would be listed.
        if is_tracked && (self.risk.is_involved || !self.risk.positions.uncounted.is_empty()) {
            cold_path();
            self.count_positions([slot, maker], slot);
        }
        let matched = Match { id: self.counters.trd_match(), price, qty };
        let book = &mut self.books[place.index()];
        book.last = price;
        let symbol = book.rules.symbol;
        self.fill_fast((slot, symbol), matched, Aggressor::Yes, emit);
        self.fill_fast((maker, symbol), matched, Aggressor::No, emit);
        self.levels.shrink(level, qty);
        self.publish_trade(maker, matched, side.opposite().code(), emit);
        if is_tracked {
            cold_path();
            self.count_trades([slot, maker], qty);
        }
        if leaves == qty {
            let (order, id) = (self.orders.order(maker), self.orders.id(maker));
            let shown = OrderView { order, id, symbol, open: Qty(0) };
            self.ended.push(order.session, EndedOrder::of(shown, Some(OrdStatus::Filled)));
            self.remove_from_level_fast(maker, place, Qty(0));
            self.remove_live(maker);
        }
    }

    /// Applies a fill to one of the two orders of a trade, and reports it.
    #[inline(always)]
    fn fill_fast(
        &mut self,
        (slot, symbol): (Slot, SymbolId),
        matched: Match,
        aggressor: Aggressor,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        let Node { order, generation, .. } = self.orders.node_mut(slot);
        order.leaves.0 -= matched.qty.0;
        let shown = OrderView { order, id: handle(*generation, slot), symbol, open: order.leaves };
        emit.trade(self.counters.exec(), shown, matched, aggressor);
    }

    /// The fast path of a cancel. Returns `None`, with nothing changed, if the general path is
    /// needed.
    #[inline(always)]
    fn cancel_fast<const RISK: bool>(
        &mut self,
        session: SessionSlot,
        asked: &CancelOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let (slot, spot) = self.named_at_home(session, asked.order_id, asked.orig_cl_ord_id)?;
        let order = self.orders.order(slot);
        let Order { book: place, leaves, flags, .. } = *order;
        let book = &mut self.books[place.index()];
        let is_meant = book.rules.symbol == asked.symbol && order.side == asked.side;
        if !is_meant || !order.is_plain() {
            return None;
        }
        book.live -= 1;
        self.cl_ord_ids.clear(spot);
        let shown =
            OrderView { order, id: self.orders.id(slot), symbol: asked.symbol, open: leaves };
        self.ended.push(session, EndedOrder::of(shown, Some(OrdStatus::Canceled)));
        emit.canceled(self.counters.exec(), shown, CancelReason::Requested, asked.cl_ord_id);
        self.session_orders.remove(session, slot);
        self.publish_order(slot, EventKind::Delete, leaves, emit);
        self.remove_from_level_fast(slot, place, leaves);
        if RISK && flags & flag::RISK_TRACKED != 0 {
            self.uncount_live(slot);
        }
        self.orders.release(slot);
        Some(Step::Done)
    }

    /// The fast path of a replace that requeues the order. Returns `None`, with nothing changed, if
    /// the general path is needed.
    #[inline(always)]
    fn replace_fast<const RISK: bool>(
        &mut self,
        session: SessionSlot,
        asked: &ReplaceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let is_plain = matches!(asked.time_in_force, TimeInForce::Day | TimeInForce::Gtc)
            && asked.exec_inst & !exec_inst::REQUEUE == 0
            && asked.stop_px == Price(0);
        if !is_plain || self.conventions.refuse_replace_that_trades {
            return None;
        }
        let (slot, spot) = self.named_at_home(session, asked.order_id, asked.orig_cl_ord_id)?;
        let old = self.orders.order(slot);
        let book = &self.books[old.book.index()];
        let is_meant = book.rules.symbol == asked.symbol && old.side == asked.side;
        let filled = old.qty.0 - old.leaves.0;
        let moves = is_meant
            && old.is_plain()
            && book.is_quiet()
            && self.is_roomy(book.side(old.side))
            && asked.qty.0 > filled
            && (asked.price != old.price || !self.keeps_place(slot, old, asked));
        if !moves {
            return None;
        }
        let ticks = book.legal(asked.qty, asked.price)?;
        let vacancy = match asked.cl_ord_id == old.cl_ord_id {
            true => None,
            false => Some(self.cl_ord_ids.vacancy_at_home(session, asked.cl_ord_id)?),
        };
        if RISK {
            let ReplaceOrder { price, qty, time_in_force, .. } = *asked;
            let new = Order { price, qty, leaves: Qty(qty.0 - filled), time_in_force, ..*old };
            // A failed check takes no rate token, so the general path can repeat and report it.
            self.check_replace(slot, (&new, asked), Then::Accept).ok()?;
        }
        if let Some(vacancy) = vacancy {
            self.cl_ord_ids.clear(spot);
            self.cl_ord_ids.insert(vacancy, slot);
            let shown = self.shown_as(slot, self.orders.order(slot));
            self.ended.push(session, EndedOrder::of(shown, None));
        }
        Some(self.move_fast::<RISK>(slot, asked, ticks, emit))
    }

    /// Removes a replaced order from its queue, then matches or rests it at the new price.
    #[inline(always)]
    fn move_fast<const RISK: bool>(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        ticks: u64,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let Order { cl_ord_id, qty, leaves: before, book: place, side, flags, .. } =
            *self.orders.order(slot);
        self.publish_order(slot, EventKind::Replace, before, emit);
        let leaves = Qty(asked.qty.0 - (qty.0 - before.0));
        let Node { order, generation, .. } = self.orders.node_mut(slot);
        (order.cl_ord_id, order.price, order.qty) = (asked.cl_ord_id, asked.price, asked.qty);
        (order.leaves, order.time_in_force) = (leaves, asked.time_in_force);
        let id = handle(*generation, slot);
        let shown = OrderView { order, id, symbol: asked.symbol, open: leaves };
        emit.replaced(self.counters.exec(), shown, cl_ord_id);
        self.remove_from_level_fast(slot, place, before);
        if RISK && flags & flag::RISK_TRACKED != 0 {
            self.opened(slot, before, leaves);
        }
        if self.books[place.index()].other(side).reaches(ticks) {
            self.orders.link(slot, LevelId::NIL, Slot::NIL);
            return emit
                .lend(|emit| self.cross(&mut Incoming { slot, ticks, vacancy: None }, emit));
        }
        self.rest_fast(slot, (place, side, ticks), leaves, emit)
    }

    /// Finds the live order that a cancel or replace identifies, and the lane of its ClOrdID. Looks
    /// only in the ClOrdID's home bucket.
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

    /// After matching, rests the incoming order's remainder or ends the order.
    #[inline(always)]
    fn settle_fast(
        &mut self,
        incoming: &mut Incoming,
        step_end: u64,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let order = self.orders.order(incoming.slot);
        if order.leaves != Qty(0) && order.time_in_force != TimeInForce::Ioc {
            let (at, leaves) = ((order.book, order.side, incoming.ticks), order.leaves);
            self.index_incoming(incoming);
            return self.rest_fast(incoming.slot, at, leaves, emit);
        }
        if order.leaves != Qty(0) && !emit.has_room(1) {
            return self.leave_to_sweep(incoming, step_end, emit);
        }
        let symbol = self.books[order.book.index()].rules.symbol;
        let shown =
            OrderView { order, id: self.orders.id(incoming.slot), symbol, open: order.leaves };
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
        Step::Done
    }

    #[inline(always)]
    fn index_incoming(&mut self, incoming: &mut Incoming) {
        let Some(vacancy) = incoming.vacancy.take() else { return };
        // No ClOrdID was inserted since the lane was found, so it is still free.
        self.cl_ord_ids.insert(vacancy, incoming.slot);
        let order = *self.orders.order(incoming.slot);
        self.index_live(incoming.slot, &order);
    }
}
