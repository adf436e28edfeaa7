//! Answers requests for the ledger's postings and transfers, at any node.
//!
//! Invariants: those of trades.rs. A page ends between two entries.

use super::trades::{PAGE_BYTES_MAX, PAGE_CHUNKS_MAX};
use crate::admin::service::Service;
use gavel_api::Problem;
use gavel_api::model::{Export, ExportPage, TradeQuery};
use gavel_history::export::cursors::NamedCursor;
use gavel_history::export::postings::period;
use gavel_history::export::resolve_trade_request::{lacks, named, select};
use gavel_history::export::{LedgerExport, date, parse_date};
use gavel_pipeline::trades::Cursor;
use gavel_types::{Nanos, TradingDay};
use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;

impl Service {
    pub(super) fn export_ledger(
        &self,
        export: Export,
        query: &TradeQuery,
        now: Nanos,
    ) -> Result<ExportPage, Problem> {
        let asked = query.clone();
        let names = Arc::clone(&self.symbol_names);
        let (selection, stored, rollbacks) =
            self.reader.committed_with_trades(move |machine, stored| {
                (
                    select(machine, &names, &asked, now),
                    stored.cloned(),
                    machine.rollbacks().to_vec(),
                )
            })?;
        let selection = selection?;
        let mut store = self.trade_store(stored)?;
        let lists_transfers = export == Export::Transfers;
        let export = LedgerExport { lists_transfers, id: query.id.clone(), number: query.number };
        let day = match query.day.as_deref() {
            None if query.after.is_some() || export.is_look_up() => None,
            None | Some("current") => Some(TradingDay::utc(now)),
            Some(text) => parse_date(text),
        };
        let period = period(day);
        let until = Cursor::end_of(selection.until);
        let after = selection.after.max(store.before(period.start).min(until));
        let mut rows = export.rows(query.format);
        let mut room = query.limit;
        let chunks = (PAGE_CHUNKS_MAX, export.has_only_transfers());
        let scanned = store.scan_money((after, until, period.end), chunks, |row, transfer| {
            room -= usize::from(export.add(&mut rows, (row, transfer), &rollbacks));
            if room == 0 || rows.text.len() >= PAGE_BYTES_MAX { Break(()) } else { Continue(()) }
        });
        self.report_damage(&scanned.missing);
        if !query.is_partial && !scanned.missing.is_empty() {
            let remedy =
                "Ask another node or the archive, or accept that with partial=true (--partial).";
            return Err(lacks(&scanned.missing, remedy));
        }
        let cursor = NamedCursor::new(scanned.cursor, &rollbacks).to_string();
        let next = (!scanned.is_finished).then(|| TradeQuery {
            day: day.map(date),
            after: Some(cursor.clone()),
            until: Some(selection.until.0),
            ..query.clone()
        });
        let missing = (!scanned.missing.is_empty()).then(|| named(&scanned.missing));
        Ok(ExportPage { text: rows.text, cursor, next, missing, ..ExportPage::default() })
    }
}
