//! Builds the risk check's input for new orders and replaces.
//!
//! Inputs -> outputs: a proposed order -> acceptance, or a reject reason.
//! Not here: risk limits and kill switches (risk.rs).

use crate::book::Book;
use crate::orders::{Order, Slot, flag};
use crate::risk::{Likeness, Wish};
use gavel_types::{
    Account, CancelRejectReason, NewOrder, OrderRejectReason, Price, Qty, ReplaceOrder,
    RulesVersion,
};

impl Book {
    /// Runs the risk checks on a new order. Returns `RISK_TRACKED` if its account is tracked, else
    /// 0.
    pub(crate) fn check_new(
        &mut self,
        order: &Order,
        asked: &NewOrder,
    ) -> Result<u8, OrderRejectReason> {
        let is_tracked = self.check_order(order, (asked.stop_px, Qty(0), true))?;
        Ok(if is_tracked { flag::RISK_TRACKED } else { 0 })
    }

    /// Runs the risk checks on a replace that would turn the order into `new`.
    pub(crate) fn check_replace(
        &mut self,
        slot: Slot,
        new: &Order,
        asked: &ReplaceOrder,
    ) -> Result<(), CancelRejectReason> {
        let stop_px = if new.is(flag::WAITS) {
            let changed = Some(asked.stop_px).filter(|&price| price != Price(0));
            changed.unwrap_or(self.orders.extra(slot).stop_px)
        } else {
            Price::NULL
        };
        self.check_order(new, (stop_px, self.orders.open(slot), false))
            .map(|_| ())
            .map_err(of_replace)
    }

    /// Runs the risk checks; on success, returns whether the order's account or firm is tracked.
    #[inline(always)]
    fn check_order(
        &mut self,
        order: &Order,
        (stop_px, replaced, is_new): (Price, Qty, bool),
    ) -> Result<bool, OrderRejectReason> {
        if self.risk.firms.tracks_any {
            return self.check_with_firms(order, stop_px, replaced, is_new);
        }
        self.check_wish(order, &self.wish(order, stop_px, replaced, is_new))
    }

    /// The risk checks for an order without a tracked firm.
    #[inline(always)]
    fn check_wish(&mut self, order: &Order, wish: &Wish) -> Result<bool, OrderRejectReason> {
        let Order { account, book, .. } = *order;
        let of = if account == Account(0) { None } else { self.risk.account(account) };
        let position = of.and_then(|of| self.position_of(of, book, Slot::NIL));
        self.risk.check(wish, of, position)?;
        Ok(of.is_some())
    }

    /// The risk checks where some firm is tracked. They are a function of their own, so that other
    /// venues' orders keep their values in registers.
    #[cold]
    #[inline(never)]
    fn check_with_firms(
        &mut self,
        order: &Order,
        stop_px: Price,
        replaced: Qty,
        is_new: bool,
    ) -> Result<bool, OrderRejectReason> {
        let wish = self.wish(order, stop_px, replaced, is_new);
        let [account, Some(firm)] = self.risk.parties_of(order.account) else {
            return self.check_wish(order, &wish);
        };
        let positions =
            [account, Some(firm)].map(|of| self.position_of(of?, order.book, Slot::NIL));
        if self.is_blocked(order) {
            return Err(OrderRejectReason::Killed);
        }
        self.risk
            .check_with_firm(&wish, (account, positions[0]), (firm, positions[1]))
            .map(|()| true)
    }

    /// True if a stop or a kill switch covers the order.
    pub(crate) fn is_blocked(&self, order: &Order) -> bool {
        self.books[order.book.index()].is_killed
            || self.risk.is_blocked(order.session, order.account)
    }

    /// True if an order outside the static band is rejected as Killed, and so halts nothing.
    #[cold]
    pub(crate) fn is_blocked_before_band(&self, order: &Order) -> bool {
        self.regime.rules >= RulesVersion::REGISTER && self.is_blocked(order)
    }

    #[inline(always)]
    fn wish(&self, order: &Order, stop_px: Price, replaced: Qty, is_new: bool) -> Wish {
        let book = &self.books[order.book.index()];
        let known = |price: Price| (price != Price::NULL).then_some(price);
        let best = || {
            let other = book.side(order.side.opposite()).first();
            other.map(|level| book.rules.price(self.levels.level(level).ticks))
        };
        let own = known(order.price).or(known(stop_px));
        Wish {
            now: self.now,
            session: order.session,
            is_new,
            is_symbol_killed: book.is_killed,
            likeness: Likeness {
                book: order.book,
                side: order.side,
                price: order.price,
                stop_px,
                qty: order.leaves,
            },
            qty: order.qty,
            replaced,
            valued_at: own.or_else(best).or_else(|| book.market()),
            units: book.rules.units(),
            market: book.market(),
            session_live: self.session_orders.count(order.session),
        }
    }
}

/// Maps a new order's risk reject reason to that of a replace.
fn of_replace(reason: OrderRejectReason) -> CancelRejectReason {
    use OrderRejectReason as No;
    match reason {
        No::RiskRate => CancelRejectReason::RiskRate,
        No::RiskQty => CancelRejectReason::RiskQty,
        No::RiskNotional => CancelRejectReason::RiskNotional,
        No::RiskPosition => CancelRejectReason::RiskPosition,
        No::RiskCollar => CancelRejectReason::RiskCollar,
        // The only other risk check that applies to a replace is the kill switch.
        _ => CancelRejectReason::Killed,
    }
}
