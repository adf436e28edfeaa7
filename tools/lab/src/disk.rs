//! The least that a durable commit can cost: one durable write into a pre-written file.

use anyhow::{Context, Result, ensure};
use rustix::fs::OFlags;
use rustix::io::ReadWriteFlags;
use std::fs::File;
use std::io::{IoSlice, Write};
use std::path::Path;
use std::time::Instant;

/// The size of every write is a multiple of this size.
pub const BLOCK_BYTES: usize = 4_096;
/// Most bytes of one write, as for a block of a node's log.
pub const WRITE_BYTES_MAX: usize = 256 << 10;
/// Bytes of the file, all written before use.
const FILE_BYTES: usize = 8 << 20;

/// A file that is ready for durable writes: O_DIRECT, pre-written, and used as a ring.
#[derive(Debug)]
pub struct Disk {
    file: File,
    buffer: Vec<u8>,
    /// The first position in `buffer` that is aligned for O_DIRECT.
    start: usize,
    offset: usize,
}

impl Disk {
    /// Makes the file in `directory`. The file has no name, so it is removed when the process
    /// exits.
    ///
    /// # Errors
    /// If the filesystem cannot write it, or not with O_DIRECT.
    pub fn new(directory: &Path) -> Result<Self> {
        let shown = directory.display();
        let mut file = tempfile::tempfile_in(directory)
            .with_context(|| format!("creating a file in {shown}"))?;
        file.write_all(&vec![0; FILE_BYTES])?;
        file.sync_all()?;
        rustix::fs::fcntl_setfl(&file, OFlags::DIRECT)
            .with_context(|| format!("the filesystem of {shown} has no O_DIRECT"))?;
        let buffer = vec![0x5A_u8; WRITE_BYTES_MAX + BLOCK_BYTES];
        let start = buffer.as_ptr().align_offset(BLOCK_BYTES);
        Ok(Self { file, buffer, start, offset: 0 })
    }

    /// One durable write of a block; returns its time (ns).
    ///
    /// # Errors
    /// If the write fails.
    pub fn write(&mut self) -> Result<u64> {
        let began = Instant::now();
        self.write_bytes(BLOCK_BYTES)?;
        Ok(began.elapsed().as_nanos() as u64)
    }

    /// Durably writes `bytes` bytes, at most [`WRITE_BYTES_MAX`], rounded up to whole blocks.
    ///
    /// # Errors
    /// If the write fails.
    pub fn write_bytes(&mut self, bytes: usize) -> Result<()> {
        let bytes = bytes.next_multiple_of(BLOCK_BYTES);
        if self.offset + bytes > FILE_BYTES {
            self.offset = 0;
        }
        let slice = IoSlice::new(&self.buffer[self.start..][..bytes]);
        let written =
            rustix::io::pwritev2(&self.file, &[slice], self.offset as u64, ReadWriteFlags::DSYNC)?;
        ensure!(written == bytes, "a write was short: {written} of {bytes} bytes");
        self.offset += bytes;
        Ok(())
    }
}
