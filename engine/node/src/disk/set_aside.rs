//! Empties a data directory without deleting anything, for a restore or for a member that is to
//! copy its data from the others.
//!
//! ```text
//! DIR/*  ->  DIR/old.unfinished/*  ->  DIR/old/*
//! ```
//!
//! Invariants: what belongs to the venue and not to one copy of its log stays: see [`stays`]. No
//! node starts while the move is unfinished, and it can be run again.

use super::archive_folder::sync;
use super::file_owner::give_to_owner;
use crate::start::config_override_files::DEFAULT_ARCHIVE;
use crate::venue_identity;
use anyhow::{Context, Result, ensure};
use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// The subfolder that gets the data. An earlier one moves into it.
pub const OLD: &str = "old";
const UNFINISHED: &str = "old.unfinished";
/// The file that a node locks.
const LOCK: &str = "LOCK";
/// A data directory has one of these files, unless its node has never started.
const MARKS: [&str; 3] = [LOCK, "meta", UNFINISHED];

/// True for an entry of a data directory that is no part of a node's data.
pub(super) fn stays(name: &OsStr) -> bool {
    [venue_identity::FILE, DEFAULT_ARCHIVE, LOCK, "lost+found"].iter().any(|it| name == *it)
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
    let mut moving = Vec::from_iter(entries.iter().map(fs::DirEntry::file_name));
    moving.retain(|it| !stays(it));
    if moving.iter().all(|it| it == OLD) {
        return Ok(None);
    }
    let is_data = MARKS.iter().any(|mark| data.join(mark).exists());
    ensure!(is_data, "{name} is not the data directory of a node");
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
        assert!(set_aside(data).unwrap_err().to_string().contains("not the data directory"));
        for folder in [UNFINISHED, OLD, "archive"] {
            fs::create_dir(data.join(folder)).unwrap();
        }
        for file in ["old.unfinished/meta", "old/earlier", "identity.pem", LOCK] {
            fs::write(data.join(file), "").unwrap();
        }
        let node = lock(data).unwrap();
        assert!(set_aside(data).unwrap_err().to_string().contains("a node runs"));
        drop(node);
        assert_eq!(set_aside(data).unwrap(), Some(data.join(OLD)));
        assert_eq!(set_aside(data).unwrap(), None);
        let found = [".", "old", "old/old"].map(|it| names(&data.join(it)));
        assert_eq!(found, ["LOCK archive identity.pem old", "meta old vote", "earlier"]);
    }
}
