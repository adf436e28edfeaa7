//! Computes the floor: the first log segment that a snapshot or the archiver still needs.
//!
//! The shadow itself watches how many segments are kept for the archiver, whose thread may hang.

use gavel_contract::SegmentNo;
use gavel_link::{Counter, CounterWriter, Flag, FlagWriter};

#[derive(Debug)]
pub(super) struct Floor {
    published: CounterWriter<SegmentNo>,
    of_snapshots: SegmentNo,
    /// The first value that `of_snapshots` had in this process.
    at_start: Option<SegmentNo>,
    pub(super) hold: Option<Hold>,
}

/// What is kept only for the archive.
#[derive(Debug)]
pub(super) struct Hold {
    /// The first segment that the archive needs; 0 until the archiver has read its folder.
    pub(super) needed: Counter<SegmentNo>,
    pub(super) segments_max: u64,
    /// While this is set, `segments_max` frees nothing.
    pub(super) keeps_all: Flag,
    /// Set while the archive needs more than `segments_max` segments.
    pub(super) is_exceeded: FlagWriter,
}

impl Floor {
    pub(super) fn new(published: CounterWriter<SegmentNo>) -> Self {
        Self { published, of_snapshots: SegmentNo(0), at_start: None, hold: None }
    }

    /// Notes that no snapshot needs the log before this segment.
    pub(super) fn raise(&mut self, segment: SegmentNo) {
        self.of_snapshots = self.of_snapshots.max(segment);
        self.at_start.get_or_insert(segment);
        self.publish();
    }

    pub(super) fn publish(&mut self) {
        let most = self.of_snapshots.0;
        let at_start = self.at_start.map_or(0, |segment| segment.0);
        let floor = self.hold.as_mut().map_or(most, |hold| {
            let needed = hold.needed.read().0.min(most);
            let bound = most.saturating_sub(hold.segments_max);
            hold.is_exceeded.set(needed.max(at_start) < bound);
            if hold.keeps_all.is_set() { needed } else { needed.max(bound) }
        });
        if SegmentNo(floor) > self.published.at() {
            self.published.raise(SegmentNo(floor));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_link::{counter, flag};

    #[test]
    fn the_archive_holds_the_log_back_by_the_bound_at_most() {
        let (published, read) = counter();
        let (mut archiver, needed) = counter();
        let hold = Hold { needed, segments_max: 4, keeps_all: flag().1, is_exceeded: flag().0 };
        let mut floor = Floor { hold: Some(hold), ..Floor::new(published) };
        for (snapshots, needed, kept) in [(3, 0, 0), (5, 3, 3), (9, 3, 5), (9, 7, 7), (9, 12, 9)] {
            archiver.raise(SegmentNo(needed));
            floor.raise(SegmentNo(snapshots));
            assert_eq!(read.read(), SegmentNo(kept));
        }
    }

    #[test]
    fn a_hold_that_keeps_all_says_when_its_bound_is_exceeded_but_not_at_a_start() {
        let (published, read) = counter();
        let (mut archiver, needed) = counter();
        let (mut keeps_all_in, keeps_all) = flag();
        let (is_exceeded, seen) = flag();
        keeps_all_in.set(true);
        let hold = Hold { needed, segments_max: 4, keeps_all, is_exceeded };
        let mut floor = Floor { hold: Some(hold), ..Floor::new(published) };
        let steps = [(90, 0, false), (94, 90, false), (95, 90, true), (95, 91, false)];
        for (snapshots, needed, is_exceeded) in steps {
            archiver.raise(SegmentNo(needed));
            floor.raise(SegmentNo(snapshots));
            assert_eq!((read.read(), seen.is_set()), (SegmentNo(needed), is_exceeded));
        }
    }
}
