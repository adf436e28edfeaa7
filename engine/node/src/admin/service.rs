//! The node as the admin API sees it: what its handlers share, and its status.
//!
//! Not here: the dispatch of calls (dispatch.rs).

use super::cluster_changes::Cluster;
use super::emergency_control_wins::EmergencyControls;
use super::export_caches::{EndedUnits, Lookups};
use crate::observe::symbol_move_export::Pages;
use crate::observe::{Examiner, host_metrics};
use crate::start::Start;
use crate::venue::{StateReader, VenueWriter};
use gavel_admin::health_rules;
use gavel_api::model::{Host, Status};
use gavel_api::{lock, unix_seconds};
use gavel_history::data_directory::REHEARSAL;
use gavel_history::export::daily_trade_statistics::Volumes;
use gavel_io::clock::SystemClock;
use gavel_io::socket_owner::SocketOwners;
use gavel_link::Watermark;
use gavel_pipeline::Handles;
use gavel_pipeline::trades::SymbolNames;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

/// Least time between two checks of the host's tuning, which run when the status is requested.
const TUNING_INTERVAL: Duration = Duration::from_secs(300);

/// A listing of balances that is partly read: the name of its next page, the time of its latest,
/// and its rows with the number of those that are read.
type Listing = (String, Instant, (gavel_history::export::balance_rows::Sheet, usize));

pub(crate) struct Service {
    pub(super) start: Start,
    /// The node runs on a restored copy that is not the venue.
    pub(super) is_rehearsal: bool,
    pub(super) examiner: Arc<Examiner>,
    pub(crate) reader: Arc<StateReader>,
    pub(crate) writer: Arc<VenueWriter>,
    pub(super) cluster: Arc<Cluster>,
    pub(super) clock: SystemClock,
    /// Held by an emergency control that is planned without the shadow, from its plan to its
    /// commit.
    pub(super) stopping: Mutex<()>,
    /// Held during a bust. It has the busts that the shadow may lack, each with its record.
    pub(super) busting: Mutex<Vec<(gavel_types::TrdMatchId, gavel_types::Index)>>,
    pub(super) stops: Mutex<EmergencyControls>,
    pub(super) export: Mutex<Option<Pages>>,
    /// The shadow's last answer about the venue's newest rollback.
    pub(super) rollback: Mutex<Option<Option<gavel_api::model::FixRollback>>>,
    pub(super) sheets: Mutex<Vec<Listing>>,
    /// The dry runs of transfers that can be continued: name, time of the last request, and state.
    pub(super) dry_runs: Mutex<Vec<(String, Instant, gavel_book::TransferDryRun)>>,
    pub(super) shadowed: Watermark,
    pub(super) snapshot: Watermark,
    pub(super) wants_snapshot: AtomicBool,
    pub(super) symbol_names: Arc<SymbolNames>,
    pub(super) volumes: Mutex<Volumes>,
    pub(super) lookups: Mutex<Lookups>,
    pub(super) ended_units: Mutex<EndedUnits>,
    pub(super) socket_owners: Mutex<SocketOwners>,
    tuning: Mutex<Option<(Instant, Option<usize>)>>,
    start_time: f64,
    hugepage_bytes: u64,
}

impl Service {
    pub(super) fn new(cluster: &Arc<Cluster>, writer: Arc<VenueWriter>, handles: &Handles) -> Self {
        let examiner = Arc::clone(&cluster.examiner);
        let start = &cluster.examiner.start;
        let clock = examiner.monitor().readers.clock.clone();
        Self {
            start: start.clone(),
            is_rehearsal: start.settings.data_dir.join(REHEARSAL).exists(),
            examiner,
            reader: Arc::clone(&writer.reader),
            writer,
            cluster: Arc::clone(cluster),
            clock,
            stopping: Mutex::default(),
            stops: Mutex::default(),
            busting: Mutex::default(),
            export: Mutex::default(),
            rollback: Mutex::default(),
            sheets: Mutex::default(),
            dry_runs: Mutex::default(),
            shadowed: handles.shadowed.clone(),
            snapshot: handles.snapshot.clone(),
            wants_snapshot: false.into(),
            symbol_names: Arc::new(SymbolNames::new(&start.settings.plan.book.symbols)),
            volumes: Mutex::default(),
            lookups: Mutex::default(),
            ended_units: Mutex::default(),
            socket_owners: Mutex::default(),
            tuning: Mutex::default(),
            start_time: unix_seconds(SystemTime::now()),
            hugepage_bytes: host_metrics::hugepage_bytes(),
        }
    }

    /// Builds the status with its health issues.
    pub(super) fn examine(&self) -> Status {
        let loaded = self.examiner.loaded();
        let asked = self.examiner.await_samples();
        let mut status = self.examiner.figures(asked);
        status.host.certificate_expiry_time =
            loaded.access.tls.as_ref().and_then(|tls| tls.expiry_time);
        let capacity = f64::from(loaded.settings.capacity_per_s);
        status.rates.capacity_used_ratio =
            (capacity > 0.0).then(|| status.rates.records_per_s / capacity);
        health_rules::assess(&mut status, f64::from(loaded.settings.lag_ms_max) / 1e3);
        status
    }

    /// Adds the figures that no health issue depends on.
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
        figures.cpu_seconds = host_metrics::cpu_seconds();
        figures.resident_bytes = host_metrics::resident_bytes();
        figures.hugepage_bytes = self.hugepage_bytes;
        let clock = gavel_io::disk_space_and_clock_status::clock_discipline();
        figures.clock_synchronized = clock.is_synchronized;
        figures.clock_offset_seconds = clock.offset_ns.map(|ns| ns as f64 / 1e9);
    }
}
