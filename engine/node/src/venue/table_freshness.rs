//! Records which state the status's tables were made from.
//!
//! Not here: when they are read again (table_reads.rs).

use crate::accepted_client_keys::Admitted;
use gavel_types::Index;
use gavel_venue::VenueState;
use std::sync::{Arc, Mutex};
use std::time::Instant;

/// How current the status's tables are.
#[derive(Default)]
pub(super) struct Freshness {
    pub(super) last: Mutex<Option<Source>>,
    /// The record that was applied when an operator's change last ended at this node.
    pub(super) changed: Mutex<Index>,
    /// Held while the executor is asked, so that requests that come together share its answer.
    pub(super) scanning: Mutex<()>,
}

/// What tables were made from. They show at least the record `index`.
pub(super) struct Source {
    pub(super) index: Index,
    pub(super) at: Instant,
    pub(super) in_force: Arc<VenueState>,
    pub(super) admitted: Arc<Admitted>,
}

impl Source {
    pub(super) fn has_names_of(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.in_force, &other.in_force) && Arc::ptr_eq(&self.admitted, &other.admitted)
    }
}
