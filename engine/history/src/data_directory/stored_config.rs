//! Keeps a copy of the configuration beside the log, so that a refused start can name the changed
//! keys and tools can find the cluster's name.
//!
//! Inputs -> outputs: the configuration of a successful start -> a file in the data directory; that
//! file and the plan of a refused start -> the keys that differ.
//! Invariants: a start does not need the copy; the log's own digest decides. Without it, changed
//! keys are not named and `gavel cluster alone` is refused.
//! Not here: limits, which the log itself names.

use anyhow::Context;
use gavel_config::{ClusterSettings, Settings, changes};
use gavel_contract::BookPlan;
use gavel_io::atomic_file::{Care, replace};
use std::path::Path;

pub const NAME: &str = "configuration.toml";

/// Stores the configuration text, unless the stored copy is identical.
pub fn store(directory: &Path, text: &str) {
    let path = directory.join(NAME);
    if std::fs::read_to_string(&path).is_ok_and(|kept| kept == text) {
        return;
    }
    // Ignore errors such as a full disk: a refused start then cannot name the changed keys.
    let _ = replace(&path, text.as_bytes(), Care::Visible);
}

/// The `[cluster]` settings of the last start in this data directory, if it had any.
pub fn cluster(directory: &Path) -> Option<ClusterSettings> {
    settings(directory)?.cluster
}

/// The settings of the last start in this data directory, without its flags.
pub fn settings(directory: &Path) -> Option<Settings> {
    let kept = std::fs::read_to_string(directory.join(NAME)).ok()?;
    Settings::parse(NAME, &kept).ok()
}

/// The text and the settings that a data directory was written under: those of `--config` if given,
/// else those kept in it, else the defaults, since the first release kept none.
///
/// # Errors
/// If the file cannot be read or is no configuration.
pub fn configuration(directory: &Path, given: Option<&Path>) -> anyhow::Result<(String, Settings)> {
    let kept = directory.join(NAME);
    let text = match given {
        Some(path) => gavel_text::read(path).context("--config cannot be read")?,
        None if kept.exists() => gavel_text::read(&kept)?,
        None => String::new(),
    };
    let settings = Settings::parse(&given.unwrap_or(&kept).display().to_string(), &text)?;
    Ok((text, settings))
}

/// The message for a log that recovery refused, with the keys that have changed since it was
/// written.
pub fn refusal(data: &Path, given: &BookPlan, why: &dyn std::fmt::Display) -> String {
    format!("the log in {}: {why}{}", data.display(), changed(data, given))
}

/// The changed keys, as the end of a sentence; empty if unknown.
fn changed(directory: &Path, given: &BookPlan) -> String {
    let kept = settings(directory);
    let found = kept.map_or_else(Vec::new, |kept| changes(&kept.plan.book, given));
    if found.is_empty() { String::new() } else { format!(". What differs: {}", found.join("; ")) }
}
