//! Every block of a log, good or bad, for tools that show a log to a person.
//!
//! Inputs -> outputs: a [`LogReader`] -> each header found, its position, whether its block is
//! intact, and if so its records.
//! Invariants: fails only on read errors; makes no decision about the log.
//! Limits: the same as recovery's.
//! Not here: which of the blocks make the log (recovery decides).

pub use crate::block::Damage;
use crate::block::{Decoded, Decoder, strip};
use crate::format::{
    BLOCK_BYTES_MAX, BlockFields, BlockKind, Probe, SECTOR_BYTES, TruncationBytes,
    TruncationFields, UNIT_BYTES, probe,
};
use crate::recovery::read_buffer::Window;
use crate::recovery::room;
use gavel_contract::{LogReader, SegmentNo, StoreFault};
use gavel_types::{Index, LogRecord};
use zerocopy::FromBytes;

/// A block as found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockSeen {
    pub segment: SegmentNo,
    /// Bytes from the segment's beginning.
    pub offset_bytes: u64,
    pub fields: BlockFields,
    /// The block's damage, if any.
    pub damage: Option<Damage>,
    /// The payload of an intact truncation block.
    pub truncation: Option<TruncationFields>,
}

/// The records of a block, in order; none if the block is damaged.
pub struct RecordsSeen<'a>(Decoded<'a>);

impl Iterator for RecordsSeen<'_> {
    /// A record, or the index of an undecodable one, which ends the iteration.
    type Item = Result<LogRecord, Index>;

    fn next(&mut self) -> Option<Self::Item> {
        let record = self.0.records.split_off_first().copied();
        record.map(Ok).or_else(|| self.0.malformed.take().map(Err))
    }
}

/// Shows every block with its records, by segment and place.
///
/// # Errors
/// [`StoreFault`] if the log cannot be read.
pub fn blocks<R: LogReader>(
    reader: &mut R,
    show: &mut impl FnMut(&BlockSeen, RecordsSeen<'_>),
) -> Result<(), StoreFault> {
    let mut room = room(BLOCK_BYTES_MAX);
    let mut decoder = Decoder::default();
    let mut window = Window::new(reader, BLOCK_BYTES_MAX);
    for info in window.reader().segments()? {
        let segment = info.segment;
        let mut offset_bytes = 0;
        while offset_bytes + UNIT_BYTES as u64 <= info.bytes {
            let unit = window.view(segment, offset_bytes, UNIT_BYTES)?;
            if unit.len() < UNIT_BYTES {
                break;
            }
            let Probe::Header(fields) = probe(unit) else {
                offset_bytes += UNIT_BYTES as u64;
                continue;
            };
            let block = window.view(segment, offset_bytes, fields.block_bytes())?;
            let missing = (fields.block_bytes() - block.len()).div_ceil(SECTOR_BYTES);
            let payload = if missing > 0 {
                Err(Damage::Torn { sectors: missing })
            } else {
                strip(block, &fields, &mut room)
            };
            let damage = payload.err();
            let truncation = payload
                .ok()
                .filter(|_| fields.kind == BlockKind::Truncation)
                .and_then(|bytes| TruncationBytes::read_from_bytes(bytes).ok()?.fields());
            let seen = BlockSeen { segment, offset_bytes, fields, damage, truncation };
            let decoded = payload.map(|payload| decoder.decode(&fields, payload));
            show(&seen, RecordsSeen(decoded.unwrap_or_default()));
            let step = if damage.is_none() { fields.block_bytes() } else { UNIT_BYTES };
            offset_bytes += step as u64;
        }
    }
    Ok(())
}
