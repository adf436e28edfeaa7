//! The sweep: an aggressor trades with the other side, best price first, first in first out.
//!
//! Inputs -> outputs: an aggressor -> Trade reports in pairs; then its remainder rests or ends.
//! Invariants: a trade is at the maker's price; its two reports are adjacent; between two steps the
//! books are consistent except for the aggressor, so a sweep can pause there.
//! Limits: a sweep pauses when the outbox has no room for the next trade, and is *parked* for later
//! records when the budget is used up. work_limits.rs limits its trades.
//! Not here: validation (new_order.rs, replace.rs), all-or-none aggressors (all_or_none.rs),
//! computing the fillable quantity in advance (fill_or_kill.rs).
//!
//! **Changing a rule**: change it in RULES.md, in the naive book, on the general path, and for
//! plain orders on the fast path as well. engine/book/README.md has each rule's places.

use crate::book::{Book, Step, Task};
use crate::ledger::Roles;
use crate::matching::aggressor_price_and_stp_limits::Terms;
use crate::reports::{Aggressor, Emit, Match};
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::{Order, Slot, flag};
use gavel_contract::Outbox;
use gavel_types::{
    CancelReason, Event, EventKind, Feature, Price, Qty, StpInstruction, TimeInForce,
};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// The cursor value after the last order.
const END: Slot = Slot(Slot::NIL.0 - 1);

/// Progress of a sweep. The aggressor's remaining quantity is stored in its slot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sweep {
    pub(crate) slot: Slot,
    pub(crate) terms: Terms,
    /// The next order to examine, NIL at the start. Used only if all-or-none orders are resting.
    at: Slot,
    /// The price of the sweep's last trade, null if there was none.
    traded_at: Price,
    /// True if a market order's remainder may rest at `traded_at`.
    pub(crate) rests_at_last: bool,
    /// The trades and prevented self-trades so far.
    meetings: u32,
    /// True if it began in an earlier record. Other symbols may have taken the last pages since.
    was_parked: bool,
}

/// What is kept of a sweep from one record to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct Parked {
    prices: [u64; 5],
    pub(crate) traded_at: Price,
    meetings: u32,
    rests_at_last: bool,
    pub(crate) is_parked: bool,
    reserved: [u8; 2],
}

impl Parked {
    pub(crate) const NONE: Self = Self {
        prices: [0; 5],
        traded_at: Price::NULL,
        meetings: 0,
        rests_at_last: false,
        is_parked: false,
        reserved: [0; 2],
    };
}

impl Sweep {
    /// Starts a sweep for a limit order, which may have made some trades already.
    pub(crate) fn begin(slot: Slot, terms: Terms, meetings: u32) -> Self {
        let at = Slot::NIL;
        let traded_at = Price::NULL;
        Self { slot, terms, at, traded_at, rests_at_last: false, meetings, was_parked: false }
    }

    pub(crate) fn parked(&self) -> Parked {
        let Self { rests_at_last, meetings, .. } = *self;
        let traded_at = if rests_at_last { self.traded_at } else { Price::NULL };
        let prices = self.terms.prices();
        Parked { prices, traded_at, meetings, rests_at_last, is_parked: true, ..Parked::NONE }
    }

    /// Goes on with a parked sweep, at the prices that it began with.
    pub(crate) fn resume(slot: Slot, terms: Terms, parked: &Parked) -> Self {
        let Parked { prices, traded_at, meetings, rests_at_last, .. } = *parked;
        let begun = Self::begin(slot, terms.with_prices(prices), meetings);
        Self { traded_at, rests_at_last, was_parked: true, ..begun }
    }
}

impl Book {
    /// Matches an order that is at no level, then rests or cancels its remainder.
    #[inline]
    pub(crate) fn aggress(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let order = self.orders.order(slot);
        // Most orders do not cross, so their terms are not loaded.
        let is_regular = order.price != Price::NULL && !order.is(flag::ALL_OR_NONE);
        if is_regular && !self.would_trade(order) {
            if order.may_rest() {
                return self.come_to_rest(slot, emit);
            }
            if emit.has_room(1) {
                return self.end_rest(slot, emit);
            }
        }
        self.aggress_on_terms(slot, emit)
    }

    fn aggress_on_terms(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let order = self.orders.order(slot);
        let terms = self.terms(order, self.smp_id(slot));
        if order.is(flag::ALL_OR_NONE) {
            return self.aggress_aon(slot, &terms, emit);
        }
        let rests_at_last = self.conventions.market_rest_rests
            && order.price == Price::NULL
            && matches!(order.time_in_force, TimeInForce::Day | TimeInForce::Gtc);
        self.sweep(Sweep { rests_at_last, ..Sweep::begin(slot, terms, 0) }, emit)
    }

    /// Continues a sweep until it is done, out of budget, or the outbox has no room for a trade.
    pub(crate) fn sweep(&mut self, mut sweep: Sweep, emit: &mut Emit<'_, impl Outbox>) -> Step {
        self.failpoint("sweep");
        let slot = sweep.slot;
        let book = sweep.terms.book;
        loop {
            if self.orders.order(slot).leaves == Qty(0) {
                self.remove_filled(slot);
                return self.finish_symbol(book);
            }
            let Some(maker) = self.meet(&mut sweep) else { break };
            // A fill-or-kill order has found that it fills within a step.
            if !self.has_budget() && self.orders.order(slot).time_in_force != TimeInForce::Fok {
                return self.park(&sweep);
            }
            if !emit.has_room(self.trade_slots()) {
                return self.pause(Task::Sweep(sweep));
            }
            if u64::from(sweep.meetings) >= self.budgets.sweep_max {
                let own_name = self.orders.order(slot).cl_ord_id;
                self.cancel_aggressor(slot, CancelReason::BookFull, own_name, emit);
                return self.finish_symbol(book);
            }
            sweep.meetings = sweep.meetings.saturating_add(1);
            let ticks = self.levels.level(self.orders.node(maker).level).ticks;
            if !sweep.terms.allows(ticks) && self.meets_guard(&sweep, maker, ticks) {
                self.leave_band(&sweep, ticks, emit);
                return self.finish_symbol(book);
            }
            let (behind, mut keeps_turn) = self.behind(book, maker);
            if self.prevents(&sweep.terms, maker) {
                if self.prevent(&sweep, maker, emit) {
                    return self.finish_symbol(book);
                }
            } else {
                let leaves = |slot| self.orders.order(slot).leaves;
                let mut qty = leaves(slot).min(leaves(maker));
                sweep.traded_at = self.orders.order(maker).price;
                if self.has_basis(slot) {
                    let Some(funded) = self.fund_trade(slot, maker, emit) else {
                        return self.finish_symbol(book);
                    };
                    // A trade that funds have cut short may bring the funds for another one.
                    keeps_turn |= funded < qty;
                    qty = funded;
                }
                self.trade(slot, maker, qty, emit);
            }
            sweep.at = self.cursor(maker, (behind, keeps_turn));
        }
        self.settle(&sweep, emit)
    }

    /// The next resting order within the aggressor's limit, skipping all-or-none orders that are
    /// too large for it.
    #[inline]
    fn meet(&self, sweep: &mut Sweep) -> Option<Slot> {
        let terms = &sweep.terms;
        let book = &self.books[terms.book.index()];
        if book.all_or_none == 0 {
            let level = self.levels.level(book.side(terms.side.opposite()).first()?);
            return terms.reaches(level.ticks).then_some(level.head);
        }
        let first = || self.first_in(terms.book, terms.other());
        let mut slot = if sweep.at == Slot::NIL { first() } else { sweep.at };
        let leaves = self.orders.order(sweep.slot).leaves;
        while slot != Slot::NIL && slot != END {
            let node = self.orders.node(slot);
            if !terms.reaches(self.levels.level(node.level).ticks) {
                break;
            }
            if !node.order.is_too_large_for(leaves) {
                sweep.at = slot;
                return Some(slot);
            }
            self.note_effort(1);
            slot = self.following(slot);
        }
        sweep.at = END;
        None
    }

    /// The order after `maker`, and whether `maker` is last at its price. Call this before `maker`
    /// trades. Skips the lookup if no all-or-none orders are resting.
    #[inline]
    fn behind(&self, book: BookIndex, maker: Slot) -> (Slot, bool) {
        if self.books[book.index()].all_or_none == 0 {
            return (Slot::NIL, true);
        }
        let is_last = self.orders.node(maker).next == Slot::NIL;
        match self.following(maker) {
            Slot::NIL => (END, is_last),
            next => (next, is_last),
        }
    }

    /// The sweep's next position after `maker`, which may have been removed or requeued by a
    /// refill. With `keeps_turn`, it is still the next order if it is live.
    #[inline]
    fn cursor(&self, maker: Slot, (behind, keeps_turn): (Slot, bool)) -> Slot {
        let stays = keeps_turn || self.conventions.iceberg_keeps_place;
        if behind != Slot::NIL && stays && self.orders.node(maker).is_live() {
            maker
        } else {
            behind
        }
    }

    /// Executes one trade of `qty` between the aggressor and `maker`, at the maker's price.
    #[inline]
    pub(crate) fn trade(
        &mut self,
        slot: Slot,
        maker: Slot,
        qty: Qty,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        self.mark_if_recounting([slot, maker]);
        let Order { price, flags, book, .. } = *self.orders.order(maker);
        let flags = flags | self.orders.order(slot).flags;
        let known = flags & flag::RISK_TRACKED;
        if known != 0 {
            self.count_positions([slot, maker], slot);
        }
        let matched = Match { id: self.counters.trd_match(), price, qty };
        let both = self
            .is_funded(book)
            .then(|| self.settle_trade([slot, maker], matched, Roles::TakerAndMaker));
        let settled = |nth: usize| both.as_ref().map(|it| &it[nth]);
        self.orders.order_mut(slot).leaves.0 -= qty.0;
        let aggressor = *self.orders.order(slot);

        self.books[book.index()].last = price;
        let is_gone = self.fill_resting(maker, qty);
        emit.trade(self.counters.exec(), self.view(slot), matched, (Aggressor::Yes, settled(0)));
        emit.trade(
            self.counters.exec(),
            self.view(maker),
            matched,
            (Aggressor::Counterparty, settled(1)),
        );
        self.publish_trade(maker, matched, aggressor.side.code(), emit);
        if known != 0 {
            self.count_trades([slot, maker], qty);
        }
        if flags & flag::EXTRA != 0 && !self.protections.is_empty() {
            self.count_protected_fills([slot, maker], qty);
        }
        if is_gone {
            self.remove_filled(maker);
        } else if self.orders.order(maker).leaves == Qty(0) {
            self.display_anew(maker, emit);
        }
    }

    /// Fills `qty` of a resting order. Returns true if the order is now filled and left its level.
    #[inline]
    fn fill_resting(&mut self, maker: Slot, qty: Qty) -> bool {
        let order = self.orders.order(maker);
        if order.leaves == qty && self.orders.hidden(maker) == Qty(0) {
            self.remove_from_level(maker);
            self.orders.order_mut(maker).leaves = Qty(0);
            return true;
        }
        self.shrink(maker, qty);
        false
    }

    /// Publishes a trade against a resting order.
    #[inline]
    pub(crate) fn publish_trade<O: Outbox>(
        &mut self,
        maker: Slot,
        matched: Match,
        side: u8,
        emit: &mut Emit<'_, O>,
    ) {
        if O::KEEPS_EVENTS {
            let order = *self.orders.order(maker);
            let event = Event {
                order_id: self.orders.id(maker),
                price: matched.price,
                qty: matched.qty,
                other: matched.id.0,
                side: order.side.code(),
                flags: side,
                ..Event::default()
            };
            let execute = Event { kind: EventKind::Execute.code(), ..event };
            self.publish_event(order.book, emit, execute);
            let trade = Event { kind: EventKind::Trade.code(), ..event };
            self.publish_event(order.book, emit, trade);
        }
    }

    /// False if self-trade prevention or a lack of funds would keep the aggressor from this trade
    /// anyway. Such a trade breaches no price guard.
    #[cold]
    fn meets_guard(&self, sweep: &Sweep, maker: Slot, ticks: u64) -> bool {
        !self.has(Feature::ExecutablePrices)
            || !sweep.terms.is_within_risk(ticks)
            || !self.prevents(&sweep.terms, maker) && self.can_fund(sweep.slot, maker)
    }

    /// Ends a sweep whose next trade, at `ticks`, would breach a price guard or its risk limits.
    /// A guard may halt or interrupt trading, but only if those limits allow the trade.
    fn leave_band(&mut self, sweep: &Sweep, ticks: u64, emit: &mut Emit<'_, impl Outbox>) {
        let slot = sweep.slot;
        let is_within_risk = sweep.terms.is_within_risk(ticks);
        let order @ Order { cl_ord_id, book, .. } = *self.orders.order(slot);
        let symbol = &self.books[book.index()];
        let may_trade = is_within_risk && symbol.is_within_band(symbol.rules.price(ticks));
        if may_trade && symbol.guards.ranges.interrupts {
            self.interrupt(book, emit);
            if order.may_rest() && (!sweep.was_parked || self.has_level(&order, 0))
                || self.joins_call(slot)
            {
                self.display(slot);
                return self.rest_and_publish(slot, emit);
            }
        }
        self.cancel_aggressor(slot, CancelReason::PriceBand, cl_ord_id, emit);
        if is_within_risk && self.halts_by_band(book) {
            self.halt(book, emit);
        }
    }

    /// True if self-trade prevention forbids a trade with `maker`.
    #[inline]
    pub(crate) fn prevents(&self, terms: &Terms, maker: Slot) -> bool {
        terms.stp != StpInstruction::Allow
            && terms.owner == self.owner(self.orders.order(maker), self.smp_id(maker))
    }

    /// Applies the aggressor's self-trade prevention; returns true if the aggressor was cancelled.
    fn prevent(&mut self, sweep: &Sweep, maker: Slot, emit: &mut Emit<'_, impl Outbox>) -> bool {
        use StpInstruction as Stp;
        let why = CancelReason::SelfTrade;
        let slot = sweep.slot;
        let stp = sweep.terms.stp;
        let own = |order: &Order| order.cl_ord_id;
        if stp == Stp::Decrement {
            return self.decrement(slot, maker, emit);
        }
        if matches!(stp, Stp::CancelResting | Stp::CancelBoth) {
            let name = own(self.orders.order(maker));
            self.cancel_resting(maker, why, name, emit);
        }
        let ends = matches!(stp, Stp::CancelAggressor | Stp::CancelBoth);
        if ends {
            let name = own(self.orders.order(slot));
            self.cancel_aggressor(slot, why, name, emit);
        }
        ends
    }

    /// Reduces both orders by the quantity that they would have traded; returns true if the
    /// aggressor was cancelled.
    fn decrement(&mut self, slot: Slot, maker: Slot, emit: &mut Emit<'_, impl Outbox>) -> bool {
        let why = CancelReason::SelfTrade;
        let aggressor = *self.orders.order(slot);
        let resting = *self.orders.order(maker);
        let by = aggressor.leaves.min(resting.leaves);
        let is_gone = resting.leaves == by && self.orders.hidden(maker) == Qty(0);
        if is_gone || resting.is(flag::ALL_OR_NONE) {
            self.cancel_resting(maker, why, resting.cl_ord_id, emit);
        } else {
            self.lessen(maker, by);
            self.publish_order(maker, EventKind::Reduce, by, emit);
            if self.orders.order(maker).leaves == Qty(0) {
                self.display_anew(maker, emit);
            }
            emit.restated(self.counters.exec(), self.view(maker));
        }
        if aggressor.leaves == by {
            self.cancel_aggressor(slot, why, aggressor.cl_ord_id, emit);
            return true;
        }
        self.hold_less(slot, by);
        let order = self.orders.order_mut(slot);
        order.qty.0 -= by.0;
        order.leaves.0 -= by.0;
        if order.is(flag::RISK_TRACKED) {
            self.opened(slot, aggressor.leaves, Qty(aggressor.leaves.0 - by.0));
        }
        emit.restated(self.counters.exec(), self.view(slot));
        false
    }

    /// Reduces a resting order's total and displayed quantity; it keeps its queue position.
    pub(crate) fn lessen(&mut self, slot: Slot, by: Qty) {
        self.hold_less(slot, by);
        let open = self.orders.open(slot);
        if self.orders.order(slot).is(flag::RISK_TRACKED) {
            self.opened(slot, open, Qty(open.0 - by.0));
        }
        self.orders.order_mut(slot).qty.0 -= by.0;
        self.shrink(slot, by);
    }

    /// After matching, rests or cancels the aggressor's remainder.
    #[inline]
    fn settle(&mut self, sweep: &Sweep, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let slot = sweep.slot;
        if sweep.rests_at_last && sweep.traded_at != Price::NULL {
            let order = Order { price: sweep.traded_at, ..*self.orders.order(slot) };
            if self.has_level(&order, 0) && self.hold_at(slot, order.price) {
                self.orders.order_mut(slot).price = order.price;
            }
        }
        let order = *self.orders.order(slot);
        if order.may_rest() && (!sweep.was_parked || self.has_level(&order, 0)) {
            return self.come_to_rest(slot, emit);
        }
        if !emit.has_room(1) {
            return self.pause(Task::Sweep(*sweep));
        }
        self.end_rest(slot, emit)
    }

    /// Cancels the remainder of an order that may not rest, or finds no level.
    pub(crate) fn end_rest(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let order = *self.orders.order(slot);
        let why =
            if order.may_rest() { CancelReason::BookFull } else { CancelReason::ImmediateOrCancel };
        self.cancel_aggressor(slot, why, order.cl_ord_id, emit);
        self.finish_symbol(order.book)
    }

    /// Rests an order's remainder in continuous trading, then retries all-or-none orders.
    #[inline]
    pub(crate) fn come_to_rest(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) -> Step {
        self.display(slot);
        self.rest_and_publish(slot, emit);
        let book = self.orders.order(slot).book;
        if self.books[book.index()].all_or_none == 0 {
            return self.finish_symbol(book);
        }
        self.retry_aon_after_rest(slot)
    }
}
