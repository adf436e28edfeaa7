//! The answers to a firm's queries: an instrument's status, its limits, and its fills of the day.

use super::decode::{group, known, nothing_left, view, view_with_groups};
use super::encode::put_with_group;
use crate::client::DecodeFault;
use crate::frame::{FIRM_QUERIES_VERSION, Frame, PREAMBLE_BYTES, put_as, set_version};
use crate::template::{self as wire, Common, LimitsEntry, WireMoney};
use gavel_types::{
    Account, AuctionCause, ClOrdId, ExecId, Fees, FillsCursor, FillsEnd, Index, InstrumentStatus,
    LimitsInForce, Nanos, OrderId, PartyLimits, PastFill, Price, Qty, SessionUuid, Side, SymbolId,
    TradingPhase, TrdMatchId,
};

/// The length of the longer one of TradeCaptureReport and TradeCaptureReportEnd.
pub const FILL_FRAME_BYTES: usize = PREAMBLE_BYTES + size_of::<wire::TradeCaptureReport>();

/// The values of Holder, in the order of a LimitsReport's entries: session, account, firm.
const HOLDERS: [u8; 3] = [0, 1, 2];

pub(super) fn encode_status(common: Common, status: &InstrumentStatus, out: &mut [u8]) -> usize {
    let block = wire::InstrumentStatus {
        common,
        low_limit_price: status.band_low.0.into(),
        high_limit_price: status.band_high.0.into(),
        low_range_price: status.range_low.0.into(),
        high_range_price: status.range_high.0.into(),
        trading_reference_price: status.reference.0.into(),
        last_px: status.last.0.into(),
        security_id: status.symbol.0.into(),
        security_trading_status: status.phase.code(),
        auction_cause: status.cause.code(),
    };
    put_as(FIRM_QUERIES_VERSION, &block, out)
}

pub(super) fn decode_status(frame: &Frame<'_>) -> Result<InstrumentStatus, DecodeFault> {
    let block: &wire::InstrumentStatus = view(frame)?;
    let phase = TradingPhase::from_code(block.security_trading_status);
    Ok(InstrumentStatus {
        band_low: Price(block.low_limit_price.get()),
        band_high: Price(block.high_limit_price.get()),
        range_low: Price(block.low_range_price.get()),
        range_high: Price(block.high_range_price.get()),
        reference: Price(block.trading_reference_price.get()),
        last: Price(block.last_px.get()),
        symbol: SymbolId(block.security_id.get()),
        phase: known(phase, frame, "SecurityTradingStatus")?,
        cause: known(AuctionCause::from_code(block.auction_cause), frame, "AuctionCause")?,
        reserved: [0; 2],
    })
}

pub(super) fn encode_limits(common: Common, limits: &LimitsInForce, out: &mut [u8]) -> usize {
    let block = wire::LimitsReport {
        common,
        request_id: limits.request_id.into(),
        security_id: limits.symbol.0.into(),
        account: limits.account.0.into(),
        maker_fee: limits.fees.maker.into(),
        taker_fee: limits.fees.taker.into(),
        auction_fee: limits.fees.auction.into(),
    };
    let parties = [limits.of_session, limits.of_account, limits.of_firm];
    let entries = parties.into_iter().zip(HOLDERS).map(|(it, holder)| LimitsEntry {
        order_qty_max: it.qty_max.0.into(),
        notional_max: it.value_max.into(),
        position_max: it.position_max.0.into(),
        price_collar: it.collar.0.into(),
        open_orders_max: it.orders_max.into(),
        order_rate: it.rate_per_s.into(),
        order_burst: it.rate_burst.into(),
        duplicate_window: it.duplicate_ms.into(),
        holder,
        is_blocked: it.is_blocked.into(),
    });
    let bytes = put_with_group(&block, entries, out);
    set_version(out, FIRM_QUERIES_VERSION);
    bytes
}

pub(super) fn decode_limits(frame: &Frame<'_>) -> Result<LimitsInForce, DecodeFault> {
    let block: &wire::LimitsReport = view_with_groups(frame)?;
    let mut bytes = frame.groups;
    let entries = group::<LimitsEntry>(frame, &mut bytes, u8::MAX.into())?;
    nothing_left(frame, bytes)?;
    let [of_session, of_account, of_firm] = HOLDERS.map(|holder| {
        let found = entries.iter::<LimitsEntry>().find(|it| it.holder == holder);
        found.map_or_else(PartyLimits::default, |it| PartyLimits {
            qty_max: Qty(it.order_qty_max.get()),
            value_max: it.notional_max.get(),
            position_max: Qty(it.position_max.get()),
            collar: Price(it.price_collar.get()),
            orders_max: it.open_orders_max.get(),
            rate_per_s: it.order_rate.get(),
            rate_burst: it.order_burst.get(),
            duplicate_ms: it.duplicate_window.get(),
            is_blocked: it.is_blocked != 0,
            reserved: [0; 7],
        })
    });
    Ok(LimitsInForce {
        request_id: block.request_id.get(),
        symbol: SymbolId(block.security_id.get()),
        account: Account(block.account.get()),
        fees: Fees {
            maker: block.maker_fee.get(),
            taker: block.taker_fee.get(),
            auction: block.auction_fee.get(),
        },
        reserved: 0,
        of_session,
        of_account,
        of_firm,
    })
}

/// Writes TradeCaptureReport and returns its length.
pub fn past_fill(fill: &PastFill, out: &mut [u8]) -> usize {
    let block = wire::TradeCaptureReport {
        request_id: fill.request_id.into(),
        session_id: fill.session.0,
        order_id: fill.order_id.0.into(),
        cl_ord_id: fill.cl_ord_id.0.into(),
        exec_id: fill.exec_id.0.into(),
        trd_match_id: fill.trd_match_id.0.into(),
        transact_time: fill.time.0.into(),
        last_px: fill.price.0.into(),
        last_qty: fill.qty.0.into(),
        security_id: fill.symbol.0.into(),
        account: fill.account.0.into(),
        side: fill.side.code(),
        qty_scale: fill.qty_scale,
        is_aggressor: fill.is_aggressor.into(),
        is_busted: fill.is_busted.into(),
        fee_asset: fill.fee_asset.name.0,
        fee_asset_id: fill.fee_asset.id.0.into(),
        fee: WireMoney::new(fill.fee, fill.fee_asset.decimals),
    };
    put_as(FIRM_QUERIES_VERSION, &block, out)
}

pub(super) fn decode_fill(frame: &Frame<'_>) -> Result<PastFill, DecodeFault> {
    let block: &wire::TradeCaptureReport = view(frame)?;
    Ok(PastFill {
        request_id: block.request_id.get(),
        session: SessionUuid(block.session_id),
        order_id: OrderId(block.order_id.get()),
        cl_ord_id: ClOrdId(block.cl_ord_id.get()),
        exec_id: ExecId(block.exec_id.get()),
        trd_match_id: TrdMatchId(block.trd_match_id.get()),
        time: Nanos(block.transact_time.get()),
        price: Price(block.last_px.get()),
        qty: Qty(block.last_qty.get()),
        qty_scale: block.qty_scale,
        symbol: SymbolId(block.security_id.get()),
        account: Account(block.account.get()),
        side: known(Side::from_code(block.side), frame, "Side")?,
        is_aggressor: block.is_aggressor != 0,
        is_busted: block.is_busted != 0,
        fee: block.fee.units(),
        fee_asset: block.fee.asset(block.fee_asset, block.fee_asset_id),
    })
}

/// Writes TradeCaptureReportEnd and returns its length.
pub fn fills_end(end: &FillsEnd, out: &mut [u8]) -> usize {
    let block = wire::TradeCaptureReportEnd {
        request_id: end.request_id.into(),
        cursor_index: end.next.index.0.into(),
        cursor_position: end.next.nth.into(),
        is_last: end.is_last.into(),
        has_gap: end.has_gap.into(),
    };
    put_as(FIRM_QUERIES_VERSION, &block, out)
}

pub(super) fn decode_fills_end(frame: &Frame<'_>) -> Result<FillsEnd, DecodeFault> {
    let block: &wire::TradeCaptureReportEnd = view(frame)?;
    let index = Index(block.cursor_index.get());
    Ok(FillsEnd {
        request_id: block.request_id.get(),
        next: FillsCursor { index, nth: block.cursor_position.get() },
        is_last: block.is_last != 0,
        has_gap: block.has_gap != 0,
    })
}
