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
use super::reader::StateReader;
use super::shadow_queries::SHADOW_WAIT;
use super::writer::{Request, VenueWriter};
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
use gavel_types::{Nanos, Term};
use gavel_venue::{Plan, Seed, SeedPlan, VenueState};
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::{Duration, SystemTime};

/// The interval at which the sync thread looks for a change.
const EVERY: Duration = Duration::from_millis(100);
/// The interval at which schedules are compared with the tz database, and failures are tried again.
const RENEW_EVERY_NS: u64 = 60_000_000_000;

struct SyncThread {
    reader: Arc<StateReader>,
    writer: Arc<VenueWriter>,
    authenticator: KeySender,
    /// This node's admin URL, if it is a member and has one.
    url: Option<String>,
    /// As of the last completed round: (revision, the rules have reference data, this node is
    /// primary).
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
    writer: &Arc<VenueWriter>,
    authenticator: KeySender,
    url: Option<String>,
    requests: Receiver<Request>,
) -> std::io::Result<()> {
    let reader = Arc::clone(&writer.reader);
    let scanned = reader.cached_venue().revision;
    let renewed = Nanos(0);
    let was_primary = reader.replicator.is_none();
    let mut keeper = SyncThread {
        reader,
        writer: Arc::clone(writer),
        authenticator,
        url,
        seen: None,
        renewed,
        scanned,
        was_primary,
        term: Term(0),
        followed: None,
    };
    if keeper.reader.replicator.is_none() {
        // Wait for the first record of this start, which sets the matching rules. The shadow does
        // not run yet, so the executor is asked.
        wait_briefly(|| keeper.reader.has_reference_data().then_some(()));
        let outcome = keeper.keep(true);
        keeper.report(&outcome);
        wait_briefly(|| keeper.writer.keep_feed().then_some(()));
    }
    let thread = std::thread::Builder::new().name("gavel-keeper".into());
    thread
        .spawn(move || {
            loop {
                keeper.round(requests.recv_timeout(EVERY).ok());
                keeper.writer.keep_feed();
                keeper.reader.note_closed_fix_sessions();
                // Load the logged Idempotency-Keys. After a timeout, the next round tries again.
                let _ = keeper.writer.read_keyed(super::shadow_queries::STOP_WAIT);
            }
        })
        .map(drop)
}

impl SyncThread {
    fn round(&mut self, request: Option<Request>) {
        let (keys, done) = request.map(|it| (it.keys, it.done)).unzip();
        let is_reload = keys.as_ref().is_some_and(Option::is_some);
        if let Some(keys) = keys.flatten() {
            lock(&self.writer.files).keys = keys;
        }
        let (reader, writer) = (Arc::clone(&self.reader), Arc::clone(&self.writer));
        if reader.examiner.diagnosis.facts().is_stopping {
            return;
        }
        let was_primary = self.was_primary;
        let is_primary = reader.is_primary();
        let executed = reader.monitor().readers.executor.last.counts;
        self.was_primary = (self.refresh() || was_primary) && is_primary;
        if executed.changed_at <= self.scanned && executed.term > self.term {
            self.term = executed.term;
            self.seen = None;
        }
        let venue = reader.cached_venue();
        let now = reader.clock.now().utc;
        let state = Some((venue.revision, venue.has_reference_data, reader.is_primary()));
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
        let is_fresh = is_reload && reader.is_primary();
        let mut outcome = self.keep(is_fresh);
        if outcome.as_ref().is_err_and(|problem| problem.code == "outdated") {
            // The key file may withdraw a key, so the retry must succeed. Block operators' changes
            // meanwhile, which could outdate the plan again.
            let _planning = lock(&writer.planning);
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
        let settings = &self.reader.start.settings;
        let Some(path) = settings.keys.as_deref() else { return };
        let Ok(changed) = std::fs::metadata(path).and_then(|it| it.modified()) else { return };
        let followed = Some((changed, venue.revision));
        if venue.settings.is_none() || std::mem::replace(&mut self.followed, followed) == followed {
            return;
        }
        let Ok(file) = read_keys(path) else { return };
        let Files { keys, last, .. } = &mut *lock(&self.writer.files);
        last.follow_keys(keys, &file, venue);
        configured_reference_data_file::store(&settings.data_dir, last);
    }

    /// Updates the node's cached copy of the reference data, if the executor has applied a change
    /// since. False if the shadow is too far behind for that.
    fn refresh(&mut self) -> bool {
        let Self { reader, writer, .. } = self;
        let venue = reader.cached_venue();
        let after = self.scanned;
        let sample = reader.monitor().readers.executor.last.counts;
        if sample.changed_at <= after
            && (sample.has_reference_data, sample.rules) == (venue.has_reference_data, venue.rules)
        {
            return true;
        }
        let symbols = Arc::clone(&reader.configured);
        let read = move |machine: &Sessioned<Book>| {
            (
                VenueState::of(machine, &symbols),
                audit_trail::admin_urls(machine.reference_data(), after),
                audit_trail::clients_rolled_back(machine.reference_data(), after),
            )
        };
        // Ignore a timeout: a health rule reports a slow shadow, and the next round tries again.
        let copied = reader.committed_within(SHADOW_WAIT, move |machine, _| read(machine));
        let Ok((venue, urls, rolled_back)) = copied else { return false };
        rolled_back.iter().for_each(|note| event!(ClientRolledBack, "{note}"));
        self.scanned = venue.revision;
        lock(&writer.admin_urls).extend(urls);
        reader.cache_venue(Arc::new(venue));
        true
    }

    fn keep(&mut self, is_fresh: bool) -> Result<(), Problem> {
        let may_log = self.reader.has_reference_data() && self.reader.is_primary();
        let taken = self.take_files(may_log, is_fresh);
        self.note_outlasting_keys(may_log);
        self.compare_zones();
        let has_failed = self.reader.examiner.diagnosis.facts().venue_error.is_some();
        if self.renewed == Nanos(0) || has_failed {
            let renewed = self.renew(may_log).and_then(|()| self.writer.forget_busts(may_log));
            if !renewed.as_ref().is_err_and(is_passing) {
                self.renewed = self.reader.clock.now().utc;
            }
            renewed?;
        }
        taken?;
        if may_log { self.announce().and_then(|()| self.divide_connections()) } else { Ok(()) }
    }

    /// Compares the log with this host's tz database, whenever the schedules are checked. While
    /// they differ it does so after each change too, so that the health issue ends with its cause.
    fn compare_zones(&self) {
        let Self { reader, writer, .. } = self;
        let diagnosis = &self.reader.examiner.diagnosis;
        let former = diagnosis.facts().of_zones;
        if self.renewed != Nanos(0) && former.is_empty() {
            return;
        }
        let action = "The log's times stay in force. Update tzdata on every member. If this \
                      health issue remains, run `gavel venue calendar adopt-tzdata`.";
        let found = gavel_venue::tzdata_difference(&reader.cached_venue(), reader.clock.now().utc)
            .map(|summary| HealthIssue::new(Severity::Warning, "tzdata_differs", summary, action));
        let issues = Vec::from_iter(found.into_iter().chain(writer.feed_zone_issue()));
        if issues != former {
            diagnosis.note(|facts| facts.of_zones = issues);
        }
    }

    fn note_outlasting_keys(&self, may_log: bool) {
        let Self { reader, writer, .. } = self;
        let venue = self.reader.cached_venue();
        let mut names = Seed::outlasting(&venue, &lock(&writer.files).keys);
        names.retain(|_| may_log && reader.start.settings.keys.is_some());
        let diagnosis = &reader.examiner.diagnosis;
        let names = names.into_iter().map(String::from);
        let names = Vec::from_iter(names);
        if diagnosis.facts().outlasting_keys != names {
            diagnosis.note(|facts| facts.outlasting_keys = names);
        }
    }

    /// Logs the number of connections that the firms share, if this node allows fewer connections
    /// than sessions.
    fn divide_connections(&self) -> Result<(), Problem> {
        let venue = self.reader.cached_venue();
        let plan = &self.reader.start.settings.plan.session;
        let most = if plan.connections_max < plan.sessions_max { plan.connections_max } else { 0 };
        let plan = gavel_venue::shared_connections(&venue, most);
        match plan.changes.first() {
            Some(summary) => self.log(&plan, &venue, "configuration", summary).map(drop),
            None => Ok(()),
        }
    }

    /// Hands the keys in force to the authenticator, and logs what has changed in the node's files.
    fn take_files(&self, may_log: bool, is_fresh: bool) -> Result<(), Problem> {
        let Self { reader, writer, .. } = self;
        let (start, mut venue, files) =
            (&reader.start, reader.cached_venue(), lock(&writer.files).clone());
        if venue.settings.is_none() && reader.has_reference_data() {
            // At a first start, the cached reference data predates the record that names the rules.
            Arc::make_mut(&mut venue).rules = reader.rules();
        }
        let planned = files.plan(start, &venue, is_fresh, reader.clock.now().utc);
        let admitted =
            Arc::new(files.admitted(start, &venue, planned.as_ref().ok()).in_term(self.term));
        let former =
            std::mem::replace(&mut *lock(&reader.examiner.admitted), Arc::clone(&admitted));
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
            reader.cache_venue(Arc::new(after));
        }
        if may_log || !is_pending || venue.settings.is_none() {
            ignored.iter().for_each(|why| event!(ConfigSuspect, "{why}"));
            configured_reference_data_file::store(&start.settings.data_dir, &taken);
            lock(&writer.files).last = taken;
        }
        Ok(())
    }

    /// Renews the schedules of calendars and FIX sessions. A standby only checks that it could.
    fn renew(&self, may_log: bool) -> Result<(), Problem> {
        let venue = self.reader.cached_venue();
        let (plan, failure) = gavel_venue::renewal(&venue, context(self.reader.clock.now().utc));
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
        let symbols = Arc::clone(&self.reader.configured);
        let venue =
            self.reader.committed_within(SHADOW_WAIT, move |it, _| VenueState::of(it, &symbols))?;
        let plan = gavel_venue::seeding(&venue);
        if !plan.changes.is_empty() {
            self.log(&plan, &venue, "bands", "The ends of extended auctions are made random.")?;
        }
        Ok(())
    }

    /// Logs this node's admin URL once, so that a standby can name the primary's.
    fn announce(&self) -> Result<(), Problem> {
        let Self { reader, writer, url: Some(url), .. } = self else {
            return Ok(());
        };
        let node = reader.monitor().replication(&reader.start).node;
        if lock(&writer.admin_urls).get(&node) != Some(url) {
            writer.commit(&Draft::default(), None, &audit_trail::announcement(node, url))?;
            lock(&writer.admin_urls).insert(node, url.clone());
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
        let node = self.reader.monitor().replication(&self.reader.start).node;
        let user = audit_trail::node_name(node);
        let changes = plan.changes.clone();
        let request = request.into();
        let summary = summary.into();
        let note = Note { user, request, summary, changes, ..Note::default() };
        let receipt = self.writer.commit(&plan.draft, Some(venue.revision), &note)?;
        receipt.outcome.map(|()| receipt).map_err(|why| refusal(why, venue))
    }

    /// Sets or clears the health issue about the sync thread's failure. A temporary failure changes
    /// nothing.
    fn report(&self, outcome: &Result<(), Problem>) {
        let diagnosis = &self.reader.examiner.diagnosis;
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
