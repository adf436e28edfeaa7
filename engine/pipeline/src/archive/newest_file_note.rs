//! The node's own note of its archive's newest file. The note is kept outside the archive's folder,
//! so it reveals when files at the end are lost.

use super::Hash;
use alloc::vec::Vec;
use gavel_journal::{LogPoint, LogPointBytes};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// The newest file that a node has written or checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Memo {
    pub number: u64,
    pub hash: Hash,
    /// A digest of the folder's path.
    pub(super) folder: u64,
    /// Where to resume reading the node's log: at or before the last record of file `number`.
    pub(super) point: LogPoint,
}

#[derive(FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Stored {
    number: u64,
    hash: Hash,
    folder: u64,
    point: LogPointBytes,
}

impl Memo {
    pub(super) fn bytes(&self) -> Vec<u8> {
        let Self { number, hash, folder, point } = *self;
        let stored = Stored { number, hash, folder, point: (&point).into() };
        [stored.as_bytes(), crc32c::crc32c(stored.as_bytes()).as_bytes()].concat()
    }

    /// Decodes a memo; `None` if the bytes are damaged.
    #[must_use]
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let (stored, crc) = Stored::read_from_prefix(bytes).ok()?;
        let is_intact = crc == crc32c::crc32c(stored.as_bytes()).as_bytes();
        let point = LogPoint::try_from(&stored.point).ok().filter(|_| is_intact)?;
        Some(Self { number: stored.number, hash: stored.hash, folder: stored.folder, point })
    }
}
