//! Encodes server messages. Every encoder returns the frame's length, and panics if `out` is too
//! short; [`MAX_SERVER_FRAME_BYTES`](super::MAX_SERVER_FRAME_BYTES) always suffices.

mod receive_time_reports;

use super::{Envelope, Primary, Stamps, TERM_RUNS_MAX, TermRun, ledger, notice, receive_time};
use crate::client::template_of;
use crate::frame::{PREAMBLE_BYTES, block_prefix_mut, put, put_with_groups};
use crate::numbers::{Numbered, PARTIAL_DECLINE, status_reason_number};
use crate::template::{
    self as wire, Common, GroupSize, MdEntry, OrderBlock, Template, TermRunEntry, WirePrimary,
};
use core::net::IpAddr;
use gavel_types::limits::MD_DEPTH_MAX;
use gavel_types::{
    CommandKind, EstablishmentAccepted, EstablishmentRefused, ExecId, ExecTrade, ExecType,
    FlowFinished, FlowType, Index, IntakeReason, IntakeState, MarketDataPart, MassActionReport,
    MdLevel, Nanos, NegotiationAccepted, NegotiationRefused, OrderState, Report, ReportBody,
    ReportNo, RetransmitRejectCode, SessionUuid, SteeringReport, TerminationCode,
};
use receive_time_reports::{business_reject, cancel_reject, canceled, new, rejected, replaced};
use zerocopy::IntoBytes;

/// Encodes one sequenced report, given all its parts, as one frame. A null ReceiveTime is left
/// out, so that a build without that field can read the reports that are stored under its rules.
///
/// # Panics
/// If the report is unsequenced, cannot be parsed, or lacks a part. Each is a bug.
#[inline(always)]
pub fn encode_report(parts: &[Report], envelope: &Envelope, out: &mut [u8]) -> usize {
    if parts[0].may_have_received() && parts[0].received() == Nanos(0) {
        return encode_without_receive_time(parts, envelope, out);
    }
    encode_newest(parts, envelope, out)
}

#[inline(never)]
fn encode_without_receive_time(parts: &[Report], envelope: &Envelope, out: &mut [u8]) -> usize {
    // ExecutionReportCanceled is the longest message with the field.
    let mut frame = [0; PREAMBLE_BYTES + size_of::<wire::ExecutionReportCanceled>()];
    let newest_bytes = encode_newest(parts, envelope, &mut frame);
    // An older version could not say why this order has ended.
    let has_new_code =
        matches!(parts[0].parse(), Ok(ReportBody::Canceled(it)) if it.order.reserved != 0);
    let whole_bytes = if has_new_code { newest_bytes } else { receive_time::remove(&mut frame) };
    out[..whole_bytes].copy_from_slice(&frame[..whole_bytes]);
    whole_bytes
}

/// As [`encode_report`], for a client of the newest version: a null ReceiveTime is written too.
///
/// # Panics
/// As [`encode_report`].
#[inline(always)]
pub fn encode_newest(parts: &[Report], envelope: &Envelope, out: &mut [u8]) -> usize {
    let first = parts.first().expect("a report has a part");
    assert!(first.is_sequenced(), "an unsequenced message has its own encoder");
    assert_eq!(parts.len(), usize::from(first.parts), "a report is encoded whole");
    // The frequent kinds are inlined, so that each field goes from the report straight to `out`.
    match first.parse() {
        Ok(ReportBody::New(body)) => new(head(first, envelope), body, first.received(), out),
        Ok(ReportBody::Trade(body)) => trade(head(first, envelope), body, parts, out),
        Ok(ReportBody::Canceled(body)) => {
            canceled(head(first, envelope), body, first.received(), out)
        }
        Ok(ReportBody::Replaced(body)) => {
            replaced(head(first, envelope), body, first.received(), out)
        }
        _ => encode_any(parts, head(first, envelope), out),
    }
}

fn encode_any(parts: &[Report], common: Common, out: &mut [u8]) -> usize {
    let received = parts[0].received();
    match parts[0].parse().expect("the machine makes reports that have a meaning") {
        ReportBody::NotApplied(body) => put(
            &wire::NotApplied { common, from_seq_no: body.from.0.into(), count: body.count.into() },
            out,
        ),
        ReportBody::BusinessReject(body) => business_reject(common, body, received, out),
        ReportBody::New(body) => new(common, body, received, out),
        ReportBody::Trade(body) => trade(common, body, parts, out),
        ReportBody::Canceled(body) => canceled(common, body, received, out),
        ReportBody::Replaced(body) => replaced(common, body, received, out),
        ReportBody::Rejected(body) => rejected(common, body, received, out),
        ReportBody::CancelReject(body) => cancel_reject(common, body, received, out),
        ReportBody::MarketData(body) => market_data(common, body, parts, out),
        ReportBody::MassAction(body) => mass_action(common, body, out),
        ReportBody::Status(body) => put(
            &wire::ExecutionReportStatus {
                common,
                order: order_block(&body.order, ExecId(0), ExecType::OrderStatus),
                ord_rej_reason: status_reason_number(body.order.detail),
            },
            out,
        ),
        ReportBody::Triggered(body) => {
            let order = order_block(&body.order, body.exec_id, ExecType::Triggered);
            put(&wire::ExecutionReportTriggered { common, order }, out)
        }
        ReportBody::Restated(body) => {
            let order = order_block(&body.order, body.exec_id, ExecType::Restated);
            let exec_restatement_reason = PARTIAL_DECLINE;
            put(&wire::ExecutionReportRestated { common, order, exec_restatement_reason }, out)
        }
        ReportBody::Steering(body) => steering(common, body, out),
        ReportBody::Instrument(_)
        | ReportBody::Product(_)
        | ReportBody::InstrumentsEnd(_)
        | ReportBody::Bust(_)
        | ReportBody::Memo(_)
        | ReportBody::Settlement(_)
        | ReportBody::Balance(_)
        | ReportBody::BalancesEnd(_)
        | ReportBody::Transfer(_)
        | ReportBody::InstrumentStatus(_)
        | ReportBody::Limits(_)
        | ReportBody::MassQuoteAck(_)
        | ReportBody::Protection(_)
        | ReportBody::OpenOrder(_)
        | ReportBody::OpenOrdersEnd(_) => notice::encode(common, parts, out),
        ReportBody::NegotiationAccepted(_)
        | ReportBody::NegotiationRefused(_)
        | ReportBody::EstablishmentAccepted(_)
        | ReportBody::EstablishmentRefused(_)
        | ReportBody::ConnectionClosed(_)
        | ReportBody::FlowFinished(_) => unreachable!("checked: the report is sequenced"),
    }
}

/// Stamps the envelope of a frame that [`encode_report`] made, in place.
///
/// # Panics
/// If `frame` is too short for a sequenced message.
pub fn reenvelope(frame: &mut [u8], envelope: &Envelope, poss_resend: bool) {
    let common: &mut Common =
        block_prefix_mut(frame).expect("a sequenced frame holds the common block");
    put_envelope(common, envelope, poss_resend);
}

fn put_envelope(common: &mut Common, envelope: &Envelope, poss_resend: bool) {
    common.sender_term = envelope.sender_term.0.into();
    common.commit_index = envelope.commit.0.into();
    common.ack_rule = envelope.rule.code();
    common.poss_resend = u8::from(poss_resend);
}

/// Updates the envelope of a frame from [`encode_report`] in place, from the current `stamps`.
///
/// # Panics
/// If `frame` is too short for a sequenced message.
pub fn restamp(frame: &mut [u8], stamps: &Stamps, poss_resend: bool) {
    let common: &mut Common =
        block_prefix_mut(frame).expect("a sequenced frame holds the common block");
    let record = Index(common.log_index.get());
    put_envelope(common, &stamps.envelope(record), poss_resend);
    if stamps.is_only_in_memory(record) {
        common.ack_rule = super::MEMORY_CODE;
    }
}

#[inline(always)]
fn head(report: &Report, envelope: &Envelope) -> Common {
    Common {
        msg_seq_num: report.number.0.into(),
        log_index: report.stamp.index.0.into(),
        log_term: report.stamp.term.0.into(),
        transact_time: report.stamp.time.0.into(),
        sender_term: envelope.sender_term.0.into(),
        commit_index: envelope.commit.0.into(),
        ack_rule: envelope.rule.code(),
        poss_resend: 0,
    }
}

#[inline(always)]
fn order_block(order: &OrderState, exec_id: ExecId, exec_type: ExecType) -> OrderBlock {
    OrderBlock {
        order_id: order.order_id.0.into(),
        cl_ord_id: order.cl_ord_id.0.into(),
        exec_id: exec_id.0.into(),
        price: order.price.0.into(),
        order_qty: order.qty.0.into(),
        leaves_qty: order.leaves_qty.0.into(),
        cum_qty: order.cum_qty.0.into(),
        security_id: order.symbol.0.into(),
        side: order.side.code(),
        ord_status: order.ord_status.code(),
        exec_type: exec_type.code(),
    }
}

#[inline(always)]
fn trade(common: Common, body: &ExecTrade, parts: &[Report], out: &mut [u8]) -> usize {
    let block = wire::ExecutionReportTrade {
        common,
        order: order_block(&body.order, body.exec_id, ExecType::Trade),
        last_px: body.last_px.0.into(),
        last_qty: body.last_qty.0.into(),
        trd_match_id: body.trd_match_id.0.into(),
        aggressor_indicator: if body.is_auction() {
            super::AUCTION_FILL
        } else {
            body.order.detail
        },
    };
    match parts.get(1) {
        None => put(&block, out),
        Some(second) => ledger::fill(block, second, out),
    }
}

fn mass_action(common: Common, body: &MassActionReport, out: &mut [u8]) -> usize {
    let block = wire::OrderMassActionReport {
        common,
        cl_ord_id: body.cl_ord_id.0.into(),
        mass_action_report_id: body.report_id.into(),
        security_id: body.symbol.0.into(),
        account: body.account.0.into(),
        total_affected_orders: body.total_affected.into(),
        mass_action_type: body.action.code(),
        mass_action_scope: body.scope.code(),
        mass_action_response: body.response.code(),
        mass_action_reject_reason: body.reject_reason.number(),
        side: body.side,
    };
    put(&block, out)
}

/// Encodes a SteeringReport, which names the request by template id like BusinessMessageReject.
fn steering(common: Common, body: &SteeringReport, out: &mut [u8]) -> usize {
    let asked = CommandKind::from_code(body.command).and_then(template_of);
    let block = wire::SteeringReport {
        common,
        request_id: body.request_id.into(),
        total_affected_orders: body.total_affected.into(),
        ref_msg_type: asked.expect("a steering report answers a client's command").into(),
        steering_result: body.result.code(),
    };
    put(&block, out)
}

/// Writes groups behind a block, one entry after the other.
struct GroupWriter<'a> {
    out: &'a mut [u8],
    at: usize,
}

impl GroupWriter<'_> {
    fn push(&mut self, value: &(impl IntoBytes + zerocopy::Immutable)) {
        let bytes = value.as_bytes();
        self.out[self.at..self.at + bytes.len()].copy_from_slice(bytes);
        self.at += bytes.len();
    }

    fn begin<Entry>(&mut self, entries: usize) {
        self.push(&GroupSize {
            block_length: (size_of::<Entry>() as u16).into(),
            num_in_group: (entries as u16).into(),
        });
    }
}

const fn group_bytes<Entry>(entries: usize) -> usize {
    size_of::<GroupSize>() + entries * size_of::<Entry>()
}

fn levels(parts: &[Report]) -> impl Iterator<Item = &MdLevel> {
    parts.iter().flat_map(|part| match part.parse() {
        Ok(ReportBody::MarketData(body)) => &body.levels[..usize::from(body.levels_used)],
        _ => unreachable!("every part of a market data report is one"),
    })
}

fn market_data(common: Common, head: &MarketDataPart, parts: &[Report], out: &mut [u8]) -> usize {
    let bids = usize::from(head.bids);
    let asks = usize::from(head.asks);
    assert!(bids <= MD_DEPTH_MAX && asks <= MD_DEPTH_MAX, "a side has at most 64 levels");
    assert_eq!(levels(parts).count(), bids + asks, "the parts hold every level");
    let block = wire::MarketDataSnapshotFullRefresh {
        common,
        md_req_id: head.md_req_id.0.into(),
        security_id: head.symbol.0.into(),
    };
    let groups_bytes = group_bytes::<MdEntry>(bids) + group_bytes::<MdEntry>(asks);
    let whole_bytes = put_with_groups(&block, groups_bytes, out);
    let mut groups = GroupWriter { out, at: PREAMBLE_BYTES + size_of_val(&block) };
    groups.begin::<MdEntry>(bids);
    for (i, level) in levels(parts).enumerate() {
        if i == bids {
            groups.begin::<MdEntry>(asks);
        }
        groups.push(&MdEntry {
            md_entry_px: level.price.0.into(),
            md_entry_size: level.qty.0.into(),
        });
    }
    if asks == 0 {
        groups.begin::<MdEntry>(asks);
    }
    assert_eq!(groups.at, whole_bytes, "the groups fill the frame");
    whole_bytes
}

pub fn negotiation_response(body: &NegotiationAccepted, out: &mut [u8]) -> usize {
    let block = wire::NegotiationResponse {
        session_id: body.uuid.0,
        request_timestamp: body.timestamp.0.into(),
        server_flow: FlowType::Recoverable.number(),
    };
    put(&block, out)
}

pub fn negotiation_reject(body: &NegotiationRefused, out: &mut [u8]) -> usize {
    let block = wire::NegotiationReject {
        session_id: body.uuid.0,
        request_timestamp: body.timestamp.0.into(),
        code: body.code.number(),
    };
    put(&block, out)
}

/// EstablishmentAck, with the newest [`TERM_RUNS_MAX`] of `runs` (oldest first).
pub fn establishment_ack(body: &EstablishmentAccepted, runs: &[TermRun], out: &mut [u8]) -> usize {
    let block = wire::EstablishmentAck {
        session_id: body.uuid.0,
        request_timestamp: body.timestamp.0.into(),
        keepalive_interval: body.keepalive_ms.into(),
        next_seq_no: body.next_number.0.into(),
        next_expected_seq_no: body.expected_seq.0.into(),
    };
    put_with_runs(&block, runs, out)
}

/// EstablishmentReject, with the newest [`TERM_RUNS_MAX`] of `runs` (oldest first).
pub fn establishment_reject(
    body: &EstablishmentRefused,
    runs: &[TermRun],
    out: &mut [u8],
) -> usize {
    let block = wire::EstablishmentReject {
        session_id: body.uuid.0,
        request_timestamp: body.timestamp.0.into(),
        code: body.code.code(),
        next_seq_no: body.next_number.0.into(),
        next_expected_seq_no: body.expected_seq.0.into(),
        log_index: body.log_index.0.into(),
    };
    put_with_runs(&block, runs, out)
}

fn put_with_runs<T: Template>(block: &T, runs: &[TermRun], out: &mut [u8]) -> usize {
    let runs = &runs[runs.len().saturating_sub(TERM_RUNS_MAX)..];
    let entry = |run: &TermRun| TermRunEntry {
        run_term: run.term.0.into(),
        first_index: run.first_index.0.into(),
    };
    put_with_group(block, runs.iter().map(entry), out)
}

/// Writes a frame that has one group, and returns its length.
pub(crate) fn put_with_group<T: Template, Entry: wire::Block>(
    block: &T,
    entries: impl ExactSizeIterator<Item = Entry>,
    out: &mut [u8],
) -> usize {
    let whole_bytes = put_with_groups(block, group_bytes::<Entry>(entries.len()), out);
    let mut groups = GroupWriter { out, at: PREAMBLE_BYTES + size_of::<T>() };
    groups.begin::<Entry>(entries.len());
    entries.for_each(|entry| groups.push(&entry));
    whole_bytes
}

/// Challenge: the nonce that the client signs on this connection.
pub fn challenge(nonce: &[u8; 32], out: &mut [u8]) -> usize {
    put(&wire::Challenge { nonce: *nonce }, out)
}

/// Redirect: tells the client that another node is the leader.
pub fn redirect(uuid: SessionUuid, primary: &Primary, out: &mut [u8]) -> usize {
    put(&wire::Redirect { session_id: uuid.0, primary: wire_primary(primary) }, out)
}

/// NewLeaderEvent, with the newest [`TERM_RUNS_MAX`] of `runs` (oldest first).
pub fn new_leader(uuid: SessionUuid, primary: &Primary, runs: &[TermRun], out: &mut [u8]) -> usize {
    let block = wire::NewLeaderEvent { session_id: uuid.0, primary: wire_primary(primary) };
    put_with_runs(&block, runs, out)
}

fn wire_primary(primary: &Primary) -> WirePrimary {
    let address = match primary.address.ip() {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    };
    WirePrimary {
        primary_address: address.octets(),
        primary_port: primary.address.port().into(),
        primary_term: primary.term.0.into(),
        generation: primary.generation.into(),
    }
}

pub fn finished_receiving(body: &FlowFinished, out: &mut [u8]) -> usize {
    let block =
        wire::FinishedReceiving { session_id: body.uuid.0, next_seq_no: body.next_number.0.into() };
    put(&block, out)
}

/// Sequence: the number of the session's next report.
pub fn sequence(next: ReportNo, out: &mut [u8]) -> usize {
    put(&wire::Sequence { next_seq_no: next.0.into() }, out)
}

/// Retransmission: announces `count` retransmitted reports, starting with number `next`.
pub fn retransmission(
    uuid: SessionUuid,
    timestamp: Nanos,
    next: ReportNo,
    count: u64,
    out: &mut [u8],
) -> usize {
    let block = wire::Retransmission {
        session_id: uuid.0,
        request_timestamp: timestamp.0.into(),
        next_seq_no: next.0.into(),
        count: count.into(),
    };
    put(&block, out)
}

/// RetransmitReject, with the oldest number that can be asked for.
pub fn retransmit_reject(
    uuid: SessionUuid,
    timestamp: Nanos,
    code: RetransmitRejectCode,
    oldest: ReportNo,
    out: &mut [u8],
) -> usize {
    let block = wire::RetransmitReject {
        session_id: uuid.0,
        request_timestamp: timestamp.0.into(),
        oldest_seq_no: oldest.0.into(),
        code: code.code(),
    };
    put(&block, out)
}

/// Encodes Terminate. `uuid` is all zero if the connection has no session.
pub fn terminate(uuid: SessionUuid, code: TerminationCode, out: &mut [u8]) -> usize {
    put(&wire::Terminate { session_id: uuid.0, code: code.code() }, out)
}

/// IntakeStatus: whether the node currently accepts application messages.
pub fn intake_status(state: IntakeState, reason: IntakeReason, out: &mut [u8]) -> usize {
    put(&wire::IntakeStatus { status: state.code(), reason: reason.code() }, out)
}
