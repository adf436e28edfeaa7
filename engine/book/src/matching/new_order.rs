//! NewOrderSingle: validation, capacity checks and entry.
//!
//! Inputs -> outputs: [`NewOrder`] -> Rejected, or New and what follows.
//! Invariants: a rejected order changes only the ExecID counter, the rate tokens that it took, and
//! the phase if its price breached a halting band and nothing else was wrong with it.
//! Not here: valid field combinations (field_combinations.rs), matching (sweep.rs).
//! The order of the checks is that of RULES.md, *A new order*.

use crate::auction::phase_change::phase_event;
use crate::book::{Book, Step};
use crate::instrument::halt_and_auction_causes::{Cause, InterruptionStart};
use crate::matching::field_combinations::is_supported;
use crate::quotes::protected_orders::Protected;
use crate::reports::Emit;
use crate::risk::order_exposure::Then;
use crate::tables::book_and_ladder_ids::{BookIndex, LadderIndex, resting, waiting};
use crate::tables::cl_ord_ids::Vacancy;
use crate::tables::orders::order_of;
use crate::tables::orders::{Extra, Order, Slot, flag};
use gavel_contract::Outbox;
use gavel_types::{
    BandAction, Event, Feature, Nanos, NewOrder, OrdType, OrderId, OrderRejectReason, Price, Qty,
    SessionSlot, Side, TimeInForce, TradingPhase, exec_inst,
};

/// A reject reason and the price to report, which a post-only slide may have changed.
struct Refusal {
    reason: OrderRejectReason,
    price: Price,
    /// The book that the order halts by its price.
    halts: Option<BookIndex>,
}

impl Book {
    #[cold]
    pub(crate) fn reject(
        &mut self,
        session: SessionSlot,
        asked: &NewOrder,
        reason: OrderRejectReason,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        self.refuse_id(session, asked.cl_ord_id, OrderId(0));
        emit.rejected(self.counters.exec(), session, asked, reason);
    }

    /// The general path of a new order.
    #[inline]
    pub(crate) fn enter(
        &mut self,
        session: SessionSlot,
        asked: &NewOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        if asked.exec_inst & exec_inst::PROTECTED != 0 && self.has(Feature::Quotes) {
            return self.enter_protected(session, asked, emit);
        }
        self.enter_as(session, asked, Protected::No, emit)
    }

    /// Enters an order or a quote.
    #[inline(never)]
    pub(crate) fn enter_as(
        &mut self,
        session: SessionSlot,
        asked: &NewOrder,
        protected: Protected,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        self.failpoint("enter");
        let sized = (asked.qty == Qty(0)).then(|| self.sized(session, asked)).flatten();
        let (asked, amount) = match &sized {
            Some(Ok((sized, amount))) => (sized, *amount),
            Some(Err(reason)) => {
                self.reject(session, asked, *reason, emit);
                return Step::Done;
            }
            None => (asked, None),
        };
        let is_quote = matches!(protected, Protected::Quote | Protected::QuoteUntilAuction);
        match self.admit(session, asked, is_quote) {
            Ok((vacancy, mut order)) => {
                if protected != Protected::No {
                    order.flags |= flag::EXTRA;
                }
                let is_behind = self.is_busy(order.book);
                let new_stop_px = (!is_quote).then_some(asked.stop_px);
                self.note_accepted(&Order { price: asked.price, ..order }, new_stop_px);
                self.books[order.book.index()].focus(asked.price);
                let slot = self.insert_live(vacancy, &order);
                if order.is(flag::EXTRA) {
                    let call = self.call_for(order.book, asked);
                    self.insert_extra(slot, &Extra { call, protected, ..extra_of(asked) });
                }
                if self.is_funded(order.book) {
                    self.hold(slot, &order, asked.stop_px, true);
                }
                if let Some(amount) = amount {
                    self.books[order.book.index()].amount_left = (self.orders.id(slot), amount);
                }
                emit.accepted(self.counters.exec(), self.view(slot));
                match is_behind {
                    true => self.defer(slot, order.is(flag::POST_ONLY | flag::SLIDES)),
                    false => self.go_in(slot, emit),
                }
            }
            Err(Refusal { reason, price, halts }) => {
                self.reject(session, &NewOrder { price, ..*asked }, reason, emit);
                let Some(book) = halts else { return Step::Done };
                self.halt(book, emit);
                self.finish_refusal(book)
            }
        }
    }

    /// Routes a live order that is at no level: matches it in continuous trading, otherwise queues
    /// it. An untriggered stop is always queued.
    #[inline]
    pub(crate) fn go_in(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let order = self.orders.order(slot);
        let book = order.book;
        if self.is_continuous(book) && !order.is(flag::WAITS) {
            return self.aggress(slot, emit);
        }
        if order.is(flag::WAITS) {
            self.rest_and_publish(slot, emit);
            return self.finish_symbol(book);
        }
        self.display(slot);
        self.rest_and_publish(slot, emit);
        self.finish_symbol(book)
    }

    /// True if a price outside the static band halts the symbol.
    pub(crate) fn halts_by_band(&self, book: BookIndex) -> bool {
        self.books[book.index()].bands.action == BandAction::Halt && self.is_continuous(book)
    }

    /// Halts a symbol whose band was breached.
    pub(crate) fn halt(&mut self, book: BookIndex, emit: &mut Emit<'_, impl Outbox>) {
        self.halted = Some(self.books[book.index()].rules.symbol);
        self.note_halt(book, InterruptionStart { time: self.now, cause: Cause::OrderPrice });
        self.books[book.index()].phase = TradingPhase::Halt;
        let event = Event { other: Event::INTERRUPTION, ..phase_event(TradingPhase::Halt) };
        self.publish_event(book, emit, event);
        self.note_stale_quotes(book);
    }

    /// Runs all checks on a new order; returns the order, or the first reject reason.
    fn admit(
        &mut self,
        session: SessionSlot,
        asked: &NewOrder,
        is_quote: bool,
    ) -> Result<(Vacancy, Order), Refusal> {
        use OrderRejectReason as No;
        let refusal = |reason| Refusal { reason, price: asked.price, halts: None };
        let (vacancy, mut order) = self.admit_form(session, asked).map_err(refusal)?;
        if !self.books[order.book.index()].is_within_band(asked.price) {
            if self.is_blocked_before_band(&order) {
                return Err(refusal(No::Killed));
            }
            let halts = self.halts_by_band(order.book)
                && (!self.has(Feature::StrictBands)
                    || self.admit_terms(&mut order, asked, is_quote).is_ok());
            return Err(Refusal {
                halts: halts.then_some(order.book),
                ..refusal(No::PriceExceedsBand)
            });
        }
        match self.admit_terms(&mut order, asked, is_quote) {
            Ok(()) => Ok((vacancy, order)),
            Err(reason) => Err(Refusal { price: order.price, ..refusal(reason) }),
        }
    }

    /// Runs the checks before that of the static band.
    fn admit_form(
        &self,
        session: SessionSlot,
        asked: &NewOrder,
    ) -> Result<(Vacancy, Order), OrderRejectReason> {
        use OrderRejectReason as No;
        let place = self.book_of(asked.symbol).ok_or(No::UnknownSymbol)?;
        let book = &self.books[place.index()];
        let rules = &book.rules;
        if !is_supported(asked, self.has(Feature::AuctionOrders)) {
            return Err(No::UnsupportedOrderCharacteristic);
        }
        let is_legal = asked.qty != Qty(0) && rules.is_legal_qty(asked.qty);
        let parts = rules.is_lots(asked.display_qty) && asked.min_qty <= asked.qty;
        if !is_legal || !parts || self.has_too_many_slices(asked.qty, asked.display_qty) {
            return Err(No::IncorrectQuantity);
        }
        let is_legal = |price| price == Price::NULL || rules.is_legal_price(price);
        if !is_legal(asked.price) || !is_legal(asked.stop_px) {
            return Err(No::InvalidPriceIncrement);
        }
        if book.is_too_small(asked.qty, asked.price) {
            return Err(No::IncorrectQuantity);
        }
        let vacancy = self.cl_ord_ids.vacancy(&self.orders, session, asked.cl_ord_id);
        let vacancy = vacancy.ok_or(No::DuplicateOrder)?;
        let call = self.call_for(place, asked);
        let phase = self.coming_phase(place);
        let order = order_of(session, place, asked, flags_of(asked) | call.flags(asked.price));
        if !phase_takes(phase, &order) || !call.suits(phase) {
            return Err(No::ExchangeClosed);
        }
        Ok((vacancy, order))
    }

    /// True if an iceberg would refill more often than it may.
    pub(crate) fn has_too_many_slices(&self, open: Qty, display: Qty) -> bool {
        display != Qty(0)
            && self.has(Feature::BoundedWork)
            && open.0.div_ceil(display.0) > self.budgets.slices_max
    }

    /// Runs the checks after that of the static band. May reprice a sliding order.
    fn admit_terms(
        &mut self,
        order: &mut Order,
        asked: &NewOrder,
        is_quote: bool,
    ) -> Result<(), OrderRejectReason> {
        use OrderRejectReason as No;
        if asked.time_in_force == TimeInForce::Gtd && asked.expire_time <= self.now {
            return Err(No::TooLateToEnter);
        }
        if self.risk.is_armed {
            order.flags |= match is_quote {
                true => self.check_new_quote(order),
                false => self.check_new(order, asked, Then::CheckMore),
            }?;
        }
        self.check_post_only(order)?;
        let queue = self.call_for(order.book, asked).queue(order.side, asked.stop_px);
        if self.orders.is_full()
            || !self.has_place(order, queue) && !self.fills_at_once(order, asked)
        {
            return Err(No::BookFull);
        }
        self.check_reach(order, asked)?;
        if self.is_funded(order.book) { self.check_funds(order, asked) } else { Ok(()) }
    }

    /// Rejects a post-only order that would trade, or reprices it if it asked to slide.
    fn check_post_only(&self, order: &mut Order) -> Result<(), OrderRejectReason> {
        let is_shy = order.is(flag::POST_ONLY | flag::SLIDES);
        if !is_shy || !self.would_trade(order) {
            return Ok(());
        }
        let slid = self.slid(order).filter(|_| order.is(flag::SLIDES));
        order.price = slid.ok_or(OrderRejectReason::PostOnly)?;
        if self.exceeds_value(order, order.leaves, order.price) {
            return Err(OrderRejectReason::RiskNotional);
        }
        let book = &self.books[order.book.index()];
        if self.has(Feature::StrictBands) && !book.is_within_band(order.price) {
            return Err(OrderRejectReason::PriceExceedsBand);
        }
        if self.limits_of(order).is_far(order.price, book.market()) {
            return Err(OrderRejectReason::RiskCollar);
        }
        Ok(())
    }

    /// True if this limit order would trade on entry.
    #[inline]
    pub(crate) fn would_trade(&self, order: &Order) -> bool {
        let book = &self.books[order.book.index()];
        book.other(order.side).reaches(book.rules.ticks(order.price))
    }

    /// The price one tick short of the opposite best, if that price is legal.
    fn slid(&self, order: &Order) -> Option<Price> {
        let book = &self.books[order.book.index()];
        let best = self.levels.level(book.side(order.side.opposite()).first()?).ticks;
        let ticks = match order.side {
            Side::Buy => best - 1,
            Side::Sell => best + 1,
        };
        Some(book.rules.price(ticks)).filter(|&price| book.rules.is_legal_price(price))
    }

    /// True if the order's price or stop level exists or can be added, or the order needs none.
    #[inline]
    pub(crate) fn has_place(&self, order: &Order, stop_px: Price) -> bool {
        if order.is(flag::WAITS) {
            return self.has_level_for(order, waiting(order.side), stop_px, 0);
        }
        let is_crowded = order.is(flag::ALL_OR_NONE) && !self.has_all_or_none_place(order);
        !order.may_rest() || !is_crowded && self.has_level(order, 0)
    }

    /// Makes an order that finds no level fill-or-kill. True if it then fills, and so needs none.
    #[cold]
    fn fills_at_once(&self, order: &mut Order, asked: &NewOrder) -> bool {
        let may_trade = self.has(Feature::Quotas)
            && !order.is(flag::WAITS | flag::ALL_OR_NONE | flag::ICEBERG)
            && order.time_in_force != TimeInForce::Gtd
            && self.is_continuous(order.book);
        order.time_in_force = TimeInForce::Fok;
        may_trade && self.would_trade(order) && self.check_reach(order, asked).is_ok()
    }

    /// True if the order's price level exists, or can be added once `freed` levels of its side are
    /// removed.
    #[inline]
    pub(crate) fn has_level(&self, order: &Order, freed: u32) -> bool {
        self.has_level_for(order, resting(order.side), order.price, freed)
    }

    /// Like `has_level`, for any ladder and price, and whatever the firm's quota.
    #[inline]
    pub(crate) fn has_level_at(
        &self,
        place: BookIndex,
        ladder: LadderIndex,
        price: Price,
        freed: u32,
    ) -> bool {
        let book = &self.books[place.index()];
        let ladder = &book.ladders[ladder.index()];
        ladder.has_room(&self.pages, self.regime.limits.levels_max, freed)
            || ladder.find(&self.pages, book.rules.ticks(price)).is_some()
    }

    /// Checks that there is enough liquidity for a market, fill-or-kill, MinQty or budget order.
    #[inline]
    fn check_reach(&self, order: &Order, asked: &NewOrder) -> Result<(), OrderRejectReason> {
        use OrderRejectReason as No;
        if order.is(flag::WAITS) {
            return self.check_stop(order, asked);
        }
        let other = self.books[order.book.index()].side(order.side.opposite());
        let is_behind = self.is_busy(order.book);
        if order.price == Price::NULL && asked.budget == 0 && other.first().is_none() && !is_behind
        {
            return Err(No::NoLiquidity);
        }
        let is_whole = order.time_in_force == TimeInForce::Fok;
        if !is_whole && asked.min_qty == Qty(0) {
            return Ok(());
        }
        let (needed, why) =
            if is_whole { (order.qty, No::FillOrKill) } else { (asked.min_qty, No::MinQty) };
        if is_behind {
            return Err(why);
        }
        let reach = self.reach(&self.terms(order, asked.stp_id), order.qty, needed).ok_or(why)?;
        let cost = self.books[order.book.index()].rules.compare_cost(reach.cost, asked.budget);
        let is_kept = if order.side == Side::Buy { cost.is_le() } else { cost.is_ge() };
        if asked.budget == 0 || is_kept { Ok(()) } else { Err(No::FillOrKill) }
    }

    /// Rejects a stop whose price the last trade has already reached, if the convention says so.
    fn check_stop(&self, order: &Order, asked: &NewOrder) -> Result<(), OrderRejectReason> {
        let last = self.books[order.book.index()].last;
        let is_reached = last.max(asked.stop_px) != Price::NULL
            && match order.side {
                Side::Buy => asked.stop_px <= last,
                Side::Sell => asked.stop_px >= last,
            };
        if is_reached && self.conventions.refuse_stop_beyond_last {
            return Err(OrderRejectReason::InvalidPriceIncrement);
        }
        Ok(())
    }
}

/// True if a phase accepts this kind of order.
pub(super) fn phase_takes(phase: TradingPhase, order: &Order) -> bool {
    let instructions = flag::POST_ONLY | flag::SLIDES | flag::ALL_OR_NONE;
    let may_collect = (order.may_rest() || order.is(flag::WAITS)) && !order.is(instructions);
    phase == TradingPhase::Continuous || phase.is_collecting() && may_collect
}

fn flags_of(asked: &NewOrder) -> u8 {
    let flag = |holds: bool, flag: u8| if holds { flag } else { 0 };
    let flags = flag(matches!(asked.ord_type, OrdType::Stop | OrdType::StopLimit), flag::WAITS)
        | flag(asked.display_qty != Qty(0), flag::ICEBERG)
        | flag(asked.exec_inst == exec_inst::ALL_OR_NONE, flag::ALL_OR_NONE)
        | flag(asked.exec_inst == exec_inst::POST_ONLY, flag::POST_ONLY)
        | flag(asked.exec_inst == exec_inst::POST_ONLY_SLIDE, flag::SLIDES)
        | flag(asked.stp_id != 0, flag::SMP_ID);
    let has_extra = flags & (flag::WAITS | flag::ICEBERG | flag::SMP_ID) != 0;
    flags | flag(has_extra || asked.expire_time != Nanos(0), flag::EXTRA)
}

fn extra_of(asked: &NewOrder) -> Extra {
    Extra {
        display: asked.display_qty,
        stop_px: asked.stop_px,
        expire_time: asked.expire_time,
        smp_id: asked.stp_id,
        ..Extra::NONE
    }
}
