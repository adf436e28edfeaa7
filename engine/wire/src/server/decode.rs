//! Decodes server frames into messages.

use super::receive_time::view_answer;
use super::{
    Entries, Envelope, EstablishmentAck, EstablishmentReject, Levels, MarketDataSnapshot, Primary,
    Sequenced, SequencedBody, ServerMessage, TERM_RUNS_MAX, TermRuns,
};
use crate::client::{DecodeFault, template_of};
use crate::frame::Frame;
use crate::numbers::{Numbered, PARTIAL_DECLINE, exec_type_of_end, status_reason};
use crate::template::{
    self as wire, Common, GroupSize, MdEntry, OrderBlock, Template, TermRunEntry, WirePrimary,
};
use core::net::{Ipv6Addr, SocketAddr};
use gavel_types::limits::MD_DEPTH_MAX;
use gavel_types::{
    Account, AckRule, BusinessReject, BusinessRejectReason, CancelReason, CancelReject,
    CancelRejectReason, ClOrdId, CommandKind, EstablishmentRejectCode, ExecCanceled, ExecId,
    ExecNew, ExecRejected, ExecReplaced, ExecRestated, ExecStatus, ExecTrade, ExecTriggered,
    ExecType, FlowType, Index, IntakeReason, IntakeState, MassActionRejectReason, MassActionReport,
    MassActionResponse, MassActionScope, MassActionType, MdReqId, Nanos, NegotiationRejectCode,
    NotAppliedRange, OrdStatus, OrderId, OrderRejectReason, OrderState, Price, Qty, ReportNo,
    RetransmitRejectCode, SeqNo, SessionUuid, Side, Stamp, SteeringReport, SteeringResult,
    SymbolId, Term, TerminationCode, TrdMatchId,
};
use zerocopy::FromBytes;

/// Decodes a server's frame. A notice decodes to its stand-in; see [`super::decode_notice`].
///
/// # Errors
/// [`DecodeFault`] for an invalid frame: close the connection.
pub fn decode<'a>(frame: &Frame<'a>) -> Result<ServerMessage<'a>, DecodeFault> {
    match frame.template {
        wire::NegotiationResponse::ID | wire::NegotiationReject::ID => negotiation_answer(frame),
        wire::EstablishmentAck::ID => establishment_ack(frame),
        wire::EstablishmentReject::ID => establishment_reject(frame),
        wire::TradeCaptureReport::ID => {
            super::firm_queries::decode_fill(frame).map(ServerMessage::PastFill)
        }
        wire::TradeCaptureReportEnd::ID => {
            super::firm_queries::decode_fills_end(frame).map(ServerMessage::FillsEnd)
        }
        wire::Challenge::ID => {
            let block: &wire::Challenge = view(frame)?;
            Ok(ServerMessage::Challenge { nonce: block.nonce })
        }
        wire::FinishedReceiving::ID => {
            let block: &wire::FinishedReceiving = view(frame)?;
            Ok(ServerMessage::FinishedReceiving {
                uuid: SessionUuid(block.session_id),
                next: ReportNo(block.next_seq_no.get()),
            })
        }
        wire::Sequence::ID => {
            let block: &wire::Sequence = view(frame)?;
            Ok(ServerMessage::Sequence { next: ReportNo(block.next_seq_no.get()) })
        }
        wire::UnsequencedHeartbeat::ID => {
            let _: &wire::UnsequencedHeartbeat = view(frame)?;
            Ok(ServerMessage::UnsequencedHeartbeat)
        }
        wire::Retransmission::ID => {
            let block: &wire::Retransmission = view(frame)?;
            Ok(ServerMessage::Retransmission {
                uuid: SessionUuid(block.session_id),
                timestamp: Nanos(block.request_timestamp.get()),
                next: ReportNo(block.next_seq_no.get()),
                count: block.count.get(),
            })
        }
        wire::RetransmitReject::ID => {
            let block: &wire::RetransmitReject = view(frame)?;
            Ok(ServerMessage::RetransmitReject {
                uuid: SessionUuid(block.session_id),
                timestamp: Nanos(block.request_timestamp.get()),
                oldest: ReportNo(block.oldest_seq_no.get()),
                code: known(RetransmitRejectCode::from_code(block.code), frame, "Code")?,
            })
        }
        wire::Terminate::ID => {
            let block: &wire::Terminate = view(frame)?;
            Ok(ServerMessage::Terminate {
                uuid: SessionUuid(block.session_id),
                code: known(TerminationCode::from_code(block.code), frame, "Code")?,
            })
        }
        wire::IntakeStatus::ID => {
            let block: &wire::IntakeStatus = view(frame)?;
            Ok(ServerMessage::IntakeStatus {
                state: known(IntakeState::from_code(block.status), frame, "Status")?,
                reason: known(IntakeReason::from_code(block.reason), frame, "Reason")?,
            })
        }
        wire::Redirect::ID => {
            let block: &wire::Redirect = view(frame)?;
            let uuid = SessionUuid(block.session_id);
            Ok(ServerMessage::Redirect { uuid, primary: primary(frame, &block.primary)? })
        }
        wire::NewLeaderEvent::ID => new_leader(frame),
        _ => sequenced(frame),
    }
}

pub(super) fn view<'a, T: Template>(frame: &Frame<'a>) -> Result<&'a T, DecodeFault> {
    frame.view().map_err(|_| DecodeFault::Size { template: frame.template })
}

pub(super) fn known<T>(
    value: Option<T>,
    frame: &Frame<'_>,
    field: &'static str,
) -> Result<T, DecodeFault> {
    value.ok_or(DecodeFault::Value { template: frame.template, field })
}

fn negotiation_answer<'a>(frame: &Frame<'a>) -> Result<ServerMessage<'a>, DecodeFault> {
    if frame.template == wire::NegotiationResponse::ID {
        let block: &wire::NegotiationResponse = view(frame)?;
        let recoverable =
            FlowType::from_number(block.server_flow).filter(|flow| *flow == FlowType::Recoverable);
        known(recoverable, frame, "ServerFlow")?;
        let timestamp = Nanos(block.request_timestamp.get());
        return Ok(ServerMessage::NegotiationResponse {
            uuid: SessionUuid(block.session_id),
            timestamp,
        });
    }
    let block: &wire::NegotiationReject = view(frame)?;
    Ok(ServerMessage::NegotiationReject {
        uuid: SessionUuid(block.session_id),
        timestamp: Nanos(block.request_timestamp.get()),
        code: known(NegotiationRejectCode::from_number(block.code), frame, "Code")?,
    })
}

/// Takes a group with entries of type `E` from the front of `bytes`.
pub(crate) fn group<'a, E: wire::Block>(
    frame: &Frame<'a>,
    bytes: &mut &'a [u8],
    entries_max: usize,
) -> Result<Entries<'a>, DecodeFault> {
    let fault = DecodeFault::Size { template: frame.template };
    let (size, rest) = GroupSize::ref_from_prefix(bytes).map_err(|_| fault)?;
    let entry_bytes = usize::from(size.block_length.get());
    let entries = usize::from(size.num_in_group.get());
    let exact = entry_bytes == size_of::<E>();
    let longer = entry_bytes > size_of::<E>() && frame.is_newer();
    if !(exact || longer) || entries > entries_max {
        return Err(fault);
    }
    let (taken, rest) = rest.split_at_checked(entries * entry_bytes).ok_or(fault)?;
    *bytes = rest;
    Ok(Entries { bytes: taken, entry_bytes })
}

pub(crate) fn nothing_left(frame: &Frame<'_>, bytes: &[u8]) -> Result<(), DecodeFault> {
    if bytes.is_empty() || frame.is_newer() {
        Ok(())
    } else {
        Err(DecodeFault::Size { template: frame.template })
    }
}

pub(super) fn view_with_groups<'a, T: Template>(frame: &Frame<'a>) -> Result<&'a T, DecodeFault> {
    frame.view_with_groups().map_err(|_| DecodeFault::Size { template: frame.template })
}

fn establishment_ack<'a>(frame: &Frame<'a>) -> Result<ServerMessage<'a>, DecodeFault> {
    let block: &wire::EstablishmentAck = view_with_groups(frame)?;
    let mut bytes = frame.groups;
    let runs = TermRuns(group::<TermRunEntry>(frame, &mut bytes, TERM_RUNS_MAX)?);
    nothing_left(frame, bytes)?;
    Ok(ServerMessage::EstablishmentAck(EstablishmentAck {
        uuid: SessionUuid(block.session_id),
        timestamp: Nanos(block.request_timestamp.get()),
        keepalive_ms: block.keepalive_interval.get(),
        next_number: ReportNo(block.next_seq_no.get()),
        expected_seq: SeqNo(block.next_expected_seq_no.get()),
        runs,
    }))
}

fn establishment_reject<'a>(frame: &Frame<'a>) -> Result<ServerMessage<'a>, DecodeFault> {
    let block: &wire::EstablishmentReject = view_with_groups(frame)?;
    let mut bytes = frame.groups;
    let runs = TermRuns(group::<TermRunEntry>(frame, &mut bytes, TERM_RUNS_MAX)?);
    nothing_left(frame, bytes)?;
    Ok(ServerMessage::EstablishmentReject(EstablishmentReject {
        uuid: SessionUuid(block.session_id),
        timestamp: Nanos(block.request_timestamp.get()),
        code: known(EstablishmentRejectCode::from_code(block.code), frame, "Code")?,
        next_number: ReportNo(block.next_seq_no.get()),
        expected_seq: SeqNo(block.next_expected_seq_no.get()),
        log_index: Index(block.log_index.get()),
        runs,
    }))
}

fn new_leader<'a>(frame: &Frame<'a>) -> Result<ServerMessage<'a>, DecodeFault> {
    let block: &wire::NewLeaderEvent = view_with_groups(frame)?;
    let mut bytes = frame.groups;
    let runs = TermRuns(group::<TermRunEntry>(frame, &mut bytes, TERM_RUNS_MAX)?);
    nothing_left(frame, bytes)?;
    let uuid = SessionUuid(block.session_id);
    Ok(ServerMessage::NewLeader { uuid, primary: primary(frame, &block.primary)?, runs })
}

fn primary(frame: &Frame<'_>, block: &WirePrimary) -> Result<Primary, DecodeFault> {
    let ip = Ipv6Addr::from(block.primary_address).to_canonical();
    known((!ip.is_unspecified()).then_some(()), frame, "PrimaryAddress")?;
    let port = Some(block.primary_port.get()).filter(|port| *port > 0);
    Ok(Primary {
        address: SocketAddr::new(ip, known(port, frame, "PrimaryPort")?),
        term: Term(block.primary_term.get()),
        generation: block.generation.get(),
    })
}

fn sequenced<'a>(frame: &Frame<'a>) -> Result<ServerMessage<'a>, DecodeFault> {
    let (common, body) = match frame.template {
        wire::NotApplied::ID => {
            let block: &wire::NotApplied = view(frame)?;
            let from = SeqNo(block.from_seq_no.get());
            let range = NotAppliedRange { from, count: block.count.get() };
            (&block.common, SequencedBody::NotApplied(range))
        }
        wire::ExecutionReportNew::ID => {
            let block: &wire::NewBlock = view_answer(frame)?;
            let (order, exec_id) = order_state(frame, &block.order, ExecType::New, 0)?;
            (&block.common, SequencedBody::New(ExecNew { order, exec_id }))
        }
        wire::ExecutionReportTrade::ID => trade(frame, view(frame)?)?,
        wire::ExecutionReportFundedTrade::ID => {
            trade(frame, &view::<wire::ExecutionReportFundedTrade>(frame)?.trade)?
        }
        wire::ExecutionReportCanceled::ID => canceled(frame)?,
        wire::ExecutionReportReplaced::ID => {
            let block: &wire::ReplacedBlock = view_answer(frame)?;
            let (order, exec_id) = order_state(frame, &block.order, ExecType::Replaced, 0)?;
            let orig_cl_ord_id = ClOrdId(block.orig_cl_ord_id.get());
            let body = ExecReplaced { order, exec_id, orig_cl_ord_id };
            (&block.common, SequencedBody::Replaced(body))
        }
        wire::ExecutionReportRejected::ID => {
            let block: &wire::RejectedBlock = view_answer(frame)?;
            let reason = block.ord_rej_reason;
            known(OrderRejectReason::from_code(reason), frame, "OrdRejReason")?;
            let (order, exec_id) = order_state(frame, &block.order, ExecType::Rejected, reason)?;
            (&block.common, SequencedBody::Rejected(ExecRejected { order, exec_id }))
        }
        wire::OrderCancelReject::ID => cancel_reject(frame)?,
        wire::BusinessMessageReject::ID => business_reject(frame)?,
        wire::OrderMassActionReport::ID => mass_action(frame)?,
        wire::ExecutionReportStatus::ID => status(frame)?,
        wire::MarketDataSnapshotFullRefresh::ID => market_data(frame)?,
        wire::ExecutionReportTriggered::ID => {
            let block: &wire::ExecutionReportTriggered = view(frame)?;
            let (order, exec_id) = order_state(frame, &block.order, ExecType::Triggered, 0)?;
            (&block.common, SequencedBody::Triggered(ExecTriggered { order, exec_id }))
        }
        wire::ExecutionReportRestated::ID => {
            let block: wire::ExecutionReportRestated =
                frame.view_grown().map_err(|_| DecodeFault::Size { template: frame.template })?;
            let is_known = (block.exec_restatement_reason == PARTIAL_DECLINE).then_some(());
            known(is_known, frame, "ExecRestatementReason")?;
            let (order, exec_id) = order_state(frame, &block.order, ExecType::Restated, 0)?;
            let body = SequencedBody::Restated(ExecRestated { order, exec_id });
            return with_head(frame, &block.common, body);
        }
        wire::SteeringReport::ID => steering(frame)?,
        template => {
            super::decode_notice(frame)?;
            let (common, _) = Common::ref_from_prefix(frame.block).expect("a notice begins so");
            (common, SequencedBody::BusinessReject(super::notice::stand_in(template)))
        }
    };
    with_head(frame, common, body)
}

#[inline(always)]
fn with_head<'a>(
    frame: &Frame<'a>,
    common: &Common,
    body: SequencedBody<'a>,
) -> Result<ServerMessage<'a>, DecodeFault> {
    let poss_resend = match common.poss_resend {
        0 => false,
        1 => true,
        _ => return known(None, frame, "PossResend"),
    };
    Ok(ServerMessage::Sequenced(Sequenced {
        number: ReportNo(common.msg_seq_num.get()),
        stamp: Stamp {
            index: Index(common.log_index.get()),
            term: Term(common.log_term.get()),
            time: Nanos(common.transact_time.get()),
        },
        envelope: Envelope {
            sender_term: Term(common.sender_term.get()),
            commit: Index(common.commit_index.get()),
            rule: match common.ack_rule {
                super::MEMORY_CODE => AckRule::Local,
                code => known(AckRule::from_code(code), frame, "AckRule")?,
            },
        },
        poss_resend,
        body,
    }))
}

#[inline(always)]
fn order_state(
    frame: &Frame<'_>,
    block: &OrderBlock,
    exec_type: ExecType,
    detail: u8,
) -> Result<(OrderState, ExecId), DecodeFault> {
    order_of(frame, block, exec_type.code(), detail)
}

#[inline(always)]
fn order_of(
    frame: &Frame<'_>,
    block: &OrderBlock,
    exec_type: u8,
    detail: u8,
) -> Result<(OrderState, ExecId), DecodeFault> {
    let as_template_says = (block.exec_type == exec_type).then_some(());
    known(as_template_says, frame, "ExecType")?;
    let order = OrderState {
        order_id: OrderId(block.order_id.get()),
        cl_ord_id: ClOrdId(block.cl_ord_id.get()),
        price: Price(block.price.get()),
        qty: Qty(block.order_qty.get()),
        leaves_qty: Qty(block.leaves_qty.get()),
        cum_qty: Qty(block.cum_qty.get()),
        symbol: SymbolId(block.security_id.get()),
        side: known(Side::from_code(block.side), frame, "Side")?,
        ord_status: known(OrdStatus::from_code(block.ord_status), frame, "OrdStatus")?,
        detail,
        reserved: 0,
    };
    Ok((order, ExecId(block.exec_id.get())))
}

type Parsed<'a> = (&'a Common, SequencedBody<'a>);

#[inline(always)]
fn trade<'a>(
    frame: &Frame<'a>,
    block: &'a wire::ExecutionReportTrade,
) -> Result<Parsed<'a>, DecodeFault> {
    let is_auction = block.aggressor_indicator == super::AUCTION_FILL;
    let aggressor = if is_auction { b'N' } else { block.aggressor_indicator };
    known(matches!(aggressor, b'Y' | b'N').then_some(()), frame, "AggressorIndicator")?;
    let (order, exec_id) = order_state(frame, &block.order, ExecType::Trade, aggressor)?;
    let body = ExecTrade {
        order,
        exec_id,
        last_px: Price(block.last_px.get()),
        last_qty: Qty(block.last_qty.get()),
        trd_match_id: TrdMatchId(block.trd_match_id.get()),
    };
    Ok((&block.common, SequencedBody::Trade(body.with_auction(is_auction))))
}

#[inline(always)]
fn canceled<'a>(frame: &Frame<'a>) -> Result<Parsed<'a>, DecodeFault> {
    let block: &wire::CanceledBlock = view_answer(frame)?;
    let is_newest = frame.version >= crate::frame::RECEIVE_TIME_VERSION;
    let (reason, mark) = match block.exec_restatement_reason {
        crate::numbers::INSUFFICIENT_FUNDS if is_newest => {
            (Some(CancelReason::PriceBand), ExecCanceled::LACK_OF_FUNDS)
        }
        crate::numbers::CORPORATE_ACTION if is_newest => {
            (Some(CancelReason::Killed), ExecCanceled::SPLIT)
        }
        crate::numbers::PROTECTION if is_newest => {
            (Some(CancelReason::Killed), ExecCanceled::PROTECTION)
        }
        number if frame.is_early() => (CancelReason::from_code(number), 0),
        number => (CancelReason::from_number(number), 0),
    };
    let reason = known(reason, frame, "ExecRestatementReason")?;
    let exec_type =
        if frame.is_early() { ExecType::Canceled.code() } else { exec_type_of_end(reason) };
    let (mut order, exec_id) = order_of(frame, &block.order, exec_type, reason.code())?;
    let request_cl_ord_id = order.cl_ord_id;
    order.cl_ord_id = ClOrdId(block.orig_cl_ord_id.get());
    order.reserved = mark;
    Ok((&block.common, SequencedBody::Canceled(ExecCanceled { order, exec_id, request_cl_ord_id })))
}

fn cancel_reject<'a>(frame: &Frame<'a>) -> Result<Parsed<'a>, DecodeFault> {
    let block: &wire::CancelRejectBlock = view_answer(frame)?;
    let response_to = block.cxl_rej_response_to;
    known(matches!(response_to, b'1' | b'2').then_some(()), frame, "CxlRejResponseTo")?;
    let reason = match block.cxl_rej_reason {
        number if frame.is_early() => CancelRejectReason::from_code(number),
        number => CancelRejectReason::from_number(number),
    };
    let body = CancelReject {
        cl_ord_id: ClOrdId(block.cl_ord_id.get()),
        orig_cl_ord_id: ClOrdId(block.orig_cl_ord_id.get()),
        order_id: OrderId(block.order_id.get()),
        reason: known(reason, frame, "CxlRejReason")?,
        ord_status: known(OrdStatus::from_code(block.ord_status), frame, "OrdStatus")?,
        response_to,
        reserved: [0; 5],
    };
    Ok((&block.common, SequencedBody::CancelReject(body)))
}

fn business_reject<'a>(frame: &Frame<'a>) -> Result<Parsed<'a>, DecodeFault> {
    let block: &wire::BusinessRejectBlock = view_answer(frame)?;
    let reason = BusinessRejectReason::from_code(block.business_reject_reason);
    let body = BusinessReject {
        ref_seq: SeqNo(block.ref_seq_num.get()),
        ref_id: block.business_reject_ref_id.get(),
        ref_tag: block.ref_tag_id.get(),
        ref_template: block.ref_msg_type.get(),
        reason: known(reason, frame, "BusinessRejectReason")?,
        reserved: 0,
    };
    Ok((&block.common, SequencedBody::BusinessReject(body)))
}

fn mass_action<'a>(frame: &Frame<'a>) -> Result<Parsed<'a>, DecodeFault> {
    let block: &wire::OrderMassActionReport = view(frame)?;
    let action = MassActionType::from_code(block.mass_action_type);
    let scope = MassActionScope::from_code(block.mass_action_scope);
    let response = MassActionResponse::from_code(block.mass_action_response);
    let reject_reason = block.mass_action_reject_reason;
    let reject_reason = match reject_reason {
        number if frame.is_early() => MassActionRejectReason::from_code(number),
        number => MassActionRejectReason::from_number(number),
    };
    let side = (block.side == 0 || Side::from_code(block.side).is_some()).then_some(block.side);
    let body = MassActionReport {
        cl_ord_id: ClOrdId(block.cl_ord_id.get()),
        report_id: block.mass_action_report_id.get(),
        symbol: SymbolId(block.security_id.get()),
        account: Account(block.account.get()),
        total_affected: block.total_affected_orders.get(),
        action: known(action, frame, "MassActionType")?,
        scope: known(scope, frame, "MassActionScope")?,
        response: known(response, frame, "MassActionResponse")?,
        reject_reason: known(reject_reason, frame, "MassActionRejectReason")?,
        side: known(side, frame, "Side")?,
        reserved: [0; 7],
    };
    Ok((&block.common, SequencedBody::MassAction(body)))
}

fn status<'a>(frame: &Frame<'a>) -> Result<Parsed<'a>, DecodeFault> {
    let block: &wire::ExecutionReportStatus = view(frame)?;
    let reason = match block.ord_rej_reason {
        number if frame.is_early() => Some(number),
        number => status_reason(number),
    };
    let reason =
        reason.filter(|reason| *reason == 0 || *reason == OrderRejectReason::UnknownOrder.code());
    let reason = known(reason, frame, "OrdRejReason")?;
    let (order, exec_id) = order_state(frame, &block.order, ExecType::OrderStatus, reason)?;
    // A status report is not an execution, so its ExecID must be 0.
    known((exec_id == ExecId(0)).then_some(()), frame, "ExecID")?;
    Ok((&block.common, SequencedBody::Status(ExecStatus { order })))
}

fn steering<'a>(frame: &Frame<'a>) -> Result<Parsed<'a>, DecodeFault> {
    let block: &wire::SteeringReport = view(frame)?;
    let template = Some(block.ref_msg_type.get());
    let command = CommandKind::ALL.iter().copied().find(|kind| template_of(*kind) == template);
    let body = SteeringReport {
        request_id: block.request_id.get(),
        total_affected: block.total_affected_orders.get(),
        command: known(command, frame, "RefMsgType")?.code(),
        result: known(SteeringResult::from_code(block.steering_result), frame, "SteeringResult")?,
        reserved: [0; 6],
    };
    Ok((&block.common, SequencedBody::Steering(body)))
}

fn market_data<'a>(frame: &Frame<'a>) -> Result<Parsed<'a>, DecodeFault> {
    let block: &wire::MarketDataSnapshotFullRefresh = view_with_groups(frame)?;
    let mut bytes = frame.groups;
    let bids = Levels(group::<MdEntry>(frame, &mut bytes, MD_DEPTH_MAX)?);
    let asks = Levels(group::<MdEntry>(frame, &mut bytes, MD_DEPTH_MAX)?);
    nothing_left(frame, bytes)?;
    let body = MarketDataSnapshot {
        md_req_id: MdReqId(block.md_req_id.get()),
        symbol: SymbolId(block.security_id.get()),
        bids,
        asks,
    };
    Ok((&block.common, SequencedBody::MarketData(body)))
}
