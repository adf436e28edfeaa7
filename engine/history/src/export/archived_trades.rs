//! Trades, positions and summaries from an order archive, as a node would answer them.
//!
//! A replay first writes the trades to a temporary file, the *spool*. Only at its end is it known
//! which trades are busted, and which instrument and firm the request's names refer to. If a
//! busted trade lies before the replayed records, a second replay finds it.
//!
//! Limits: memory holds a state for each replay, the busted trades and the sums, but no other
//! trades.

use super::cursors::NamedCursor;
use super::positions_and_summaries::{Page, Position, Summary};
use super::resolve_trade_request::{all_transitions, select};
use super::reused_instrument_names::Namesakes;
use super::splits::Splits;
use super::trade_store_scan::Selection;
use super::{FixOrders, Rows, Sides, TRADE_COLUMNS, parse_date, trades_with_fix_ids};
use crate::archive::is_before;
use crate::replay::{History, Played, Player, Replayed};
use crate::span::{Moment, Span};
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::model::{Export, TradeQuery};
use gavel_book::Book;
use gavel_contract::{OrderMachine, Plan};
use gavel_pipeline::trades::{Collector, Cursor, SymbolNames, Trade};
use gavel_session::{Rollback, Sessioned};
use gavel_types::{Index, LogRecord, Nanos, Stamp, TradingDay, TrdMatchId};
use gavel_venue::{BustDays, CLOSE_BUST_NS};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Seek, Write};
use zerocopy::{IntoBytes, TryFromBytes};

const HOUR_NS: u64 = 3_600_000_000_000;
/// The export's text is passed to the caller in pieces of about this many bytes.
const TEXT_BYTES: usize = 64 << 10;

/// The trades of a replay.
pub struct ArchivedTrades {
    spool: BufReader<File>,
    count: u64,
    /// The ids of the busted trades, each with its trade once that has been found.
    busts: BTreeMap<TrdMatchId, Option<(Trade, Sides)>>,
    selection: Selection,
    namesakes: [Option<Namesakes>; 2],
    query: TradeQuery,
    rollbacks: Vec<Rollback>,
    splits: Splits,
    /// The records that may hold wanted trades, and that the archive lacks.
    pub missing: Vec<String>,
    /// The last pruned record, if the query is for all trades that the archive has kept.
    pub pruned_to: Option<Stamp>,
    /// The archive's last record, if later ones may hold wanted trades.
    pub ends_at: Option<Stamp>,
}

struct Spooler<'a> {
    fix: FixOrders<'a>,
    collector: Collector,
    spool: BufWriter<File>,
    count: u64,
    busts: BTreeMap<TrdMatchId, Option<(Trade, Sides)>>,
    /// The last trade before the replayed records.
    last_before: Option<TrdMatchId>,
    /// The times of the busted trades up to `last_before`.
    earlier: BTreeSet<Nanos>,
    day: Option<TradingDay>,
    /// The restored snapshots that precede the requested day, which needs no record up to them.
    before_day: Vec<Index>,
    /// The hour of the last record. Once in each hour, `is_done` is set if the requested trading
    /// day takes no more busts.
    hour: u64,
    is_done: bool,
}

impl Player for Spooler<'_> {
    fn pass(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        self.fix.pass(record, machine)
    }

    fn restored(&mut self, state: &Replayed) {
        self.fix.restored(state);
        // A spooled trade proves that the day has begun, even if an edit has set the calendar back.
        if self.count == 0
            && self.day.is_some_and(|day| is_before(&state.machine, state.last.time, day))
        {
            self.before_day.push(state.last.index);
        }
    }

    fn begin(&mut self, machine: &Sessioned<Book>, plan: &Plan) -> Result<()> {
        self.fix.complete(machine);
        self.last_before.get_or_insert(machine.machine().last_trade());
        self.collector = Collector::new(SymbolNames::new(&plan.book.symbols));
        Ok(())
    }

    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        let now = record.stamp.time;
        let mut written = Ok(());
        trades_with_fix_ids::apply(
            (&mut self.collector, &mut self.fix),
            record,
            machine,
            |trade, sides| {
                if written.is_ok() && self.day.is_none_or(|day| day == trade.day) {
                    self.busts.extend(trade.is_bust.then_some((trade.id, None)));
                    self.earlier.extend((Some(trade.id) <= self.last_before).then_some(trade.time));
                    self.count += 1;
                    written = self
                        .spool
                        .write_all(trade.as_bytes())
                        .and_then(|()| trades_with_fix_ids::write(&sides, &mut self.spool));
                }
            },
        );
        if let Some(day) = self.day
            && std::mem::replace(&mut self.hour, now.0 / HOUR_NS) != now.0 / HOUR_NS
        {
            let earlier = Nanos(now.0.saturating_sub(CLOSE_BUST_NS));
            // Go on for one more day in UTC: a later record may list an instrument in a time zone
            // where the requested day has not ended.
            self.is_done = TradingDay::utc(now).0 > day.0.saturating_add(1)
                && BustDays::at(machine, earlier).are_after(day);
        }
        written.context("cannot write a temporary file: name a folder with room in TMPDIR")
    }

    fn is_done(&self) -> bool {
        self.is_done
    }
}

impl<'a> Spooler<'a> {
    fn new(spool: File, day: Option<TradingDay>) -> Self {
        Self {
            fix: FixOrders::default(),
            collector: Collector::default(),
            spool: BufWriter::new(spool),
            count: 0,
            busts: BTreeMap::new(),
            last_before: None,
            earlier: BTreeSet::new(),
            day,
            before_day: Vec::new(),
            hour: 0,
            is_done: false,
        }
    }

    /// Spools the trades from `after` on. If that fails before the requested day's first trade,
    /// tries again from the day's own snapshot, which may lie beyond a damaged file.
    fn replay(&mut self, history: &'a History, after: Moment, export: Export) -> Result<Played> {
        // Sums need no search for the identities of earlier orders.
        let fix = || {
            if export == Export::Trades { FixOrders::new(history) } else { FixOrders::default() }
        };
        self.fix = fix();
        let played = history.replay(Span { after, until: Moment::END }, self);
        match (history.archive(), self.day) {
            (Some(archive), Some(day)) if played.is_err() && self.count == 0 => {
                self.last_before = None;
                self.fix = fix();
                let after = archive.snapshot_before(day)?;
                history.replay(Span { after, until: Moment::END }, self)
            }
            _ => played,
        }
    }

    /// Finds the busted trades that lie before the spooled ones, as far as the history has them.
    fn find_earlier(&mut self, history: &History) -> Result<()> {
        let (Some(&first), Some(&last)) = (self.earlier.first(), self.earlier.last()) else {
            return Ok(());
        };
        let collector = Collector::default();
        let busts = &mut self.busts;
        let mut finder =
            Finder { fix: FixOrders::new(history), collector, busts, last, is_done: false };
        let after = Moment::Time(Nanos(first.0.saturating_sub(1)));
        history.replay(Span { after, until: Moment::END }, &mut finder).map(drop)
    }
}

/// Gives each of `busts` its trade, if that happened by the time `last`.
struct Finder<'a> {
    fix: FixOrders<'a>,
    collector: Collector,
    busts: &'a mut BTreeMap<TrdMatchId, Option<(Trade, Sides)>>,
    last: Nanos,
    is_done: bool,
}

impl Player for Finder<'_> {
    fn restored(&mut self, state: &Replayed) {
        self.fix.restored(state);
    }

    fn pass(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        self.fix.pass(record, machine)
    }

    fn begin(&mut self, machine: &Sessioned<Book>, plan: &Plan) -> Result<()> {
        self.fix.complete(machine);
        self.collector = Collector::new(SymbolNames::new(&plan.book.symbols));
        Ok(())
    }

    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        trades_with_fix_ids::apply(
            (&mut self.collector, &mut self.fix),
            record,
            machine,
            |trade, sides| {
                if let Some(found) = self.busts.get_mut(&trade.id) {
                    found.get_or_insert((*trade, sides));
                }
            },
        );
        self.is_done = record.stamp.time > self.last;
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.is_done
    }
}

impl ArchivedTrades {
    /// Replays the part of a history that the query needs. `spool` is an empty temporary file.
    ///
    /// # Errors
    /// If the history cannot be read, or the query names something that it does not have.
    pub fn collect(
        history: &History,
        (export, mut query): (Export, TradeQuery),
        spool: File,
    ) -> Result<Self> {
        let text = query.day.get_or_insert_with(|| "all".into());
        let day = parse_date(text);
        ensure!(
            day.is_some() || text == "all",
            "an archive has no day {text:?}: write YYYY-MM-DD or all"
        );
        let cursor = query.after.as_deref().and_then(NamedCursor::parse);
        // Without its night, a trading day begins less than two days before its date does in UTC.
        let eve =
            |day: TradingDay| (u64::from(day.0.saturating_sub(2)) * 24 * HOUR_NS).saturating_sub(1);
        let passed = last_passed(cursor.map_or(Cursor::START, |cursor| cursor.at));
        let mut after = day.map_or(Moment::Index(passed), |day| Moment::Time(Nanos(eve(day))));
        let mut spooler = Spooler::new(spool, day);
        let mut played = spooler.replay(history, after, export)?;
        let transitions =
            all_transitions(&played.end.machine).filter(|transition| Some(transition.day) == day);
        if let Some(night) =
            transitions.filter(|it| it.at().0 <= eve(it.day)).map(|it| it.at()).min()
        {
            let mut spool = spooler.spool.into_inner()?;
            spool.rewind()?;
            spooler = Spooler::new(spool, day);
            after = Moment::Time(Nanos(night.0 - 1));
            played = spooler.replay(history, after, export)?;
        }
        let names = SymbolNames::new(&played.plan.book.symbols);
        let end = &played.end;
        if let Some(cursor) = cursor {
            ensure!(
                !cursor.is_newer_than(end.machine.rollbacks()),
                "the cursor {cursor} is of a newer history than this archive's record {}. The \
                 archive may be behind, or be the side that a rollback has undone. Keep your \
                 rows, and ask a node of the venue or read its current archive",
                end.last.index
            );
        }
        let selection = select(&end.machine, &names, &query, end.last.time)
            .map_err(|problem| anyhow!("{}", problem.detail))?;
        spooler.find_earlier(history)?;
        let mut spool = spooler.spool.into_inner()?;
        spool.rewind()?;
        // A query for all kept trades is not incomplete merely because the oldest were pruned.
        let is_pruned = history.archive().is_some_and(|it| it.is_pruned());
        let pruned_to = (is_pruned && after == Moment::BEGINNING).then_some(played.start);
        let after = pruned_to.map_or(after, |start| Moment::Index(start.index));
        let missing = missing(&played, after, passed, &spooler.before_day);
        let Spooler { count, busts, .. } = spooler;
        let is_over = day.is_some_and(|it| BustDays::at(&end.machine, end.last.time).are_after(it));
        let ends_at = (!is_over).then_some(end.last);
        let spool = BufReader::new(spool);
        let rollbacks = end.machine.rollbacks().to_vec();
        let splits = Splits::of(end.machine.reference_data(), selection.until);
        let namesakes = Namesakes::of(&query, &selection);
        Ok(Self {
            spool,
            count,
            busts,
            selection,
            namesakes,
            query,
            rollbacks,
            splits,
            missing,
            pruned_to,
            ends_at,
        })
    }

    /// The position up to which trades were read.
    #[must_use]
    pub fn cursor(&self) -> String {
        NamedCursor::new(Cursor::end_of(self.selection.until), &self.rollbacks).to_string()
    }

    /// Formats the trades, positions or summary, and calls `take` with pieces of whole lines.
    /// Returns the namesakes of the instrument and those of the firm, each as `id:ID, id:ID`.
    ///
    /// # Errors
    /// If the spool cannot be read, or a sum is too large.
    pub fn write(
        mut self,
        export: Export,
        mut take: impl FnMut(&str),
    ) -> Result<[Option<String>; 2]> {
        let too_large = "a sum has more digits than 128 bits hold: add up the trades instead";
        let TradeQuery { format, is_by_firm, .. } = self.query.clone();
        let firm = self.selection.firm;
        match export {
            Export::Trades => {
                let mut rows = Rows::new(format, TRADE_COLUMNS);
                let rollbacks = std::mem::take(&mut self.rollbacks);
                self.scan(|trade, is_busted| {
                    rows.trade(trade, is_busted, &rollbacks);
                    if rows.text.len() >= TEXT_BYTES {
                        take(&std::mem::take(&mut rows.text));
                    }
                    Ok(())
                })?;
                take(&rows.text);
            }
            Export::Positions => {
                let mut page = Page::<Position>::new(0, usize::MAX, self.splits.clone());
                self.sum(|trade| page.add(trade, firm, is_by_firm).context(too_large))?;
                take(&page.text(format).context(too_large)?);
            }
            Export::Postings | Export::Transfers => {
                unreachable!("the ledger's exports have a replay of their own")
            }
            Export::Summary => {
                let mut page = Page::<Summary>::new(0, usize::MAX, self.splits.clone());
                self.sum(|trade| page.add(trade).context(too_large))?;
                take(&page.text(format));
            }
        }
        Ok(self.namesakes.map(|it| it?.list()))
    }

    fn sum(&mut self, mut add: impl FnMut(&Trade) -> Result<()>) -> Result<()> {
        self.scan(|(trade, _), is_busted| if is_busted { Ok(()) } else { add(trade) })
    }

    /// Calls `visit` with each spooled trade or bust that the query selects, and its busted flag.
    fn scan(&mut self, mut visit: impl FnMut((&Trade, &Sides), bool) -> Result<()>) -> Result<()> {
        let mut bytes = [0; size_of::<Trade>()];
        for _ in 0..self.count {
            self.spool.read_exact(&mut bytes)?;
            let row =
                Trade::try_read_from_bytes(&bytes).ok().context("a temporary file is damaged")?;
            let sides = trades_with_fix_ids::read(&mut self.spool)?;
            // A bust's entry lacks the aggressor and the names at the time, so take the original
            // trade.
            let busted =
                self.busts.get_mut(&row.id).map(|it| &*it.get_or_insert((row, sides.clone())));
            let (busted, sides) = busted.map_or((None, &sides), |it| (Some(it.0), &it.1));
            for namesakes in self.namesakes.iter_mut().flatten().filter(|it| it.period.wants(&row))
            {
                namesakes.note(&busted.unwrap_or(row));
            }
            if self.selection.wants(&row) {
                let shown = Trade { index: row.index, nth: row.nth, ..busted.unwrap_or(row) };
                visit(
                    (&shown, sides),
                    row.is_bust || busted.is_some() && !self.selection.has_bust_rows,
                )?;
            }
        }
        Ok(())
    }
}

/// The last record that lies wholly before the cursor.
fn last_passed(cursor: Cursor) -> Index {
    let is_within = cursor != Cursor::end_of(cursor.index);
    Index(cursor.index.0.saturating_sub(u64::from(is_within)))
}

fn missing(played: &Played, after: Moment, passed: Index, before_day: &[Index]) -> Vec<String> {
    let is_needed = |last: Index| last > passed && !before_day.contains(&last);
    let start = played.start;
    let lacks_start = !after.covers(&start) && is_needed(start.index);
    let gaps = played.gaps.iter().filter(|gap| is_needed(gap.last));
    let gaps = gaps.map(|gap| format!("records {} to {}", gap.first, gap.last));
    lacks_start.then(|| format!("records up to {}", start.index)).into_iter().chain(gaps).collect()
}
