//! What the sync thread and the handlers of the admin API share to change the venue. The *sync
//! thread* syncs the reference data with the node's files, one *round* at a time.
//!
//! Invariants: every wait has a deadline.
//! Not here: logging a change (commit_change.rs); reading the state (reader.rs).

use super::configured_reference_data::{Files, Found};
use super::control_ring::ControlRing;
use super::reader::StateReader;
use crate::cluster::replicator_handle::ReplicatorHandle;
use crate::observe::api_conversions::not_primary;
use crate::poll_with_deadline::CHANGE_TIMEOUT;
use gavel_api::{Problem, lock};
use gavel_contract::SessionKey;
use gavel_pipeline::Handles;
use gavel_types::RulesVersion;
use std::collections::BTreeMap;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex};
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

pub(crate) struct VenueWriter {
    pub(crate) reader: Arc<StateReader>,
    pub(crate) commands: Mutex<ControlRing>,
    /// Held from drafting a change to its commit, so that no other draft makes it out of date.
    pub(crate) planning: Mutex<()>,
    /// Held while transfers are logged and their outcomes read. It has the next free tag.
    pub(super) transferring: Mutex<u64>,
    pub(crate) files: Mutex<Files>,
    keeper: Sender<Request>,
    /// The admin URL of each member that has been the primary.
    pub(super) admin_urls: Mutex<BTreeMap<u8, String>>,
    /// The logged changes that had an Idempotency-Key, and the term in which they were read.
    pub(super) keyed: Mutex<(Option<u64>, super::audit_trail::Keyed)>,
}

impl VenueWriter {
    /// Takes the control ring from `handles`.
    pub(super) fn new(
        reader: Arc<StateReader>,
        handles: &mut Handles,
        keeper: Sender<Request>,
        found: Found,
    ) -> Self {
        *lock(&reader.examiner.in_force) = Arc::new(found.venue);
        *lock(&reader.examiner.admitted) = found.admitted;
        let control = std::mem::replace(&mut handles.control, gavel_link::ring(1).0);
        Self {
            reader,
            commands: Mutex::new(ControlRing(control)),
            planning: Mutex::default(),
            transferring: Mutex::default(),
            files: Mutex::new(found.files),
            keeper,
            admin_urls: Mutex::new(found.admin_urls),
            keyed: Mutex::default(),
        }
    }

    pub(crate) fn require_primary(&self) -> Result<(), Problem> {
        if self.is_still_primary() {
            return Ok(());
        }
        let view = self.reader.replication();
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
        let view = self.reader.monitor().replication(&self.reader.start);
        let serves = |replicator: &Arc<ReplicatorHandle>| {
            replicator.status().is_some_and(|now| now.primary && now.term == view.term)
        };
        view.primary
            && self.reader.rules() == RulesVersion::CURRENT
            && self.reader.has_reference_data()
            && self.reader.replicator.as_ref().is_none_or(serves)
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
