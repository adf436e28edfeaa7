//! Reads a log back and decides where it ends, or that it must not be served.
//!
//! Blocks follow each other without a gap, so each step expects one position, block number, chain
//! value and index. The bytes found there decide ("proof" is defined below the tables):
//!
//! | at the place expected                               | no proof later | proof later |
//! |-----------------------------------------------------|----------------|-------------|
//! | no segment (also: none at all)                      | clean end      | -           |
//! | zeros, or sectors of older blocks                   | clean end      | corrupt     |
//! | header sector not written, other sectors are        | torn: cut      | corrupt     |
//! | header good, some sectors another block's           | torn: cut      | corrupt     |
//! | first sector the block's own, header damaged        | corrupt        | corrupt     |
//! | all sectors the block's own, checksum wrong         | corrupt        | corrupt     |
//! | whole, but chain, index, term, time or length wrong | broken         | broken      |
//! | whole, records cannot be decoded                    | broken         | broken      |
//! | a header of another format version, here or later   | refused        | refused     |
//! | whole and right (records, or a seal)                | taken          | taken       |
//!
//! | segments, from the starting point's segment on      |                |
//! |-----------------------------------------------------|----------------|
//! | below the point's: any, or none                     | not looked at  |
//! | first one is not 1, and no point is given           | refused        |
//! | the point's is missing; one missing between others  | refused        |
//! | too short for the point                             | refused        |
//! | wrong length, not the last, or with a block in it   | refused        |
//! | wrong length, and the log goes up to its beginning  | refused        |
//! | wrong length, the last, beyond the end, no block    | made again     |
//! | one empty unit, or none, after a restored state     | made again     |
//! | right length beyond the end, whatever it holds      | used as it is  |
//! | two swapped; one copied over another                | corrupt        |
//! | cannot be listed or read                            | refused        |
//!
//! Faults of the directory itself (another node's, in use, read-only, cannot be synced, a missing
//! or damaged identity) end a start before any block is read. A failed write or sync ends a running
//! process, and the next start treats its blocks by the table. A clock that was set back changes
//! nothing: timestamps continue from the last record's.
//!
//! *Proof of corruption.* Every block records the last block that was durable when it was issued.
//! Suppose a block beyond the end has a valid header, an incarnation no older than the last
//! accepted block's, and a mark that covers the expected block. Then the expected block was once
//! complete: this is corruption, and is never cut. Marks count blocks, not indexes, so that they
//! also cover seals.
//!
//! *Blocks left behind by an earlier cut* are neither read as new nor taken for proof. A cut at
//! block s happens only if s was incomplete, hence never durable. So no block from before the cut
//! marks s or a later block durable, however often that position is cut again. Nor is a leftover
//! block ever accepted: an incomplete block stays incomplete until it is overwritten, and a
//! complete leftover s + 1 chains to the s that was cut, not to its replacement, and has a lower
//! incarnation than the replacement. Leftover sectors within a new block carry old stamps, so they
//! can only make it look torn, never complete.
//!
//! *Old blocks in a recycled segment* have lower numbers than the block expected there, so they are
//! neither accepted nor proof. A segment is freed only when a durable snapshot's log position lies
//! in a later segment. The log leaves a segment only after filling it to its last byte with
//! accepted blocks, which overwrite any leftovers of a cut. So a freed segment holds only blocks
//! from before the snapshot's position.
//!
//! *A segment is named only after it is pre-written and synced*, so no crash leaves one of a wrong
//! length. If the log reaches such a segment, it may have held records; if the log ends earlier, it
//! held none. Likewise, two segments begin with the same block only if one was copied over the
//! other.
//!
//! *Client data is never taken for a block.* No unit within a block begins with the header magic
//! (block.rs ensures that), and a header of a newer version counts only if its stamp is not older
//! than the expected block.
//!
//! Inputs -> outputs: a [`LogReader`] -> records, in order, and [`Recovered`], or [`Refusal`].
//! Invariants: a record is handed out only from a block that is whole and follows the one before.
//! Reading changes nothing. The same bytes give the same answer.
//! Limits: a block is at most [`BLOCK_BYTES_MAX`]; no allocation per record or block.
//! Not here: repair; snapshots (each stores a [`LogPoint`]); making the bytes that are read durable
//! (the I/O layer syncs the segments and their names before the scan).
//! Assumed: a sector is written whole or not at all. Corruption that makes the last blocks look
//! torn cannot be told from a torn write until a later block marks them durable; the seal block
//! keeps that time short. The same holds if the last segments are lost entirely.

mod errors;
pub(crate) mod read_buffer;
mod read_resume_point;
mod replica_log;
mod segment_checks;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod torn_write_tests;

use crate::block::{self, Damage, Decoder};
use crate::format::{
    BLOCK_BYTES_MAX, BlockName, LogId, Probe, SECTOR_BYTES, SECTOR_ROOM_BYTES, SectorStamp,
    UNIT_BYTES, probe,
};
use crate::journal::JournalStart;
use alloc::boxed::Box;
use alloc::vec;
pub use errors::{Breach, Corruption, Place, Refusal};
use gavel_contract::{LogReader, SegmentInfo, SegmentNo};
use gavel_link::LogPosition;
use gavel_types::{Index, LogRecord, Stamp};
use read_buffer::Window;
pub use read_resume_point::{LogPoint, LogPointBytes};
pub use replica_log::{Damaged, scan_member};
use segment_checks::{lay_out, wrong_length};

/// A torn tail that recovery cut off: never durable, so never acknowledged. For the operator's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The first block that is not whole.
    pub place: Place,
    /// The number of later blocks that were issued and are dropped with it.
    pub later_blocks: u64,
}

impl core::fmt::Display for Cut {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(
            f,
            "{} was being written when the process ended, and is cut, with {} blocks behind it; \
             nothing in them was acknowledged",
            self.place, self.later_blocks
        )
    }
}

/// An event of a log scan, in log order.
#[derive(Clone, Copy, Debug)]
pub enum Step<'r> {
    Record(&'r LogRecord),
    /// The log is truncated to `last`: records returned after it are void. With `behind_snapshot`,
    /// a snapshot replaces the log and all records returned so far are void.
    Truncation {
        /// The log's new last record.
        last: Stamp,
        behind_snapshot: bool,
    },
    /// Follows each block: the returned records up to this index are committed, and no later
    /// truncation removes them.
    Decided(Index),
}

/// The result of reading a log to its end. Counts are from the starting point on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// Place and number of the next block, index of the next record.
    pub end: Place,
    /// Digest of every block.
    pub chain: u64,
    /// Stamp of the last record.
    pub last: Stamp,
    /// The incarnation that wrote the last block.
    pub incarnation: u64,
    /// Highest durable mark that a block carries.
    pub marked: LogPosition,
    /// Highest `commit` that a block carries.
    pub commit: Index,
    /// Highest incarnation seen, in blocks that were cut as well.
    pub incarnation_max: u64,
    /// The number of blocks, seals included.
    pub blocks: u64,
    pub seals: u64,
    pub records: u64,
    /// The number of full-length segments, from the starting point's segment on.
    pub segments: u64,
    /// The number of full-length segments after the log's end, which can be used as they are.
    pub spare_segments: u64,
    /// A segment of wrong length that the log does not reach: to be removed, and made again.
    pub unprepared: Option<SegmentNo>,
    /// What was cut off, if anything.
    pub cut: Option<Cut>,
    /// The damaged block, if any. A member's log then ends before it, and may lack acknowledged
    /// records.
    pub damaged: Option<Damaged>,
    /// As [`LogPoint::floor`].
    pub floor: LogId,
}

impl Recovered {
    /// The result of a scan that has read nothing after `point`.
    fn at(point: &LogPoint) -> Self {
        Self {
            end: point.end,
            chain: point.chain,
            last: point.last,
            incarnation: point.incarnation,
            marked: point.marked,
            commit: point.commit,
            incarnation_max: point.incarnation,
            blocks: 0,
            seals: 0,
            records: 0,
            segments: 0,
            spare_segments: 0,
            unprepared: None,
            cut: None,
            damaged: None,
            floor: point.floor,
        }
    }

    /// The point that the log ends at.
    #[must_use]
    pub const fn point(&self) -> LogPoint {
        LogPoint {
            end: self.end,
            chain: self.chain,
            last: self.last,
            incarnation: self.incarnation,
            marked: self.marked,
            commit: self.commit,
            floor: self.floor,
        }
    }

    /// The state from which a journal continues this log.
    ///
    /// # Errors
    /// [`Refusal::Incarnation`] if the log has already seen this incarnation or a later one.
    pub fn start(&self, incarnation: u64) -> Result<JournalStart, Refusal> {
        if incarnation <= self.incarnation_max {
            return Err(Refusal::Incarnation { given: incarnation, found: self.incarnation_max });
        }
        Ok(JournalStart {
            incarnation,
            next_block_seq: self.end.block_seq,
            chain: self.chain,
            segment: self.end.segment,
            offset_bytes: self.end.offset_bytes,
            last: self.last,
            durable: LogPosition { index: self.last.index, ..self.marked },
            marked: self.marked,
            commit: self.commit,
            floor: self.floor,
            is_mended: false,
        })
    }
}

/// Reads a log from a point on and hands out its records in order. Segments below the point's are
/// not looked at.
///
/// # Errors
/// [`Refusal`] if the log must not be served; what was handed out is to be thrown away then.
///
/// # Panics
/// If `segment_bytes` is not a multiple of 4,096.
pub fn scan<R: LogReader>(
    reader: &mut R,
    segment_bytes: u64,
    from: &LogPoint,
    visit: &mut impl FnMut(&LogRecord),
) -> Result<Recovered, Refusal> {
    let mut scan = Scan::new(reader, segment_bytes, from)?;
    let mut is_truncated = false;
    scan.read(&mut |step| match step {
        Step::Record(record) => visit(record),
        Step::Truncation { .. } => is_truncated = true,
        Step::Decided(_) => {}
    })?;
    let found = scan.close();
    if is_truncated {
        return Err(Refusal::Broken { place: found.end, breach: Breach::Truncated });
    }
    Ok(found)
}

/// Allocates a buffer for the largest block without its stamps.
pub(crate) fn room(block_bytes_max: usize) -> Box<[u8]> {
    vec![0; block_bytes_max / SECTOR_BYTES * SECTOR_ROOM_BYTES].into_boxed_slice()
}

struct Scan<'r, R> {
    window: Window<&'r mut R>,
    /// A block's bytes without stamps.
    room: Box<[u8]>,
    decoder: Decoder,
    segment_bytes: u64,
    /// The last full-length segment; below the starting point's segment if there is none.
    last_segment: SegmentNo,
    unprepared: Option<SegmentInfo>,
    point: LogPoint,
    found: Recovered,
}

impl<'r, R: LogReader> Scan<'r, R> {
    fn new(reader: &'r mut R, segment_bytes: u64, from: &LogPoint) -> Result<Self, Refusal> {
        let unit = UNIT_BYTES as u64;
        assert!(
            segment_bytes > 0 && segment_bytes.is_multiple_of(unit),
            "segments are whole units"
        );
        let block_bytes_max = BLOCK_BYTES_MAX.min(segment_bytes as usize);
        let mut window = Window::new(reader, block_bytes_max);
        let layout = lay_out(&mut window, segment_bytes, from)?;
        let mut found = Recovered::at(from);
        found.segments = layout.last.map_or(0, |last| last.0 - from.end.segment.0 + 1);
        found.unprepared = layout.unprepared.map(|info| info.segment);
        let last_segment = layout.last.unwrap_or(SegmentNo(0));
        let room = room(block_bytes_max);
        let decoder = Decoder::default();
        let unprepared = layout.unprepared;
        let point = *from;
        Ok(Self { window, room, decoder, segment_bytes, last_segment, unprepared, point, found })
    }

    /// Reads all blocks, then checks that the apparent end is not caused by corruption.
    fn read(&mut self, visit: &mut impl FnMut(Step<'_>)) -> Result<(), Refusal> {
        while self.is_there() && self.take_block(visit)? {}
        let is_placeholder = self.point.is_restored()
            && self.unprepared.is_some_and(|info| info.bytes == UNIT_BYTES as u64);
        if let Some(info) = self.unprepared.filter(|_| !self.is_there() && !is_placeholder) {
            return Err(wrong_length(&info, self.segment_bytes));
        }
        self.look_ahead()?;
        self.look_for_a_copy()
    }

    /// Moves to the next segment at the end of one. False if the next block's segment does not
    /// exist.
    fn is_there(&mut self) -> bool {
        let next = self.point.next_place(self.segment_bytes);
        if next.segment <= self.last_segment {
            self.point.end = next;
        }
        next.segment <= self.last_segment
    }

    /// Takes the next block. False if there is none, or none that is whole.
    fn take_block(&mut self, visit: &mut impl FnMut(Step<'_>)) -> Result<bool, Refusal> {
        let place = self.point.end;
        let fields = match self.probe(place.segment, place.offset_bytes)? {
            Probe::Foreign { stamp, .. } if stamp.is_before(self.point.expected()) => {
                return Ok(false);
            }
            Probe::Foreign { version, .. } => return Err(Refusal::Version { place, version }),
            Probe::Nothing(stamp) if stamp.is_of(self.point.expected()) => {
                return Err(Refusal::Corrupt { place, how: Corruption::Header });
            }
            Probe::Nothing(_) => return Ok(false),
            Probe::Header(fields) => fields,
        };
        let name = fields.name;
        if name.block_seq != place.block_seq || name.incarnation < self.point.incarnation {
            return Ok(false);
        }
        let bytes = fields.block_bytes();
        if place.offset_bytes + bytes as u64 > self.segment_bytes {
            return Err(Refusal::Broken { place, breach: Breach::Length { bytes } });
        }
        let block = view(&mut self.window, &place, bytes, self.segment_bytes)?;
        let payload = match block::strip(block, &fields, &mut self.room) {
            Ok(payload) => payload,
            Err(Damage::Torn { .. }) => return Ok(false),
            Err(Damage::Rotten) => {
                return Err(Refusal::Corrupt { place, how: Corruption::Payload });
            }
        };
        self.point
            .follow(place, &fields, payload, &mut self.decoder, visit)
            .map_err(|breach| Refusal::Broken { place, breach })?;
        self.found.blocks += 1;
        self.found.seals += u64::from(fields.count == 0);
        self.found.records += u64::from(fields.count);
        Ok(true)
    }

    fn probe(&mut self, segment: SegmentNo, offset_bytes: u64) -> Result<Probe, Refusal> {
        let place = Place { segment, offset_bytes, ..self.point.end };
        let found = probe(view(&mut self.window, &place, UNIT_BYTES, self.segment_bytes)?);
        if let Probe::Header(fields) = found {
            let seen = &mut self.found.incarnation_max;
            *seen = fields.name.incarnation.max(*seen);
        }
        Ok(found)
    }

    /// Scans beyond the end for proof that the expected block was durable, and counts the blocks
    /// that are cut off.
    fn look_ahead(&mut self) -> Result<(), Refusal> {
        if !self.is_there() {
            return Ok(());
        }
        let place = self.point.end;
        let expected = self.point.expected();
        let first = view(&mut self.window, &place, UNIT_BYTES, self.segment_bytes)?;
        let (sectors, _) = first.as_chunks::<SECTOR_BYTES>();
        let mut torn = sectors.iter().any(|sector| SectorStamp::of(sector).is_of(expected));
        let mut later_blocks = 0;
        for segment in place.segment.0..=self.last_segment.0 {
            let from = if segment == place.segment.0 { place.offset_bytes } else { 0 };
            for offset_bytes in (from..self.segment_bytes).step_by(UNIT_BYTES) {
                let segment = SegmentNo(segment);
                let fields = match self.probe(segment, offset_bytes)? {
                    Probe::Nothing(_) => continue,
                    Probe::Foreign { stamp, .. } if stamp.is_before(expected) => continue,
                    Probe::Foreign { version, .. } => {
                        let place = Place { segment, offset_bytes, ..place };
                        return Err(Refusal::Version { place, version });
                    }
                    Probe::Header(fields) => fields,
                };
                let BlockName { incarnation, block_seq } = fields.name;
                if incarnation < expected.incarnation || block_seq < expected.block_seq {
                    continue;
                }
                if fields.durable.block_seq >= expected.block_seq {
                    let how = Corruption::Durable { segment, offset_bytes, block_seq };
                    return Err(Refusal::Corrupt { place, how });
                }
                torn = true;
                later_blocks += u64::from(block_seq > expected.block_seq);
            }
        }
        self.found.cut = torn.then_some(Cut { place, later_blocks });
        Ok(())
    }

    /// Refuses a log that ends at the start of a segment which is a copy of another: the segment's
    /// own blocks were overwritten.
    fn look_for_a_copy(&mut self) -> Result<(), Refusal> {
        let place = self.point.end;
        if place.offset_bytes > 0 || !self.is_there() {
            return Ok(());
        }
        let Probe::Header(copied) = self.probe(place.segment, 0)? else { return Ok(()) };
        let listed = self.window.reader().segments();
        let listed = listed.map_err(|fault| Refusal::Fault { segment: None, fault })?;
        for segment in listed.iter().map(|info| info.segment).filter(|at| *at != place.segment) {
            // A segment before the starting point may be unreadable; recovery does not need it.
            let Ok(first) = self.window.view(segment, 0, UNIT_BYTES) else { continue };
            if first.len() < UNIT_BYTES {
                continue;
            }
            if let Probe::Header(fields) = probe(first)
                && fields.name == copied.name
            {
                return Err(Refusal::Corrupt { place, how: Corruption::Copy { of: segment } });
            }
        }
        Ok(())
    }

    fn close(self) -> Recovered {
        let LogPoint { end, chain, last, incarnation, marked, commit, floor } = self.point;
        let spare_segments = self.last_segment.0.saturating_sub(end.segment.0);
        let found = Recovered { spare_segments, floor, ..self.found };
        Recovered { end, chain, last, incarnation, marked, commit, ..found }
    }
}

/// Returns exactly `len` bytes at `place`, or a refusal if the segment is shorter.
pub(crate) fn view<'w, R: LogReader>(
    window: &'w mut Window<R>,
    place: &Place,
    len: usize,
    expected: u64,
) -> Result<&'w [u8], Refusal> {
    let segment = place.segment;
    let bytes = window
        .view(segment, place.offset_bytes, len)
        .map_err(|fault| Refusal::Fault { segment: Some(segment), fault })?;
    if bytes.len() < len {
        let bytes = place.offset_bytes + bytes.len() as u64;
        return Err(Refusal::WrongLength { segment, bytes, expected });
    }
    Ok(bytes)
}
