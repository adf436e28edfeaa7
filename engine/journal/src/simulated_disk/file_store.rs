//! Files beside the log, in memory: the simulated [`FileStore`], as hostile as POSIX allows.
//!
//! ```text
//! create, append, rename, remove -> what a process sees      what survives a crash for sure
//!                                       |                            ^
//!                                       +-- sync: content ----------/|
//!                                       +-- sync_directory: names ---/
//! crash(seed): of bytes not synced any length and any set of sectors is kept, the rest zeros or
//! junk; of changes to names not synced each is kept or lost by itself, in no order: a rename may
//! leave both names, or neither
//! ```
//!
//! Inputs -> outputs: those of [`FileStore`]; faults from the test, through [`MemoryDisk`].
//! Invariants: content that was synced, under a name that was synced, survives every crash. After a
//! failed sync its bytes are never made durable: a later sync of the file succeeds, but covers only
//! what was appended since.
//! Limits: everything is in memory; files without a name are dropped when the directory is synced.
//! Not here: time; the log's segments (disk.rs).

#[cfg(test)]
mod tests;

use super::disk::fault;
use super::{MemoryDisk, Random};
use crate::format::SECTOR_BYTES;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;
use gavel_contract::{FileInfo, FileName, FileStore, StoreFault, StoreFaultKind};

/// What a sector that was lost may hold instead of zeros.
const JUNK: u8 = 0xa5;

/// Number of a file, whatever its names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Inode(u64);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Content {
    bytes: Vec<u8>,
    /// The length up to which a sync was attempted, successfully or not.
    synced: usize,
    /// The byte ranges of failed syncs.
    lost: Vec<Range<usize>>,
}

/// All files of a disk.
#[derive(Clone, Debug, Default)]
pub(super) struct Files {
    contents: BTreeMap<Inode, Content>,
    /// The directory as a process sees it.
    names: BTreeMap<FileName, Inode>,
    /// The directory as of its last sync.
    kept: BTreeMap<FileName, Inode>,
    /// Unsynced directory changes, in order. Each may or may not survive a crash.
    changes: Vec<(FileName, Option<Inode>)>,
    next: u64,
    calls: u64,
    failed: u64,
    /// The number of calls that succeed before one fails, and the kind of that fault.
    fault_after: Option<(u64, StoreFaultKind)>,
    /// True if the disk is full.
    is_full: bool,
}

impl Files {
    /// Counts a call, and fails it if a fault is due, or if it needs space and the disk is full.
    fn call(&mut self, what: &str, name: FileName, needs_room: bool) -> Result<(), StoreFault> {
        self.calls += 1;
        let mut failed = |kind| {
            self.failed += 1;
            Err(fault(kind, &format!("{what} {name:?}")))
        };
        if let Some((calls, kind)) = &mut self.fault_after {
            if *calls == 0 {
                let kind = *kind;
                self.fault_after = None;
                return failed(kind);
            }
            *calls -= 1;
        }
        if needs_room && self.is_full {
            return failed(StoreFaultKind::Full);
        }
        Ok(())
    }

    fn set(&mut self, name: FileName, inode: Option<Inode>) {
        match inode {
            Some(inode) => drop(self.names.insert(name, inode)),
            None => drop(self.names.remove(&name)),
        }
        self.changes.push((name, inode));
    }

    fn inode(&self, what: &str, name: FileName) -> Result<Inode, StoreFault> {
        let missing = || fault(StoreFaultKind::Missing, &format!("{what} {name:?}"));
        self.names.get(&name).copied().ok_or_else(missing)
    }

    fn content_mut(&mut self, inode: Inode) -> &mut Content {
        self.contents.get_mut(&inode).expect("a name has a file")
    }

    fn make(&mut self, bytes: Vec<u8>) -> Inode {
        self.next += 1;
        let inode = Inode(self.next);
        self.contents.insert(inode, Content { synced: bytes.len(), bytes, lost: Vec::new() });
        inode
    }

    fn settle(&mut self) {
        self.changes.clear();
        self.kept = self.names.clone();
        let kept = &self.kept;
        self.contents.retain(|inode, _| kept.values().any(|named| named == inode));
    }

    /// Returns the files as a host failure now could leave them.
    pub(super) fn crash(&self, random: &mut Random) -> Self {
        let mut names = self.kept.clone();
        for (name, inode) in &self.changes {
            match (random.one_in(2), inode) {
                (false, _) => {}
                (true, Some(inode)) => drop(names.insert(*name, *inode)),
                (true, None) => drop(names.remove(name)),
            }
        }
        let contents = self.contents.iter().map(|(inode, content)| (*inode, content.crash(random)));
        let contents = contents.collect();
        let mut left = Self { contents, names, next: self.next, ..Self::default() };
        left.settle();
        left
    }

    /// Returns only the data that is certain to survive a crash.
    pub(super) fn least(&self) -> Self {
        let least = |content: &Content| {
            let mut bytes = content.bytes[..content.synced].to_vec();
            content.lost.iter().for_each(|range| bytes[range.clone()].fill(0));
            Content { synced: bytes.len(), bytes, lost: Vec::new() }
        };
        let contents = self.contents.iter().map(|(inode, content)| (*inode, least(content)));
        let contents = contents.collect();
        let names = self.kept.clone();
        let mut left = Self { contents, names, next: self.next, ..Self::default() };
        left.settle();
        left
    }
}

impl Content {
    fn crash(&self, random: &mut Random) -> Self {
        let mut bytes = self.bytes.clone();
        for range in &self.lost {
            lose_sectors(&mut bytes, range.clone(), random);
        }
        let end = bytes.len();
        let fresh = end - self.synced;
        if fresh > 0 {
            match random.below(4) {
                0 => bytes.truncate(self.synced),
                1 => {}
                2 => bytes.truncate(self.synced + random.below(fresh)),
                // The new length survived, but only some of the bytes.
                _ => {
                    lose_sectors(&mut bytes, self.synced..end, random);
                    bytes.truncate(end - random.below(2) * random.below(fresh));
                }
            }
        }
        Self { synced: bytes.len(), bytes, lost: Vec::new() }
    }
}

/// Overwrites random sectors of a range with zeros or junk: about half of them, or only a few.
fn lose_sectors(bytes: &mut [u8], range: Range<usize>, random: &mut Random) {
    let one_in = if random.one_in(2) { 2 } else { 16 };
    let fill = if random.one_in(2) { 0 } else { JUNK };
    let mut at = range.start;
    while at < range.end {
        let end = range.end.min((at / SECTOR_BYTES + 1) * SECTOR_BYTES);
        if random.one_in(one_in) {
            bytes[at..end].fill(fill);
        }
        at = end;
    }
}

/// The [`FileStore`] of a [`MemoryDisk`], for the files beside the log.
#[derive(Debug)]
pub struct MemoryFiles {
    disk: MemoryDisk,
}

impl MemoryDisk {
    /// A store of files over this disk.
    #[must_use]
    pub fn files(&self) -> MemoryFiles {
        MemoryFiles { disk: self.clone() }
    }

    /// The number of file calls so far, failed ones included.
    #[must_use]
    pub fn file_calls(&self) -> u64 {
        self.lock().files.calls
    }

    /// Calls that were made to fail.
    #[must_use]
    pub fn file_calls_failed(&self) -> u64 {
        self.lock().files.failed
    }

    /// Lets `calls` more file calls succeed, and fails the next.
    pub fn fail_file_call_after(&self, calls: u64, kind: StoreFaultKind) {
        self.lock().files.fault_after = Some((calls, kind));
    }

    /// While full, no file is made and nothing is appended.
    pub fn set_files_full(&self, full: bool) {
        self.lock().files.is_full = full;
    }

    /// Every file's name, as a process sees them.
    #[must_use]
    pub fn file_names(&self) -> Vec<FileName> {
        self.lock().files.names.keys().copied().collect()
    }

    /// The bytes of a file, as a process sees them.
    #[must_use]
    pub fn file_bytes(&self, name: FileName) -> Option<Vec<u8>> {
        let disk = self.lock();
        let inode = disk.files.names.get(&name)?;
        Some(disk.files.contents[inode].bytes.clone())
    }

    /// Creates a file with this content, durable at once.
    pub fn put_file(&self, name: FileName, bytes: Vec<u8>) {
        let files = &mut self.lock().files;
        let inode = files.make(bytes);
        files.names.insert(name, inode);
        files.kept.insert(name, inode);
        files.changes.retain(|(changed, _)| *changed != name);
    }

    /// Flips one bit of a file, to simulate bit rot. False if there is no such byte.
    pub fn flip_file_bit(&self, name: FileName, offset_bytes: u64, bit: u8) -> bool {
        let files = &mut self.lock().files;
        let Some(inode) = files.names.get(&name).copied() else { return false };
        let byte = files.content_mut(inode).bytes.get_mut(offset_bytes as usize);
        byte.map(|byte| *byte ^= 1 << (bit % 8)).is_some()
    }
}

impl FileStore for MemoryFiles {
    fn list(&mut self) -> Result<Vec<FileInfo>, StoreFault> {
        let files = &mut self.disk.lock().files;
        files.call("listing", FileName::Reports(0), false)?;
        let info = |(name, inode): (&FileName, &Inode)| FileInfo {
            name: *name,
            bytes: files.contents[inode].bytes.len() as u64,
        };
        Ok(files.names.iter().map(info).collect())
    }

    fn create(&mut self, name: FileName) -> Result<(), StoreFault> {
        let files = &mut self.disk.lock().files;
        files.call("making", name, true)?;
        let inode = files.make(vec![]);
        files.set(name, Some(inode));
        Ok(())
    }

    fn append(&mut self, name: FileName, bytes: &[u8]) -> Result<(), StoreFault> {
        let files = &mut self.disk.lock().files;
        let inode = files.inode("appending to", name)?;
        let outcome = files.call("appending to", name, true);
        // A failed append writes half of its bytes.
        let taken = if outcome.is_ok() { bytes.len() } else { bytes.len() / 2 };
        files.content_mut(inode).bytes.extend_from_slice(&bytes[..taken]);
        outcome
    }

    fn sync(&mut self, name: FileName) -> Result<(), StoreFault> {
        let files = &mut self.disk.lock().files;
        let inode = files.inode("syncing", name)?;
        let outcome = files.call("syncing", name, false);
        let content = files.content_mut(inode);
        let synced = core::mem::replace(&mut content.synced, content.bytes.len());
        if outcome.is_err() && synced < content.bytes.len() {
            content.lost.push(synced..content.bytes.len());
        }
        outcome
    }

    fn rename(&mut self, from: FileName, to: FileName) -> Result<(), StoreFault> {
        let files = &mut self.disk.lock().files;
        let inode = files.inode("renaming", from)?;
        files.call("renaming", from, false)?;
        files.set(to, Some(inode));
        files.set(from, None);
        Ok(())
    }

    fn remove(&mut self, name: FileName) -> Result<(), StoreFault> {
        let files = &mut self.disk.lock().files;
        files.inode("removing", name)?;
        files.call("removing", name, false)?;
        files.set(name, None);
        Ok(())
    }

    /// Makes the directory durable. After a failure the changes stay pending, and the next
    /// successful sync covers them: a file system that cannot write its directories does not
    /// continue.
    fn sync_directory(&mut self) -> Result<(), StoreFault> {
        let files = &mut self.disk.lock().files;
        files.call("syncing the directory of", FileName::Reports(0), false)?;
        files.settle();
        Ok(())
    }

    fn read(
        &mut self,
        name: FileName,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        let files = &mut self.disk.lock().files;
        let inode = files.inode("reading", name)?;
        files.call("reading", name, false)?;
        let bytes = &files.contents[&inode].bytes;
        let from = bytes.len().min(offset_bytes as usize);
        let count = into.len().min(bytes.len() - from);
        into[..count].copy_from_slice(&bytes[from..from + count]);
        Ok(count)
    }
}
