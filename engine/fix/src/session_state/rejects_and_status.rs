//! Writes the answers that describe no change of an order: rejects, and reports of mass cancels.

use super::live_orders::{ORDER_ID_MIN, Order};
use super::log_records::Asked;
use super::reason_codes::{self, OTHER};
use crate::codec::{Put, Version, msg_type, tag};
use gavel_types::{
    CancelReject, CancelRejectReason, MassActionReport, MassActionResponse, OrdStatus, OrderId,
    OrderRejectReason, OrderState, Price, Qty, Stamp,
};

const FORGOTTEN_NAME: &[u8] = b"The order is live: name it by its OrderID or its present ClOrdID";
const UNKNOWN_NAME: &[u8] = b"That ClOrdID is unknown or forgotten. The order may be live: name \
    it by its OrderID";

/// The answer to one request.
pub(super) struct Answer<'a> {
    pub(super) version: Version,
    pub(super) stamp: Stamp,
    pub(super) asked: &'a Asked<'a>,
    pub(super) out: &'a mut Vec<u8>,
}

/// Each method appends the body of a message to `out`, and returns its MsgType.
impl Answer<'_> {
    /// Refuses the request. `code` is an OrdRejReason; `order` is the one that the request names.
    pub(super) fn refuse(self, code: u8, text: &[u8], order: Option<&Order>) -> &'static [u8] {
        match self.asked.kind {
            msg_type::ORDER_CANCEL_REQUEST | msg_type::ORDER_CANCEL_REPLACE_REQUEST => {
                let state = order.map(|order| (order.state.order_id, order.state.ord_status));
                let code = match OrderRejectReason::from_code(code) {
                    Some(OrderRejectReason::UnknownOrder) => {
                        CancelRejectReason::UnknownOrder.code()
                    }
                    Some(OrderRejectReason::DuplicateOrder) => {
                        CancelRejectReason::DuplicateClOrdId.code()
                    }
                    _ => OTHER,
                };
                self.refuse_change(state.unwrap_or((OrderId(0), OrdStatus::Rejected)), code, text)
            }
            msg_type::ORDER_MASS_CANCEL_REQUEST | msg_type::ORDER_MASS_ACTION_REQUEST => {
                self.mass(Err((code, text)))
            }
            _ => self.refuse_order(code, text, order),
        }
    }

    /// An id for a message that the gateway made: `R`, and the index and time of its log record. A
    /// restore uses a record's index again, but not its time.
    fn own_id(&self) -> Vec<u8> {
        format!("R{}-{}", self.stamp.index, self.stamp.time.0).into_bytes()
    }

    /// `live` is the live order with the request's ClOrdID. The reject then shows its state.
    fn refuse_order(self, code: u8, text: &[u8], live: Option<&Order>) -> &'static [u8] {
        let is_status = self.asked.kind != msg_type::NEW_ORDER_SINGLE;
        let exec_id = if is_status { b"0".to_vec() } else { self.own_id() };
        let Self { version, stamp, asked, out } = self;
        let (echo, side, qty, scale) = live
            .map_or((asked.echo, asked.side, asked.qty, asked.scale), |it| {
                (&it.echo, it.side(), it.state.qty, it.scale)
            });
        let state = live.map(|order| order.state);
        put_order_id(state.map_or(OrderId(0), |it| it.order_id), out)
            .text(tag::CL_ORD_ID, asked.cl_ord_id)
            .text(tag::EXEC_ID, &exec_id);
        if version == Version::Fix42 {
            out.code(tag::EXEC_TRANS_TYPE, if is_status { b'3' } else { b'0' })
                .number(tag::LAST_QTY, 0)
                .number(tag::LAST_PX, 0);
        }
        out.code(tag::EXEC_TYPE, if is_status && version != Version::Fix42 { b'I' } else { b'8' });
        out.code(tag::ORD_STATUS, state.map_or(OrdStatus::Rejected, |it| it.ord_status).code())
            .number(tag::ORD_REJ_REASON, reason_codes::ord_rej_reason(version, code));
        out.extend_from_slice(echo);
        out.code(tag::SIDE, side);
        if qty.0 != 0 {
            out.qty(tag::ORDER_QTY, qty, scale);
        }
        out.qty(tag::LEAVES_QTY, state.map_or(Qty(0), |it| it.leaves_qty), scale)
            .qty(tag::CUM_QTY, state.map_or(Qty(0), |it| it.cum_qty), scale)
            .price(tag::AVG_PX, live.map_or(Price(0), Order::avg_px))
            .time(tag::TRANSACT_TIME, stamp.time)
            .text(tag::TEXT, text);
        out.extend_from_slice(asked.extra);
        msg_type::EXECUTION_REPORT
    }

    /// Confirms the cancel of another session's order. That session gets the order's own report.
    pub(super) fn canceled_for_firm(self, order: &OrderState) -> &'static [u8] {
        let exec_id = self.own_id();
        let Self { version, stamp, asked, out } = self;
        put_order_id(asked.particulars.order_id, out)
            .text(tag::CL_ORD_ID, asked.cl_ord_id)
            .text(tag::ORIG_CL_ORD_ID, asked.orig_cl_ord_id)
            .text(tag::EXEC_ID, &exec_id);
        if version == Version::Fix42 {
            out.code(tag::EXEC_TRANS_TYPE, b'0').number(tag::LAST_QTY, 0).number(tag::LAST_PX, 0);
        }
        out.code(tag::EXEC_TYPE, b'4').code(tag::ORD_STATUS, b'4').extend_from_slice(asked.echo);
        out.code(tag::SIDE, asked.side);
        // Before version 6 of the rules, the node tells no session the status of another's order.
        let is_known = order.ord_status == OrdStatus::Canceled;
        if is_known {
            out.qty(tag::ORDER_QTY, order.qty, asked.scale);
        }
        let text = match order.cum_qty {
            _ if !is_known => "CumQty and AvgPx lack earlier fills",
            Qty(0) => "",
            _ => "AvgPx lacks earlier fills",
        };
        out.number(tag::LEAVES_QTY, 0)
            .qty(tag::CUM_QTY, order.cum_qty, asked.scale)
            .number(tag::AVG_PX, 0)
            .time(tag::TRANSACT_TIME, stamp.time)
            .words(tag::TEXT, text);
        msg_type::EXECUTION_REPORT
    }

    pub(super) fn cancel_reject(
        self,
        reject: &CancelReject,
        order: Option<&Order>,
    ) -> &'static [u8] {
        let is_funded = self.asked.particulars.is_funded.0 == Some(true);
        let text = reason_codes::cancel_rejected(reject.reason, is_funded).as_bytes();
        let known = order.filter(|_| reject.ord_status == OrdStatus::Rejected).map(|it| it.state);
        let state =
            known.map_or((reject.order_id, reject.ord_status), |it| (it.order_id, it.ord_status));
        let text = match state.1 {
            _ if reject.reason != CancelRejectReason::TooLateToCancel => text,
            OrdStatus::New | OrdStatus::PartiallyFilled if known.is_some() => FORGOTTEN_NAME,
            OrdStatus::Rejected if self.asked.particulars.order_id.0 < ORDER_ID_MIN => UNKNOWN_NAME,
            _ => text,
        };
        self.refuse_change(state, reject.reason.code(), text)
    }

    fn refuse_change(self, order: (OrderId, OrdStatus), code: u8, text: &[u8]) -> &'static [u8] {
        let Self { version, stamp, asked, out } = self;
        put_order_id(order.0, out)
            .text(tag::CL_ORD_ID, asked.cl_ord_id)
            .text(tag::ORIG_CL_ORD_ID, asked.orig_cl_ord_id)
            .code(tag::ORD_STATUS, order.1.code());
        out.time(tag::TRANSACT_TIME, stamp.time).code(
            tag::CXL_REJ_RESPONSE_TO,
            if asked.kind == msg_type::ORDER_CANCEL_REQUEST { b'1' } else { b'2' },
        );
        out.number(tag::CXL_REJ_REASON, reason_codes::cxl_rej_reason(version, code))
            .text(tag::TEXT, text);
        msg_type::ORDER_CANCEL_REJECT
    }

    pub(super) fn mass_action(self, report: &MassActionReport) -> &'static [u8] {
        self.mass(match report.response {
            MassActionResponse::Completed => Ok(report),
            MassActionResponse::Rejected => {
                Err((OrderRejectReason::UnknownSymbol.code(), b"Unknown symbol"))
            }
        })
    }

    fn mass(self, outcome: Result<&MassActionReport, (u8, &[u8])>) -> &'static [u8] {
        let id = outcome.map_or_else(|_| self.own_id(), |it| it.report_id.to_string().into_bytes());
        let Self { version, stamp, asked, out } = self;
        let is_cancel = asked.kind == msg_type::ORDER_MASS_CANCEL_REQUEST;
        let (response_tag, reason_tag) = if is_cancel {
            (tag::MASS_CANCEL_RESPONSE, tag::MASS_CANCEL_REJECT_REASON)
        } else {
            (tag::MASS_ACTION_RESPONSE, tag::MASS_ACTION_REJECT_REASON)
        };
        out.text(tag::CL_ORD_ID, asked.cl_ord_id);
        if is_cancel {
            out.text(tag::ORDER_ID, &id);
        }
        if version == Version::Fixt11 {
            out.text(tag::MASS_ACTION_REPORT_ID, &id);
        }
        out.extend_from_slice(asked.echo);
        match outcome {
            Ok(report) => {
                let response = if is_cancel { report.scope.code() } else { 1 };
                out.number(response_tag, response.into())
                    .number(tag::TOTAL_AFFECTED_ORDERS, report.total_affected.into())
            }
            Err((code, text)) => {
                let reason = match OrderRejectReason::from_code(code) {
                    Some(OrderRejectReason::UnknownSymbol) => 1,
                    Some(OrderRejectReason::UnsupportedOrderCharacteristic) => 0,
                    _ => 99,
                };
                out.number(response_tag, 0).number(reason_tag, reason).text(tag::TEXT, text)
            }
        };
        out.time(tag::TRANSACT_TIME, stamp.time);
        if is_cancel {
            msg_type::ORDER_MASS_CANCEL_REPORT
        } else {
            msg_type::ORDER_MASS_ACTION_REPORT
        }
    }
}

/// Appends OrderID (37), which FIX requires even where there is no order.
pub(super) fn put_order_id(id: OrderId, out: &mut Vec<u8>) -> &mut Vec<u8> {
    match id {
        OrderId(0) => out.text(tag::ORDER_ID, b"NONE"),
        OrderId(id) => out.number(tag::ORDER_ID, id),
    }
}
