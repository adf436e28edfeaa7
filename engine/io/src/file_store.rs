//! Files beside the log: snapshots, stored reports and trades, in the log's directory.
//!
//! ```text
//! snap-<index>.gvs         a complete snapshot
//! snap-<index>.gvs.tmp     a snapshot that this node is still writing
//! snap-<index>.gvs.part    a snapshot that is still being received from another node
//! rep-<number>.gvr         stored reports
//! trd-<number>.gvt         stored trades
//! rep-, trd-<number>.gvf   the same, fetched or set aside; older builds ignore them
//! (indexes and numbers have 16 hex digits)
//! ```
//!
//! Inputs -> outputs: the calls of the file port -> system calls.
//! Invariants: files are owner-only and close on exec. Appended data is written back in pieces.
//! Limits: [`READERS_MAX`] files open for reading; a file stays open for writing until it is
//! synced; `bytes_per_s`, if the operator set it.
//! Not here: the log's segments; locking the data directory (the log's lock covers it).
//! Source: open(2), rename(2).

use crate::faults::{self, Step};
use crate::storage::error_diagnosis::{attempt, fault, refusal};
use crate::thread_progress::count_step;
use crate::uncached_file_appender::{WriteBack, drop_pages};
use gavel_contract::{FileInfo, FileName, FileStore, StoreFault, StoreFaultKind};
use gavel_types::Index;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Most files that are kept open for reading.
pub const READERS_MAX: usize = 8;

/// The files of a directory.
#[derive(Debug)]
pub struct DataFiles {
    directory: PathBuf,
    bytes_per_s: u64,
    /// False if no log shares the disk, so that appends need not wait for write-back.
    spares_log: bool,
    /// The earliest time of the next write under the rate limit.
    not_before: Option<Instant>,
    writing: Vec<(FileName, WriteBack)>,
    reading: Vec<(FileName, File)>,
}

impl DataFiles {
    /// Uses an existing directory; nothing is opened yet. `bytes_per_s` limits the write rate; 0
    /// means no limit.
    #[must_use]
    pub fn new(directory: &Path, bytes_per_s: u64) -> Self {
        Self {
            directory: directory.to_owned(),
            bytes_per_s,
            spares_log: true,
            not_before: None,
            writing: Vec::new(),
            reading: Vec::new(),
        }
    }

    /// For a directory in which no node runs: appends go at the speed of the page cache.
    #[must_use]
    pub fn offline(directory: &Path) -> Self {
        Self { spares_log: false, ..Self::new(directory, 0) }
    }

    fn appender(&self, file: File, bytes: u64) -> WriteBack {
        let appender = WriteBack::new(file, bytes);
        if self.spares_log { appender } else { appender.without_waits() }
    }

    fn path(&self, name: FileName) -> PathBuf {
        self.directory.join(text(name))
    }

    fn forget(&mut self, name: FileName) {
        self.writing.retain(|(writing, _)| *writing != name);
        self.reading.retain(|(reading, _)| *reading != name);
    }

    /// Sleeps as long as the write rate limit requires.
    fn pace(&mut self, bytes: usize) {
        if self.bytes_per_s == 0 {
            return;
        }
        let now = Instant::now();
        let from = self.not_before.map_or(now, |at| at.max(now));
        // An early wake-up only makes the bound a little less strict.
        std::thread::park_timeout(from - now);
        let nanos = bytes as u128 * 1_000_000_000 / u128::from(self.bytes_per_s);
        self.not_before = Some(from + Duration::from_nanos(nanos as u64));
    }

    fn writer(&mut self, name: FileName) -> Result<&mut WriteBack, StoreFault> {
        if let Some(at) = self.writing.iter().position(|(writing, _)| *writing == name) {
            return Ok(&mut self.writing[at].1);
        }
        let path = self.path(name);
        let open = || OpenOptions::new().append(true).open(&path);
        let file = attempt(Step::Open, "opening", &path, open)?;
        let bytes = attempt(Step::Look, "looking at", &path, || file.metadata())?.len();
        self.writing.push((name, self.appender(file, bytes)));
        Ok(&mut self.writing.last_mut().expect("one was put there").1)
    }

    fn reader(&mut self, name: FileName) -> Result<&File, StoreFault> {
        if let Some(at) = self.reading.iter().position(|(reading, _)| *reading == name) {
            return Ok(&self.reading[at].1);
        }
        let path = self.path(name);
        let file = attempt(Step::Open, "opening", &path, || File::open(&path))?;
        if self.reading.len() == READERS_MAX {
            self.reading.remove(0);
        }
        self.reading.push((name, file));
        Ok(&self.reading[self.reading.len() - 1].1)
    }
}

impl FileStore for DataFiles {
    fn list(&mut self) -> Result<Vec<FileInfo>, StoreFault> {
        let directory = &self.directory;
        let mut found = Vec::new();
        for entry in attempt(Step::List, "listing", directory, || std::fs::read_dir(directory))? {
            let entry = entry.map_err(|e| fault("listing", directory, &e))?;
            let Some(name) = entry.file_name().to_str().and_then(parse) else { continue };
            let bytes =
                attempt(Step::Look, "looking at", &entry.path(), || entry.metadata())?.len();
            found.push(FileInfo { name, bytes });
        }
        found.sort_unstable_by_key(|info| info.name);
        // An open descriptor would hide from scrubbing that a file of a store is deleted.
        self.reading.retain(|(name, _)| {
            !matches!(name, FileName::Reports(_) | FileName::Trades(_))
                || found.iter().any(|info| info.name == *name)
        });
        Ok(found)
    }

    fn create(&mut self, name: FileName) -> Result<(), StoreFault> {
        self.forget(name);
        let path = self.path(name);
        // Remove an existing file instead of truncating it: it may still be open elsewhere.
        let old = faults::call(Step::Remove, &path, || std::fs::remove_file(&path));
        if let Err(e) = old
            && e.kind() != io::ErrorKind::NotFound
        {
            return Err(fault("replacing", &path, &e));
        }
        let make = || OpenOptions::new().append(true).create_new(true).mode(0o600).open(&path);
        let file = attempt(Step::Create, "making", &path, make)?;
        self.writing.push((name, self.appender(file, 0)));
        Ok(())
    }

    fn append(&mut self, name: FileName, bytes: &[u8]) -> Result<(), StoreFault> {
        self.pace(bytes.len());
        count_step();
        let path = self.path(name);
        let writing = self.writer(name)?;
        attempt(Step::Write, "writing", &path, || writing.append(bytes))
    }

    fn sync(&mut self, name: FileName) -> Result<(), StoreFault> {
        let path = self.path(name);
        let writing = self.writer(name)?;
        count_step();
        let synced = faults::call(Step::Sync, &path, || writing.sync());
        self.writing.retain(|(writing, _)| *writing != name);
        synced.map_err(|e| fault("syncing", &path, &e))
    }

    fn rename(&mut self, from: FileName, to: FileName) -> Result<(), StoreFault> {
        self.forget(from);
        self.forget(to);
        let path = self.path(from);
        let to = self.path(to);
        attempt(Step::Rename, "renaming", &path, || std::fs::rename(&path, to))
    }

    fn remove(&mut self, name: FileName) -> Result<(), StoreFault> {
        self.forget(name);
        let path = self.path(name);
        count_step();
        attempt(Step::Remove, "removing", &path, || std::fs::remove_file(&path))
    }

    fn sync_directory(&mut self) -> Result<(), StoreFault> {
        let sync = || File::open(&self.directory).and_then(|directory| directory.sync_all());
        attempt(Step::SyncDirectory, "syncing the directory", &self.directory, sync)
    }

    fn read(
        &mut self,
        name: FileName,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        let path = self.path(name);
        let file = self.reader(name)?;
        count_step();
        attempt(Step::Read, "reading", &path, || read_at(file, offset_bytes, into))
    }

    fn uncache(&mut self, name: FileName) {
        if let Some(at) = self.reading.iter().position(|(reading, _)| *reading == name) {
            // A length of 0 means all of the file.
            drop_pages(&self.reading.remove(at).1, 0, 0);
        }
    }
}

/// Fills `into`, up to the file's end. Returns the number of bytes read.
pub fn read_at(file: &File, offset_bytes: u64, into: &mut [u8]) -> io::Result<usize> {
    let mut filled = 0;
    while filled < into.len() {
        match file.read_at(&mut into[filled..], offset_bytes + filled as u64) {
            Ok(0) => break,
            Ok(bytes) => filled += bytes,
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => return Err(e),
        }
    }
    Ok(filled)
}

/// A file's name in its directory.
#[must_use]
pub fn text(name: FileName) -> String {
    match name {
        FileName::Snapshot(Index(index)) => format!("snap-{index:016x}.gvs"),
        FileName::SnapshotHalf(Index(index)) => format!("snap-{index:016x}.gvs.tmp"),
        FileName::SnapshotPart(Index(index)) => format!("snap-{index:016x}.gvs.part"),
        FileName::Reports(number @ FileName::FETCHED..) => format!("rep-{number:016x}.gvf"),
        FileName::Trades(number @ FileName::FETCHED..) => format!("trd-{number:016x}.gvf"),
        FileName::Reports(number) => format!("rep-{number:016x}.gvr"),
        FileName::Trades(number) => format!("trd-{number:016x}.gvt"),
    }
}

/// Parses a file name. `None` if it is not that of a snapshot, a report file or a trade file.
#[must_use]
pub fn parse(written: &str) -> Option<FileName> {
    use FileName::{Reports, Snapshot, SnapshotHalf, SnapshotPart, Trades};
    let number = u64::from_str_radix(written.split(['-', '.']).nth(1)?, 16).ok()?;
    let snapshots = [Snapshot, SnapshotHalf, SnapshotPart].map(|name| name(Index(number)));
    let mut names = snapshots.into_iter().chain([Reports(number), Trades(number)]);
    names.find(|name| text(*name) == written)
}

/// Splits a snapshot's path into its directory and the index of its last record.
///
/// # Errors
/// [`StoreFault`] if the name is not that of a snapshot.
pub fn snapshot_at(path: &Path) -> Result<(PathBuf, Index), StoreFault> {
    let name = path.file_name().and_then(|name| name.to_str()).and_then(parse);
    let Some(FileName::Snapshot(index)) = name else {
        let facts = format!(
            "{} is not named as a snapshot is (snap-<16 hex digits>.gvs); give a data directory, \
             or a snapshot under its own name",
            path.display()
        );
        return Err(refusal(StoreFaultKind::Missing, facts));
    };
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    Ok((parent.unwrap_or(Path::new(".")).to_owned(), index))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_names_round_trip_and_foreign_names_are_refused() {
        let names = [
            (FileName::Snapshot(Index(0xAB)), "snap-00000000000000ab.gvs"),
            (FileName::SnapshotHalf(Index(1)), "snap-0000000000000001.gvs.tmp"),
            (FileName::SnapshotPart(Index(2)), "snap-0000000000000002.gvs.part"),
            (FileName::Reports(u64::MAX), "rep-ffffffffffffffff.gvf"),
            (FileName::Reports(2), "rep-0000000000000002.gvr"),
            (FileName::Trades(3), "trd-0000000000000003.gvt"),
        ];
        for (name, written) in names {
            assert_eq!(text(name), written);
            assert_eq!(parse(written), Some(name));
        }
        let foreign = [
            "snap-ab.gvs",
            "snap-00000000000000AB.gvs",
            "snap-+0000000000000ab.gvs",
            "rep-0000000000000001.gvr.tmp",
            "rep-0000000000000001.gvs",
            "wal-0000000000000001",
            "meta",
            "",
        ];
        for name in foreign {
            assert_eq!(parse(name), None, "{name}");
        }
    }

    #[test]
    fn a_path_without_a_snapshot_name_is_refused() {
        let (directory, index) = snapshot_at(Path::new("/data/snap-000000000000000a.gvs")).unwrap();
        assert_eq!((directory.as_path(), index), (Path::new("/data"), Index(10)));
        let why = snapshot_at(Path::new("meta")).unwrap_err();
        assert!(why.facts.contains("not named as a snapshot"), "{why}");
    }
}
