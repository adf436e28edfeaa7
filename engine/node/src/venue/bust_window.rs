//! Takes the busts of trades that can no longer be busted out of the reference data.

use super::audit_trail::node_name;
use super::shadow_queries::SHADOW_WAIT;
use super::writer::VenueWriter;
use gavel_api::Problem;
use gavel_api::model::Note;
use gavel_book::Book;
use gavel_contract::Clock;
use gavel_session::Sessioned;
use gavel_session::reference_data::Draft;
use gavel_types::limits::REFERENCE_DATA_ROWS_MAX;
use gavel_types::{Nanos, Table, TrdMatchId};
use gavel_venue::BustDays;

impl VenueWriter {
    /// Removes the entries of earlier days' busts, if the reference data is half full.
    pub(super) fn forget_busts(&self, may_log: bool) -> Result<(), Problem> {
        if !may_log || self.reader.cached_venue().rows < REFERENCE_DATA_ROWS_MAX / 2 {
            return Ok(());
        }
        let now = self.reader.clock.now().utc;
        // Ignore a timeout: a health rule reports a slow shadow, and this is called again later.
        let ended = self
            .reader
            .committed_within(SHADOW_WAIT, move |machine, _| without_earlier_days(machine, now));
        let Some(draft) = ended.ok().filter(|it| !it.steps().is_empty()) else { return Ok(()) };
        let note = Note {
            user: node_name(self.reader.monitor().replication(&self.reader.start).node),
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
