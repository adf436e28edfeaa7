//! The order archive: the committed log as a chain of files that never change.
//!
//! ```text
//! shadow --records--> archiver --> | 1 snapshot | 2 records | 3 records | 4 gap | 5 records | ...
//!   ^      the log on disk --^  |
//!   +--- first segment needed --+--> the memo, in the data directory
//! ```
//!
//! Terms: the *head* is the newest file; the *memo* is the node's own note of the head, and of
//! where its log continues; a *gap* is a range of records that the archive lacks.
//! Inputs -> outputs: committed records and the node's snapshots -> files, an [`ArchiveStatus`].
//! Invariants: a file appears whole, under the next free number, and never replaces another, so
//! several nodes may share a folder. Each file names the hash of the one before. Records follow
//! each other without a repeat, and only a gap file skips any.
//! Limits: [`ArchivePlan`] bounds the delay and the log kept. Memory holds one file's records.
//! Not here: paths and system calls, replay, export, and what a rollback has undone (gavel-node).

mod archiver;
mod format;
mod initial_config;
mod newest_file_note;
mod offline_append;
mod read;
mod record_source;
mod writer;

pub use archiver::Archiver;
pub use format::{FileKind, Gap, HASH_BYTES, Hash, Head, Header};
pub use initial_config::Founding;
pub use newest_file_note::Memo;
pub use offline_append::Appender;
pub use read::{BadFile, Reader};
pub(crate) use record_source::Fed;

use alloc::string::String;
use alloc::vec::Vec;
use gavel_contract::StoreFault;
use gavel_link::{CounterWriter, Flag, FlagWriter};
use gavel_types::NodeId;

/// A file is closed after the block that brings it to this many records, which are 32 MiB before
/// compression.
pub const FILE_RECORDS_MAX: u64 = 1 << 18;

/// When archive files are written, and how much log is kept while they are not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ArchivePlan {
    /// The longest time for which records gather before their file is written.
    pub delay_ns: u64,
    /// The pause after a failure.
    pub retry_ns: u64,
    /// The bytes of log that the node keeps for this archive even if another member's has them.
    pub hold_bytes: u64,
    /// A snapshot is archived after this many records, or this much of the log's time.
    pub snapshot_records: u64,
    pub snapshot_ns: u64,
    /// The number of records at which a file is written at once; at most [`FILE_RECORDS_MAX`].
    pub file_records: u64,
    /// The depth of the ring from the shadow; a power of two.
    pub feed_slots: usize,
}

/// Identifies the node that writes to an archive, and the archive's folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Author {
    /// Identifies the data directory.
    pub disk: u64,
    /// A digest of the cluster's name; 0 for a single node.
    pub cluster: u64,
    /// The node's id in its cluster; 0 for a single node.
    pub node: NodeId,
    /// A digest of the folder's path.
    pub folder: u64,
}

/// The hash that chains the files.
pub trait ChainHash: Default {
    fn put(&mut self, bytes: &[u8]);

    fn finish(self) -> Hash;
}

/// Reads the files of an archive. Calls may block.
pub trait ArchiveFiles {
    type Hash: ChainHash;

    /// The highest number of a file; 0 if there is none.
    ///
    /// # Errors
    /// [`StoreFault`] if the files cannot be listed.
    fn newest(&mut self) -> Result<u64, StoreFault>;

    /// Reads file `number` at an offset. Returns the bytes read: fewer than asked only at its end.
    ///
    /// # Errors
    /// [`StoreFault`]; its kind says whether the file is missing.
    fn read(
        &mut self,
        number: u64,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault>;
}

/// Adds files to an archive, and keeps the memo. Every call may block, and may fail with a
/// [`StoreFault`].
pub trait ArchiveFolder: ArchiveFiles {
    /// Begins a *draft*: a new file that no reader sees yet. An unfinished draft is dropped.
    fn begin(&mut self) -> Result<(), StoreFault>;

    fn append(&mut self, bytes: &[u8]) -> Result<(), StoreFault>;

    /// Makes the draft's content durable, and then gives it this number. False if another file has
    /// the number; that file stays as it is.
    fn publish(&mut self, number: u64) -> Result<bool, StoreFault>;

    /// Makes a file's name durable.
    fn settle(&mut self, number: u64) -> Result<(), StoreFault>;

    /// The memo's bytes, if there is one.
    fn load_memo(&mut self) -> Result<Option<Vec<u8>>, StoreFault>;

    /// Replaces the memo as a whole, durably.
    fn store_memo(&mut self, bytes: &[u8]) -> Result<(), StoreFault>;
}

/// The ports of an archiver.
#[derive(Debug)]
pub struct ArchivePorts<R, F, C, A> {
    /// Reads the log while it is written.
    pub log: R,
    /// Reads the node's snapshots.
    pub files: F,
    pub codec: C,
    pub folder: A,
}

/// Why the archive does not grow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// The folder, the memo or a snapshot cannot be read or written.
    Fault(String),
    /// The folder holds the archive of another venue, or of another history of this one.
    Foreign(String),
    /// The folder lacks what this node has written to it.
    Cut(String),
    /// The log cannot supply the next record. If that lasts, a gap is recorded.
    Lost(String),
}

impl core::fmt::Display for Trouble {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let (Self::Fault(why) | Self::Foreign(why) | Self::Cut(why) | Self::Lost(why)) = self;
        f.write_str(why)
    }
}

impl From<StoreFault> for Trouble {
    fn from(fault: StoreFault) -> Self {
        Self::Fault(fault.facts)
    }
}

impl From<BadFile> for Trouble {
    fn from(bad: BadFile) -> Self {
        Self::Fault(alloc::format!("{bad}"))
    }
}

/// What an archiver reports whenever it changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ArchiveStatus {
    /// The newest file that is known to continue this node's log.
    pub head: Option<Head>,
    pub trouble: Option<Trouble>,
    /// After a request to drain: every committed record is in the archive.
    pub is_drained: bool,
}

/// The links with which the process watches an archiver.
#[derive(Debug)]
pub struct ArchiveHandles {
    pub status: gavel_link::Reader<ArchiveStatus>,
    /// Set it once the log has stopped growing: the remaining records are written at once.
    pub drain: FlagWriter,
    /// The number of a head whose last record the node's state shows to precede a rollback. The
    /// archiver may then record a gap after it, although its log is of a newer history.
    pub vouched: CounterWriter,
    pub hold: HoldHandles,
}

/// The links with which the process decides what happens at [`ArchivePlan::hold_bytes`].
#[derive(Debug)]
pub struct HoldHandles {
    /// When the node started, its log had nothing for the archive up to this index.
    pub held_after: gavel_link::Counter,
    /// Other members have archived the records that this archive lacks, up to this index.
    pub elsewhere: CounterWriter,
    /// Set while more than `hold_bytes` of log wait only for some archive to have them.
    pub is_exceeded: Flag,
}
