//! Stop orders in the naive book: which one triggers next, and how it then trades.
//!
//! Source: RULES.md, "Stops".

use super::ReferenceBook;
use super::order::Order;
use alloc::vec::Vec;
use gavel_types::{CancelReason, OrdType, Side, SymbolId, TimeInForce};

impl ReferenceBook {
    /// Indices in `live` of a side's stop orders, in trigger order: lowest StopPx first for buys,
    /// highest first for sells, then by time.
    pub(super) fn waiting(&self, symbol: SymbolId, side: Side) -> Vec<usize> {
        let is_meant =
            |o: &Order| o.symbol == symbol && o.side == side && o.waits() && o.deferral.is_none();
        let mut places: Vec<usize> =
            (0..self.live.len()).filter(|&at| is_meant(&self.live[at])).collect();
        places.sort_by_key(|&at| {
            let stop_px = i128::from(self.live[at].waits_at().0);
            if side == Side::Buy { stop_px } else { -stop_px }
        });
        places
    }

    /// True if the last trade has reached the order's StopPx.
    pub(super) fn is_elected(&self, order: &Order) -> bool {
        let (Some(last), Some(stop_px)) = (self.symbol(order.symbol).last, order.stop_px) else {
            return false;
        };
        match order.side {
            Side::Buy => stop_px <= last,
            Side::Sell => stop_px >= last,
        }
    }

    /// The index in `live` of the stop order that triggers next, if one is elected in Continuous.
    pub(super) fn elected(&self, symbol: SymbolId) -> Option<usize> {
        let waiting =
            self.waiting(symbol, Side::Buy).into_iter().chain(self.waiting(symbol, Side::Sell));
        waiting
            .filter(|_| self.symbol(symbol).is_continuous())
            .find(|&at| self.is_elected(&self.live[at]))
    }

    /// "From the Triggered report on it is a Market or Limit order."
    pub(super) fn trigger(&mut self, at: usize) {
        let mut order = self.live.remove(at);
        order.stop_px = None;
        order.ord_type = match order.ord_type {
            OrdType::Stop => OrdType::Market,
            _ => OrdType::Limit,
        };
        self.triggered(&order);
        match self.objection(&order) {
            Some(why) => self.canceled(&order, why, order.cl_ord_id),
            None => self.aggress(order),
        }
    }

    /// The reason to cancel a triggered or deferred order instead of letting it go in.
    pub(super) fn objection(&self, order: &Order) -> Option<CancelReason> {
        let is_empty = self.best(order.symbol, order.side.opposite()).is_none();
        if order.ord_type == OrdType::Market && is_empty && !order.is_unseen() {
            return Some(CancelReason::NoLiquidity);
        }
        if self.exceeds_limits(order) || self.is_out_of_band(order) {
            return Some(CancelReason::PriceBand);
        }
        let fills = || {
            self.reach(order, order.open()).is_some()
                && self.can_pay(order, || self.pays_along_reach(order, order.open()))
        };
        if order.time_in_force == TimeInForce::Fok && !fills() {
            return Some(CancelReason::FillOrKill);
        }
        (!self.has_place(order)).then_some(CancelReason::BookFull)
    }
}
