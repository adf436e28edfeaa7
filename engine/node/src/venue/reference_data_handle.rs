//! A node's handle for reading and changing the venue's reference data. The *sync thread* is the
//! thread that syncs the reference data with the node's files, one *round* at a time. The *monitor*
//! holds the newest *samples*, the figures that the hot agents publish.
//!
//! Invariants: every wait has a deadline; the monitor is not locked while waiting.

use super::configured_reference_data::{Files, Found};
use super::control_ring::ControlRing;
use super::shadow_query_server::Asker;
use super::table_freshness::Freshness;
use crate::cluster::replicator_handle::ReplicatorHandle;
use crate::observe::Examiner;
use crate::observe::api_conversions::not_primary;
use crate::observe::executor_queries::Queries;
use crate::observe::metrics_collector::Monitor;
use crate::poll_with_deadline::CHANGE_TIMEOUT;
use crate::start::Start;
use gavel_api::model::Replication;
use gavel_api::{Problem, lock};
use gavel_contract::{SessionKey, SymbolSpec};
use gavel_io::clock::SystemClock;
use gavel_link::Watermark;
use gavel_pipeline::Handles;
use gavel_types::RulesVersion;
use std::collections::BTreeMap;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// Longest wait for a round of the sync thread. The main thread waits too, so this must be shorter
/// than the interval of systemd's watchdog.
const ROUND_WAIT: Duration = Duration::from_secs(5);
const _: () = assert!(ROUND_WAIT.as_secs() < CHANGE_TIMEOUT.as_secs(), "a reload answers in time");

/// Asks the sync thread for a round.
pub(crate) struct Request {
    /// The key file, if it has just been read.
    pub(crate) keys: Option<Vec<SessionKey>>,
    pub(crate) done: Sender<Result<(), Problem>>,
}

/// What the sync thread and the handlers of the admin API share.
pub(crate) struct ReferenceDataHandle {
    pub(crate) start: Start,
    pub(crate) examiner: Arc<Examiner>,
    /// The handle for requests to the replicator; `None` on a single node.
    pub(crate) replicator: Option<Arc<ReplicatorHandle>>,
    pub(crate) clock: SystemClock,
    pub(crate) commands: Mutex<ControlRing>,
    /// Held from drafting a change to its commit, so that no other draft makes it out of date.
    pub(crate) planning: Mutex<()>,
    /// Held while transfers are logged and their outcomes read. It has the next free tag.
    pub(super) transferring: Mutex<u64>,
    pub(super) asker: Asker,
    pub(super) freshness: Freshness,
    pub(crate) queries: Arc<Mutex<Queries>>,
    pub(crate) applied: Watermark,
    pub(crate) commit: Watermark,
    /// The `[[symbol]]` entries of the configuration.
    pub(crate) configured: Arc<[SymbolSpec]>,
    pub(crate) files: Mutex<Files>,
    keeper: Sender<Request>,
    /// The admin URL of each member that has been the primary.
    pub(super) admin_urls: Mutex<BTreeMap<u8, String>>,
    /// The logged changes that had an Idempotency-Key, and the term in which they were read.
    pub(super) keyed: Mutex<(Option<u64>, super::audit_trail::Keyed)>,
    /// Set once [`Self::has_been_in_use`] has been true.
    pub(super) is_in_use: std::sync::atomic::AtomicBool,
}

impl ReferenceDataHandle {
    /// Takes the control ring from `handles`.
    pub(crate) fn new(
        (examiner, replicator): (Arc<Examiner>, Option<Arc<ReplicatorHandle>>),
        handles: &mut Handles,
        (asker, keeper): (Asker, Sender<Request>),
        found: Found,
    ) -> Self {
        *lock(&examiner.in_force) = Arc::new(found.venue);
        *lock(&examiner.admitted) = found.admitted;
        let (clock, queries) = {
            let readers = &examiner.monitor().readers;
            (readers.clock.clone(), Arc::clone(&readers.queries))
        };
        let control = std::mem::replace(&mut handles.control, gavel_link::ring(1).0);
        Self {
            start: examiner.start.clone(),
            configured: examiner.start.settings.plan.book.symbols.as_slice().into(),
            examiner,
            replicator,
            clock,
            commands: Mutex::new(ControlRing(control)),
            planning: Mutex::default(),
            transferring: Mutex::default(),
            asker,
            freshness: Freshness::default(),
            queries,
            applied: handles.applied.clone(),
            commit: handles.commit.clone(),
            files: Mutex::new(found.files),
            keeper,
            is_in_use: false.into(),
            admin_urls: Mutex::new(found.admin_urls),
            keyed: Mutex::default(),
        }
    }

    /// Locks the monitor and drains all pending samples into it.
    pub(crate) fn monitor(&self) -> MutexGuard<'_, Monitor> {
        self.examiner.monitor()
    }

    pub(crate) fn replication(&self) -> Replication {
        self.examiner.replication()
    }

    pub(crate) fn require_primary(&self) -> Result<(), Problem> {
        if self.is_still_primary() {
            return Ok(());
        }
        let view = self.replication();
        if view.primary {
            return Ok(());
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

    /// True if the next samples could show no other role, term or matching rules than the last. An
    /// emergency control then need not wait for them.
    fn is_still_primary(&self) -> bool {
        let view = self.monitor().replication(&self.start);
        let serves = |replicator: &Arc<ReplicatorHandle>| {
            replicator.status().is_some_and(|now| now.primary && now.term == view.term)
        };
        view.primary
            && self.rules() == RulesVersion::CURRENT
            && self.has_reference_data()
            && self.replicator.as_ref().is_none_or(serves)
    }

    /// Whether this node was the primary at the last sample.
    pub(crate) fn is_primary(&self) -> bool {
        self.monitor().replication(&self.start).primary
    }

    /// Waits for a round of the sync thread. `keys` are those of the key file, if it was read
    /// again.
    pub(crate) fn keep(&self, keys: Option<Vec<SessionKey>>) -> Result<(), Problem> {
        let (done, is_done) = channel();
        let late = || {
            Problem::unconfirmed("The log has not taken the change yet. The node goes on trying.")
        };
        self.keeper.send(Request { keys, done }).map_err(|_| late())?;
        is_done.recv_timeout(ROUND_WAIT).map_err(|_| late())?
    }
}
