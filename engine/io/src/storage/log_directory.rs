//! Creates, locks and identifies the log's directory.
//!
//! Inputs -> outputs: a path in; a lock held for the life of the value, the identity, a reader and
//! a store out.
//! Invariants: one process at a time; no store before this start's incarnation is durable; an
//! incomplete segment (`*.tmp`) is removed at the next start; what a reader finds is durable, and
//! no write of an earlier process can complete after it was read.
//! Limits: one directory, one filesystem.
//! Not here: what is in the segments.

use super::error_diagnosis::{attempt, fault, refusal};
use super::identity_file::{self, Identity};
use super::log_store::FileLogStore;
use super::{AheadReader, Medium, SegmentReader, StoreOptions, TailingReader, segment_file};
use crate::faults::{self, Step};
use gavel_contract::{SegmentNo, StoreFault, StoreFaultKind};
use rustix::fs::{Access, AtFlags, CWD, accessat};
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// An open, locked log directory. The lock is held until this value and its stores are dropped.
#[derive(Debug)]
pub struct LogDirectory {
    path: PathBuf,
    identity: Identity,
    started: bool,
    lock: File,
}

impl LogDirectory {
    /// Opens the directory, which is made (for its owner alone) if it is missing, and locks it.
    ///
    /// # Errors
    /// [`StoreFault`] if it belongs to another user, cannot be written, is in use by another
    /// process (which is named), or its identity is damaged or missing beside segments.
    pub fn open(path: &Path) -> Result<Self, StoreFault> {
        let make = || DirBuilder::new().recursive(true).mode(0o700).create(path);
        attempt(Step::MakeDirectory, "making the directory", path, make)?;
        check_owner(path)?;
        let lock = take_lock(path)?;
        remove_leftovers(path)?;
        segment_file::settle(path)?;
        let identity = match identity_file::load(path)? {
            Some(identity) => identity,
            None => found(path)?,
        };
        Ok(Self { path: path.to_owned(), identity, started: false, lock })
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The node id, generated at random when the directory was created.
    #[must_use]
    pub fn node_id(&self) -> u64 {
        self.identity.node_id
    }

    /// The newest durable incarnation; 0 before the first start.
    #[must_use]
    pub fn incarnation(&self) -> u64 {
        self.identity.incarnation
    }

    /// Durably increments the incarnation and returns it. Call it once per start, before `store`.
    ///
    /// # Errors
    /// [`StoreFault`] if it cannot be written.
    pub fn next_incarnation(&mut self) -> Result<u64, StoreFault> {
        let next = Identity { incarnation: self.identity.incarnation + 1, ..self.identity };
        identity_file::save(&self.path, next)?;
        self.identity = next;
        self.started = true;
        Ok(next.incarnation)
    }

    /// The durability of the file system and devices under the directory.
    #[must_use]
    pub fn medium(&self) -> Medium {
        Medium::below(&self.path)
    }

    /// A reader of the segments.
    #[must_use]
    pub fn reader(&self) -> SegmentReader {
        SegmentReader::new(&self.path)
    }

    /// A reader for recovery, which reads the whole log. A thread on `cpus` reads ahead.
    ///
    /// # Errors
    /// [`StoreFault`] if there is no memory, or no thread.
    pub fn ahead_reader(&self, cpus: &[usize]) -> Result<AheadReader, StoreFault> {
        AheadReader::new(&self.path, cpus)
    }

    /// A reader for segments that are being written. Like the writer, it bypasses the page cache.
    ///
    /// # Errors
    /// [`StoreFault`] if there is no memory for its buffer.
    pub fn tailing_reader(&self) -> Result<TailingReader, StoreFault> {
        TailingReader::new(&self.path)
    }

    /// Removes a segment of the wrong length in which recovery found no block, so that the journal
    /// creates it again. Call it before the journal runs.
    ///
    /// # Errors
    /// [`StoreFault`] if it cannot be removed, or has a segment's length after all.
    ///
    /// # Panics
    /// If [`LogDirectory::next_incarnation`] was not called.
    pub fn remove_unprepared(
        &self,
        segment: SegmentNo,
        segment_bytes: u64,
    ) -> Result<(), StoreFault> {
        assert!(self.started, "an incarnation is durable before anything else is written");
        let path = self.path.join(segment_file::file_name(segment));
        let found = attempt(Step::Look, "looking at", &path, || std::fs::metadata(&path))?;
        if found.len() == segment_bytes {
            let facts = format!("{} is whole, and is not removed", path.display());
            return Err(refusal(StoreFaultKind::Io, facts));
        }
        attempt(Step::Remove, "removing", &path, || std::fs::remove_file(&path))?;
        identity_file::sync_directory(&self.path).map_err(|e| fault("syncing", &self.path, &e))
    }

    /// The store, which may be moved to the thread that will use it.
    ///
    /// # Errors
    /// [`StoreFault`] if not even the plainest mode can write durably here.
    ///
    /// # Panics
    /// If [`LogDirectory::next_incarnation`] was not called.
    pub fn store(&self, options: &StoreOptions) -> Result<FileLogStore, StoreFault> {
        assert!(self.started, "an incarnation is durable before anything else is written");
        // Wait for earlier writes again: a store that this process just dropped may have left some
        // in flight.
        segment_file::settle(&self.path)?;
        let lock =
            self.lock.try_clone().map_err(|e| fault("keeping the lock of", &self.path, &e))?;
        FileLogStore::open(&self.path, lock, options)
    }
}

fn check_owner(path: &Path) -> Result<(), StoreFault> {
    let owner = attempt(Step::Look, "looking at", path, || std::fs::metadata(path))?.uid();
    let we = rustix::process::geteuid().as_raw();
    if owner == we {
        return Ok(());
    }
    let here = path.display();
    let inside = path.join("gavel");
    let inside = inside.display();
    // A volume's root often belongs to root and should stay so: suggest a subdirectory.
    let writable = accessat(CWD, path, Access::WRITE_OK | Access::EXEC_OK, AtFlags::EACCESS);
    let folder = if writable.is_ok() {
        format!("name a folder inside it, which is made: {inside}")
    } else {
        format!("have a folder made inside it, and name that: `install -d -o {we} {inside}`")
    };
    let facts = format!(
        "the directory {here} belongs to user {owner}, and this process runs as user {we}; run as \
         its owner, or {folder}, or give it over with `chown -R {we} {here}`"
    );
    Err(refusal(StoreFaultKind::Denied, facts))
}

fn take_lock(directory: &Path) -> Result<File, StoreFault> {
    let path = directory.join("LOCK");
    let mut how = OpenOptions::new();
    how.read(true).write(true).create(true).truncate(false).mode(0o600);
    let mut file = attempt(Step::Create, "opening", &path, || how.open(&path))?;
    let locked =
        attempt(Step::Lock, "locking", &path, || segment_file::try_lock(&file, libc::LOCK_EX))?;
    if !locked {
        let mut holder = String::new();
        // Ignore the error: the lock holder's process id only improves the error message.
        let _ = file.read_to_string(&mut holder);
        let facts = format!(
            "the log directory {} is in use by process {}; stop it, or give this node a directory \
             of its own",
            directory.display(),
            if holder.trim().is_empty() { "(unknown)" } else { holder.trim() }
        );
        return Err(refusal(StoreFaultKind::Denied, facts));
    }
    // Overwritten in place at a fixed width, so it needs no new space: PIDs have at most 10 digits.
    let note = format!("{:<10}\n", std::process::id());
    match faults::call(Step::Write, &path, || file.write_all_at(note.as_bytes(), 0)) {
        // The lock works even if the PID cannot be written.
        Err(e) if e.kind() == io::ErrorKind::StorageFull => {}
        other => other.map_err(|e| fault("writing", &path, &e))?,
    }
    Ok(file)
}

fn remove_leftovers(directory: &Path) -> Result<(), StoreFault> {
    for entry in attempt(Step::List, "listing", directory, || std::fs::read_dir(directory))? {
        let path = entry.map_err(|e| fault("listing", directory, &e))?.path();
        let name = path.file_name().and_then(|n| n.to_str()).unwrap_or_default();
        let ours = ["wal-", "meta", "probe"].iter().any(|prefix| name.starts_with(prefix));
        if ours && name.ends_with(".tmp") {
            attempt(Step::Remove, "removing", &path, || std::fs::remove_file(&path))?;
        }
    }
    Ok(())
}

/// Gives a new directory its identity.
fn found(directory: &Path) -> Result<Identity, StoreFault> {
    let segments = segment_file::list(directory)?;
    if !segments.is_empty() {
        let facts = format!(
            "{} holds {} segments but no file `meta`, so it is not known whose log this is; \
             restore it from a backup, or move the directory away to start a new node",
            directory.display(),
            segments.len()
        );
        return Err(refusal(StoreFaultKind::Missing, facts));
    }
    let node_id =
        identity_file::random_id().map_err(|e| fault("generating a node id for", directory, &e))?;
    let identity = Identity { node_id, incarnation: 0 };
    identity_file::save(directory, identity)?;
    sync_levels(directory)?;
    Ok(identity)
}

/// Syncs the directory's ancestors. Any of them may be new, created by this start or by one that
/// crashed earlier, and an entry is durable only once its parent is synced (fsync(2)).
fn sync_levels(directory: &Path) -> Result<(), StoreFault> {
    let look = |path: &Path| faults::call(Step::Look, path, || path.metadata());
    let looking = |e| fault("looking at", directory, &e);
    let whole = directory.canonicalize().map_err(looking)?;
    let device = look(&whole).map_err(looking)?.dev();
    for level in whole.ancestors().skip(1) {
        // Stop at the mount point: the directories above it existed before.
        if look(level).map_err(|e| fault("looking at", level, &e))?.dev() != device {
            break;
        }
        match identity_file::sync_directory(level) {
            // A directory without read permission cannot be synced; that is left to its owner.
            Err(e) if e.kind() == io::ErrorKind::PermissionDenied => {}
            other => other.map_err(|e| fault("syncing", level, &e))?,
        }
    }
    Ok(())
}
