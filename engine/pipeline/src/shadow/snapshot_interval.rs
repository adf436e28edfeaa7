//! When the log has grown enough for the next snapshot.
//!
//! Only snapshots free segments for reuse, and a fresh segment is written twice. A lone order takes
//! a whole block, so the log's bytes count as well as its records.
//!
//! Invariants: a log of full blocks reaches the count of records first.
//! Not here: the other reasons for a snapshot (apply_loop.rs).

/// The bytes of log that count as one record. A record in a full block takes about half.
const RECORD_BYTES: u64 = 256;
/// Fewer segments never cause a snapshot: it would free too little.
const SEGMENTS_MIN: u64 = 4;
/// Nor do fewer bytes than this many times the last snapshot's: it would cost more than it saves.
const SNAPSHOT_SIZES_MIN: u64 = 8;

#[derive(Debug)]
pub(super) struct Interval {
    /// 0 if snapshots come only on request.
    pub(super) records: u64,
    pub(super) segment_bytes: u64,
    /// The uncompressed size of the last snapshot that this process wrote; 0 before the first.
    pub(super) snapshot_bytes: u64,
}

impl Interval {
    /// True if a snapshot is due so many records and segments after the newest.
    pub(super) fn is_over(&self, records: u64, segments: u64) -> bool {
        let bytes_min =
            self.records.saturating_mul(RECORD_BYTES).max(SNAPSHOT_SIZES_MIN * self.snapshot_bytes);
        let is_long = segments >= SEGMENTS_MIN && segments * self.segment_bytes >= bytes_min;
        self.records > 0 && records > 0 && (records >= self.records || is_long)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sparse_log_ends_the_interval_early_unless_the_snapshot_is_large() {
        let segments_until_due = |records, snapshot_bytes| {
            let interval = Interval { records, segment_bytes: 64 << 20, snapshot_bytes };
            (0..100).find(|segments| interval.is_over(segments * 16_384, *segments))
        };
        assert_eq!(segments_until_due(1_000_000, 1 << 20), Some(4));
        assert_eq!(segments_until_due(1_000_000, 128 << 20), Some(16));
        assert_eq!(segments_until_due(1_000_000, 1 << 30), Some(62), "by the count of records");
        assert_eq!(segments_until_due(10_000_000, 0), Some(39));
        assert_eq!([0, u64::MAX].map(|records| segments_until_due(records, 0)), [None; 2]);
    }
}
