//! Empties a data directory without deleting anything, for a restore or for a member that is to
//! copy its data from the others.
//!
//! ```text
//! DIR/*  ->  DIR/old.unfinished/*  ->  DIR/old/*
//! ```
//!
//! Invariants: what belongs to the venue and not to one copy of its log stays (`is_data`). No
//! node starts while the move is unfinished, and it can be run again.

use super::archive_folder::sync;
use super::file_owner::give_to_owner;
use super::{stored_config, truncated_records};
use crate::start::config_override_files::DEFAULT_ARCHIVE;
use crate::venue_identity;
use anyhow::{Context, Result, ensure};
use gavel_contract::LogReader;
use gavel_io::storage::SegmentReader;
use std::ffi::OsStr;
use std::fs::{self, DirBuilder, DirEntry, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// The subfolder that gets the data. An earlier one moves into it.
pub const OLD: &str = "old";
const UNFINISHED: &str = "old.unfinished";
/// The file that a node locks.
const LOCK: &str = "LOCK";

/// True for the entries that a restore may find in a directory whose data was never set aside.
pub(super) fn stays(name: &OsStr) -> bool {
    [venue_identity::FILE, DEFAULT_ARCHIVE, LOCK, "lost+found"].iter().any(|it| name == *it)
}

/// True for an entry that a node or a recovery has made. An operator's are other folders, such as
/// an archive, and the files that the `configuration` names, such as the cluster's key.
fn is_data(entry: &DirEntry, configuration: &str) -> bool {
    let name = entry.file_name();
    let text = name.to_string_lossy();
    if entry.path().is_dir() {
        return [OLD, UNFINISHED, truncated_records::FOLDER].contains(&&*text)
            || text.starts_with("void");
    }
    let is_named =
        ['"', '\''].iter().any(|quote| configuration.contains(&format!("/{text}{quote}")));
    !stays(&name) && !is_named
}

/// True if a node has used this directory since its data was last set aside.
pub(super) fn has_data(data: &Path) -> bool {
    is_unfinished(data)
        || fs::read(data.join("meta")).is_ok_and(|it| it.starts_with(b"gavel-log"))
        || SegmentReader::new(data).segments().is_ok_and(|found| !found.is_empty())
}

pub(super) fn is_unfinished(data: &Path) -> bool {
    data.join(UNFINISHED).exists()
}

/// Keeps a node from starting on this directory, if one has ever run there.
pub(super) fn lock(data: &Path) -> Result<Option<File>> {
    let path = data.join(LOCK);
    let file = path.exists().then(|| File::open(&path)).transpose();
    let file = file.with_context(|| format!("cannot open {}", path.display()))?;
    let is_free = file.as_ref().is_none_or(|it| it.try_lock().is_ok());
    ensure!(is_free, "a node runs on {}: stop it first", data.display());
    Ok(file)
}

/// Moves a stopped node's data into the subfolder [`OLD`], and returns that. `None` if there is no
/// data to move.
///
/// # Errors
/// If the folder is no data directory, a node runs on it, or a file cannot be moved.
pub fn set_aside(data: &Path) -> Result<Option<PathBuf>> {
    let name = data.display();
    let entries = fs::read_dir(data).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.with_context(|| format!("cannot read {name}"))?;
    let kept = [data.to_owned(), data.join(UNFINISHED)].map(|it| it.join(stored_config::NAME));
    let configuration = kept.iter().find_map(|it| fs::read_to_string(it).ok()).unwrap_or_default();
    let own = entries.iter().filter(|it| is_data(it, &configuration));
    let moving = Vec::from_iter(own.map(DirEntry::file_name));
    if !has_data(data) {
        let is_empty = data.join(OLD).is_dir() || entries.iter().all(|it| stays(&it.file_name()));
        ensure!(is_empty, "{name} is not the data directory of a node");
        return Ok(None);
    }
    let _lock = lock(data)?;
    let staged = data.join(UNFINISHED);
    let old = data.join(OLD);
    let move_all = || {
        DirBuilder::new().recursive(true).mode(0o700).create(&staged)?;
        give_to_owner(data, &staged)?;
        sync(data)?;
        for entry in moving.iter().filter(|it| *it != UNFINISHED) {
            fs::rename(data.join(entry), staged.join(entry))?;
        }
        sync(&staged).and_then(|()| sync(data))?;
        fs::rename(&staged, &old)?;
        sync(data)
    };
    move_all().with_context(|| format!("cannot move the data into {}", old.display()))?;
    Ok(Some(old))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(folder: &Path) -> String {
        let entries = fs::read_dir(folder).unwrap().map(|it| it.unwrap().file_name());
        let mut names = Vec::from_iter(entries.map(|it| it.into_string().unwrap()));
        names.sort();
        names.join(" ")
    }

    #[test]
    fn nothing_is_lost_by_an_interruption_or_a_repeat_and_the_venues_own_files_stay() {
        let place = tempfile::tempdir().unwrap();
        let data = place.path();
        fs::write(data.join("vote"), "").unwrap();
        fs::write(data.join(LOCK), "").unwrap();
        assert!(set_aside(data).unwrap_err().to_string().contains("not the data directory"));
        for folder in [UNFINISHED, OLD, "orders"] {
            fs::create_dir(data.join(folder)).unwrap();
        }
        for file in ["old.unfinished/meta", "old/earlier", "identity.pem", "key"] {
            fs::write(data.join(file), "").unwrap();
        }
        fs::write(data.join(stored_config::NAME), "key = '/var/lib/gavel/key'").unwrap();
        let node = lock(data).unwrap();
        assert!(set_aside(data).unwrap_err().to_string().contains("a node runs"));
        drop(node);
        assert_eq!(set_aside(data).unwrap(), Some(data.join(OLD)));
        assert_eq!(set_aside(data).unwrap(), None);
        let found = [".", "old", "old/old"].map(|it| names(&data.join(it)));
        assert_eq!(
            found,
            ["LOCK identity.pem key old orders", "configuration.toml meta old vote", "earlier"]
        );
    }
}
