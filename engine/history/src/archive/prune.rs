//! Removes the beginning of an archive.
//!
//! Invariants: a snapshot and all later records remain. Files go oldest first, and only after
//! [`MARK`] durably names the first one kept, so that they are never mistaken for lost files.
//! Only the holder of [`LOCK`] prunes, so the mark never falls. Nodes and readers take no lock.

use super::StoredArchive;
use super::folder::{FILES_PER_SUBFOLDER, Folder};
use crate::span::Moment;
use anyhow::{Context, Result, ensure};
use gavel_io::atomic_file::{Care, replace};
use gavel_types::Stamp;
use std::fs::{self, File, Permissions, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::Path;

/// The name of the file that marks an archive as pruned. The file holds the number of the first
/// archive file that is kept, as a line of text.
pub(super) const MARK: &str = "pruned";
/// The name of the empty file that a process locks while it prunes. The file is never removed.
const LOCK: &str = "prune.lock";

/// What pruning removes.
#[derive(Clone, Copy, Debug)]
pub struct Pruned {
    pub files: u64,
    pub bytes: u64,
    /// The snapshot with which the archive begins afterwards.
    pub start: Stamp,
}

pub(super) fn first_kept(folder: &Folder) -> Result<u64> {
    let path = folder.0.join(MARK);
    let text = match fs::read_to_string(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(1),
        text => text.with_context(|| format!("cannot read {}", path.display()))?,
    };
    let first = text.trim().parse().ok().filter(|first| *first > 0);
    first.with_context(|| format!("{} must hold the number of the first file", path.display()))
}

/// Opens the lock file for writing, which NFS requires for an exclusive lock. A new file gets the
/// folder's owner, group and rights, so that every user who may prune can lock it.
fn open_lock(folder: &Path) -> io::Result<File> {
    let path = folder.join(LOCK);
    let model = fs::metadata(folder)?;
    let file = match File::create_new(&path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            return File::options().write(true).open(&path);
        }
        made => made?,
    };
    // Ignore failures: only root may give a file away, and some file systems have no modes.
    let _ = fchown(&file, None, Some(model.gid()));
    let _ = file.set_permissions(Permissions::from_mode(model.mode() & 0o666));
    let _ = fchown(&file, Some(model.uid()), None);
    Ok(file)
}

impl StoredArchive {
    /// Keeps other processes from pruning the archive until the returned file is closed.
    ///
    /// # Errors
    /// If the folder holds no archive, the lock file cannot be opened, or its lock is held.
    pub fn lock_for_pruning(folder: &Path) -> Result<File> {
        // A folder without an archive must not get a lock file.
        Self::open(folder)?;
        let name = folder.display();
        let file = open_lock(folder).with_context(|| format!("cannot write {name}/{LOCK}"))?;
        // An archive on a file system without locks can still be pruned.
        let is_held = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
        ensure!(!is_held, "another process is pruning {name}: try again when it has ended");
        Ok(file)
    }

    /// Removes the files that no replay after this moment needs, or with `is_dry` only counts them.
    /// To remove files, the caller takes [`Self::lock_for_pruning`] before it opens the archive.
    ///
    /// # Errors
    /// If the snapshot that would remain is damaged, or a file cannot be removed.
    pub fn prune(&self, moment: Moment, is_dry: bool) -> Result<Pruned> {
        let files = &mut self.reader()?;
        let snapshot = self.snapshot_for(files, moment)?;
        self.restore(files, &snapshot)?;
        let start = snapshot.header.snapshot;
        let first = self.first_after(files, start.index)?.min(snapshot.header.number);
        if !is_dry && first > *self.files.start() {
            let mark = self.folder.0.join(MARK);
            let marked = replace(&mark, format!("{first}\n").as_bytes(), Care::Durable);
            marked.with_context(|| format!("cannot write {}", mark.display()))?;
            self.folder.share(&mark);
        }
        let mut pruned = Pruned { files: 0, bytes: 0, start };
        let subfolders = self.folder.subfolders()?.into_iter();
        for subfolder in subfolders.filter(|it| *it <= first / FILES_PER_SUBFOLDER) {
            for number in self.folder.files(subfolder)?.into_iter().filter(|it| *it < first) {
                let path = self.folder.path(number);
                pruned.bytes += fs::metadata(&path).map_or(0, |file| file.len());
                pruned.files += 1;
                let removed = if is_dry { Ok(()) } else { fs::remove_file(&path) };
                removed.with_context(|| format!("cannot remove {}", path.display()))?;
            }
            if !is_dry {
                // A subfolder that still holds anything stays.
                let _ = fs::remove_dir(self.folder.subfolder(subfolder * FILES_PER_SUBFOLDER));
            }
        }
        Ok(pruned)
    }
}
