//! Takes the busts of earlier days out of the register, which needs a bust only during its day.

use super::ask::SHADOW_WAIT;
use super::registrar::Registrar;
use super::trail::node_name;
use gavel_api::Problem;
use gavel_api::model::Note;
use gavel_book::Book;
use gavel_contract::Clock;
use gavel_pipeline::trades::Collector;
use gavel_session::Sessioned;
use gavel_session::register::Draft;
use gavel_types::limits::REGISTER_ROWS_MAX;
use gavel_types::{Nanos, Table, TrdMatchId};

impl Registrar {
    /// Removes the entries of earlier days' busts, if the register is half full.
    pub(super) fn forget_busts(&self, may_log: bool) -> Result<(), Problem> {
        if !may_log || self.in_force().rows < REGISTER_ROWS_MAX / 2 {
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
                "Busts of earlier days that leave the register: {}.",
                draft.steps().len()
            ),
            ..Note::default()
        };
        self.commit(&draft, None, &note).map(drop)
    }
}

/// A change that removes the entries of the busts of earlier days.
pub(crate) fn without_earlier_days(machine: &Sessioned<Book>, now: Nanos) -> Draft {
    let (register, mut days, mut draft) =
        (machine.register(), Collector::default(), Draft::default());
    for id in register.ids(Table::Bust) {
        let entry = register.bust(TrdMatchId(id)).map(|(entry, _)| entry);
        if entry.is_some_and(|entry| entry.day < days.day(machine, entry.symbol, now)) {
            draft.remove(Table::Bust, id);
        }
    }
    draft
}
