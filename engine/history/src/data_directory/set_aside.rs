//! Empties a data directory without deleting anything, for a restore or for a member that is to
//! copy its data from the others.
//!
//! ```text
//! DIR/*  ->  DIR/old.unfinished/*  ->  DIR/old/*
//! ```
//!
//! Invariants: only what a node has made for its copy of the log moves (`is_data`). No
//! node starts while the move is unfinished, and it can be run again.

use super::file_owner::give_to_owner;
use super::{ARCHIVE_HEAD, stored_config, sync};
use anyhow::{Context, Result, ensure};
use gavel_api::{SOCKET_FILE, URL_FILE};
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
pub(crate) const LOCK: &str = "LOCK";

/// The files and folders that a node or a recovery makes. The identity, the lock and an archive are
/// not among them: they outlast a copy of the log.
#[rustfmt::skip]
const NAMES: &[&str] = &[
    ARCHIVE_HEAD, stored_config::NAME, URL_FILE, SOCKET_FILE, UNFINISHED,
    "alone", "audit.1.jsonl", "audit.head", "audit.jsonl", "audit-transfers.1.jsonl",
    "audit-transfers.head", "audit-transfers.jsonl", "clock-step", "control", "directory",
    "failed-record.json", "flight-recorder", "furthest-record", "identity-lost", "joining",
    "last-backup", "log-repair", "lost-controls", "maintenance", "members", "meta", "meta.spare",
    "orphans", "probe", "rehearsal", "reloads", "restore-unfinished", "start-closed", "start-open",
    "switch-site", "taken.json", "void", "void-pending", "void.ready", "void.staged", "voided",
    "vote", "vote.alone",
];
/// How the names with a number begin.
const NUMBERED: [&str; 6] = ["wal-", "snap-", "rep-", "trd-", "voided-", "meta.started-"];

/// True for an entry of a data directory that is part of a node's data.
pub(crate) fn is_data(name: &OsStr) -> bool {
    let name = name.to_str().unwrap_or_default().trim_end_matches(".tmp");
    let rests = NUMBERED.iter().filter_map(|start| name.strip_prefix(start));
    let mut numbers = rests.filter_map(|rest| rest.split(['.', '-']).next());
    NAMES.contains(&name) || numbers.any(|number| u64::from_str_radix(number, 16).is_ok())
}

#[must_use]
pub fn is_unfinished(data: &Path) -> bool {
    data.join(UNFINISHED).exists()
}

/// Keeps a node from starting on this directory, if one has ever run there.
pub(crate) fn lock(data: &Path) -> Result<Option<File>> {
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
    let names = Vec::from_iter(entries.iter().map(DirEntry::file_name));
    if !names.iter().any(|it| is_data(it)) {
        return Ok(None);
    }
    let is_of_node = data.join(LOCK).is_file()
        || is_unfinished(data)
        || fs::read(data.join("meta")).is_ok_and(|it| it.starts_with(b"gavel-log"))
        || SegmentReader::new(data).segments().is_ok_and(|found| !found.is_empty());
    ensure!(is_of_node, "{name} is not the data directory of a node");
    let moving = Vec::from_iter(names.iter().filter(|it| is_data(it) || *it == OLD));
    let _lock = lock(data)?;
    let staged = data.join(UNFINISHED);
    let old = data.join(OLD);
    let move_all = || {
        DirBuilder::new().recursive(true).mode(0o700).create(&staged)?;
        give_to_owner(data, &staged)?;
        sync(data)?;
        for entry in moving.iter().filter(|it| **it != UNFINISHED) {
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
    fn a_fetched_store_is_data_and_an_operators_file_is_not() {
        let names = ["rep-f000000000000000.gvf", "voided-7-1", "snap-notes.txt", "members.csv"];
        assert_eq!(names.map(|it| is_data(it.as_ref())), [true, true, false, false]);
    }

    #[test]
    fn nothing_is_lost_by_an_interruption_or_a_repeat_and_the_venues_own_files_stay() {
        let place = tempfile::tempdir().unwrap();
        let data = place.path();
        fs::write(data.join("vote"), "").unwrap();
        assert!(set_aside(data).unwrap_err().to_string().contains("not the data directory"));
        for folder in [UNFINISHED, OLD, "orders"] {
            fs::create_dir(data.join(folder)).unwrap();
        }
        for file in ["old.unfinished/meta", "old/earlier", "identity.pem", "void-report", LOCK] {
            fs::write(data.join(file), "").unwrap();
        }
        let node = lock(data).unwrap();
        assert!(set_aside(data).unwrap_err().to_string().contains("a node runs"));
        drop(node);
        assert_eq!(set_aside(data).unwrap(), Some(data.join(OLD)));
        assert_eq!(set_aside(data).unwrap(), None);
        let found = [".", "old", "old/old"].map(|it| names(&data.join(it)));
        assert_eq!(found, ["LOCK identity.pem old orders void-report", "meta old vote", "earlier"]);
    }
}
