//! Benchmark rows of a market maker, whose quotes lie within the spread of the book.

use super::floods::flood;
use crate::desk::{Desk, frame};
use crate::venue::{LARGE, Market, Used, Venue, enter, price};
use anyhow::{Result, ensure};
use gavel_client::MassCancel;
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    Account, ClOrdId, MassQuote, ProtectionLimits, ProtectionRequest, Qty, QuoteEntry, QuoteSide,
    Side,
};
use gavel_wire::client::{encode_mass_quote, encode_protection, encode_quote_cancel};

/// The quotes that a trip cancels, if [`SESSIONS_MAX`] sessions can have so many.
const TRIPPED: usize = 20_000;
const SESSIONS_MAX: usize = 64;

/// The frames that quote every instrument so many cents from the mid price, and their number.
fn refresh(market: &Market, account: Account, cents: i64) -> (Vec<u8>, usize) {
    let [bid, ask] = [-cents, cents].map(|cents| QuoteSide::new(Qty(10), price(cents)));
    let entries = Vec::from_iter(market.symbols().map(|it| QuoteEntry::new(it, bid, ask)));
    let asked = MassQuote { quote_id: 1, account, ..MassQuote::default() };
    let parts = entries.chunks(QUOTE_ENTRIES_MAX);
    let count = parts.len();
    (parts.flat_map(|part| frame(|out| encode_mass_quote(&asked, part, out))).collect(), count)
}

pub(super) fn mass_quotes(venue: &mut Venue) -> Result<f64> {
    const PAIRS: usize = 3;
    let (market, quiet) = venue.with_book(Used::None)?;
    let desk = Desk::open_for_quotes(market.node)?;
    let [(narrow, count), (wide, _)] = [4, 5].map(|cents| refresh(market, Account(0), cents));
    let piece = [narrow, wide].concat().repeat(PAIRS);
    let figure = quiet.during(|| flood(&desk, &piece, |heard| heard.all, 2 * PAIRS * count))?;
    let all = MassCancel::all(ClOrdId(1)).into();
    desk.ask(&frame(|out| encode_quote_cancel(&all, out)), |heard| heard.receipts, 1)?;
    ensure!(desk.heard().cancelled == 2 * u64::from(market.size.instruments), "quotes are lacking");
    Ok(figure)
}

pub(super) fn trip(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::None)?;
    let account = Account(u32::MAX / 2 + market.id() as u32);
    let each = 2 * market.symbols().count();
    let (quotes, count) = refresh(market, account, 5);
    let limits = ProtectionLimits { fills_max: 1, window_ms: 1_000, ..Default::default() };
    let protect = frame(|out| encode_protection(&ProtectionRequest::set(1, account, limits), out));
    let open = |_| {
        let desk = Desk::open_for_quotes(market.node)?;
        desk.ask(&[&protect[..], &quotes].concat(), |heard| heard.all, 1 + count as u64)?;
        Ok(desk)
    };
    let sessions = TRIPPED.div_ceil(each).min(SESSIONS_MAX);
    let desks = (0..sessions).map(open).collect::<Result<Vec<_>>>()?;
    quiet.during(|| {
        enter(&market.holder, [market.order(LARGE, Side::Buy, 1, 5)])?;
        desks.iter().try_for_each(|desk| desk.wait(|heard| heard.cancelled, each as u64))
    })
}
