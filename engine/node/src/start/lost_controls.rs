//! Reminds the operator of the emergency controls that a restore has undone.

use gavel_api::model::{HealthIssue, Severity, VenueSummary};
use gavel_history::data_directory::LOST_CONTROLS;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

#[derive(Debug, Default)]
pub(crate) struct LostControls {
    /// True from the first reminder on. A node that is starting does not know that it is closed.
    is_shown: AtomicBool,
}

impl LostControls {
    /// The reminder, which ends for good when orders and withdrawals both pass again.
    pub(crate) fn issue(&self, data: &Path, venue: &VenueSummary) -> Option<HealthIssue> {
        let is_unreconciled = venue.ledger.unreconciled && !venue.ledger.assets.is_empty();
        if !venue.closed && !is_unreconciled {
            if self.is_shown.swap(false, Relaxed) {
                // If the file stays, the reminder returns when the venue is next closed.
                let _ = fs::remove_file(data.join(LOST_CONTROLS));
            }
            return None;
        }
        let summary = gavel_text::read(&data.join(LOST_CONTROLS)).ok()?;
        self.is_shown.store(true, Relaxed);
        let action = "Set again those that are still needed. This reminder stays in any case, until \
                      the venue is open and its ledger reconciled.";
        Some(HealthIssue::new(Severity::Warning, "controls_lost", summary, action))
    }
}
