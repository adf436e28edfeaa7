//! Log records: a command with its index, term and time.
//!
//! A record grows only at its end. Its *base* is the first 128 bytes, which every release reads,
//! and its *extension* is the rest. A stored record may lack the extension, which then reads as
//! zero (docs/internals/log-format.md).

use crate::{Command, Index, Nanos, Term};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// The index, term and time that the sequencer gave a record.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct Stamp {
    /// Position in the log.
    pub index: Index,
    /// Term in which the record was appended.
    pub term: Term,
    /// UTC; never earlier than the previous record's time.
    pub time: Nanos,
}

/// One record of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub struct LogRecord {
    pub stamp: Stamp,
    pub command: Command,
}

const _: () = assert!(size_of::<LogRecord>() == 136);
const _: () = assert!(LogRecord::BASE_BYTES == 128);

impl LogRecord {
    /// The size of a record without its extension.
    pub const BASE_BYTES: usize = size_of::<Stamp>() + Command::BASE_BYTES;
    /// The size of the extension.
    pub const EXTENSION_BYTES: usize = size_of::<Self>() - Self::BASE_BYTES;

    /// True if the extension is not zero, and so must be stored.
    #[must_use]
    #[inline]
    pub fn is_extended(&self) -> bool {
        self.command.received != Nanos(0)
    }

    /// The size of a stored record, with or without the extension.
    #[must_use]
    #[inline]
    pub const fn stored_bytes(is_extended: bool) -> usize {
        if is_extended { size_of::<Self>() } else { Self::BASE_BYTES }
    }

    /// The record's bytes, without the extension if that is zero.
    #[must_use]
    #[inline]
    pub fn as_stored(&self) -> &[u8] {
        &self.as_bytes()[..Self::stored_bytes(self.is_extended())]
    }

    /// Reads a record with or without its extension. `None` for any other length.
    #[must_use]
    #[inline]
    pub fn from_stored(bytes: &[u8]) -> Option<Self> {
        let (stamp, command) = Stamp::read_from_prefix(bytes).ok()?;
        Some(Self { stamp, command: Command::from_stored(command)? })
    }
}
