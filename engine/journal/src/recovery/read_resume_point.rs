//! A position between two blocks, from which reading can resume.
//!
//! Inputs -> outputs: a point and the block after it -> the point after that block, its records on
//! the way; a point <-> bytes of fixed form, for snapshots.
//! Invariants: a point lies between two blocks. It moves only over a block that keeps every rule of
//! the log, so two readers that reached one point read the same records before it.
//! Limits: one block at a time.
//! Not here: where a block's bytes come from, and what a block that is not whole means.

#[cfg(test)]
mod tests;

use super::{Breach, Place, Step};
use crate::block::{Decoded, Decoder};
use crate::format::{
    BlockFields, BlockKind, BlockName, CHAIN_ORIGIN, LogId, TruncationBytes, TruncationFields,
    UNIT_BYTES,
};
use gavel_contract::{BadState, SegmentNo};
use gavel_link::LogPosition;
use gavel_types::{Index, Nanos, Stamp, Term};
use zerocopy::little_endian::{U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// A position between two blocks, with the state needed to continue reading or writing there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogPoint {
    /// The position and number of the next block, and the index of the next record. An offset equal
    /// to the segment length means the start of the next segment.
    pub end: Place,
    /// A digest of all earlier blocks.
    pub chain: u64,
    /// The stamp of the last record before the point.
    pub last: Stamp,
    /// The incarnation of the last block before the point. Later blocks have no lower one.
    pub incarnation: u64,
    /// The highest durable mark in any earlier block.
    pub marked: LogPosition,
    /// The highest commit index in any earlier block.
    pub commit: Index,
    /// After damage, the highest position that the log may have reached; otherwise the origin.
    /// Until `last` reaches it, the log may lack acknowledged records and no snapshot stores this
    /// point.
    pub floor: LogId,
}

impl LogPoint {
    /// The beginning of every log.
    pub const ORIGIN: Self = Self {
        end: Place { segment: SegmentNo(1), offset_bytes: 0, block_seq: 1, index: Index(1) },
        chain: CHAIN_ORIGIN,
        last: Stamp { index: Index(0), term: Term(0), time: Nanos(0) },
        incarnation: 0,
        marked: LogPosition { generation: 0, index: Index(0) },
        commit: Index(0),
        floor: LogId::ORIGIN,
    };

    /// The beginning of a log that continues a restored state, whose last record is `last`. It lies
    /// in segment 2, so that a reader without the snapshot finds the log's origin missing.
    #[must_use]
    pub const fn restored(last: Stamp) -> Self {
        let index = Index(last.index.0 + 1);
        let end = Place { segment: SegmentNo(2), offset_bytes: 0, block_seq: 2, index };
        let marked = LogPosition { generation: 0, index: last.index };
        Self { end, last, marked, commit: last.index, ..Self::ORIGIN }
    }

    /// True for a point of [`LogPoint::restored`]. A restore may not know the size of segments, so
    /// it leaves one of a single empty unit, which the first start replaces.
    #[must_use]
    pub fn is_restored(&self) -> bool {
        *self == Self::restored(self.last)
    }

    /// The next block's number, and the lowest incarnation that it may have.
    pub(crate) const fn expected(&self) -> BlockName {
        BlockName { incarnation: self.incarnation, block_seq: self.end.block_seq }
    }

    /// Segment of the next block, in segments of this length.
    #[must_use]
    pub fn next_segment(&self, segment_bytes: u64) -> SegmentNo {
        self.next_place(segment_bytes).segment
    }

    /// Place of the next block in segments of this length.
    pub(crate) fn next_place(&self, segment_bytes: u64) -> Place {
        if self.end.offset_bytes < segment_bytes {
            return self.end;
        }
        Place { segment: SegmentNo(self.end.segment.0 + 1), offset_bytes: 0, ..self.end }
    }

    /// Advances over a block with good checksums, found at `place`, if it validly continues the
    /// log.
    pub(crate) fn follow(
        &mut self,
        place: Place,
        fields: &BlockFields,
        payload: &[u8],
        decoder: &mut Decoder,
        visit: &mut impl FnMut(Step<'_>),
    ) -> Result<(), Breach> {
        if fields.chain != self.chain {
            return Err(Breach::Chain);
        }
        if fields.kind == BlockKind::Truncation {
            self.truncate(fields, payload, visit)?;
            self.pass(place, fields);
            visit(Step::Decided(self.commit));
            return Ok(());
        }
        if fields.first_index != self.end.index {
            return Err(Breach::Index { found: fields.first_index });
        }
        if fields.term < self.last.term {
            return Err(Breach::Term { before: self.last.term, found: fields.term });
        }
        let Decoded { records, malformed } = decoder.decode(fields, payload);
        for record in records {
            let before = self.last.time;
            let found = record.stamp.time;
            if found < before {
                return Err(Breach::Time { before, found });
            }
            self.last = record.stamp;
            visit(Step::Record(record));
        }
        malformed.map_or(Ok(()), |index| Err(Breach::Record { index }))?;
        if LogId::from(self.last) >= self.floor {
            self.floor = LogId::ORIGIN;
        }
        self.pass(place, fields);
        visit(Step::Decided(self.commit));
        Ok(())
    }

    /// Applies a truncation block. The durable index may fall here: positions compare by generation
    /// first, and a truncation raises the generation (SAFETY 1, 3).
    fn truncate(
        &mut self,
        fields: &BlockFields,
        payload: &[u8],
        visit: &mut impl FnMut(Step<'_>),
    ) -> Result<(), Breach> {
        let bytes = TruncationBytes::read_from_bytes(payload).ok();
        let Some(TruncationFields { floor, behind_snapshot }) = bytes.and_then(|b| b.fields())
        else {
            return Err(Breach::Record { index: fields.first_index });
        };
        let before = self.marked.generation;
        let found = fields.durable.position.generation;
        if found <= before {
            return Err(Breach::Generation { before, found });
        }
        if fields.first_index > self.end.index && !behind_snapshot {
            return Err(Breach::Index { found: fields.first_index });
        }
        let index = Index(fields.first_index.0 - 1);
        self.last = Stamp { index, term: fields.term, time: fields.time_base };
        self.floor = floor;
        visit(Step::Truncation { last: self.last, behind_snapshot });
        Ok(())
    }

    /// Moves the point to just after an accepted block.
    pub(crate) fn pass(&mut self, place: Place, fields: &BlockFields) {
        self.chain = fields.chain_after();
        self.incarnation = fields.name.incarnation;
        self.marked = self.marked.max(fields.durable.position);
        self.commit = self.commit.max(fields.commit);
        self.end = Place {
            offset_bytes: place.offset_bytes + fields.block_bytes() as u64,
            block_seq: place.block_seq + 1,
            index: fields.last_index().next(),
            ..place
        };
    }

    /// True if the log lacks records that this node may have acknowledged.
    #[must_use]
    pub fn is_unsure(&self) -> bool {
        self.floor > LogId::from(self.last)
    }

    /// Describes why this point is invalid, if it is.
    fn invalid(&self) -> Option<&'static str> {
        let Self { end, last, marked, .. } = self;
        let whole_units = end.offset_bytes.is_multiple_of(UNIT_BYTES as u64);
        if end.segment.0 < 1 || end.block_seq < 1 || !whole_units {
            return Some("the log position is not at a block boundary");
        }
        if last.index >= LogPosition::INDEX_MAX || end.index != last.index.next() {
            return Some("the log position's next record does not follow its last");
        }
        if marked.index > last.index {
            return Some("the log position's durable mark is beyond its end");
        }
        (end.block_seq == 1 && *self != Self::ORIGIN)
            .then_some("the log position is before the first block but not at the origin")
    }
}

/// A [`LogPoint`] as stored in a file, which must checksum it.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned,
)]
#[repr(C)]
pub struct LogPointBytes {
    segment: U64,
    offset_bytes: U64,
    block_seq: U64,
    next_index: U64,
    chain: U64,
    last_index: U64,
    last_term: U64,
    last_time: U64,
    incarnation: U64,
    marked_index: U64,
    commit_index: U64,
    marked_generation: U32,
    reserved: [u8; 4],
}

const _: () = assert!(size_of::<LogPointBytes>() == 96);

impl From<&LogPoint> for LogPointBytes {
    fn from(point: &LogPoint) -> Self {
        assert!(!point.is_unsure(), "no point of an unsure log is kept");
        Self {
            segment: point.end.segment.0.into(),
            offset_bytes: point.end.offset_bytes.into(),
            block_seq: point.end.block_seq.into(),
            next_index: point.end.index.0.into(),
            chain: point.chain.into(),
            last_index: point.last.index.0.into(),
            last_term: point.last.term.0.into(),
            last_time: point.last.time.0.into(),
            incarnation: point.incarnation.into(),
            marked_index: point.marked.index.0.into(),
            commit_index: point.commit.0.into(),
            marked_generation: point.marked.generation.into(),
            reserved: [0; 4],
        }
    }
}

impl TryFrom<&LogPointBytes> for LogPoint {
    type Error = BadState;

    fn try_from(bytes: &LogPointBytes) -> Result<Self, BadState> {
        let point = Self {
            end: Place {
                segment: SegmentNo(bytes.segment.get()),
                offset_bytes: bytes.offset_bytes.get(),
                block_seq: bytes.block_seq.get(),
                index: Index(bytes.next_index.get()),
            },
            chain: bytes.chain.get(),
            last: Stamp {
                index: Index(bytes.last_index.get()),
                term: Term(bytes.last_term.get()),
                time: Nanos(bytes.last_time.get()),
            },
            incarnation: bytes.incarnation.get(),
            marked: LogPosition {
                generation: bytes.marked_generation.get(),
                index: Index(bytes.marked_index.get()),
            },
            commit: Index(bytes.commit_index.get()),
            floor: LogId::ORIGIN,
        };
        let reserved = "the log position has reserved bytes set";
        let invalid = point.invalid().or((bytes.reserved != [0; 4]).then_some(reserved));
        invalid.map_or(Ok(point), |what| Err(BadState::new(what)))
    }
}
