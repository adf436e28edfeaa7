//! Shows each audit record in the event log, and a failure to store it as a health issue.

use crate::events::event;
use crate::observe::Examiner;
use crate::observe::health_issues::Diagnosis;
use gavel_admin::Changes;
use gavel_api::model::AuditRecord;
use std::sync::Arc;

/// Creates the handler of operators' changes, with its audit trail in the data directory.
pub(super) fn changes(examiner: &Examiner) -> Arc<Changes> {
    let data = &examiner.start.settings.data_dir;
    let diagnosis = Arc::clone(&examiner.diagnosis);
    Changes::new(data, Box::new(move |record, error| report(&diagnosis, record, error)))
}

fn report(diagnosis: &Diagnosis, record: &AuditRecord, error: Option<&std::io::Error>) {
    let AuditRecord { seq, actor, request, status, result, hash, .. } = record;
    let operation = record.operation.map(|id| format!(" of operation {id}")).unwrap_or_default();
    let line = format!("audit {seq}{operation}: {actor:?} {request}: {status} {result:?} {hash}");
    match error {
        None => event!(AdminChange, "{line}"),
        Some(error) => event!(AuditFailed, "{line}; it is not stored: {error}"),
    }
    diagnosis.note(|facts| facts.audit_error = error.map(ToString::to_string));
}
