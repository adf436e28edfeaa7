//! An order as the naive book stores it, and its properties.
//!
//! Invariants: `qty` = `cum` + `displayed` + `hidden`. An aggressor or an untriggered stop has no
//! hidden quantity.

use super::holds::Stake;
use super::scheduler::Deferral;
use crate::tables::auction_order_placement::Call;
use gavel_types::{
    Account, ClOrdId, FirmId, Nanos, NewOrder, OpenOrder, OrdStatus, OrdType, OrderId, Price, Qty,
    SessionSlot, Side, StpInstruction, SymbolId, TimeInForce, exec_inst, quote_option,
};

#[derive(Clone, Debug)]
pub(super) struct Order {
    /// 0 until the order is accepted.
    pub(super) id: OrderId,
    pub(super) session: SessionSlot,
    pub(super) account: Account,
    /// Entry sequence number, increasing across the venue.
    pub(super) entered: u64,
    /// The book's time when the order was entered.
    pub(super) entered_at: Nanos,
    pub(super) cl_ord_id: ClOrdId,
    pub(super) symbol: SymbolId,
    pub(super) side: Side,
    /// Stop and StopLimit become Market and Limit when the order is triggered.
    pub(super) ord_type: OrdType,
    pub(super) price: Option<Price>,
    /// The stop price; `None` once the order is triggered.
    pub(super) stop_px: Option<Price>,
    pub(super) qty: u64,
    pub(super) cum: u64,
    /// The price of its last trade as the aggressor.
    pub(super) traded_at: Option<Price>,
    pub(super) displayed: u64,
    pub(super) hidden: u64,
    /// The MinQty; 0 if the order has none.
    pub(super) min_qty: u64,
    /// The DisplayQty; 0 if the order has none.
    pub(super) display_qty: u64,
    pub(super) time_in_force: TimeInForce,
    pub(super) expire_time: Option<Nanos>,
    /// The ExecInst, without the bit PROTECTED once the rules know that bit.
    pub(super) exec_inst: u8,
    pub(super) is_protected: bool,
    /// A quote's options for post-only and auctions; `None` for any other order.
    pub(super) quote_options: Option<u8>,
    pub(super) call: Call,
    pub(super) stp: StpInstruction,
    /// The SMPID; 0 if the order has none.
    pub(super) stp_id: u64,
    /// The budget (CashOrderQty); 0 if the order has none.
    pub(super) budget: u64,
    /// `None` unless the order waits behind its symbol's work.
    pub(super) deferral: Option<Deferral>,
    /// `None` unless its symbol is funded.
    pub(super) stake: Option<Stake>,
    /// The value that an order by amount may still trade, if its quantity is an estimate.
    pub(super) amount_left: Option<i128>,
}

/// The owner of an order, for self-trade prevention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    Smp(u64, FirmId),
    Firm(FirmId),
    Account(Account),
    Session(SessionSlot),
}

impl Order {
    /// Builds an order from a request.
    pub(super) fn asked(
        session: SessionSlot,
        asked: &NewOrder,
        (entered, entered_at): (u64, Nanos),
    ) -> Self {
        Self {
            id: OrderId(0),
            session,
            account: asked.account,
            entered,
            entered_at,
            cl_ord_id: asked.cl_ord_id,
            symbol: asked.symbol,
            side: asked.side,
            ord_type: asked.ord_type,
            price: some_price(asked.price),
            stop_px: some_price(asked.stop_px),
            qty: asked.qty.0,
            cum: 0,
            traded_at: None,
            displayed: asked.qty.0,
            hidden: 0,
            min_qty: asked.min_qty.0,
            display_qty: asked.display_qty.0,
            time_in_force: asked.time_in_force,
            expire_time: (asked.expire_time.0 != 0).then_some(asked.expire_time),
            exec_inst: asked.exec_inst,
            is_protected: false,
            quote_options: None,
            call: Call::None,
            stp: asked.stp,
            stp_id: asked.stp_id,
            budget: asked.budget,
            deferral: None,
            stake: None,
            amount_left: None,
        }
    }

    /// The order as a list of open orders shows it, without its session's id.
    pub(super) fn listed(&self, qty_scale: u8) -> OpenOrder {
        OpenOrder {
            session: Default::default(),
            order_id: self.id,
            cl_ord_id: self.cl_ord_id,
            price: self.price.unwrap_or(Price::NULL),
            qty: Qty(self.qty),
            leaves_qty: Qty(self.open()),
            stop_px: self.stop_px.unwrap_or(Price::NULL),
            display_qty: Qty(self.display_qty),
            expire_time: self.expire_time.unwrap_or(Nanos(0)),
            stp_id: self.stp_id,
            symbol: self.symbol,
            account: self.account,
            side: self.side,
            time_in_force: self.time_in_force,
            exec_inst: self.exec_inst | if self.is_protected { exec_inst::PROTECTED } else { 0 },
            stp: self.stp,
            qty_scale,
            reserved: [0; 3],
        }
    }

    /// The open quantity, displayed and hidden.
    pub(super) fn open(&self) -> u64 {
        self.displayed + self.hidden
    }

    /// True for an untriggered stop order.
    pub(super) fn is_stop(&self) -> bool {
        matches!(self.ord_type, OrdType::Stop | OrdType::StopLimit)
    }

    /// True for a live order that is among the bids or asks.
    pub(super) fn rests(&self) -> bool {
        !self.waits() && self.deferral.is_none()
    }

    /// True if the order's type and time in force let it rest (for a stop order, once triggered).
    pub(super) fn may_rest(&self) -> bool {
        matches!(self.ord_type, OrdType::Limit | OrdType::StopLimit)
            && matches!(self.time_in_force, TimeInForce::Day | TimeInForce::Gtc | TimeInForce::Gtd)
    }

    pub(super) fn is_all_or_none(&self) -> bool {
        self.exec_inst & exec_inst::ALL_OR_NONE != 0
    }

    /// True for a post-only order, sliding or not, which never trades on entry.
    pub(super) fn is_passive(&self) -> bool {
        self.exec_inst & (exec_inst::POST_ONLY | exec_inst::POST_ONLY_SLIDE) != 0
    }

    pub(super) fn is_quote(&self) -> bool {
        self.quote_options.is_some()
    }

    /// True for a quote that ends when a call phase begins.
    pub(super) fn ends_at_auction(&self) -> bool {
        self.quote_options.is_some_and(|it| it & quote_option::UNTIL_AUCTION != 0)
    }

    pub(super) fn is_sliding(&self) -> bool {
        self.exec_inst & exec_inst::POST_ONLY_SLIDE != 0
    }

    pub(super) fn resting_price(&self) -> Price {
        self.price.expect("a resting order has a price")
    }

    /// True if this order's limit allows a trade at `price`.
    pub(super) fn reaches(&self, price: Price) -> bool {
        match (self.price, self.side) {
            (None, _) => true,
            (Some(limit), Side::Buy) => price <= limit,
            (Some(limit), Side::Sell) => price >= limit,
        }
    }

    /// The OrdStatus of a live or filled order.
    pub(super) fn status(&self) -> OrdStatus {
        if self.cum == 0 {
            OrdStatus::New
        } else if self.open() == 0 {
            OrdStatus::Filled
        } else {
            OrdStatus::PartiallyFilled
        }
    }

    /// "An order with a DisplayQty smaller than what is left displays so much, and hides the rest."
    pub(super) fn display_anew(&mut self) {
        let open = self.open();
        self.displayed = if self.display_qty == 0 { open } else { open.min(self.display_qty) };
        self.hidden = open - self.displayed;
    }

    /// Reduces the order by `by`, hidden quantity first.
    pub(super) fn shrink(&mut self, by: u64) {
        assert!(by < self.open(), "something is left of it");
        let of_hidden = by.min(self.hidden);
        self.qty -= by;
        self.hidden -= of_hidden;
        self.displayed -= by - of_hidden;
    }
}

/// Converts `Price::NULL` to `None`.
pub(super) fn some_price(price: Price) -> Option<Price> {
    (price != Price::NULL).then_some(price)
}
