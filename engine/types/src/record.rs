//! Log records: a command with its index, term and time.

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

/// One record of the log: two cache lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub struct LogRecord {
    pub stamp: Stamp,
    pub command: Command,
}

const _: () = assert!(size_of::<LogRecord>() == 128);
