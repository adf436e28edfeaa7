//! Recovers a cluster member's log. Damage is not fatal, because other members have copies.
//!
//! | what recovery's table says | what a member does |
//! |----------------------------|--------------------|
//! | clean end, torn: cut | the same |
//! | torn, and the vote file records that the block was durable | corrupt |
//! | corrupt | the log ends before the block, and is *unsure* up to `floor` |
//! | broken, refused | refused |
//!
//! An unsure node does not acknowledge records that it lacks, and does not vote for a log that ends
//! before `floor` (SAFETY 3). A record that it helped to commit thus stays protected until a leader
//! has resent it. The next block is a truncation that replaces the damaged block and carries
//! `floor`, so the state survives a restart. Its higher incarnation voids the old blocks after it
//! as evidence; if it is torn, they still count.
//!
//! Inputs -> outputs: a [`LogReader`], a point, the durable mark of the vote -> records and
//! truncations, in order, and [`Recovered`], or [`Refusal`].
//! Invariants: every durable record is returned, or the log is unsure and `floor` covers the
//! record.
//! Limits: intact blocks after the damaged one are not used: the leader sends their records again.
//! Not here: fetching the lost records from another member.

use super::{Corruption, LogPoint, Place, Recovered, Refusal, Scan, Step};
use crate::format::{BlockName, DurableMark, LogId, Probe, UNIT_BYTES};
use crate::journal::JournalStart;
use gavel_contract::{LogReader, SegmentNo};

/// A block that was durable and is now damaged. No later block was accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Damaged {
    pub place: Place,
    /// The evidence of the damage.
    pub how: Corruption,
    /// An upper bound of the log's end before the damage; None if the blocks do not give one.
    pub floor: Option<LogId>,
}

/// Reads a member's log from a point on. `vouched` is the durable mark in the node's vote file.
///
/// # Errors
/// [`Refusal`] if the log must not be used; the steps visited so far must then be discarded.
///
/// # Panics
/// If `segment_bytes` is not a multiple of 4,096.
pub fn scan_member<R: LogReader>(
    reader: &mut R,
    segment_bytes: u64,
    from: &LogPoint,
    vouched: &DurableMark,
    visit: &mut impl FnMut(Step<'_>),
) -> Result<Recovered, Refusal> {
    let mut scan = Scan::new(reader, segment_bytes, from)?;
    let read = scan.read(visit).and_then(|()| scan.check_vouched(vouched));
    match read {
        Err(Refusal::Corrupt { place, how }) => {
            let floor = scan.floor_behind(place, how)?;
            scan.found.cut = None;
            scan.found.damaged = Some(Damaged { place, how, floor });
        }
        other => other?,
    }
    Ok(scan.close())
}

impl<R: LogReader> Scan<'_, R> {
    /// Reports corruption if the vote file marks a block beyond the end durable. A mark of another
    /// generation is ignored: the log may have been truncated since.
    fn check_vouched(&self, vouched: &DurableMark) -> Result<(), Refusal> {
        let place = self.point.end;
        let block_seq = vouched.block_seq;
        let is_of_this = vouched.position.generation == self.point.marked.generation;
        if is_of_this && block_seq >= place.block_seq {
            return Err(Refusal::Corrupt { place, how: Corruption::Vouched { block_seq } });
        }
        Ok(())
    }

    /// An upper bound of the log's end, from the headers at and after a damaged block. Blocks left
    /// behind by an earlier cut may make it too high, which is safe.
    fn floor_behind(&mut self, place: Place, how: Corruption) -> Result<Option<LogId>, Refusal> {
        let expected = self.point.expected();
        let mut floor = self.point.floor;
        // The damaged block's own header is good, or a later block followed it.
        let mut is_known = matches!(how, Corruption::Payload);
        for segment in place.segment.0..=self.last_segment.0 {
            let from = if segment == place.segment.0 { place.offset_bytes } else { 0 };
            for offset_bytes in (from..self.segment_bytes).step_by(UNIT_BYTES) {
                let Probe::Header(fields) = self.probe(SegmentNo(segment), offset_bytes)? else {
                    continue;
                };
                let BlockName { incarnation, block_seq } = fields.name;
                if incarnation < expected.incarnation || block_seq < expected.block_seq {
                    continue;
                }
                is_known |= fields.durable.block_seq >= expected.block_seq;
                floor = floor.max(LogId { term: fields.term, index: fields.last_index() });
            }
        }
        Ok(is_known.then_some(floor))
    }
}

impl Recovered {
    /// The state from which a journal continues a member's damaged log. Its first block is a
    /// truncation that records `floor`.
    ///
    /// # Errors
    /// As [`Recovered::start`].
    pub fn start_unsure(&self, incarnation: u64, floor: LogId) -> Result<JournalStart, Refusal> {
        let start = self.start(incarnation)?;
        Ok(JournalStart { floor: floor.max(self.floor), is_mended: true, ..start })
    }
}
