//! Keeps a copy of the configuration beside the log, so that a refused start can name the changed
//! keys and tools can find the cluster's name.
//!
//! Inputs -> outputs: the configuration of a successful start -> a file in the data directory; that
//! file and the plan of a refused start -> the keys that differ.
//! Invariants: a start does not need the copy; the log's own digest decides. Without it, changed
//! keys are not named and `gavel cluster alone` is refused.
//! Not here: limits, which the log itself names.

use crate::exit::{self, Failure};
use gavel_config::{ClusterSettings, Settings, changes};
use gavel_contract::BookPlan;
use gavel_io::atomic_file::{Care, replace};
use std::path::Path;

pub(crate) const NAME: &str = "configuration.toml";

/// Stores the configuration text, unless the stored copy is identical.
pub(crate) fn store(directory: &Path, text: &str) {
    let path = directory.join(NAME);
    if std::fs::read_to_string(&path).is_ok_and(|kept| kept == text) {
        return;
    }
    // Ignore errors such as a full disk: a refused start then cannot name the changed keys.
    let _ = replace(&path, text.as_bytes(), Care::Visible);
}

/// The `[cluster]` settings of the last start in this data directory, if it had any.
pub(crate) fn cluster(directory: &Path) -> Option<ClusterSettings> {
    settings(directory)?.cluster
}

/// The settings of the last start in this data directory, without its flags.
pub(crate) fn settings(directory: &Path) -> Option<Settings> {
    let kept = std::fs::read_to_string(directory.join(NAME)).ok()?;
    Settings::parse(NAME, &kept).ok()
}

/// The failure for a log that recovery refused, with the keys that have changed since it was
/// written.
pub(crate) fn refusal(data: &Path, given: &BookPlan, why: &dyn std::fmt::Display) -> Failure {
    let changed = changed(data, given);
    Failure::new(exit::RECOVERY, format!("the log in {}: {why}{changed}", data.display()))
}

/// The changed keys, as the end of a sentence; empty if unknown.
fn changed(directory: &Path, given: &BookPlan) -> String {
    let kept = settings(directory);
    let found = kept.map_or_else(Vec::new, |kept| changes(&kept.plan.book, given));
    if found.is_empty() { String::new() } else { format!(". What differs: {}", found.join("; ")) }
}
