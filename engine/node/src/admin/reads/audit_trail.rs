//! Reads the audit trail that the log keeps.

use crate::admin::service::Service;
use crate::venue::audit_trail::document;
use gavel_api::Problem;
use gavel_api::model::{Consistency, VenueAudit};

/// Most entries in an answer.
const ENTRIES_MAX: usize = 1_000;

impl Service {
    pub(in crate::admin) fn read_trail(
        &self,
        after: Option<u64>,
        how: Consistency,
    ) -> Result<VenueAudit, Problem> {
        let venue = self.reader.committed_reference_data(how)?;
        let (entries, first, last) = self.reader.committed(move |machine| {
            let reference_data = machine.reference_data();
            let last = machine.reference_data().revision();
            // Dropped entries leave gaps in the numbers, so find the newest entries by counting.
            let older = || reference_data.audit(0).count().saturating_sub(ENTRIES_MAX);
            let (after, skipped) = after.map_or_else(|| (0, older()), |after| (after, 0));
            let first = reference_data.audit(0).next().map_or(last + 1, |entry| entry.number);
            (
                reference_data.audit(after).skip(skipped).take(ENTRIES_MAX).collect::<Vec<_>>(),
                first,
                last,
            )
        })?;
        let entries = entries.into_iter().map(|entry| document(entry, &venue)).collect();
        Ok(VenueAudit { entries, first, last })
    }
}
