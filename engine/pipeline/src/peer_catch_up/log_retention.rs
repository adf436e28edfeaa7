//! Delays log compaction for lagging members, within a bound.
//!
//! Inputs -> outputs: the first segment that snapshots need, the one that members need -> the first
//! segment that the journal keeps.
//! Invariants: the first kept segment never falls, and is never above what snapshots need.
//! Limits: `retain_bytes`, except for a member that catches up from a snapshot. A restart releases
//! the segments that were kept for members.

use gavel_contract::{ClusterPlan, Plan, SegmentNo};
use gavel_link::{Counter, CounterWriter, counter};

pub(crate) struct Retention {
    of_snapshots: Counter<SegmentNo>,
    floor: CounterWriter<SegmentNo>,
    segments_max: u64,
}

impl Retention {
    /// Inserts retention between the shadow and the journal, by replacing the journal's `floor`.
    pub(crate) fn before(floor: &mut Counter<SegmentNo>, plan: &Plan, of: &ClusterPlan) -> Self {
        let (writer, reader) = counter();
        let segments_max = of.retain_bytes / plan.journal.segment_bytes;
        Self { of_snapshots: core::mem::replace(floor, reader), floor: writer, segments_max }
    }

    /// The first segment that is kept.
    pub(super) fn floor(&self) -> SegmentNo {
        self.floor.at()
    }

    /// Raises the floor. Segments from `needed` on are kept within the bound, and those from `held`
    /// on regardless of it.
    pub(super) fn keep_from(&mut self, needed: SegmentNo, held: Option<SegmentNo>) {
        let most = self.of_snapshots.read().0;
        let floor = SegmentNo(needed.0.clamp(most.saturating_sub(self.segments_max), most));
        let floor = held.map_or(floor, |held| floor.min(held));
        if floor > self.floor() {
            self.floor.raise(floor);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_member_holds_the_log_back_by_the_bound_at_most() {
        let (mut shadow, of_snapshots) = counter();
        let mut retention = Retention { of_snapshots, floor: counter().0, segments_max: 4 };
        for (snapshots, needed, floor) in [(5, 3, 3), (9, 3, 5), (9, 12, 9), (10, 1, 9)] {
            shadow.raise(SegmentNo(snapshots));
            retention.keep_from(SegmentNo(needed), None);
            assert_eq!(retention.floor(), SegmentNo(floor));
        }
        shadow.raise(SegmentNo(50));
        retention.keep_from(SegmentNo(1), Some(SegmentNo(11)));
        assert_eq!(retention.floor(), SegmentNo(11), "but one that catches up holds all it needs");
    }
}
