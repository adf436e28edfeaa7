"""Which report answers which request.

A node applies a session's messages in order, and sends exactly one answer to each. Answers differ
in kind from unsolicited reports, so the next one is for the oldest request, and must carry its id.
"""

import dataclasses
from typing import TypeGuard

from gavel import messages as m
from gavel.codec import Code
from gavel.events import Request

InstrumentsRequest = m.SecurityListRequest | m.SecurityMassStatusRequest

_ASKED_FOR = (m.ExecRestatementReason.REQUESTED, m.ExecRestatementReason.REPLACED_TO_FILLED)
_CHANGES = (m.OrderCancelRequest, m.OrderCancelReplaceRequest, m.OrderReduceRequest)
_SIDES = (m.ExecutionReportNew, m.ExecutionReportReplaced, m.ExecutionReportCanceled)
_UNSOLICITED = (
    m.ExecutionReportTrade,
    m.ExecutionReportTriggered,
    m.ExecutionReportRestated,
    m.ExecutionReportTradeCancel,
    m.SecurityDefinition,
    m.InstrumentStatus,
    m.OpenOrder,
    m.BalanceReport,
    m.NotApplied,
)


def is_cancel(message: object) -> bool:
    """True for a request that can only take quantity out of the market."""
    if isinstance(message, m.KillSwitchRequest):
        return message.is_on
    return isinstance(
        message,
        m.OrderCancelRequest
        | m.OrderMassActionRequest
        | m.OrderReduceRequest
        | m.FirmCancelRequest
        | m.QuoteCancel,
    )


def is_answer(report: m.Report) -> bool:
    if isinstance(report, m.ExecutionReportCanceled):
        return report.exec_restatement_reason in _ASKED_FOR
    if isinstance(report, m.ProtectionReport):
        return report.request_id is not None
    return not isinstance(report, _UNSOLICITED)


def is_of_side(report: m.Report, request: Request | None) -> bool:
    """True for the report of one side of a mass quote, which comes before the answer."""
    return isinstance(report, _SIDES) and isinstance(request and request.message, m.MassQuote)


def skips(report: m.Report, request: Request) -> bool:
    """True for the NotApplied that stands for the answer to a withdrawn request."""
    is_skip = isinstance(report, m.NotApplied) and report.from_seq_no == request.seq
    return is_skip and request.is_withdrawn


def is_listed(report: m.Report) -> TypeGuard[m.OpenOrder | m.BalanceReport]:
    """True for an entry of a page, which is not among the events."""
    is_asked_for = isinstance(report, m.BalanceReport) and report.request_id is not None
    return is_asked_for or isinstance(report, m.OpenOrder)


def fits(report: m.Report, request: Request) -> bool:
    """True if `report` is of a kind that answers `request`, and carries that request's id."""
    asked = request.message
    match report:
        case m.ExecutionReportNew() | m.ExecutionReportRejected():
            return isinstance(asked, m.NewOrderSingle) and asked.cl_ord_id == report.cl_ord_id
        case m.ExecutionReportReplaced() | m.ExecutionReportStatus():
            return _names_order(report, asked)
        case m.ExecutionReportCanceled() | m.OrderCancelReject():
            return isinstance(asked, _CHANGES) and asked.cl_ord_id == report.cl_ord_id
        case m.OpenOrdersEnd(request_id=name):
            return isinstance(asked, m.OpenOrdersRequest) and asked.request_id == name
        case m.BalancesEnd(request_id=name):
            return isinstance(asked, m.BalanceRequest) and asked.request_id == name
        case m.TransferReport() if isinstance(asked, m.TransferRequest):
            return (asked.transfer_id, asked.number) == (report.transfer_id, report.number)
        case m.OrderMassActionReport(cl_ord_id=name):
            return _mass_action_id(asked) == name
        case m.MassQuoteAck(quote_id=name):
            return isinstance(asked, m.MassQuote) and asked.quote_id == name
        case m.ProtectionReport():
            return isinstance(asked, m.ProtectionRequest) and asked.request_id == report.request_id
        case m.MarketDataSnapshotFullRefresh(md_req_id=name):
            return isinstance(asked, m.MarketDataRequest) and asked.md_req_id == name
        case m.SecurityListEnd(security_req_id=name):
            return isinstance(asked, InstrumentsRequest) and asked.security_req_id == name
        case m.LimitsReport(request_id=name):
            return isinstance(asked, m.LimitsRequest) and asked.request_id == name
        case m.NotApplied():
            return skips(report, request)
        case m.SteeringReport(request_id=name):
            # Every administrative request has its id as its first field.
            return bool(getattr(asked, dataclasses.fields(asked)[0].name) == name)
        case m.MemoReport(memo_data=memo):
            return isinstance(asked, m.Memo) and memo == asked.memo_data.ljust(len(memo), b"\0")
        case m.BusinessMessageReject(ref_seq_num=seq):
            return seq == request.seq
    return False


def _mass_action_id(asked: object) -> int | None:
    match asked:
        case m.OrderMassActionRequest() | m.QuoteCancel():
            return asked.cl_ord_id
        case m.FirmCancelRequest() | m.KillSwitchRequest():
            return asked.request_id
    return None


def _names_order(
    report: m.ExecutionReportReplaced | m.ExecutionReportStatus, asked: object
) -> bool:
    match report, asked:
        case m.ExecutionReportReplaced(), m.OrderCancelReplaceRequest(cl_ord_id=name):
            return name == report.cl_ord_id
        case m.ExecutionReportReplaced(), m.OrderReduceRequest(order_id=id_, orig_cl_ord_id=name):
            return id_ == report.order_id if id_ else name == report.cl_ord_id
        case m.ExecutionReportStatus(), m.OrderStatusRequest(order_id=id_, cl_ord_id=name):
            return id_ == report.order_id if id_ else name == report.cl_ord_id
    return False


def refusal(answer: m.Report) -> Code | None:
    """The code by which an answer rejects its request; None if the request was done."""
    match answer:
        case m.ExecutionReportRejected():
            return answer.ord_rej_reason
        case m.NotApplied():
            return m.OrdRejReason.TOO_LATE_TO_ENTER
        case m.OrderCancelReject():
            return answer.cxl_rej_reason
        case m.BusinessMessageReject():
            return answer.business_reject_reason
        case m.ExecutionReportStatus(ord_status=m.OrdStatus.REJECTED):
            return answer.ord_rej_reason
        case m.OrderMassActionReport(mass_action_response=m.MassActionResponse.REJECTED):
            reason = answer.mass_action_reject_reason
            # Without a reason, the one order that the request has named is not live.
            is_missed = reason is m.MassActionRejectReason.NONE
            return m.CxlRejReason.UNKNOWN_ORDER if is_missed else reason
        case m.SteeringReport(steering_result=result) | m.ProtectionReport(steering_result=result):
            return None if result is m.SteeringResult.DONE else result
        case m.TransferReport() if answer.result is not m.TransferResult.DONE:
            return answer.result
    return None
