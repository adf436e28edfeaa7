//! A sample of each notice: instruments, busts, memos and open orders.

use super::{ENVELOPE, framed, numbered, stamp};
use gavel_types::*;
use gavel_wire::server::{self, MAX_SERVER_FRAME_BYTES, NoticeBody};

pub(crate) fn memo() -> Memo {
    Memo { bytes: core::array::from_fn(|at| at as u8 + 1) }
}

pub(crate) fn selection(cursor: u64) -> OrderSelection {
    OrderSelection {
        request_id: 7,
        order_id: OrderId(37),
        cl_ord_id: ClOrdId(41),
        cursor,
        symbol: SymbolId(48),
        account: Account(4_711),
        mark: SecurityMark::of_name(&Name::cut("A")),
        has_symbol: true,
        side: Side::Sell.code(),
        reserved: [0; 2],
    }
}

pub(crate) fn product() -> Product {
    let rows = [(0, 5_000_000), (10_000_000_000, 20_000_000)]
        .map(|(from, tick)| TickRow { from: Price(from), tick: Price(tick) });
    let contract = Contract {
        expires: Nanos(126),
        multiplier: 250_000_000,
        qty_min: Qty(562),
        value_min: 5_000_000_000,
        funding: super::ledger::funding(),
        currency: Name::cut("EUR"),
    };
    Product { contract, ticks: TickTable::new("", &rows).unwrap() }
}

pub(crate) fn definition(instrument: &InstrumentNotice, product: &Product) -> Vec<u8> {
    let parts =
        Vec::from_iter(instrument.parts(product, stamp(), SessionSlot(3)).flat_map(numbered));
    framed(MAX_SERVER_FRAME_BYTES, |out| server::encode_report(&parts, &ENVELOPE, out))
}

fn open_order() -> (&'static str, NoticeBody, Vec<u8>) {
    let order = OpenOrder {
        session: super::UUID,
        order_id: OrderId(37),
        cl_ord_id: ClOrdId(11),
        price: Price(44),
        qty: Qty(38),
        leaves_qty: Qty(25),
        stop_px: Price(99),
        display_qty: Qty(5),
        expire_time: Nanos(126),
        stp_id: 2_362,
        symbol: SymbolId(48),
        account: Account(4_711),
        side: Side::Sell,
        time_in_force: TimeInForce::Gtd,
        exec_inst: 1,
        stp: StpInstruction::Decrement,
        qty_scale: 8,
        reserved: [0; 3],
    };
    let parts: Vec<_> = order.parts(stamp(), SessionSlot(3)).flat_map(numbered).collect();
    let frame = framed(MAX_SERVER_FRAME_BYTES, |out| server::encode_report(&parts, &ENVELOPE, out));
    ("142_OpenOrder", NoticeBody::OpenOrder(order), frame)
}

/// The notices, with their frames.
pub(crate) fn all() -> Vec<(&'static str, NoticeBody, Vec<u8>)> {
    let instrument = InstrumentNotice {
        tick: Price(5_000_000),
        price_min: Price(10_000_000),
        price_max: Price(9_000_000_000_000),
        lot: Qty(100),
        qty_max: Qty(1_140_000),
        protection: Price(250_000_000),
        symbol: SymbolId(49),
        qty_scale: 8,
        stp: StpInstruction::CancelResting,
        phase: TradingPhase::Halt,
        listing: Listing::Suspended,
        name: Name::cut("BTC-€"),
    };
    let end = InstrumentsEnd { request_id: 320, count: 393 };
    let page = OpenOrdersEnd { request_id: 7, count: 256, cursor: 91 };
    let bust = ExecBust {
        order_id: OrderId(4_294_967_333),
        cl_ord_id: ClOrdId(1_100_001),
        exec_id: ExecId(17_000),
        exec_ref_id: ExecId(19),
        trd_match_id: TrdMatchId(880),
        last_px: Price(101_250_000_000),
        last_qty: Qty(32),
        symbol: SymbolId(48),
        account: Account(4_711),
        side: Side::Sell,
        reserved: [0; 7],
    };
    let stamp = stamp();
    let slot = SessionSlot(3);
    let frame = |report| {
        framed(MAX_SERVER_FRAME_BYTES, |out| {
            server::encode_report(&numbered(report), &ENVELOPE, out)
        })
    };
    let older = [
        (
            "125_SecurityDefinition",
            NoticeBody::Instrument(instrument),
            definition(&instrument, &product()),
        ),
        (
            "126_SecurityListEnd",
            NoticeBody::InstrumentsEnd(end),
            frame(Report::instruments_end(stamp, slot, &end)),
        ),
        (
            "127_ExecutionReportTradeCancel",
            NoticeBody::Bust(bust),
            frame(Report::exec_bust(stamp, slot, &bust)),
        ),
        ("128_MemoReport", NoticeBody::Memo(memo()), frame(Report::memo(stamp, slot, &memo()))),
        open_order(),
        (
            "143_OpenOrdersEnd",
            NoticeBody::OpenOrdersEnd(page),
            frame(Report::open_orders_end(stamp, slot, &page)),
        ),
    ];
    older
        .into_iter()
        .chain(super::ledger::notices())
        .chain(super::firm_queries::notices())
        .chain(super::quotes::notices())
        .collect()
}
