//! A day's postings, transfers and balances from an order archive, by a replay.

use super::postings::period;
use super::{LedgerExport, Rows};
use crate::replay::{History, Played, Player};
use crate::span::{Moment, Span};
use anyhow::{Result, bail, ensure};
use gavel_api::model::RowFormat;
use gavel_book::Book;
use gavel_contract::{Discard, Plan, StepResult};
use gavel_pipeline::trades::{Collector, SymbolNames, TransferReader};
use gavel_session::Sessioned;
use gavel_types::{LogRecord, Nanos, TradingDay};

/// Takes what a replay finds of a day's money.
pub trait Bookkeeper {
    /// Takes the state before the day's first record.
    fn open(&mut self, machine: &Sessioned<Book>) -> Result<()>;

    /// Takes whole lines of the export.
    fn post(&mut self, lines: &str) -> Result<()>;
}

struct Poster<'a, B> {
    keeper: &'a mut B,
    collector: Option<Collector>,
    export: &'a LedgerExport,
    transfers: TransferReader,
    rows: Rows,
}

impl<B: Bookkeeper> Player for Poster<'_, B> {
    fn begin(&mut self, machine: &Sessioned<Book>, plan: &Plan) -> Result<()> {
        let collector = Collector::new(SymbolNames::new(&plan.book.symbols));
        self.collector.replace(collector).map_or_else(|| self.keeper.open(machine), |_| Ok(()))
    }

    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        let collector = self.collector.get_or_insert_default();
        let mut progress = StepResult::Paused;
        while progress == StepResult::Paused {
            progress = collector.apply(machine, record, &mut Discard);
            collector.trades(machine, |row| {
                let transfer = self.transfers.read(row);
                self.export.add(&mut self.rows, (row, transfer.as_ref()), machine.rollbacks());
            });
            self.keeper.post(self.rows.text.drain(..).as_str())?;
        }
        Ok(())
    }
}

/// The records of a date in UTC; without one, all.
fn span_of(day: Option<TradingDay>) -> Span {
    let before = |time: Nanos| Moment::Time(Nanos(time.0.saturating_sub(1)));
    day.map_or(Span::ALL, |_| Span {
        after: before(period(day).start),
        until: before(period(day).end),
    })
}

/// Replays a date in UTC, or all that a history has kept.
///
/// # Errors
/// If the history cannot be read, or lacks some of those records and `is_partial` is false.
pub fn replay_postings(
    history: &History,
    (day, is_partial): (Option<TradingDay>, bool),
    (export, format): (&LedgerExport, RowFormat),
    keeper: &mut impl Bookkeeper,
) -> Result<Played> {
    let transfers = TransferReader::default();
    let mut poster =
        Poster { keeper, collector: None, export, transfers, rows: export.rows(format) };
    let played = history.replay(span_of(day), &mut poster)?;
    poster.keeper.post(&poster.rows.text)?;
    let remedy = "Read another member's, or accept that with --partial";
    let has_start = day.is_none() || span_of(day).after.covers(&played.start);
    ensure!(
        has_start || is_partial,
        "the archive lacks records up to {}. {remedy}",
        played.start.index
    );
    if let Some(gap) = played.gaps.first().filter(|_| !is_partial) {
        bail!("the archive lacks records {} to {}. {remedy}", gap.first, gap.last);
    }
    Ok(played)
}

/// Replays up to the end of a date in UTC, or of the history.
///
/// # Errors
/// If the history cannot be read, or lacks the state at that moment.
pub fn replay_until(history: &History, day: Option<TradingDay>) -> Result<Played> {
    let until = span_of(day).until;
    let played = history.replay(Span { after: until, until }, &mut ())?;
    let last = played.end.last;
    let is_known = until.covers(&last) && played.gaps.iter().all(|gap| gap.last <= last.index);
    ensure!(is_known, "the archive lacks the records of that moment. Read another member's");
    Ok(played)
}
