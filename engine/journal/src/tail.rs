//! Follows a log that is being written, block by block, behind the `durable` watermark.
//!
//! ```text
//! taken ...] next block | next | ... ] durable          in flight, torn, old: not looked at
//!          ^ point                   ^
//! ```
//!
//! Inputs -> outputs: a [`LogReader`] of a log that grows, a point, `durable` -> the records of the
//! next block, and the point after it; or [`Refusal`].
//! Invariants: a block is accepted whole, with recovery's checks, and only when all of it is
//! durable. A seal is accepted once a later record is durable: before that a crash could remove it,
//! and a position after it would be invalid. An incomplete block that should be durable is
//! corruption, never the end. Bytes read before they were durable are read again.
//! Limits: one block, [`READ_BYTES`] at a time. In a member's log an index can recur after a
//! truncation. [`Tail::step`] returns durable records and truncations; the caller tracks which
//! records are committed.
//! Not here: waiting; protecting the current segment from recycling (the caller keeps the journal's
//! `floor` at or below it).

#[cfg(test)]
mod tests;

use crate::block::{self, Damage, Decoder};
use crate::format::{BLOCK_BYTES_MAX, BlockFields, Probe, UNIT_BYTES, probe};
pub use crate::recovery::read_buffer::READ_BYTES;
use crate::recovery::read_buffer::Window;
use crate::recovery::{Breach, Corruption, LogPoint, Place, Refusal, Step, room, view};
use alloc::boxed::Box;
use alloc::vec::Vec;
use gavel_contract::{LogReader, SegmentInfo, SegmentNo, StoreFault};
use gavel_types::{Index, LogRecord};

/// The sizes of recent blocks, from which the size of the unread log is estimated. The watermarks
/// count records and blocks, not bytes.
#[derive(Clone, Copy, Debug)]
struct Recent {
    bytes: u64,
    records: u64,
    blocks: u64,
}

impl Recent {
    const ONE_ORDER: Self = Self { bytes: UNIT_BYTES as u64, records: 1, blocks: 1 };

    /// Adds a block. Older blocks count half whenever two full reads have passed.
    fn add(&mut self, block: &BlockFields) {
        if self.bytes > 2 * READ_BYTES as u64 {
            let Self { bytes, records, blocks } = *self;
            *self =
                Self { bytes: bytes / 2, records: records.div_ceil(2), blocks: blocks.div_ceil(2) };
        }
        self.bytes += block.block_bytes() as u64;
        self.records += u64::from(block.count);
        self.blocks += 1;
    }
}

/// A reader of a log that is still being written.
pub struct Tail<R> {
    window: Window<R>,
    room: Box<[u8]>,
    decoder: Decoder,
    segment_bytes: u64,
    recent: Recent,
    read_bytes_max: usize,
    point: LogPoint,
}

/// How far the log is durable.
#[derive(Clone, Copy, Debug)]
enum Limit {
    Record(Index),
    Block(u64),
}

impl Limit {
    fn covers(self, fields: &BlockFields) -> bool {
        match self {
            Self::Record(durable) => fields.last_index() <= durable,
            Self::Block(durable) => fields.name.block_seq <= durable,
        }
    }

    /// The corruption to report if a block within this limit is incomplete.
    const fn broken(self) -> Corruption {
        match self {
            Self::Record(durable) => Corruption::Live { durable },
            Self::Block(block_seq) => Corruption::LiveBlock { block_seq },
        }
    }
}

/// The result of reading the block at the current point.
enum Found {
    /// A whole block, all of it durable.
    Taken(BlockFields),
    /// A block that reaches beyond what is durable.
    Later,
    /// No intact block. Holds the refusal to report if reading again gives the same.
    Nothing(Refusal),
}

impl<R: LogReader> Tail<R> {
    /// Creates a reader that starts at the point `from`.
    ///
    /// # Panics
    /// If `segment_bytes` is not a multiple of 4,096, or the point lies in no such segment.
    #[must_use]
    pub fn new(reader: R, segment_bytes: u64, from: LogPoint) -> Self {
        let unit = UNIT_BYTES as u64;
        assert!(
            segment_bytes > 0 && segment_bytes.is_multiple_of(unit),
            "segments are whole units"
        );
        assert!(from.end.offset_bytes <= segment_bytes, "a point lies in its segment");
        let window = Window::new(reader, BLOCK_BYTES_MAX);
        let room = room(BLOCK_BYTES_MAX);
        let decoder = Decoder::default();
        let recent = Recent::ONE_ORDER;
        let read_bytes_max = READ_BYTES;
        Self { window, room, decoder, segment_bytes, recent, read_bytes_max, point: from }
    }

    /// Moves to another point of the same log.
    ///
    /// # Panics
    /// As [`Tail::new`].
    pub fn seek(&mut self, to: LogPoint) {
        assert!(to.end.offset_bytes <= self.segment_bytes, "a point lies in its segment");
        self.window.forget();
        self.point = to;
        self.read_bytes_max = READ_BYTES;
    }

    /// As [`Tail::seek`], for a visit of about `bytes`: until the next seek, no read is larger
    /// unless a block is.
    pub fn seek_for(&mut self, to: LogPoint, bytes: usize) {
        self.seek(to);
        self.read_bytes_max = bytes.min(READ_BYTES);
    }

    /// The current position: all earlier records were returned, and no later one.
    #[must_use]
    pub const fn point(&self) -> LogPoint {
        self.point
    }

    /// The records of the block that was just read, for a caller that need not visit them.
    #[must_use]
    pub fn block(&self) -> &[LogRecord] {
        self.decoder.last_block()
    }

    /// The log's segments, in ascending order.
    ///
    /// # Errors
    /// [`StoreFault`] if they cannot be listed.
    pub fn segments(&mut self) -> Result<Vec<SegmentInfo>, StoreFault> {
        self.window.reader().segments()
    }

    /// The segment that is partly read, if it has been deleted. Reads of it may still succeed.
    pub fn deleted_segment(&mut self) -> Option<SegmentNo> {
        let Place { segment, offset_bytes, .. } = self.point.end;
        let is_deleted = (1..self.segment_bytes).contains(&offset_bytes)
            && self.segments().is_ok_and(|all| all.iter().all(|it| it.segment != segment));
        is_deleted.then_some(segment)
    }

    /// An estimate of the log's bytes from the current position up to the record `last`.
    #[must_use]
    pub fn bytes_until(&self, last: Index) -> usize {
        self.estimate(Limit::Record(last))
    }

    fn estimate(&self, limit: Limit) -> usize {
        let (next, last, recent) = match limit {
            Limit::Record(last) => (self.point.end.index.0, last.0, self.recent.records),
            Limit::Block(last) => (self.point.end.block_seq, last, self.recent.blocks),
        };
        let count = last.saturating_add(1).saturating_sub(next);
        usize::try_from(count.saturating_mul(self.recent.bytes) / recent).unwrap_or(usize::MAX)
    }

    /// Reads the next block if all of it is durable, and visits its records. None if there is no
    /// further block that is entirely durable.
    ///
    /// # Errors
    /// [`Refusal`] if a durable block cannot be read or is invalid. Some of its records may have
    /// been visited; the point is unchanged. Do not retry.
    pub fn next(
        &mut self,
        durable: Index,
        visit: &mut impl FnMut(&LogRecord),
    ) -> Result<Option<BlockFields>, Refusal> {
        if durable < self.point.end.index {
            return Ok(None);
        }
        self.take_next(Limit::Record(durable), &mut |step| {
            if let Step::Record(record) = step {
                visit(record);
            }
        })
    }

    /// Reads the next block of a member's log, if it is durable; otherwise returns None. `blocks`
    /// is the number of the last durable block.
    ///
    /// # Errors
    /// As [`Tail::next`].
    pub fn step(
        &mut self,
        blocks: u64,
        visit: &mut impl FnMut(Step<'_>),
    ) -> Result<Option<BlockFields>, Refusal> {
        if blocks < self.point.end.block_seq {
            return Ok(None);
        }
        self.take_next(Limit::Block(blocks), visit)
    }

    fn take_next(
        &mut self,
        durable: Limit,
        visit: &mut impl FnMut(Step<'_>),
    ) -> Result<Option<BlockFields>, Refusal> {
        let place = self.point.next_place(self.segment_bytes);
        // Reading beyond the durable end would cost the disk time, and be of no use.
        let wanted = self.estimate(durable).min(self.read_bytes_max).next_multiple_of(UNIT_BYTES);
        self.window.read_in_pieces_of(wanted);
        if self.window.ahead_bytes(place.segment, place.offset_bytes) > 0
            && let Found::Taken(fields) = self.take(place, durable, visit)?
        {
            return Ok(Some(fields));
        }
        // The buffer was filled before the block was written, or ends too soon: read again.
        self.window.forget();
        match self.take(place, durable, visit)? {
            Found::Taken(fields) => Ok(Some(fields)),
            Found::Later => Ok(None),
            Found::Nothing(refusal) => Err(refusal),
        }
    }

    /// Takes the block at a place, if it is there. Fails only where reading again would not help.
    fn take(
        &mut self,
        place: Place,
        durable: Limit,
        visit: &mut impl FnMut(Step<'_>),
    ) -> Result<Found, Refusal> {
        let nothing = |how| Ok(Found::Nothing(Refusal::Corrupt { place, how }));
        let not_whole = || nothing(durable.broken());
        let unit = view(&mut self.window, &place, UNIT_BYTES, self.segment_bytes)?;
        let expected = self.point.expected();
        let fields = match probe(unit) {
            Probe::Header(fields) => fields,
            Probe::Foreign { version, .. } => {
                return Ok(Found::Nothing(Refusal::Version { place, version }));
            }
            Probe::Nothing(stamp) if stamp.is_of(expected) => return nothing(Corruption::Header),
            Probe::Nothing(_) => return not_whole(),
        };
        let name = fields.name;
        if name.block_seq != expected.block_seq || name.incarnation < expected.incarnation {
            return not_whole();
        }
        if !durable.covers(&fields) {
            return Ok(Found::Later);
        }
        let bytes = fields.block_bytes();
        if place.offset_bytes + bytes as u64 > self.segment_bytes {
            return Err(Refusal::Broken { place, breach: Breach::Length { bytes } });
        }
        let block = view(&mut self.window, &place, bytes, self.segment_bytes)?;
        let payload = match block::strip(block, &fields, &mut self.room) {
            Ok(payload) => payload,
            Err(Damage::Torn { .. }) => return not_whole(),
            Err(Damage::Rotten) => return nothing(Corruption::Payload),
        };
        let mut point = self.point;
        self.decoder.clear();
        let followed = point.follow(place, &fields, payload, &mut self.decoder, visit);
        followed.map_err(|breach| Refusal::Broken { place, breach })?;
        self.point = point;
        self.recent.add(&fields);
        Ok(Found::Taken(fields))
    }
}
