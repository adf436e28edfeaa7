//! Segment files by name: listing, reading, opening for direct writes.
//!
//! Inputs -> outputs: a directory's path in; numbers, bytes and open files out.
//! Invariants: a file named `wal-<16 hex digits>.seg` was complete when it got that name.
//! Limits: none but the filesystem's.
//! Not here: making a segment (segment_preallocation.rs), writing one (uring_writer.rs,
//! thread_writer.rs).

use super::error_diagnosis::{attempt, fault};
use super::identity_file::sync_directory;
use crate::faults::{self, Step};
use gavel_contract::{LogReader, SegmentInfo, SegmentNo, StoreFault};
use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const PREFIX: &str = "wal-";
const SUFFIX: &str = ".seg";

/// Name of a segment's file.
#[must_use]
pub fn file_name(segment: SegmentNo) -> String {
    format!("{PREFIX}{:016x}{SUFFIX}", segment.0)
}

/// Number of the segment that a file name stands for, if it is one.
fn number_of(name: &str) -> Option<SegmentNo> {
    let digits = name.strip_circumfix(PREFIX, SUFFIX)?;
    u64::from_str_radix(digits, 16).ok().map(SegmentNo).filter(|it| file_name(*it) == name)
}

/// Every segment in a directory, ascending.
pub(super) fn list(directory: &Path) -> Result<Vec<SegmentInfo>, StoreFault> {
    let mut found = Vec::new();
    for entry in attempt(Step::List, "listing", directory, || std::fs::read_dir(directory))? {
        let entry = entry.map_err(|e| fault("listing", directory, &e))?;
        let Some(segment) = entry.file_name().to_str().and_then(number_of) else { continue };
        let path = entry.path();
        let meta = match faults::call(Step::Look, &path, || entry.metadata()) {
            // The segment was recycled or removed after the directory was read.
            Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
            other => other.map_err(|e| fault("looking at", &path, &e))?,
        };
        found.push(SegmentInfo { segment, bytes: meta.len() });
    }
    found.sort_unstable_by_key(|info| info.segment);
    Ok(found)
}

/// Opens an existing segment for writing, past the page cache if the filesystem can. The file has a
/// shared lock for as long as anything refers to this opening of it, writes in flight included.
pub(super) fn open_for_writing(path: &Path, direct: bool) -> io::Result<File> {
    let flags = if direct { libc::O_DIRECT } else { 0 };
    let file = faults::call(Step::Open, path, || {
        // Open for reading too: NFS needs read access for a shared lock.
        OpenOptions::new().read(true).write(true).custom_flags(flags).open(path)
    })?;
    if faults::call(Step::Lock, path, || try_lock(&file, libc::LOCK_SH))? {
        return Ok(file);
    }
    Err(io::Error::new(io::ErrorKind::ResourceBusy, "another process still writes to it"))
}

/// Takes the file's lock, shared or exclusive, unless a conflicting lock is held.
pub(super) fn try_lock(file: &File, kind: libc::c_int) -> io::Result<bool> {
    // SAFETY: the descriptor is open for the call; no memory is named.
    if unsafe { libc::flock(file.as_raw_fd(), kind | libc::LOCK_NB) } == 0 {
        return Ok(true);
    }
    let error = io::Error::last_os_error();
    if error.raw_os_error() == Some(libc::EWOULDBLOCK) { Ok(false) } else { Err(error) }
}

/// How long to wait for an earlier process's writes to complete.
const SETTLE_WITHIN: Duration = Duration::from_secs(10);

/// Waits until no write of an earlier process is in flight, then syncs the segments and the
/// directory.
///
/// A killed process closes its descriptors before its io_uring requests end. But a request keeps
/// its file open, and with it the lock that [`open_for_writing`] took. A block that was in flight
/// may have reached only the device's cache. Recovery will find and count it, so it must not be
/// lost afterwards.
///
/// # Errors
/// If a segment cannot be opened or synced, or is still written to after [`SETTLE_WITHIN`].
pub(super) fn settle(directory: &Path) -> Result<(), StoreFault> {
    let began = Instant::now();
    for info in list(directory)? {
        let path = directory.join(file_name(info.segment));
        let file = attempt(Step::Open, "opening", &path, || open_for_lock(&path))?;
        let doing = "waiting for an earlier process's writes to";
        attempt(Step::Lock, doing, &path, || wait_for_lock(&file, began))?;
        attempt(Step::Sync, "syncing", &path, || file.sync_data())?;
    }
    // The last process may have ended between naming a segment and syncing that name.
    sync_directory(directory).map_err(|e| fault("syncing", directory, &e))
}

/// Opens a segment so that its lock can be taken: over NFS an exclusive one asks for a descriptor
/// that may write (flock(2)).
fn open_for_lock(path: &Path) -> io::Result<File> {
    match OpenOptions::new().read(true).write(true).open(path) {
        // A segment that was restored read-only will only be read.
        Err(e) if e.kind() == io::ErrorKind::PermissionDenied => File::open(path),
        other => other,
    }
}

fn wait_for_lock(file: &File, began: Instant) -> io::Result<()> {
    while !try_lock(file, libc::LOCK_EX)? {
        if began.elapsed() > SETTLE_WITHIN {
            return Err(io::Error::new(io::ErrorKind::ResourceBusy, "it is still written to"));
        }
        // A spin would compete with the kernel worker that ends those requests.
        std::thread::park_timeout(Duration::from_millis(1));
    }
    Ok(())
}

/// Reads the segments of a directory: a node's own, or a copy. Takes no lock.
#[derive(Debug)]
pub struct SegmentReader {
    directory: PathBuf,
    open: Option<(SegmentNo, File)>,
}

impl SegmentReader {
    /// A reader of the segments in `directory`.
    #[must_use]
    pub fn new(directory: &Path) -> Self {
        Self { directory: directory.to_owned(), open: None }
    }

    fn file(&mut self, segment: SegmentNo) -> Result<&File, StoreFault> {
        let kept = self.open.take().filter(|(number, _)| *number == segment);
        let file = match kept {
            Some((_, file)) => file,
            None => {
                let path = self.directory.join(file_name(segment));
                let file = attempt(Step::Open, "opening", &path, || File::open(&path))?;
                // Drop stale pages that an earlier process left in the page cache, which direct
                // writes bypass. A length of 0 means all of the file.
                crate::uncached_file_appender::drop_pages(&file, 0, 0);
                file
            }
        };
        Ok(&self.open.insert((segment, file)).1)
    }
}

impl LogReader for SegmentReader {
    fn segments(&mut self) -> Result<Vec<SegmentInfo>, StoreFault> {
        list(&self.directory)
    }

    fn read(
        &mut self,
        segment: SegmentNo,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        let path = self.directory.join(file_name(segment));
        let file = self.file(segment)?;
        let mut done = 0;
        while done < into.len() {
            let at = offset_bytes + done as u64;
            match faults::call(Step::Read, &path, || file.read_at(&mut into[done..], at)) {
                Ok(0) => break,
                Ok(bytes) => done += bytes,
                Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
                Err(e) => {
                    let doing = format!("reading at byte {} of", offset_bytes + done as u64);
                    return Err(fault(&doing, &path, &e));
                }
            }
        }
        Ok(done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_waits_for_writes_in_flight_to_a_segment() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(file_name(SegmentNo(1)));
        std::fs::write(&path, [0; 4_096]).unwrap();
        let writer = open_for_writing(&path, false).unwrap();
        // A request in flight holds the file as a duplicate of the descriptor does.
        let in_flight = writer.try_clone().unwrap();
        drop(writer);
        drop(open_for_writing(&path, false).unwrap());
        let place = directory.path().to_owned();
        let start = std::thread::spawn(move || settle(&place));
        assert!(!start.is_finished());
        drop(in_flight);
        start.join().unwrap().unwrap();
        open_for_writing(&path, false).unwrap();
    }

    #[test]
    fn a_segment_is_opened_read_write_for_locking() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(file_name(SegmentNo(1)));
        std::fs::write(&path, [0; 4_096]).unwrap();
        for file in [open_for_writing(&path, false).unwrap(), open_for_lock(&path).unwrap()] {
            // SAFETY: the descriptor is open for the call; no memory is named.
            let flags = unsafe { libc::fcntl(file.as_raw_fd(), libc::F_GETFL) };
            assert_eq!(flags & libc::O_ACCMODE, libc::O_RDWR);
        }
    }

    #[test]
    fn segment_names_round_trip_and_other_names_are_refused() {
        for number in [1, 0xabc, u64::MAX] {
            assert_eq!(number_of(&file_name(SegmentNo(number))), Some(SegmentNo(number)));
        }
        for other in [
            "wal-1.seg",
            "wal-00000000000000AB.seg",
            "wal-+000000000000001.seg",
            "wal-0000000000000001.seg.tmp",
            "meta",
            "LOCK",
        ] {
            assert_eq!(number_of(other), None, "{other}");
        }
    }
}
