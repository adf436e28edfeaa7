//! The thread that keeps the register and this node in step.
//!
//! ```text
//! the node's files --what has changed--> the log (at the primary): founding, names, hours, keys
//! the tz database  --new turns---------> the log (at the primary)
//! [feed], the date --sessions----------> the log (at the primary)
//! the log          --keys, names-------> the authenticator, the admin API (at every node)
//! ```
//!
//! Invariants: the keys that a node accepts are the register's, with the changes of its own file
//! that are not logged yet. Every change is made for a revision, and is planned again if it fails.
//! Limits: [`EVERY`], [`RENEW_EVERY_NS`].
//! Not here: what a change of the files means (gavel-venue).

use super::commit::refusal;
use super::service::Service;
use super::trail;
use crate::disk::seed_file;
use crate::events::event;
use crate::keys::{Admitted, KeySender};
use crate::start::Start;
use crate::start::credentials::read_keys;
use crate::wait::{CHANGE_TIMEOUT, wait_briefly};
use gavel_api::model::Note;
use gavel_api::{Problem, lock};
use gavel_book::Book;
use gavel_contract::{Clock, SessionKey};
use gavel_io::credentials::is_public_key;
use gavel_session::Sessioned;
use gavel_session::register::{ChangeReceipt, Draft};
use gavel_types::Nanos;
use gavel_venue::{Context, InForce, Plan, Seed, SeedPlan};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, SystemTime};

/// The interval at which the keeper looks for a change.
const EVERY: Duration = Duration::from_millis(100);
/// The interval at which schedules are compared with the tz database, and failures are tried again.
const RENEW_EVERY_NS: u64 = 60_000_000_000;
/// The keeper's longest wait for the shadow; a reload may be waiting for the keeper.
pub(super) const SHADOW_WAIT: Duration = Duration::from_millis(500);
/// Longest wait for a round. It is shorter than a watchdog's interval: the main thread waits too.
const ROUND_WAIT: Duration = Duration::from_secs(5);

/// Asks the keeper for a round.
pub(super) struct Request {
    /// The key file, if it has just been read.
    keys: Option<Vec<SessionKey>>,
    done: Sender<Result<(), Problem>>,
}

/// What the node's own files say, and what it last took from them.
#[derive(Clone)]
pub(super) struct Files {
    pub(super) keys: Vec<SessionKey>,
    last: Seed,
    /// The time of the last record that recovery found.
    since: Nanos,
}

/// The register as recovery found it, before any thread runs.
pub(crate) struct Found {
    pub(super) venue: InForce,
    pub(super) files: Files,
    pub(super) admin_urls: BTreeMap<u8, String>,
    pub(crate) admitted: Arc<Admitted>,
}

struct Keeper {
    service: Arc<Service>,
    authenticator: KeySender,
    /// This node's admin URL, if it is a member and has one.
    url: Option<String>,
    /// The state that the last whole round has seen: revision, rules and role.
    seen: Option<(u64, bool, bool)>,
    /// When the schedules were last checked (UTC).
    renewed: Nanos,
    /// The last audit entry that was searched for admin URLs.
    scanned: u64,
    /// The node was the primary in the last round.
    was_primary: bool,
    /// The key file's time and the revision when the two were last compared.
    followed: Option<(SystemTime, u64)>,
}

pub(super) fn context(now: Nanos) -> Context {
    Context { now, is_key: is_public_key, has_feed: false }
}

impl Found {
    pub(crate) fn new(start: &Start, machine: &Sessioned<Book>, since: Nanos, now: Nanos) -> Self {
        let venue = InForce::of(machine, &start.settings.plan.book.symbols);
        let presumed = || Seed::new(&start.settings, &start.keys).presumed(&venue);
        let last = seed_file::read(&start.settings.data_dir).unwrap_or_else(presumed);
        let files = Files { keys: start.keys.clone(), last, since };
        let planned = files.plan(start, &venue, start.settings.cluster.is_none(), now);
        let admitted = Arc::new(files.admitted(start, &venue, planned.as_ref().ok()));
        Self { venue, files, admin_urls: trail::admin_urls(machine.register(), 0), admitted }
    }

    /// True if the venue's calendars have replaced `[[hours]]`.
    pub(crate) fn is_founded(&self) -> bool {
        self.venue.settings.is_some()
    }
}

impl Files {
    pub(super) fn plan(
        &self,
        start: &Start,
        venue: &InForce,
        is_fresh: bool,
        now: Nanos,
    ) -> Result<SeedPlan, Problem> {
        let seed = Seed::new(&start.settings, &self.keys);
        seed.plan((venue, &self.last), (&self.keys, is_fresh), self.since, context(now))
    }

    fn admitted(&self, start: &Start, venue: &InForce, planned: Option<&SeedPlan>) -> Admitted {
        match planned {
            Some(planned) => Admitted::of(&planned.after),
            None if venue.settings.is_some() => Admitted::of(venue),
            None => Admitted::of_file(&self.keys, start.settings.keys.is_some()),
        }
    }
}

/// Starts the keeper's thread. A single node first logs what its files call for, so that its first
/// client finds that in force.
pub(super) fn start(
    service: &Arc<Service>,
    authenticator: KeySender,
    url: Option<String>,
    requests: Receiver<Request>,
) -> std::io::Result<()> {
    let (service, scanned) = (Arc::clone(service), service.in_force().revision);
    let (renewed, was_primary) = (Nanos(0), service.cluster.replicator.is_none());
    let mut keeper = Keeper {
        service,
        authenticator,
        url,
        seen: None,
        renewed,
        scanned,
        was_primary,
        followed: None,
    };
    if keeper.service.cluster.replicator.is_none() {
        // The start's first record sets the rules. The shadow does not run yet.
        wait_briefly(|| keeper.service.has_register().then_some(()));
        let outcome = keeper.keep(true);
        keeper.report(&outcome);
        wait_briefly(|| keeper.service.keep_feed().then_some(()));
    }
    let thread = std::thread::Builder::new().name("gavel-keeper".into());
    thread
        .spawn(move || {
            loop {
                keeper.round(requests.recv_timeout(EVERY).ok());
                keeper.service.keep_feed();
            }
        })
        .map(drop)
}

impl Service {
    /// Waits for a round of the keeper. `keys` are those of the key file, if it was read again.
    pub(crate) fn keep(&self, keys: Option<Vec<SessionKey>>) -> Result<(), Problem> {
        let (done, is_done) = channel();
        let late = || {
            Problem::unconfirmed("The log has not taken the change yet. The node goes on trying.")
        };
        self.keeper.send(Request { keys, done }).map_err(|_| late())?;
        is_done.recv_timeout(ROUND_WAIT).map_err(|_| late())?
    }
}

impl Keeper {
    fn round(&mut self, request: Option<Request>) {
        let (keys, done) = request.map(|it| (it.keys, it.done)).unzip();
        let is_reload = keys.as_ref().is_some_and(Option::is_some);
        if let Some(keys) = keys.flatten() {
            lock(&self.service.files).keys = keys;
        }
        let service = Arc::clone(&self.service);
        if service.examiner.diagnosis.facts().is_stopping {
            return;
        }
        self.refresh();
        let (venue, now) = (service.in_force(), service.clock.now().utc);
        let state = Some((venue.revision, venue.has_register, service.is_primary()));
        if now.0.abs_diff(self.renewed.0) >= RENEW_EVERY_NS
            || self.seen.map(|it| it.2) != state.map(|it| it.2)
        {
            (self.renewed, self.seen) = (Nanos(0), None);
        }
        if !std::mem::replace(&mut self.was_primary, service.is_primary()) && !is_reload {
            self.follow_key_file(&venue);
        }
        if done.is_none() && self.seen == state {
            return;
        }
        let is_fresh = is_reload && service.is_primary();
        let mut outcome = self.keep(is_fresh);
        if outcome.as_ref().is_err_and(|problem| problem.code == "outdated") {
            // The key file may withdraw a key, so operators' changes must not outdate it again.
            let _planning = lock(&service.planning);
            self.refresh();
            outcome = self.keep(is_fresh);
        }
        self.seen = state.filter(|_| !outcome.as_ref().is_err_and(is_passing));
        self.report(&outcome);
        done.inspect(|done| _ = done.send(outcome));
    }

    /// At a standby, counts what the primary has logged of the key file as taken. The next edit is
    /// relative to that, whichever node is the primary by then.
    fn follow_key_file(&mut self, venue: &InForce) {
        let settings = &self.service.start.settings;
        let Some(path) = settings.keys.as_deref() else { return };
        let Ok(changed) = std::fs::metadata(path).and_then(|it| it.modified()) else { return };
        let followed = Some((changed, venue.revision));
        if venue.settings.is_none() || std::mem::replace(&mut self.followed, followed) == followed {
            return;
        }
        let Ok(file) = read_keys(path) else { return };
        let Files { keys, last, .. } = &mut *lock(&self.service.files);
        last.follow_keys(keys, &file, venue);
        seed_file::store(&settings.data_dir, last);
    }

    /// Copies the committed state if the executor has seen a change since the last copy.
    fn refresh(&mut self) {
        let (service, venue, after) = (&self.service, self.service.in_force(), self.scanned);
        let sample = service.monitor().readers.executor.last.counts;
        if sample.changed_at <= after
            && (sample.has_register, sample.has_shares) == (venue.has_register, venue.has_shares)
        {
            return;
        }
        let symbols = Arc::clone(&service.configured);
        let read = move |machine: &Sessioned<Book>| {
            (InForce::of(machine, &symbols), trail::admin_urls(machine.register(), after))
        };
        // A shadow that is behind is a finding of its own. The next round asks again.
        if let Ok((venue, urls)) = service.ask_within(SHADOW_WAIT, move |machine, _| read(machine))
        {
            self.scanned = venue.revision;
            lock(&service.admin_urls).extend(urls);
            service.take_in_force(Arc::new(venue));
        }
    }

    fn keep(&mut self, is_fresh: bool) -> Result<(), Problem> {
        let may_log = self.service.has_register() && self.service.is_primary();
        let taken = self.take_files(may_log, is_fresh);
        self.note_outlasting_keys(may_log);
        let has_failed = self.service.examiner.diagnosis.facts().venue_error.is_some();
        if self.renewed == Nanos(0) || has_failed {
            let renewed = self.renew(may_log).and_then(|()| self.service.forget_busts(may_log));
            if !renewed.as_ref().is_err_and(is_passing) {
                self.renewed = self.service.clock.now().utc;
            }
            renewed?;
        }
        taken?;
        if may_log { self.announce().and_then(|()| self.share_connections()) } else { Ok(()) }
    }

    fn note_outlasting_keys(&self, may_log: bool) {
        let (service, venue) = (&self.service, self.service.in_force());
        let mut names = Seed::outlasting(&venue, &lock(&service.files).keys);
        names.retain(|_| may_log && service.start.settings.keys.is_some());
        let (diagnosis, names) = (&service.examiner.diagnosis, names.into_iter().map(String::from));
        let names = Vec::from_iter(names);
        if diagnosis.facts().outlasting_keys != names {
            diagnosis.note(|facts| facts.outlasting_keys = names);
        }
    }

    /// Logs how many connections the firms share, if this node has fewer of them than sessions.
    fn share_connections(&self) -> Result<(), Problem> {
        let (venue, plan) = (self.service.in_force(), &self.service.start.settings.plan.session);
        let most = if plan.connections_max < plan.sessions_max { plan.connections_max } else { 0 };
        let plan = gavel_venue::shared_connections(&venue, most);
        match plan.changes.first() {
            Some(summary) => self.log(&plan, &venue, "configuration", summary).map(drop),
            None => Ok(()),
        }
    }

    /// Hands the keys in force to the authenticator, and logs what has changed in the node's files.
    fn take_files(&self, may_log: bool, is_fresh: bool) -> Result<(), Problem> {
        let service = &self.service;
        let (start, mut venue, files) =
            (&service.start, service.in_force(), lock(&service.files).clone());
        if venue.settings.is_none() && service.has_shares() {
            // At a first start, the copy is older than the record that has set the rules.
            Arc::make_mut(&mut venue).has_shares = true;
        }
        let planned = files.plan(start, &venue, is_fresh, service.clock.now().utc);
        let admitted = Arc::new(files.admitted(start, &venue, planned.as_ref().ok()));
        let former =
            std::mem::replace(&mut *lock(&service.examiner.admitted), Arc::clone(&admitted));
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
                "The node's files are taken into the register.",
            )?;
            (after.revision, after.revised_at) = (receipt.revision, receipt.stamp.time);
            after.has_register = true;
            service.take_in_force(Arc::new(after));
        }
        if may_log || !is_pending || venue.settings.is_none() {
            ignored.iter().for_each(|why| event!(ConfigSuspect, "{why}"));
            seed_file::store(&start.settings.data_dir, &taken);
            lock(&service.files).last = taken;
        }
        Ok(())
    }

    /// Renews the calendars' schedules. A standby only checks that it could.
    fn renew(&self, may_log: bool) -> Result<(), Problem> {
        let venue = self.service.in_force();
        let (plan, failure) = gavel_venue::renewal(&venue, context(self.service.clock.now().utc));
        if may_log && !plan.changes.is_empty() {
            self.log(&plan, &venue, "calendars", "The schedules are renewed.")?;
        }
        failure.map_or(Ok(()), |why| Err(Problem::invalid(why)))
    }

    /// Logs this node's admin URL once, so that a standby can name the primary's.
    fn announce(&self) -> Result<(), Problem> {
        let (service, Some(url)) = (&self.service, &self.url) else { return Ok(()) };
        let node = service.monitor().replication(&service.start).node;
        if lock(&service.admin_urls).get(&node) != Some(url) {
            service.commit(&Draft::default(), None, &trail::announcement(node, url))?;
            lock(&service.admin_urls).insert(node, url.clone());
        }
        Ok(())
    }

    /// Commits a plan, and returns the revision after it.
    fn log(
        &self,
        plan: &Plan,
        venue: &InForce,
        request: &str,
        summary: &str,
    ) -> Result<ChangeReceipt, Problem> {
        let node = self.service.monitor().replication(&self.service.start).node;
        let (user, changes) = (trail::node_name(node), plan.changes.clone());
        let note =
            Note { user, request: request.into(), reason: None, summary: summary.into(), changes };
        let receipt = self.service.commit(&plan.draft, Some(venue.revision), &note)?;
        receipt.outcome.map(|()| receipt).map_err(|why| refusal(why, venue))
    }

    /// Makes a lasting failure a finding.
    fn report(&self, outcome: &Result<(), Problem>) {
        let diagnosis = &self.service.examiner.diagnosis;
        let error = outcome.as_ref().err().map(ToString::to_string);
        if !outcome.as_ref().is_err_and(is_passing) && diagnosis.facts().venue_error != error {
            diagnosis.note(|facts| facts.venue_error = error);
        }
    }
}

/// True for a failure that the next round may not meet, or that other findings explain.
fn is_passing(problem: &Problem) -> bool {
    ["outdated", "not_primary", "unconfirmed", "busy"].contains(&problem.code.as_str())
}

const _: () = assert!(ROUND_WAIT.as_secs() < CHANGE_TIMEOUT.as_secs(), "a reload answers in time");
