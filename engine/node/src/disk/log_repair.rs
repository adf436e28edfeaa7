//! Gives a damaged log back the records that it had, when no primary can send them.
//!
//! ```text
//! the blocks after the damage, the archive, peers' logs -> the file `log-repair` -> restart
//!                                                       -> appended to the log before recovery
//! ```
//!
//! Invariants: the records are found backwards from the last one that the log had, whose term and
//! index name all before it. So the node gets exactly its own log back, committed or not, and
//! decides nothing. The file is durable before a block is overwritten, and is removed after the log
//! is durable, so an interrupted repair is continued.
//! Limits: the records after the damage are held in memory, compressed. [`PART_RECORDS_MAX`].
//! Not here: when a member repairs its log, and how it asks its peers (cluster/log_repair.rs).

use crate::events::event;
use anyhow::{Context, Result, ensure};
use gavel_config::Settings;
use gavel_contract::SegmentNo;
use gavel_history::data_directory::vote_file;
use gavel_history::log::StoredLog;
use gavel_history::sources::Source;
use gavel_io::atomic_file::{Care, replace};
use gavel_io::storage::{LogDirectory, TailingReader, segment_file_name};
use gavel_journal::offline_append::Appender;
use gavel_journal::recovery::{Place, scan_member};
use gavel_journal::{LogPoint, Recovered};
use gavel_link::LogPosition;
use gavel_types::{Index, LogId, LogRecord, Stamp, Term};
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes};

const NAME: &str = "log-repair";
/// Most records in one [`Part`]. They fit into one answer of a peer.
const PART_RECORDS_MAX: u64 = 1 << 15;
/// The fastest ordinary level.
const ZSTD_LEVEL: i32 = 1;

/// The beginning of the file, which the records follow. All of it is compressed, with checksums.
#[derive(FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Head {
    /// The last record before the damage.
    after: Stamp,
    last: Index,
    commit: Index,
    /// 1 if the log had packed blocks.
    packs: u64,
}

/// Consecutive records of one term, as one source holds them. There is at least one.
pub(crate) struct Part {
    /// The term of the record before the first, if the source knows it.
    pub(crate) before: Option<Term>,
    /// The source knows that these records, and those before them, are committed up to this one.
    pub(crate) commit: Index,
    pub(crate) records: Vec<LogRecord>,
}

impl Part {
    /// The records that end with `last`, if the source has that one.
    pub(crate) fn of(source: &Source, last: LogId) -> Option<Self> {
        let extent = source.extents().filter(|it| it.has(last)).min_by_key(|it| it.first)?;
        let first = extent.first.max(Index(last.index.next().0.saturating_sub(PART_RECORDS_MAX)));
        let mut records = Vec::new();
        let read = source.read(extent, |record| {
            if (first..=last.index).contains(&record.stamp.index) {
                records.push(*record);
            }
        });
        let before = if first == extent.first { extent.before } else { Some(last.term) };
        read.ok().map(|()| Self { before, commit: extent.commit.min(last.index), records })
    }
}

/// A search for the records after a log's damage, from the last to the first.
pub(crate) struct Search {
    /// The node's own log, and its archive.
    sources: Vec<Source>,
    end: LogPoint,
    head: Head,
    /// The next record to ask for. It is `oldest` again while the term before that is unknown.
    wanted: LogId,
    oldest: Option<LogRecord>,
    /// The records from `oldest` on, as compressed parts, newest first.
    frames: Vec<Vec<u8>>,
}

impl Search {
    /// `None` if the node's log is not damaged.
    pub(crate) fn begin(settings: &Settings) -> Result<Option<Self>> {
        let data = &settings.data_dir;
        let (found, _) = scan(data)?;
        let end = found.point();
        let had = match found.damaged {
            Some(damaged) => damaged.floor,
            None if end.is_unsure() => Some(end.floor),
            None => return Ok(None),
        };
        let had = had.filter(|it| (end.last.index..LogPosition::INDEX_MAX).contains(&it.index));
        let wanted = had.context("the damage hides where the log ended")?;
        let own = Source::of_log(data)?;
        let packs = own.has_packed_blocks.into();
        let head = Head { after: end.last, last: wanted.index, commit: Index(0), packs };
        let is_early = |snapshot: &Stamp| snapshot.index <= end.last.index;
        let archive = settings.archive.as_ref();
        let archive = archive.and_then(|it| Source::of_own_archive(&it.dir, data, is_early).ok());
        let sources = [own].into_iter().chain(archive).collect();
        Ok(Some(Self { sources, end, head, wanted, oldest: None, frames: Vec::new() }))
    }

    /// Finds the rest of the records, and writes the file from which the next start repairs the
    /// log. After an error, it can be called again.
    pub(crate) fn finish(&mut self, ask_peers: &dyn Fn(LogId) -> Vec<Part>) -> Result<()> {
        let after = self.head.after;
        while self.wanted.index > after.index {
            let wanted = self.wanted;
            let is_found = self.oldest.is_some_and(|it| it.stamp.index == wanted.index);
            // A record of the same term needs no source to say that it comes before.
            let previous = LogId { index: Index(wanted.index.0 - 1), ..wanted };
            if is_found && previous == after.into() {
                self.wanted = previous;
                break;
            }
            let ids = [wanted].into_iter().chain(is_found.then_some(previous));
            let own = ids
                .clone()
                .flat_map(|id| self.sources.iter().filter_map(move |it| Part::of(it, id)));
            let adds = |part: &Part| {
                !is_found || part.before.is_some() || part.records[0].stamp.index < wanted.index
            };
            let part = own.chain(ids.flat_map(ask_peers)).find(adds);
            let missing = if is_found { previous.index } else { wanted.index };
            self.take(
                part.with_context(|| format!("no intact copy of record {missing} is in reach"))?,
            )?;
        }
        let connects = self.wanted == after.into()
            && self.oldest.is_none_or(|oldest| follows(oldest.stamp, after));
        ensure!(connects, "the records after the damage do not continue record {}", after.index);
        // A later primary may have committed other records than the log had.
        ensure!(
            self.end.commit <= self.head.commit.max(after.index),
            "no copy confirms that record {} is committed",
            self.end.commit
        );
        let mut file = compress(self.head.as_bytes())?;
        self.frames.iter().rev().for_each(|frame| file.extend_from_slice(frame));
        Ok(replace(&self.sources[0].folder.join(NAME), &file, Care::DurablePrivate)?)
    }

    fn take(&mut self, Part { before, commit, mut records }: Part) -> Result<()> {
        let after = self.head.after.index;
        let Stamp { index: first, term, .. } = records[0].stamp;
        let mut is_consistent = records.windows(2).all(|it| follows(it[1].stamp, it[0].stamp));
        if let Some(oldest) = self.oldest {
            records.pop_if(|last| *last == oldest);
            is_consistent &= records.last().is_none_or(|last| follows(oldest.stamp, last.stamp));
        }
        ensure!(is_consistent, "the copies of record {} differ", self.wanted.index);
        records.retain(|record| record.stamp.index > after);
        self.frames.push(compress(records.as_bytes())?);
        self.oldest = records.first().copied().or(self.oldest);
        self.head.commit = self.head.commit.max(commit);
        self.wanted = match before {
            _ if first <= after => LogId { term, index: after },
            Some(term) => LogId { term, index: Index(first.0 - 1) },
            None => LogId { term, index: first },
        };
        Ok(())
    }
}

fn follows(next: Stamp, last: Stamp) -> bool {
    next.index == last.index.next() && next.term >= last.term && next.time >= last.time
}

fn compress(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut encoder = zstd::Encoder::new(Vec::new(), ZSTD_LEVEL)?;
    encoder.include_checksum(true)?;
    encoder.write_all(bytes)?;
    encoder.finish()
}

/// Where recovery ends the log, and the size of its segments.
fn scan(data: &Path) -> Result<(Recovered, u64)> {
    let log = StoredLog::open(data)?;
    let start = log.newest_start()?;
    let mark = log.vote.map(|vote| vote.mark).unwrap_or_default();
    let mut reader = TailingReader::new(data)?;
    Ok((
        scan_member(&mut reader, log.segment_bytes, &start, &mark, &mut |_| ())?,
        log.segment_bytes,
    ))
}

/// Appends the records that a [`Search`] has found. False if there is no such file.
pub(crate) fn apply(directory: &mut LogDirectory) -> Result<bool> {
    let data = directory.path().to_owned();
    let path = data.join(NAME);
    if !path.exists() {
        return Ok(false);
    }
    if vote_file::is_member(&data)
        && let Err(why) = verify(&data)
    {
        event!(DiskDamage, "{} is damaged, so the repair begins again: {why}", path.display());
        fs::rename(&path, path.with_extension("damaged"))?;
        return Ok(false);
    }
    let (found, segment_bytes) = scan(&data)?;
    // A primary may have repaired a member's log since the file was written.
    if !vote_file::is_member(&data) || (found.point().is_unsure() && found.damaged.is_none()) {
        let appender = Appender::new(found.point(), directory.next_incarnation()?, segment_bytes);
        let appended = append(&data, &found.point(), appender);
        appended.with_context(|| format!("cannot repair the log from {}", path.display()))?;
    }
    fs::remove_file(path)?;
    File::open(data)?.sync_all()?;
    Ok(true)
}

/// Verifies every checksum of the file.
fn verify(data: &Path) -> io::Result<()> {
    zstd::stream::copy_decode(File::open(data.join(NAME))?, io::sink())
}

/// Appends the file's records after `end`, unless the log has gone another way.
fn append(data: &Path, end: &LogPoint, mut appender: Appender) -> Result<()> {
    verify(data)?;
    let mut file = zstd::Decoder::new(File::open(data.join(NAME))?)?;
    let mut head = Head::new_zeroed();
    file.read_exact(head.as_mut_bytes())?;
    let mut skipped = LogRecord { stamp: head.after, ..LogRecord::new_zeroed() };
    while skipped.stamp.index < end.last.index.min(head.last) {
        file.read_exact(skipped.as_mut_bytes())?;
    }
    if skipped.stamp != end.last || end.commit > head.commit.max(end.last.index) {
        return Ok(());
    }
    appender.commit = head.commit.max(end.commit);
    appender.packs = head.packs == 1;
    let mut segments = Segments { data, open: None };
    for done in (end.last.index.0..head.last.0).step_by(PART_RECORDS_MAX as usize) {
        let count = PART_RECORDS_MAX.min(head.last.0 - done);
        let mut records = vec![LogRecord::new_zeroed(); count as usize];
        file.read_exact(records.as_mut_bytes())?;
        let mut rest = &records[..];
        while !rest.is_empty() {
            segments.write(appender.block(&mut rest))?;
        }
    }
    segments.sync()?;
    segments.write(appender.seal())?;
    segments.sync()?;
    event!(
        DiskDamageRepaired,
        "the log was damaged after record {}, and is repaired up to its end, record {}. Check this \
         disk",
        head.after.index,
        head.last
    );
    Ok(())
}

/// Writes blocks into the existing segments of a data directory.
struct Segments<'a> {
    data: &'a Path,
    open: Option<(SegmentNo, File)>,
}

impl Segments<'_> {
    fn write(&mut self, (place, block): (Place, &[u8])) -> io::Result<()> {
        if let Some((_, file)) = self.open.as_ref().filter(|open| open.0 == place.segment) {
            return file.write_all_at(block, place.offset_bytes);
        }
        self.sync()?;
        let path = self.data.join(segment_file_name(place.segment));
        let (_, file) = self.open.insert((place.segment, File::options().write(true).open(path)?));
        file.write_all_at(block, place.offset_bytes)
    }

    fn sync(&self) -> io::Result<()> {
        self.open.as_ref().map_or(Ok(()), |(_, file)| file.sync_data())
    }
}
