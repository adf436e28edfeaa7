//! Finds the intact records of a log, also beyond damaged blocks and missing segments.
//!
//! Invariants: blocks after a missing one count only if one of them says that it was durable.
//! Otherwise they are the rest of a torn write, which recovery cuts too.
//! Limits: [`EXTENT_BYTES_MAX`], [`EXTENT_RECORDS_MAX`].

use super::{Extent, Location};
use anyhow::Result;
use gavel_contract::{LogReader, SegmentInfo, SegmentNo, StoreFault, StoreFaultKind};
use gavel_io::storage::TailingReader;
use gavel_journal::LogPoint;
use gavel_journal::format::{
    BlockFields, BlockKind, BlockName, DurableMark, Probe, UNIT_BYTES, probe,
};
use gavel_journal::inspect::{self, BlockSeen, Damage};
use gavel_link::LogPosition;
use gavel_types::{LogId, LogRecord, Stamp};
use std::ops::Range;
use std::path::Path;

/// An extent takes no further block once it has this many bytes or records.
const EXTENT_BYTES_MAX: u64 = 8 << 20;
const EXTENT_RECORDS_MAX: u64 = 1 << 15;

/// What the blocks of a log hold.
#[derive(Default)]
pub(super) struct Survey {
    pub(super) extents: Vec<Extent>,
    /// The last record that the log is known to have had, even if it is not intact.
    pub(super) reach: LogId,
    /// True if damage hides how far the log went.
    pub(super) is_end_hidden: bool,
    pub(super) has_packed_blocks: bool,
    /// The last block that belongs to the log.
    previous: Option<BlockSeen>,
    /// The highest position that a member's log may have had when the member cut it at a damaged
    /// block, and the name that this block had.
    cut: Option<(LogId, BlockName)>,
    /// For each missing block that is not known to have been durable: the block before it, and the
    /// number of extents up to there.
    torn: Vec<(BlockSeen, usize)>,
}

/// Reads all blocks in a data directory. `points` are those of its snapshots, and `vouched` is the
/// mark of its vote.
pub(super) fn survey(data: &Path, points: &[LogPoint], vouched: DurableMark) -> Result<Survey> {
    let mut reader = Lenient { log: TailingReader::new(data)?, part: None };
    let mut survey = Survey::default();
    inspect::blocks(&mut reader, &mut |block, records| {
        let last = records.last().and_then(Result::ok);
        survey.take(block, last.map(|record| record.stamp), points);
    })?;
    if let Some(&(before, extents)) = survey.torn.first() {
        survey.previous = Some(before);
        survey.extents.truncate(extents);
    }
    let Some(last) = survey.previous else { return Ok(survey) };
    survey.reach = last_id(&last.fields);
    let is_vouched = vouched.position.generation == last.fields.durable.position.generation
        && vouched.block_seq > last.fields.name.block_seq;
    survey.is_end_hidden = is_vouched || reader.has_damaged_header_after(&last);
    match survey.cut.map(|(floor, _)| floor).filter(|floor| *floor > survey.reach) {
        Some(floor) if floor.index == LogPosition::INDEX_MAX => survey.is_end_hidden = true,
        Some(floor) => survey.reach = floor,
        None => {}
    }
    Ok(survey)
}

/// Visits the records of the intact blocks in a part of a segment.
pub(super) fn read(
    data: &Path,
    part: (SegmentNo, Range<u64>),
    mut visit: impl FnMut(&LogRecord),
) -> Result<()> {
    let mut reader = Lenient { log: TailingReader::new(data)?, part: Some(part) };
    Ok(inspect::blocks(&mut reader, &mut |_, records| records.flatten().for_each(|it| visit(&it)))?)
}

fn last_id(fields: &BlockFields) -> LogId {
    LogId { term: fields.term, index: fields.last_index() }
}

/// False for a block that is left from a segment's earlier use, or from an earlier process.
fn is_after(name: BlockName, earlier: BlockName) -> bool {
    name.block_seq > earlier.block_seq && name.incarnation >= earlier.incarnation
}

impl Survey {
    /// Takes the next block on the disk. `last` is its last record, if it has intact ones.
    fn take(&mut self, block: &BlockSeen, last: Option<Stamp>, points: &[LogPoint]) {
        let fields = &block.fields;
        if matches!(block.damage, Some(Damage::Torn { .. })) || !self.belongs(fields) {
            return;
        }
        let previous = self.previous.replace(*block);
        let linked = previous.filter(|it| it.fields.chain_after() == fields.chain);
        if let Some(before) = previous.filter(|_| linked.is_none())
            && is_after(fields.name, before.fields.name)
        {
            self.torn.push((before, self.extents.len()));
        }
        self.torn.retain(|(before, _)| fields.durable.block_seq <= before.fields.name.block_seq);
        self.has_packed_blocks |= fields.kind == BlockKind::Packed;
        if fields.kind == BlockKind::Truncation {
            let index = fields.last_index();
            self.truncate(Stamp { index, term: fields.term, time: fields.time_base });
        }
        if let Some(truncation) = block.truncation {
            let incarnation = previous.map_or(0, |it| it.fields.name.incarnation);
            let same = self.cut.filter(|(floor, _)| *floor == truncation.floor);
            self.cut = same.or(Some((truncation.floor, BlockName { incarnation, ..fields.name })));
        }
        if fields.kind == BlockKind::Seal {
            self.add_seal(block);
        }
        let Some(last) = last else { return };
        let precedes =
            |it: &&LogPoint| (it.chain, it.end.index) == (fields.chain, fields.first_index);
        let of_point = || points.iter().find(precedes).map(|it| it.last.term);
        let location = Location::Blocks {
            segment: block.segment,
            from_bytes: block.offset_bytes,
            to_bytes: block.offset_bytes + fields.block_bytes() as u64,
        };
        let before = linked.map(|it| it.fields.term).or_else(of_point);
        let commit = fields.commit.min(last.index);
        self.add(Extent { first: fields.first_index, last, before, commit, location });
    }

    /// True if a block continues the log, or the log as it was before a cut at a damaged block.
    fn belongs(&self, fields: &BlockFields) -> bool {
        let Some(previous) = &self.previous else { return true };
        let was_cut_off = |(floor, damaged): (LogId, BlockName)| {
            floor > last_id(&previous.fields) && is_after(fields.name, damaged)
        };
        is_after(fields.name, previous.fields.name) || self.cut.is_some_and(was_cut_off)
    }

    fn truncate(&mut self, last: Stamp) {
        self.extents.retain(|extent| extent.first <= last.index);
        for extent in self.extents.iter_mut().filter(|extent| extent.has(last.into())) {
            extent.last = last;
            extent.commit = extent.commit.min(last.index);
        }
    }

    /// Adds the extent of one block, as a part of the newest extent if it continues that.
    fn add(&mut self, block: Extent) {
        if let Some(extent) = self.extents.last_mut()
            && let Location::Blocks { segment, from_bytes, to_bytes } = &mut extent.location
            && let Location::Blocks { segment: next, from_bytes: from, to_bytes: to } =
                block.location
            && (*segment, *to_bytes) == (next, from)
            && (extent.last.term, extent.last.index.next()) == (block.last.term, block.first)
            && *to_bytes - *from_bytes < EXTENT_BYTES_MAX
            && block.first.0 - extent.first.0 < EXTENT_RECORDS_MAX
        {
            *to_bytes = to;
            extent.last = block.last;
            extent.commit = extent.commit.max(block.commit);
        } else {
            self.extents.push(block);
        }
    }

    /// Makes a seal a part of the extent that it follows, so that it does not end that extent.
    fn add_seal(&mut self, seal: &BlockSeen) {
        if let Some(extent) = self.extents.last_mut()
            && let Location::Blocks { segment, to_bytes, .. } = &mut extent.location
            && (*segment, *to_bytes) == (seal.segment, seal.offset_bytes)
        {
            *to_bytes += seal.fields.block_bytes() as u64;
            extent.commit = seal.fields.commit.clamp(extent.commit, extent.last.index);
        }
    }
}

/// Reads a log, or one part of it as if that were a whole segment. A unit that the device cannot
/// read is given as zeros.
struct Lenient {
    log: TailingReader,
    part: Option<(SegmentNo, Range<u64>)>,
}

impl Lenient {
    fn has_damaged_header_after(&mut self, last: &BlockSeen) -> bool {
        let name = BlockName { block_seq: last.fields.name.block_seq + 1, ..last.fields.name };
        let end_bytes = last.offset_bytes + last.fields.block_bytes() as u64;
        let places = [(last.segment, end_bytes), (SegmentNo(last.segment.0 + 1), 0)];
        places.into_iter().any(|(segment, offset_bytes)| {
            let mut unit = [0; UNIT_BYTES];
            match self.log.read(segment, offset_bytes, &mut unit).map(|_| probe(&unit)) {
                Ok(Probe::Nothing(stamp) | Probe::Foreign { stamp, .. }) => stamp.is_of(name),
                Ok(Probe::Header(_)) => false,
                Err(fault) => fault.kind == StoreFaultKind::Io,
            }
        })
    }
}

impl LogReader for Lenient {
    fn segments(&mut self) -> Result<Vec<SegmentInfo>, StoreFault> {
        let Some((segment, bytes)) = &self.part else { return self.log.segments() };
        Ok(vec![SegmentInfo { segment: *segment, bytes: bytes.end - bytes.start }])
    }

    fn read(
        &mut self,
        segment: SegmentNo,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        let from = offset_bytes + self.part.as_ref().map_or(0, |(_, bytes)| bytes.start);
        match self.log.read(segment, from, into) {
            Err(fault) if fault.kind == StoreFaultKind::Io => {}
            read => return read,
        }
        for (unit, at) in into.chunks_mut(UNIT_BYTES).zip((from..).step_by(UNIT_BYTES)) {
            let bytes = self.log.read(segment, at, unit).unwrap_or(0);
            unit[bytes..].fill(0);
        }
        Ok(into.len())
    }
}
