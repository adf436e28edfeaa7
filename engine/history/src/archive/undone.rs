//! Takes the records that a rollback has undone out of an archive, so that the recovered venue can
//! continue it, and every reader sees only what stands.
//!
//! ```text
//! before  FOLDER/             | 1 snapshot | 2 stands | 3 stands, undone | 4 undone |
//! after   FOLDER/             | 1 snapshot | 2 stands | 3 stands |
//!         FOLDER/undone-.../  | 1 snapshot | 2 stands | 3 stands, undone | 4 undone |
//! ```
//!
//! Invariants: a file leaves the archive only once the subfolder has it durably. The newest goes
//! first, so the archive is whole at every step, and an interrupted run can be repeated.
//! Not here: which records stand (gavel-node).

use super::folder::{Folder, OwnFolder};
use super::prune::MARK;
use super::{Files, StoredArchive, first_false};
use crate::data_directory::{ARCHIVE_HEAD, sync};
use anyhow::{Context, Error, Result, ensure};
use gavel_contract::{Clock, Plan};
use gavel_io::atomic_file::{Care, replace};
use gavel_io::clock::SystemClock;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::archive::{Appender, Author, FileKind, Head, Memo, Reader};
use gavel_text::hex;
use gavel_types::{Index, LogRecord, Stamp};
use std::fs;
use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

/// How the name of a subfolder with undone records begins.
const PREFIX: &str = "undone-";

/// Says whether the venue's log has an archived record.
pub type Stands<'a> = dyn Fn(Stamp) -> Result<bool> + 'a;

/// The end of an archive that a rollback has undone.
#[derive(Debug)]
pub struct Undone {
    /// The last record that stays; `None` if no file does.
    pub last_kept: Option<Stamp>,
    /// The number of the first file that has an undone record, or cannot be read.
    number: u64,
    /// The records of that file that stand.
    standing: Vec<LogRecord>,
}

impl StoredArchive {
    /// The newest file.
    pub fn newest_head(&self) -> Result<Head> {
        self.head(&mut self.reader()?, *self.files.end())
    }

    /// Finds where the undone records begin; `None` if all records stand.
    pub fn undone(&self, stands: &Stands<'_>) -> Result<Option<Undone>> {
        let files = &mut self.reader()?;
        let first = *self.files.start();
        let end = *self.files.end() + 1;
        let number = first_false(first..end, |number| {
            let last = self.readable_from(files, number)?.last;
            Ok(last.index == Index(0) || stands(last)?)
        })?;
        if number == end {
            return Ok(None);
        }
        let before = (number > first).then(|| self.head(files, number - 1)).transpose()?;
        // Without a snapshot, the files that a pruned archive would keep could not be replayed.
        let Some(before) = before.filter(|it| it.header.snapshot_file >= first) else {
            return Ok(Some(Undone { last_kept: None, number: first, standing: Vec::new() }));
        };
        let mut standing = Vec::new();
        if let Some(file) = files.head(number).ok().filter(|it| it.header.kind == FileKind::Records)
        {
            let read = files.records(&file, |record| {
                standing.push(*record);
                ControlFlow::Continue(())
            });
            // A damaged file moves whole. Its records that stand then become a gap.
            if read.is_err() {
                standing.clear();
            }
        }
        let all = 0..standing.len() as u64;
        standing.truncate(first_false(all, |at| stands(standing[at as usize].stamp))? as usize);
        let last = standing.last().map_or(before.header.last, |it| it.stamp);
        Ok(Some(Undone { last_kept: Some(last), number, standing }))
    }

    /// Moves the undone end into a subfolder, and returns that. The caller holds
    /// [`Self::lock_for_pruning`]. `data` is the data directory of the `author`.
    pub fn set_aside(
        &self,
        undone: &Undone,
        (plan, author): (&Plan, Author),
        data: &Path,
    ) -> Result<PathBuf> {
        let files = &mut self.reader()?;
        let number = undone.number;
        let named = self.readable_from(files, number)?;
        let kept = undone.last_kept.map_or(named.after, |it| it.index);
        let hash = self.head(files, named.number)?.hash;
        let name = format!("{PREFIX}{}-{}", kept.next(), hex(&hash[..4]));
        let aside = Folder(self.folder.0.join(name));
        let first = self.first_file_from(|snapshot| snapshot.index <= kept)?.min(number);
        self.copy_from(first, &aside)
            .with_context(|| format!("cannot write {}", aside.0.display()))?;
        if undone.last_kept.is_none() && self.is_pruned() {
            // First, because the mark would hide the files of the next archive.
            fs::remove_file(self.folder.0.join(MARK))?;
            sync(&self.folder.0)?;
        }
        let shortened = !undone.standing.is_empty();
        for later in (number + u64::from(shortened)..=*self.files.end()).rev() {
            self.remove(files, later, &aside)?;
        }
        if shortened {
            let own = OwnFolder::new(&self.folder.0, data, author.disk).replacing(number);
            let reader = Reader { files: own, codec: Zstd::new()? };
            let utc = SystemClock::new().now().utc;
            let written = Appender::open(plan, Author { folder: 0, ..author }, reader)
                .and_then(|mut it| it.push(&undone.standing, utc).and_then(|()| it.flush(utc)));
            written.map_err(Error::msg)?;
        }
        Ok(aside.0)
    }

    /// Makes `aside` an archive of the files from number `first` on.
    fn copy_from(&self, first: u64, aside: &Folder) -> io::Result<()> {
        let make = |folder: &Path| {
            fs::create_dir_all(folder)?;
            self.folder.share(folder);
            io::Result::Ok(())
        };
        make(&aside.0)?;
        if first > 1 {
            replace(&aside.0.join(MARK), format!("{first}\n").as_bytes(), Care::Durable)?;
            self.folder.share(&aside.0.join(MARK));
        }
        for number in first..=*self.files.end() {
            let file = self.folder.path(number);
            let copy = aside.path(number);
            make(&aside.subfolder(number))?;
            // The kernel refuses a link to a file that another member's user has written.
            if file.try_exists()? && !copy.exists() && fs::hard_link(&file, &copy).is_err() {
                let draft = copy.with_extension("draft");
                fs::copy(&file, &draft).and_then(|_| sync(&draft))?;
                self.folder.share(&draft);
                fs::rename(draft, copy)?;
            }
        }
        let subfolders = fs::read_dir(&aside.0)?.map(|entry| sync(&entry?.path()));
        subfolders.chain([sync(&aside.0), sync(&self.folder.0)]).collect()
    }

    fn remove(&self, files: &mut Files, number: u64, aside: &Folder) -> Result<()> {
        // Where locks do not work, another member may have cut and continued the archive meanwhile.
        let copy = Reader { files: aside.clone(), codec: Zstd::new()? }.head(number);
        let found = files.head(number);
        if found.as_ref().is_err_and(|it| it.is_missing) {
            return Ok(());
        }
        let is_kept = aside.path(number).exists() && found.ok() == copy.ok();
        ensure!(is_kept, "file {number} has changed meanwhile");
        let path = self.folder.path(number);
        let removed = fs::remove_file(&path).and_then(|()| sync(&self.folder.subfolder(number)));
        removed.with_context(|| format!("cannot remove {}", path.display()))
    }

    /// The subfolders of `folder` that hold undone records, ordered by name.
    #[must_use]
    pub fn undone_folders(folder: &Path) -> Vec<PathBuf> {
        let entries = fs::read_dir(folder).into_iter().flatten().flatten();
        let named = entries.filter(|it| it.file_name().to_string_lossy().starts_with(PREFIX));
        let mut found = Vec::from_iter(named.map(|it| it.path()));
        found.sort();
        found
    }

    /// The subfolder that has taken the file with this number and hash (in hex digits) from
    /// `folder`.
    pub(super) fn undone_folder_with(folder: &Path, number: u64, hash: &str) -> Option<PathBuf> {
        let mut all = Self::undone_folders(folder).into_iter();
        all.find(|it| has_file(it, number, hash)).filter(|_| !has_file(folder, number, hash))
    }

    /// True if the node of the data directory `data` has noted a file of this archive.
    pub fn is_noted_in(&self, data: &Path) -> bool {
        noted_file(data).is_some_and(|(number, hash)| {
            has_file(&self.folder.0, number, &hash)
                || Self::undone_folder_with(&self.folder.0, number, &hash).is_some()
        })
    }

    /// Removes a node's note of the newest file, if its own history has undone that file. True if
    /// it has.
    pub fn forget_undone_head(folder: &Path, data: &Path, stands: &Stands<'_>) -> Result<bool> {
        let Some((number, hash)) = noted_file(data) else { return Ok(false) };
        let Some(aside) = Self::undone_folder_with(folder, number, &hash) else { return Ok(false) };
        let head = Reader { files: Folder(aside), codec: Zstd::new()? }.head(number)?;
        let is_undone = !stands(head.header.last)?;
        if is_undone {
            fs::remove_file(data.join(ARCHIVE_HEAD))?;
        }
        Ok(is_undone)
    }
}

/// The number and the hash of the newest file that a node has seen.
fn noted_file(data: &Path) -> Option<(u64, String)> {
    let memo = Memo::parse(&fs::read(data.join(ARCHIVE_HEAD)).ok()?)?;
    Some((memo.number, hex(&memo.hash)))
}

fn has_file(folder: &Path, number: u64, hash: &str) -> bool {
    let files = Zstd::new().map(|codec| Reader { files: Folder(folder.into()), codec });
    let head = files.ok().and_then(|mut it| it.head(number).ok());
    head.is_some_and(|it| hex(&it.hash).eq_ignore_ascii_case(hash))
}
