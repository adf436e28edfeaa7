//! Reads segments with direct I/O while the journal writes them with direct I/O.
//!
//! Inputs -> outputs: `gavel_contract::LogReader` over a directory; bytes as the device has them.
//! Invariants: what a completed write wrote is read, never an older page. Where the filesystem
//! refuses O_DIRECT, or asks for larger units than the log's, the writer has no way past the page
//! cache either, so reading through it finds what was written.
//! Limits: one segment open; [`CHUNK_BYTES`] a system call; a path is made for each.
//! Not here: how far the log is durable, what is in it (gavel-journal's tail).
//! Source: open(2) O_DIRECT.

use super::direct_io_check;
use super::error_diagnosis::fault;
use super::segment_file::{file_name, list};
use super::write_buffers::{ALIGNMENT_BYTES, Buffers};
use crate::faults::{self, Step};
use gavel_contract::{BufferId, LogReader, SegmentInfo, SegmentNo, StoreFault};
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Most bytes that one system call reads. Kept small, because a write of the log may wait behind a
/// read.
const CHUNK_BYTES: usize = 128 << 10;

const _: () = assert!(CHUNK_BYTES.is_multiple_of(ALIGNMENT_BYTES));

/// Reads the segments of a directory that is written to. Takes no lock.
pub struct TailingReader {
    files: Files,
    /// Aligned memory for the reads that O_DIRECT would refuse.
    piece: Buffers,
}

/// The directory's segments, of which one is open.
struct Files {
    directory: PathBuf,
    direct: bool,
    open: Option<(SegmentNo, File)>,
}

impl TailingReader {
    /// A reader of the segments in `directory`.
    ///
    /// # Errors
    /// [`StoreFault`] if there is no memory for its buffer.
    pub fn new(directory: &Path) -> Result<Self, StoreFault> {
        let piece = Buffers::new(1, CHUNK_BYTES)
            .map_err(|e| fault("allocating a buffer to read", directory, &e))?;
        let files = Files { directory: directory.to_owned(), direct: true, open: None };
        Ok(Self { files, piece })
    }

    /// True unless direct I/O has turned out not to work here.
    #[must_use]
    pub fn direct(&self) -> bool {
        self.files.direct
    }
}

impl Files {
    fn path(&self, segment: SegmentNo) -> PathBuf {
        self.directory.join(file_name(segment))
    }

    fn open(&mut self, segment: SegmentNo) -> Result<(), StoreFault> {
        if self.open.as_ref().is_some_and(|(number, _)| *number == segment) {
            return Ok(());
        }
        self.open = None;
        let path = self.path(segment);
        let open = |flags| {
            faults::call(Step::Open, &path, || {
                OpenOptions::new().read(true).custom_flags(flags).open(&path)
            })
        };
        let file = match if self.direct { open(libc::O_DIRECT) } else { open(0) } {
            Err(e) if self.direct && direct_io_check::is_misaligned(&e) => {
                self.direct = false;
                open(0)
            }
            Ok(file) if self.direct && direct_io_check::obstacle(&file).is_some() => {
                self.direct = false;
                open(0)
            }
            other => other,
        };
        self.open = Some((segment, file.map_err(|e| fault("opening", &path, &e))?));
        Ok(())
    }

    /// Fills aligned memory from an aligned place on; returns how many bytes there were.
    fn fill(&mut self, segment: SegmentNo, at: u64, into: &mut [u8]) -> Result<usize, StoreFault> {
        let path = self.path(segment);
        let mut done = 0;
        // A read also ends early before an unreadable sector, of which only the next one tells.
        while done < into.len() {
            let at = at + done as u64;
            self.open(segment)?;
            let (_, file) = self.open.as_ref().expect("the segment was just opened");
            match faults::call(Step::Read, &path, || file.read_at(&mut into[done..], at)) {
                Ok(0) => break,
                Ok(bytes) => done += bytes,
                Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
                // The device has larger sectors, and statx did not report that.
                Err(e) if self.direct && direct_io_check::is_misaligned(&e) => {
                    self.direct = false;
                    self.open = None;
                }
                Err(e) => {
                    let doing = format!("reading at byte {at} of");
                    return Err(fault(&doing, &path, &e));
                }
            }
        }
        Ok(done)
    }
}

impl LogReader for TailingReader {
    fn segments(&mut self) -> Result<Vec<SegmentInfo>, StoreFault> {
        list(&self.files.directory)
    }

    fn read(
        &mut self,
        segment: SegmentNo,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        let mut done = 0;
        while done < into.len() {
            let from = offset_bytes + done as u64;
            let before = (from % ALIGNMENT_BYTES as u64) as usize;
            let rest = &mut into[done..];
            let len = (before + rest.len()).next_multiple_of(ALIGNMENT_BYTES).min(CHUNK_BYTES);
            let is_aligned = before == 0 && rest.as_ptr().addr().is_multiple_of(ALIGNMENT_BYTES);
            let read;
            if is_aligned && len <= rest.len() {
                read = self.files.fill(segment, from, &mut rest[..len])?;
                done += read;
            } else {
                // Read a larger, aligned range, and copy out the requested part.
                let piece = &mut self.piece.bytes(BufferId(0))[..len];
                read = self.files.fill(segment, from - before as u64, piece)?;
                let bytes = read.saturating_sub(before).min(rest.len());
                rest[..bytes].copy_from_slice(&piece[before..][..bytes]);
                done += bytes;
            }
            if read < len {
                break;
            }
        }
        Ok(done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::SegmentReader;

    /// The process's own memory stands in for the disk: a page beyond a mapped file is unreadable.
    #[test]
    fn an_unreadable_sector_is_a_fault_and_not_the_end_of_the_segment() {
        let directory = tempfile::tempdir().unwrap();
        let segment = directory.path().join(file_name(SegmentNo(1)));
        std::os::unix::fs::symlink("/proc/self/mem", segment).unwrap();
        // SAFETY: the call names no memory.
        let page = unsafe { libc::sysconf(libc::_SC_PAGESIZE) } as usize;
        let file = tempfile::tempfile().unwrap();
        file.set_len(page as u64).unwrap();
        let (fd, anywhere) = (std::os::fd::AsRawFd::as_raw_fd(&file), std::ptr::null_mut());
        // SAFETY: a new mapping, which the process itself never reads.
        let at =
            unsafe { libc::mmap(anywhere, 2 * page, libc::PROT_READ, libc::MAP_SHARED, fd, 0) };
        let mut reader = TailingReader::new(directory.path()).unwrap();
        let mut read = |bytes| reader.read(SegmentNo(1), at.addr() as u64, &mut vec![0; bytes]);
        assert_eq!(read(page), Ok(page));
        assert!(read(2 * page).is_err());
    }

    #[test]
    fn any_range_is_read_as_the_other_reader_reads_it() {
        let directory = tempfile::tempdir().unwrap();
        let bytes: Vec<u8> = (0..3 * CHUNK_BYTES / 2 + 777).map(|i| (i * 7 / 5) as u8).collect();
        std::fs::write(directory.path().join(file_name(SegmentNo(1))), &bytes).unwrap();
        let mut direct = TailingReader::new(directory.path()).unwrap();
        let mut plain = SegmentReader::new(directory.path());
        let mut aligned = Buffers::new(1, 2 * CHUNK_BYTES).unwrap();
        let end = bytes.len() as u64;
        for at in [
            0,
            1,
            511,
            4_096,
            5_000,
            CHUNK_BYTES as u64 - 1,
            end - 4_097,
            end - 1,
            end,
            end + 9_000,
        ] {
            for len in [0, 1, 512, 4_096, 5_000, CHUNK_BYTES, CHUNK_BYTES + 8_193, 2 * CHUNK_BYTES]
            {
                let mut one = vec![1; len];
                let mut other = vec![2; len];
                let read = direct.read(SegmentNo(1), at, &mut one).unwrap();
                assert_eq!(plain.read(SegmentNo(1), at, &mut other), Ok(read), "{at} {len}");
                assert_eq!(one[..read], other[..read], "{at} {len}");
                let aligned = &mut aligned.bytes(BufferId(0))[..len];
                assert_eq!(direct.read(SegmentNo(1), at, aligned), Ok(read), "{at} {len}");
                assert_eq!(aligned[..read], other[..read], "{at} {len}");
            }
        }
        assert_eq!(direct.segments(), plain.segments());
        let missing = direct.read(SegmentNo(2), 0, &mut [0; 8]).unwrap_err();
        assert!(missing.facts.contains("wal-0000000000000002.seg"), "{missing}");
    }
}
