//! What a FIX gateway reads of instruments: their bands and prices, and their last trades.
//!
//! Invariants: an answer is of one committed state, which is no older than its request. A trade is
//! named as the last one only if the store lacks no later trade.
//! Limits: [`CHUNKS_MAX`].

use super::fix_sessions::{SHADOW_WAIT, feed_positions};
use crate::admin::service::Service;
use gavel_api::Problem;
use gavel_api::model::{Consistency, FixInstrumentPrices, FixLastTrade, FixPrices};
use gavel_book::Book;
use gavel_contract::VenueMachine;
use gavel_history::export::trade_store_scan::Store;
use gavel_pipeline::trades::{Cursor, Filter, Trade};
use gavel_session::Sessioned;
use gavel_types::{AuctionCause, Price, SymbolId, TradingDay};
use std::collections::{BTreeMap, BTreeSet};

/// Most chunks of the trade store that are read for one request.
const CHUNKS_MAX: usize = 1_024;

/// A large uncross takes many records. Auction trades that are further apart are of two auctions.
const UNCROSS_PAUSE_NS_MAX: u64 = 500_000_000;

impl Service {
    pub(in crate::admin) fn read_fix_prices(
        &self,
        symbols: Vec<u32>,
        with_trades: bool,
    ) -> Result<FixPrices, Problem> {
        self.reader.catch_up(Consistency::Linearizable)?;
        let (mut prices, stored) =
            self.reader.committed_within(SHADOW_WAIT, move |machine, stored| {
                let known = symbols.iter().filter_map(|id| prices_of(machine, SymbolId(*id)));
                let positions = feed_positions(machine);
                let prices = FixPrices { instruments: known.collect(), positions };
                (prices, stored.filter(|_| with_trades).cloned())
            })?;
        if !with_trades {
            return Ok(prices);
        }
        let symbols = prices.instruments.iter().map(|it| SymbolId(it.symbol)).collect();
        let search = match self.trade_store(stored) {
            Ok(mut store) => last_trades(&mut store, symbols),
            Err(_) => Search::default(),
        };
        for instrument in &mut prices.instruments {
            let found = search.found.get(&SymbolId(instrument.symbol));
            instrument.last_trade = found.map(|it| FixLastTrade {
                time_ns: it.time.0,
                price: it.price.0,
                qty: it.qty.0,
                qty_scale: it.qty_scale,
            });
            // A bust or a split turns the last price into a reference price.
            let may_have_traded = instrument.last.or(instrument.reference).is_some();
            instrument.lacks_trades = found.is_none() && may_have_traded && !search.is_complete;
        }
        Ok(prices)
    }
}

fn prices_of(machine: &Sessioned<Book>, symbol: SymbolId) -> Option<FixInstrumentPrices> {
    let status = machine.machine().instrument_status(symbol)?;
    // Firms are shown a halt while the venue takes no orders, whatever the book's phase is.
    let phase = machine.instrument_notice(symbol)?.phase;
    let cause = if phase == status.phase { status.cause } else { AuctionCause::None };
    let units = |price: Price| (price != Price::NULL).then_some(price.0);
    Some(FixInstrumentPrices {
        symbol: symbol.0,
        phase: phase.code(),
        cause: cause.code(),
        band: [status.band_low, status.band_high].map(units),
        range: [status.range_low, status.range_high].map(units),
        reference: units(status.reference),
        last: units(status.last),
        last_trade: None,
        lacks_trades: false,
    })
}

#[derive(Default)]
struct Search {
    /// Each instrument's last trade. That of an auction has the auction's whole quantity.
    found: BTreeMap<SymbolId, Trade>,
    /// An instrument that `found` lacks has no trade that stands.
    is_complete: bool,
}

impl Search {
    /// Takes the trades that stand, newest first. Returns true while older ones may matter.
    fn take(&mut self, row: &Trade) -> bool {
        let Some(last) = self.found.get_mut(&row.symbol) else {
            self.found.insert(row.symbol, *row);
            return row.aggressor().is_none();
        };
        let is_of_auction = row.aggressor().is_none()
            && row.price == last.price
            && last.time.since(row.time) <= UNCROSS_PAUSE_NS_MAX;
        if is_of_auction {
            last.time = row.time;
            last.qty.0 = last.qty.0.saturating_add(row.qty.0);
        }
        is_of_auction
    }
}

/// Reads the store backwards, until it has the last trade of each of the `wanted` instruments.
fn last_trades(
    Store { stored, files, codec }: &mut Store,
    mut wanted: BTreeSet<SymbolId>,
) -> Search {
    let gaps = stored.gaps(Cursor::START);
    let newest_gap = gaps.iter().rfind(|gap| !gap.ids.is_empty());
    let pieces = Vec::from_iter(stored.pieces(newest_gap.map_or(Cursor::START, |gap| gap.to)));
    let any_day = TradingDay(0)..=TradingDay(u16::MAX);
    let mut search = Search::default();
    let mut chunks_read = 0;
    for piece in pieces.iter().rev() {
        let may_have = |symbol: &SymbolId| {
            let mut filter = Filter::default();
            filter.add_symbol(*symbol);
            piece.may_have(&any_day, &filter)
        };
        if !wanted.iter().any(may_have) {
            continue;
        }
        if chunks_read == CHUNKS_MAX {
            return search;
        }
        chunks_read += 1;
        let Ok(rows) = piece.read(files, codec) else { return search };
        for row in rows.iter().rev().filter(|row| !row.is_bust && row.transfer == 0) {
            let stands = stored.busted_by(row.id).is_none();
            if stands && wanted.contains(&row.symbol) && !search.take(row) {
                wanted.remove(&row.symbol);
            }
        }
    }
    Search { is_complete: newest_gap.is_none(), ..search }
}
