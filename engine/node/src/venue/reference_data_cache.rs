//! The node's copy of the committed reference data, by which names are looked up without a wait.

use super::reference_data_handle::ReferenceDataHandle;
use crate::observe::api_conversions::old_rules;
use gavel_api::model::Consistency;
use gavel_api::{Problem, lock};
use gavel_types::{FirmId, SymbolId};
use gavel_venue::VenueState;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

impl ReferenceDataHandle {
    /// The cached copy of the reference data. It never waits; at a standby it may be a moment old.
    pub(crate) fn in_force(&self) -> Arc<VenueState> {
        Arc::clone(&lock(&self.examiner.in_force))
    }

    /// Caches `venue` as the copy of the reference data, unless the cached one has a newer
    /// revision.
    pub(crate) fn take_in_force(&self, venue: Arc<VenueState>) {
        if venue.settings.is_some() {
            self.monitor().readers.is_founded.store(true, Relaxed);
        }
        let mut kept = lock(&self.examiner.in_force);
        if venue.revision >= kept.revision {
            *kept = venue;
        }
    }

    /// Copies the committed reference data from the shadow, and caches the copy.
    pub(crate) fn read_in_force(&self, how: Consistency) -> Result<Arc<VenueState>, Problem> {
        self.catch_up(how)?;
        let symbols = Arc::clone(&self.configured);
        let venue = Arc::new(self.ask(move |machine| VenueState::of(machine, &symbols))?);
        self.take_in_force(Arc::clone(&venue));
        Ok(venue)
    }

    /// As [`Self::read_in_force`], but fails if the matching rules are too old to have reference
    /// data.
    pub(crate) fn read_reference_data(&self, how: Consistency) -> Result<Arc<VenueState>, Problem> {
        let venue = self.read_in_force(how)?;
        if venue.has_reference_data { Ok(venue) } else { Err(old_rules()) }
    }

    /// Finds a symbol by name or id. Waits for the shadow only if the last copy lacks the name.
    pub(crate) fn symbol_id(&self, word: &str) -> Result<SymbolId, Problem> {
        self.in_force().symbol(word).or_else(|unknown| match unknown.status {
            404 => self.read_in_force(Consistency::Stale).map_err(|_| unknown)?.symbol(word),
            _ => Err(unknown),
        })
    }

    /// Finds a firm by name. Waits for the shadow only if the cached copy lacks the name.
    pub(crate) fn firm_id(&self, name: &str) -> Result<FirmId, Problem> {
        self.in_force().firm(name).or_else(|_| self.read_in_force(Consistency::Stale)?.firm(name))
    }
}
