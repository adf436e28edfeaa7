//! Writes the answers that describe no change of an order: rejects, and reports of mass cancels.

use super::orders::Order;
use super::reasons::{self, OTHER};
use super::record::Asked;
use crate::codec::{Put, Version};
use gavel_types::{
    CancelReject, MassActionReport, MassActionResponse, OrdStatus, OrderId, OrderRejectReason,
    Stamp,
};

/// The answer to one request.
pub(super) struct Answer<'a> {
    pub(super) version: Version,
    pub(super) stamp: Stamp,
    pub(super) asked: &'a Asked<'a>,
    pub(super) out: &'a mut Vec<u8>,
}

/// Each method appends a body, and returns its MsgType.
impl Answer<'_> {
    /// Refuses the request. `code` is an OrdRejReason; `order` is the one that the request names.
    pub(super) fn refuse(self, code: u8, text: &[u8], order: Option<&Order>) -> &'static [u8] {
        match self.asked.kind {
            b"F" | b"G" => {
                let state = order.map(|order| (order.state.order_id, order.state.ord_status));
                let is_unknown = code == OrderRejectReason::UnknownOrder.code();
                let code = if is_unknown { 1 } else { OTHER };
                self.refuse_change(state.unwrap_or((OrderId(0), OrdStatus::Rejected)), code, text)
            }
            b"q" | b"CA" => self.mass(Err((code, text))),
            _ => self.refuse_order(code, text),
        }
    }

    /// An id for a message that the gateway made: `R` and the index of its log record.
    fn own_id(&self) -> Vec<u8> {
        format!("R{}", self.stamp.index).into_bytes()
    }

    fn refuse_order(self, code: u8, text: &[u8]) -> &'static [u8] {
        let is_status = self.asked.kind != b"D";
        let exec_id = if is_status { b"0".to_vec() } else { self.own_id() };
        let Self { version, stamp, asked, out } = self;
        out.text(37, b"NONE").text(11, asked.cl_ord_id).text(17, &exec_id);
        if version == Version::Fix42 {
            out.code(20, if is_status { b'3' } else { b'0' }).number(32, 0).number(31, 0);
        }
        out.code(150, if is_status && version != Version::Fix42 { b'I' } else { b'8' });
        out.code(39, b'8').number(103, reasons::ord_rej_reason(version, code));
        out.extend_from_slice(asked.echo);
        out.code(54, asked.side);
        if asked.qty.0 != 0 {
            out.qty(38, asked.qty, asked.scale);
        }
        out.number(151, 0).number(14, 0).number(6, 0).time(60, stamp.time).text(58, text);
        out.extend_from_slice(asked.extra);
        b"8"
    }

    pub(super) fn cancel_reject(self, reject: &CancelReject) -> &'static [u8] {
        let text = reasons::cancel_rejected(reject.reason).as_bytes();
        self.refuse_change((reject.order_id, reject.ord_status), reject.reason.code(), text)
    }

    fn refuse_change(self, order: (OrderId, OrdStatus), code: u8, text: &[u8]) -> &'static [u8] {
        let Self { version, stamp, asked, out } = self;
        match order.0 {
            OrderId(0) => out.text(37, b"NONE"),
            OrderId(id) => out.number(37, id),
        };
        out.text(11, asked.cl_ord_id).text(41, asked.orig_cl_ord_id).code(39, order.1.code());
        out.time(60, stamp.time).code(434, if asked.kind == b"F" { b'1' } else { b'2' });
        out.number(102, reasons::cxl_rej_reason(version, code)).text(58, text);
        b"9"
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
        let is_cancel = asked.kind == b"q";
        let (response_tag, reason_tag) = if is_cancel { (531, 532) } else { (1375, 1376) };
        out.text(11, asked.cl_ord_id);
        if is_cancel {
            out.text(37, &id);
        }
        if version == Version::Fixt11 {
            out.text(1369, &id);
        }
        out.extend_from_slice(asked.echo);
        match outcome {
            Ok(report) => {
                let response = if is_cancel { report.scope.code() } else { 1 };
                out.number(response_tag, response.into()).number(533, report.total_affected.into())
            }
            Err((code, text)) => {
                let reason = match OrderRejectReason::from_code(code) {
                    Some(OrderRejectReason::UnknownSymbol) => 1,
                    Some(OrderRejectReason::UnsupportedOrderCharacteristic) => 0,
                    _ => 99,
                };
                out.number(response_tag, 0).number(reason_tag, reason).text(58, text)
            }
        };
        out.time(60, stamp.time);
        if is_cancel { b"r" } else { b"BZ" }
    }
}
