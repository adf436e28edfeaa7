//! The log of a data directory, read by the same scan as at a node's start.
//!
//! Invariants: nothing is locked or changed.
//! Limits: a running node may recycle segments under a slow reader, which then fails and can try
//! again.
//! Not here: the records beyond a damaged block (sources).

mod reader;

pub use reader::read_records;

use crate::data_directory::vote_file;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_contract::{LogReader, SegmentInfo};
use gavel_io::file_store::DataFiles;
use gavel_io::storage::TailingReader;
use gavel_io::zstd_codec::Zstd;
use gavel_journal::{LogPoint, Recovered};
use gavel_pipeline::{Vouched, snapshot};
use gavel_types::LogRecord;
use std::path::{Path, PathBuf};

/// The hint in errors when a log does not match the configuration that a tool uses.
pub(crate) const OTHER_CONFIGURATION: &str = "(--config names its file)";

/// The most common segment length; on a tie, the greater.
#[must_use]
pub fn usual_bytes(segments: &[SegmentInfo]) -> Option<u64> {
    let count = |bytes: u64| segments.iter().filter(|info| info.bytes == bytes).count();
    let lengths = segments.iter().map(|info| info.bytes);
    lengths.max_by_key(|bytes| (count(*bytes), *bytes))
}

/// The log and the snapshots of one data directory.
#[derive(Debug)]
pub struct StoredLog {
    directory: PathBuf,
    pub segment_bytes: u64,
    pub vote: Option<Vouched>,
}

impl StoredLog {
    /// Opens the data directory of a matching node or a directory node.
    ///
    /// # Errors
    /// If it cannot be read, or holds no log.
    pub fn open(directory: &Path) -> Result<Self> {
        let name = directory.display();
        let segment_bytes = usual_bytes(&TailingReader::new(directory)?.segments()?)
            .with_context(|| format!("{name} holds no log: name a node's data directory"))?;
        ensure!(
            segment_bytes > 0 && segment_bytes.is_multiple_of(4_096),
            "the segments in {name} are cut short: see `gavel data journal verify`"
        );
        let vote = vote_file::vouched(directory).map_err(|why| anyhow!(why))?;
        Ok(Self { directory: directory.into(), segment_bytes, vote })
    }

    /// The points where a replay may begin, newest first: after each intact snapshot, then the
    /// log's origin, whose segments may have been recycled.
    fn starts(&self) -> Result<impl DoubleEndedIterator<Item = LogPoint>> {
        let mut files = DataFiles::new(&self.directory, 0);
        let mut codec = Zstd::new()?;
        let intact = snapshot::list(&mut files)?
            .into_iter()
            .filter_map(move |index| snapshot::check(&mut files, &mut codec, index).ok());
        Ok(intact.map(|contents| contents.header.point).chain([LogPoint::ORIGIN]))
    }

    /// The oldest starting point from which the log can be read to its end.
    ///
    /// # Errors
    /// If there is none: the error from the newest starting point.
    pub fn oldest_start(&self) -> Result<LogPoint> {
        let mut refused = None;
        for start in self.starts()?.rev() {
            match self.read(&start, &mut |_| ()) {
                Ok(_) => return Ok(start),
                Err(error) => refused = Some(error),
            }
        }
        Err(refused.expect("the origin is always tried"))
    }

    /// The point from which a node would start.
    ///
    /// # Errors
    /// If the data directory cannot be listed.
    pub fn newest_start(&self) -> Result<LogPoint> {
        Ok(self.starts()?.next().unwrap_or(LogPoint::ORIGIN))
    }

    /// Visits the records after `from`, and returns where the log ends.
    ///
    /// # Errors
    /// If recovery would refuse the log.
    pub fn read(&self, from: &LogPoint, visit: &mut dyn FnMut(&LogRecord)) -> Result<Recovered> {
        self.read_counting(from, visit).map(|(end, _)| end)
    }

    /// As [`Self::read`]. Also returns how many records at the end are not known to be committed.
    pub(crate) fn read_counting(
        &self,
        from: &LogPoint,
        visit: &mut dyn FnMut(&LogRecord),
    ) -> Result<(Recovered, u64)> {
        let mut reader = TailingReader::new(&self.directory)?;
        let mark = self.vote.as_ref().map(|vote| &vote.mark);
        let read = read_records(&mut reader, self.segment_bytes, from, mark, visit);
        read.map_err(|why| anyhow!("{}: {why}", self.directory.display()))
    }
}
