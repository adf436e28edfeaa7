//! Says which trades can still be busted, and takes the busts of all others out of the reference
//! data.

use super::audit_trail::node_name;
use super::reference_data_handle::ReferenceDataHandle;
use super::shadow_queries::SHADOW_WAIT;
use gavel_api::Problem;
use gavel_api::model::Note;
use gavel_book::Book;
use gavel_contract::{Clock, VenueMachine};
use gavel_session::Sessioned;
use gavel_session::reference_data::Draft;
use gavel_types::limits::{AUCTION_DELAY_NS_MAX, REFERENCE_DATA_ROWS_MAX};
use gavel_types::{BustEntry, CalendarId, Feature, Nanos, SymbolId, Table, TradingDay, TrdMatchId};
use std::collections::BTreeMap;

/// For how long the trades of a day's close can be busted at least, although the next day begins.
pub(crate) const CLOSE_BUST_NS: u64 = 3_600_000_000_000;

/// Finds the trades that can be busted at one instant.
pub(crate) struct BustDays<'a> {
    machine: &'a Sessioned<Book>,
    now: Nanos,
    known: BTreeMap<CalendarId, TradingDay>,
}

impl<'a> BustDays<'a> {
    pub(crate) fn at(machine: &'a Sessioned<Book>, now: Nanos) -> Self {
        Self { machine, now, known: BTreeMap::new() }
    }

    /// An instrument's earliest day whose trades can all be busted.
    pub(crate) fn first(&mut self, symbol: SymbolId) -> TradingDay {
        let reference_data = self.machine.reference_data();
        let calendar = reference_data.calendar_of(symbol);
        let find = || gavel_venue::first_bust_day(reference_data, calendar, self.now);
        *self.known.entry(calendar).or_insert_with(find)
    }

    /// True if the time for busts of this day is over in every instrument.
    pub(crate) fn are_after(mut self, day: TradingDay) -> bool {
        let book = self.machine.machine();
        (0..).map_while(|nth| book.nth_symbol(nth)).all(|symbol| self.first(symbol) > day)
    }

    /// True if a trade is of the moment at which its day has closed, within [`CLOSE_BUST_NS`].
    pub(crate) fn is_of_recent_close(&self, trade: &BustEntry) -> bool {
        let reference_data = self.machine.reference_data();
        let transitions = reference_data.schedule(reference_data.calendar_of(trade.symbol));
        let close = || {
            transitions
                .filter(|transition| transition.day == trade.day)
                .last()
                .map(|transition| transition.at().0)
        };
        self.machine.has(Feature::BustWindow)
            && self.now.0 < trade.time.0 + CLOSE_BUST_NS
            && close().is_some_and(|at| (at..=at + AUCTION_DELAY_NS_MAX).contains(&trade.time.0))
    }
}

impl ReferenceDataHandle {
    /// Removes the entries of earlier days' busts, if the reference data is half full.
    pub(super) fn forget_busts(&self, may_log: bool) -> Result<(), Problem> {
        if !may_log || self.in_force().rows < REFERENCE_DATA_ROWS_MAX / 2 {
            return Ok(());
        }
        let now = self.clock.now().utc;
        // Ignore a timeout: a health rule reports a slow shadow, and this is called again later.
        let ended =
            self.ask_within(SHADOW_WAIT, move |machine, _| without_earlier_days(machine, now));
        let Some(draft) = ended.ok().filter(|it| !it.steps().is_empty()) else { return Ok(()) };
        let note = Note {
            user: node_name(self.monitor().replication(&self.start).node),
            request: "busts".into(),
            summary: format!(
                "Busts of earlier days that leave the reference data: {}.",
                draft.steps().len()
            ),
            ..Note::default()
        };
        self.commit(&draft, None, &note).map(drop)
    }
}

/// A change that removes the entries of the trades whose time for a bust is over.
pub(crate) fn without_earlier_days(machine: &Sessioned<Book>, now: Nanos) -> Draft {
    let reference_data = machine.reference_data();
    let mut days = BustDays::at(machine, now);
    let mut draft = Draft::default();
    for id in reference_data.ids(Table::Bust) {
        let entry = reference_data.bust(TrdMatchId(id)).map(|(entry, _)| entry);
        if entry.is_some_and(|it| it.day < days.first(it.symbol) && !days.is_of_recent_close(&it)) {
            draft.remove(Table::Bust, id);
        }
    }
    draft
}
