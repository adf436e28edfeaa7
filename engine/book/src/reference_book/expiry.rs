//! Expires orders at their ExpireTime.
//!
//! Source: RULES.md, "Records".

use super::ReferenceBook;
use super::order::Order;
use gavel_types::{CancelReason, Nanos, OrderId, SymbolId};

impl ReferenceBook {
    /// Moves the book's time on, and expires what that makes due, unless timer records are at it
    /// already.
    pub(super) fn pass_time(&mut self) {
        let was_overdue = self.is_overdue();
        self.now = self.stamp.time;
        self.begin_call();
        if !was_overdue {
            self.expire();
        }
    }

    /// Expires the orders that are due, while the budget lasts.
    pub(super) fn expire(&mut self) {
        while let Some((id, symbol)) = self.first_due(None).map(|order| (order.id, order.symbol)) {
            match self.is_uncrossing(symbol) {
                _ if !self.has_budget() => return,
                true => self.leave(symbol),
                false => self.end_expired(id),
            }
        }
    }

    /// The first order that is due, of one symbol or all: "by ExpireTime and then in entry order".
    pub(super) fn first_due(&self, symbol: Option<SymbolId>) -> Option<&Order> {
        let is_due = |o: &&Order| self.expiry(o).is_some_and(|time| time <= self.now);
        let due =
            self.live.iter().filter(is_due).filter(|o| symbol.is_none_or(|it| it == o.symbol));
        due.min_by_key(|o| (o.expire_time, o.entered))
    }

    pub(super) fn is_overdue(&self) -> bool {
        self.first_due(None).is_some()
    }

    /// The earliest ExpireTime, `u64::MAX` if there is none.
    pub(super) fn next_expiry(&self) -> Nanos {
        self.live.iter().filter_map(|o| self.expiry(o)).min().unwrap_or(Nanos(u64::MAX))
    }

    pub(super) fn end_expired(&mut self, id: OrderId) {
        let order = self.live.remove(self.place(id));
        self.canceled(&order, CancelReason::Expired, order.cl_ord_id);
    }
}
