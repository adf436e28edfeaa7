//! The node as the admin API sees it: its status, and the rings to its hot agents.
//!
//! Invariants: every wait has a deadline; the monitor is not locked while waiting.
//! Not here: the dispatch of calls (api.rs).

use super::ask::Asker;
use super::cluster_changes::{Cluster, not_primary};
use super::keeper::{self, Files, Found};
use super::market::Volumes;
use super::overtaking::Stops;
use crate::observe::examiner::Examiner;
use crate::observe::export::Pages;
use crate::observe::host;
use crate::observe::monitor::Monitor;
use crate::observe::queries::Queries;
use crate::start::Start;
use crate::start::admin_files::AdminFiles;
use gavel_admin::health;
use gavel_api::model::{Host, Replication, Status, Venue};
use gavel_api::{Problem, lock, unix_seconds};
use gavel_contract::SymbolSpec;
use gavel_io::clock::SystemClock;
use gavel_link::{Watermark, Writer};
use gavel_pipeline::Handles;
use gavel_pipeline::trades::SymbolNames;
use gavel_types::{Command, SessionUuid};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant, SystemTime};

/// Least time between two checks of the host's tuning, which run when the status is requested.
const TUNING_INTERVAL: Duration = Duration::from_secs(300);

pub(crate) struct Service {
    pub(super) start: Start,
    /// The control ring to the sequencer.
    pub(super) commands: Mutex<Writer<Command>>,
    /// Held from the plan of a change to its commit, so that two plans do not outdate each other.
    pub(super) planning: Mutex<()>,
    /// The same for stops that do not wait for the shadow, as a holder of `planning` may.
    pub(super) stopping: Mutex<()>,
    pub(super) stops: Mutex<Stops>,
    pub(super) asker: Asker,
    pub(super) cluster: Arc<Cluster>,
    /// The session in which symbols are changed, once there is one.
    pub(super) session: Mutex<Option<SessionUuid>>,
    pub(super) clock: SystemClock,
    pub(super) queries: Arc<Mutex<Queries>>,
    pub(super) applied: Watermark,
    pub(super) commit: Watermark,
    /// The `[[symbol]]` entries of the configuration.
    pub(super) configured: Arc<[SymbolSpec]>,
    pub(super) files: Mutex<Files>,
    pub(super) keeper: Sender<keeper::Request>,
    /// The admin URL of each member that has been the primary.
    pub(super) admin_urls: Mutex<BTreeMap<u8, String>>,
    pub(super) export: Mutex<Option<Pages>>,
    pub(super) examiner: Arc<Examiner>,
    pub(super) shadowed: Watermark,
    pub(super) snapshot: Watermark,
    pub(super) wants_snapshot: AtomicBool,
    pub(super) symbol_names: Arc<SymbolNames>,
    pub(super) volumes: Mutex<Volumes>,
    tuning: Mutex<Option<(Instant, Option<usize>)>>,
    start_time: f64,
    hugepage_bytes: u64,
}

impl Service {
    /// Takes the control ring from `handles`.
    pub(super) fn new(
        start: &Start,
        cluster: &Arc<Cluster>,
        handles: &mut Handles,
        (asker, keeper): (Asker, Sender<keeper::Request>),
        found: Found,
    ) -> Arc<Self> {
        let examiner = Arc::clone(&cluster.examiner);
        *lock(&examiner.in_force) = Arc::new(found.venue);
        *lock(&examiner.admitted) = found.admitted;
        let (clock, queries) = {
            let readers = &examiner.monitor().readers;
            (readers.clock.clone(), Arc::clone(&readers.queries))
        };
        Arc::new(Self {
            start: start.clone(),
            commands: Mutex::new(std::mem::replace(&mut handles.control, gavel_link::ring(1).0)),
            planning: Mutex::default(),
            stopping: Mutex::default(),
            stops: Mutex::default(),
            asker,
            clock,
            queries,
            applied: handles.applied.clone(),
            commit: handles.commit.clone(),
            examiner,
            configured: start.settings.plan.book.symbols.as_slice().into(),
            files: Mutex::new(found.files),
            keeper,
            admin_urls: Mutex::new(found.admin_urls),
            export: Mutex::default(),
            cluster: Arc::clone(cluster),
            session: Mutex::default(),
            shadowed: handles.shadowed.clone(),
            snapshot: handles.snapshot.clone(),
            wants_snapshot: false.into(),
            symbol_names: Arc::new(SymbolNames::new(&start.settings.plan.book.symbols)),
            volumes: Mutex::default(),
            tuning: Mutex::default(),
            start_time: unix_seconds(SystemTime::now()),
            hugepage_bytes: host::hugepage_bytes(),
        })
    }

    pub(super) fn loaded(&self) -> Arc<AdminFiles> {
        self.examiner.loaded()
    }

    pub(super) fn venue(&self) -> Result<Arc<Venue>, Problem> {
        self.examiner.venue()
    }

    /// Locks the monitor and drains all pending samples into it.
    pub(super) fn monitor(&self) -> MutexGuard<'_, Monitor> {
        self.examiner.monitor()
    }

    pub(super) fn replication(&self) -> Replication {
        self.examiner.replication()
    }

    pub(super) fn require_primary(&self) -> Result<Replication, Problem> {
        let view = self.replication();
        if view.primary {
            return Ok(view);
        }
        let mut problem = not_primary(view.node, view.leader);
        let other = view.leader.filter(|leader| *leader != view.node);
        if let Some(url) = other.and_then(|leader| lock(&self.admin_urls).get(&leader).cloned()) {
            let is_local = url.contains("//127.") || url.contains("//[::1]");
            let host = if is_local { " on its own host" } else { "" };
            problem.detail += &format!(" Its admin API is {url}{host}.");
        }
        Err(problem)
    }

    /// Whether this node was the primary at the last sample.
    pub(super) fn is_primary(&self) -> bool {
        self.monitor().replication(&self.start).primary
    }

    /// Builds the status with its health findings. If `with_tables`, recounts sessions and orders.
    pub(super) fn examine(&self, with_tables: bool) -> Status {
        let loaded = self.loaded();
        let asked = self.examiner.await_samples(with_tables);
        let mut status = self.examiner.figures(asked);
        status.host.certificate_expiry_time =
            loaded.access.tls.as_ref().and_then(|tls| tls.expiry_time);
        let capacity = f64::from(loaded.settings.capacity_per_s);
        status.rates.capacity_used_ratio =
            (capacity > 0.0).then(|| status.rates.records_per_s / capacity);
        health::assess(&mut status, f64::from(loaded.settings.lag_ms_max) / 1e3);
        status
    }

    /// Adds the figures that no finding depends on.
    pub(super) fn describe_host(&self, figures: &mut Host) {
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
}
