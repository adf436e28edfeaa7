//! Orders for one auction, in the naive book.
//!
//! Source: RULES.md, "Auction orders".

use super::ReferenceBook;
use super::order::Order;
use crate::tables::auction_order_placement::Call;
use alloc::vec::Vec;
use gavel_types::TradingPhase::{self, ClosingAuction, Continuous, OpeningAuction, PreOpen};
use gavel_types::{Price, Side, SymbolId, TimeInForce, exec_inst};

impl Order {
    /// The row of the table in RULES.md for an order that enters in this phase.
    pub(super) fn call_in(&self, phase: TradingPhase) -> Call {
        match self.exec_inst {
            exec_inst::AT_OPEN => Call::Opening,
            exec_inst::AT_CLOSE if phase == ClosingAuction => Call::Closing,
            exec_inst::AT_CLOSE => Call::Dormant,
            _ if phase.is_collecting() && self.is_lasting_market() && self.min_qty == 0 => {
                Call::Any
            }
            _ => Call::None,
        }
    }

    /// True for a market order that is Day or Gtc.
    pub(super) fn is_lasting_market(&self) -> bool {
        let lasts = matches!(self.time_in_force, TimeInForce::Day | TimeInForce::Gtc);
        lasts && self.price.is_none() && !self.is_stop()
    }

    /// True if the phase takes the order. A call takes an ordinary one only if `may_be_collected`.
    pub(super) fn has_phase(&self, phase: TradingPhase, may_be_collected: bool) -> bool {
        match self.call {
            Call::None => phase == Continuous || phase.is_collecting() && may_be_collected,
            Call::Any => phase.is_collecting(),
            Call::Opening => [PreOpen, OpeningAuction].contains(&phase),
            Call::Closing => phase == ClosingAuction,
            Call::Dormant => [PreOpen, OpeningAuction, Continuous].contains(&phase),
        }
    }

    /// "Dormant orders and those without a price are unseen."
    pub(super) fn is_unseen(&self) -> bool {
        self.call == Call::Dormant || self.call != Call::None && self.price.is_none()
    }

    /// True for an order whose place is among the stops.
    pub(super) fn waits(&self) -> bool {
        self.is_stop() || self.is_unseen()
    }

    /// True for a queued auction order that is not dormant.
    pub(super) fn is_called(&self) -> bool {
        ![Call::None, Call::Dormant].contains(&self.call) && self.deferral.is_none()
    }

    /// The level of an order that waits. "The dormant ones have one level behind all stops of
    /// their side, and the others one before all."
    pub(super) fn waits_at(&self) -> Price {
        let is_highest = (self.call == Call::Dormant) == (self.side == Side::Buy);
        self.stop_px.unwrap_or(Price(if is_highest { i64::MAX } else { i64::MIN }))
    }
}

impl ReferenceBook {
    pub(super) fn has_called(&self, symbol: SymbolId) -> bool {
        self.live.iter().any(|it| it.symbol == symbol && it.is_called())
    }

    /// Indices in `live` of a side's orders that are in the call without a price, oldest first.
    pub(super) fn unpriced(&self, symbol: SymbolId, side: Side) -> Vec<usize> {
        self.waiting(symbol, side).into_iter().filter(|&at| self.live[at].is_called()).collect()
    }

    /// The dormant order that is triggered next: "buys, then sales, oldest first".
    pub(super) fn first_dormant(&self, symbol: SymbolId) -> Option<usize> {
        let mut all = [Side::Buy, Side::Sell].into_iter().flat_map(|it| self.waiting(symbol, it));
        all.find(|&at| self.live[at].call == Call::Dormant)
    }

    pub(super) fn wake(&mut self, at: usize) {
        let order = Order { call: Call::Closing, ..self.live.remove(at) };
        self.triggered(&order);
        match self.objection(&order) {
            Some(why) => self.canceled(&order, why, order.cl_ord_id),
            None => self.go_in(order),
        }
    }

    /// True if an order's limits do not let it trade at an auction's price.
    pub(super) fn fails_uncross(&self, order: &Order, price: Price) -> bool {
        let qty = if order.price == Some(price) { order.open() } else { order.qty };
        let middle = self.symbol(order.symbol).last_or_reference();
        let worse_by = middle.filter(|_| order.price.is_none()).map_or(0, |middle| {
            let above = i128::from(price.0) - i128::from(middle.0);
            if order.side == Side::Buy { above } else { -above }
        });
        self.exceeds_value(order, qty, price)
            || (1..worse_by).contains(&self.symbol(order.symbol).terms.protection.into())
            || self.limits_of(order).iter().any(|it| it.collar != 0 && worse_by > it.collar.into())
    }
}
