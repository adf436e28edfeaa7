//! The book digest: a hash of all live orders, equal for equal books whatever their history.
//!
//! Inputs -> outputs: live orders in canonical order -> XXH3-64 over 48 bytes an order,
//! and 16 more of one that hides or waits.
//! Invariants: nothing that differs between two runs of the same commands goes in. The canonical
//! order is: symbols ascending; of each, bids, asks, stops of buys, stops of sells; of each, best
//! price first (of stops: the one elected first); at each, the queue's order. So the digest covers
//! priority without a field for it.
//! Limits: time in proportion to the live orders.
//! Not here: the node digest, over all state.
//! Source: XXH3, seed 0, of the xxHash specification.

use crate::orders::{Slot, flag};
use crate::symbol::LadderIndex;
use gavel_types::{ClOrdId, Price, Qty, SessionSlot, Side, SymbolId};
use xxhash_rust::xxh3::Xxh3Default;

/// One live order, as far as it is the same in every run of the same commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LiveOrder {
    /// Session that owns it.
    pub session: SessionSlot,
    /// Tag 48.
    pub symbol: SymbolId,
    /// Tag 11.
    pub cl_ord_id: ClOrdId,
    /// Tag 44.
    pub price: Price,
    /// Tag 151.
    pub leaves_qty: Qty,
    /// Tag 14.
    pub cum_qty: Qty,
    /// What of the leaves is hidden.
    pub hidden_qty: Qty,
    /// Tag 99 of a stop order that waits, else [`Price::NULL`].
    pub stop_px: Price,
    /// Tag 54.
    pub side: Side,
}

pub(crate) struct StateDigest {
    hash: Xxh3Default,
}

impl StateDigest {
    pub(crate) fn new() -> Self {
        Self { hash: Xxh3Default::new() }
    }

    /// Takes the next order in canonical order.
    pub(crate) fn order(&mut self, order: &LiveOrder, session_key: u64) {
        let mut row = [0; 48];
        row[0..8].copy_from_slice(&session_key.to_le_bytes());
        row[8..16].copy_from_slice(&order.cl_ord_id.0.to_le_bytes());
        row[16..24].copy_from_slice(&order.price.0.to_le_bytes());
        row[24..32].copy_from_slice(&order.leaves_qty.0.to_le_bytes());
        row[32..40].copy_from_slice(&order.cum_qty.0.to_le_bytes());
        row[40..44].copy_from_slice(&order.symbol.0.to_le_bytes());
        row[44] = order.side.code();
        self.hash.update(&row);
        if order.hidden_qty != Qty(0) || order.stop_px != Price::NULL {
            let mut row = [0; 16];
            row[0..8].copy_from_slice(&order.hidden_qty.0.to_le_bytes());
            row[8..16].copy_from_slice(&order.stop_px.0.to_le_bytes());
            self.hash.update(&row);
        }
    }

    pub(crate) fn finish(&self) -> u64 {
        self.hash.digest()
    }
}

impl crate::Book {
    /// Shows every live order in canonical order: symbols ascending; of each, bids, asks, stops of
    /// buys, stops of sales; of each, the first level first; of each, the order in which they
    /// trade.
    ///
    /// # Panics
    /// If a record is paused: the aggressor is nowhere then.
    pub fn for_each_live(&self, mut show: impl FnMut(&LiveOrder)) {
        assert!(self.is_between_records(), "live orders are shown between records");
        for place in self.by_symbol() {
            for ladder in LadderIndex::ALL {
                self.for_each_in(place, ladder, |slot| show(&self.live_order(slot)));
            }
        }
    }

    fn live_order(&self, slot: Slot) -> LiveOrder {
        let order = self.orders.order(slot);
        let stop_px =
            if order.is(flag::WAITS) { self.orders.extra(slot).stop_px } else { Price::NULL };
        LiveOrder {
            session: order.session,
            symbol: self.books[order.book.index()].rules.symbol,
            cl_ord_id: order.cl_ord_id,
            price: order.price,
            leaves_qty: self.orders.open(slot),
            cum_qty: self.orders.cum(slot),
            hidden_qty: self.orders.hidden(slot),
            stop_px,
            side: order.side,
        }
    }
}
