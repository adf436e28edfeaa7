//! The *sync thread*, which keeps the reference data and this node in step, in periodic *rounds*.
//!
//! ```text
//! the node's files --what has changed--> the log (at the primary): founding, names, hours, keys
//! the tz database  --new transitions, resets-> the log (at the primary)
//! [feed], the date --sessions----------> the log (at the primary)
//! the log          --keys, names-------> the authenticator, the admin API (at every node)
//! ```
//!
//! Invariants: a node accepts the reference data's keys, amended by edits of its key file that are
//! not logged yet. A change is drafted from one revision of the reference data, and redrafted if it
//! fails.
//! Limits: a round runs at intervals of [`EVERY`]; calendars are checked every [`RENEW_EVERY_NS`].
//! Not here: what a change of the files means (gavel-venue).

use super::audit_trail;
use super::commit_change::refusal;
use super::configured_reference_data::{Files, context};
use super::reference_data_handle::{ReferenceDataHandle, Request};
use super::shadow_queries::SHADOW_WAIT;
use crate::accepted_client_keys::KeySender;
use crate::disk::configured_reference_data_file;
use crate::events::event;
use crate::poll_with_deadline::wait_briefly;
use crate::start::credentials::read_keys;
use gavel_api::model::{HealthIssue, Note, Severity};
use gavel_api::{Problem, lock};
use gavel_book::Book;
use gavel_contract::Clock;
use gavel_session::Sessioned;
use gavel_session::reference_data::{ChangeReceipt, Draft};
use gavel_types::{Nanos, RulesVersion, Term};
use gavel_venue::{Plan, Seed, SeedPlan, VenueState};
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::{Duration, SystemTime};

/// The interval at which the sync thread looks for a change.
const EVERY: Duration = Duration::from_millis(100);
/// The interval at which schedules are compared with the tz database, and failures are tried again.
const RENEW_EVERY_NS: u64 = 60_000_000_000;

struct SyncThread {
    reference_handle: Arc<ReferenceDataHandle>,
    authenticator: KeySender,
    /// This node's admin URL, if it is a member and has one.
    url: Option<String>,
    /// As of the last completed round: (revision, the rules are supported, this node is primary).
    seen: Option<(u64, bool, bool)>,
    /// When the schedules were last checked (UTC).
    renewed: Nanos,
    /// The last audit entry that was searched for admin URLs.
    scanned: u64,
    /// True once this node, as the primary, has seen all changes of the former primary.
    was_primary: bool,
    /// The cached reference data has every change from before this term.
    term: Term,
    /// The key file's modification time and the reference data's revision, when the two were last
    /// compared.
    followed: Option<(SystemTime, u64)>,
}

/// Starts the sync thread's thread. A single node first logs the edits of its configuration and key
/// file, so that they are in force for its first client.
pub(crate) fn start(
    reference_handle: &Arc<ReferenceDataHandle>,
    authenticator: KeySender,
    url: Option<String>,
    requests: Receiver<Request>,
) -> std::io::Result<()> {
    let (reference_handle, scanned) =
        (Arc::clone(reference_handle), reference_handle.in_force().revision);
    let renewed = Nanos(0);
    let was_primary = reference_handle.replicator.is_none();
    let mut keeper = SyncThread {
        reference_handle,
        authenticator,
        url,
        seen: None,
        renewed,
        scanned,
        was_primary,
        term: Term(0),
        followed: None,
    };
    if keeper.reference_handle.replicator.is_none() {
        // Wait for the first record of this start, which sets the matching rules. The shadow does
        // not run yet, so the executor is asked.
        wait_briefly(|| keeper.reference_handle.has_supported_rules().then_some(()));
        let outcome = keeper.keep(true);
        keeper.report(&outcome);
        wait_briefly(|| keeper.reference_handle.keep_feed().then_some(()));
    }
    let thread = std::thread::Builder::new().name("gavel-keeper".into());
    thread
        .spawn(move || {
            loop {
                keeper.round(requests.recv_timeout(EVERY).ok());
                keeper.reference_handle.keep_feed();
                keeper.reference_handle.note_closed_fix_sessions();
                // Load the logged Idempotency-Keys. After a timeout, the next round tries again.
                let _ = keeper.reference_handle.read_keyed(super::shadow_queries::STOP_WAIT);
            }
        })
        .map(drop)
}

impl SyncThread {
    fn round(&mut self, request: Option<Request>) {
        let (keys, done) = request.map(|it| (it.keys, it.done)).unzip();
        let is_reload = keys.as_ref().is_some_and(Option::is_some);
        if let Some(keys) = keys.flatten() {
            lock(&self.reference_handle.files).keys = keys;
        }
        let reference_handle = Arc::clone(&self.reference_handle);
        if reference_handle.examiner.diagnosis.facts().is_stopping {
            return;
        }
        let was_primary = self.was_primary;
        let is_primary = reference_handle.is_primary();
        let executed = reference_handle.monitor().readers.executor.last.counts;
        self.was_primary = (self.refresh() || was_primary) && is_primary;
        if executed.changed_at <= self.scanned && executed.term > self.term {
            self.term = executed.term;
            self.seen = None;
        }
        let venue = reference_handle.in_force();
        let now = reference_handle.clock.now().utc;
        let is_supported =
            venue.has_reference_data && venue.rules >= RulesVersion::OLDEST_SUPPORTED;
        let state = Some((venue.revision, is_supported, reference_handle.is_primary()));
        if now.0.abs_diff(self.renewed.0) >= RENEW_EVERY_NS
            || self.seen.map(|it| it.2) != state.map(|it| it.2)
        {
            self.renewed = Nanos(0);
            self.seen = None;
        }
        if !was_primary && !is_reload {
            self.follow_key_file(&venue);
        }
        if done.is_none() && self.seen == state {
            return;
        }
        let is_fresh = is_reload && reference_handle.is_primary();
        let mut outcome = self.keep(is_fresh);
        if outcome.as_ref().is_err_and(|problem| problem.code == "outdated") {
            // The key file may withdraw a key, so the retry must succeed. Block operators' changes
            // meanwhile, which could outdate the plan again.
            let _planning = lock(&reference_handle.planning);
            self.refresh();
            outcome = self.keep(is_fresh);
        }
        self.seen = state.filter(|_| !outcome.as_ref().is_err_and(is_passing));
        self.report(&outcome);
        done.inspect(|done| _ = done.send(outcome));
    }

    /// At a standby, notes which entries of its key file the primary has already logged. The next
    /// edit of the file is then compared with those entries, whichever node is the primary by then.
    fn follow_key_file(&mut self, venue: &VenueState) {
        let settings = &self.reference_handle.start.settings;
        let Some(path) = settings.keys.as_deref() else { return };
        let Ok(changed) = std::fs::metadata(path).and_then(|it| it.modified()) else { return };
        let followed = Some((changed, venue.revision));
        if venue.settings.is_none() || std::mem::replace(&mut self.followed, followed) == followed {
            return;
        }
        let Ok(file) = read_keys(path) else { return };
        let Files { keys, last, .. } = &mut *lock(&self.reference_handle.files);
        last.follow_keys(keys, &file, venue);
        configured_reference_data_file::store(&settings.data_dir, last);
    }

    /// Updates the node's cached copy of the reference data, if the executor has applied a change
    /// since. False if the shadow is too far behind for that.
    fn refresh(&mut self) -> bool {
        let reference_handle = &self.reference_handle;
        let venue = self.reference_handle.in_force();
        let after = self.scanned;
        let sample = reference_handle.monitor().readers.executor.last.counts;
        if sample.changed_at <= after
            && (sample.has_reference_data, sample.rules) == (venue.has_reference_data, venue.rules)
        {
            return true;
        }
        let symbols = Arc::clone(&reference_handle.configured);
        let read = move |machine: &Sessioned<Book>| {
            (
                VenueState::of(machine, &symbols),
                audit_trail::admin_urls(machine.reference_data(), after),
                audit_trail::clients_rolled_back(machine.reference_data(), after),
            )
        };
        // Ignore a timeout: a health rule reports a slow shadow, and the next round tries again.
        let copied = reference_handle.ask_within(SHADOW_WAIT, move |machine, _| read(machine));
        let Ok((venue, urls, rolled_back)) = copied else { return false };
        rolled_back.iter().for_each(|note| event!(ClientRolledBack, "{note}"));
        self.scanned = venue.revision;
        lock(&reference_handle.admin_urls).extend(urls);
        reference_handle.take_in_force(Arc::new(venue));
        true
    }

    fn keep(&mut self, is_fresh: bool) -> Result<(), Problem> {
        let may_log =
            self.reference_handle.has_supported_rules() && self.reference_handle.is_primary();
        let taken = self.take_files(may_log, is_fresh);
        self.note_outlasting_keys(may_log);
        self.compare_zones();
        let has_failed = self.reference_handle.examiner.diagnosis.facts().venue_error.is_some();
        if self.renewed == Nanos(0) || has_failed {
            let renewed =
                self.renew(may_log).and_then(|()| self.reference_handle.forget_busts(may_log));
            if !renewed.as_ref().is_err_and(is_passing) {
                self.renewed = self.reference_handle.clock.now().utc;
            }
            renewed?;
        }
        taken?;
        if may_log { self.announce().and_then(|()| self.divide_connections()) } else { Ok(()) }
    }

    /// Compares the log with this host's tz database, whenever the schedules are checked. While
    /// they differ it does so after each change too, so that the health issue ends with its cause.
    fn compare_zones(&self) {
        let reference_handle = &self.reference_handle;
        let diagnosis = &self.reference_handle.examiner.diagnosis;
        let former = diagnosis.facts().of_zones;
        if self.renewed != Nanos(0) && former.is_empty() {
            return;
        }
        let action = "The log's times stay in force. Update tzdata on every member. If this \
                      health issue remains, run `gavel venue calendar adopt-tzdata`.";
        let found = gavel_venue::tzdata_difference(
            &reference_handle.in_force(),
            reference_handle.clock.now().utc,
        )
        .map(|summary| HealthIssue::new(Severity::Warning, "tzdata_differs", summary, action));
        let issues = Vec::from_iter(found.into_iter().chain(reference_handle.feed_zone_issue()));
        if issues != former {
            diagnosis.note(|facts| facts.of_zones = issues);
        }
    }

    fn note_outlasting_keys(&self, may_log: bool) {
        let reference_handle = &self.reference_handle;
        let venue = self.reference_handle.in_force();
        let mut names = Seed::outlasting(&venue, &lock(&reference_handle.files).keys);
        names.retain(|_| may_log && reference_handle.start.settings.keys.is_some());
        let diagnosis = &reference_handle.examiner.diagnosis;
        let names = names.into_iter().map(String::from);
        let names = Vec::from_iter(names);
        if diagnosis.facts().outlasting_keys != names {
            diagnosis.note(|facts| facts.outlasting_keys = names);
        }
    }

    /// Logs the number of connections that the firms share, if this node allows fewer connections
    /// than sessions.
    fn divide_connections(&self) -> Result<(), Problem> {
        let venue = self.reference_handle.in_force();
        let plan = &self.reference_handle.start.settings.plan.session;
        let most = if plan.connections_max < plan.sessions_max { plan.connections_max } else { 0 };
        let plan = gavel_venue::shared_connections(&venue, most);
        match plan.changes.first() {
            Some(summary) => self.log(&plan, &venue, "configuration", summary).map(drop),
            None => Ok(()),
        }
    }

    /// Hands the keys in force to the authenticator, and logs what has changed in the node's files.
    fn take_files(&self, may_log: bool, is_fresh: bool) -> Result<(), Problem> {
        let reference_handle = &self.reference_handle;
        let (start, mut venue, files) = (
            &reference_handle.start,
            reference_handle.in_force(),
            lock(&reference_handle.files).clone(),
        );
        if venue.settings.is_none() && reference_handle.has_supported_rules() {
            // At a first start, the cached reference data predates the record that names the rules.
            Arc::make_mut(&mut venue).rules = reference_handle.rules();
        }
        let planned = files.plan(start, &venue, is_fresh, reference_handle.clock.now().utc);
        let admitted =
            Arc::new(files.admitted(start, &venue, planned.as_ref().ok()).in_term(self.term));
        let former = std::mem::replace(
            &mut *lock(&reference_handle.examiner.admitted),
            Arc::clone(&admitted),
        );
        if former != admitted {
            self.authenticator.replace(admitted);
        }
        let SeedPlan { plan, taken, ignored, mut after } = planned?;
        let is_pending = !plan.draft.steps().is_empty();
        if is_pending && may_log {
            let receipt = self.log(
                &plan,
                &venue,
                "configuration",
                "The node's files are taken into the reference data.",
            )?;
            after.revision = receipt.revision;
            after.revised_at = receipt.stamp.time;
            after.has_reference_data = true;
            reference_handle.take_in_force(Arc::new(after));
        }
        if may_log || !is_pending || venue.settings.is_none() {
            ignored.iter().for_each(|why| event!(ConfigSuspect, "{why}"));
            configured_reference_data_file::store(&start.settings.data_dir, &taken);
            lock(&reference_handle.files).last = taken;
        }
        Ok(())
    }

    /// Renews the schedules of calendars and FIX sessions. A standby only checks that it could.
    fn renew(&self, may_log: bool) -> Result<(), Problem> {
        let venue = self.reference_handle.in_force();
        let (plan, failure) =
            gavel_venue::renewal(&venue, context(self.reference_handle.clock.now().utc));
        if may_log && !plan.changes.is_empty() {
            self.log(&plan, &venue, "calendars", "The schedules are renewed.")?;
        }
        if may_log && !gavel_venue::seeding(&venue).changes.is_empty() {
            // After a failure, the next renewal tries again.
            let _ = self.seed_bands();
        }
        failure.map_or(Ok(()), |why| Err(Problem::invalid(why)))
    }

    /// Logs a seed for the bands that lack one. The cached state may not show a move's bands.
    fn seed_bands(&self) -> Result<(), Problem> {
        let symbols = Arc::clone(&self.reference_handle.configured);
        let venue = self
            .reference_handle
            .ask_within(SHADOW_WAIT, move |it, _| VenueState::of(it, &symbols))?;
        let plan = gavel_venue::seeding(&venue);
        if !plan.changes.is_empty() {
            self.log(&plan, &venue, "bands", "The ends of extended auctions are made random.")?;
        }
        Ok(())
    }

    /// Logs this node's admin URL once, so that a standby can name the primary's.
    fn announce(&self) -> Result<(), Problem> {
        let (reference_handle, Some(url)) = (&self.reference_handle, &self.url) else {
            return Ok(());
        };
        let node = reference_handle.monitor().replication(&reference_handle.start).node;
        if lock(&reference_handle.admin_urls).get(&node) != Some(url) {
            reference_handle.commit(
                &Draft::default(),
                None,
                &audit_trail::announcement(node, url),
            )?;
            lock(&reference_handle.admin_urls).insert(node, url.clone());
        }
        Ok(())
    }

    /// Commits a planned change of `venue`, with `request` and `summary` for the audit trail.
    fn log(
        &self,
        plan: &Plan,
        venue: &VenueState,
        request: &str,
        summary: &str,
    ) -> Result<ChangeReceipt, Problem> {
        let node = self.reference_handle.monitor().replication(&self.reference_handle.start).node;
        let user = audit_trail::node_name(node);
        let changes = plan.changes.clone();
        let request = request.into();
        let summary = summary.into();
        let note = Note { user, request, summary, changes, ..Note::default() };
        let receipt = self.reference_handle.commit(&plan.draft, Some(venue.revision), &note)?;
        receipt.outcome.map(|()| receipt).map_err(|why| refusal(why, venue))
    }

    /// Sets or clears the health issue about the sync thread's failure. A temporary failure changes
    /// nothing.
    fn report(&self, outcome: &Result<(), Problem>) {
        let diagnosis = &self.reference_handle.examiner.diagnosis;
        let error = outcome.as_ref().err().map(ToString::to_string);
        if !outcome.as_ref().is_err_and(is_passing) && diagnosis.facts().venue_error != error {
            diagnosis.note(|facts| facts.venue_error = error);
        }
    }
}

/// True for a failure that is not reported, because it is temporary or has another health issue.
fn is_passing(problem: &Problem) -> bool {
    ["outdated", "not_primary", "unconfirmed", "busy"].contains(&problem.code.as_str())
}
