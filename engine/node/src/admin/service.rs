//! The node as the admin API sees it: its status, the dispatch of changes, snapshots and backups.
//!
//! Invariants: every wait has a deadline; the monitor is not locked while waiting.
//! Not here: changes of the venue and of the cluster (venue_changes.rs, cluster_changes.rs).

use super::monitor::Monitor;
use super::queries::Queries;
use super::{Examiner, Listener, Loaded, host};
use crate::cli::Start;
use crate::{backup, control, say};
use gavel_admin::access::Access;
use gavel_admin::model::{
    Applied, AuditRecord, Book, Change, ConfigCheck, Configuration, Consistency, Host, Order,
    Replication, Sessions, SnapshotFile, Status, Venue,
};
use gavel_admin::{Node, Problem, health, lock, unix_seconds};
use gavel_io::clock::SystemClock;
use gavel_link::{Watermark, Writer};
use gavel_pipeline::Handles;
use gavel_types::{Command, Nanos, OperatorAction};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant, SystemTime};

/// Longest wait for a change that is answered at once.
pub(super) const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest wait for a snapshot or a new member.
pub(super) const OPERATION_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Polling interval for rings; hot threads never wake another thread.
const POLL: Duration = Duration::from_millis(5);
/// Least time between two checks of the host's tuning, which run when the status is requested.
const TUNING_INTERVAL: Duration = Duration::from_secs(300);

pub(crate) struct Service {
    pub(super) start: Start,
    pub(super) loaded: Mutex<Arc<Loaded>>,
    /// The control ring to the sequencer.
    pub(super) commands: Mutex<Writer<Command>>,
    pub(super) replicator: Option<Arc<control::Replicator>>,
    pub(super) is_in_maintenance: AtomicBool,
    pub(super) clock: SystemClock,
    pub(super) queries: Arc<Mutex<Queries>>,
    pub(super) applied: Watermark,
    pub(super) commit: Watermark,
    /// The clients' keys in force.
    pub(crate) keys: Mutex<Vec<gavel_contract::SessionKey>>,
    pub(super) export: Mutex<Option<super::symbol_move::Pages>>,
    examiner: Examiner,
    shadowed: Watermark,
    snapshot: Watermark,
    wants_snapshot: AtomicBool,
    audit_error: Mutex<Option<String>>,
    tuning: Mutex<Option<(Instant, Option<usize>)>>,
    start_time: f64,
    hugepage_bytes: u64,
}

impl Service {
    /// Starts the HTTP server on the calling thread's CPUs. Takes the control ring from `handles`.
    pub(crate) fn start(
        start: &Start,
        listener: Listener,
        examiner: Examiner,
        handles: &mut Handles,
        replicator: &Option<Arc<control::Replicator>>,
    ) -> std::io::Result<Arc<Self>> {
        let (clock, queries) = {
            let readers = &examiner.monitor(&start.admin).readers;
            (readers.clock.clone(), Arc::clone(&readers.queries))
        };
        let service = Arc::new(Self {
            start: start.clone(),
            loaded: Mutex::new(Arc::new(start.admin.clone())),
            commands: Mutex::new(std::mem::replace(&mut handles.control, gavel_link::ring(1).0)),
            clock,
            queries,
            applied: handles.applied.clone(),
            commit: handles.commit.clone(),
            examiner,
            keys: Mutex::new(start.keys.clone()),
            export: Mutex::default(),
            replicator: replicator.clone(),
            is_in_maintenance: false.into(),
            shadowed: handles.shadowed.clone(),
            snapshot: handles.snapshot.clone(),
            wants_snapshot: false.into(),
            audit_error: Mutex::default(),
            tuning: Mutex::default(),
            start_time: unix_seconds(SystemTime::now()),
            hugepage_bytes: host::hugepage_bytes(),
        });
        service.resume_maintenance();
        gavel_admin::serve(listener.socket, service.clone(), &start.settings.data_dir)?;
        Ok(service)
    }

    /// The main thread calls this ten times a second, with the UTC that the log follows.
    pub(crate) fn tick(&self, handles: &mut Handles, utc: Nanos) {
        self.monitor().tick(handles.applied.read().index, self.clock.mono());
        self.thaw_overdue(utc);
        if self.wants_snapshot.swap(false, Relaxed) {
            handles.snapshot_asked.add(1);
        }
    }

    /// Reloads after SIGHUP.
    pub(crate) fn hang_up(&self) {
        if let Err(problem) = self.reload_admin() {
            say::event!(ReloadFailed, "[admin]: {problem}");
        }
    }

    /// Locks the monitor and drains all pending samples into it.
    pub(super) fn monitor(&self) -> MutexGuard<'_, Monitor> {
        self.examiner.monitor(&self.loaded())
    }

    pub(super) fn replication(&self) -> Replication {
        self.examiner.await_samples(&self.loaded(), false);
        self.monitor().replication(&self.start)
    }

    pub(super) fn require_primary(&self) -> Result<Replication, Problem> {
        let view = self.replication();
        if view.primary {
            return Ok(view);
        }
        let detail = format!("{} Send this request to the primary.", health::not_primary(&view));
        Err(Problem { leader: view.leader, ..Problem::conflict("not_primary", detail) })
    }

    /// Builds the status with its health findings. If `with_tables`, recounts sessions and orders.
    fn examine(&self, with_tables: bool) -> Status {
        let loaded = self.loaded();
        let asked = self.examiner.await_samples(&loaded, with_tables);
        let mut status = self.examiner.figures(&loaded, asked);
        status.maintenance = self.is_in_maintenance.load(Relaxed);
        status.host.certificate_expiry_time =
            loaded.access.tls.as_ref().and_then(|tls| tls.expiry_time);
        status.storage.audit_error = lock(&self.audit_error).clone();
        let capacity = f64::from(loaded.settings.capacity_per_s);
        status.rates.capacity_used_ratio =
            (capacity > 0.0).then(|| status.rates.records_per_s / capacity);
        health::assess(&mut status, f64::from(loaded.settings.lag_ms_max) / 1e3);
        status
    }

    /// Adds the figures that no finding depends on.
    fn describe_host(&self, figures: &mut Host) {
        let mut tuning = lock(&self.tuning);
        tuning.take_if(|(checked, _)| checked.elapsed() > TUNING_INTERVAL);
        (_, figures.tuning_knobs_wrong) = *tuning.get_or_insert_with(|| {
            let wrong = gavel_tuning::gate::not_tuned(
                Path::new("/"),
                &self.start.topology,
                &self.start.skip_tuning,
            );
            (Instant::now(), wrong.ok().map(|wrong| wrong.len()))
        });
        figures.start_time = self.start_time;
        figures.cpu_seconds = host::cpu_seconds();
        figures.resident_bytes = host::resident_bytes();
        figures.hugepage_bytes = self.hugepage_bytes;
        let clock = gavel_io::gauges::clock_discipline();
        figures.clock_synchronized = clock.is_synchronized;
        figures.clock_offset_seconds = clock.offset_ns.map(|ns| ns as f64 / 1e9);
    }

    fn take_snapshot(&self, dry_run: bool) -> Result<Applied, Problem> {
        let (view, began) = (self.replication(), Instant::now());
        let wanted = view.commit_index.min(view.durable_index);
        let newest = || self.snapshot.read().index.0;
        let changed = newest() < wanted;
        let mut is_asked = false;
        let progress = || {
            // The shadow snapshots its own current state, so it must catch up first.
            if !is_asked && self.shadowed.read().index.0 >= wanted {
                is_asked = true;
                self.wants_snapshot.store(true, Relaxed);
            }
            match &self.examiner.diagnosis.facts().snapshot_failure {
                _ if newest() >= wanted => Some(Ok(())),
                Some((at, why)) if *at > began || began.elapsed() > CHANGE_TIMEOUT => {
                    Some(Err(Problem::conflict("snapshot_failed", format!("No snapshot: {why}."))))
                }
                _ => None,
            }
        };
        if changed && !dry_run {
            let outcome = wait(OPERATION_TIMEOUT, progress);
            outcome.ok_or_else(|| Problem::unconfirmed("The snapshot is not written yet."))??;
        }
        let index = newest().max(wanted);
        let summary = format!("A snapshot holds the state up to record {index}.");
        Ok(Applied { index: Some(index), ..Applied::new(changed, summary) })
    }

    fn back_up(&self, dry_run: bool) -> Result<Applied, Problem> {
        let parent = self.loaded().settings.backup_dir.clone().ok_or_else(|| {
            Problem::conflict(
                "not_configured",
                "Set admin.backup_dir and reload the configuration.",
            )
        })?;
        if let Some(why) = backup::why_stale(&self.start.settings.data_dir) {
            let detail =
                format!("{why} Back up another member, or use `gavel backup --allow-stale`.");
            return Err(Problem::conflict("not_current", detail));
        }
        let path = parent.join(format!("backup-{:.0}", unix_seconds(SystemTime::now()) * 1e3));
        let mut applied = Applied::new(true, format!("A backup is in {}.", path.display()));
        if !dry_run {
            // Lower the priority of this thread, which ends with the backup. Failure is harmless.
            let _ = gavel_io::cpu::step_back();
            let manifest = backup::create(&self.start.settings.data_dir, &path)
                .map_err(|error| Problem::conflict("backup_failed", format!("{error:#}")))?;
            applied.index = Some(manifest.index);
        }
        Ok(Applied { path: Some(path.display().to_string()), ..applied })
    }
}

impl Node for Service {
    fn access(&self) -> Arc<Access> {
        Arc::clone(&self.loaded().access)
    }

    fn status(&self) -> Status {
        let mut status = self.examine(true);
        self.describe_host(&mut status.host);
        status
    }

    fn health(&self) -> Status {
        self.examine(false)
    }

    fn venue(&self) -> Result<Arc<Venue>, Problem> {
        let asked = self.clock.mono();
        self.monitor().readers.tables.request_scan(asked);
        let scanned = wait(CHANGE_TIMEOUT, || {
            let tables = &self.monitor().readers.tables;
            (tables.began >= asked).then(|| Arc::clone(&tables.venue))
        });
        scanned.ok_or_else(|| Problem::new(503, "agent_stalled", "The executor does not answer."))
    }

    fn book(&self, symbol: &str, depth: u8, how: Consistency) -> Result<Book, Problem> {
        self.read_book(symbol, depth, how)
    }

    fn order(&self, session: &str, cl_ord_id: u64, how: Consistency) -> Result<Order, Problem> {
        self.read_order(session, cl_ord_id, how)
    }

    fn sessions(&self, how: Consistency) -> Result<Sessions, Problem> {
        self.read_sessions(how)
    }

    fn snapshots(&self) -> Vec<SnapshotFile> {
        host::list(&self.start.settings.data_dir).1
    }

    fn configuration(&self) -> Configuration {
        self.show_configuration()
    }

    fn check_configuration(&self, text: Option<&str>) -> ConfigCheck {
        self.validate(text)
    }

    fn apply(&self, change: &Change, dry_run: bool) -> Result<Applied, Problem> {
        if self.examiner.diagnosis.facts().is_stopping {
            return Err(Problem::conflict("stopping", "The node is shutting down."));
        }
        match change {
            Change::StopOrders(scope) => self.control(OperatorAction::Stop, scope, dry_run),
            Change::StartOrders(scope) => self.control(OperatorAction::Start, scope, dry_run),
            Change::Kill(scope) => self.control(OperatorAction::Kill, scope, dry_run),
            Change::Release(scope) => self.control(OperatorAction::Release, scope, dry_run),
            Change::MassCancel(scope) => self.control(OperatorAction::MassCancel, scope, dry_run),
            Change::SetLimits(member, limits) => self.set_limits(member, limits, dry_run),
            Change::Disconnect(session) => self.disconnect(session, dry_run),
            Change::Transfer(transfer) => self.transfer(transfer.to, dry_run),
            Change::Promote => self.promote(dry_run),
            Change::Maintenance(maintenance) => self.maintain(maintenance.enabled, dry_run),
            Change::Join(join) => self.join(join, dry_run),
            Change::Leave(leave) => self.leave(leave.node, dry_run),
            Change::Move(step) => self.move_symbol(step, dry_run),
            Change::Snapshot => self.take_snapshot(dry_run),
            Change::Backup => self.back_up(dry_run),
            Change::Reload => {
                let applied = self.check_reload()?;
                if !dry_run {
                    // The main thread owns the authenticator.
                    let has_ended = crate::reread::request();
                    let late = "The keys are not in force yet. See the event `reloaded`.";
                    wait(CHANGE_TIMEOUT, || has_ended().then_some(()))
                        .ok_or_else(|| Problem::unconfirmed(late))?;
                }
                Ok(applied)
            }
        }
    }

    fn audited(&self, record: &AuditRecord, error: Option<&std::io::Error>) {
        let AuditRecord { seq, actor, request, status, result, hash, .. } = record;
        let operation =
            record.operation.map(|id| format!(" of operation {id}")).unwrap_or_default();
        let line =
            format!("audit {seq}{operation}: {actor:?} {request}: {status} {result:?} {hash}");
        match error {
            None => say::event!(AdminChange, "{line}"),
            Some(error) => say::event!(AuditFailed, "{line}; it is not stored: {error}"),
        }
        *lock(&self.audit_error) = error.map(ToString::to_string);
    }
}

/// Polls until there is a value or the time is up.
pub(super) fn wait<T>(timeout: Duration, mut poll: impl FnMut() -> Option<T>) -> Option<T> {
    let began = Instant::now();
    loop {
        let is_last = began.elapsed() >= timeout;
        match poll() {
            None if !is_last => std::thread::park_timeout(POLL),
            value => return value,
        }
    }
}
