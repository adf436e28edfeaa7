//! Answers requests for trades, positions and summaries, at any node.
//!
//! The shadow only copies the store's index and looks up names and days. The files are read on the
//! caller's thread.
//!
//! Invariants: all pages of one export show the state after the same record. An answer that lacks
//! trades is refused, unless the caller accepts that; then it names them.
//! Limits: [`PAGE_CHUNKS_MAX`]; but each page of positions or summaries reads all selected trades,
//! and a first page may read its whole period in search of [`Namesakes`].

use super::fix_order_ids::Search;
use crate::admin::service::Service;
use crate::poll_with_deadline::CHANGE_TIMEOUT;
use crate::venue::shadow_queries::SHADOW_WAIT;
use gavel_api::Problem;
use gavel_api::model::ClusterRole;
use gavel_api::model::{Export, ExportPage, TradeQuery};
use gavel_book::Book;
use gavel_contract::Clock;
use gavel_history::export::cursors::{NamedCursor, basis, parse_basis};
use gavel_history::export::positions_and_summaries::{Page, Position, Summary};
use gavel_history::export::resolve_trade_request::{current_days, id_words, lacks, named, select};
use gavel_history::export::reused_instrument_names::Namesakes;
use gavel_history::export::splits::Splits;
use gavel_history::export::trade_store_scan::{Days, Missing, Scanned, Selection, Store};
use gavel_history::export::{Rows, TRADE_COLUMNS};
use gavel_io::file_store::DataFiles;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::trades::{Cursor, StoredTrades, Trade};
use gavel_session::{Rollback, Sessioned};
use gavel_types::{Nanos, TradingDay};
use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Most chunks of the trade store that are read for one page of trades. A page for a symbol or firm
/// with few trades may therefore be short.
pub(super) const PAGE_CHUNKS_MAX: usize = 512;
/// A page with FIX orders ends after this time or at this size. Their texts must be searched for.
const PAGE_TIME_MAX: Duration = Duration::from_secs(1);
pub(super) const PAGE_BYTES_MAX: usize = 16 << 20;

/// What an export takes from the shadow, all as of one record.
struct ExportSource {
    selection: Selection,
    /// The selected symbol by its id, so that later pages select it even if it is renamed.
    symbol: Option<String>,
    /// The selected firm, likewise.
    firm: Option<String>,
    /// See [`first_needed_day`].
    whole_from_day: Option<TradingDay>,
    stored: Option<StoredTrades>,
    rollbacks: Vec<Rollback>,
    splits: Splits,
    /// The node lacks history that another member may still supply.
    is_fetching: bool,
}

impl Service {
    /// A reader of the files that `stored` indexes.
    pub(in crate::admin) fn trade_store(
        &self,
        stored: Option<StoredTrades>,
    ) -> Result<Store, Problem> {
        let off = "This node keeps no trades: trades.store_mib is 0, or its state is being \
                   repaired. Ask another node.";
        let stored = stored.ok_or_else(|| Problem::conflict("trades_missing", off))?;
        let codec =
            Zstd::new().map_err(|error| Problem::new(503, "no_memory", error.to_string()))?;
        Ok(Store { stored, files: DataFiles::new(&self.start.settings.data_dir, 0), codec })
    }

    /// Has a member's shadow check the chunks that a reader could not read.
    pub(in crate::admin) fn report_damage(&self, missing: &[Missing]) {
        let damaged = missing.iter().filter(|it| it.damage.is_some());
        let places: Vec<Cursor> = damaged.map(|it| it.gap.from).collect();
        if !places.is_empty() && self.reader.replicator.is_some() {
            // The check begins a repair. If the shadow is busy, scrubbing does so later.
            let _ = self.reader.committed_stores(SHADOW_WAIT, move |state| {
                places.into_iter().for_each(|place| state.check_trades(place));
            });
        }
    }

    fn is_witness(&self) -> bool {
        let status = self.reader.replicator.as_ref().and_then(|it| it.status());
        status.is_some_and(|status| {
            status.members.iter().any(|it| it.node == status.node && it.is(ClusterRole::Witness))
        })
    }

    pub(in crate::admin) fn export_trades(
        &self,
        export: Export,
        query: &TradeQuery,
    ) -> Result<ExportPage, Problem> {
        if self.is_witness() {
            let detail = "This node is a witness, which keeps no trades. Ask another node.";
            return Err(Problem::conflict("trades_missing", detail));
        }
        // On a later page of sums, `after` is no cursor: it says where the earlier pages began.
        let mut query = query.clone();
        let earlier = if query.from.is_some() { query.after.take() } else { None };
        let query = &query;
        self.reader.catch_up(query.consistency)?;
        let at = query.at_ns.map_or_else(|| self.clock.now().utc, Nanos);
        if matches!(export, Export::Postings | Export::Transfers) {
            return self.export_ledger(export, query, at);
        }

        let ExportSource {
            mut selection,
            symbol,
            firm,
            whole_from_day,
            stored,
            rollbacks,
            splits,
            is_fetching,
        } = self.export_source(query.clone(), at)?;
        let mut store = self.trade_store(stored)?;
        let end = NamedCursor::new(Cursor::end_of(selection.until), &rollbacks);
        if query.from.is_some() {
            selection.after = start_of_sums(earlier.as_deref(), end.history)?;
        }
        let mut unidentified = 0;
        let ScannedPage { text, scanned, next_key } = if export == Export::Trades {
            let mut search = Search::new(self, end.history, is_fetching && !query.is_partial);
            let page = trades(&selection, &mut store, &mut search, query, &rollbacks)?;
            unidentified = search.finish();
            page
        } else {
            sums(export, &selection, splits, &mut store, query)?
        };
        self.report_damage(&scanned.missing);

        // A request for all kept trades is not incomplete merely because the oldest were dropped.
        // It is if a member may still supply them, or if some of today's are among them.
        let kept_from = whole_from_day.map(|day| store.stored.kept_from(day, is_fetching));
        let is_expected = |it: &Missing| kept_from.is_some_and(|start| it.gap.to <= start);
        if !query.is_partial && !scanned.missing.iter().all(is_expected) {
            let remedy = "Ask another node, or accept that with partial=true (--partial).";
            return Err(lacks(&scanned.missing, remedy));
        }

        let cursor = NamedCursor::new(scanned.cursor, &rollbacks).to_string();
        let start = kept_from.unwrap_or(selection.after);
        let has_next_page = !scanned.is_finished || next_key.is_some();
        let next = has_next_page.then(|| TradeQuery {
            day: query.day.clone().or_else(|| query.after.is_none().then(|| "current".into())),
            after: if next_key.is_some() {
                basis(end.history, start)
            } else {
                Some(cursor.clone())
            },
            symbol: symbol.clone(),
            firm: firm.clone(),
            from: next_key,
            until: Some(selection.until.0),
            at_ns: Some(at.0),
            has_bust_rows: (export == Export::Trades).then_some(selection.has_bust_rows),
            ..query.clone()
        });
        let missing = (!scanned.missing.is_empty()).then(|| named(&scanned.missing));
        // A follower waits only seconds for a page.
        let chunks_max = if selection.has_bust_rows { PAGE_CHUNKS_MAX } else { usize::MAX };
        let namesakes =
            Namesakes::of(query, &selection).map(|it| it?.search(&mut store, chunks_max));
        Ok(ExportPage { text, cursor, next, missing, unidentified, symbol, firm, namesakes })
    }

    /// Has the shadow resolve the query's names and days, and copy the trade store's index.
    fn export_source(&self, query: TradeQuery, at: Nanos) -> Result<ExportSource, Problem> {
        let names = Arc::clone(&self.symbol_names);
        self.reader.committed_stores(CHANGE_TIMEOUT, move |state| {
            let machine = state.machine();
            let selection = select(machine, &names, &query, at)?;
            let whole_from_day = first_needed_day(machine, &selection, &query, at);
            let [symbol, firm] = id_words(machine, &names, &selection);
            Ok(ExportSource {
                splits: Splits::of(machine.reference_data(), selection.until),
                selection,
                symbol,
                firm,
                whole_from_day,
                rollbacks: machine.rollbacks().to_vec(),
                stored: state.trades().cloned(),
                is_fetching: state.lacks_history(),
            })
        })?
    }
}

/// For the first page of all kept trades: the earliest day that must be whole, because it is a
/// current trading day or today in UTC. `None` for other requests, which need all that they select.
fn first_needed_day(
    machine: &Sessioned<Book>,
    selection: &Selection,
    query: &TradeQuery,
    now: Nanos,
) -> Option<TradingDay> {
    let is_first_page = query.after.is_none() && query.from.is_none();
    (is_first_page && matches!(selection.days, Days::All)).then(|| {
        let current = current_days(machine, selection.symbol, now).range();
        TradingDay::utc(now).min(*current.start())
    })
}

/// The cursor after which the earlier pages' sums began, given their [`basis`].
fn start_of_sums(earlier: Option<&str>, history: Option<u64>) -> Result<Cursor, Problem> {
    let (earlier_history, start) = parse_basis(earlier.unwrap_or_default())
        .ok_or_else(|| Problem::invalid("Take `from` from the header Link."))?;
    if earlier_history != history {
        let detail = "The earlier pages are of a history that was rolled back. Export again.";
        return Err(Problem::conflict("cursor_rolled_back", detail));
    }
    Ok(start)
}

/// One page of an export, as it was read from the trade store.
struct ScannedPage {
    text: String,
    /// How far the store was read.
    scanned: Scanned,
    /// For positions and summaries: the sort key of the next page's first row.
    next_key: Option<u128>,
}

fn trades(
    selection: &Selection,
    store: &mut Store,
    search: &mut Search<'_>,
    query: &TradeQuery,
    rollbacks: &[Rollback],
) -> Result<ScannedPage, Problem> {
    let mut rows = Rows::new(query.format, TRADE_COLUMNS);
    let mut room = query.limit;
    let began = Instant::now();
    let mut failure = None;
    let scanned = selection.scan_with_origin(store, PAGE_CHUNKS_MAX, |trade, is_busted, origin| {
        let Ok(sides) = search.sides(trade, origin).map_err(|why| failure = Some(why)) else {
            return Break(());
        };
        rows.trade((trade, &sides), is_busted, rollbacks);
        room -= 1;
        let is_long = trade.sides.iter().any(|it| it.session.fix_id().is_some())
            && (began.elapsed() > PAGE_TIME_MAX || rows.text.len() > PAGE_BYTES_MAX);
        if room == 0 || is_long { Break(()) } else { Continue(()) }
    });
    failure.map_or(Ok(ScannedPage { text: rows.text, scanned, next_key: None }), Err)
}

fn sums(
    export: Export,
    selection: &Selection,
    splits: Splits,
    store: &mut Store,
    query: &TradeQuery,
) -> Result<ScannedPage, Problem> {
    let mut scan = |add: &mut dyn FnMut(&Trade) -> Option<()>| {
        selection.scan(store, usize::MAX, |trade, is_busted| {
            if is_busted || add(trade).is_some() { Continue(()) } else { Break(()) }
        })
    };
    let from = query.from.unwrap_or(0);
    let (scanned, text, next_key) = if export == Export::Positions {
        let mut page = Page::<Position>::new(from, query.limit, splits);
        let scanned = scan(&mut |trade| page.add(trade, selection.firm, query.is_by_firm));
        (scanned, page.text(query.format), page.next)
    } else {
        let mut page = Page::<Summary>::new(from, query.limit, splits);
        let scanned = scan(&mut |trade| page.add(trade));
        (scanned, Some(page.text(query.format)), page.next)
    };
    let too_large =
        "A sum has more digits than 128 bits hold. Add up `gavel venue trades` instead.";
    let text = text.filter(|_| scanned.is_finished);
    let text = text.ok_or_else(|| Problem::conflict("sum_too_large", too_large))?;
    Ok(ScannedPage { text, scanned, next_key })
}
