//! Says which trades can still be busted.

use crate::change_plan::first_bust_day;
use gavel_book::Book;
use gavel_contract::VenueMachine;
use gavel_session::Sessioned;
use gavel_types::limits::AUCTION_DELAY_NS_MAX;
use gavel_types::{BustEntry, CalendarId, Nanos, SymbolId, TradingDay};
use std::collections::BTreeMap;

/// For how long the trades of a day's close can be busted at least, although the next day begins.
pub const CLOSE_BUST_NS: u64 = 3_600_000_000_000;

/// Finds the trades that can be busted at one instant.
pub struct BustDays<'a> {
    machine: &'a Sessioned<Book>,
    now: Nanos,
    known: BTreeMap<CalendarId, TradingDay>,
}

impl<'a> BustDays<'a> {
    #[must_use]
    pub fn at(machine: &'a Sessioned<Book>, now: Nanos) -> Self {
        Self { machine, now, known: BTreeMap::new() }
    }

    /// An instrument's earliest day whose trades can all be busted.
    pub fn first(&mut self, symbol: SymbolId) -> TradingDay {
        let reference_data = self.machine.reference_data();
        let calendar = reference_data.calendar_of(symbol);
        let find = || first_bust_day(reference_data, calendar, self.now);
        *self.known.entry(calendar).or_insert_with(find)
    }

    /// The earliest such day of any instrument.
    #[must_use]
    pub fn earliest(mut self) -> Option<TradingDay> {
        let book = self.machine.machine();
        (0..).map_while(|nth| book.nth_symbol(nth)).map(|symbol| self.first(symbol)).min()
    }

    /// True if the time for busts of this day is over in every instrument.
    #[must_use]
    pub fn are_after(self, day: TradingDay) -> bool {
        self.earliest().is_none_or(|first| first > day)
    }

    /// True if a trade is of the moment at which its day has closed, within [`CLOSE_BUST_NS`].
    pub fn is_of_recent_close(&self, trade: &BustEntry) -> bool {
        let reference_data = self.machine.reference_data();
        let transitions = reference_data.schedule(reference_data.calendar_of(trade.symbol));
        let close = || {
            transitions
                .filter(|transition| transition.day == trade.day)
                .last()
                .map(|transition| transition.at().0)
        };
        self.now.0 < trade.time.0 + CLOSE_BUST_NS
            && close().is_some_and(|at| (at..=at + AUCTION_DELAY_NS_MAX).contains(&trade.time.0))
    }
}
