//! Fills a page with a firm's fills of the current trading day, from the stored trades.
//!
//! Invariants: a firm gets the fills of its accounts. A key without a firm gets those of its own
//! sessions, and a FIX session without one only its own. A page has both sides of a trade or none.
//! Limits: [`CHUNKS_PER_PAGE`].
//! Not here: when a page is served (report_server.rs), sending it (egress/past_fills.rs).

use crate::resend_fetch_messages::{Answer, Fetch, Flow, PAGE_BYTES, Page};
use crate::trades::{Collector, Cursor, Filter, StoredTrades, Trade};
use gavel_contract::{Codec, FileStore, OrderMachine};
use gavel_session::{Session, Sessioned};
use gavel_types::{BustSide, FillsCursor, FillsEnd, FirmId, Nanos, PastFill, Side, TradingDay};
use gavel_wire::server::{self, FILL_FRAME_BYTES};

/// Most chunks of trades that are read for one page.
const CHUNKS_PER_PAGE: usize = 4;

pub(super) fn fill<M: OrderMachine>(
    fetch: &mut Fetch,
    (machine, stored): (&Sessioned<M>, &StoredTrades),
    now: Nanos,
    (files, codec): (&mut impl FileStore, &mut impl Codec),
) -> Answer {
    let asker = machine.slot(&fetch.uuid).map(|slot| &machine.sessions()[slot.0 as usize]);
    let (Flow::Fills(query), Some(asker)) = (fetch.flow, asker) else {
        return Answer::Gone { oldest: fetch.until };
    };
    let mut days = Collector::default();
    let symbols = (0..).map_while(|nth| machine.machine().nth_symbol(nth));
    let first_day = symbols.map(|symbol| days.day(machine, symbol, now)).min();
    let today = first_day.unwrap_or(TradingDay::utc(now))..=TradingDay(u16::MAX);
    let mut wanted = Filter::default();
    if asker.firm != FirmId::NONE {
        wanted.add_firm(asker.firm);
    }
    let after = Cursor { index: query.after.index, nth: query.after.nth };
    let mut has_gap =
        stored.gaps(after).iter().any(|gap| today.contains(&gap.days[1]) && !gap.ids.is_empty());
    let mut pieces = stored.pieces(after).filter(|piece| piece.may_have(&today, &wanted));
    let page = &mut fetch.page;
    page.bytes.clear();
    let mut next = after;
    let mut is_full = false;
    'pieces: for piece in pieces.by_ref().take(CHUNKS_PER_PAGE) {
        let rows = piece.read(files, codec);
        has_gap |= rows.is_err();
        for trade in rows.iter().flatten().filter(|row| row.cursor() > after) {
            is_full = page.bytes.len() + 3 * FILL_FRAME_BYTES > PAGE_BYTES;
            if is_full {
                break 'pieces;
            }
            next = trade.cursor();
            let is_trade = !trade.is_bust && trade.transfer == 0;
            let own = (0..2).filter(|side| is_trade && is_own(asker, &trade.sides[*side]));
            for side in own.filter(|_| trade.day >= days.day(machine, trade.symbol, now)) {
                let is_busted = stored.busted_by(trade.id).is_some();
                let fill = fill_of(trade, side, query.request_id, is_busted);
                append(page, |out| server::past_fill(&fill, out));
            }
        }
        next = next.max(piece.extent().to);
    }
    let end = FillsEnd {
        request_id: query.request_id,
        next: FillsCursor { index: next.index, nth: next.nth },
        is_last: !is_full && pieces.next().is_none(),
        has_gap,
    };
    append(page, |out| server::fills_end(&end, out));
    page.from_bytes = 0;
    page.to_bytes = page.bytes.len();
    Answer::Filled
}

fn is_own(asker: &Session, side: &BustSide) -> bool {
    let shares_key = side.key_id == asker.key_id && asker.uuid.fix_id().is_none();
    match asker.firm {
        FirmId::NONE => {
            side.session == asker.uuid
                || side.firm == FirmId::NONE && shares_key && side.session.fix_id().is_none()
        }
        firm => side.firm == firm,
    }
}

/// The buyer's fill for `side` 0, and the seller's for 1.
fn fill_of(trade: &Trade, side: usize, request_id: u64, is_busted: bool) -> PastFill {
    let BustSide { session, order_id, cl_ord_id, exec_id, account, .. } = trade.sides[side];
    let own_side = [Side::Buy, Side::Sell][side];
    PastFill {
        request_id,
        session,
        order_id,
        cl_ord_id,
        exec_id,
        trd_match_id: trade.id,
        time: trade.time,
        price: trade.price,
        qty: trade.qty,
        qty_scale: trade.qty_scale,
        symbol: trade.symbol,
        account,
        side: own_side,
        is_aggressor: trade.aggressor() == Some(own_side),
        is_busted,
        fee: trade.funds.fees[side],
        fee_asset: trade.assets[1],
    }
}

fn append(page: &mut Page, encode: impl FnOnce(&mut [u8]) -> usize) {
    let mut frame = [0; FILL_FRAME_BYTES];
    let bytes = encode(&mut frame);
    page.bytes.extend_from_slice(&frame[..bytes]);
}
