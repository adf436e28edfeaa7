//! Appends to a file without disturbing the log. The data is written back in pieces and dropped
//! from the page cache: one large flush would delay the log's writes, and it is rarely read soon.
//!
//! Source: sync_file_range(2), posix_fadvise(2), fdatasync(2).

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsRawFd;

/// Write-back starts after this many appended bytes. Kept small, because the log's next flush waits
/// for them.
const PIECE_BYTES: u64 = 128 << 10;

/// A file that is being written.
#[derive(Debug)]
pub struct WriteBack {
    file: File,
    bytes: u64,
    /// Write-back has been started up to this offset.
    started_bytes: u64,
    /// Write-back is complete, and the page cache dropped, up to this offset.
    settled_bytes: u64,
    /// False if an append only starts write-back, and [`WriteBack::sync`] alone waits for it.
    waits: bool,
}

impl WriteBack {
    /// Wraps a file that is `bytes` long and positioned at its end.
    #[must_use]
    pub fn new(file: File, bytes: u64) -> Self {
        Self { file, bytes, started_bytes: bytes, settled_bytes: bytes, waits: true }
    }

    /// Lets appends run ahead of the disk. That is faster, but would delay a log on the same disk.
    #[must_use]
    pub fn without_waits(self) -> Self {
        Self { waits: false, ..self }
    }

    /// Appends bytes. After an error, the file's length is unknown.
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        for piece in bytes.chunks(PIECE_BYTES as usize) {
            self.file.write_all(piece)?;
            self.bytes += piece.len() as u64;
            if self.bytes - self.started_bytes >= PIECE_BYTES {
                self.push_out()?;
            }
        }
        Ok(())
    }

    /// Makes the content durable.
    pub fn sync(&mut self) -> io::Result<()> {
        let synced = self.file.sync_data();
        drop_pages(&self.file, 0, self.bytes);
        synced
    }

    /// Starts write-back of the newly appended bytes, and waits for the previous write-back.
    fn push_out(&mut self) -> io::Result<()> {
        const START: u32 = libc::SYNC_FILE_RANGE_WRITE;
        const FINISH: u32 = libc::SYNC_FILE_RANGE_WAIT_BEFORE
            | libc::SYNC_FILE_RANGE_WRITE
            | libc::SYNC_FILE_RANGE_WAIT_AFTER;
        let settled = self.settled_bytes;
        let started = self.started_bytes;
        self.range(started, self.bytes, START)?;
        if self.waits && started > settled {
            self.range(settled, started, FINISH)?;
            drop_pages(&self.file, settled, started);
        }
        self.settled_bytes = started;
        self.started_bytes = self.bytes;
        Ok(())
    }

    fn range(&self, from: u64, to: u64, how: u32) -> io::Result<()> {
        let (from, bytes) = (from as libc::off64_t, (to - from) as libc::off64_t);
        // SAFETY: the descriptor is open for the call; no memory is named.
        let failed = unsafe { libc::sync_file_range(self.file.as_raw_fd(), from, bytes, how) };
        match failed {
            0 => Ok(()),
            _ => match io::Error::last_os_error() {
                // Not every file system supports sync_file_range; the final sync then writes
                // everything.
                e if matches!(e.raw_os_error(), Some(libc::ESPIPE | libc::ENOSYS)) => Ok(()),
                e => Err(e),
            },
        }
    }
}

/// Asks the kernel to drop a range from the page cache. A refusal costs only memory.
pub(crate) fn drop_pages(file: &File, from: u64, to: u64) {
    let (from, bytes) = (from as libc::off_t, (to - from) as libc::off_t);
    let fd = file.as_raw_fd();
    // SAFETY: the descriptor is open for the call; no memory is named.
    let _ = unsafe { libc::posix_fadvise(fd, from, bytes, libc::POSIX_FADV_DONTNEED) };
}
