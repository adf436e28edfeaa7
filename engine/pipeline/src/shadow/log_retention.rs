//! Computes the floor: the first log segment that a snapshot or the archiver still needs.
//!
//! The shadow itself watches how many segments are kept for the archiver, whose thread may hang.
//!
//! Invariants: a segment is kept until this node's archive or another member's has its records.

use gavel_contract::SegmentNo;
use gavel_link::{Counter, CounterWriter, FlagWriter};
use gavel_types::Index;

#[derive(Debug)]
pub(super) struct Floor {
    published: CounterWriter<SegmentNo>,
    of_snapshots: SegmentNo,
    /// No record before the segment `of_snapshots` is later than this one.
    newest: Index,
    /// The first value that `of_snapshots` had in this process.
    at_start: Option<SegmentNo>,
    pub(super) hold: Option<Hold>,
}

/// What is kept only for the archive.
#[derive(Debug)]
pub(super) struct Hold {
    /// The first segment that the archive needs; 0 until the archiver has read its folder.
    needed: Counter<SegmentNo>,
    /// So many are kept even if another member has archived them.
    segments_max: u64,
    /// Other members have archived the records that this archive lacks, up to this index.
    elsewhere: Counter,
    /// They have those before this segment.
    released: SegmentNo,
    /// The next value of `released`, and the index that `elsewhere` must reach for it.
    awaited: Option<(SegmentNo, Index)>,
    /// Set while more than `segments_max` segments are in no archive.
    is_exceeded: FlagWriter,
}

impl Hold {
    pub(super) fn new(
        needed: Counter<SegmentNo>,
        segments_max: u64,
        elsewhere: Counter,
        is_exceeded: FlagWriter,
    ) -> Self {
        Self { needed, segments_max, elsewhere, released: SegmentNo(0), awaited: None, is_exceeded }
    }

    /// Notes how far other members have come. `latest` is the snapshots' floor and newest index.
    fn release(&mut self, latest: (SegmentNo, Index)) {
        let reached = Index(self.elsewhere.read());
        for (segment, index) in self.awaited.take().into_iter().chain([latest]) {
            if index <= reached {
                self.released = segment;
            } else {
                self.awaited.get_or_insert((segment, index));
            }
        }
    }
}

impl Floor {
    pub(super) fn new(published: CounterWriter<SegmentNo>) -> Self {
        Self { published, of_snapshots: SegmentNo(0), newest: Index(0), at_start: None, hold: None }
    }

    /// Notes that no snapshot needs the log before this segment. `newest` is the last snapshot.
    pub(super) fn raise(&mut self, segment: SegmentNo, newest: Index) {
        self.of_snapshots = self.of_snapshots.max(segment);
        self.newest = self.newest.max(newest);
        self.at_start.get_or_insert(segment);
        self.publish();
    }

    /// True if log is held back for the archive, and this segment is kept.
    pub(super) fn holds(&self, segment: SegmentNo) -> bool {
        self.published.at() < self.of_snapshots && self.published.at() <= segment
    }

    pub(super) fn publish(&mut self) {
        let most = self.of_snapshots;
        let at_start = self.at_start.unwrap_or(SegmentNo(0));
        let floor = self.hold.as_mut().map_or(most, |hold| {
            hold.release((most, self.newest));
            let needed = hold.needed.read().min(most);
            let bound = SegmentNo(most.0.saturating_sub(hold.segments_max));
            hold.is_exceeded.set(needed.max(hold.released).max(at_start) < bound);
            needed.max(hold.released.min(bound))
        });
        if floor > self.published.at() {
            self.published.raise(floor);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_link::{counter, flag};

    /// Each step has the snapshots' floor, the segment that the archive needs, and the index that
    /// others have archived. Returns the floor, and whether a bound of 4 segments is exceeded.
    fn floors<const N: usize>(steps: [(u64, u64, u64); N]) -> [(u64, bool); N] {
        let (published, read) = counter();
        let (mut archiver, needed) = counter();
        let (mut others, elsewhere) = counter();
        let (is_exceeded, seen) = flag();
        let hold = Some(Hold::new(needed, 4, elsewhere, is_exceeded));
        let mut floor = Floor { hold, ..Floor::new(published) };
        steps.map(|(snapshots, needed, archived)| {
            archiver.raise(SegmentNo(needed));
            others.raise(archived);
            floor.raise(SegmentNo(snapshots), Index(100 * snapshots));
            (read.read().0, seen.is_set())
        })
    }

    #[test]
    fn beside_another_archive_the_log_is_held_back_by_the_bound_at_most() {
        let steps = [(3, 0, 300), (5, 3, 500), (9, 3, 900), (9, 7, 900), (9, 12, 900)];
        assert_eq!(floors(steps), [0, 3, 5, 7, 9].map(|floor| (floor, false)));
    }

    #[test]
    fn a_lone_archive_keeps_all_and_its_bound_is_exceeded_but_not_at_a_start() {
        let steps = [(90, 0, 0), (94, 90, 0), (95, 90, 0), (95, 91, 0)];
        assert_eq!(floors(steps), [(0, false), (90, false), (90, true), (91, false)]);
    }

    #[test]
    fn another_archive_frees_no_log_beyond_its_last_record() {
        let steps = [(1, 1, 100), (7, 1, 100), (9, 1, 700), (12, 1, 700), (12, 1, 1_200)];
        assert_eq!(floors(steps), [(1, false), (1, true), (5, false), (7, true), (8, false)]);
    }
}
