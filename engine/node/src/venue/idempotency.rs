//! Recognises a repeated change after a failover or a restart, by the Idempotency-Key in the log's
//! audit trail. A primary reads those keys once; its admin API remembers the later ones.
//!
//! Invariants: until the keys are read, a change with a key waits or fails, unless it is an
//! emergency control.
//! Limits: a logged key identifies a repeat for [`KEPT_NS`] (one hour).

use super::audit_trail::keyed_changes;
use super::shadow_queries::STOP_WAIT;
use super::writer::VenueWriter;
use crate::poll_with_deadline::CHANGE_TIMEOUT;
use gavel_api::model::{Applied, Change, Note};
use gavel_api::{Problem, lock};
use gavel_contract::Clock;
use gavel_session::reference_data::Draft;
use std::time::Duration;

/// How long a logged key counts: longer than any retry, and shorter than the pause of a daily job
/// that always uses the same key.
const KEPT_NS: u64 = 3_600_000_000_000;

impl VenueWriter {
    /// At a primary, loads the audit trail's changes that have an Idempotency-Key, once a term.
    pub(super) fn read_keyed(&self, within: Duration) -> Result<(), Problem> {
        let view = self.reader.monitor().replication(&self.reader.start);
        if view.primary && lock(&self.keyed).0 != Some(view.term) {
            let found = self
                .reader
                .committed_within(within, |machine, _| keyed_changes(machine.reference_data()))?;
            *lock(&self.keyed) = (Some(view.term), found);
        }
        Ok(())
    }

    /// Calls `make`, unless the log has a change of the venue with the Idempotency-Key of `note`.
    pub(crate) fn once(
        &self,
        (change, note): (&Change, Note),
        make: impl FnOnce() -> Result<Applied, Problem>,
    ) -> Result<Applied, Problem> {
        let Some([key, request]) = &note.idempotency else { return make() };
        self.require_primary()?;
        let is_urgent = change.is_quick_emergency() || change.is_emergency();
        if let Err(late) = self.read_keyed(if is_urgent { STOP_WAIT } else { CHANGE_TIMEOUT })
            && !change.is_emergency()
        {
            return Err(Problem::conflict("busy", late.detail));
        }
        if let Some((logged, time, first)) = lock(&self.keyed).1.get(key)
            && self.reader.clock.now().utc.since(*time) < KEPT_NS
        {
            return (logged == request).then(|| first.clone()).ok_or_else(Problem::key_reused);
        }
        let applied = make()?;
        if applied.index.is_none() {
            // Log the key even if the request changed nothing, or a repeat of it could undo a later
            // emergency stop. The request has succeeded even if logging the key fails.
            let note = Note { summary: applied.summary.clone(), ..note };
            let _ = self.commit(&Draft::default(), None, &note);
        }
        Ok(applied)
    }
}
