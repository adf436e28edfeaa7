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
use crate::control::members::Role;
use crate::history::cursors::{NamedCursor, basis, parse_basis};
use crate::history::reused_names::Namesakes;
use crate::history::totals::{Page, Position, Summary};
use crate::history::trade_filter::{Days, Missing, Scanned, Selection, Store};
use crate::history::trade_query::{current_days, id_words, lacks, named, select};
use crate::history::{Rows, TRADE_COLUMNS};
use crate::venue::shadow_queries::SHADOW_WAIT;
use crate::wait::CHANGE_TIMEOUT;
use gavel_api::Problem;
use gavel_api::model::{Export, ExportPage, TradeQuery};
use gavel_book::Book;
use gavel_contract::Clock;
use gavel_io::files::DataFiles;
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
const PAGE_BYTES_MAX: usize = 16 << 20;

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
        if !places.is_empty() && self.reference_handle.replicator.is_some() {
            // The check begins a repair. If the shadow is busy, scrubbing does so later.
            let _ = self.reference_handle.ask_stores(SHADOW_WAIT, move |state| {
                places.into_iter().for_each(|place| state.check_trades(place));
            });
        }
    }

    fn is_witness(&self) -> bool {
        let status = self.reference_handle.replicator.as_ref().and_then(|it| it.status());
        status.is_some_and(|status| {
            status.members.iter().any(|it| it.node == status.node && it.role == Role::Witness)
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
        let mut query = query.clone();
        let earlier = if query.from.is_some() { query.after.take() } else { None };
        let query = &query;
        self.reference_handle.catch_up(query.consistency)?;
        let at = query.at_ns.map_or_else(|| self.clock.now().utc, Nanos);
        if export == Export::Postings {
            return self.export_postings(query, at);
        }
        let (asked, names) = (query.clone(), Arc::clone(&self.symbol_names));
        let (selection, today, stored, rollbacks, is_fetching) =
            self.reference_handle.ask_stores(CHANGE_TIMEOUT, move |state| {
                let selection = select(state.machine(), &names, &asked, at);
                let today = selection
                    .as_ref()
                    .ok()
                    .and_then(|it| first_needed_day(state.machine(), it, &asked, at));
                let selection = selection.map(|it| (id_words(state.machine(), &names, &it), it));
                let rollbacks = state.machine().rollbacks().to_vec();
                (selection, today, state.trades().cloned(), rollbacks, state.lacks_history())
            })?;
        let (([symbol, firm], mut selection), mut store) = (selection?, self.trade_store(stored)?);
        let end = NamedCursor::new(Cursor::end_of(selection.until), &rollbacks);
        if query.from.is_some() {
            selection.after = start_of_sums(earlier.as_deref(), end.history)?;
        }
        let ((text, scanned, from), unidentified) = match export {
            Export::Trades => {
                let mut search = Search::new(self, end.history, is_fetching && !query.is_partial);
                (trades(&selection, (&mut store, &mut search), query, &rollbacks)?, search.finish())
            }
            _ => (sums(export, &selection, &mut store, query)?, 0),
        };
        self.report_damage(&scanned.missing);
        // A request for all kept trades is not incomplete merely because the oldest were dropped.
        // It is if a member may still supply them, or if some of today's are among them.
        let kept_from = today.map(|day| store.stored.kept_from(day, is_fetching));
        let is_expected = |it: &Missing| kept_from.is_some_and(|start| it.gap.to <= start);
        if !query.is_partial && !scanned.missing.iter().all(is_expected) {
            let remedy = "Ask another node, or accept that with partial=true (--partial).";
            return Err(lacks(&scanned.missing, remedy));
        }
        let cursor = NamedCursor::new(scanned.cursor, &rollbacks).to_string();
        let start = kept_from.unwrap_or(selection.after);
        let next = (!scanned.is_finished || from.is_some()).then(|| TradeQuery {
            day: query.day.clone().or_else(|| query.after.is_none().then(|| "current".into())),
            after: if from.is_some() { basis(end.history, start) } else { Some(cursor.clone()) },
            symbol: symbol.clone(),
            firm: firm.clone(),
            from,
            until: Some(selection.until.0),
            at_ns: Some(at.0),
            has_bust_rows: Some(selection.has_bust_rows).filter(|_| export == Export::Trades),
            ..query.clone()
        });
        let missing = (!scanned.missing.is_empty()).then(|| named(&scanned.missing));
        // A follower waits only seconds for a page.
        let chunks_max = if selection.has_bust_rows { PAGE_CHUNKS_MAX } else { usize::MAX };
        let namesakes =
            Namesakes::of(query, &selection).map(|it| it?.search(&mut store, chunks_max));
        Ok(ExportPage { text, cursor, next, missing, unidentified, symbol, firm, namesakes })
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

/// A page's text, how far the trade store was read, and the sort key of the next page's first row
/// (only for positions and summaries).
type Answer = (String, Scanned, Option<u128>);

fn trades(
    selection: &Selection,
    (store, search): (&mut Store, &mut Search<'_>),
    query: &TradeQuery,
    rollbacks: &[Rollback],
) -> Result<Answer, Problem> {
    let (mut rows, mut room) = (Rows::new(query.format, TRADE_COLUMNS), query.limit);
    let (began, mut failure) = (Instant::now(), None);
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
    failure.map_or(Ok((rows.text, scanned, None)), Err)
}

fn sums(
    export: Export,
    selection: &Selection,
    store: &mut Store,
    query: &TradeQuery,
) -> Result<Answer, Problem> {
    let mut scan = |add: &mut dyn FnMut(&Trade) -> Option<()>| {
        selection.scan(store, usize::MAX, |trade, is_busted| {
            if is_busted || add(trade).is_some() { Continue(()) } else { Break(()) }
        })
    };
    let from = query.from.unwrap_or(0);
    let (scanned, text, next) = if export == Export::Positions {
        let mut page = Page::<Position>::new(from, query.limit);
        let scanned = scan(&mut |trade| page.add(trade, selection.firm, query.is_by_firm));
        (scanned, page.text(query.format), page.next)
    } else {
        let mut page = Page::<Summary>::new(from, query.limit);
        (scan(&mut |trade| page.add(trade)), Some(page.text(query.format)), page.next)
    };
    let too_large =
        "A sum has more digits than 128 bits hold. Add up `gavel venue trades` instead.";
    let text = text.filter(|_| scanned.is_finished);
    Ok((text.ok_or_else(|| Problem::conflict("sum_too_large", too_large))?, scanned, next))
}
