//! Builds the status of any node from the *samples* (figures) that its hot agents publish on a
//! timer. The *monitor* receives those samples and keeps the newest.
//!
//! Invariants: the monitor is not locked while waiting, or while the disk is read.
//! Not here: figures that only the admin API has (service.rs); the health rules (gavel-admin).

use super::api_conversions::old_rules;
use super::health_issues::Diagnosis;
use super::hot_thread_counters::{PageReaders, Readers};
use super::metrics_collector::{Agents, Monitor, STALL};
use super::table_rows::{Row, Selection};
use super::{host_metrics, order_port_status, reload_result, table_documents, xdp_status};
use crate::accepted_client_keys::Admitted;
use crate::cluster::peer_network_maintenance;
use crate::cluster::start_member::Member;
use crate::cluster::status_document::{failed_duties, ids};
use crate::poll_with_deadline::{CHANGE_TIMEOUT, wait};
use crate::start::Start;
use crate::start::admin_credentials::AdminFiles;
use gavel_admin::health_rules;
use gavel_api::model::{Feed, HealthIssue, Link, Replication, Severity, Status, Venue};
use gavel_api::{Problem, lock, unix_seconds};
use gavel_io::clock::SystemClock;
use gavel_io::peers::{AddressBook, DialResult};
use gavel_link::Watermark;
use gavel_pipeline::Handles;
use gavel_types::{FeedSession, Nanos, NodeId, RulesVersion};
use gavel_venue::VenueState;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, SystemTime};

pub(crate) struct Examiner {
    pub(crate) start: Start,
    /// The `[admin]` section in force.
    pub(crate) loaded: Mutex<Arc<AdminFiles>>,
    /// The last copy of the committed reference data. `admitted` has the keys that this node
    /// accepts.
    pub(crate) in_force: Mutex<Arc<VenueState>>,
    pub(crate) admitted: Mutex<Arc<Admitted>>,
    /// The tables that the status sums up. `venue` keeps them current.
    pub(crate) tables: Mutex<Arc<Venue>>,
    pub(crate) is_in_maintenance: AtomicBool,
    /// False on a directory node, which has no instruments, orders or trading sessions.
    pub(crate) has_venue: bool,
    clock: SystemClock,
    monitor: Mutex<Monitor>,
    pages: Arc<PageReaders>,
    /// The state of the connections to peers; `None` on a single node.
    peers: Option<Arc<AddressBook>>,
    commit: Watermark,
    shadowed: Watermark,
    pub(crate) diagnosis: Arc<Diagnosis>,
    /// Set if this node publishes a feed.
    pub(crate) feed: Option<Arc<crate::feed::Figures>>,
}

impl Examiner {
    pub(crate) fn new(
        start: &Start,
        (readers, agents): (Readers, Agents),
        handles: &Handles,
        member: Option<&Member>,
        diagnosis: &Arc<Diagnosis>,
    ) -> Self {
        let peers = member.map(|it| Arc::clone(&it.peers));
        let diagnosis = Arc::clone(diagnosis);
        let clock = readers.clock.clone();
        let pages = Arc::clone(&readers.pages);
        let monitor = Mutex::new(Monitor::new(readers, agents, handles.applied.clone()));
        let commit = handles.commit.clone();
        let shadowed = handles.shadowed.clone();
        Self {
            start: start.clone(),
            loaded: Mutex::new(Arc::new(start.admin.clone())),
            in_force: Mutex::default(),
            admitted: Mutex::default(),
            tables: Mutex::default(),
            is_in_maintenance: false.into(),
            has_venue: !matches!(agents, Agents::Hosted),
            clock,
            monitor,
            pages,
            peers,
            commit,
            shadowed,
            diagnosis,
            feed: None,
        }
    }

    /// The status of a directory node.
    pub(crate) fn status(&self) -> Status {
        let mut status = self.figures(self.await_samples());
        health_rules::assess(&mut status, f64::from(self.loaded().settings.lag_ms_max) / 1e3);
        status
    }

    pub(crate) fn loaded(&self) -> Arc<AdminFiles> {
        Arc::clone(&lock(&self.loaded))
    }

    /// Role, term and lag, from samples taken after this call began.
    pub(crate) fn replication(&self) -> Replication {
        self.await_samples();
        self.monitor().replication(&self.start)
    }

    /// The rows of one party, or of the venue itself, as the executor has them now.
    pub(crate) fn look_up(&self, selection: Selection) -> Result<Venue, Problem> {
        let rows = lock(&self.pages.lookups).read(selection, CHANGE_TIMEOUT);
        self.count(rows).map(|rows| self.document(rows))
    }

    /// Whole tables from the executor. That takes time from matching, so ask the shadow first.
    pub(crate) fn scan(
        &self,
        selection: Selection,
        timeout: Duration,
    ) -> Result<Vec<Row>, Problem> {
        self.count(lock(&self.pages.scans).read(selection, timeout))
    }

    fn count(&self, rows: Option<Vec<Row>>) -> Result<Vec<Row>, Problem> {
        let stalled = || Problem::new(503, "agent_stalled", "The executor does not answer.");
        let rows = rows.ok_or_else(stalled)?;
        self.pages.rows_read.fetch_add(rows.len() as u64, Relaxed);
        Ok(rows)
    }

    /// Rows with the names that are in force.
    pub(crate) fn document(&self, rows: Vec<Row>) -> Venue {
        let in_force = Arc::clone(&lock(&self.in_force));
        let admitted = Arc::clone(&lock(&self.admitted));
        table_documents::venue(rows, &admitted.names, &in_force)
    }

    /// Locks the monitor and drains all pending samples into it.
    pub(crate) fn monitor(&self) -> MutexGuard<'_, Monitor> {
        let mut monitor = lock(&self.monitor);
        monitor.drain();
        monitor
    }

    /// Waits for the next samples, so that an answer reflects everything that happened before the
    /// request. Returns the time at which the wait began.
    pub(crate) fn await_samples(&self) -> Nanos {
        let asked = self.clock.mono();
        let _ = wait(STALL, || self.monitor().is_current(asked).then_some(()));
        asked
    }

    /// The health issue of a cluster whose matching rules are older than the previous release's.
    fn outdated_rules(&self) -> Option<HealthIssue> {
        let rules = self.monitor().readers.executor.last.counts.rules;
        let is_outdated = (RulesVersion::FIRST..RulesVersion::OLDEST_SUPPORTED).contains(&rules);
        (is_outdated && self.start.settings.cluster.is_some()).then(|| {
            let summary = format!(
                "Under version {rules} of the matching rules, the venue cannot be changed."
            );
            let action = "Once every member runs this build, run `gavel cluster upgrade`.";
            HealthIssue::new(Severity::Warning, "old_rules", summary, action)
        })
    }

    /// The status before the health rules are applied. An agent not sampled since `asked` counts as
    /// stalled.
    pub(crate) fn figures(&self, asked: Nanos) -> Status {
        let tables = Arc::clone(&lock(&self.tables));
        let mut status = self.monitor().status(&self.start, &tables, asked);
        let facts = self.diagnosis.facts();
        status.version = gavel_text::version().into();
        status.time = unix_seconds(SystemTime::now());
        status.issues = facts.of_service;
        status.issues.extend(facts.of_history);
        status.issues.extend(facts.of_zones);
        status.issues.extend(facts.of_fix);
        status.issues.extend(self.feed_off().filter(|_| !status.replication.primary));
        status.issues.extend(reload_result::issue());
        status.issues.extend(self.outdated_rules());
        status.issues.extend(facts.venue_error.map(|why| {
            let summary =
                format!("The node cannot keep the venue's reference data up to date: {why}");
            let action =
                "Correct the cause. A calendar whose turns have run out opens no instrument.";
            HealthIssue::new(Severity::Warning, "register_not_kept", summary, action)
        }));
        if let [first, others @ ..] = &facts.outlasting_keys[..] {
            let more = if others.is_empty() { "" } else { " So are others." };
            let summary = format!(
                "The key {first:?} is valid, but this node's key file lacks it or gives it other \
                 rights.{more}"
            );
            let action = "`gavel node config reload` names each such key. If this node's file is \
                          the right one, revoke them. Otherwise correct the file.";
            status.issues.push(HealthIssue::new(Severity::Warning, "keys_differ", summary, action));
        }
        status.bypass = xdp_status::figures();
        status.archive = facts.archive;
        status.feed = self.feed_figures(status.replication.primary);
        status.stopping = facts.is_stopping;
        status.maintenance = self.is_in_maintenance.load(Relaxed);
        status.host.clock_behind_seconds = facts.clock_behind.map(|by| by.as_secs_f64());
        status.host.clock_ahead_seconds = facts.clock_ahead.map(|by| by.as_secs_f64());
        let Status { storage, replication, venue, .. } = &mut status;
        host_metrics::read_storage(storage, &self.start.settings, replication.last_index);
        storage.intake_stopped = facts.intake_error.is_some();
        storage.intake_error = facts.intake_error;
        storage.audit_error = facts.audit_error;
        storage.snapshot_error = facts.snapshot_failure.map(|(_, why)| why);
        replication.link_troubles = peer_network_maintenance::troubles();
        replication.lost_order_addresses = ids(facts.probed.lost);
        if replication.cluster.is_none() {
            replication.failed_duties = failed_duties(facts.probed.faults);
        }
        storage.damage = facts.damage;
        storage.damage_found = facts.damage_found;
        storage.snapshot_interval_entries = self.start.settings.plan.snapshot.every_records;
        storage.shadow_lag_entries =
            self.commit.read().index.0.saturating_sub(self.shadowed.read().index.0);
        if let Some(limit) =
            replication.pending_limits.iter().find(|it| it.key == "book.orders_max")
        {
            venue.orders_max = limit.in_force.into();
        }
        for member in &mut replication.members {
            let dial = self.peers.as_ref().and_then(|peers| peers.last_dial(NodeId(member.node)));
            member.link = dial.map_or(Link::Unknown, link);
            member.admin_url = peer_network_maintenance::admin_url(NodeId(member.node));
            member.unencrypted = peer_network_maintenance::peers()
                .is_some_and(|peers| peers.is_unencrypted(NodeId(member.node)));
        }
        if self.has_venue {
            order_port_status::add(&mut status, &self.start, &Arc::clone(&lock(&self.admitted)));
        }
        status.issues.extend(self.start.rehearsal.clone());
        let data = &self.start.settings.data_dir;
        status.issues.extend(self.start.lost_controls.issue(data, &status.venue));
        status.issues.extend(self.order_address_issue(&status.replication));
        status
    }

    /// A warning if the cluster lists an order address for this node that its configuration lacks.
    fn order_address_issue(&self, view: &Replication) -> Option<HealthIssue> {
        let settings = &self.start.settings;
        let own = settings.cluster.as_ref()?.own().orders;
        let listed = view.member(view.node).filter(|it| it.state != "removed")?.orders.as_ref()?;
        if [own.to_string(), settings.listen.to_string()].contains(listed) {
            return None;
        }
        let summary = format!(
            "When this node leads, the cluster sends clients to {listed}, but its order address \
             in cluster.peers is {own}."
        );
        let action = "If the cluster's address is wrong, run `gavel cluster remove`, and add this \
                      node again with the right --orders. Otherwise correct cluster.peers.";
        Some(HealthIssue::new(Severity::Warning, "order_address_differs", summary, action))
    }

    fn feed_figures(&self, is_primary: bool) -> Option<Feed> {
        let figures = self.feed.as_ref()?;
        let settings = &self.start.settings;
        let sample = self.monitor().readers.executor.last.counts;
        let members = settings.cluster.iter().flat_map(|cluster| cluster.member_addresses());
        let mut orders: Vec<_> = members.map(|member| member.orders.to_string()).collect();
        orders.extend(settings.cluster.is_none().then(|| figures.orders.to_string()));
        Some(Feed {
            enabled: true,
            orders,
            obstacle: (!sample.has_reference_data).then(|| old_rules().detail),
            channels: figures.channels(&sample.feed, is_primary),
        })
    }

    /// The health issue that the venue has a feed, which this node would end if it led.
    fn feed_off(&self) -> Option<HealthIssue> {
        let session = self.monitor().readers.executor.last.counts.feed.session;
        let summary = "The venue has a feed, but this node has none. As primary it would end it.";
        let action = "Give every node the same [feed], apart from its own addresses.";
        (self.feed.is_none() && session != FeedSession::NONE)
            .then(|| HealthIssue::new(Severity::Warning, "feed_off", summary, action))
    }
}

fn link(dial: DialResult) -> Link {
    match dial {
        DialResult::Connected => Link::Connected,
        DialResult::PortClosed => Link::PortClosed,
        DialResult::NoAnswer => Link::NoAnswer,
        DialResult::NoHandshake => Link::NoHandshake,
    }
}
