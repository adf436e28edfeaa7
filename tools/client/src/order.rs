//! A builder for orders of every kind.
//!
//! Inputs -> outputs: the fields that an order uses -> a NewOrderSingle with defaults in all
//! others.
//! Not here: which combinations are valid (the engine checks, and gives the reason in a Rejected).

use gavel_types::{
    Account, ClOrdId, InstrumentNotice, Nanos, NewOrder, OrdType, Price, Qty, SecurityMark, Side,
    StpInstruction, SymbolId, TimeInForce, exec_inst,
};
use gavel_wire::client::Application;

/// A new order. Its time in force is Day by default.
///
/// ```
/// use gavel_client::{Application, Order};
/// use gavel_types::{ClOrdId, Nanos, Price, Qty, Side, SymbolId, TimeInForce};
///
/// let (symbol, qty) = (SymbolId(1), Qty(500));
/// let (bid, stop_px) = (Price(101_500_000_000), Price(99_000_000_000)); // 101.50 and 99
///
/// // Rests until it is cancelled, displays 50 at a time, and never pays for liquidity.
/// let iceberg = Order::limit(ClOrdId(1), symbol, Side::Buy, qty, bid)
///     .time_in_force(TimeInForce::Gtc)
///     .display_qty(Qty(50));
/// let passive = Order::limit(ClOrdId(2), symbol, Side::Buy, qty, bid).post_only();
///
/// // Rests until a time.
/// let until = Nanos(1_800_000_000_000_000_000);
/// let dated = Order::limit(ClOrdId(3), symbol, Side::Buy, qty, bid).expire_time(until);
///
/// // All of it now, or nothing; the most that it may cost is 60,000.
/// let whole = Order::market(ClOrdId(4), symbol, Side::Buy, qty)
///     .fill_or_kill()
///     .cash_order_qty(60_000_000_000_000);
///
/// // Sells once the price has fallen to 99, at whatever price, or at 98.50 and better.
/// let stop = Order::stop(ClOrdId(5), symbol, Side::Sell, qty, stop_px);
/// let limited =
///     Order::stop_limit(ClOrdId(6), symbol, Side::Sell, qty, stop_px, Price(98_500_000_000));
///
/// for order in [iceberg, passive, dated, whole, stop, limited] {
///     assert!(matches!(order.into(), Application::NewOrder(order) if order.qty == qty));
/// }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Order(NewOrder);

impl Order {
    fn new(cl_ord_id: ClOrdId, symbol: SymbolId, side: Side, qty: Qty, ord_type: OrdType) -> Self {
        Self(NewOrder { ord_type, ..NewOrder::limit(cl_ord_id, symbol, side, qty, Price::NULL) })
    }

    /// Trades at its price or better.
    #[must_use]
    pub fn limit(cl_ord_id: ClOrdId, symbol: SymbolId, side: Side, qty: Qty, price: Price) -> Self {
        Self::new(cl_ord_id, symbol, side, qty, OrdType::Limit).with(|order| order.price = price)
    }

    /// Trades at any price: at once, or in the auction that is collecting orders.
    #[must_use]
    pub fn market(cl_ord_id: ClOrdId, symbol: SymbolId, side: Side, qty: Qty) -> Self {
        Self::new(cl_ord_id, symbol, side, qty, OrdType::Market)
    }

    /// In a funded instrument: a market order that spends or receives at most `amount`, fees
    /// included (units of 10^-9 of the quote asset). A rebate comes on top. Its New report has the
    /// quantity.
    #[must_use]
    pub fn by_amount(cl_ord_id: ClOrdId, symbol: SymbolId, side: Side, amount: u64) -> Self {
        Self::market(cl_ord_id, symbol, side, Qty(0)).cash_order_qty(amount)
    }

    /// A market order once the last trade reaches `stop_px`.
    #[must_use]
    pub fn stop(
        cl_ord_id: ClOrdId,
        symbol: SymbolId,
        side: Side,
        qty: Qty,
        stop_px: Price,
    ) -> Self {
        Self::new(cl_ord_id, symbol, side, qty, OrdType::Stop).with(|order| order.stop_px = stop_px)
    }

    /// A limit order at `price` once the last trade reaches `stop_px`.
    #[must_use]
    pub fn stop_limit(
        cl_ord_id: ClOrdId,
        symbol: SymbolId,
        side: Side,
        qty: Qty,
        stop_px: Price,
        price: Price,
    ) -> Self {
        Self::new(cl_ord_id, symbol, side, qty, OrdType::StopLimit).with(|order| {
            order.stop_px = stop_px;
            order.price = price;
        })
    }

    fn with(mut self, change: impl FnOnce(&mut NewOrder)) -> Self {
        change(&mut self.0);
        self
    }

    /// Names the definition from which the order's id and quantities were made. The node rejects
    /// the order if that id stands for another name or scale when the order arrives.
    #[must_use]
    pub fn marked(self, instrument: &InstrumentNotice) -> Self {
        Self(self.0.with_mark(SecurityMark::of(instrument)))
    }

    /// Tag 59.
    #[must_use]
    pub fn time_in_force(self, time_in_force: TimeInForce) -> Self {
        self.with(|order| order.time_in_force = time_in_force)
    }

    /// Fill or kill: trades in full at once, or is cancelled.
    #[must_use]
    pub fn fill_or_kill(self) -> Self {
        self.time_in_force(TimeInForce::Fok)
    }

    /// Good till date: ends at this time (UTC), if it is still live then.
    #[must_use]
    pub fn expire_time(self, expire_time: Nanos) -> Self {
        self.time_in_force(TimeInForce::Gtd).with(|order| order.expire_time = expire_time)
    }

    /// Tag 1.
    #[must_use]
    pub fn account(self, account: Account) -> Self {
        self.with(|order| order.account = account)
    }

    /// Tag 110: the order trades only if at least this quantity can trade at once.
    #[must_use]
    pub fn min_qty(self, min_qty: Qty) -> Self {
        self.with(|order| order.min_qty = min_qty)
    }

    /// Tag 1138: makes the order an iceberg that displays this quantity at a time.
    #[must_use]
    pub fn display_qty(self, display_qty: Qty) -> Self {
        self.with(|order| order.display_qty = display_qty)
    }

    /// Tag 152 of a fill-or-kill market order: the most that a buy may cost, the least that a sale
    /// must bring (units of 10^-9 of the quote currency).
    #[must_use]
    pub fn cash_order_qty(self, budget: u64) -> Self {
        self.with(|order| order.budget = budget)
    }

    /// Never trades on entry: refused if it would.
    #[must_use]
    pub fn post_only(self) -> Self {
        self.with(|order| order.exec_inst |= exec_inst::POST_ONLY)
    }

    /// Never trades on entry: if it would, it is repriced one tick away from the other side's best
    /// price.
    #[must_use]
    pub fn post_only_slide(self) -> Self {
        self.with(|order| order.exec_inst |= exec_inst::POST_ONLY_SLIDE)
    }

    /// All or none: trades only in full, and may rest until that is possible.
    #[must_use]
    pub fn all_or_none(self) -> Self {
        self.with(|order| order.exec_inst |= exec_inst::ALL_OR_NONE)
    }

    /// Trades only in the opening or volatility auction that is running, and expires after it.
    #[must_use]
    pub fn at_open(self) -> Self {
        self.with(|order| order.exec_inst |= exec_inst::AT_OPEN)
    }

    /// Trades only in the day's closing auction. An earlier order is Triggered when that begins.
    #[must_use]
    pub fn at_close(self) -> Self {
        self.with(|order| order.exec_inst |= exec_inst::AT_CLOSE)
    }

    /// Tag 2964: what happens if the order would trade with an order of the same owner.
    #[must_use]
    pub fn self_trade(self, instruction: StpInstruction) -> Self {
        self.with(|order| order.stp = instruction)
    }

    /// Tag 2362: the owner for self-trade prevention, in place of the account or the session.
    #[must_use]
    pub fn smp_id(self, smp_id: u64) -> Self {
        self.with(|order| order.stp_id = smp_id)
    }
}

impl From<Order> for NewOrder {
    fn from(order: Order) -> Self {
        order.0
    }
}

impl From<Order> for Application {
    fn from(order: Order) -> Self {
        Self::NewOrder(order.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sliding_order_asks_to_slide_and_for_nothing_else() {
        let order = Order::limit(ClOrdId(1), SymbolId(1), Side::Buy, Qty(1), Price(1));
        let message = Application::from(order.post_only_slide());
        let Application::NewOrder(sent) = message else { panic!("{message:?}") };
        assert_eq!(sent.exec_inst, exec_inst::POST_ONLY_SLIDE);
    }
}
