//! A node's list of health issues, for every reader: the admin API and the event log.
//!
//! ```text
//! main thread (watch.rs) --Facts--+
//! probes of the hot agents -------+--> Examiner --> Status --> health rules --> health issues
//! ```
//!
//! A hosted service runs on a node in place of the matching engine, as the directory does.
//!
//! Invariants: every node has a [`Diagnosis`], with or without an admin API, and so has a directory
//! node. Its events are logged from a separate thread, so a slow disk delays no signal.
//! Limits: a health issue that lasts less than `EVERY` may not be logged.
//! Not here: the rules (gavel-admin, `health`); collecting the figures (status_builder.rs).

pub use gavel_admin::health_rules::{ProbeKind, failures};
pub use gavel_api::model::{HealthIssue, Severity, Status};

use super::health_events::Episodes;
use crate::cluster::leader_change_events::Transitions;
use crate::cluster::replicator_handle::ReplicatorHandle;
use crate::events::{self, event};
use gavel_api::lock;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::Thread;
use std::time::{Duration, Instant};

/// The interval at which health issues are checked for the event log.
const EVERY: Duration = Duration::from_millis(500);

/// Facts about the node that do not come from the samples of its hot agents.
#[derive(Clone, Default)]
pub(crate) struct Facts {
    pub(crate) is_stopping: bool,
    pub(crate) has_shadow_stopped: bool,
    pub(crate) probed: gavel_replication::ProbeResults,
    /// The OS error message, while the disk is full.
    pub(crate) intake_error: Option<String>,
    /// Why the last audit record could not be stored.
    pub(crate) audit_error: Option<String>,
    /// Why the node cannot found the reference data, log edits of its own files, or renew
    /// calendars.
    pub(crate) venue_error: Option<String>,
    /// The health issues about local times to which this host gives other instants than the log
    /// does.
    pub(crate) of_zones: Vec<HealthIssue>,
    /// The health issue about FIX sessions that are closed after a rollback.
    pub(crate) of_fix: Option<HealthIssue>,
    /// At the primary: the names of valid keys that came from another version of the key file, and
    /// that this node's key file omits or gives other rights.
    pub(crate) outlasting_keys: Vec<String>,
    /// When and why the last snapshot failed, unless one has succeeded since.
    pub(crate) snapshot_failure: Option<(Instant, String)>,
    /// The damage that scrubbing found, until it is repaired. `damage_found` counts such finds.
    pub(crate) damage: Option<String>,
    pub(crate) damage_found: u64,
    pub(crate) clock_behind: Option<Duration>,
    pub(crate) clock_ahead: Option<Duration>,
    pub(crate) archive: Option<gavel_api::model::Archive>,
    /// The health issues about stored reports and trades that the node lacks.
    pub(crate) of_history: Vec<HealthIssue>,
    /// The health issues of a hosted service.
    pub(crate) of_service: Vec<HealthIssue>,
}

/// Shared state between the threads that observe a node and those that show its health issues.
#[derive(Default)]
pub struct Diagnosis {
    facts: Mutex<Facts>,
    latest: Mutex<Option<Arc<Status>>>,
    thread: OnceLock<Thread>,
    pub(super) shadow_thread: OnceLock<gavel_io::thread_progress::ThreadProgress>,
}

impl Diagnosis {
    /// The status at most about half a second ago; `None` just after the start. It does not block.
    #[must_use]
    pub fn latest(&self) -> Option<Arc<Status>> {
        lock(&self.latest).clone()
    }

    /// Replaces the health issues that a hosted service contributes to the node's list.
    pub fn report(&self, issues: Vec<HealthIssue>) {
        lock(&self.facts).of_service = issues;
    }

    pub(crate) fn facts(&self) -> Facts {
        lock(&self.facts).clone()
    }

    /// Replaces the archive's figures. They change often, so this triggers no check of health
    /// issues.
    pub(crate) fn note_archive(&self, archive: gavel_api::model::Archive) {
        lock(&self.facts).archive = Some(archive);
    }

    /// Changes the facts, and has the health issues that follow from them logged at once.
    pub(crate) fn note(&self, change: impl FnOnce(&mut Facts)) {
        change(&mut lock(&self.facts));
        self.thread.get().inspect(|thread| thread.unpark());
    }

    /// Examines the node and logs what changes, until the process ends.
    pub(crate) fn start(
        self: &Arc<Self>,
        examine: impl Fn() -> Status + Send + 'static,
        replicator: Option<Arc<ReplicatorHandle>>,
    ) {
        let own = Arc::clone(self);
        let builder = std::thread::Builder::new().name("gavel-findings".into());
        match builder.spawn(move || own.log_changes(&examine, replicator.as_deref())) {
            Ok(spawned) => _ = self.thread.get_or_init(|| spawned.thread().clone()),
            Err(error) => event!(HostLimit, "no thread to log health issues: {error}"),
        }
    }

    fn log_changes(&self, examine: &dyn Fn() -> Status, replicator: Option<&ReplicatorHandle>) {
        let mut episodes = Episodes::default();
        let mut changes = Transitions::default();
        loop {
            let status = examine();
            // Log nothing during shutdown: a missing leader and stalled agents are expected then.
            if !self.facts().is_stopping {
                replicator.inspect(|replicator| changes.log(replicator));
                for (kind, code, message) in episodes.update(&status.issues, Instant::now()) {
                    events::emit_issue(kind, &code, &message);
                }
            }
            *lock(&self.latest) = Some(Arc::new(status));
            std::thread::park_timeout(EVERY);
        }
    }
}
