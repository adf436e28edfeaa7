//! The one path of every operator's change, whether it came by HTTP or by the control socket.
//!
//! ```text
//! call -> role -> typed Change -> the node checks it -> the node makes it -> audit -> answer
//! ```
//!
//! Invariants: every attempt by a user is audited, except dry runs.
//! Limits: [`OPERATIONS_MAX`] operations are kept, in memory; [`FOLLOWED_MAX`].

use crate::access::Role;
use crate::audit::AuditTrail;
use crate::call::Call;
use crate::model::{Applied, AuditRecord, Change, Operation, OperationState};
use crate::node::Progress;
use crate::primitives::lock;
use crate::problem::Problem;
use std::path::Path;
use std::sync::{Arc, Mutex};

/// Most characters of a reason, and of the path and the body in an audit record.
pub(crate) const TEXT_CHARS_MAX: usize = 1_024;
const OPERATIONS_MAX: usize = 256;
/// Most accepted changes whose outcome is awaited for the audit trail, each by a thread.
const FOLLOWED_MAX: usize = 8;

/// Reads the typed change out of a call.
pub(crate) type Parse = fn(&Call) -> Result<Change, Problem>;
/// Checks a change and begins it; with `true`, only checks it.
pub type Begin = Arc<dyn Fn(&Change, bool) -> Result<Progress, Problem> + Send + Sync>;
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

/// A node's audit trail and long operations, shared by all ways in.
pub struct Changes {
    pub(crate) audit: AuditTrail,
    report: Report,
    operations: Mutex<Vec<Operation>>,
    /// Each thread that awaits an accepted change holds a clone.
    followers: Arc<()>,
}

impl Changes {
    /// Keeps the audit trail in `data_dir`, and calls `report` for each of its records.
    #[must_use]
    pub fn new(data_dir: &Path, report: Report) -> Arc<Self> {
        let (audit, operations) = (AuditTrail::new(data_dir), Mutex::default());
        Arc::new(Self { audit, report, operations, followers: Arc::default() })
    }

    pub(crate) fn operation(&self, id: &str) -> Result<Operation, Problem> {
        let found = lock(&self.operations).iter().find(|each| Ok(each.id) == id.parse()).cloned();
        found.ok_or_else(|| {
            Problem::not_found("This process knows no such operation. See /admin/audit.")
        })
    }

    /// Takes a call through all steps. `parse` runs only if the caller has the role.
    pub(crate) fn submit(
        self: &Arc<Self>,
        call: &Call,
        (role, parse): (Role, &dyn Fn() -> Result<Change, Problem>),
        begin: &Begin,
        until: Until,
    ) -> Result<Outcome, Problem> {
        let (record, dry_run) = (audit_record(call)?, call.is_dry_run()?);
        let change = admit(call, role).and_then(|()| parse());
        if dry_run {
            return Ok(Outcome::Applied(Applied { dry_run, ..begin(&change?, true)?.applied }));
        }
        let outcome = change.and_then(|change| match until {
            Until::Started => self.start(change, begin, &record).map(Outcome::Started),
            Until::Accepted => Ok(Outcome::Applied(self.follow(begin(&change, false)?, &record))),
            Until::InForce => {
                let applied = begin(&change, false)?.finish()?;
                self.audit(&record, 200, &applied.summary);
                Ok(Outcome::Applied(applied))
            }
        });
        outcome.inspect_err(|problem| _ = self.audit(&record, problem.status, &problem.detail))
    }

    /// Checks a long operation and runs it on its own thread. Only one operation of each kind runs
    /// at a time.
    fn start(
        self: &Arc<Self>,
        change: Change,
        begin: &Begin,
        record: &AuditRecord,
    ) -> Result<Operation, Problem> {
        begin(&change, true)?;
        let mut operations = lock(&self.operations);
        let (request, state) = (record.request.clone(), OperationState::Running);
        if let Some(other) =
            operations.iter().find(|each| each.request == request && each.state == state)
        {
            return Err(Problem::conflict("busy", format!("Operation {} still runs.", other.id)));
        }
        let id = self.audit(record, 202, "Started.");
        let (own, begin, record) = (
            Arc::clone(self),
            Arc::clone(begin),
            AuditRecord { operation: Some(id), ..record.clone() },
        );
        let run = move || own.conclude(&record, begin(&change, false).and_then(Progress::finish));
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
        let Some(wait) = progress.pending else {
            self.audit(record, 200, &progress.applied.summary);
            return progress.applied;
        };
        let operation = Some(self.audit(record, 202, "Accepted."));
        let (own, record) = (Arc::clone(self), AuditRecord { operation, ..record.clone() });
        if Arc::strong_count(&self.followers) <= FOLLOWED_MAX {
            let follower = Arc::clone(&self.followers);
            // Without the thread the change still takes effect; only its second record is missing.
            let _ = operation_thread().spawn(move || {
                own.conclude(&record, wait(false));
                drop(follower);
            });
        }
        progress.applied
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
            (own.state, own.result, own.error) = (state, outcome.clone().ok(), outcome.err());
        }
    }

    /// Appends an audit record and returns its number. A full disk must not disable the kill
    /// switch, so a record that cannot be stored is only reported.
    fn audit(&self, record: &AuditRecord, status: u16, result: &str) -> u64 {
        let mut record = AuditRecord { status, result: result.into(), ..record.clone() };
        let stored = self.audit.append(&mut record);
        (self.report)(&record, stored.as_ref().err());
        record.seq
    }
}

fn operation_thread() -> std::thread::Builder {
    std::thread::Builder::new().name("gavel-operation".into())
}

/// Checks the caller's role and the names of the query's parameters.
fn admit(call: &Call, role: Role) -> Result<(), Problem> {
    call.user().require(role)?;
    // A misspelt dry_run must not make a real change.
    match call.query.iter().find(|(name, _)| name != "dry_run" && name != "reason") {
        None => Ok(()),
        Some((name, _)) => Err(Problem::malformed(format!(
            "{name:?} is no parameter here; dry_run and reason are."
        ))),
    }
}

fn audit_record(call: &Call) -> Result<AuditRecord, Problem> {
    let reason: Option<String> = call.query("reason")?;
    if reason.as_ref().is_some_and(|reason| reason.chars().count() > TEXT_CHARS_MAX) {
        return Err(Problem::malformed(format!("The reason exceeds {TEXT_CHARS_MAX} characters.")));
    }
    let cut = |text: &str| text.chars().take(TEXT_CHARS_MAX).collect();
    Ok(AuditRecord {
        actor: call.user().name.clone(),
        source: call.source.clone(),
        request: cut(&call.request),
        request_hash: call.hash(),
        body: cut(&String::from_utf8_lossy(&call.body)),
        reason,
        ..AuditRecord::default()
    })
}
