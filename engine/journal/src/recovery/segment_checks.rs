//! Checks the numbers and lengths of a log's segments, before any block is read.
//!
//! Inputs -> outputs: the segments as listed, a point -> which of them are to be read, or
//! [`Refusal`].
//! Invariants: the segments from the starting point's on are consecutive and of one length. Only
//! the last may have a wrong length, and only if it holds no block.
//! Not here: blocks (recovery.rs, whose table lists the cases).

use super::read_buffer::Window;
use super::{LogPoint, Refusal};
use crate::format::{Probe, SECTOR_BYTES, UNIT_BYTES, probe};
use alloc::vec::Vec;
use gavel_contract::{LogReader, SegmentInfo, SegmentNo};

/// The segments that exist, from the starting point's segment on.
pub(super) struct Layout {
    /// The last full-length segment. All from the starting point's up to it have full length.
    pub(super) last: Option<SegmentNo>,
    pub(super) unprepared: Option<SegmentInfo>,
}

pub(super) fn wrong_length(info: &SegmentInfo, expected: u64) -> Refusal {
    Refusal::WrongLength { segment: info.segment, bytes: info.bytes, expected }
}

/// Lists the segments, and checks their numbers and lengths.
pub(super) fn lay_out<R: LogReader>(
    window: &mut Window<&mut R>,
    segment_bytes: u64,
    from: &LogPoint,
) -> Result<Layout, Refusal> {
    let place = from.end;
    if place.offset_bytes > segment_bytes {
        return Err(Refusal::PointOutside { place, segment_bytes });
    }
    let listed = window.reader().segments();
    let mut listed = listed.map_err(|fault| Refusal::Fault { segment: None, fault })?;
    listed.retain(|info| info.segment >= place.segment);
    check_row(&listed, from)?;
    let Some((newest, older)) = listed.split_last() else {
        return Ok(Layout { last: None, unprepared: None });
    };
    if let Some(info) = older.iter().find(|info| info.bytes != segment_bytes) {
        return Err(wrong_length(info, segment_bytes));
    }
    if newest.bytes == segment_bytes {
        return Ok(Layout { last: Some(newest.segment), unprepared: None });
    }
    // A starting point inside the segment proves that it held blocks, whatever it holds now.
    let before = newest.segment == place.segment && place.offset_bytes > 0;
    if before || holds_a_block(window, newest)? {
        return Err(wrong_length(newest, segment_bytes));
    }
    let last = older.last().map(|info| info.segment);
    Ok(Layout { last, unprepared: Some(*newest) })
}

/// Checks that the segments are consecutive from the starting point's segment on. Only an empty log
/// may have none.
fn check_row(listed: &[SegmentInfo], from: &LogPoint) -> Result<(), Refusal> {
    let origin = *from == LogPoint::ORIGIN;
    match listed.first().map(|info| info.segment) {
        Some(first) if first == from.end.segment => {}
        Some(first) if origin => return Err(Refusal::FirstMissing { first }),
        None if origin || from.is_restored() => return Ok(()),
        next => return Err(Refusal::PointMissing { place: from.end, next }),
    }
    let numbers: Vec<SegmentNo> = listed.iter().map(|info| info.segment).collect();
    for pair in numbers.windows(2) {
        let segment = SegmentNo(pair[0].0 + 1);
        if pair[1] != segment {
            return Err(Refusal::SegmentMissing { segment, next: pair[1] });
        }
    }
    Ok(())
}

fn holds_a_block<R: LogReader>(
    window: &mut Window<&mut R>,
    info: &SegmentInfo,
) -> Result<bool, Refusal> {
    for offset_bytes in (0..info.bytes).step_by(UNIT_BYTES) {
        let bytes = window
            .view(info.segment, offset_bytes, UNIT_BYTES)
            .map_err(|fault| Refusal::Fault { segment: Some(info.segment), fault })?;
        if bytes.len() >= SECTOR_BYTES && !matches!(probe(bytes), Probe::Nothing(_)) {
            return Ok(true);
        }
    }
    Ok(false)
}
