//! The one path of every operator's change.
//!
//! ```text
//! call -> role -> typed Change -> the node checks it -> the node makes it -> audit -> answer
//! ```
//!
//! Invariants: every attempt by a user is audited, except dry runs and the forbidden attempts
//! beyond the user's quota (refusals.rs). A record has a body only if that was understood, and
//! then without its secrets.
//! Limits: [`OPERATIONS_MAX`] operations are kept, in memory; [`FOLLOWED_MAX`].

use crate::access_control::Role;
use crate::audit::AuditTrail;
use crate::audit_flood_limit::Quotas;
use crate::authenticated_request::Call;
use crate::node_trait::{Caller, Progress};
use crate::redact;
use gavel_api::model::{
    Applied, AuditRecord, Change, Note, Operation, OperationState, TRANSFERS_ROUTE,
};
use gavel_api::{Problem, lock};
use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

/// Most characters of a reason, and of the path and the body in an audit record.
pub(crate) const TEXT_CHARS_MAX: usize = 1_024;
/// The same in the record of a change that the caller's role forbids.
const FORBIDDEN_CHARS_MAX: usize = 200;
const OPERATIONS_MAX: usize = 256;
/// Most accepted changes whose outcome is awaited for the audit trail, each by a thread.
const FOLLOWED_MAX: usize = 8;
/// Longest time for which the answer to an accepted change waits for its audit record.
const AUDIT_WAIT: Duration = Duration::from_millis(500);
/// The same for a change that is in force.
const API_AUDIT_WAIT: Duration = Duration::from_secs(2);

/// Stands in an audit record for a body that may hold anything.
const NOT_UNDERSTOOD: &str = "(not understood, and not kept)";

/// Reads the typed change out of a call.
pub(crate) type Parse = fn(&Call) -> Result<Change, Problem>;
/// Checks a change and begins it; with `true`, only checks it.
pub type Begin = Arc<dyn Fn(&Change, &Caller, bool) -> Result<Progress, Problem> + Send + Sync>;
/// Reports an audit record to the node's event log, with the error if it could not be stored.
type Report = Box<dyn Fn(&AuditRecord, Option<&std::io::Error>) + Send + Sync>;

/// When the caller is answered.
#[derive(Clone, Copy)]
pub(crate) enum Until {
    /// When the change is in force.
    InForce,
    /// After the checks. The change runs as an operation, which the caller polls.
    Started,
    /// When the node has accepted the change. The caller watches the node's status for its effect.
    Accepted,
}

/// The answer to a change that was not refused.
pub(crate) enum Outcome {
    Applied(Applied),
    Started(Operation),
}

/// A node's audit trail and long operations.
pub struct Changes {
    pub(crate) audit: AuditTrail,
    pub(crate) transfers: AuditTrail,
    report: Report,
    shares: Mutex<Quotas>,
    operations: Mutex<Vec<Operation>>,
    /// Each thread that awaits an accepted change holds a clone.
    followers: Arc<()>,
}

impl Changes {
    /// Keeps the audit trail in `data_dir`, and calls `report` for each of its records.
    #[must_use]
    pub fn new(data_dir: &Path, report: Report) -> Arc<Self> {
        let audit = AuditTrail::new(data_dir);
        let operations = Mutex::default();
        Arc::new(Self {
            audit,
            transfers: AuditTrail::of_transfers(data_dir),
            report,
            shares: Mutex::default(),
            operations,
            followers: Arc::default(),
        })
    }

    pub(crate) fn operation(&self, id: &str) -> Result<Operation, Problem> {
        let found = lock(&self.operations).iter().find(|each| Ok(each.id) == id.parse()).cloned();
        found.ok_or_else(|| {
            Problem::not_found("This process knows no such operation. See /admin/audit.")
        })
    }

    /// Takes a call through all steps. `check` runs only if the caller has the role.
    pub(crate) fn submit(
        self: &Arc<Self>,
        call: &Call,
        (role, parse): (Role, Parse),
        check: &dyn Fn(Change) -> Result<Change, Problem>,
        begin: &Begin,
        until: Until,
    ) -> Result<Outcome, Problem> {
        let parsed = parse(call);
        let dry_run = call.is_dry_run()?;
        let is_understood = parsed.is_ok();
        let body = |is_refused: bool| match gavel_text::decode(&call.body) {
            // Transfers have no secrets, and searching thousands of them takes long.
            Ok(text) if is_understood && !is_refused && call.request == TRANSFERS_ROUTE => {
                text.to_string()
            }
            Ok(text) if is_understood || text.is_empty() => {
                redact::without_secrets(&text, is_refused)
            }
            _ => NOT_UNDERSTOOD.into(),
        };
        let mut record = audit_record(call, &body(false))?;
        let request = record.request.clone();
        let reason = record.reason.clone();
        let user = call.user().name.clone();
        let idempotency = crate::idempotency::digests(call);
        let note = Note { user, request, reason, idempotency, ..Note::default() };
        let caller = &Caller { user: call.user().clone(), note, received: call.received };
        let change = admit(call, role).and(parsed).and_then(check);
        if dry_run {
            return Ok(Outcome::Applied(Applied {
                dry_run,
                ..begin(&change?, caller, true)?.applied
            }));
        }
        if change.is_ok() && call.request == TRANSFERS_ROUTE {
            // Older rules do not log a transfer's user, and a crash may follow the commit.
            record.operation = Some(self.audit(&record, 202, "Received."));
        }
        let outcome = change.and_then(|change| match until {
            Until::Started => {
                self.start((change, caller.clone()), begin, &record).map(Outcome::Started)
            }
            Until::Accepted => {
                Ok(Outcome::Applied(self.follow(begin(&change, caller, false)?, &record)))
            }
            Until::InForce => {
                let applied = begin(&change, caller, false)?.finish()?;
                self.audit_answer(&record, 200, &applied.summary);
                Ok(Outcome::Applied(applied))
            }
        });
        let Err(problem) = &outcome else { return outcome };
        // A forbidden attempt goes to the other trail, which has its own numbers.
        let operation = record.operation.filter(|_| problem.status != 403);
        let mut record = AuditRecord { operation, ..audit_record(call, &body(true))? };
        record.request = masked_path(&record.request);
        // A parser's message quotes the body.
        let is_quoting = !is_understood && problem.status != 403 && !call.body.is_empty();
        let result = if is_quoting { "The request is not understood." } else { &problem.detail };
        let result = &gavel_text::without_secrets(result);
        match until {
            _ if problem.status == 403 => self.audit_forbidden(record, result),
            Until::Accepted => {
                self.audit_aside(&record, problem.status, result, AUDIT_WAIT, |_, _| ())
            }
            _ => self.audit_answer(&record, problem.status, result),
        }
        outcome
    }

    /// Audits, in short, a change that the user's role forbids, if the user's quota has room.
    fn audit_forbidden(&self, mut record: AuditRecord, result: &str) {
        let Some(omitted) = lock(&self.shares).take(&record.actor, Instant::now()) else { return };
        for text in [&mut record.request, &mut record.body].into_iter().chain(&mut record.reason) {
            *text = text.chars().take(FORBIDDEN_CHARS_MAX).collect();
        }
        let rest =
            (omitted > 0).then(|| format!(" {omitted} such attempts before it have no record."));
        self.audit(&record, 403, &format!("{result}{}", rest.unwrap_or_default()));
    }

    /// Checks a long operation and runs it on its own thread. Only one operation of each kind runs
    /// at a time.
    fn start(
        self: &Arc<Self>,
        (change, caller): (Change, Caller),
        begin: &Begin,
        record: &AuditRecord,
    ) -> Result<Operation, Problem> {
        begin(&change, &caller, true)?;
        let mut operations = lock(&self.operations);
        let request = record.request.clone();
        let state = OperationState::Running;
        if let Some(other) =
            operations.iter().find(|each| each.request == request && each.state == state)
        {
            return Err(Problem::conflict("busy", format!("Operation {} still runs.", other.id)));
        }
        let id = self.audit(record, 202, "Started.");
        let own = Arc::clone(self);
        let begin = Arc::clone(begin);
        let record = AuditRecord { operation: Some(id), ..record.clone() };
        let run = move || {
            own.conclude(&record, begin(&change, &caller, false).and_then(Progress::finish))
        };
        operation_thread().spawn(run).map_err(|error| {
            Problem::conflict("no_thread", format!("A thread cannot be started: {error}."))
        })?;
        if operations.len() >= OPERATIONS_MAX
            && let Some(oldest) = operations.iter().position(|each| each.state != state)
        {
            operations.remove(oldest);
        }
        let operation = Operation { id, request, state, result: None, error: None };
        operations.push(operation.clone());
        Ok(operation)
    }

    /// Audits a change that the node has accepted, and later its outcome. Returns the expected
    /// result.
    fn follow(self: &Arc<Self>, progress: Progress, record: &AuditRecord) -> Applied {
        let Progress { applied, pending } = progress;
        let Some(wait) = pending else {
            self.audit_aside(record, 200, &applied.summary, AUDIT_WAIT, |_, _| ());
            return applied;
        };
        let has_room = Arc::strong_count(&self.followers) <= FOLLOWED_MAX;
        let follower = has_room.then(|| Arc::clone(&self.followers));
        self.audit_aside(record, 202, "Accepted.", AUDIT_WAIT, move |own, record| {
            if follower.is_some() {
                own.conclude(&record, wait(false));
            }
        });
        applied
    }

    /// Audits the answer to a call. Only transfers wait for a stalled disk: they are too many to
    /// get a thread each.
    fn audit_answer(self: &Arc<Self>, record: &AuditRecord, status: u16, result: &str) {
        if record.request == TRANSFERS_ROUTE {
            self.audit(record, status, result);
        } else {
            self.audit_aside(record, status, result, API_AUDIT_WAIT, |_, _| ());
        }
    }

    /// Audits on another thread, and waits at most `wait` for it: a kill switch or a handover must
    /// be answered although the node's disk has stalled. The thread then runs `next`.
    fn audit_aside(
        self: &Arc<Self>,
        record: &AuditRecord,
        status: u16,
        result: &str,
        wait: Duration,
        next: impl FnOnce(&Self, AuditRecord) + Send + 'static,
    ) {
        let (stored, is_stored) = mpsc::channel::<()>();
        let own = Arc::clone(self);
        let copy = record.clone();
        let text = result.to_owned();
        let spawned = operation_thread().spawn(move || {
            let operation = Some(own.audit(&copy, status, &text));
            drop(stored);
            next(&own, AuditRecord { operation, ..copy });
        });
        match spawned {
            Ok(_) => _ = is_stored.recv_timeout(wait),
            // The change still takes effect; only the record of its outcome is missing.
            Err(_) => _ = self.audit(record, status, result),
        }
    }

    /// Records the end of a change that was answered earlier.
    fn conclude(&self, record: &AuditRecord, outcome: Result<Applied, Problem>) {
        let (state, status, result) = match &outcome {
            Ok(applied) => (OperationState::Succeeded, 200, &applied.summary),
            Err(problem) => (OperationState::Failed, problem.status, &problem.detail),
        };
        self.audit(record, status, result);
        let mut operations = lock(&self.operations);
        if let Some(own) = operations.iter_mut().find(|each| Some(each.id) == record.operation) {
            own.state = state;
            own.result = outcome.clone().ok();
            own.error = outcome.err();
        }
    }

    /// Appends an audit record and returns its number. A full disk must not disable the kill
    /// switch, so a record that cannot be stored is only reported.
    fn audit(&self, record: &AuditRecord, status: u16, result: &str) -> u64 {
        let mut record = AuditRecord { status, result: result.into(), ..record.clone() };
        let is_transfer = record.request == TRANSFERS_ROUTE && status != 403;
        let stored = if is_transfer { &self.transfers } else { &self.audit }.append(&mut record);
        if !is_transfer || stored.is_err() {
            (self.report)(&record, stored.as_ref().err());
        }
        record.seq
    }
}

/// A request without the parts of its path that look like a secret, as when an operator names a
/// key by its file's content.
fn masked_path(request: &str) -> String {
    request.split('/').map(gavel_text::without_secrets).collect::<Vec<_>>().join("/")
}

fn operation_thread() -> std::thread::Builder {
    std::thread::Builder::new().name("gavel-operation".into())
}

/// Checks the caller's role and the names of the query's parameters.
fn admit(call: &Call, role: Role) -> Result<(), Problem> {
    call.user().require(role)?;
    // Refuse unknown parameters: with a misspelt `dry_run`, the change would really be made.
    match call.query.iter().find(|(name, _)| name != "dry_run" && name != "reason") {
        None => Ok(()),
        Some((name, _)) => Err(Problem::malformed(format!(
            "{name:?} is no parameter here; dry_run and reason are."
        ))),
    }
}

/// `body` is what may be kept of the call's. The hash covers no more, or it could test guesses.
fn audit_record(call: &Call, body: &str) -> Result<AuditRecord, Problem> {
    let reason: Option<String> = call.query("reason")?;
    if reason.as_ref().is_some_and(|reason| reason.chars().count() > TEXT_CHARS_MAX) {
        return Err(Problem::malformed(format!("The reason exceeds {TEXT_CHARS_MAX} characters.")));
    }
    let cut = |text: &str| text.chars().take(TEXT_CHARS_MAX).collect();
    Ok(AuditRecord {
        actor: call.user().name.clone(),
        source: call.source.clone(),
        request: cut(&call.request),
        request_hash: call.hash(body.as_bytes()),
        body: cut(body),
        reason,
        ..AuditRecord::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::InternalRequest;

    #[test]
    fn a_stalled_disk_delays_the_audit_record_and_not_the_answer() {
        let data = tempfile::tempdir().unwrap();
        let disk = Arc::new(Mutex::new(()));
        let (reported, statuses) = mpsc::channel();
        let (shared, stall) = (Arc::clone(&disk), lock(&disk));
        let report = move |record: &AuditRecord, _: Option<&std::io::Error>| {
            drop(lock(&shared));
            reported.send(record.status).unwrap();
        };
        let changes = Changes::new(data.path(), Box::new(report));
        let begin: Begin = Arc::new(|change, _, _| match change {
            Change::Promote => Ok(Applied::new(true, "Done.").into()),
            _ => Err(Problem::conflict("refused", "No.")),
        });
        let submit = |route| {
            let body = serde_json::json!({});
            InternalRequest { source: "test", route, body }.submit(&changes, &begin).is_ok()
        };
        assert!(submit("POST /admin/promote_to_primary"));
        assert!(!submit("POST /admin/transfer_leadership"));
        drop(stall);
        assert_eq!(statuses.iter().take(2).sum::<u16>(), 200 + 409);
    }
}
