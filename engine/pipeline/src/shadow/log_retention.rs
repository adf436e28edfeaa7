//! Computes the floor: the first log segment that a snapshot or the archiver still needs.
//!
//! The shadow limits how many segments are kept for the archiver, whose thread may hang.

use gavel_contract::SegmentNo;
use gavel_link::{Counter, CounterWriter};

#[derive(Debug)]
pub(super) struct Floor {
    published: CounterWriter<SegmentNo>,
    of_snapshots: SegmentNo,
    /// The first segment that the archive needs, and the most segments that are kept only for the
    /// archive.
    pub(super) hold: Option<(Counter<SegmentNo>, u64)>,
}

impl Floor {
    pub(super) fn new(published: CounterWriter<SegmentNo>) -> Self {
        Self { published, of_snapshots: SegmentNo(0), hold: None }
    }

    /// Notes that no snapshot needs the log before this segment.
    pub(super) fn raise(&mut self, segment: SegmentNo) {
        self.of_snapshots = self.of_snapshots.max(segment);
        self.publish();
    }

    pub(super) fn publish(&mut self) {
        let most = self.of_snapshots.0;
        let floor = self.hold.as_ref().map_or(most, |(needed, segments_max)| {
            needed.read().0.clamp(most.saturating_sub(*segments_max), most)
        });
        if SegmentNo(floor) > self.published.at() {
            self.published.raise(SegmentNo(floor));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_link::counter;

    #[test]
    fn the_archive_holds_the_log_back_by_the_bound_at_most() {
        let (published, read) = counter();
        let (mut archiver, needed) = counter();
        let mut floor = Floor { hold: Some((needed, 4)), ..Floor::new(published) };
        for (snapshots, needed, kept) in [(3, 0, 0), (5, 3, 3), (9, 3, 5), (9, 7, 7), (9, 12, 9)] {
            archiver.raise(SegmentNo(needed));
            floor.raise(SegmentNo(snapshots));
            assert_eq!(read.read(), SegmentNo(kept));
        }
    }
}
