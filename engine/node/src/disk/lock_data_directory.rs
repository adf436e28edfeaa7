//! Locks a data directory for a node, unless it holds something else.

use crate::exit::Failure;
use gavel_contract::LogReader;
use gavel_history::data_directory::{node_kind, set_aside};
use gavel_history::{backup, recovery};
use gavel_io::storage::{LogDirectory, SegmentReader};
use std::path::Path;

/// Opens the data directory of a matching node.
pub(crate) fn for_matching(data: &Path) -> Result<LogDirectory, Failure> {
    node_kind::refuse_hosted(data).map_err(Failure::directory)?;
    lock(data)
}

/// Opens the data directory of a directory node, and marks a new one as such.
pub(crate) fn for_hosted(data: &Path) -> Result<LogDirectory, Failure> {
    let (directory, name) = (lock(data)?, data.display());
    if !node_kind::is_hosted(data) {
        if SegmentReader::new(data).segments().is_ok_and(|found| !found.is_empty()) {
            let what = format!("{name} holds a matching engine's log: name another");
            return Err(Failure::directory(what));
        }
        let made =
            std::fs::File::create(data.join(node_kind::MARKER)).and_then(|file| file.sync_all());
        made.map_err(|error| Failure::directory(format!("{name}: {error}")))?;
    }
    Ok(directory)
}

fn lock(data: &Path) -> Result<LogDirectory, Failure> {
    obstacle(data).map_or(Ok(()), |what| Err(Failure::directory(what)))?;
    LogDirectory::open(data).map_err(Failure::directory)
}

/// Why `path` cannot be a data directory, if a tool has not finished with it, or it is a backup, a
/// file or a dangling link.
fn obstacle(path: &Path) -> Option<String> {
    if recovery::is_unfinished(path) {
        let name = path.display();
        return Some(format!(
            "the restore into {name} has not finished. Wait for it, or run it again"
        ));
    }
    if set_aside::is_unfinished(path) {
        return Some(format!("`gavel data set-aside {}` has not finished", path.display()));
    }
    if backup::is_backup(path) {
        return Some(format!(
            "{} is a backup. Make a data directory of it with `gavel data restore`",
            path.display()
        ));
    }
    for place in path.ancestors() {
        let Ok(itself) = std::fs::symlink_metadata(place) else { continue };
        let name = place.display();
        return match std::fs::metadata(place) {
            Ok(found) if found.is_dir() => None,
            Ok(_) => Some(format!("{name} is a file, not a directory. Name another directory")),
            Err(_) if itself.is_symlink() => {
                let to = std::fs::read_link(place).unwrap_or_default();
                Some(format!(
                    "{name} is a link to {}, which does not exist. Mount its volume, or correct \
                     the link",
                    to.display()
                ))
            }
            Err(_) => None,
        };
    }
    None
}
