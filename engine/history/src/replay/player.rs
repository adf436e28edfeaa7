//! Applies the records of a [`Span`] to a machine, and shows them to a [`Player`].

use crate::log::OTHER_CONFIGURATION;
use crate::span::{Moment, Span};
use anyhow::{Result, anyhow};
use gavel_book::Book;
use gavel_contract::{Discard, Machine, OrderMachine, Plan};
use gavel_pipeline::Given;
use gavel_pipeline::archive::Gap;
use gavel_session::Sessioned;
use gavel_types::{LogRecord, Stamp};

/// The state after a record.
pub struct Replayed<M = Book> {
    /// Sessions and books.
    pub machine: Sessioned<M>,
    /// The stamp of the last applied record.
    pub last: Stamp,
}

/// Receives each record of the replayed span, and applies it. An error ends the replay.
pub trait Player<M: OrderMachine = Book> {
    /// Shows the player each snapshot from which the replay begins, or continues after a gap.
    fn restored(&mut self, state: &Replayed<M>) {
        let _ = state;
    }

    /// Shows the player the state before the next record: at the span's beginning, and after a gap.
    fn begin(&mut self, machine: &Sessioned<M>, plan: &Plan) -> Result<()> {
        let _ = (machine, plan);
        Ok(())
    }

    /// Applies a record that lies between the snapshot and the span.
    fn pass(&mut self, record: &LogRecord, machine: &mut Sessioned<M>) -> Result<()> {
        machine.apply_whole(record, &mut Discard);
        Ok(())
    }

    /// Applies the whole record.
    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<M>) -> Result<()> {
        machine.apply_whole(record, &mut Discard);
        Ok(())
    }

    /// Shows the player the last state before a gap in the history.
    fn before_gap(&mut self, machine: &Sessioned<M>) {
        let _ = machine;
    }

    /// True once the player needs no further record.
    fn is_done(&self) -> bool {
        false
    }
}

/// A player that applies each record and does nothing else.
impl<M: OrderMachine> Player<M> for () {}

/// The outcome of a replay.
pub struct Played<M = Book> {
    /// The state after the last record.
    pub end: Replayed<M>,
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
pub(super) struct Run<'a, M, P> {
    pub(super) span: Span,
    player: &'a mut P,
    given: Given,
    pub(super) played: Played<M>,
    /// True if [`Player::begin`] has been called since the machine was last restored.
    is_begun: bool,
}

impl<'a, M: OrderMachine, P: Player<M>> Run<'a, M, P> {
    pub(super) fn new(span: Span, player: &'a mut P, plan: Plan, end: Replayed<M>) -> Self {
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

    /// Skips a gap: the replay continues from `to`, the state after the gap.
    pub(super) fn leap(&mut self, to: Replayed<M>) {
        self.player.before_gap(&self.played.end.machine);
        self.player.restored(&to);
        self.played.is_over = self.span.until == Moment::Index(to.last.index);
        self.played.end = to;
        self.is_begun = false;
    }

    pub(super) fn finish(self) -> Result<Played<M>> {
        if !self.is_begun {
            self.player.begin(&self.played.end.machine, &self.played.plan)?;
        }
        Ok(self.played)
    }
}
