//! Checks that the orders which leave with an instrument come back with it, once and unchanged.
//!
//! The replay alone cannot tell, because the log takes the arriving orders as they are given.
//! Nobody trades at the other cluster, so an order can end there only by its ExpireTime.

use gavel_session::symbol_move::MoveState;
use gavel_types::{Body, ClOrdId, Nanos, OrdStatus, OrderId, OrderState, SessionSlot, SymbolId};
use std::collections::HashMap;

/// What names an order in both clusters.
type Name = (SessionSlot, ClOrdId);

#[derive(Default)]
pub(super) struct Moved {
    /// The live orders as they were last reported.
    live: HashMap<OrderId, (SessionSlot, OrderState)>,
    away: HashMap<Name, OrderState>,
    expiries: HashMap<Name, Nanos>,
    /// The number of orders that have come back.
    pub(super) returned: usize,
    /// Describes the first order that a move has lost, changed or made up.
    pub(super) wrong: Option<String>,
}

impl Moved {
    /// Notes the ExpireTime that a request gives to its ClOrdID. A replace may keep the order's.
    pub(super) fn note_request(&mut self, session: SessionSlot, request: &Body<'_>) {
        let (id, expiry) = match request {
            Body::NewOrder(it) if it.expire_time.0 > 0 => (it.cl_ord_id, Some(it.expire_time)),
            Body::Replace(it) => {
                (it.cl_ord_id, self.expiries.get(&(session, it.orig_cl_ord_id)).copied())
            }
            _ => return,
        };
        self.expiries.extend(expiry.map(|time| ((session, id), time)));
    }

    /// Notes an order's state from a report.
    pub(super) fn note_order(&mut self, session: SessionSlot, order: OrderState) {
        if matches!(order.ord_status, OrdStatus::New | OrdStatus::PartiallyFilled) {
            self.live.insert(order.order_id, (session, order));
        } else {
            self.live.remove(&order.order_id);
        }
    }

    /// Compares an order that arrives with the one that left.
    pub(super) fn note_arrival(&mut self, session: SessionSlot, order: OrderState) {
        self.returned += 1;
        let left = self.away.remove(&(session, order.cl_ord_id));
        let OrderState { order_id, detail, .. } = order;
        if left.map(|it| OrderState { order_id, detail, ..it }) != Some(order) {
            self.wrong.get_or_insert_with(|| format!("a move brings {order:?} for {left:?}"));
        }
    }

    /// Notes an instrument's state after a step of a move and its reports.
    pub(super) fn note_step(&mut self, symbol: SymbolId, state: MoveState, now: Nanos) {
        if state == MoveState::Released {
            let left = self.live.extract_if(|_, (_, order)| order.symbol == symbol);
            self.away.extend(left.map(|(_, (session, it))| ((session, it.cl_ord_id), it)));
        } else if state == MoveState::Open {
            for (name, order) in self.away.extract_if(|_, order| order.symbol == symbol) {
                if self.expiries.get(&name).is_none_or(|expiry| *expiry > now) {
                    self.wrong.get_or_insert_with(|| format!("a move loses {order:?}"));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Price, Qty, Side};

    #[test]
    fn an_order_comes_back_once_and_unchanged_unless_it_has_expired() {
        let session = SessionSlot(1);
        let symbol = SymbolId(1);
        let cl_ord_id = ClOrdId(7);
        let order = |id, leaves| OrderState {
            order_id: OrderId(id),
            cl_ord_id,
            price: Price(100),
            qty: Qty(10),
            leaves_qty: Qty(leaves),
            cum_qty: Qty(4),
            symbol,
            side: Side::Buy,
            ord_status: OrdStatus::PartiallyFilled,
            detail: 0,
            reserved: 0,
        };
        let passes = |arrivals: &[OrderState], now| {
            let mut moved = Moved::default();
            moved.expiries.insert((session, cl_ord_id), Nanos(50));
            moved.note_order(session, order(1, 6));
            moved.note_step(symbol, MoveState::Released, Nanos(1));
            for arrival in arrivals {
                moved.note_arrival(session, *arrival);
            }
            moved.note_step(symbol, MoveState::Open, Nanos(now));
            moved.wrong.is_none()
        };
        assert!(passes(&[order(2, 6)], 49));
        assert!(passes(&[], 50));
        assert!(!passes(&[], 49));
        assert!(!passes(&[order(2, 10)], 49));
        assert!(!passes(&[order(2, 6), order(3, 6)], 49));
    }
}
