//! Where a member's log was truncated, for tools that read it block by block.

use gavel_contract::{LogReader, SegmentNo, StoreFault};
use gavel_journal::format::BlockKind;
use gavel_journal::inspect::{self, BlockSeen};
use gavel_types::Index;

/// The position of each truncation block, and the first record index that it cuts off.
#[derive(Debug, Default)]
pub(super) struct Truncations(Vec<((SegmentNo, u64), Index)>);

impl Truncations {
    /// Reads every block, and collects the truncations.
    ///
    /// # Errors
    /// If a segment cannot be read.
    pub(super) fn of(reader: &mut impl LogReader) -> Result<Self, StoreFault> {
        let mut truncations = Vec::new();
        inspect::blocks(reader, &mut |seen, _| {
            if seen.fields.kind == BlockKind::Truncation && seen.damage.is_none() {
                truncations.push(((seen.segment, seen.offset_bytes), seen.fields.first_index));
            }
        })?;
        Ok(Self(truncations))
    }

    /// True if a record of this block was cut off later.
    pub(super) fn cut(&self, seen: &BlockSeen, record: Index) -> bool {
        let at = (seen.segment, seen.offset_bytes);
        self.0.iter().any(|(truncation, first)| *truncation > at && record >= *first)
    }
}
