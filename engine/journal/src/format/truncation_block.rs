//! The truncation block, which moves the logical end of the log.
//!
//! ```text
//! blocks ... 90 | 91..100 | truncation to 80 | 81..85 | ...      the log: ... 80, 81..85
//! blocks ... 90 | truncation to 500, behind a snapshot | 501 ... the log: the snapshot, 501 ...
//! ```
//!
//! A member truncates its log to drop records that its leader contradicts, to continue after a
//! received snapshot, or to drop a damaged block. The block has no records; its header names the
//! new last record and raises the generation (SAFETY 1, 3).
//!
//! Inputs -> outputs: [`TruncationFields`] <-> the bytes that a truncation's block holds.
//! Not here: when a log is truncated; what is durable then (journal.rs).

use gavel_types::{Index, LogId, Term};
use zerocopy::little_endian::U64;
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The payload of a truncation block.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TruncationFields {
    /// Upper bound of the records that this node may have acknowledged before damage; the origin if
    /// there was none. Until the log reaches it again, the log is *unsure*.
    pub floor: LogId,
    /// True if a snapshot holds the records up to the new last one, so the log need not have them.
    pub behind_snapshot: bool,
}

/// The on-disk form of [`TruncationFields`].
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(crate) struct TruncationBytes {
    floor_term: U64,
    floor_index: U64,
    behind_snapshot: u8,
    reserved: [u8; 7],
}

/// Bytes of a [`TruncationBytes`].
pub(crate) const TRUNCATION_BYTES: usize = 24;

const _: () = assert!(size_of::<TruncationBytes>() == TRUNCATION_BYTES);

impl From<TruncationFields> for TruncationBytes {
    fn from(fields: TruncationFields) -> Self {
        Self {
            floor_term: fields.floor.term.0.into(),
            floor_index: fields.floor.index.0.into(),
            behind_snapshot: u8::from(fields.behind_snapshot),
            reserved: [0; 7],
        }
    }
}

impl TruncationBytes {
    /// Decodes the fields. None if they are invalid.
    pub(crate) fn fields(&self) -> Option<TruncationFields> {
        let floor =
            LogId { term: Term(self.floor_term.get()), index: Index(self.floor_index.get()) };
        let is_sound = self.behind_snapshot <= 1 && self.reserved == [0; 7];
        is_sound.then_some(TruncationFields { floor, behind_snapshot: self.behind_snapshot == 1 })
    }
}
