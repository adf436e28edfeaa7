//! Read-only access to a data directory for tools, whether or not its node is running.
//!
//! Inputs -> outputs: a data directory -> its configuration, its records, its state at any record.
//! Invariants: nothing is locked or changed; the log is validated by the same scan as in recovery.
//! Limits: a replay takes the memory of one machine. A running node may recycle segments under a
//! slow reader, which then fails and can try again.
//! Not here: damaged logs block by block (`gavel data journal verify`).

mod archive;
mod joined_archives;
mod log_reader;
pub(crate) mod log_reassembly;
mod replay;
mod replay_log_or_archive;

pub use super::truncated_records::read as read_orphans;
use super::{stored_config, vote_file};
use crate::node_kind;
use crate::poison::guarded_replay;
use crate::start::path_expansion::Origin;
use anyhow::{Context, Result, anyhow, bail, ensure};
pub(crate) use archive::Stands;
pub use archive::{Expected, Pruned, StoredArchive, Verified, head_text};
use gavel_book::Book;
use gavel_config::Settings;
use gavel_contract::{Discard, LogReader, Machine, OrderMachine, Plan, SegmentInfo};
use gavel_directory::Directory;
use gavel_io::clock::SystemClock;
use gavel_io::file_store::DataFiles;
use gavel_io::storage::TailingReader;
use gavel_io::zstd_codec::Zstd;
use gavel_journal::{LogPoint, Recovered};
use gavel_pipeline::{Given, StoresFound, Vouched, check_stores, snapshot};
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord, Stamp};
pub use log_reader::read_records;
pub use replay::{Moment, Played, Player, Span};
pub use replay_log_or_archive::History;
use std::path::{Path, PathBuf};

/// The hint in errors when a log does not match the configuration that a tool uses.
const OTHER_CONFIGURATION: &str = "(--config names its file)";

/// The text and the settings that a data directory was written under: those of `--config` if given,
/// else those kept in it, else the defaults, since the first release kept none.
///
/// # Errors
/// If the file cannot be read or is no configuration.
pub fn configuration(directory: &Path, given: Option<&Path>) -> Result<(String, Settings)> {
    let kept = directory.join(stored_config::NAME);
    let text = match given {
        Some(path) => Origin::flag("--config").text(path)?,
        None if kept.exists() => Origin::flag("the data directory").text(&kept)?,
        None => String::new(),
    };
    let settings = Settings::parse(&given.unwrap_or(&kept).display().to_string(), &text)?;
    Ok((text, settings))
}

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
    pub(crate) segment_bytes: u64,
    pub(crate) vote: Option<Vouched>,
}

/// The state after a record.
pub struct Replayed<M = Book> {
    /// Sessions and books.
    pub machine: Sessioned<M>,
    /// The stamp of the last applied record.
    pub last: Stamp,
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
    ///
    /// # Errors
    /// If the data directory cannot be listed.
    pub fn starts(&self) -> Result<Box<dyn DoubleEndedIterator<Item = LogPoint>>> {
        let mut files = DataFiles::new(&self.directory, 0);
        let mut codec = Zstd::new()?;
        let intact = snapshot::list(&mut files)?
            .into_iter()
            .filter_map(move |index| snapshot::check(&mut files, &mut codec, index).ok());
        Ok(Box::new(intact.map(|contents| contents.header.point).chain([LogPoint::ORIGIN])))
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

    /// Visits the records after `from`, and returns where the log ends.
    ///
    /// # Errors
    /// If recovery would refuse the log.
    pub fn read(&self, from: &LogPoint, visit: &mut dyn FnMut(&LogRecord)) -> Result<Recovered> {
        let mut reader = TailingReader::new(&self.directory)?;
        let mark = self.vote.as_ref().map(|vote| &vote.mark);
        let read = read_records(&mut reader, self.segment_bytes, from, mark, visit);
        read.map(|(end, _)| end).map_err(|why| anyhow!("{}: {why}", self.directory.display()))
    }

    /// Executes the log from a start up to record `until`, or to its end.
    ///
    /// # Errors
    /// If the log is a directory node's, is damaged before `until`, or was written under another
    /// configuration.
    pub fn replay(
        &self,
        settings: &Settings,
        range: (&LogPoint, Option<Index>),
    ) -> Result<Replayed> {
        node_kind::refuse_hosted(&self.directory).map_err(|why| anyhow!(why))?;
        self.replay_into(guarded_replay::book(&settings.plan.book), &settings.plan, range)
    }

    /// As [`Self::replay`], with the kind of machine that wrote the log. Returns the last record's
    /// stamp, the digest of all state, and the digest of the book or directory alone.
    pub(crate) fn digests(
        &self,
        settings: &Settings,
        range: (&LogPoint, Option<Index>),
    ) -> Result<(Stamp, [u64; 2])> {
        fn of<M: OrderMachine>(Replayed { machine, last }: Replayed<M>) -> (Stamp, [u64; 2]) {
            (last, [machine.node_digest(), machine.book_digest()])
        }
        if !node_kind::is_hosted(&self.directory) {
            return self.replay(settings, range).map(of);
        }
        let plan = node_kind::hosted_plan(settings);
        self.replay_into(Directory::default(), &plan, range).map(of)
    }

    /// Reads the stored reports and trades that a start would use. It removes the others, so it is
    /// for a copy of a data directory. The `original` shows whether the stores are full.
    pub(crate) fn check_stores(&self, original: Option<&Path>) -> Result<StoresFound> {
        let index = self.starts()?.next().map_or(Index(0), |start| start.last.index);
        if index == Index(0) || node_kind::is_hosted(&self.directory) {
            return Ok(StoresFound::Whole);
        }
        let (_, settings) = configuration(&self.directory, None)?;
        let plan = &settings.plan;
        let machine = self.restore(Book::new(&plan.book), plan, index)?;
        let mut files = DataFiles::new(&self.directory, 0);
        let mut codec = Zstd::new()?;
        let header = snapshot::header(&mut files, index).map_err(|why| anyhow!("{why}"))?;
        let original = original.map(|path| DataFiles::new(path, 0));
        Ok(check_stores(plan, (&machine, &header), (&mut files, original), &mut codec)?)
    }

    /// A machine with the state of the snapshot of this record; the empty state for record 0.
    fn restore<M: OrderMachine>(
        &self,
        empty: M,
        plan: &Plan,
        index: Index,
    ) -> Result<Sessioned<M>> {
        let mut machine = Sessioned::new(&plan.session, empty);
        if index > Index(0) {
            let mut files = DataFiles::new(&self.directory, 0);
            let mut codec = Zstd::new()?;
            let (given, clock) = (Given::of(plan), SystemClock::new());
            let read =
                snapshot::restore(&mut files, &mut codec, index, &given, &mut machine, &clock);
            if let Err(why) = read {
                let hint = if why.is_damage() { "" } else { OTHER_CONFIGURATION };
                bail!("{}: the snapshot of record {index}: {why} {hint}", self.directory.display());
            }
        }
        Ok(machine)
    }

    fn replay_into<M: OrderMachine>(
        &self,
        empty: M,
        plan: &Plan,
        (from, until): (&LogPoint, Option<Index>),
    ) -> Result<Replayed<M>> {
        let name = self.directory.display();
        let given = Given::of(plan);
        let mut last = from.last;
        let mut machine = self.restore(empty, plan, last.index)?;
        let mut differs = None;
        let read = self.read(from, &mut |record| {
            if differs.is_some() || until == Some(last.index) {
                return;
            }
            last = record.stamp;
            differs = given.admit(record, &mut machine).err();
            if differs.is_none() {
                machine.apply_whole(record, &mut Discard);
            }
        });
        if let Some(difference) = differs {
            bail!("{name}: record {} of the log {difference} {OTHER_CONFIGURATION}", last.index);
        }
        if until != Some(last.index) {
            read?;
        }
        Ok(Replayed { machine, last })
    }
}
