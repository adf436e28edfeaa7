//! Replays a range of records (a [`Span`]) into a machine, from a log or from an archive.

use super::{OTHER_CONFIGURATION, Replayed};
use anyhow::{Result, anyhow};
use gavel_book::Book;
use gavel_contract::{Discard, Machine, Plan, VenueMachine};
use gavel_pipeline::Given;
use gavel_pipeline::archive::Gap;
use gavel_session::Sessioned;
use gavel_types::{CalendarId, Index, LogRecord, Nanos, Stamp, Table, TradingDay};

/// A place in the log: just after a record, or after the last record of an instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    Index(Index),
    Time(Nanos),
}

impl Moment {
    pub const BEGINNING: Self = Self::Index(Index(0));
    pub const END: Self = Self::Index(Index(u64::MAX));

    /// True if the record lies at or before this moment.
    #[must_use]
    pub fn covers(self, record: &Stamp) -> bool {
        match self {
            Self::Index(index) => record.index <= index,
            Self::Time(time) => record.time <= time || record.index == Index(0),
        }
    }
}

/// The records between two moments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    pub after: Moment,
    pub until: Moment,
}

impl Span {
    pub const ALL: Self = Self { after: Moment::BEGINNING, until: Moment::END };

    #[must_use]
    pub fn has(&self, record: &Stamp) -> bool {
        !self.after.covers(record) && self.until.covers(record)
    }
}

impl Replayed {
    /// True if the trading day `day` has not begun for any instrument. Calendars that no instrument
    /// follows count too, because a delisted one may have traded by them.
    pub(crate) fn is_before(&self, day: TradingDay) -> bool {
        let reference_data = self.machine.reference_data();
        let now = self.last.time;
        let symbols = (0..).map_while(|nth| self.machine.machine().nth_symbol(nth));
        let all =
            reference_data.ids(Table::Calendar).filter_map(|id| id.try_into().ok()).map(CalendarId);
        let calendars = symbols.map(|symbol| reference_data.calendar_of(symbol)).chain(all);
        let latest = calendars.map(|calendar| reference_data.trading_day(calendar, now)).max();
        latest.unwrap_or(TradingDay::utc(now)) < day
    }
}

/// Receives each record of the replayed span, and applies it. An error ends the replay.
pub trait Player {
    /// Shows the player each snapshot from which the replay begins, or continues after a gap.
    fn restored(&mut self, state: &Replayed) {
        let _ = state;
    }

    /// Shows the player the state before the next record: at the span's beginning, and after a gap.
    fn begin(&mut self, machine: &Sessioned<Book>, plan: &Plan) -> Result<()> {
        let _ = (machine, plan);
        Ok(())
    }

    /// Applies a record that lies between the snapshot and the span.
    fn pass(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        ().play(record, machine)
    }

    /// Applies the whole record.
    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        machine.apply_whole(record, &mut Discard);
        Ok(())
    }

    /// Shows the player the last state before a gap in the history.
    fn before_gap(&mut self, machine: &Sessioned<Book>) {
        let _ = machine;
    }

    /// True once the player needs no further record.
    fn is_done(&self) -> bool {
        false
    }
}

/// A player that applies each record and does nothing else.
impl Player for () {}

/// The outcome of a replay.
pub struct Played {
    /// The state after the last record.
    pub end: Replayed,
    /// The limits and settings with which the machine was created.
    pub plan: Plan,
    /// The last record in the snapshot from which the replay began.
    pub start: Stamp,
    /// The gaps that may hold records of the span.
    pub gaps: Vec<Gap>,
    /// True if the replay reached the span's end, or the player needed no more records.
    pub is_over: bool,
}

/// A replay in progress.
pub(super) struct Run<'a, P> {
    pub(super) span: Span,
    player: &'a mut P,
    given: Given,
    pub(super) played: Played,
    /// True if [`Player::begin`] has been called since the machine was last restored.
    is_begun: bool,
}

impl<'a, P: Player> Run<'a, P> {
    pub(super) fn new(span: Span, player: &'a mut P, plan: Plan, end: Replayed) -> Self {
        player.restored(&end);
        let given = Given::of(&plan);
        let start = end.last;
        let is_over = span.until == Moment::Index(start.index) || !span.until.covers(&start);
        let played = Played { end, plan, start, gaps: Vec::new(), is_over };
        Self { span, player, given, played, is_begun: false }
    }

    /// Applies the next record, or ends the replay if the record lies beyond the span.
    #[inline]
    pub(super) fn take(&mut self, record: &LogRecord) -> Result<()> {
        let Played { end: Replayed { machine, last }, plan, is_over, .. } = &mut self.played;
        if !self.span.until.covers(&record.stamp) {
            *is_over = true;
            return Ok(());
        }
        let index = record.stamp.index;
        self.given
            .admit(record, machine)
            .map_err(|why| anyhow!("record {index} of the log {why} {OTHER_CONFIGURATION}"))?;
        *last = record.stamp;
        *is_over = self.span.until == Moment::Index(index);
        if self.span.after.covers(&record.stamp) {
            return self.player.pass(record, machine);
        }
        if !std::mem::replace(&mut self.is_begun, true) {
            self.player.begin(machine, plan)?;
        }
        self.player.play(record, machine)?;
        *is_over |= self.player.is_done();
        Ok(())
    }

    /// Skips a gap in the archive: the replay continues from `to`, the state after the gap.
    pub(super) fn leap(&mut self, to: Replayed) {
        self.player.before_gap(&self.played.end.machine);
        self.player.restored(&to);
        self.played.is_over = self.span.until == Moment::Index(to.last.index);
        self.played.end = to;
        self.is_begun = false;
    }

    pub(super) fn finish(self) -> Result<Played> {
        if !self.is_begun {
            self.player.begin(&self.played.end.machine, &self.played.plan)?;
        }
        Ok(self.played)
    }
}
