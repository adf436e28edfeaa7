//! Health issues about the data directory and its disk.

use super::issue_collector::HealthIssues;
use gavel_api::model::Severity::{Critical, Warning};
use gavel_api::model::Status;

/// A disk with less room than this (bytes), or than a twentieth of its size, is reported.
const DISK_FREE_BYTES_MIN: u64 = 1 << 30;
/// Most records that the shadow may lag without a health issue: five default snapshot intervals.
const SHADOW_LAG_ENTRIES_MAX: u64 = 5_000_000;
/// The same at a primary: just below the lag at which it slows its clients down.
const PRIMARY_LAG_ENTRIES_MAX: u64 = 1_900_000;

pub(super) fn check(found: &mut HealthIssues, status: &Status) {
    let storage = &status.storage;
    let least = DISK_FREE_BYTES_MIN.max(storage.disk_size_bytes / 20);
    if storage.intake_stopped {
        let action = "Make room outside the data directory; intake resumes by itself.";
        let cause = storage.intake_error.as_ref().map(|error| format!(" ({error})"));
        let risk = match status.replication.ack.as_str() {
            "memory" => "do not stop this node: acknowledged orders may be only in memory",
            _ => "nothing acknowledged is at risk",
        };
        let summary = format!(
            "INTAKE STOPPED: the log's disk is full{}. Clients wait; {risk}.",
            cause.unwrap_or_default()
        );
        found.add(Critical, "disk_full", summary, action);
    } else if storage.disk_size_bytes > 0 && storage.disk_free_bytes < least {
        let summary = format!("The log's disk has {} MiB left.", storage.disk_free_bytes >> 20);
        found.add(Warning, "disk_low", summary, "Make room outside the data directory.");
    }
    if let Some(error) = &storage.snapshot_error {
        let summary = format!("Snapshots fail, so the log keeps growing: {error}.");
        found.add(Warning, "snapshot_failed", summary, "Check the disk and the node's events.");
    }
    if let Some(damage) = &storage.damage {
        let summary = format!("Scrubbing found that {damage}");
        let action = "Do not restart this node: a new snapshot is about to replace what is \
                      damaged. Check its disk.";
        found.add(Warning, "disk_damage", summary, action);
    }
    let (lag_max, effect) = match status.replication.primary {
        true => (PRIMARY_LAG_ENTRIES_MAX, "busy clients are slowed down"),
        false => (SHADOW_LAG_ENTRIES_MAX, "snapshots are late"),
    };
    if storage.shadow_lag_entries > lag_max {
        let records = storage.shadow_lag_entries;
        let summary = format!("The shadow is {records} records behind, so {effect}.");
        let action = "Give the housekeeping CPUs more time, or raise snapshots.write_mib_per_s_max. \
                      Meanwhile the log grows, and a restart takes longer.";
        found.add(Warning, "shadow_behind", summary, action);
    }
    if let Some(error) = &storage.audit_error {
        let summary = format!("An audit record could not be stored: {error}.");
        found.add(Warning, "audit_failed", summary, "Check the disk; the event log has a copy.");
    }
}
