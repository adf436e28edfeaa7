//! Why and since when trading is interrupted, for the status page.
//!
//! Invariants: no rule reads an [`InterruptionStart`], and snapshots and moves omit it. A book
//! therefore knows only those that it has applied. One is valid only while its interruption lasts.

use crate::book::Book;
use crate::instrument::symbol_book::BookIndex;
use gavel_types::{Index, Nanos, Stamp, SymbolId, TradingPhase};

/// The beginning of an interruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InterruptionStart {
    pub time: Nanos,
    pub cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// An operator has asked for it in this record.
    Operator(Index),
    /// An order has breached a band or a range.
    OrderPrice,
    /// An auction's price was outside a range.
    AuctionPrice,
    /// An auction was due while a stop or a kill switch refused orders.
    Blocked,
}

/// The latest onset of each kind of interruption, of a symbol or of the venue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Interruptions {
    /// That of a symbol's halt, or of the venue's stop.
    pub halt: Option<InterruptionStart>,
    pub kill: Option<InterruptionStart>,
    /// The time of the first of consecutive timed calls, and the cause of the last.
    pub call: Option<InterruptionStart>,
}

impl InterruptionStart {
    pub(crate) fn by_operator(stamp: Stamp) -> Self {
        Self { time: stamp.time, cause: Cause::Operator(stamp.index) }
    }
}

/// Sets a switch, and notes its onset unless it was on already.
pub(crate) fn throw(
    switch: &mut bool,
    is_on: bool,
    onset: &mut Option<InterruptionStart>,
    stamp: Stamp,
) {
    if !core::mem::replace(switch, is_on) {
        *onset = Some(InterruptionStart::by_operator(stamp));
    }
}

impl Book {
    /// The onsets of a symbol; none if it is not defined.
    #[must_use]
    pub fn symbol_interruptions(&self, symbol: SymbolId) -> Interruptions {
        self.book_of(symbol)
            .map(|place| self.books[place.index()].interruptions)
            .unwrap_or_default()
    }

    #[must_use]
    pub fn venue_interruptions(&self) -> Interruptions {
        self.interruptions
    }

    /// Notes a halt that is about to be made. A repeated halt keeps the onset of the first.
    #[cold]
    pub(crate) fn note_halt(&mut self, place: BookIndex, onset: InterruptionStart) {
        if self.coming_phase(place) != TradingPhase::Halt {
            self.books[place.index()].interruptions.halt = Some(onset);
        }
    }
}
