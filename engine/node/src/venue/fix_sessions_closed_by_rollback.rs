//! Tells operators which FIX sessions are closed after a rollback.

use super::reader::StateReader;
use gavel_api::Problem;
use gavel_api::model::{HealthIssue, Severity};
use gavel_types::SessionUuid;
use std::time::Duration;

/// Longest wait for the shadow. If it is busy, the health issue stays as it is.
const ISSUE_WAIT: Duration = Duration::from_millis(20);

impl StateReader {
    /// The ids of the enabled FIX sessions for which nobody has confirmed a rollback.
    pub(crate) fn closed_fix_sessions(&self, wait: Duration) -> Result<Vec<u64>, Problem> {
        let mut closed = self.committed_within(wait, |machine, _| {
            let is_enabled = |id| {
                machine
                    .reference_data()
                    .fix_session(&SessionUuid::of_fix(id))
                    .is_none_or(|it| !it.is_disabled)
            };
            Vec::from_iter(machine.closed_fix_sessions().filter(|it| is_enabled(it.0)))
        })?;
        let venue = self.cached_venue();
        closed.retain(|(id, since)| venue.fix.get(id).is_none_or(|it| it.is_closed(*since)));
        Ok(closed.into_iter().map(|(id, _)| id).collect())
    }

    /// Renews the health issue about closed sessions of the reference data.
    pub(super) fn note_closed_fix_sessions(&self) {
        let venue = self.cached_venue();
        let closed = if venue.fix.is_empty() {
            Ok(Vec::new())
        } else {
            self.closed_fix_sessions(ISSUE_WAIT)
        };
        let Ok(closed) = closed else { return };
        let count = closed.into_iter().filter(|id| venue.fix.contains_key(id)).count();
        let issue = (count > 0).then(|| {
            let summary = format!("FIX sessions are closed after a rollback ({count}).");
            let action = "`gavel fix sessions` lists them. Have each firm confirm the rollback, \
                          or do so for all with `gavel fix confirm-rollback`.";
            HealthIssue::new(Severity::Warning, "fix_sessions_closed", summary, action)
        });
        if issue != self.examiner.diagnosis.facts().of_fix {
            self.examiner.diagnosis.note(|facts| facts.of_fix = issue);
        }
    }
}
