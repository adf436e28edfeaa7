//! Encodes the reports that end with ReceiveTime.

use super::order_block;
use crate::frame::{RECEIVE_TIME_VERSION, put_as};
use crate::numbers::{Numbered, exec_type_of_end};
use crate::template::{self as wire, Common};
use gavel_types::{
    BusinessReject, CancelReason, CancelReject, ExecCanceled, ExecNew, ExecRejected, ExecReplaced,
    ExecType, Nanos,
};

#[inline(always)]
pub(super) fn new(common: Common, body: &ExecNew, received: Nanos, out: &mut [u8]) -> usize {
    let order = order_block(&body.order, body.exec_id, ExecType::New);
    let answer = wire::NewBlock { common, order };
    let block = wire::ExecutionReportNew { answer, receive_time: received.0.into() };
    put_as(RECEIVE_TIME_VERSION, &block, out)
}

#[inline(always)]
pub(super) fn replaced(
    common: Common,
    body: &ExecReplaced,
    received: Nanos,
    out: &mut [u8],
) -> usize {
    let order = order_block(&body.order, body.exec_id, ExecType::Replaced);
    let orig_cl_ord_id = body.orig_cl_ord_id.0.into();
    let answer = wire::ReplacedBlock { common, order, orig_cl_ord_id };
    let block = wire::ExecutionReportReplaced { answer, receive_time: received.0.into() };
    put_as(RECEIVE_TIME_VERSION, &block, out)
}

/// Encodes a Canceled report. As in FIX, ClOrdID is the request's and OrigClOrdID the order's.
#[inline(always)]
pub(super) fn canceled(
    common: Common,
    body: &ExecCanceled,
    received: Nanos,
    out: &mut [u8],
) -> usize {
    let reason = CancelReason::from_code(body.order.detail).expect("an order ends for a reason");
    let mut order = order_block(&body.order, body.exec_id, ExecType::Canceled);
    order.cl_ord_id = body.request_cl_ord_id.0.into();
    order.exec_type = exec_type_of_end(reason);
    let answer = wire::CanceledBlock {
        common,
        order,
        orig_cl_ord_id: body.order.cl_ord_id.0.into(),
        exec_restatement_reason: match body.order.reserved {
            0 => reason.number(),
            ExecCanceled::SPLIT => crate::numbers::CORPORATE_ACTION,
            ExecCanceled::PROTECTION => crate::numbers::PROTECTION,
            _ => crate::numbers::INSUFFICIENT_FUNDS,
        },
    };
    let block = wire::ExecutionReportCanceled { answer, receive_time: received.0.into() };
    put_as(RECEIVE_TIME_VERSION, &block, out)
}

pub(super) fn rejected(
    common: Common,
    body: &ExecRejected,
    received: Nanos,
    out: &mut [u8],
) -> usize {
    let order = order_block(&body.order, body.exec_id, ExecType::Rejected);
    let answer = wire::RejectedBlock { common, order, ord_rej_reason: body.order.detail };
    let block = wire::ExecutionReportRejected { answer, receive_time: received.0.into() };
    put_as(RECEIVE_TIME_VERSION, &block, out)
}

pub(super) fn cancel_reject(
    common: Common,
    body: &CancelReject,
    received: Nanos,
    out: &mut [u8],
) -> usize {
    let answer = wire::CancelRejectBlock {
        common,
        cl_ord_id: body.cl_ord_id.0.into(),
        orig_cl_ord_id: body.orig_cl_ord_id.0.into(),
        order_id: body.order_id.0.into(),
        cxl_rej_reason: body.reason.number(),
        ord_status: body.ord_status.code(),
        cxl_rej_response_to: body.response_to,
    };
    let block = wire::OrderCancelReject { answer, receive_time: received.0.into() };
    put_as(RECEIVE_TIME_VERSION, &block, out)
}

pub(super) fn business_reject(
    common: Common,
    body: &BusinessReject,
    received: Nanos,
    out: &mut [u8],
) -> usize {
    let answer = wire::BusinessRejectBlock {
        common,
        ref_seq_num: body.ref_seq.0.into(),
        business_reject_ref_id: body.ref_id.into(),
        ref_tag_id: body.ref_tag.into(),
        ref_msg_type: body.ref_template.into(),
        business_reject_reason: body.reason.code(),
    };
    let block = wire::BusinessMessageReject { answer, receive_time: received.0.into() };
    put_as(RECEIVE_TIME_VERSION, &block, out)
}
