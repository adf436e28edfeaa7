//! Removes the beginning of an archive.
//!
//! Invariants: a snapshot and all later records remain. Files go oldest first, and only after
//! [`MARK`] durably names the first one kept, so that they are never mistaken for lost files.

use super::StoredArchive;
use crate::disk::archive_folder::{FILES_PER_SUBFOLDER, Folder};
use crate::disk::stored::Moment;
use anyhow::{Context, Result};
use gavel_io::replace::{Care, replace};
use gavel_types::Stamp;
use std::fs;
use std::io::ErrorKind;

/// The name of the file that marks an archive as pruned. The file holds the number of the first
/// archive file that is kept, as a line of text.
const MARK: &str = "pruned";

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

impl StoredArchive {
    /// Removes the files that no replay after this moment needs, or with `is_dry` only counts them.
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
