//! Mass cancels and order status, naively.
//!
//! Inputs -> outputs: those of the fast book's mass.rs and status.rs.
//! Limits: a mass cancel finishes in one step; only its reports wait for outbox space.

use super::ReferenceBook;
use super::order::Order;
use super::past::{Meant, Past};
use super::reports::state;
use crate::ORDER_STATUS_REQUEST_TEMPLATE;
use alloc::vec::Vec;
use gavel_types::{
    BusinessReject, BusinessRejectReason, CancelReason, ClOrdId, ExecStatus, MassAction,
    MassActionRejectReason, MassActionReport, MassActionResponse, MassActionScope, OrdStatus,
    OrderId, OrderRejectReason, OrderState, OrderStatusQuery, Price, Qty, Report, RulesVersion,
    SeqNo, SessionSlot, SymbolId,
};

impl ReferenceBook {
    /// Cancels the orders of a session that `is_meant` picks, oldest first; returns how many.
    /// If `request` is `None`, each report carries the order's own ClOrdID as that of the request.
    pub(super) fn cancel_all(
        &mut self,
        session: SessionSlot,
        why: CancelReason,
        request: Option<ClOrdId>,
        is_meant: impl Fn(&Order) -> bool,
    ) -> u32 {
        let is_meant = |o: &Order| o.session == session && is_meant(o);
        let mut meant: Vec<Order> = self.live.iter().filter(|o| is_meant(o)).cloned().collect();
        meant.retain(|o| self.symbol_mut(o.symbol).custody.admit_cancel());
        meant.sort_by_key(|o| o.entered);
        for order in &meant {
            self.live.retain(|o| o.id != order.id);
            self.canceled(order, why, request.unwrap_or(order.cl_ord_id));
        }
        meant.len() as u32
    }

    pub(super) fn mass_action(&mut self, session: SessionSlot, asked: &MassAction) {
        let is_one_symbol = asked.scope == MassActionScope::Security;
        let mut body = MassActionReport {
            cl_ord_id: asked.cl_ord_id,
            report_id: self.mass_reports + 1,
            symbol: if is_one_symbol { asked.symbol } else { SymbolId(0) },
            account: asked.account,
            total_affected: 0,
            action: asked.action,
            scope: asked.scope,
            response: MassActionResponse::Completed,
            reject_reason: MassActionRejectReason::None,
            side: asked.side,
            reserved: [0; 7],
        };
        if is_one_symbol && !self.symbols.contains_key(&asked.symbol) {
            body.response = MassActionResponse::Rejected;
            body.reject_reason = MassActionRejectReason::UnknownSecurity;
        } else {
            let why = CancelReason::MassAction;
            body.total_affected = self.cancel_all(session, why, Some(asked.cl_ord_id), |order| {
                (!is_one_symbol || order.symbol == asked.symbol)
                    && (asked.side == 0 || order.side.code() == asked.side)
                    && (asked.account.0 == 0 || order.account == asked.account)
            });
        }
        self.mass_reports += 1;
        self.pending.push_back(Report::mass_action(self.stamp, session, &body));
    }

    pub(super) fn order_status(
        &mut self,
        session: SessionSlot,
        client_seq: SeqNo,
        asked: &OrderStatusQuery,
    ) {
        let OrderStatusQuery { order_id: id, cl_ord_id: name, symbol, side, .. } = *asked;
        let at = self.named(session, id, name);
        let found = at.map(|at| &self.live[at]);
        let order = if let Some(order) = found.filter(|o| o.symbol == symbol && o.side == side) {
            state(order, order.status(), 0)
        } else {
            let past = self.past_of(session, &Meant { id, name, symbol, side });
            match past {
                _ if self.rules < RulesVersion::TRADING_DAYS => unknown(asked),
                Past::Renamed(at) => {
                    let order = &self.live[at];
                    OrderState { cl_ord_id: name, ..state(order, order.status(), 0) }
                }
                Past::Ended(row) => row.state(if id == OrderId(0) { name } else { row.name }),
                Past::Forgotten => return self.refuse_status(session, client_seq, asked),
                Past::Never => unknown(asked),
            }
        };
        self.pending.push_back(Report::exec_status(self.stamp, session, &ExecStatus { order }));
    }

    /// Sends a BusinessReject (Other) with the tag of the id that the query used.
    fn refuse_status(&mut self, session: SessionSlot, ref_seq: SeqNo, asked: &OrderStatusQuery) {
        let body = BusinessReject {
            ref_seq,
            ref_id: asked.cl_ord_id.0,
            ref_tag: if asked.order_id == OrderId(0) { 11 } else { 37 },
            ref_template: ORDER_STATUS_REQUEST_TEMPLATE,
            reason: BusinessRejectReason::Other,
            reserved: 0,
        };
        self.pending.push_back(Report::business_reject(self.stamp, session, &body));
    }
}

/// The status of an unknown order: the query's ids, no price, and the reason UnknownOrder.
fn unknown(asked: &OrderStatusQuery) -> OrderState {
    OrderState {
        order_id: asked.order_id,
        cl_ord_id: asked.cl_ord_id,
        price: Price::NULL,
        qty: Qty(0),
        leaves_qty: Qty(0),
        cum_qty: Qty(0),
        symbol: asked.symbol,
        side: asked.side,
        ord_status: OrdStatus::Rejected,
        detail: OrderRejectReason::UnknownOrder.code(),
        reserved: 0,
    }
}
