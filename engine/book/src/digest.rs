//! The book digest: a hash of all live orders and balances, whatever their history.
//!
//! Inputs -> outputs: live orders in canonical order -> XXH3-64 over 48 bytes per order, plus 16
//! bytes for an order with hidden quantity or an untriggered stop.
//! Invariants: only data that is equal in every run of the same commands is hashed. Orders are
//! sorted by symbol, then ladder (bids, asks, buy stops, sell stops), then price (best or first to
//! trigger first), then queue position. So the digest covers priority without a field for it.
//! Limits: time in proportion to the live orders.
//! Not here: the node digest, over all state.
//! Source: XXH3, seed 0, of the xxHash specification.

use crate::tables::orders::{Slot, flag};
use gavel_contract::Ledger;
use gavel_types::{AssetId, ClOrdId, Price, Qty, SessionSlot, Side, SymbolId};
use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};
use zerocopy::IntoBytes;

/// The fields of a live order that are equal in every run of the same commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LiveOrder {
    /// The session that owns the order.
    pub session: SessionSlot,
    /// SecurityID (tag 48).
    pub symbol: SymbolId,
    /// ClOrdID (tag 11).
    pub cl_ord_id: ClOrdId,
    /// Price (tag 44).
    pub price: Price,
    /// LeavesQty (tag 151).
    pub leaves_qty: Qty,
    /// CumQty (tag 14).
    pub cum_qty: Qty,
    /// The hidden part of `leaves_qty`.
    pub hidden_qty: Qty,
    /// StopPx (tag 99) of an untriggered stop order, else [`Price::NULL`].
    pub stop_px: Price,
    /// Side (tag 54).
    pub side: Side,
    /// True if the order waits behind its symbol's work, and is not in the book yet.
    pub is_deferred: bool,
    /// True for an auction order that is not displayed: it has no price, or is dormant.
    pub is_unseen: bool,
}

pub(crate) struct StateDigest {
    hash: Xxh3Default,
}

impl StateDigest {
    pub(crate) fn new() -> Self {
        Self { hash: Xxh3Default::new() }
    }

    /// Adds an order to the hash. Orders must be added in canonical order.
    pub(crate) fn order(&mut self, order: &LiveOrder, session_key: u64) {
        let mut row = [0; 48];
        row[0..8].copy_from_slice(&session_key.to_le_bytes());
        row[8..16].copy_from_slice(&order.cl_ord_id.0.to_le_bytes());
        row[16..24].copy_from_slice(&order.price.0.to_le_bytes());
        row[24..32].copy_from_slice(&order.leaves_qty.0.to_le_bytes());
        row[32..40].copy_from_slice(&order.cum_qty.0.to_le_bytes());
        row[40..44].copy_from_slice(&order.symbol.0.to_le_bytes());
        row[44] = order.side.code();
        row[45] = order.is_deferred.into();
        row[46] = order.is_unseen.into();
        self.hash.update(&row);
        if order.hidden_qty != Qty(0) || order.stop_px != Price::NULL {
            let mut row = [0; 16];
            row[0..8].copy_from_slice(&order.hidden_qty.0.to_le_bytes());
            row[8..16].copy_from_slice(&order.stop_px.0.to_le_bytes());
            self.hash.update(&row);
        }
    }

    /// Adds the assets, balances and reservations of a ledger, if it has an asset.
    pub(crate) fn ledger(&mut self, ledger: &dyn Ledger) {
        let assets = ledger.status().assets as u16;
        let mut sum = 0_u64;
        if assets == 0 {
            return;
        }
        for totals in (1..=assets).filter_map(|id| ledger.totals(AssetId(id))) {
            self.hash.update(totals.asset.as_bytes());
            self.hash.update(totals.supply.as_bytes());
        }
        ledger.for_each_balance(&mut |it| sum = sum.wrapping_add(xxh3_64(it.as_bytes())));
        ledger.for_each_reservation(&mut |it| sum = sum.wrapping_add(xxh3_64(it.as_bytes())));
        self.hash.update(sum.as_bytes());
    }

    pub(crate) fn finish(&self) -> u64 {
        self.hash.digest()
    }
}

impl crate::Book {
    /// Visits every live order in canonical order: by symbol, then ladder (bids, asks, buy stops,
    /// sell stops), then price priority, then queue position. A symbol's deferred orders follow its
    /// ladders.
    ///
    /// # Panics
    /// If a record is paused, because its aggressor is then in no ladder.
    pub fn for_each_live(&self, mut show: impl FnMut(&LiveOrder)) {
        assert!(self.is_between_records(), "live orders are shown between records");
        for place in self.by_symbol() {
            self.for_each_of(place, |slot| show(&self.live_order(slot)));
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
            is_unseen: order.is(flag::WAITS) && stop_px == Price::NULL,
            is_deferred: self.orders.node(slot).is_deferred(),
        }
    }
}
