//! NewOrderSingle in the naive book: the thirteen checks of RULES.md, then entry.
//!
//! Inputs -> outputs: [`NewOrder`] -> Rejected, or New and the reports that follow.
//! Invariants: the first failing check gives the reject reason. Side effects of the checks are kept
//! (rate tokens taken, a halt after a band breach).

use super::field_combinations::fields_go_together;
use super::order::Order;
use super::price_level_capacity::Ladder;
use super::risk::is_within_collar;
use super::symbols::Symbol;
use super::{ReferenceBook, ensure};
use crate::tables::auction_order_placement::Call;
use gavel_types::{
    Feature, NewOrder, OrdType, OrderId, OrderRejectReason as No, Price, SessionSlot, Side,
    TimeInForce, exec_inst,
};

impl ReferenceBook {
    pub(super) fn new_order(&mut self, session: SessionSlot, asked: &NewOrder) {
        let mut order = Order::asked(session, asked, (self.entries + 1, self.now));
        if self.has(Feature::Quotes) {
            order.is_protected = asked.exec_inst & exec_inst::PROTECTED != 0;
            order.exec_inst &= !exec_inst::PROTECTED;
        }
        self.enter_order(order);
    }

    /// Checks an order or a quote, and lets it enter if it passes.
    pub(super) fn enter_order(&mut self, mut order: Order) {
        if order.is_protected && self.is_tripped(order.account) {
            return self.rejected(&order, No::Killed);
        }
        if let Err(reason) = self.find_quantity(&mut order) {
            return self.rejected(&order, reason);
        }
        let as_asked = order.clone();
        if let Err(reason) = self.check_new(&mut order) {
            return self.rejected(&order, reason);
        }
        self.note_accepted(&as_asked, true);
        let slot = self.free_slots.pop().expect("room was checked");
        let generation = u64::from(self.generations[slot as usize]);
        order.id = OrderId(generation << 32 | u64::from(slot));
        self.entries += 1;
        self.accepted(&order);
        match self.is_busy(order.symbol) {
            true => self.defer(order.clone(), order.is_passive()),
            false => self.go_in(order),
        }
    }

    /// A stop or unseen order waits; any other rests in a call phase, and else is an aggressor.
    pub(super) fn go_in(&mut self, order: Order) {
        if order.waits() {
            self.queue(order);
        } else if self.symbol(order.symbol).phase.is_collecting() {
            self.rest(order);
        } else {
            self.aggress(order);
        }
    }

    /// Runs the checks in the order of RULES.md. May reprice a sliding post-only order.
    fn check_new(&mut self, order: &mut Order) -> Result<(), No> {
        let symbol = *self.symbols.get(&order.symbol).ok_or(No::UnknownSymbol)?;
        let is_known = self.has(Feature::AuctionOrders) || order.exec_inst < exec_inst::AT_OPEN;
        ensure(is_known && fields_go_together(order), No::UnsupportedOrderCharacteristic)?;
        ensure(quantities_are_correct(order, &symbol), No::IncorrectQuantity)?;
        ensure(self.has_few_slices(order), No::IncorrectQuantity)?;
        ensure(symbol.is_legal_if_any(order.price), No::InvalidPriceIncrement)?;
        ensure(symbol.is_legal_if_any(order.stop_px), No::InvalidPriceIncrement)?;
        ensure(symbol.is_large_enough(order, self.rules), No::IncorrectQuantity)?;
        ensure(!self.is_name_taken(order), No::DuplicateOrder)?;
        let may_be_collected = (order.may_rest() || order.is_stop()) && order.exec_inst == 0;
        let coming = self.coming_phase(order.symbol);
        order.call =
            if self.has(Feature::AuctionOrders) { order.call_in(coming) } else { Call::None };
        ensure(order.has_phase(coming, may_be_collected), No::ExchangeClosed)?;
        if !symbol.is_within_static_band(order.price) {
            ensure(!self.is_blocked_before_band(order), No::Killed)?;
            let would_pass =
                |book: &mut Self| book.check_terms(&mut order.clone(), &symbol).is_ok();
            if symbol.would_halt() && (!self.has(Feature::StrictBands) || would_pass(self)) {
                self.band_was_left(order.symbol);
            }
            return Err(No::PriceExceedsBand);
        }
        self.check_terms(order, &symbol)
    }

    /// "An iceberg displays its quantity in at most 10,000 slices."
    pub(super) fn has_few_slices(&self, order: &Order) -> bool {
        order.display_qty == 0
            || order.open().div_ceil(order.display_qty) <= self.bound(10_000) as u64
    }

    /// True if the order has room for its level, and among the symbol's all-or-none orders.
    pub(super) fn has_place(&self, order: &Order) -> bool {
        Ladder::wanted_by(order).is_none_or(|(ladder, price)| {
            self.has_all_or_none_place(order) && self.has_room_for(order, (ladder, price), None)
        })
    }

    /// Checks 8 to 13, and then that of funds.
    fn check_terms(&mut self, order: &mut Order, symbol: &Symbol) -> Result<(), No> {
        ensure(order.expire_time.is_none_or(|time| time > self.now), No::TooLateToEnter)?;
        self.pass_risk(order, true)?;
        if order.is_passive() {
            self.keep_passive(order, symbol)?;
        }
        ensure(!self.free_slots.is_empty(), No::BookFull)?;
        if !self.has_place(order) {
            // "An order that finds no level enters as fill-or-kill, if it fills."
            let is_plain = !order.is_stop()
                && order.call == Call::None
                && !order.is_all_or_none()
                && order.display_qty == 0
                && order.expire_time.is_none();
            let whole = Order { time_in_force: TimeInForce::Fok, ..order.clone() };
            let may_trade = self.has(Feature::Quotas) && is_plain && symbol.is_continuous();
            ensure(may_trade && self.check_reach(&whole).is_ok(), No::BookFull)?;
            *order = whole;
        }
        if order.waits() {
            let refuses = self.plan.conventions.refuse_stop_beyond_last;
            ensure(!(refuses && self.is_elected(order)), No::InvalidPriceIncrement)?;
        } else {
            self.check_reach(order)?;
        }
        self.check_funds(order)
    }

    fn is_name_taken(&self, order: &Order) -> bool {
        self.live.iter().any(|o| o.session == order.session && o.cl_ord_id == order.cl_ord_id)
    }

    /// Check 10: rejects a post-only order that would trade, or reprices it if it asked to slide.
    fn keep_passive(&self, order: &mut Order, symbol: &Symbol) -> Result<(), No> {
        let Some(best) = self.best_in_reach(order) else { return Ok(()) };
        ensure(order.is_sliding(), No::PostOnly)?;
        let less_good = match order.side {
            Side::Buy => symbol.terms.round_down(i128::from(best.0) - 1),
            Side::Sell => symbol.terms.round_up(i128::from(best.0) + 1),
        };
        let slid = i64::try_from(less_good).ok().map(Price).filter(|&price| symbol.is_legal(price));
        order.price = Some(slid.ok_or(No::PostOnly)?);
        ensure(!self.exceeds_value(order, order.open(), order.resting_price()), No::RiskNotional)?;
        let is_in_band =
            !self.has(Feature::StrictBands) || symbol.is_within_static_band(order.price);
        ensure(is_in_band, No::PriceExceedsBand)?;
        let limits = self.limits_of(order);
        ensure(limits.iter().all(|it| is_within_collar(order, symbol, it.collar)), No::RiskCollar)
    }

    /// Best price of the other side, if the order would trade there at once.
    pub(super) fn best_in_reach(&self, order: &Order) -> Option<Price> {
        self.best(order.symbol, order.side.opposite()).filter(|&best| order.reaches(best))
    }

    /// Check 13: there is enough liquidity for a market, fill-or-kill, MinQty or budget order.
    fn check_reach(&self, order: &Order) -> Result<(), No> {
        let is_market = order.ord_type == OrdType::Market;
        let is_busy = self.is_busy(order.symbol);
        if is_market && order.budget == 0 && !is_busy {
            let other_side = self.best(order.symbol, order.side.opposite());
            ensure(other_side.is_some(), No::NoLiquidity)?;
        }
        if order.time_in_force != TimeInForce::Fok && order.min_qty == 0 {
            return Ok(());
        }
        let reach = |needed| self.reach(order, needed).filter(|_| !is_busy);
        let cost = match order.time_in_force {
            TimeInForce::Fok => reach(order.qty).ok_or(No::FillOrKill)?,
            _ => reach(order.min_qty).ok_or(No::MinQty)?,
        };
        if order.budget == 0 {
            return Ok(());
        }
        let (above, below) = self.symbol(order.symbol).terms.fraction();
        // A sum below 0 is `None`, and so less than any budget.
        let cost = u128::try_from(cost).ok().map(|cost| cost * above);
        let budget = Some(u128::from(order.budget) * below);
        let is_kept = match order.side {
            Side::Buy => cost <= budget,
            Side::Sell => cost >= budget,
        };
        ensure(is_kept, No::FillOrKill)
    }
}

/// Check 3: the quantities are within the symbol's limits and in whole lots.
fn quantities_are_correct(order: &Order, symbol: &Symbol) -> bool {
    let lot = symbol.terms.lot;
    order.qty > 0
        && order.qty <= symbol.terms.qty_max
        && order.qty.is_multiple_of(lot)
        && order.display_qty.is_multiple_of(lot)
        && order.min_qty <= order.qty
}
