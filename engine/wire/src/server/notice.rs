//! Notices: the reports of instruments, busts and memos, which need version 3 of the schema, and
//! those of open orders, balances and transfers, which need version 4. An instrument's status, a
//! firm's limits and the notices of market makers need version 6.
//!
//! Inputs -> outputs: a report -> its frame; a frame -> a [`NoticeBody`], or its *stand-in*.
//! Invariants: a client that cannot read a notice gets a stand-in with the same number: a
//! BusinessMessageReject with RefSeqNum 0, whose RefMsgType is the notice's template. That happens
//! only if it resumes a session which a newer client has used.

use super::decode::{group, known, nothing_left, view, view_with_groups};
use super::encode::put_with_group;
use super::{firm_queries, ledger, quotes};
use crate::client::DecodeFault;
use crate::frame::{
    FIRM_ORDERS_VERSION, Frame, NOTICES_VERSION, PRODUCTS_VERSION, RECEIVE_TIME_VERSION,
    block_prefix_mut, put_as, set_version,
};
use crate::numbers::Numbered;
use crate::template::{self as wire, Common, Template, TickRule};
use gavel_types::{
    Account, Balance, BalancesEnd, BusinessReject, BusinessRejectReason, ClOrdId, Contract,
    ExecBust, ExecId, InstrumentNotice, InstrumentStatus, InstrumentsEnd, LimitsInForce, Listing,
    MassQuoteAck, Memo, Name, Nanos, OpenOrder, OpenOrdersEnd, OrderId, Price, Product,
    ProtectionReport, Qty, Report, ReportBody, SeqNo, SessionUuid, Side, StpInstruction, SymbolId,
    TICK_ROWS_MAX, TickRow, TickTable, TimeInForce, TradingPhase, TransferReport, TrdMatchId,
};

/// ExecType (FIX tag 150) of a bust.
pub const TRADE_CANCEL: u8 = b'H';

/// The body of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoticeBody {
    /// SecurityDefinition.
    Instrument(InstrumentNotice),
    /// SecurityListEnd.
    InstrumentsEnd(InstrumentsEnd),
    /// ExecutionReport Trade Cancel.
    Bust(ExecBust),
    /// MemoReport: a memo of this session, which is in the log.
    Memo(Memo),
    /// OpenOrder.
    OpenOrder(OpenOrder),
    /// OpenOrdersEnd.
    OpenOrdersEnd(OpenOrdersEnd),
    /// BalanceReport: part of an answer, or the news of a change.
    Balance(Balance),
    /// BalancesEnd.
    BalancesEnd(BalancesEnd),
    /// TransferReport. Its `result` says whether the transfer was done.
    Transfer(TransferReport),
    /// InstrumentStatus. The instrument's definition follows it.
    Status(InstrumentStatus),
    /// LimitsReport.
    Limits(LimitsInForce),
    /// MassQuoteAck.
    MassQuoteAck(MassQuoteAck),
    /// ProtectionReport: an answer, or the news of a trip.
    Protection(ProtectionReport),
}

/// True if the template is a notice's.
#[must_use]
#[inline]
pub fn is_notice(template: u16) -> bool {
    (wire::SecurityDefinition::ID..=wire::MemoReport::ID).contains(&template)
        || matches!(template, wire::OpenOrder::ID | wire::OpenOrdersEnd::ID)
        || (wire::TransferReport::ID..=wire::BalancesEnd::ID).contains(&template)
        || template == wire::ExecutionReportFundedTradeCancel::ID
        || is_of_version_6(template)
}

pub(super) fn is_of_version_6(template: u16) -> bool {
    matches!(template, wire::InstrumentStatus::ID | wire::LimitsReport::ID)
        || matches!(template, wire::MassQuoteAck::ID | wire::ProtectionReport::ID)
}

/// Decodes a notice's body. For its report number and stamps, call [`super::decode`].
///
/// # Errors
/// [`DecodeFault`] if the frame is invalid, or not a notice.
pub fn decode_notice(frame: &Frame<'_>) -> Result<NoticeBody, DecodeFault> {
    match frame.template {
        wire::SecurityDefinition::ID => instrument(frame).map(NoticeBody::Instrument),
        wire::SecurityListEnd::ID => {
            let block: &wire::SecurityListEnd = view(frame)?;
            let request_id = block.security_req_id.get();
            let count = block.tot_no_related_sym.get();
            Ok(NoticeBody::InstrumentsEnd(InstrumentsEnd { request_id, count }))
        }
        wire::ExecutionReportTradeCancel::ID => bust(frame, view(frame)?).map(NoticeBody::Bust),
        wire::ExecutionReportFundedTradeCancel::ID => {
            let block: &wire::ExecutionReportFundedTradeCancel = view(frame)?;
            bust(frame, &block.bust).map(NoticeBody::Bust)
        }
        wire::MemoReport::ID => {
            let block: &wire::MemoReport = view(frame)?;
            Ok(NoticeBody::Memo(Memo { bytes: block.memo_data }))
        }
        wire::OpenOrder::ID => open_order(frame).map(NoticeBody::OpenOrder),
        wire::OpenOrdersEnd::ID => {
            let block: &wire::OpenOrdersEnd = view(frame)?;
            Ok(NoticeBody::OpenOrdersEnd(OpenOrdersEnd {
                request_id: block.request_id.get(),
                count: block.tot_num_reports.get(),
                cursor: block.cursor.get(),
            }))
        }
        wire::InstrumentStatus::ID => firm_queries::decode_status(frame).map(NoticeBody::Status),
        wire::LimitsReport::ID => firm_queries::decode_limits(frame).map(NoticeBody::Limits),
        wire::MassQuoteAck::ID => quotes::decode_ack(frame).map(NoticeBody::MassQuoteAck),
        wire::ProtectionReport::ID => quotes::decode_protection(frame).map(NoticeBody::Protection),
        _ => ledger::decode(frame),
    }
}

/// The contract and the tick table in a SecurityDefinition; `None` for any other frame. The table
/// comes without its name.
#[must_use]
pub fn decode_product(frame: &Frame<'_>) -> Option<Product> {
    (frame.template == wire::SecurityDefinition::ID).then(|| Some(definition(frame).ok()?.1))?
}

fn definition(frame: &Frame<'_>) -> Result<(wire::SecurityDefinition, Product), DecodeFault> {
    if frame.version < PRODUCTS_VERSION {
        let fault = DecodeFault::Size { template: frame.template };
        return Ok((frame.view_grown().map_err(|_| fault)?, Product::default()));
    }
    let block: &wire::SecurityDefinition = view_with_groups(frame)?;
    let mut bytes = frame.groups;
    let mut rows = [TickRow::default(); TICK_ROWS_MAX];
    let rules = group::<TickRule>(frame, &mut bytes, TICK_ROWS_MAX)?.iter::<TickRule>();
    nothing_left(frame, bytes)?;
    let rows = &mut rows[..rules.len()];
    rows.iter_mut().zip(rules).for_each(|(row, rule)| *row = rule.into());
    let ticks = match rows {
        [] => TickTable::default(),
        _ => known(TickTable::new("", rows).ok(), frame, "TickRules")?,
    };
    let contract = Contract { funding: block.funding.into(), ..block.contract.into() };
    Ok((*block, Product { contract, ticks }))
}

fn instrument(frame: &Frame<'_>) -> Result<InstrumentNotice, DecodeFault> {
    let (block, _) = definition(frame)?;
    let stp = StpInstruction::from_number(block.smp_instruction);
    let phase = TradingPhase::from_code(block.security_trading_status);
    Ok(InstrumentNotice {
        tick: Price(block.tick_increment.get()),
        price_min: Price(block.start_tick_price_range.get()),
        price_max: Price(block.end_tick_price_range.get()),
        lot: Qty(block.round_lot.get()),
        qty_max: Qty(block.max_trade_vol.get()),
        protection: Price(block.market_protection.get()),
        symbol: SymbolId(block.security_id.get()),
        qty_scale: block.qty_scale,
        stp: known(stp, frame, "SMPInstruction")?,
        phase: known(phase, frame, "SecurityTradingStatus")?,
        listing: known(Listing::from_number(block.security_status), frame, "SecurityStatus")?,
        name: Name(block.symbol),
    })
}

fn bust(
    frame: &Frame<'_>,
    block: &wire::ExecutionReportTradeCancel,
) -> Result<ExecBust, DecodeFault> {
    known((block.exec_type == TRADE_CANCEL).then_some(()), frame, "ExecType")?;
    Ok(ExecBust {
        order_id: OrderId(block.order_id.get()),
        cl_ord_id: ClOrdId(block.cl_ord_id.get()),
        exec_id: ExecId(block.exec_id.get()),
        exec_ref_id: ExecId(block.exec_ref_id.get()),
        trd_match_id: TrdMatchId(block.trd_match_id.get()),
        last_px: Price(block.last_px.get()),
        last_qty: Qty(block.last_qty.get()),
        symbol: SymbolId(block.security_id.get()),
        account: Account(block.account.get()),
        side: known(Side::from_code(block.side), frame, "Side")?,
        reserved: [0; 7],
    })
}

fn open_order(frame: &Frame<'_>) -> Result<OpenOrder, DecodeFault> {
    let block: &wire::OpenOrder = view(frame)?;
    let stp = StpInstruction::from_number(block.smp_instruction);
    Ok(OpenOrder {
        session: SessionUuid(block.session_id),
        order_id: OrderId(block.order_id.get()),
        cl_ord_id: ClOrdId(block.cl_ord_id.get()),
        price: Price(block.price.get()),
        qty: Qty(block.order_qty.get()),
        leaves_qty: Qty(block.leaves_qty.get()),
        stop_px: Price(block.stop_px.get()),
        display_qty: Qty(block.display_qty.get()),
        expire_time: Nanos(block.expire_time.get()),
        symbol: SymbolId(block.security_id.get()),
        account: Account(block.account.get()),
        stp_id: block.smp_id.get(),
        side: known(Side::from_code(block.side), frame, "Side")?,
        time_in_force: known(TimeInForce::from_code(block.time_in_force), frame, "TimeInForce")?,
        exec_inst: block.exec_inst,
        stp: known(stp, frame, "SMPInstruction")?,
        qty_scale: block.qty_scale,
        reserved: [0; 3],
    })
}

/// The stand-in of a notice with this template.
pub(super) fn stand_in(ref_template: u16) -> BusinessReject {
    let reason = BusinessRejectReason::UnsupportedMessageType;
    BusinessReject { ref_seq: SeqNo(0), ref_id: 0, ref_tag: 0, ref_template, reason, reserved: 0 }
}

/// Overwrites a notice's frame with its stand-in, and returns the new length.
pub(super) fn replace(frame: &mut [u8], template: u16) -> usize {
    let common: Common = *block_prefix_mut(frame).expect("a notice holds the common block");
    let answer = wire::BusinessRejectBlock {
        common,
        ref_seq_num: 0.into(),
        business_reject_ref_id: 0.into(),
        ref_tag_id: 0.into(),
        ref_msg_type: template.into(),
        business_reject_reason: stand_in(template).reason.code(),
    };
    let reject = wire::BusinessMessageReject { answer, receive_time: 0.into() };
    put_as(RECEIVE_TIME_VERSION, &reject, frame)
}

pub(super) fn encode(common: Common, parts: &[Report], out: &mut [u8]) -> usize {
    match parts[0].parse().expect("the caller has parsed the report") {
        ReportBody::Instrument(it) => {
            let Product { contract, ticks } = Product::from_parts(parts);
            let block = wire::SecurityDefinition {
                common,
                security_id: it.symbol.0.into(),
                symbol: it.name.0,
                tick_increment: it.tick.0.into(),
                start_tick_price_range: it.price_min.0.into(),
                end_tick_price_range: it.price_max.0.into(),
                round_lot: it.lot.0.into(),
                max_trade_vol: it.qty_max.0.into(),
                market_protection: it.protection.0.into(),
                qty_scale: it.qty_scale,
                smp_instruction: it.stp.number(),
                security_trading_status: it.phase.code(),
                security_status: it.listing.number(),
                contract: contract.into(),
                funding: contract.funding.into(),
            };
            let bytes =
                put_with_group(&block, ticks.rows().iter().copied().map(TickRule::from), out);
            set_version(out, PRODUCTS_VERSION);
            bytes
        }
        ReportBody::InstrumentsEnd(it) => {
            let security_req_id = it.request_id.into();
            let tot_no_related_sym = it.count.into();
            put_as(
                NOTICES_VERSION,
                &wire::SecurityListEnd { common, security_req_id, tot_no_related_sym },
                out,
            )
        }
        ReportBody::Memo(it) => {
            put_as(NOTICES_VERSION, &wire::MemoReport { common, memo_data: it.bytes }, out)
        }
        ReportBody::Bust(it) => match parts.get(1) {
            None => put_as(NOTICES_VERSION, &bust_block(common, it), out),
            Some(second) => ledger::bust(bust_block(common, it), second, out),
        },
        ReportBody::OpenOrder(_) => {
            let order = OpenOrder::from_parts(parts).expect("a report is encoded whole");
            put_as(FIRM_ORDERS_VERSION, &open_order_block(common, &order), out)
        }
        ReportBody::OpenOrdersEnd(it) => {
            let block = wire::OpenOrdersEnd {
                common,
                request_id: it.request_id.into(),
                tot_num_reports: it.count.into(),
                cursor: it.cursor.into(),
            };
            put_as(FIRM_ORDERS_VERSION, &block, out)
        }
        ReportBody::InstrumentStatus(it) => firm_queries::encode_status(common, it, out),
        ReportBody::Limits(_) => {
            let limits = LimitsInForce::from_parts(parts).expect("a report is encoded whole");
            firm_queries::encode_limits(common, &limits, out)
        }
        ReportBody::MassQuoteAck(_) => {
            let ack = MassQuoteAck::from_parts(parts).expect("a report is encoded whole");
            quotes::encode_ack(common, &ack, out)
        }
        ReportBody::Protection(it) => quotes::encode_protection(common, it, out),
        body => ledger::encode(common, body, out),
    }
}

fn bust_block(common: Common, it: &ExecBust) -> wire::ExecutionReportTradeCancel {
    wire::ExecutionReportTradeCancel {
        common,
        order_id: it.order_id.0.into(),
        cl_ord_id: it.cl_ord_id.0.into(),
        exec_id: it.exec_id.0.into(),
        exec_ref_id: it.exec_ref_id.0.into(),
        trd_match_id: it.trd_match_id.0.into(),
        last_px: it.last_px.0.into(),
        last_qty: it.last_qty.0.into(),
        security_id: it.symbol.0.into(),
        account: it.account.0.into(),
        side: it.side.code(),
        exec_type: TRADE_CANCEL,
    }
}

fn open_order_block(common: Common, order: &OpenOrder) -> wire::OpenOrder {
    wire::OpenOrder {
        common,
        session_id: order.session.0,
        order_id: order.order_id.0.into(),
        cl_ord_id: order.cl_ord_id.0.into(),
        price: order.price.0.into(),
        order_qty: order.qty.0.into(),
        leaves_qty: order.leaves_qty.0.into(),
        stop_px: order.stop_px.0.into(),
        display_qty: order.display_qty.0.into(),
        expire_time: order.expire_time.0.into(),
        security_id: order.symbol.0.into(),
        account: order.account.0.into(),
        smp_id: order.stp_id.into(),
        side: order.side.code(),
        time_in_force: order.time_in_force.code(),
        exec_inst: order.exec_inst,
        smp_instruction: order.stp.number(),
        qty_scale: order.qty_scale,
    }
}
