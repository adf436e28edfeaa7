//! Lists a data directory's segments, snapshots and possible recovery points.
//!
//! Inputs -> outputs: a data directory -> a [`Survey`].
//! Invariants: nothing is locked or changed; what is missing or damaged is a value, not an error.
//! Limits: a few words of memory for each segment and snapshot.
//! Not here: what is in the blocks.

use super::Which;
use crate::progress;
use anyhow::{Result, anyhow, ensure};
use gavel_contract::{LogReader, SegmentInfo, SegmentNo};
use gavel_history::data_directory::vote_file;
use gavel_history::log::{read_records, usual_bytes};
use gavel_io::file_store::DataFiles;
use gavel_io::storage::SegmentReader;
use gavel_io::zstd_codec::Zstd;
use gavel_journal::format::{BlockKind, DurableMark};
use gavel_journal::inspect::{self, BlockSeen, RecordsSeen};
use gavel_journal::recovery::{self, LogPoint, Recovered, Refusal};
use gavel_pipeline::snapshot;
use gavel_types::Index;
use std::path::PathBuf;

/// A snapshot whose header was read.
pub(super) struct SnapshotSeen {
    pub(super) index: Index,
    /// The log position after the snapshot, or why the snapshot cannot be read.
    pub(super) point: Result<LogPoint, String>,
}

/// One possible recovery, and its result.
pub(super) struct Way {
    /// The snapshot that the recovery starts from; None for the log's beginning.
    pub(super) snapshot: Option<Index>,
    pub(super) from: LogPoint,
    pub(super) end: Result<Recovered, Refusal>,
}

impl Way {
    pub(super) fn name(&self) -> String {
        self.snapshot.map_or("the log's beginning".to_owned(), |i| format!("the snapshot of {i}"))
    }
}

/// The files of a data directory.
pub(super) struct Survey {
    pub(super) dir: PathBuf,
    pub(super) segment_bytes: u64,
    pub(super) segments: Vec<SegmentInfo>,
    /// Newest first.
    pub(super) snapshots: Vec<SnapshotSeen>,
    /// On a cluster member, how far its log is known to be durable, according to its vote file.
    vote: Option<DurableMark>,
    /// On a cluster member, each truncation block's position and the first index that it cuts off.
    truncations: Vec<((SegmentNo, u64), Index)>,
}

impl Survey {
    /// Lists the data directory, and reads the snapshots' headers.
    ///
    /// # Errors
    /// If it cannot be listed, or holds no segments.
    pub(super) fn of(which: &Which) -> Result<Self> {
        let dir = which.dir.clone();
        let is_other = dir.exists() && !dir.is_dir();
        ensure!(
            !is_other,
            "{} is not a directory: name a node's data directory, or a copy of it",
            dir.display()
        );
        let mut segments = SegmentReader::new(&dir).segments()?;
        segments.sort_unstable_by_key(|info| info.segment);
        let name = dir.display();
        ensure!(!segments.is_empty(), "{name} holds no log: there is no file wal-*.seg in it");
        let segment_bytes = which.segment_bytes.or_else(|| usual_bytes(&segments)).unwrap_or(0);
        ensure!(
            segment_bytes > 0 && segment_bytes.is_multiple_of(4_096),
            "{name}: {segment_bytes} bytes is not a valid segment size (a multiple of 4,096); \
             give the node's configured size with --segment-bytes"
        );
        let mut files = DataFiles::new(&dir, 0);
        let snapshots = snapshot::list(&mut files)?.into_iter().map(|index| {
            let header = snapshot::header(&mut files, index);
            let point = header.map(|header| header.point).map_err(|why| why.to_string());
            SnapshotSeen { index, point }
        });
        let snapshots = snapshots.collect();
        let vote = vote_file::vouched(&dir).map_err(|why| anyhow!(why))?.map(|vote| vote.mark);
        let mut truncations = Vec::new();
        if vote.is_some() {
            inspect::blocks(&mut SegmentReader::new(&dir), &mut |seen, _| {
                if seen.fields.kind == BlockKind::Truncation && seen.damage.is_none() {
                    truncations.push(((seen.segment, seen.offset_bytes), seen.fields.first_index));
                }
            })?;
        }
        Ok(Self { dir, segment_bytes, segments, snapshots, vote, truncations })
    }

    /// Verifies the checksums of every snapshot whose header is valid.
    ///
    /// # Errors
    /// If there is no memory to unpack them.
    pub(super) fn check_snapshots(&mut self) -> Result<()> {
        let mut files = DataFiles::new(&self.dir, 0);
        let mut codec = Zstd::new()?;
        let bar = progress::bar(self.snapshots.len() as u64, "snapshots");
        for seen in self.snapshots.iter_mut().filter(|seen| seen.point.is_ok()) {
            if let Err(why) = snapshot::check(&mut files, &mut codec, seen.index) {
                seen.point = Err(why.to_string());
            }
            bar.inc(1);
        }
        bar.finish_and_clear();
        Ok(())
    }

    /// True if a record of this block was cut off later.
    pub(super) fn is_cut(&self, seen: &BlockSeen, record: Index) -> bool {
        let at = (seen.segment, seen.offset_bytes);
        self.truncations.iter().any(|(truncation, first)| *truncation > at && record >= *first)
    }

    /// Runs recovery from each readable snapshot, newest first, or from the log's beginning if
    /// there is none.
    pub(super) fn ways(&self) -> Vec<Way> {
        let good = self.snapshots.iter().filter_map(|seen| {
            let point = seen.point.as_ref().ok()?;
            Some((Some(seen.index), *point))
        });
        let mut starts: Vec<_> = good.collect();
        if starts.is_empty() {
            starts.push((None, LogPoint::ORIGIN));
        }
        let scanned = starts.into_iter().map(|(snapshot, from)| {
            let mut reader = SegmentReader::new(&self.dir);
            let bytes = self.segment_bytes;
            let end = match &self.vote {
                None => recovery::scan(&mut reader, bytes, &from, &mut |_| ()),
                Some(mark) => read_records(&mut reader, bytes, &from, Some(mark), &mut |_| ())
                    .map(|(end, _)| end),
            };
            Way { snapshot, from, end }
        });
        scanned.collect()
    }

    /// Passes every block to `show`, with a progress bar.
    ///
    /// # Errors
    /// If a segment cannot be read.
    pub(super) fn blocks(&self, show: &mut impl FnMut(&BlockSeen, RecordsSeen<'_>)) -> Result<()> {
        let total = self.segments.iter().map(|info| info.bytes).sum();
        let bar = progress::bar(total, "reading");
        let mut before = std::collections::BTreeMap::new();
        let mut sum = 0;
        for info in &self.segments {
            before.insert(info.segment, sum);
            sum += info.bytes;
        }
        let read = inspect::blocks(&mut SegmentReader::new(&self.dir), &mut |seen, records| {
            let base = before.get(&seen.segment).copied().unwrap_or(0);
            bar.set_position(base + seen.offset_bytes);
            show(seen, records);
        });
        bar.finish_and_clear();
        Ok(read?)
    }

    /// The first of the consecutive segments that end with the last one. Segments before a gap in
    /// the numbers were freed.
    pub(super) fn row_begins(&self) -> SegmentNo {
        let mut rows = self.segments.chunk_by(|a, b| a.segment.0 + 1 == b.segment.0);
        rows.next_back().expect("a survey has segments")[0].segment
    }
}

/// True if a block lies at or after the end that recovery found.
pub(super) fn is_behind(seen: &BlockSeen, end: &Recovered) -> bool {
    (seen.segment, seen.offset_bytes) >= (end.end.segment, end.end.offset_bytes)
}
