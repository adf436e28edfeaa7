//! Positions in a log: an index with its term or with its generation, and the runs of terms.

use crate::{Index, Stamp, Term};

/// An index, and the term of the record there. Compares as votes do: the term first (Raft 5.4.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogId {
    /// The record's term.
    pub term: Term,
    /// The record's index.
    pub index: Index,
}

impl LogId {
    /// The position before the first record.
    pub const ORIGIN: Self = Self { term: Term(0), index: Index(0) };
}

impl From<Stamp> for LogId {
    fn from(stamp: Stamp) -> Self {
        Self { term: stamp.term, index: stamp.index }
    }
}

/// An index in one generation of a log (SAFETY 1). The generation compares first, so a write that
/// completes for an older generation can never look newer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogPosition {
    /// Raised by every truncation.
    pub generation: u32,
    /// At most [`LogPosition::INDEX_MAX`], which is 14 years at ten million records a second.
    pub index: Index,
}

impl LogPosition {
    /// The bits of an index, which shares a 64-bit word with the low bits of its generation.
    pub const INDEX_BITS: u32 = 52;
    /// Largest index of a log.
    pub const INDEX_MAX: Index = Index((1 << Self::INDEX_BITS) - 1);
}

/// Records of one term: from `first_index` up to the next run, or the end of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct TermRun {
    pub term: Term,
    /// Index of its first record.
    pub first_index: Index,
}
