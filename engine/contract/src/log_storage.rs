//! The log's storage port: submit, then poll completions; never a blocking call.
//!
//! A log is a sequence of numbered segments of equal size, each pre-written before use. A write is
//! durable only once its completion is reported, and a store must not report data that is merely
//! buffered.

use alloc::string::String;
use alloc::vec::Vec;

/// Number of a segment; the first is 1, and they are consecutive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SegmentNo(pub u64);

impl From<u64> for SegmentNo {
    fn from(number: u64) -> Self {
        Self(number)
    }
}

impl From<SegmentNo> for u64 {
    fn from(segment: SegmentNo) -> Self {
        segment.0
    }
}

/// Number of one of the store's write buffers, from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BufferId(pub usize);

/// The class of a storage error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreFaultKind {
    /// No space left (ENOSPC, EDQUOT); may be temporary.
    Full,
    Missing,
    /// Not permitted, or read-only.
    Denied,
    /// Any other error, above all EIO; never retried.
    Io,
}

/// A storage error and its description.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreFault {
    pub kind: StoreFaultKind,
    /// The operation, the path and the operating system's message.
    pub facts: String,
}

impl core::fmt::Display for StoreFault {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(&self.facts)
    }
}

impl core::error::Error for StoreFault {}

/// One durable write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogWrite {
    /// The buffer whose first `len_bytes` are written; not to be touched until completion.
    pub buffer: BufferId,
    /// The length: a multiple of 4,096, at most [`LogStore::buffer_bytes`].
    pub len_bytes: usize,
    /// A segment that was prepared.
    pub segment: SegmentNo,
    /// The offset in the segment, a multiple of 4,096.
    pub offset_bytes: u64,
}

/// The completion of a [`LogStore`] operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogDone {
    /// The write is durable; the buffer is free again. Writes may complete in any order.
    Written(LogWrite),
    /// The disk was full although the segment was pre-written: the file system is copy-on-write, or
    /// the segment shares its blocks with a copy. The target range is now undefined. The buffer is
    /// unchanged, and the write may be submitted again.
    NoRoom(LogWrite),
    /// The write failed and its target range is undefined: the process must abort.
    WriteFailed(LogWrite, StoreFault),
    /// The segment exists, is pre-written and will survive a crash.
    Prepared(SegmentNo),
    /// The segment could not be created, and the partial file is removed. May be retried.
    PrepareFailed(SegmentNo, StoreFault),
}

/// Writes a log. One owner, one thread.
pub trait LogStore {
    /// Bytes of each write buffer, a multiple of 4,096.
    fn buffer_bytes(&self) -> usize;

    /// The number of write buffers, which is also the limit on writes in flight.
    fn buffers(&self) -> usize;

    /// Bytes of each segment, a multiple of 4,096.
    fn segment_bytes(&self) -> u64;

    /// True if the device makes one write durable at a time, as one does whose cache must be
    /// flushed. A second write in flight then only waits behind the first.
    fn is_serial(&self) -> bool;

    /// The buffer's bytes, to be filled.
    ///
    /// # Panics
    /// If the buffer is in flight.
    fn buffer(&mut self, id: BufferId) -> &mut [u8];

    /// Starts a durable write of a buffer into a prepared segment.
    ///
    /// # Panics
    /// If the buffer is in flight, the segment is not prepared, or the range is out of bounds.
    fn submit(&mut self, write: LogWrite);

    /// Starts preparing a segment on another thread: creates it, writes every byte, and syncs the
    /// file and its directory. At most one at a time. An existing segment of the right length is
    /// kept as it is. Segments below `free_below` are no longer needed: one may be recycled as the
    /// new segment (its old content stays until overwritten), and surplus ones may be removed.
    fn prepare(&mut self, segment: SegmentNo, free_below: SegmentNo);

    /// The next completion, if there is one. Drives submissions that are queued.
    fn poll(&mut self) -> Option<LogDone>;
}

/// A segment file on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentInfo {
    pub segment: SegmentNo,
    /// The file's actual length, which may differ from the configured segment size.
    pub bytes: u64,
}

/// Reads a log at start, or a copy of one. May block.
pub trait LogReader {
    /// Every segment, in ascending order.
    ///
    /// # Errors
    /// [`StoreFault`] if the directory cannot be listed.
    fn segments(&mut self) -> Result<Vec<SegmentInfo>, StoreFault>;

    /// Reads into `into`. Returns the number of bytes read, which is short only at the end of the
    /// segment.
    ///
    /// # Errors
    /// [`StoreFault`] if the bytes cannot be read.
    fn read(
        &mut self,
        segment: SegmentNo,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault>;
}

impl<R: LogReader + ?Sized> LogReader for &mut R {
    fn segments(&mut self) -> Result<Vec<SegmentInfo>, StoreFault> {
        (**self).segments()
    }

    fn read(
        &mut self,
        segment: SegmentNo,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        (**self).read(segment, offset_bytes, into)
    }
}
