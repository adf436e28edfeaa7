//! The file by which a restored or switched venue starts closed.
//!
//! Invariants: the file counts only for the first record of a new history, and is removed once that
//! record is committed.

use super::{node_kind, remove_marker};
use gavel_config::Settings;
use gavel_io::atomic_file::{Care, replace};
use gavel_io::storage::Identity;
use gavel_types::Feature;
use std::io;
use std::path::Path;

const NAME: &str = "start-closed";
/// The file of a venue that was recovered with `--open`.
const OPEN: &str = "start-open";
pub(crate) const NAMES: [&str; 2] = [NAME, OPEN];

/// Says whether the next history that begins in this data directory starts closed. A directory node
/// has no market to close.
///
/// # Errors
/// If the directory cannot be written.
pub fn set(data: &Path, is_closed: bool) -> io::Result<()> {
    if is_closed && !node_kind::is_hosted(data) {
        Identity::require_closed_start(data).map_err(|why| io::Error::other(why.to_string()))?;
        return replace(&data.join(NAME), b"", Care::Durable);
    }
    replace(&data.join(OPEN), b"", Care::Durable)?;
    remove_marker(data, NAME)
}

/// Removes the files. If one stayed, a later start could raise the matching rules beyond those that
/// the other members have.
pub fn remove(data: &Path) {
    for name in NAMES {
        // One of the two is usually absent, and the next start tries again.
        let _ = std::fs::remove_file(data.join(name));
    }
}

/// Puts the file's meaning into the settings.
pub fn follow(settings: &mut Settings) -> Result<(), String> {
    settings.plan.starts_closed = settings.data_dir.join(NAME).exists();
    settings.plan.is_recovered =
        settings.plan.starts_closed || settings.data_dir.join(OPEN).exists();
    let rules_max = settings.cluster.as_ref().map(|cluster| cluster.plan.rules_max);
    if settings.plan.starts_closed && rules_max.is_some_and(|it| !it.has(Feature::RecoveryHalts)) {
        return Err(format!(
            "a venue can start closed only from version {} of the matching rules on: raise \
             cluster.matching_rules_max, or recover it with --open",
            Feature::RecoveryHalts.since()
        ));
    }
    Ok(())
}
