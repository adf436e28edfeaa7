//! OrderCancelReplaceRequest: the same order under new terms.
//!
//! Inputs -> outputs: [`ReplaceOrder`] -> CancelReject, Canceled, or Replaced and what follows.
//! Invariants: a refused replace changes only the rate tokens that it took, and the phase if its
//! price breached a halting band and nothing else was wrong with it. A replace keeps
//! OrderID, cum_qty and the session's entry order.
//! Not here: finding the order (cancel.rs), the sweep (sweep.rs).
//! Source: FIX's total OrderQty, which allows for fills in flight; CME's priority rule. The order
//! of the checks is that of RULES.md, *Cancel, reduce, replace*.

use crate::book::{Book, Step};
use crate::matching::cancel::target;
use crate::matching::new_order::phase_takes;
use crate::reports::Emit;
use crate::risk::order_exposure::Then;
use crate::tables::auction_order_placement::Call;
use crate::tables::book_and_ladder_ids::waiting;
use crate::tables::ended_orders::EndedOrder;
use crate::tables::orders::{Order, Slot, flag};
use gavel_contract::Outbox;
use gavel_types::{
    CancelReason, CancelRejectReason, EventKind, Feature, OrderId, Price, Qty, ReplaceOrder,
    SessionSlot, TimeInForce, TradingPhase, exec_inst,
};

/// The effect of a replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    /// The new quantity is no more than the filled quantity, so the order ends.
    Ends,
    /// The order keeps its queue position.
    Stays,
    /// The order loses its queue position and is re-entered.
    Moves,
    /// The replace is refused for its price, and halts the symbol.
    Halts,
}

impl Book {
    /// The general path of a replace.
    #[inline(never)]
    pub(crate) fn replace(
        &mut self,
        session: SessionSlot,
        asked: &ReplaceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        self.failpoint("replace");
        let target = target!(asked, b'2');
        let Some(slot) = self.target(session, &target, emit) else {
            self.refuse_id(session, asked.cl_ord_id, OrderId(0));
            return Step::Done;
        };
        let place = self.orders.order(slot).book;
        if self.is_quote(slot) {
            self.refuse_replace(slot, asked, CancelRejectReason::Unsupported, emit);
            return Step::Done;
        }
        self.replace_order(slot, asked, emit).unwrap_or_else(|| self.finish_refusal(place))
    }

    /// Replaces a live order. `None` if that is refused.
    #[inline]
    pub(crate) fn replace_order(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let place = self.orders.order(slot).book;
        let is_behind = self.is_busy(place);
        match self.check_fate(slot, is_behind).and_then(|()| self.may_replace(slot, asked)) {
            Err(reason) => {
                self.refuse_replace(slot, asked, reason, emit);
                None
            }
            Ok(Effect::Halts) => {
                self.refuse_replace(slot, asked, CancelRejectReason::PriceExceedsBand, emit);
                self.halt(place, emit);
                None
            }
            Ok(Effect::Ends) => {
                let why = CancelReason::ReplacedToFilled;
                self.cancel_resting(slot, why, asked.cl_ord_id, emit);
                Some(self.finish_symbol(place))
            }
            Ok(Effect::Stays) => {
                self.stay(slot, asked, emit);
                Some(self.finish_symbol(place))
            }
            Ok(Effect::Moves) => Some(self.go_again(slot, (asked, is_behind), emit)),
        }
    }

    #[cold]
    pub(crate) fn refuse_replace(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        reason: CancelRejectReason,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        self.refuse_id(self.orders.order(slot).session, asked.cl_ord_id, self.orders.id(slot));
        self.refuse(slot, &target!(asked, b'2'), reason, emit);
    }

    /// Refuses to replace an order that its symbol's backlog is about to end.
    pub(crate) fn check_fate(&self, slot: Slot, is_behind: bool) -> Result<(), CancelRejectReason> {
        let order = self.orders.order(slot);
        let has_expired =
            || self.timers.has(slot) && self.orders.extra(slot).expire_time <= self.now;
        let ends = is_behind
            && (!order.may_rest() && !order.is(flag::WAITS)
                || order.time_in_force == TimeInForce::Day && self.is_day_ending(order.book)
                || has_expired()
                || self.is_condemned(slot));
        if ends { Err(CancelRejectReason::TooLateToCancel) } else { Ok(()) }
    }

    /// True if a replaced order must not trade when it goes in again.
    fn must_not_trade(&self, order: &Order) -> bool {
        order.is(flag::POST_ONLY | flag::SLIDES) && !self.conventions.post_only_on_entry_only
            || self.conventions.refuse_replace_that_trades
    }

    /// Applies a replace that keeps the order's queue position.
    fn stay(&mut self, slot: Slot, asked: &ReplaceOrder, emit: &mut Emit<'_, impl Outbox>) {
        let old = *self.orders.order(slot);
        self.rename(slot, asked);
        self.orders.order_mut(slot).cl_ord_id = asked.cl_ord_id;
        self.keep_time(slot, asked.time_in_force);
        let by = Qty(old.qty.0 - asked.qty.0);
        if by > Qty(0) {
            self.decrease(slot, by, emit);
        }
        emit.replaced(self.counters.exec(), self.view(slot), old.cl_ord_id);
    }

    /// Applies a replace that removes the order from its queue and re-enters it.
    #[inline]
    fn go_again(
        &mut self,
        slot: Slot,
        (asked, is_behind): (&ReplaceOrder, bool),
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let old = *self.orders.order(slot);
        let open = self.orders.open(slot);
        let leaves = Qty(asked.qty.0 - (old.qty.0 - open.0));
        self.publish_order(slot, EventKind::Replace, old.leaves, emit);
        self.remove_from_level(slot);
        self.rename(slot, asked);
        if old.is(flag::EXTRA) {
            let extra = self.orders.extra_mut(slot);
            extra.hidden = Qty(0);
            extra.stop_px = asked.stop_px.optional().unwrap_or(extra.stop_px);
            self.keep_time(slot, asked.time_in_force);
        }
        let cl_ord_id = asked.cl_ord_id;
        let price = asked.price;
        let qty = asked.qty;
        let time_in_force = asked.time_in_force;
        *self.orders.order_mut(slot) =
            Order { cl_ord_id, price, qty, leaves, time_in_force, ..old };
        if old.is(flag::RISK_TRACKED) {
            self.opened(slot, open, leaves);
        }
        emit.replaced(self.counters.exec(), self.view(slot), old.cl_ord_id);
        if is_behind { self.defer(slot, self.must_not_trade(&old)) } else { self.go_in(slot, emit) }
    }

    /// Indexes the order under its new ClOrdID, and records the old one in the history.
    #[inline]
    fn rename(&mut self, slot: Slot, asked: &ReplaceOrder) {
        let order = self.orders.order(slot);
        let session = order.session;
        let old = order.cl_ord_id;
        if old != asked.cl_ord_id {
            self.ended.push(session, EndedOrder::of(self.view(slot), None));
            self.cl_ord_ids.remove(session, old, slot);
            let vacancy = self.cl_ord_ids.vacancy(&self.orders, session, asked.cl_ord_id);
            let vacancy = vacancy.expect("the name was looked for");
            self.cl_ord_ids.insert(vacancy, slot);
        }
    }

    /// Sets the order's time in force, and clears its expiry unless that is Gtd.
    fn keep_time(&mut self, slot: Slot, time_in_force: TimeInForce) {
        self.orders.order_mut(slot).time_in_force = time_in_force;
        if time_in_force != TimeInForce::Gtd && self.orders.order(slot).is(flag::EXTRA) {
            self.clear_expiry(slot);
        }
    }

    /// Validates a replace; returns its effect, or the first reject reason.
    #[inline]
    fn may_replace(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
    ) -> Result<Effect, CancelRejectReason> {
        use CancelRejectReason as No;
        let order = *self.orders.order(slot);
        let cum = self.orders.cum(slot);
        let keeps_kind = (asked.time_in_force, asked.stop_px) == (order.time_in_force, Price(0));
        if !is_supported(&order, asked) || !keeps_kind && self.call_of(slot) != Call::None {
            return Err(No::Unsupported);
        }
        let holder = self.cl_ord_ids.find(&self.orders, order.session, asked.cl_ord_id);
        if holder.is_some_and(|holder| holder != slot) {
            return Err(No::DuplicateClOrdId);
        }
        let rules = &self.books[order.book.index()].rules;
        let ends = asked.qty <= cum;
        let is_refused = ends && self.conventions.refuse_replace_to_filled;
        if !rules.is_legal_qty(asked.qty) || is_refused {
            return Err(No::IncorrectQuantity);
        }
        let is_legal = |price| price == Price::NULL || rules.is_legal_price(price);
        let is_legal_stop = asked.stop_px.optional().is_none_or(|it| rules.is_legal_price(it));
        if !is_legal(asked.price) || !is_legal_stop {
            return Err(No::InvalidPriceIncrement);
        }
        if ends {
            return Ok(Effect::Ends);
        }
        if self.keeps_place(slot, &order, asked) {
            return Ok(Effect::Stays);
        }
        let price = asked.price;
        let time_in_force = asked.time_in_force;
        let leaves = Qty(asked.qty.0 - cum.0);
        let new = Order { price, time_in_force, leaves, qty: asked.qty, ..order };
        self.may_move(slot, &new, asked)
    }

    /// True if the replace keeps the queue position, as a plain decrease or no change does.
    #[inline(always)]
    pub(crate) fn keeps_place(&self, slot: Slot, old: &Order, asked: &ReplaceOrder) -> bool {
        let is_no_larger =
            asked.qty == old.qty || asked.qty < old.qty && !self.conventions.requeue_on_decrease;
        let same_stop =
            asked.stop_px.optional().is_none_or(|it| it == self.orders.extra(slot).stop_px);
        asked.price == old.price
            && is_no_larger
            && asked.exec_inst == 0
            && !old.is(flag::ALL_OR_NONE)
            && asked.time_in_force != TimeInForce::Ioc
            && same_stop
    }

    /// Runs the additional checks for a replace that re-enters the order.
    fn may_move(
        &mut self,
        slot: Slot,
        new: &Order,
        asked: &ReplaceOrder,
    ) -> Result<Effect, CancelRejectReason> {
        use CancelRejectReason as No;
        if new.is(flag::ICEBERG)
            && self.has_too_many_slices(new.leaves, self.orders.extra(slot).display)
        {
            return Err(No::IncorrectQuantity);
        }
        let book = &self.books[new.book.index()];
        if book.is_too_small(new.qty, new.price) {
            return Err(No::IncorrectQuantity);
        }
        let waits = new.is(flag::WAITS);
        let phase = self.coming_phase(new.book);
        let collects = match self.has(Feature::ReplaceLikeEntry) {
            true => phase_takes(phase, new),
            false => phase.is_collecting() && (new.may_rest() || waits),
        };
        if phase != TradingPhase::Continuous && !collects || !self.call_of(slot).suits(phase) {
            return Err(No::ExchangeClosed);
        }
        if !book.is_within_band(new.price) {
            if self.is_blocked_before_band(new) {
                return Err(No::Killed);
            }
            let halts = self.halts_by_band(new.book)
                && (!self.has(Feature::StrictBands)
                    || self.may_take_terms(slot, new, asked).is_ok());
            return if halts { Ok(Effect::Halts) } else { Err(No::PriceExceedsBand) };
        }
        self.may_take_terms(slot, new, asked)?;
        self.note_accepted(new, None);
        if self.is_funded(new.book) {
            self.hold(slot, new, self.stop_px_after(slot, asked), false);
        }
        self.books[new.book.index()].focus(new.price);
        Ok(Effect::Moves)
    }

    /// Runs the checks after that of the static band.
    fn may_take_terms(
        &mut self,
        slot: Slot,
        new: &Order,
        asked: &ReplaceOrder,
    ) -> Result<(), CancelRejectReason> {
        use CancelRejectReason as No;
        let waits = new.is(flag::WAITS);
        let is_continuous = self.coming_phase(new.book) == TradingPhase::Continuous;
        if self.risk.is_armed {
            self.check_replace(slot, (new, asked), Then::CheckMore)?;
        }
        if self.must_not_trade(new) && !waits && is_continuous && self.would_trade(new) {
            return Err(No::PostOnly);
        }
        let node = self.orders.node(slot);
        let freed = u32::from(node.is_at_level() && self.levels.level(node.level).count == 1);
        let has_room = if waits {
            let stop_px = asked.stop_px.optional().unwrap_or(self.home_of(slot).2);
            self.has_level_for(new, waiting(new.side), stop_px, freed)
        } else {
            !new.may_rest() || self.has_level(new, freed)
        };
        has_room.ok_or(No::BookFull)?;
        let is_paid = !self.is_funded(new.book)
            || self.can_replace(slot, new, self.stop_px_after(slot, asked));
        is_paid.ok_or(No::RiskNotional)
    }

    /// The StopPx at which an order waits after a replace; null if there is none.
    #[inline]
    pub(crate) fn stop_px_after(&self, slot: Slot, asked: &ReplaceOrder) -> Price {
        if self.orders.order(slot).is(flag::WAITS) {
            asked.stop_px.optional().unwrap_or(self.orders.extra(slot).stop_px)
        } else {
            Price::NULL
        }
    }
}

/// True if the request's fields are supported for this kind of order.
#[inline(always)]
fn is_supported(order: &Order, asked: &ReplaceOrder) -> bool {
    let waits = order.is(flag::WAITS);
    let time = match asked.time_in_force {
        TimeInForce::Day | TimeInForce::Gtc => true,
        TimeInForce::Ioc => !waits,
        TimeInForce::Gtd => order.time_in_force == TimeInForce::Gtd,
        TimeInForce::Fok => false,
    };
    let has_price = asked.price != Price::NULL;
    let needs_price = !waits || order.price != Price::NULL;
    asked.exec_inst & !exec_inst::REQUEUE == 0
        && time
        && (asked.stop_px == Price(0) || waits)
        && has_price == needs_price
}
