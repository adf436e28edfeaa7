//! What exports and drop copies have read of the past, kept from one request to the next.

use gavel_api::model::PastUnits;
use gavel_fix::Lookup;
use std::collections::HashMap;
use std::sync::Arc;

/// Where the last export has left off in each FIX session. The next page goes on from there.
#[derive(Default)]
pub(super) struct Lookups {
    /// The name of the history that was read, which a rollback changes.
    pub(super) history: Option<u64>,
    pub(super) sessions: HashMap<[u8; 16], Lookup>,
}

/// What the audit trail says of instruments' former names and scales, oldest first.
#[derive(Clone, Default)]
pub(super) struct EndedUnits {
    /// The name of the history, and the last entry that was read in it.
    pub(super) read_to: (Option<u64>, u64),
    pub(super) list: Arc<Vec<PastUnits>>,
}
