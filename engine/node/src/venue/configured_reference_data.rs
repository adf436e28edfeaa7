//! What a node's own files say about the venue, and what a start has found in the reference data.

use super::audit_trail;
use crate::accepted_client_keys::Admitted;
use crate::disk::configured_reference_data_file;
use crate::start::Start;
use gavel_api::Problem;
use gavel_book::Book;
use gavel_contract::SessionKey;
use gavel_io::ed25519_auth::is_public_key;
use gavel_session::Sessioned;
use gavel_types::Nanos;
use gavel_venue::{Context, Seed, SeedPlan, VenueState};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The state of the node's configuration and key file: `keys` is the key file as last read, and
/// `last` is what both files said when they were last copied into the reference data.
#[derive(Clone)]
pub(crate) struct Files {
    pub(crate) keys: Vec<SessionKey>,
    pub(crate) last: Seed,
    /// The time of the last record that recovery found.
    since: Nanos,
}

/// The reference data as recovery found it, before any thread runs.
pub(crate) struct Found {
    pub(crate) venue: VenueState,
    pub(crate) files: Files,
    pub(super) admin_urls: BTreeMap<u8, String>,
    pub(crate) admitted: Arc<Admitted>,
}

pub(crate) fn context(now: Nanos) -> Context {
    Context { now, is_key: is_public_key, has_feed: false }
}

impl Found {
    pub(crate) fn new(start: &Start, machine: &Sessioned<Book>, since: Nanos, now: Nanos) -> Self {
        let venue = VenueState::of(machine, &start.settings.plan.book.symbols);
        let presumed = || Seed::new(&start.settings, &start.keys).presumed(&venue);
        let last =
            configured_reference_data_file::read(&start.settings.data_dir).unwrap_or_else(presumed);
        let files = Files { keys: start.keys.clone(), last, since };
        let planned = files.plan(start, &venue, start.settings.cluster.is_none(), now);
        let admitted = Arc::new(files.admitted(start, &venue, planned.as_ref().ok()));
        Self {
            venue,
            files,
            admin_urls: audit_trail::admin_urls(machine.reference_data(), 0),
            admitted,
        }
    }

    /// True if the venue's calendars have replaced `[[hours]]`.
    pub(crate) fn is_founded(&self) -> bool {
        self.venue.settings.is_some()
    }
}

impl Files {
    pub(crate) fn plan(
        &self,
        start: &Start,
        venue: &VenueState,
        is_fresh: bool,
        now: Nanos,
    ) -> Result<SeedPlan, Problem> {
        let seed = Seed::new(&start.settings, &self.keys);
        seed.plan((venue, &self.last), (&self.keys, is_fresh), self.since, context(now))
    }

    pub(crate) fn admitted(
        &self,
        start: &Start,
        venue: &VenueState,
        planned: Option<&SeedPlan>,
    ) -> Admitted {
        match planned {
            Some(planned) => Admitted::of(&planned.after),
            None if venue.settings.is_some() => Admitted::of(venue),
            None => Admitted::of_file(&self.keys, start.settings.keys.is_some()),
        }
    }
}
