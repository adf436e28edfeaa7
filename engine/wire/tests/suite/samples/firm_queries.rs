//! A sample of each message about an instrument's status, a firm's limits and its fills.

use super::{ENVELOPE, framed, numbered, stamp};
use gavel_types::*;
use gavel_wire::server::{self, MAX_SERVER_FRAME_BYTES, NoticeBody};

const CURSOR: FillsCursor = FillsCursor { index: Index(900), nth: 3 };

pub(crate) const LIMITS: LimitsQuery =
    LimitsQuery { request_id: 7, symbol: SymbolId(48), account: Account(4_711) };
pub(crate) const FILLS: FillsQuery = FillsQuery { request_id: 7, after: CURSOR };
pub(crate) const END: FillsEnd =
    FillsEnd { request_id: 7, next: CURSOR, is_last: false, has_gap: true };

pub(crate) fn statuses() -> MarketDataQuery {
    InstrumentQuery { request_id: 7, symbol: Some(SymbolId(48)), subscribes: Some(true) }
        .logged_with_status()
}

pub(crate) fn fill() -> PastFill {
    PastFill {
        request_id: 7,
        session: super::UUID,
        order_id: OrderId(37),
        cl_ord_id: ClOrdId(11),
        exec_id: ExecId(17),
        trd_match_id: TrdMatchId(880),
        time: Nanos(60),
        price: Price(31),
        qty: Qty(32),
        qty_scale: 8,
        symbol: SymbolId(48),
        account: Account(4_711),
        side: Side::Sell,
        is_aggressor: false,
        is_busted: true,
        fee: Money::new(-12),
        fee_asset: super::ledger::funding().quote,
    }
}

pub(crate) fn notices() -> [(&'static str, NoticeBody, Vec<u8>); 2] {
    let status = InstrumentStatus {
        band_low: Price(1_148),
        band_high: Price(1_149),
        range_low: Price(158),
        range_high: Price::NULL,
        reference: Price(1_150),
        last: Price(31),
        symbol: SymbolId(48),
        phase: TradingPhase::OpeningAuction,
        cause: AuctionCause::Volatility,
        reserved: [0; 2],
    };
    let party = |first: u32| PartyLimits {
        qty_max: Qty(first.into()),
        value_max: u64::from(first) + 1,
        position_max: Qty(u64::from(first) + 2),
        collar: Price(i64::from(first) + 3),
        orders_max: first + 4,
        rate_per_s: first + 5,
        rate_burst: first + 6,
        duplicate_ms: first + 7,
        is_blocked: first == 20,
        reserved: [0; 7],
    };
    let limits = LimitsInForce {
        request_id: 7,
        symbol: SymbolId(48),
        account: Account(4_711),
        fees: Fees { maker: -1, taker: 2, auction: 3 },
        reserved: 0,
        of_session: party(10),
        of_account: party(20),
        of_firm: party(30),
    };
    let frame = |parts: Vec<Report>| {
        let parts = Vec::from_iter(parts.into_iter().flat_map(numbered));
        framed(MAX_SERVER_FRAME_BYTES, |out| server::encode_report(&parts, &ENVELOPE, out))
    };
    let to = SessionSlot(3);
    let of_status = frame(vec![Report::instrument_status(stamp(), to, &status)]);
    let of_limits = frame(limits.parts(stamp(), to).collect());
    [
        ("160_InstrumentStatus", NoticeBody::Status(status), of_status),
        ("162_LimitsReport", NoticeBody::Limits(limits), of_limits),
    ]
}
