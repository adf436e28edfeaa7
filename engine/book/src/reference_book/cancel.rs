//! Cancels and reduces, and finding the order that a request identifies.
//!
//! Source: RULES.md, "Cancel, reduce, replace".

use super::ReferenceBook;
use super::ended_orders::{Meant, Past};
use super::order::Order;
use gavel_types::{
    CancelOrder, CancelReason, CancelReject, CancelRejectReason as No, ClOrdId, Feature, OrdStatus,
    OrderId, ReduceOrder, SessionSlot, Side, SymbolId,
};

/// The fields by which a cancel, reduce or replace identifies its order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request {
    /// The request's own ClOrdID (tag 11).
    pub(super) cl_ord_id: ClOrdId,
    pub(super) orig_cl_ord_id: ClOrdId,
    pub(super) order_id: OrderId,
    pub(super) symbol: SymbolId,
    pub(super) side: Side,
    /// CxlRejResponseTo (tag 434): b'1' for a cancel, b'2' for a replace or a reduce.
    pub(super) response_to: u8,
}

impl ReferenceBook {
    pub(super) fn cancel(&mut self, session: SessionSlot, asked: &CancelOrder) {
        let request = Request {
            cl_ord_id: asked.cl_ord_id,
            orig_cl_ord_id: asked.orig_cl_ord_id,
            order_id: asked.order_id,
            symbol: asked.symbol,
            side: asked.side,
            response_to: b'1',
        };
        if let Some(at) = self.meant(session, &request) {
            let order = self.live.remove(at);
            self.canceled(&order, CancelReason::Requested, asked.cl_ord_id);
        }
    }

    pub(super) fn reduce(&mut self, session: SessionSlot, asked: &ReduceOrder) {
        let request = Request {
            cl_ord_id: asked.cl_ord_id,
            orig_cl_ord_id: asked.orig_cl_ord_id,
            order_id: asked.order_id,
            symbol: asked.symbol,
            side: asked.side,
            response_to: b'2',
        };
        let Some(at) = self.meant(session, &request) else { return };
        let lot = self.symbol(asked.symbol).terms.lot;
        let by = asked.by.0;
        if by == 0 || !by.is_multiple_of(lot) {
            let order = self.live[at].clone();
            return self.refuse_order(&request, &order, No::IncorrectQuantity);
        }
        if by >= self.live[at].open() {
            let order = self.live.remove(at);
            return self.canceled(&order, CancelReason::Requested, asked.cl_ord_id);
        }
        let is_busy = self.is_busy(asked.symbol);
        self.live[at].shrink(by);
        let order = self.live[at].clone();
        self.replaced(&order, order.cl_ord_id);
        if order.is_all_or_none() && self.symbol(order.symbol).is_continuous() && !is_busy {
            self.try_again(&[order.id]);
        }
    }

    /// The index in `live` of the request's order; refuses the request if there is none.
    pub(super) fn meant(&mut self, session: SessionSlot, request: &Request) -> Option<usize> {
        let is_new_cancel = request.response_to == b'1' && self.has(Feature::CancelByFormerId);
        let is_strict = is_new_cancel && request.order_id == CancelOrder::PRESENT_ID_ONLY;
        let takes_former = is_new_cancel && !is_strict;
        let order_id = if is_strict { OrderId(0) } else { request.order_id };
        let request = &Request { order_id, ..*request };
        let Request { order_id: id, orig_cl_ord_id: name, symbol, side, .. } = *request;
        let former = match self.past_of(session, &Meant { id, name, symbol, side }) {
            Past::Renamed(at) if takes_former => Some(at),
            _ => None,
        };
        let Some(at) = self.named(session, id, name).or(former) else {
            self.refuse_past(session, request);
            return None;
        };
        let order = self.live[at].clone();
        if order.symbol != request.symbol || order.side != request.side {
            self.refuse_order(request, &order, No::Mismatch);
            return None;
        }
        if self.is_in_uncross(&order) {
            self.refuse_order(request, &order, No::ExchangeClosed);
            return None;
        }
        Some(at)
    }

    /// Refuses a request that identifies no live order.
    fn refuse_past(&mut self, session: SessionSlot, request: &Request) {
        let Request { order_id: id, orig_cl_ord_id: name, symbol, side, .. } = *request;
        let past = self.past_in_firm(session, &Meant { id, name, symbol, side });
        let (order, reason) = match past {
            _ if !self.has(Feature::TradingDays) => ((id, OrdStatus::Rejected), No::UnknownOrder),
            Past::Renamed(at) => ((self.live[at].id, self.live[at].status()), No::UnknownOrder),
            Past::Ended(row) => ((row.id, row.end.expect("it ended")), No::TooLateToCancel),
            Past::Forgotten => ((id, OrdStatus::Rejected), No::TooLateToCancel),
            Past::Never => ((id, OrdStatus::Rejected), No::UnknownOrder),
        };
        self.refuse(session, request, order, reason);
    }

    /// The index in `live` of the session's order with OrderID `id`, or ClOrdID `name` if `id` is
    /// 0.
    pub(super) fn named(&self, session: SessionSlot, id: OrderId, name: ClOrdId) -> Option<usize> {
        self.live.iter().position(|o| {
            o.session == session && if id.0 != 0 { o.id == id } else { o.cl_ord_id == name }
        })
    }

    /// Refuses a request whose order is live.
    pub(super) fn refuse_order(&mut self, request: &Request, order: &Order, reason: No) {
        self.refuse(order.session, request, (order.id, order.status()), reason);
    }

    fn refuse(
        &mut self,
        session: SessionSlot,
        request: &Request,
        (order_id, ord_status): (OrderId, OrdStatus),
        reason: No,
    ) {
        let body = CancelReject {
            cl_ord_id: request.cl_ord_id,
            orig_cl_ord_id: request.orig_cl_ord_id,
            order_id,
            reason,
            ord_status,
            response_to: request.response_to,
            reserved: [0; 5],
        };
        self.cancel_rejected(session, &body);
    }
}
