//! Requests to the replicator over its control ring.
//!
//! Limits: one request at a time, for [`TIMEOUT`] at most.

use super::{refusal_messages, status_document};
use gavel_api::model::Replication;
use gavel_replication::{
    ControlAnswer, ControlEnds, ControlRequest, HistoryHandle, ProbeResults, ReadIndex,
};
use gavel_types::{Index, NodeId};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// Longest wait for the replicator's answer.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The interval at which the replicator's answer ring is polled.
const POLL: Duration = Duration::from_micros(50);

/// A blocking handle to the replicator, for threads that are not hot.
#[derive(Debug)]
pub(crate) struct ReplicatorHandle {
    ends: Mutex<ControlEnds>,
    pub(crate) reads: ReadIndex,
    pub(crate) history: HistoryHandle,
}

impl ReplicatorHandle {
    pub(crate) fn new(ends: ControlEnds, reads: ReadIndex, history: HistoryHandle) -> Arc<Self> {
        Arc::new(Self { ends: Mutex::new(ends), reads, history })
    }

    /// Sends a request and waits for the answer; `None` if the replicator does not respond.
    fn ask(&self, request: ControlRequest) -> Option<ControlAnswer> {
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        // Discard late answers to earlier requests.
        while ends.answers.pop().is_some() {}
        if !ends.requests.has_room(1) {
            return None;
        }
        ends.requests.push(request);
        gavel_io::thread_wakeup::ring();
        let until = Instant::now() + TIMEOUT;
        while Instant::now() < until {
            if let Some(answer) = ends.answers.pop() {
                return Some(answer);
            }
            thread::park_timeout(POLL);
        }
        None
    }

    /// The member's status at this moment, without the figures that come from samples.
    pub(crate) fn status(&self) -> Option<Replication> {
        match self.ask(ControlRequest::Status)? {
            ControlAnswer::Status(status) => Some(status_document::replication(&status)),
            _ => None,
        }
    }

    /// Passes on an operator's request. Returns the successor if a handover has begun, or the
    /// reason for a refusal. The caller is responsible for checks and audit.
    pub(crate) fn submit(&self, request: ControlRequest) -> Result<Option<NodeId>, String> {
        match self.ask(request) {
            Some(ControlAnswer::Transferring(to)) => Ok(Some(to)),
            Some(ControlAnswer::Proposed | ControlAnswer::Status(_)) => Ok(None),
            Some(ControlAnswer::Refused(why)) => Err(refusal_messages::transfer(why)),
            Some(ControlAnswer::RuleRefused(why)) => Err(refusal_messages::rule(why)),
            Some(ControlAnswer::MembersRefused(why)) => Err(refusal_messages::members(why)),
            Some(ControlAnswer::Resigned | ControlAnswer::Halted(_)) | None => {
                Err("the node is stopping, or does not keep up".into())
            }
        }
    }

    /// Tells the replicator that another hot thread has stalled, so that a primary hands over.
    pub(crate) fn report_stall(&self) {
        let _ = self.ask(ControlRequest::TileStalled);
    }

    /// Tells the replicator what the probes have found. False if it does not respond.
    pub(crate) fn report_probes(&self, results: ProbeResults) -> bool {
        self.ask(ControlRequest::Probed(results)).is_some()
    }

    /// Called before the process exits. A leader hands over, so that clients need not wait for an
    /// election. The lease is given up in any case (SAFETY 13).
    pub(crate) fn step_down(&self) {
        if let Some(ControlAnswer::Transferring(_)) = self.ask(ControlRequest::Transfer(None)) {
            let until = Instant::now() + TIMEOUT;
            while Instant::now() < until && self.status().is_some_and(|it| it.role == "leader") {}
        }
        let _ = self.ask(ControlRequest::Resign);
    }

    /// Ends replication. Returns the record that must be durable before the process exits, if any.
    pub(crate) fn halt(&self) -> Option<Index> {
        match self.ask(ControlRequest::Halt)? {
            ControlAnswer::Halted(last) => last,
            _ => None,
        }
    }
}
