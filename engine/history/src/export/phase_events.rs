//! Exports each instrument's trading phases as CSV: when an order could trade, and at what
//! reference price.
//!
//! Inputs -> outputs: a replay -> a row for each instrument at the start, and one for each change.
//! Invariants: every phase has a row, even one that ends within its record. The other columns show
//! the state after the whole record.
//! Source: Commission Delegated Regulation (EU) 2017/580, articles 4(2) and 13.

use super::Cell::{self, Empty, Flag, Name, Plain};
use super::Rows;
use crate::replay::{History, Played, Player};
use crate::span::Span;
use anyhow::{Context, Result};
use gavel_api::model::RowFormat;
use gavel_book::Book;
use gavel_contract::{FeedSource, Machine, Outbox, Plan, VenueMachine};
use gavel_pipeline::trades::SymbolNames;
use gavel_session::Sessioned;
use gavel_types::{
    Body, CommandKind, Event, EventKind, Listing, LogRecord, Price, Report, ReportKind, Stamp,
    SymbolId, TradingPhase, VenueStep,
};
use gavel_venue::Amount;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io::Write;

const COLUMNS: &[&str] = &[
    "time",
    "record",
    "nth",
    "after_nth",
    "event",
    "symbol",
    "symbol_id",
    "phase",
    "state",
    "blocked",
    "reference_price",
    "indicative_price",
    "indicative_qty",
    "split",
];

/// The reports that are rows in the export of order events, and can precede a change of phase.
const ORDER_EVENTS: [ReportKind; 8] = [
    ReportKind::New,
    ReportKind::Triggered,
    ReportKind::Replaced,
    ReportKind::Restated,
    ReportKind::Trade,
    ReportKind::Canceled,
    ReportKind::Rejected,
    ReportKind::CancelReject,
];

/// The buffered rows are written out once they take this many bytes.
const WRITE_BYTES: usize = 64 << 10;

type State = Sessioned<Book>;

/// What decides whether, and around which price, an instrument trades.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Status {
    phase: TradingPhase,
    listing: Listing,
    is_blocked: bool,
    reference: Price,
}

/// Why a row is written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// The period begins, or goes on after a gap.
    Start,
    Phase(TradingPhase),
    /// A price guard has set this phase.
    Interruption(TradingPhase),
    Split,
    /// Something may have changed. There is no row unless the status has.
    Change,
}

/// An outbox that keeps a record's events of instruments, each with the number of order events
/// before it.
#[derive(Default)]
struct InstrumentEvents {
    events: Vec<(Event, u32)>,
    order_events: u32,
}

impl Outbox for InstrumentEvents {
    const KEEPS_EVENTS: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        self.order_events += u32::from(ORDER_EVENTS.map(ReportKind::code).contains(&report.kind));
    }

    fn event(&mut self, event: &Event) {
        if [EventKind::Phase, EventKind::Change].map(EventKind::code).contains(&event.kind) {
            self.events.push((*event, self.order_events));
        }
    }
}

struct Writer<W> {
    out: W,
    rows: Rows,
    names: SymbolNames,
    /// Each instrument's status in its last row.
    shown: BTreeMap<SymbolId, Status>,
    is_starting: bool,
    /// The number of rows of the present record, and of all records.
    nth: u32,
    count: u64,
}

/// Writes a header and the rows of a span. Returns the number of rows, too.
///
/// # Errors
/// If the history cannot be read, or the output cannot be written.
pub fn export(history: &History, span: Span, out: impl Write) -> Result<(Played, u64)> {
    let mut writer = Writer {
        out,
        rows: Rows::new(RowFormat::Csv, COLUMNS),
        names: SymbolNames::default(),
        shown: BTreeMap::new(),
        is_starting: true,
        nth: 0,
        count: 0,
    };
    let played = history.replay(span, &mut writer)?;
    writer.flush()?;
    Ok((played, writer.count))
}

impl<W: Write> Player for Writer<W> {
    fn begin(&mut self, _: &State, plan: &Plan) -> Result<()> {
        self.names = SymbolNames::new(&plan.book.symbols);
        self.shown.clear();
        self.is_starting = true;
        Ok(())
    }

    fn play(&mut self, record: &LogRecord, machine: &mut State) -> Result<()> {
        let stamp = record.stamp;
        self.nth = 0;
        if std::mem::take(&mut self.is_starting) {
            symbols(machine).for_each(|it| self.add(machine, (stamp, 0), it, Cause::Start));
        }
        let mut changed = adjusted_by(record, machine);
        let revision = machine.reference_data().revision();
        let mut made = InstrumentEvents::default();
        machine.apply_whole(record, &mut made);
        // A change of the venue names its instruments in events. Other requests need not.
        let mut concerns_all = machine.reference_data().revision() != revision
            && record.command.kind != CommandKind::Venue.code();
        for (event, after_nth) in made.events {
            if event.kind == EventKind::Change.code() {
                concerns_all |= event.other == 1;
                changed.insert(event.symbol);
                continue;
            }
            let phase = TradingPhase::from_code(event.flags).expect("a phase has its code");
            let cause = match event.other & Event::INTERRUPTION {
                0 => Cause::Phase(phase),
                _ => Cause::Interruption(phase),
            };
            self.add(machine, (stamp, after_nth), event.symbol, cause);
        }
        if concerns_all {
            changed.extend(symbols(machine));
        }
        for symbol in changed {
            let last_split = machine.reference_data().splits(symbol).last();
            let is_split = last_split.is_some_and(|it| it.index == stamp.index);
            let cause = if is_split { Cause::Split } else { Cause::Change };
            self.add(machine, (stamp, made.order_events), symbol, cause);
        }
        if self.rows.text.len() >= WRITE_BYTES {
            self.flush()?;
        }
        Ok(())
    }
}

impl<W: Write> Writer<W> {
    fn flush(&mut self) -> Result<()> {
        let text = std::mem::take(&mut self.rows.text);
        self.out.write_all(text.as_bytes()).context("cannot write the phases")
    }

    /// Adds an instrument's row. `after_nth` is the last order event of the record before it.
    fn add(
        &mut self,
        machine: &State,
        (stamp, after_nth): (Stamp, u32),
        symbol: SymbolId,
        cause: Cause,
    ) {
        let book = machine.machine();
        let Some((state, settings)) = book.symbol_state(symbol).zip(book.symbol_settings(symbol))
        else {
            return;
        };
        let before = self.shown.get(&symbol).copied();
        // The book's own phase may be one that was asked for and has not begun.
        let unchanged = before.map_or(state.phase, |it| it.phase);
        let (event, phase) = match cause {
            Cause::Start => ("start", unchanged),
            Cause::Phase(phase) => ("phase", phase),
            Cause::Interruption(phase) => ("price_guard", phase),
            Cause::Split => ("split", unchanged),
            Cause::Change => ("change", unchanged),
        };
        let listing = machine.reference_data().listing(symbol);
        let reference = settings.phase.reference;
        let status = Status { phase, listing, is_blocked: state.is_blocked, reference };
        if cause == Cause::Change && before == Some(status) {
            return;
        }
        self.shown.insert(symbol, status);
        self.nth += 1;
        self.count += 1;

        let is_in_call = phase.is_collecting() && state.phase == phase;
        let auction = is_in_call.then(|| book.indicative(symbol, true)).flatten();
        let split =
            machine.reference_data().splits(symbol).last().filter(|_| cause == Cause::Split);
        self.rows.row(&[
            Plain(&format!("{:.9}", gavel_text::utc(stamp.time.0))),
            Plain(&stamp.index),
            Plain(&self.nth),
            Plain(&after_nth),
            Plain(&event),
            Name(self.names.of(machine, symbol).as_str()),
            Plain(&symbol),
            Plain(&format!("{phase:?}")),
            Plain(&gavel_venue::snake_case(&listing)),
            Flag(state.is_blocked),
            optional((reference != Price::NULL).then(|| reference.decimal()).as_ref()),
            optional(auction.map(|it| it.price.decimal()).as_ref()),
            optional(
                auction.map(|it| Amount::new(it.paired.0, state.definition.qty_scale)).as_ref(),
            ),
            optional(split.map(|it| format!("{}-for-{}", it.new, it.old)).as_ref()),
        ]);
    }
}

fn optional<T: Display>(value: Option<&T>) -> Cell<'_> {
    value.map_or(Empty, |it| Plain(it))
}

fn symbols(machine: &State) -> impl Iterator<Item = SymbolId> {
    (0..).map_while(|nth| machine.machine().nth_symbol(nth))
}

/// The instruments whose reference price a record may correct after a bust, which makes no event.
fn adjusted_by(record: &LogRecord, machine: &State) -> BTreeSet<SymbolId> {
    let commits =
        matches!(record.command.parse(), Ok(Body::Venue(it)) if it.step == VenueStep::Commit);
    let steps = machine.reference_data().staged_steps().iter().take_while(|_| commits);
    steps.filter(|it| it.step == VenueStep::Reprice).map(|it| SymbolId(it.id as u32)).collect()
}
