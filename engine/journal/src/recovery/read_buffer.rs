//! A window over a log's bytes, so that they are read in large pieces.
//!
//! Inputs -> outputs: a place and a length -> the bytes there.
//! Invariants: made for reading forward: bytes before the requested position may be discarded.
//! Limits: [`READ_BYTES`] at a time or less, or one block if that is more.
//! Not here: what the bytes mean.

use crate::format::{BLOCK_BYTES_MAX, UNIT_BYTES};
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{LogReader, SegmentNo, StoreFault};

/// The read size: a device gives its full rate at this size.
pub const READ_BYTES: usize = 1 << 20;

const _: () = assert!(READ_BYTES <= BLOCK_BYTES_MAX);

pub(crate) struct Window<R> {
    reader: R,
    bytes: Vec<u8>,
    /// The first index of `bytes` whose address is aligned, so that direct I/O needs no copy.
    start: usize,
    /// Bytes that are read at a time, at least.
    read_bytes: usize,
    segment: SegmentNo,
    from: u64,
    filled: usize,
}

impl<R: LogReader> Window<R> {
    /// A window for blocks of up to `block_bytes_max`.
    pub(crate) fn new(reader: R, block_bytes_max: usize) -> Self {
        let bytes = vec![0; block_bytes_max + UNIT_BYTES];
        Self {
            reader,
            start: bytes.as_ptr().addr().wrapping_neg() % UNIT_BYTES,
            bytes,
            read_bytes: READ_BYTES.min(block_bytes_max),
            segment: SegmentNo(0),
            from: 0,
            filled: 0,
        }
    }

    pub(crate) fn reader(&mut self) -> &mut R {
        &mut self.reader
    }

    /// The number of buffered bytes from this position on; 0 if it is not in the buffer.
    pub(crate) fn ahead_bytes(&self, segment: SegmentNo, offset_bytes: u64) -> u64 {
        let end = self.from + self.filled as u64;
        let inside = segment == self.segment && (self.from..end).contains(&offset_bytes);
        if inside { end - offset_bytes } else { 0 }
    }

    /// Discards the buffer.
    pub(crate) fn forget(&mut self) {
        self.filled = 0;
    }

    /// Reads `read_bytes` at a time from now on.
    pub(crate) fn read_in_pieces_of(&mut self, read_bytes: usize) {
        assert!(read_bytes <= self.bytes.len() - UNIT_BYTES, "a window holds no more");
        self.read_bytes = read_bytes;
    }

    /// The bytes at a place; fewer than asked for only if the segment ends before.
    pub(crate) fn view(
        &mut self,
        segment: SegmentNo,
        offset_bytes: u64,
        len: usize,
    ) -> Result<&[u8], StoreFault> {
        assert!(len <= BLOCK_BYTES_MAX, "no more than a block is looked at");
        let inside = segment == self.segment
            && offset_bytes >= self.from
            && offset_bytes + len as u64 <= self.from + self.filled as u64;
        if !inside {
            let into = &mut self.bytes[self.start..][..len.max(self.read_bytes)];
            self.filled = 0;
            self.filled = self.reader.read(segment, offset_bytes, into)?;
            self.segment = segment;
            self.from = offset_bytes;
        }
        let at = (offset_bytes - self.from) as usize;
        let end = self.filled.min(at + len);
        Ok(&self.bytes[self.start..][at.min(end)..end])
    }
}
