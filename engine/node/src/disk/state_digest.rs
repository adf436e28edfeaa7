//! Replays a stopped node's log, and computes digests of the final state.
//!
//! Inputs -> outputs: a log directory and the configuration that it was written under -> digests.
//! Invariants: the log is locked during the replay if this process's user owns the directory.
//! Nothing is changed, except that leftovers of an interrupted start are removed, as a node would.
//! Limits: memory for one state machine, as configured.
//! Not here: repair.

use super::{force_single_node, offline};
use anyhow::{Result, bail, ensure};
use gavel_book::Book;
use gavel_config::Settings;
use gavel_contract::{Discard, LogReader, Machine};
use gavel_io::clock::SystemClock;
use gavel_io::file_store::DataFiles;
use gavel_io::storage::{LogDirectory, SegmentReader};
use gavel_io::zstd_codec::Zstd;
use gavel_journal::recovery::{self, LogPoint};
use gavel_pipeline::{Given, snapshot};
use gavel_session::Sessioned;
use gavel_types::{Body, LogRecord};
use serde::Serialize;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The state at the end of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LogDigest {
    /// Digest of all live orders, equal for two runs of the same commands (16 hex digits).
    pub book_digest: String,
    /// Digest of all state at `last_index` (16 hex digits).
    pub node_digest: String,
    /// Index of the last record.
    pub last_index: u64,
    /// Term of the last record.
    pub last_term: u64,
    /// Blocks read after the snapshot, if there is one, including blocks without records.
    pub blocks: u64,
    /// The session slots that were ever used, including those that are free now.
    pub sessions: u64,
    /// Describes a partly written end of the log, which recovery discards as never acknowledged.
    pub cut: Option<String>,
    /// On a cluster member: records at the end of the log that are not known to be committed. The
    /// digests include them.
    pub undecided: u64,
}

/// The settings of a configuration file, or the defaults.
pub fn settings(config: Option<&Path>) -> Result<Settings> {
    let Some(path) = config else { return Ok(Settings::embedded()) };
    let name = path.display().to_string();
    let text = gavel_text::read(path)?;
    Settings::parse(&name, &text).map_err(|error| anyhow::anyhow!("{error}"))
}

fn says_limits(record: &LogRecord) -> bool {
    matches!(record.command.parse(), Ok(Body::AdminStart(start)) if start.regime.get().has_limits())
}

fn empty(settings: &Settings) -> Sessioned<Book> {
    Sessioned::new(&settings.plan.session, Book::new(&settings.plan.book))
}

/// Restores the newest valid snapshot in `dir`, and replays the log after it. `on_record` is called
/// for each record.
///
/// # Errors
/// If `dir` holds no log, a node is using it, or recovery refuses it.
pub fn digest(dir: &Path, settings: &Settings, mut on_record: impl FnMut()) -> Result<LogDigest> {
    // Opening a directory that does not exist would create it.
    ensure!(dir.join("meta").is_file(), "{} is not a node's data directory", dir.display());
    // Only the owner can take the lock; root reads a service's directory without it.
    let owner = |path: &Path| path.metadata().map(|found| found.uid()).ok();
    let is_own = owner(dir) == owner(Path::new("/proc/self"));
    let _lock = is_own.then(|| LogDirectory::open(dir)).transpose()?;
    let mut machine = empty(settings);
    let mut files = DataFiles::new(dir, 0);
    let mut point = LogPoint::ORIGIN;
    let given = Given::of(&settings.plan);
    for index in snapshot::list(&mut files)? {
        let (mut codec, clock) = (Zstd::new()?, SystemClock::new());
        match snapshot::restore(&mut files, &mut codec, index, &given, &mut machine, &clock) {
            Ok(read) => {
                point = read.contents.header.point;
                break;
            }
            Err(why) if why.is_damage() => machine = empty(settings),
            Err(why) => bail!("{}: the snapshot of record {index}: {why}", dir.display()),
        }
    }
    let mut reader = SegmentReader::new(dir);
    let segment_bytes =
        offline::usual_bytes(&reader.segments()?).unwrap_or(settings.plan.journal.segment_bytes);
    let mut differs = None;
    let mut apply = |record: &LogRecord| {
        on_record();
        if differs.is_none() {
            let admitted = given.admit(record, &mut machine);
            // An older log that does not record its limits is replayed under the configured ones.
            differs = admitted.err().filter(|_| says_limits(record)).map(|why| (record.stamp, why));
        }
        if differs.is_none() {
            machine.apply_whole(record, &mut Discard);
        }
    };
    let read = match force_single_node::vouched(dir).map_err(|why| anyhow::anyhow!(why))? {
        None => recovery::scan(&mut reader, segment_bytes, &point, &mut apply).map(|end| (end, 0)),
        Some(vote) => {
            offline::read_records(&mut reader, segment_bytes, &point, Some(&vote.mark), &mut apply)
        }
    };
    if let Some((stamp, difference)) = differs {
        let dir = dir.display();
        let index = stamp.index;
        bail!("{dir}: record {index} of the log {difference} (--config names its file)");
    }
    let (recovered, undecided) = match read {
        Ok(read) => read,
        Err(refusal) => bail!("{}: {refusal}", dir.display()),
    };
    Ok(LogDigest {
        book_digest: show(machine.book_digest()),
        node_digest: show(machine.node_digest()),
        last_index: recovered.last.index.0,
        last_term: recovered.last.term.0,
        blocks: recovered.blocks,
        sessions: machine.sessions().len() as u64,
        cut: recovered.cut.map(|cut| cut.to_string()),
        // On a single node every durable record is committed.
        undecided: if force_single_node::is_member(dir) { undecided } else { 0 },
    })
}

/// Formats a digest as 16 hex digits.
pub fn show(digest: u64) -> String {
    format!("{digest:016x}")
}
