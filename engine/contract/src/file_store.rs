//! The ports for files beside the log (snapshots, stored reports and trades) and for compression.
//!
//! Only housekeeping agents use this port, so calls may block. Every call is one step that can fail
//! or be the last before a crash.

use crate::{BadState, StoreFault};
use alloc::vec::Vec;
use gavel_types::Index;

/// Name of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FileName {
    /// A snapshot of the state after the record at this index.
    Snapshot(Index),
    /// A snapshot that is still being written.
    SnapshotHalf(Index),
    /// A snapshot being received from another node; not used while it has this name.
    SnapshotPart(Index),
    /// Stored reports; files are numbered from 1.
    Reports(u64),
    /// Stored trades; files are numbered from 1.
    Trades(u64),
}

impl FileName {
    /// Files of reports and trades that came from other members are numbered from here.
    pub const FETCHED: u64 = 0xF << 60;
    /// Files of reports that a member had before it installed a snapshot are numbered from here.
    pub const FORMER: u64 = 0xF8 << 56;
}

/// A directory entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileInfo {
    pub name: FileName,
    pub bytes: u64,
}

/// Files beside the log. Appended data survives a crash once [`FileStore::sync`] has returned, and
/// a file name once [`FileStore::sync_directory`] has. Until then either may be lost.
pub trait FileStore {
    /// Lists all files, sorted by name.
    ///
    /// # Errors
    /// [`StoreFault`] if they cannot be listed.
    fn list(&mut self) -> Result<Vec<FileInfo>, StoreFault>;

    /// Creates an empty file, replacing any file of that name.
    ///
    /// # Errors
    /// [`StoreFault`]; its kind says whether the disk was full.
    fn create(&mut self, name: FileName) -> Result<(), StoreFault>;

    /// Writes at the end of a file. After a fault the file's end is unknown.
    ///
    /// # Errors
    /// [`StoreFault`]; its kind says whether the disk was full.
    fn append(&mut self, name: FileName, bytes: &[u8]) -> Result<(), StoreFault>;

    /// Makes a file's content durable. Never retried after a fault: the file is abandoned.
    ///
    /// # Errors
    /// [`StoreFault`].
    fn sync(&mut self, name: FileName) -> Result<(), StoreFault>;

    /// Renames a file, replacing any file named `to`.
    ///
    /// # Errors
    /// [`StoreFault`].
    fn rename(&mut self, from: FileName, to: FileName) -> Result<(), StoreFault>;

    /// Removes a file.
    ///
    /// # Errors
    /// [`StoreFault`].
    fn remove(&mut self, name: FileName) -> Result<(), StoreFault>;

    /// Makes all earlier creations, renames and removals durable.
    ///
    /// # Errors
    /// [`StoreFault`].
    fn sync_directory(&mut self) -> Result<(), StoreFault>;

    /// Reads into `into`. Returns the number of bytes read, which is short only at the end of the
    /// file.
    ///
    /// # Errors
    /// [`StoreFault`].
    fn read(
        &mut self,
        name: FileName,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault>;

    /// Drops cached data and handles of a file, so that the next read opens the file that now has
    /// this name and reads from the device.
    fn uncache(&mut self, _name: FileName) {}
}

/// Compresses and decompresses bytes.
pub trait Codec {
    /// The codec's id in file headers: 0 for none, 1 for zstd.
    fn id(&self) -> u8;

    /// Compresses `raw` into `into`, replacing its content.
    fn pack(&mut self, raw: &[u8], into: &mut Vec<u8>);

    /// Decompresses exactly `raw_bytes` bytes into `into`, replacing its content. Never produces
    /// more, whatever `packed` claims.
    ///
    /// # Errors
    /// [`BadState`] if `packed` does not decompress to exactly `raw_bytes` bytes.
    fn unpack(
        &mut self,
        packed: &[u8],
        raw_bytes: usize,
        into: &mut Vec<u8>,
    ) -> Result<(), BadState>;
}
