//! What every change goes through: role, idempotency key, If-Match, dry run, audit.
//!
//! Invariants: every attempt by a user is audited, except dry runs and replayed answers; a change
//! that was refused can be retried under the same key, and one that may have happened cannot.
//! Limits: [`KEYS_MAX`] answers and [`OPERATIONS_MAX`] operations are kept, in memory.

use crate::audit::AuditTrail;
use crate::call::{Call, Reply};
use crate::model::{Applied, AuditRecord, Change, Operation, OperationState};
use crate::routes::{Handler, Parse, Route};
use crate::server::Api;
use crate::{Problem, lock, sha256_hex};
use std::collections::VecDeque;
use std::path::Path;
use std::sync::{Arc, Mutex};

/// Most characters of a reason, and of the path and the body in an audit record.
pub(crate) const TEXT_CHARS_MAX: usize = 1_024;
const KEYS_MAX: usize = 4_096;
const OPERATIONS_MAX: usize = 256;

pub(crate) struct Changes {
    pub(crate) audit: AuditTrail,
    answers: Mutex<VecDeque<Answer>>,
    operations: Mutex<Vec<Operation>>,
}

struct Answer {
    /// Digest of the user's name and the idempotency key.
    key: String,
    request_hash: String,
    reply: Reply,
}

impl Changes {
    pub(crate) fn new(data_dir: &Path) -> Self {
        let audit = AuditTrail::new(data_dir);
        Self { audit, answers: Mutex::default(), operations: Mutex::default() }
    }

    pub(crate) fn operation(&self, id: &str) -> Result<Operation, Problem> {
        let found = lock(&self.operations).iter().find(|each| Ok(each.id) == id.parse()).cloned();
        found.ok_or_else(|| {
            Problem::not_found("This process knows no such operation. See /admin/audit.")
        })
    }

    fn replay(&self, key: &str, request_hash: &str) -> Option<Result<Reply, Problem>> {
        let answers = lock(&self.answers);
        let first = answers.iter().find(|answer| answer.key == key)?;
        if first.request_hash != request_hash {
            let detail = "This Idempotency-Key was used for another request.";
            return Some(Err(Problem::new(422, "idempotency_key_reused", detail)));
        }
        Some(Ok(first.reply.clone().with("idempotent-replayed", "true")))
    }

    fn remember(&self, answer: Answer) {
        let mut answers = lock(&self.answers);
        if answers.len() == KEYS_MAX {
            answers.pop_front();
        }
        answers.push_back(answer);
    }
}

impl Api {
    pub(crate) fn change(
        self: &Arc<Self>,
        route: &Route,
        call: &Call,
        parse: Parse,
    ) -> Result<Reply, Problem> {
        let record = audit_record(call)?;
        if call.query("dry_run")? == Some(true) {
            let applied = self.node.apply(&self.admit(route, call, parse)?, true)?;
            return Ok(Reply::json(200, &Applied { dry_run: true, ..applied }));
        }
        let key = call.header("idempotency-key");
        let key = key.map(|key| sha256_hex(format!("{}\n{key}", record.actor).as_bytes()));
        let request_hash = record.request_hash.clone();
        if let Some(first) = key.as_ref().and_then(|key| self.changes.replay(key, &request_hash)) {
            return first;
        }
        let outcome = self.admit(route, call, parse).and_then(|change| {
            if matches!(route.handler, Handler::Operation(_)) {
                return self.start(change, &record);
            }
            let applied = self.node.apply(&change, false)?;
            self.audit(&record, 200, &applied.summary);
            Ok(Reply::json(200, &applied))
        });
        let reply = outcome.unwrap_or_else(|problem| {
            self.audit(&record, problem.status, &problem.detail);
            problem.into()
        });
        if let Some(key) = key.filter(|_| !(400..500).contains(&reply.status)) {
            self.changes.remember(Answer { key, request_hash, reply: reply.clone() });
        }
        Ok(reply)
    }

    /// Checks the role, the request and its precondition.
    fn admit(&self, route: &Route, call: &Call, parse: Parse) -> Result<Change, Problem> {
        route.authorize(call)?;
        // A misspelt dry_run must not make a real change.
        if let Some((name, _)) =
            call.query.iter().find(|(name, _)| name != "dry_run" && name != "reason")
        {
            let detail = format!("{name:?} is no parameter here; dry_run and reason are.");
            return Err(Problem::malformed(detail));
        }
        let change = parse(call)?;
        if let Some(expected) = call.header("if-match").filter(|expected| expected != "*") {
            let (what, actual) = match &change {
                Change::SetLimits(member, _) => {
                    ("version", self.node.venue()?.limits(member)?.1.version)
                }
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
        }
        Ok(change)
    }

    /// Checks a long operation and runs it on its own thread. Only one operation of each kind runs
    /// at a time.
    fn start(self: &Arc<Self>, change: Change, record: &AuditRecord) -> Result<Reply, Problem> {
        self.node.apply(&change, true)?;
        let mut operations = lock(&self.changes.operations);
        let (request, state) = (record.request.clone(), OperationState::Running);
        if let Some(other) =
            operations.iter().find(|each| each.request == request && each.state == state)
        {
            return Err(Problem::conflict("busy", format!("Operation {} still runs.", other.id)));
        }
        let id = self.audit(record, 202, "Started.");
        let (api, record) =
            (Arc::clone(self), AuditRecord { operation: Some(id), ..record.clone() });
        let thread = std::thread::Builder::new().name("gavel-operation".into());
        thread.spawn(move || api.run(&change, &record)).map_err(|error| {
            Problem::conflict("no_thread", format!("A thread cannot be started: {error}."))
        })?;
        if operations.len() >= OPERATIONS_MAX
            && let Some(oldest) = operations.iter().position(|each| each.state != state)
        {
            operations.remove(oldest);
        }
        let operation = Operation { id, request, state, result: None, error: None };
        let reply = Reply::json(202, &operation).with("location", format!("/admin/ops/{id}"));
        operations.push(operation);
        Ok(reply)
    }

    fn run(&self, change: &Change, record: &AuditRecord) {
        let outcome = self.node.apply(change, false);
        let (state, status, result) = match &outcome {
            Ok(applied) => (OperationState::Succeeded, 200, &applied.summary),
            Err(problem) => (OperationState::Failed, problem.status, &problem.detail),
        };
        self.audit(record, status, result);
        let mut operations = lock(&self.changes.operations);
        if let Some(own) = operations.iter_mut().find(|each| Some(each.id) == record.operation) {
            (own.state, own.result, own.error) = (state, outcome.clone().ok(), outcome.err());
        }
    }

    /// Appends an audit record and returns its number. A full disk must not disable the kill
    /// switch, so a record that cannot be stored is only reported.
    fn audit(&self, record: &AuditRecord, status: u16, result: &str) -> u64 {
        let mut record = AuditRecord { status, result: result.into(), ..record.clone() };
        let stored = self.changes.audit.append(&mut record);
        self.node.audited(&record, stored.as_ref().err());
        record.seq
    }
}

fn audit_record(call: &Call) -> Result<AuditRecord, Problem> {
    let reason: Option<String> = call.query("reason")?;
    if reason.as_ref().is_some_and(|reason| reason.chars().count() > TEXT_CHARS_MAX) {
        return Err(Problem::malformed(format!("The reason exceeds {TEXT_CHARS_MAX} characters.")));
    }
    let cut = |text: &str| text.chars().take(TEXT_CHARS_MAX).collect();
    Ok(AuditRecord {
        actor: call.user.as_ref().map(|user| user.name.clone()).unwrap_or_default(),
        source: call.source.to_string(),
        request: cut(&call.request),
        request_hash: sha256_hex(&[call.request.as_bytes(), b"\n", &call.body].concat()),
        body: cut(&String::from_utf8_lossy(&call.body)),
        reason,
        ..AuditRecord::default()
    })
}
