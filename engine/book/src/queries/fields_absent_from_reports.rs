//! The terms of an order that its execution reports do not repeat.

use crate::book::Book;
use crate::tables::auction_order_placement::Call;
use crate::tables::orders::{Extra, flag};
use gavel_types::{
    Account, Nanos, NewOrder, OrderId, Price, Qty, ReplaceOrder, SessionSlot, TimeInForce,
    exec_inst,
};

/// What an order was entered with, as its replaces have changed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OrderTerms {
    /// StopPx (tag 99), also once the order is triggered; else [`Price::NULL`].
    pub stop_px: Price,
    /// DisplayQty (tag 1138); 0 if the whole order is displayed.
    pub display_qty: Qty,
    /// ExpireTime (tag 126); 0 if none.
    pub expire_time: Nanos,
    /// SMPID (tag 2362); 0 if none.
    pub stp_id: u64,
    pub account: Account,
    pub time_in_force: TimeInForce,
    pub is_post_only: bool,
    pub is_all_or_none: bool,
    /// [`exec_inst::AT_OPEN`], [`exec_inst::AT_CLOSE`] or 0.
    pub auction: u8,
}

impl OrderTerms {
    /// The terms that a new order asks for.
    #[must_use]
    pub fn of(order: &NewOrder) -> Self {
        let NewOrder { stop_px, display_qty, expire_time, stp_id, account, .. } = *order;
        Self {
            stop_px,
            display_qty,
            expire_time,
            stp_id,
            account,
            auction: order.exec_inst & (exec_inst::AT_OPEN | exec_inst::AT_CLOSE),
            time_in_force: order.time_in_force,
            is_post_only: order.exec_inst & (exec_inst::POST_ONLY | exec_inst::POST_ONLY_SLIDE)
                != 0,
            is_all_or_none: order.exec_inst & exec_inst::ALL_OR_NONE != 0,
        }
    }

    /// Updates the terms for a replace request that the book has accepted.
    pub fn replace(&mut self, asked: &ReplaceOrder) {
        self.time_in_force = asked.time_in_force;
        if asked.time_in_force != TimeInForce::Gtd {
            self.expire_time = Nanos(0);
        }
        if self.stop_px != Price::NULL {
            self.stop_px = asked.stop_px.optional().unwrap_or(self.stop_px);
        }
    }
}

/// How a live order stands in its book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueuePosition {
    /// The open quantity, and the displayed part of it.
    pub open: Qty,
    pub displayed: Qty,
    /// True for a stop order that is not triggered yet.
    pub awaits_trigger: bool,
}

impl Book {
    #[must_use]
    pub fn queue_position(&self, id: OrderId) -> Option<QueuePosition> {
        let slot = self.orders.find(id)?;
        let order = self.orders.order(slot);
        let awaits_trigger = order.is(flag::WAITS) && self.call_of(slot) == Call::None;
        Some(QueuePosition {
            open: self.orders.open(slot),
            displayed: order.leaves,
            awaits_trigger,
        })
    }

    /// True if the order would keep its time priority, should this replace be accepted.
    #[must_use]
    pub fn replace_keeps_place(&self, session: SessionSlot, asked: &ReplaceOrder) -> bool {
        let slot = self.named(session, asked.order_id, asked.orig_cl_ord_id);
        slot.is_some_and(|slot| self.keeps_place(slot, self.orders.order(slot), asked))
    }

    /// True if an iceberg keeps its time priority when it refills in continuous trading.
    #[must_use]
    pub fn refill_keeps_place(&self) -> bool {
        self.conventions.iceberg_keeps_place
    }

    /// The terms of a live order.
    #[must_use]
    pub fn order_terms(&self, id: OrderId) -> Option<OrderTerms> {
        let slot = self.orders.find(id)?;
        let order = self.orders.order(slot);
        let extra = if order.is(flag::EXTRA) { *self.orders.extra(slot) } else { Extra::NONE };
        Some(OrderTerms {
            stop_px: extra.stop_px,
            display_qty: extra.display,
            expire_time: extra.expire_time,
            stp_id: extra.smp_id,
            auction: extra.call.exec_inst(),
            account: order.account,
            time_in_force: order.time_in_force,
            is_post_only: order.is(flag::POST_ONLY | flag::SLIDES),
            is_all_or_none: order.is(flag::ALL_OR_NONE),
        })
    }
}
