//! The reasons for which recovery refuses a log.
//!
//! Inputs -> outputs: facts -> a sentence that says what, where, why, and what to do.
//! Invariants: a refusal changes nothing on disk.
//! Not here: when to refuse (the table in recovery).

use crate::format::FORMAT_VERSION;
use core::fmt::{Display, Formatter, Result};
use gavel_contract::{SegmentNo, StoreFault};
use gavel_types::{Index, Nanos, Term};

/// A place in the log where a block is, or should be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    pub segment: SegmentNo,
    /// The offset within the segment.
    pub offset_bytes: u64,
    /// The number of the block that belongs there.
    pub block_seq: u64,
    /// The record that the block begins with.
    pub index: Index,
}

impl Display for Place {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(
            f,
            "block {} (records from index {}) in segment {} at byte {}",
            self.block_seq, self.index, self.segment.0, self.offset_bytes
        )
    }
}

/// How a block is known to be corrupt, not torn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Corruption {
    /// The block's first sector was written, but the header's checksum is wrong.
    Header,
    /// All of the block's sectors were written, but the records' checksum is wrong.
    Payload,
    /// The block is incomplete, but a later block marks it durable.
    Durable {
        /// Segment of the later block.
        segment: SegmentNo,
        /// The later block's offset in its segment.
        offset_bytes: u64,
        /// The later block's number.
        block_seq: u64,
    },
    /// The block's segment begins with the same block as another, so it was overwritten by a copy.
    Copy {
        /// The other segment.
        of: SegmentNo,
    },
    /// The block is incomplete, but the node's vote file marks it durable.
    Vouched {
        /// The last block that the vote file marks durable.
        block_seq: u64,
    },
    /// The block is incomplete, but the running node had reported it durable.
    Live { durable: Index },
    /// Like `Live`, for a member's log, where indexes can recur and so blocks are counted.
    LiveBlock {
        /// The last block that was durable.
        block_seq: u64,
    },
}

/// A rule of the log that a block with good checksums violates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Breach {
    /// The block's chain digest does not match the blocks before it.
    Chain,
    /// The block does not begin with the expected index.
    Index {
        /// The block's first index.
        found: Index,
    },
    /// The block's term is lower than the previous record's.
    Term {
        /// The previous record's term.
        before: Term,
        found: Term,
    },
    /// A record's time is earlier than the previous record's.
    Time {
        /// The previous record's time.
        before: Nanos,
        /// The offending record's time.
        found: Nanos,
    },
    /// The block extends beyond its segment.
    Length {
        /// The block's length.
        bytes: usize,
    },
    /// A truncation block does not raise the generation.
    Generation {
        /// The generation before the block.
        before: u32,
        found: u32,
    },
    /// A single node's log has a truncation block, which only cluster members write.
    Truncated,
    /// A record in the block cannot be decoded.
    Record {
        /// The record that cannot be read.
        index: Index,
    },
}

/// Why a log is not served. Nothing was changed. Records that were handed out before are to be
/// thrown away.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The log cannot be read.
    Fault {
        /// Segment that was read; None if the listing failed.
        segment: Option<SegmentNo>,
        fault: StoreFault,
    },
    /// Segment 1 is missing, and there is no snapshot to start from.
    FirstMissing {
        /// The first segment that exists.
        first: SegmentNo,
    },
    /// A member's log goes on from a received snapshot, and was read from before that snapshot.
    SnapshotMissing {
        /// The snapshot's last record.
        index: Index,
    },
    /// The segment with the snapshot's log position is missing.
    PointMissing {
        /// The snapshot's log position.
        place: Place,
        /// The first later segment that exists.
        next: Option<SegmentNo>,
    },
    /// The snapshot's log position lies beyond the configured segment length.
    PointOutside {
        place: Place,
        /// Length of a segment.
        segment_bytes: u64,
    },
    /// A segment is missing between others.
    SegmentMissing {
        /// The missing segment.
        segment: SegmentNo,
        /// The next segment that exists.
        next: SegmentNo,
    },
    /// A segment does not have the configured length.
    WrongLength {
        segment: SegmentNo,
        /// The segment's actual length.
        bytes: u64,
        /// The configured length.
        expected: u64,
    },
    /// A block has an unsupported format version.
    Version { place: Place, version: u16 },
    /// A block was damaged after it was written.
    Corrupt {
        place: Place,
        /// The evidence of the damage.
        how: Corruption,
    },
    /// A block is whole, and breaks a rule of the log.
    Broken { place: Place, breach: Breach },
    /// This process's incarnation is not higher than all in the log.
    Incarnation {
        given: u64,
        /// The highest incarnation in the log.
        found: u64,
    },
}

impl core::error::Error for Refusal {}

const RESTORE: &str = "Nothing was changed. Restore the segment from a copy, or start with an \
    empty directory if the log may be lost";

impl Refusal {
    /// The refusal's text without the advice to restore a segment, which applies only at startup.
    #[must_use]
    pub fn cause(&self) -> alloc::string::String {
        alloc::format!("{self}").replace(RESTORE, "").trim_end().into()
    }
}

impl Display for Refusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Fault { segment: None, fault } => write!(
                f,
                "the log's segments cannot be listed: {fault}. Check that the directory is there, \
                 mounted and readable, then start again"
            ),
            Self::Fault { segment: Some(segment), fault } => write!(
                f,
                "segment {} of the log cannot be read: {fault}. The device may be failing: copy \
                 the directory away before anything else, then restore the segment from a copy",
                segment.0
            ),
            Self::FirstMissing { first } => write!(
                f,
                "the log's first segment is missing: it should be 1 and is {}, and there is no \
                 snapshot of the state that segment {0} goes on from. Restore the snapshots, or \
                 segments 1 to {1}, from a copy",
                first.0,
                first.0 - 1
            ),
            Self::SnapshotMissing { index } => write_snapshot_missing(f, *index),
            Self::PointMissing { place, next } => {
                write!(
                    f,
                    "the snapshot goes on with {place}, and segment {} is not there; ",
                    place.segment.0
                )?;
                match next {
                    Some(next) => write!(f, "the first behind it is {}", next.0)?,
                    None => f.write_str("neither is any behind it")?,
                }
                f.write_str(". Restore the whole directory from one copy")
            }
            Self::PointOutside { place, segment_bytes } => write!(
                f,
                "the snapshot goes on with {place}, and a segment has {segment_bytes} bytes. If \
                 the segment size was changed in the configuration, set it back; else restore the \
                 whole directory from one copy"
            ),
            Self::SegmentMissing { segment, next } => write!(
                f,
                "segment {} of the log is missing, and segment {} is there. Restore it from a copy",
                segment.0, next.0
            ),
            Self::WrongLength { segment, bytes, expected } => write!(
                f,
                "segment {} of the log has {bytes} bytes and should have {expected}. If the \
                 segment size was changed in the configuration, set it back; else restore the \
                 segment from a copy",
                segment.0
            ),
            Self::Version { place, version } => write!(
                f,
                "{place} is of format version {version}, and this build reads versions 1 to \
                 {FORMAT_VERSION}. Start the build that wrote it"
            ),
            Self::Corrupt { place, how } => write!(f, "{place} is corrupt: {how}. {RESTORE}"),
            Self::Broken { place, breach } => write!(
                f,
                "{place} has good checksums and breaks a rule of the log: {breach}. Either \
                 segments were mixed up, or this is a bug of the writer: keep the directory. \
                 {RESTORE}"
            ),
            Self::Incarnation { given, found } => write!(
                f,
                "this start's incarnation is {given}, and the log was written by incarnation \
                 {found}: the number must be new, and was set back, perhaps with a restored file. \
                 Restore the whole directory from one copy"
            ),
        }
    }
}

fn write_snapshot_missing(f: &mut Formatter<'_>, index: Index) -> Result {
    write!(
        f,
        "the log goes on from another member's snapshot of record {index}, and no intact \
         snapshot reaches that record. A start installs one that was just received. If the \
         start fails, run `gavel data set-aside` and let this member join again"
    )
}

impl Display for Corruption {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Header => f.write_str("its first sector was written, yet the header is damaged"),
            Self::Payload => {
                f.write_str("all of its sectors were written, yet the records' checksum is wrong")
            }
            Self::Durable { segment, offset_bytes, block_seq } => write!(
                f,
                "it is not whole, yet block {block_seq} in segment {} at byte {offset_bytes} says \
                 that it was durable",
                segment.0
            ),
            Self::Copy { of } => write!(
                f,
                "its segment begins with the same block as segment {}, so it was copied over, and \
                 what it held may have been acknowledged",
                of.0
            ),
            Self::Vouched { block_seq } => write!(
                f,
                "it is not whole, yet the node's vote says that block {block_seq} was durable"
            ),
            Self::Live { durable } => write!(
                f,
                "it is not whole, yet records up to index {durable} were reported durable"
            ),
            Self::LiveBlock { block_seq } => write!(
                f,
                "it is not whole, yet blocks up to number {block_seq} were reported durable"
            ),
        }
    }
}

impl Display for Breach {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Chain => f.write_str("it was written after another block than the one before it"),
            Self::Index { found } => write!(f, "it begins with index {found}"),
            Self::Term { before, found } => write!(f, "its term is {found} after {before}"),
            Self::Time { before, found } => {
                write!(f, "a record's time is {found} ns after one of {before} ns")
            }
            Self::Generation { before, found } => {
                write!(f, "it truncates the log from generation {before} to {found}")
            }
            Self::Truncated => {
                f.write_str("it truncates the log, as only the log of a cluster's member does")
            }
            Self::Length { bytes } => write!(f, "its {bytes} bytes reach beyond the segment"),
            Self::Record { index } => write!(f, "the record at index {index} cannot be decoded"),
        }
    }
}
