//! Capacity checks for a new price level: levels per ladder, and pages in total.
//!
//! Source: RULES.md, "Room for a level".

use super::ReferenceBook;
use super::order::Order;
use super::symbols::Terms;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use gavel_types::{OrderId, Price, Side, SymbolId};

/// Identifies one of a symbol's four ladders: bids, asks, buy stops or sell stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Ladder {
    symbol: SymbolId,
    /// True for bids and buy stops.
    is_buy: bool,
    is_of_stops: bool,
}

impl Ladder {
    /// A live order's ladder, and its price in that ladder.
    fn of(order: &Order) -> (Self, Price) {
        let is_of_stops = order.waits();
        let price = if is_of_stops { Some(order.waits_at()) } else { order.price };
        let ladder = Self { is_of_stops, ..Self::of_orders(order) };
        (ladder, price.expect("a live order is at a price"))
    }

    /// The bid or ask ladder of the order's side.
    pub(super) fn of_orders(order: &Order) -> Self {
        Self { symbol: order.symbol, is_buy: order.side == Side::Buy, is_of_stops: false }
    }

    /// The ladder and price that the order may need; `None` if it is no stop and cannot rest.
    pub(super) fn wanted_by(order: &Order) -> Option<(Self, Price)> {
        (order.waits() || order.may_rest()).then(|| Self::of(order))
    }
}

impl ReferenceBook {
    /// True if the ladder has a level at `price` or room for one. `moved` is an order being
    /// replaced, which frees its old level if it is alone there.
    pub(super) fn has_room(&self, ladder: Ladder, price: Price, moved: Option<OrderId>) -> bool {
        let mut levels = BTreeMap::<Price, Vec<OrderId>>::new();
        for order in self.live.iter().filter(|o| o.deferral.is_none()) {
            let (other, at) = Ladder::of(order);
            if other == ladder {
                levels.entry(at).or_default().push(order.id);
            }
        }
        if levels.contains_key(&price) {
            return true;
        }
        let stay = levels.values().filter(|ids| moved.is_none_or(|id| ids[..] != [id])).count();
        stay < self.plan.levels_max as usize && self.pages() + 2 <= self.plan.pages_max as usize
    }

    /// The number of pages that the fast book would use for these orders.
    pub(super) fn pages(&self) -> usize {
        self.pages_if(None)
    }

    /// The same if one symbol had other terms, and only the levels that are legal under them.
    pub(super) fn pages_if(&self, changed: Option<(SymbolId, &Terms)>) -> usize {
        let mut groups = BTreeMap::<Ladder, Vec<u64>>::new();
        for order in self.live.iter().filter(|o| o.deferral.is_none()) {
            let (ladder, price) = Ladder::of(order);
            let changed = changed.filter(|it| it.0 == order.symbol);
            let terms = changed.map_or(&self.symbol(order.symbol).terms, |it| it.1);
            if changed.is_some() && !order.is_unseen() && !terms.is_legal(price) {
                continue;
            }
            let ticks = if order.is_unseen() { price.0.max(0) } else { terms.ticks(price) };
            let group = ticks.unsigned_abs() / 64;
            groups.entry(ladder).or_default().push(group);
        }
        groups.into_values().map(pages_of).sum()
    }

    /// The number of levels in each non-empty ladder.
    pub(super) fn levels(&self) -> Vec<usize> {
        let mut levels = BTreeMap::<Ladder, Vec<Price>>::new();
        for order in self.live.iter().filter(|o| o.deferral.is_none()) {
            let (ladder, price) = Ladder::of(order);
            levels.entry(ladder).or_default().push(price);
        }
        let count = |mut prices: Vec<Price>| {
            prices.sort_unstable();
            prices.dedup();
            prices.len()
        };
        levels.into_values().map(count).collect()
    }
}

/// The number of pages of one ladder, given the group (ticks / 64) of each of its orders.
fn pages_of(mut groups: Vec<u64>) -> usize {
    groups.sort_unstable();
    groups.dedup();
    let mut pages = groups.len();
    // "For s = 1, 2, 3, ...": `groups` are the values of group >> 6(s-1).
    while groups.len() > 1 {
        let above: Vec<u64> = groups.iter().map(|group| group >> 6).collect();
        groups = above.clone();
        groups.dedup();
        let parts = |value: u64| above.iter().filter(|&&other| other == value).count() >= 2;
        pages += groups.iter().filter(|&&value| parts(value)).count();
    }
    pages
}
