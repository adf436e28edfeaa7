//! The HTTP handlers' shared state. Applies the headers Idempotency-Key and If-Match to changes.

use crate::access_control::{Remote, Role};
use crate::authenticated_request::{Call, Reply};
use crate::change_pipeline::{Begin, Changes, Outcome, Parse, Until};
use crate::fix_logon_tickets::Tickets;
use crate::idempotency::Answers;
use crate::node_trait::{Caller, MatchingNode, Node};
use gavel_api::model::Change;
use gavel_api::{Problem, Refusals, lock};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Instant;
use tokio::sync::Semaphore;

/// Most reads that run at once in each of four queues: for usual reads, slow reads, FIX Logons
/// and the status that `gavel cluster` asks for.
pub(crate) const READERS_MAX: usize = 4;

/// Most stops (changes that take a right away) that run at once in each of three queues, or lanes:
/// one for kill switches, one for emergency controls that may wait for the shadow, and one for the
/// other stops.
pub(crate) const STOPS_MAX: usize = 8;

/// Most changes of the cluster that run at once in each of their two lanes.
pub(crate) const CLUSTER_CHANGES_MAX: usize = 8;

pub(crate) struct Api {
    pub(crate) node: Arc<dyn Node>,
    pub(crate) changes: Arc<Changes>,
    pub(crate) readers: Arc<Semaphore>,
    pub(crate) slow_readers: Arc<Semaphore>,
    /// The lane of `quick=true`. In an outage, usual reads hold their lane until they time out.
    pub(crate) quick_readers: Arc<Semaphore>,
    /// The lane of the read that a FIX Logon waits for. Slow reads must not keep firms out.
    pub(crate) logons: Arc<Semaphore>,
    pub(crate) writer: Arc<Semaphore>,
    /// The lane for changes of limits and bands. They do not wait for the shadow, and they run one
    /// at a time because each builds on the values in force.
    pub(crate) limits: Arc<Semaphore>,
    pub(crate) transfers: Arc<Semaphore>,
    pub(crate) stops: Arc<Semaphore>,
    pub(crate) slow_emergencies: Arc<Semaphore>,
    pub(crate) urgent: Arc<Semaphore>,
    /// The lane for changes of the cluster. They must not wait for a change of the venue, which may
    /// be stuck for the very reason that the operator wants to remove.
    pub(crate) cluster: Arc<Semaphore>,
    /// The lane for long operations on the cluster whose callers wait for their end.
    pub(crate) cluster_operations: Arc<Semaphore>,
    pub(crate) large_body: Arc<Semaphore>,
    pub(crate) tickets: Mutex<Tickets>,
    /// How many requests were refused with HTTP 401, and how many with 403.
    pub(crate) denied: [AtomicU64; 2],
    denials: Mutex<Refusals>,
    answers: Answers,
    begin: Begin,
}

impl Api {
    pub(crate) fn new(node: Arc<dyn Node>, changes: Arc<Changes>) -> Self {
        let lane = |width| Arc::new(Semaphore::new(width));
        let target = Arc::clone(&node);
        let begin = Arc::new(move |change: &Change, caller: &Caller, dry_run| {
            target.begin(change, caller, dry_run)
        });
        Self {
            node,
            changes,
            readers: lane(READERS_MAX),
            slow_readers: lane(READERS_MAX),
            quick_readers: lane(READERS_MAX),
            logons: lane(READERS_MAX),
            writer: lane(1),
            limits: lane(1),
            transfers: lane(1),
            stops: lane(STOPS_MAX),
            slow_emergencies: lane(STOPS_MAX),
            urgent: lane(STOPS_MAX),
            cluster: lane(CLUSTER_CHANGES_MAX),
            cluster_operations: lane(CLUSTER_CHANGES_MAX),
            large_body: lane(1),
            tickets: Mutex::default(),
            denied: Default::default(),
            denials: Mutex::default(),
            answers: Answers::default(),
            begin,
        }
    }

    /// The node, for a route that only a venue has.
    pub(crate) fn matching(&self) -> Result<&dyn MatchingNode, Problem> {
        self.node
            .matching()
            .ok_or_else(|| Problem::not_found("A directory node has no such route."))
    }

    pub(crate) fn change(&self, call: &Call, role: Role, parse: Parse, until: Until) -> Reply {
        let check = |change| self.check_if_match(call, change);
        let led_term = || {
            let view = self.node.health().replication;
            (view.cluster.is_none() || view.role == "leader").then_some(view.term)
        };
        self.answers.once(call, led_term, || {
            match self.changes.submit(call, (role, parse), &check, &self.begin, until) {
                Ok(Outcome::Applied(applied)) => Reply::json(200, &applied),
                Ok(Outcome::Started(operation)) => Reply::json(202, &operation)
                    .with("location", format!("/admin/ops/{}", operation.id)),
                Err(problem) => problem.into(),
            }
        })
    }

    /// Counts and reports a request if its reply refuses the caller's credentials or role.
    pub(crate) fn note_denial(&self, route: &str, caller: &Remote, reply: &Reply) {
        let Some(kind) = [401, 403].iter().position(|it| *it == reply.status) else { return };
        self.denied[kind].fetch_add(1, Relaxed);
        let Some(rest) = lock(&self.denials).count(Instant::now()) else { return };
        let detail = reply.detail().unwrap_or_default();
        let why = detail.trim_end_matches('.');
        self.node.report_denial(&format!("{route} from {caller}: {} {why}{rest}", reply.status));
    }

    /// Reports why a TLS handshake has failed, unless the caller has merely hung up.
    pub(crate) fn note_failed_handshake(&self, caller: SocketAddr, error: &std::io::Error) {
        let Some(why) = gavel_api::tls::explain_io(error) else { return };
        let Some(rest) = lock(&self.denials).count(Instant::now()) else { return };
        self.node.report_denial(&format!("TLS from {caller}: {why}{rest}"));
    }

    fn check_if_match(&self, call: &Call, change: Change) -> Result<Change, Problem> {
        let expected = call.header("if-match").filter(|expected| expected != "*");
        let Some(expected) = expected else { return Ok(change) };
        let (what, actual) = match &change {
            Change::SetLimits(member, _) => ("version", self.matching()?.limits(member)?.version),
            _ => {
                let view = self.node.health().replication;
                let is_number = expected.trim_matches('"') == view.term.to_string();
                ("term", if is_number { view.term.to_string() } else { view.term_text })
            }
        };
        if expected.trim_matches('"') != actual {
            let detail = format!("The {what} is {actual}, not {expected:?}. Read it again.");
            return Err(Problem::new(412, "precondition_failed", detail));
        }
        Ok(change)
    }
}
