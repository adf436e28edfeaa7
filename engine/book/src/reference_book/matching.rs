//! Matching in the naive book: an aggressor trades with the opposite side, then rests or ends.
//!
//! Inputs -> outputs: an order that is in no queue -> trades, and a resting or cancelled remainder.
//! Invariants: while it trades, the aggressor is not in `live`, and its whole open quantity is in
//! `displayed`.
//! Source: RULES.md, "The aggressor".

use super::ReferenceBook;
use super::fillable_quantity::PriceLimits;
use super::order::Order;
use super::price_level_capacity::Ladder;
use super::self_trade::Aggressor;
use crate::tables::auction_order_placement::Call;
use gavel_types::{CancelReason, Feature, OrdType, OrderId, Side, TimeInForce};

impl ReferenceBook {
    pub(super) fn aggress(&mut self, order: Order) {
        if order.is_all_or_none() {
            return self.aggress_whole(order);
        }
        let bounds = self.bounds(&order);
        self.sweep(order, (bounds, 0), false);
    }

    /// Goes on with an aggressor that has had so many `meetings`.
    pub(super) fn sweep(
        &mut self,
        mut order: Order,
        (bounds, mut meetings): (PriceLimits, usize),
        was_parked: bool,
    ) {
        while order.open() > 0 {
            let Some(at) = self.met_by(&order, &bounds) else { break };
            if !self.has_budget() && order.time_in_force != TimeInForce::Fok {
                return self.park(order, (bounds, meetings));
            }
            if meetings >= self.bound(100 * self.plan.step_reports) {
                return self.canceled(&order, CancelReason::BookFull, order.cl_ord_id);
            }
            meetings += 1;
            if !bounds.is_within_risk(self.live[at].resting_price()) {
                return self.canceled(&order, CancelReason::PriceBand, order.cl_ord_id);
            }
            let could_trade = !self.has(Feature::ExecutablePrices)
                || self.prevention(&order, &self.live[at]).is_none()
                    && self.payable_qty(&order, &self.live[at]) > 0;
            if could_trade && !self.bands_allow(&order, &bounds, self.live[at].resting_price()) {
                let is_called = self.interrupts(order.symbol, self.live[at].resting_price());
                if is_called && order.may_rest() && (!was_parked || self.has_place(&order)) {
                    return self.rest(order);
                }
                let joining = Order { call: Call::Any, min_qty: 0, ..order.clone() };
                if is_called && order.is_lasting_market() && self.has_place(&joining) {
                    return self.queue(joining);
                }
                self.band_was_left(order.symbol);
                return self.canceled(&order, CancelReason::PriceBand, order.cl_ord_id);
            }
            if let Some(how) = self.prevention(&order, &self.live[at]) {
                if self.prevent(&mut order, at, how) == Aggressor::IsGone {
                    return;
                }
            } else {
                let qty = self.payable_qty(&order, &self.live[at]);
                if self.qty_within_amount(&order, &self.live[at]) == 0 {
                    return self.canceled(&order, CancelReason::ImmediateOrCancel, order.cl_ord_id);
                }
                if qty == 0 {
                    return self.canceled_for_funds(&order);
                }
                self.take_funds(&mut order, &self.live[at], qty);
                self.trade(&mut order, at, qty);
            }
        }
        if was_parked && order.open() > 0 && !self.has_place(&order) {
            return self.canceled(&order, CancelReason::BookFull, order.cl_ord_id);
        }
        self.finish(order);
    }

    /// The aggressor's next counterparty: "The first order of the best level within its limit that
    /// it does not pass over; it passes over all-or-none orders larger than what is left of it."
    fn met_by(&self, order: &Order, bounds: &PriceLimits) -> Option<usize> {
        let mut best: Option<usize> = None;
        for (at, other) in self.live.iter().enumerate() {
            let is_other_side =
                other.symbol == order.symbol && other.side != order.side && other.rests();
            if !is_other_side || !bounds.is_within_limit(other.resting_price()) {
                continue;
            }
            if other.is_all_or_none() && other.open() > order.open() {
                continue;
            }
            let is_better = best.is_none_or(|best| {
                let price = other.price;
                let best = self.live[best].price;
                if order.side == Side::Buy { price < best } else { price > best }
            });
            if is_better {
                best = Some(at);
            }
        }
        best
    }

    /// One match, at the resting order's price.
    pub(super) fn trade(&mut self, order: &mut Order, at: usize, qty: u64) {
        let mut resting = self.live[at].clone();
        let price = resting.resting_price();
        assert!(qty > 0 && qty <= order.open() && qty <= resting.displayed, "both have so much");
        for one in [&mut *order, &mut resting] {
            one.cum += qty;
            one.displayed -= qty;
        }
        order.traded_at = Some(price);
        self.matches += 1;
        let [taken, made] = self.settle([order, &mut resting], (qty, price), false);
        self.traded(order, (qty, price), b'Y', taken);
        self.traded(&resting, (qty, price), b'N', made);
        self.symbol_mut(order.symbol).last = Some(price);
        self.count_trade(order, qty);
        self.count_trade(&resting, qty);
        if resting.open() == 0 {
            self.live.remove(at);
            self.filled(&resting);
        } else {
            self.put_back(at, resting);
        }
    }

    /// Stores a resting order after its displayed quantity fell. If that reached 0, the order
    /// refills "at the end of the queue of its level (`iceberg_keeps_place`: in its place)".
    pub(super) fn put_back(&mut self, at: usize, mut resting: Order) {
        if resting.displayed > 0 {
            self.live[at] = resting;
            return;
        }
        resting.display_anew();
        if self.plan.conventions.iceberg_keeps_place {
            self.live[at] = resting;
        } else {
            self.live.remove(at);
            self.live.push(resting);
        }
    }

    /// After matching, removes a filled aggressor, or rests or cancels its remainder.
    pub(super) fn finish(&mut self, order: Order) {
        if order.open() == 0 {
            self.filled(&order);
        } else if order.may_rest() {
            self.rest_and_look(order);
        } else if let Some(limit) = self.rest_of_market(&order) {
            self.rest_and_look(limit);
        } else {
            self.canceled(&order, CancelReason::ImmediateOrCancel, order.cl_ord_id);
        }
    }

    /// With `market_rest_rests`: the limit order that is left of a market order, if it may rest.
    fn rest_of_market(&self, order: &Order) -> Option<Order> {
        let is_meant = self.plan.conventions.market_rest_rests
            && order.ord_type == OrdType::Market
            && matches!(order.time_in_force, TimeInForce::Day | TimeInForce::Gtc);
        let price = order.traded_at.filter(|_| is_meant)?;
        let ord_type = OrdType::Limit;
        let price_of = Some(price);
        let limit = Order { ord_type, price: price_of, min_qty: 0, ..order.clone() };
        let has_room = self.has_room_for(&limit, (Ladder::of_orders(&limit), price), None);
        (has_room && self.can_pay(order, || order.pays(order.open(), price))).then_some(limit)
    }

    fn rest_and_look(&mut self, order: Order) {
        let symbol = order.symbol;
        let side = order.side;
        let price = order.resting_price();
        self.rest(order);
        self.second_chance(symbol, side, price);
    }

    /// Appends the order to the queue at its price.
    pub(super) fn rest(&mut self, mut order: Order) {
        order.display_anew();
        self.queue(order);
    }

    /// The index in `live` of a live order.
    pub(super) fn place(&self, id: OrderId) -> usize {
        self.live.iter().position(|o| o.id == id).expect("the order is live")
    }
}
