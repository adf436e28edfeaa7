//! Segments that the log no longer needs: which one is reused, and which are removed.
//!
//! A reused segment needs no pre-writing. A removal can hold up the log's writes for a long time,
//! above all on a file system mounted with `discard`. So the log keeps one freed segment for each
//! segment in use. That supply lasts until the next snapshot frees more.
//!
//! Inputs -> outputs: a directory and the first segment still needed -> segments below it.
//! Limits: on a nearly full disk only `freed_segments_max` are kept.
//! Not here: when a segment is removed (segment_preallocation.rs).

use super::error_diagnosis::attempt;
use super::segment_file;
use super::segment_preallocation::Site;
use crate::faults::Step;
use gavel_contract::{SegmentInfo, SegmentNo, StoreFault};

/// The segments below the first one that is needed.
#[derive(Debug, Default)]
pub(super) struct Freed {
    /// The freed segments that have the right size for reuse, oldest first.
    whole: Vec<SegmentNo>,
    useless: Vec<SegmentNo>,
    /// The number of segments that the log still uses.
    needed: usize,
}

impl Freed {
    pub(super) fn list(site: &Site, free_below: SegmentNo) -> Result<Self, StoreFault> {
        if free_below.0 <= 1 {
            return Ok(Self::default());
        }
        Ok(Self::among(&segment_file::list(&site.directory)?, free_below, site.segment_bytes))
    }

    fn among(listed: &[SegmentInfo], free_below: SegmentNo, segment_bytes: u64) -> Self {
        let mut freed = Self::default();
        for info in listed {
            match (info.segment < free_below, info.bytes == segment_bytes) {
                (true, true) => freed.whole.push(info.segment),
                (true, false) => freed.useless.push(info.segment),
                (false, _) => freed.needed += 1,
            }
        }
        freed
    }

    /// The segment to reuse next.
    pub(super) fn oldest(&self) -> Option<SegmentNo> {
        self.whole.first().copied()
    }

    /// The segments to remove, in order. Up to `kept_min` reusable ones stay even on a full disk.
    pub(super) fn surplus(self, kept_min: usize, is_short_of_room: bool) -> Vec<SegmentNo> {
        let kept = if is_short_of_room { kept_min } else { kept_min.max(self.needed) };
        let more = self.whole.len().saturating_sub(kept);
        [&self.useless[..], &self.whole[..more]].concat()
    }
}

pub(super) fn remove(site: &Site, segment: SegmentNo) -> Result<(), StoreFault> {
    let path = site.directory.join(segment_file::file_name(segment));
    attempt(Step::Remove, "removing", &path, || std::fs::remove_file(&path))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The segments to remove from a log of segments 1 to 10, of which number 2 has the wrong size.
    fn surplus(free_below: u64, is_short_of_room: bool) -> Vec<u64> {
        let info = |n| SegmentInfo { segment: SegmentNo(n), bytes: if n == 2 { 1 } else { 64 } };
        let listed: Vec<_> = (1..=10).map(info).collect();
        let freed = Freed::among(&listed, SegmentNo(free_below), 64);
        freed.surplus(2, is_short_of_room).iter().map(|segment| segment.0).collect()
    }

    #[test]
    fn as_many_freed_segments_are_kept_as_the_log_has_in_use() {
        assert_eq!(surplus(6, false), [2]);
        assert_eq!(surplus(8, false), [2, 1, 3, 4]);
        assert_eq!(surplus(10, false), [2, 1, 3, 4, 5, 6, 7]);
    }

    #[test]
    fn a_nearly_full_disk_gets_its_room_back() {
        assert_eq!(surplus(6, true), [2, 1, 3]);
    }
}
