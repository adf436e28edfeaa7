//! The node's copy of the committed reference data, by which names are looked up without a wait.

use super::reader::StateReader;
use crate::observe::api_conversions::old_rules;
use gavel_api::model::Consistency;
use gavel_api::{Problem, lock};
use gavel_types::{FirmId, SymbolId};
use gavel_venue::VenueState;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

impl StateReader {
    /// The cached copy of the reference data. It never waits; at a standby it may be a moment old.
    pub(crate) fn cached_venue(&self) -> Arc<VenueState> {
        Arc::clone(&lock(&self.examiner.in_force))
    }

    /// Caches `venue` as the copy of the reference data, unless the cached one has a newer
    /// revision.
    pub(crate) fn cache_venue(&self, venue: Arc<VenueState>) {
        if venue.settings.is_some() {
            self.monitor().readers.is_founded.store(true, Relaxed);
        }
        let mut kept = lock(&self.examiner.in_force);
        if venue.revision >= kept.revision {
            *kept = venue;
        }
    }

    /// Copies the committed reference data from the shadow, and caches the copy.
    pub(crate) fn committed_venue(&self, how: Consistency) -> Result<Arc<VenueState>, Problem> {
        self.catch_up(how)?;
        let symbols = Arc::clone(&self.configured);
        let venue = Arc::new(self.committed(move |machine| VenueState::of(machine, &symbols))?);
        self.cache_venue(Arc::clone(&venue));
        Ok(venue)
    }

    /// As [`Self::committed_venue`], but fails if the matching rules are too old to have reference
    /// data.
    pub(crate) fn committed_reference_data(
        &self,
        how: Consistency,
    ) -> Result<Arc<VenueState>, Problem> {
        let venue = self.committed_venue(how)?;
        if venue.has_reference_data { Ok(venue) } else { Err(old_rules()) }
    }

    /// Finds a symbol by name or id. Waits for the shadow only if the last copy lacks the name.
    pub(crate) fn symbol_id(&self, word: &str) -> Result<SymbolId, Problem> {
        self.cached_venue().symbol(word).or_else(|unknown| match unknown.status {
            404 => self.committed_venue(Consistency::Stale).map_err(|_| unknown)?.symbol(word),
            _ => Err(unknown),
        })
    }

    /// Finds a firm by name. Waits for the shadow only if the cached copy lacks the name.
    pub(crate) fn firm_id(&self, name: &str) -> Result<FirmId, Problem> {
        self.cached_venue()
            .firm(name)
            .or_else(|_| self.committed_venue(Consistency::Stale)?.firm(name))
    }
}
