//! All-or-none orders as aggressors: partners are found before anything trades.
//!
//! Invariants: the order fills completely or not at all.
//! Source: RULES.md, "An all-or-none aggressor" and "Second chance".

use super::ReferenceBook;
use super::order::Order;
use alloc::vec::Vec;
use gavel_types::{OrderId, Price, Side, SymbolId};

/// A candidate counterparty and its displayed quantity.
#[derive(Clone, Copy, Debug)]
struct Met {
    id: OrderId,
    qty: u64,
    is_all_or_none: bool,
}

/// The aggressor's counterparties and quantities, in order.
type Gifts = Vec<(OrderId, u64)>;

/// Maximum number of counterparties before the one that completes the fill.
const ROW_MAX: usize = 256;

/// Maximum number of all-or-none orders retried in one pass, under any rules.
const CHANCES_MAX: usize = 64;

impl ReferenceBook {
    pub(super) fn aggress_whole(&mut self, order: Order) {
        match self.partners(&order, self.bound(512)) {
            Some(gifts) => self.trade_whole(order, &gifts),
            // The order rests, or is canceled if a replace made it Ioc.
            None => self.finish(order),
        }
    }

    fn trade_whole(&mut self, mut order: Order, gifts: &Gifts) {
        for &(id, qty) in gifts {
            let at = self.place(id);
            self.trade(&mut order, at, qty);
        }
        assert_eq!(order.open(), 0, "trades of an all-or-none aggressor never end half way");
        self.filled(&order);
    }

    /// The counterparties that would fill the order completely, if there are enough among the first
    /// `most` orders of the other side.
    fn partners(&self, order: &Order, most: usize) -> Option<Gifts> {
        let bounds = self.bounds(order);
        let wanted = order.open();
        let mut row: Vec<Met> = Vec::new();
        for at in self.resting(order.symbol, order.side.opposite()).into_iter().take(most) {
            let other = &self.live[at];
            let price = other.resting_price();
            if other.is_all_or_none() && other.displayed > wanted {
                continue;
            }
            if !bounds.is_within_risk(price) {
                break;
            }
            if !bounds.is_within_limit(price)
                || !self.bands_allow(order, &bounds, price)
                || self.prevention(order, other).is_some()
            {
                continue;
            }
            let met =
                Met { id: other.id, qty: other.displayed, is_all_or_none: other.is_all_or_none() };
            if let Some(mut gifts) = closes(&row, &met, wanted) {
                let given: u64 = gifts.iter().map(|&(_, qty)| qty).sum();
                gifts.push((met.id, wanted - given));
                return Some(gifts);
            }
            if row.len() == ROW_MAX {
                break;
            }
            row.push(met);
        }
        None
    }

    /// Retries the opposite side's all-or-none orders after an order came to rest in Continuous.
    pub(super) fn second_chance(&mut self, symbol: SymbolId, side: Side, price: Price) {
        let others = self.resting(symbol, side.opposite()).into_iter().map(|at| &self.live[at]);
        let waiting =
            others.take(self.bound(512)).filter(|o| o.is_all_or_none() && o.reaches(price));
        let ids: Vec<OrderId> =
            waiting.map(|o| o.id).take(self.bound(16).min(CHANCES_MAX)).collect();
        self.try_again(&ids);
    }

    /// Retries crossing all-or-none bids, then asks, when continuous trading begins.
    pub(super) fn give_all_a_chance(&mut self, symbol: SymbolId) {
        for side in [Side::Buy, Side::Sell] {
            let other = side.opposite();
            if let Some(best) = self.best(symbol, other) {
                self.second_chance(symbol, other, best);
            }
        }
    }

    /// Fills each of these all-or-none orders that now has enough counterparties.
    pub(super) fn try_again(&mut self, ids: &[OrderId]) {
        for &id in ids {
            // Counterparties are on the other side, so the order can stay listed during the search.
            let at = self.place(id);
            // "A trip ends the second chances that are under way or that its aggressor would give."
            if self.needs_cleaning(self.live[at].symbol) {
                return;
            }
            if let Some(gifts) = self.partners(&self.live[at], self.bound(32)) {
                let order = self.live.remove(at);
                self.trade_whole(order, &gifts);
            }
        }
    }
}

/// The quantities to take from the earlier candidates (`row`) if `met` can complete the fill.
///
/// An all-or-none `met` completes it if the row can supply exactly the remainder. Any other order
/// completes it if it covers what the row leaves. A row whose total is below `wanted` supplies all
/// of it. Its total can be higher only if its all-or-none orders exclude each other; it then
/// supplies what it can.
fn closes(row: &[Met], met: &Met, wanted: u64) -> Option<Gifts> {
    let needed = if met.is_all_or_none { wanted - met.qty } else { wanted };
    let gifts = give(row, needed);
    let given: u64 = gifts.iter().map(|&(_, qty)| qty).sum();
    let is_closed = if met.is_all_or_none { given == needed } else { given + met.qty >= wanted };
    is_closed.then_some(gifts)
}

/// Takes up to `needed` from the row, in order. An all-or-none order is taken whole or skipped.
fn give(row: &[Met], needed: u64) -> Gifts {
    let mut left = needed;
    let mut gifts = Gifts::new();
    for met in row {
        let qty = met.qty.min(left);
        let gives = if met.is_all_or_none { qty == met.qty } else { qty > 0 };
        if gives {
            gifts.push((met.id, qty));
            left -= qty;
        }
    }
    gifts
}
