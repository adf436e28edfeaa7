//! One copy of a venue's log: an archive or a data directory.
//!
//! Invariants: a part that fails to be read is noted, and is not offered again.

use super::{Chain, Extent, Location, Snapshot, intact_block_scan};
use crate::archive::StoredArchive;
use crate::archive::folder::Folder;
use crate::data_directory::{ARCHIVE_HEAD, executor_progress, vote_file};
use crate::guarded_replay;
use crate::log::{OTHER_CONFIGURATION, StoredLog};
use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_api::lock;
use gavel_book::Book;
use gavel_config::Settings;
use gavel_contract::{OrderMachine, Plan};
use gavel_io::clock::SystemClock;
use gavel_io::file_store::DataFiles;
use gavel_io::zstd_codec::Zstd;
use gavel_journal::LogPoint;
use gavel_pipeline::archive::{FileKind, Founding, Head, Header, Memo, Reader};
use gavel_pipeline::{Given, Vouched, snapshot};
use gavel_replication::each_limit;
use gavel_session::Sessioned;
use gavel_types::{Index, LogId, LogRecord, Stamp};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::{ControlFlow, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// Reports and trades are made again from an archive for at most this long before its end. A
/// session needs those of its last connection, which may lie before a long weekend.
pub const LOOK_BACK_NS: u64 = 7 * 86_400_000_000_000;

/// The records and states that a folder holds.
#[derive(Debug, Default)]
pub struct Source {
    /// What messages call it.
    pub name: String,
    pub folder: PathBuf,
    /// The last record that the source is known to have had, even if it is not intact.
    pub reach: LogId,
    /// True if damage hides how far the source went.
    pub(crate) is_end_hidden: bool,
    pub has_packed_blocks: bool,
    pub vote: Option<Vouched>,
    /// An archive's newest intact header; `None` for a data directory.
    pub head: Option<Header>,
    extents: Vec<Extent>,
    /// Oldest first.
    snapshots: Vec<Snapshot>,
    damaged: Mutex<BTreeMap<Location, String>>,
    /// The files of stored reports and trades that cannot be used, each with the reason.
    unusable_stores: Mutex<BTreeMap<String, String>>,
}

/// Repeats `attempt` for as long as it fails and has found more damage, which the next one avoids.
pub fn despite_damage<T>(sources: &[Source], mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let found = || sources.iter().map(|source| lock(&source.damaged).len()).sum::<usize>();
    loop {
        let before = found();
        let outcome = attempt();
        if outcome.is_ok() || found() == before {
            return outcome;
        }
    }
}

/// The configured plan or the default one, with the instruments and limits that archives record.
pub(crate) fn plan_for(sources: &[Source], settings: Option<Settings>) -> Result<Plan> {
    let configured = settings.as_ref().map(|it| Given::of(&it.plan));
    let plan = settings.unwrap_or_else(Settings::embedded).plan;
    let archived = sources.iter().filter_map(|it| it.head).map(|head| head.venue_limits());
    let limits = archived.chain(configured.as_ref().map(Given::limits));
    let limits = limits.reduce(|one, other| each_limit(&one, &other, u32::max));
    let Some((founding, limits)) = sources.iter().find_map(Source::founding).zip(limits) else {
        return Ok(plan);
    };
    let plan = founding.plan(limits, plan);
    ensure!(
        configured.is_none_or(|it| it.instruments() == Given::of(&plan).instruments()),
        "the archive was written with other instruments or conventions than --config has"
    );
    Ok(plan)
}

impl Source {
    fn empty(folder: &Path) -> Self {
        Self { name: folder.display().to_string(), folder: folder.into(), ..Self::default() }
    }

    /// Reads the whole log of a data directory, and the headers of its snapshots.
    pub fn of_log(data: &Path) -> Result<Self> {
        let mut source = Self::empty(data);
        let mut files = DataFiles::new(data, 0);
        let mut points = vec![LogPoint::ORIGIN];
        for index in snapshot::list(&mut files)?.into_iter().rev() {
            let header =
                snapshot::header(&mut files, index).map_err(|why| bad_snapshot(index, &why));
            let header = source.noting(Location::SnapshotFile(index), header);
            points.extend(header.ok().map(|header| header.point));
        }
        // A lost vote hides only terms without records, and a new history begins far above those.
        source.vote = vote_file::vouched(data).ok().flatten();
        let mark = source.vote.map(|vote| vote.mark).unwrap_or_default();
        let survey = intact_block_scan::survey(data, &points, mark)?;
        source.reach = points.iter().map(|point| point.last.into()).fold(survey.reach, Ord::max);
        source.is_end_hidden = survey.is_end_hidden;
        source.has_packed_blocks = survey.has_packed_blocks;
        source.extents = survey.extents;
        let has_origin =
            source.is_empty() || source.extents.iter().any(|extent| extent.first == Index(1));
        for &LogPoint { last, .. } in &points[usize::from(!has_origin)..] {
            source.snapshots.push(Snapshot { last, location: Location::SnapshotFile(last.index) });
        }
        Ok(source)
    }

    /// As [`Self::of_log`], while its node may be writing. A block that was written just after its
    /// place was read would look like damage, so the log ends where a scan has first found it to.
    /// Also returns whether that scan, which is the one of a node's start, has accepted the log.
    pub(crate) fn of_growing_log(data: &Path) -> Result<(Self, bool)> {
        let log = StoredLog::open(data)?;
        let end = log.read(&log.newest_start()?, &mut |_| ());
        let source = Self::of_log(data)?;
        Ok(match end {
            Ok(end) => (Self { reach: end.last.into(), is_end_hidden: false, ..source }, true),
            Err(_) => (source, false),
        })
    }

    /// This log without the records at its end that its member does not know to be committed.
    pub(crate) fn without_undecided(self) -> Self {
        let chain = Chain::ending_with(std::slice::from_ref(&self), self.reach);
        let last = self
            .last_committed(&chain)
            .and_then(|index| chain.term_at(index).map(|term| LogId { term, index }));
        Self { reach: last.unwrap_or(self.reach), ..self }
    }

    /// Reads the header of each file of an archive.
    pub(crate) fn of_archive(folder: &Path) -> Result<Self> {
        Self::of_files(folder, StoredArchive::open(folder)?.numbers())
    }

    /// The part of an archive that the node of the data directory `data` has found to be of its own
    /// history, from the newest snapshot for which `is_early` holds.
    pub fn of_own_archive(
        folder: &Path,
        data: &Path,
        is_early: impl Fn(&Stamp) -> bool,
    ) -> Result<Self> {
        let newest = Self::own_head(folder, data)?.number;
        let first = StoredArchive::open(folder)?.first_file_from(is_early)?;
        Self::of_files(folder, first..=newest)
    }

    /// The newest file that the node of the data directory `data` has seen in its archive.
    pub fn own_head(folder: &Path, data: &Path) -> Result<Header> {
        let memo =
            std::fs::read(data.join(ARCHIVE_HEAD)).ok().and_then(|bytes| Memo::parse(&bytes));
        let memo = memo.context("this node has archived nothing")?;
        let head = reader(folder)?.head(memo.number)?;
        ensure!(head.hash == memo.hash, "{} is not this node's archive", folder.display());
        Ok(head.header)
    }

    /// Reads the headers of these files of an archive.
    pub(crate) fn of_files(folder: &Path, numbers: RangeInclusive<u64>) -> Result<Self> {
        let mut source = Self::empty(folder);
        let mut files = reader(folder)?;
        let mut previous: Option<Head> = None;
        for number in numbers {
            let location = Location::ArchiveFile(number);
            let head = source.noting(location, files.head(number).map_err(Into::into)).ok();
            let before = std::mem::replace(&mut previous, head);
            source.is_end_hidden = head.is_none();
            let Some(head) = head else { continue };
            if let Some(before) = before {
                head.check_follows(&before).with_context(|| source.name.clone())?;
            }
            source.add_file(&head.header, before.map(|it| it.header.last));
        }
        ensure!(source.head.is_some(), "no file of the archive {} can be read", source.name);
        Ok(source)
    }

    /// Adds a file of an archive. `before` is the last record of the file before it, if known.
    fn add_file(&mut self, header: &Header, before: Option<Stamp>) {
        let location = Location::ArchiveFile(header.number);
        let last = header.last;
        self.head = Some(*header);
        self.reach = last.into();
        if header.kind != FileKind::Records {
            return self.snapshots.push(Snapshot { last: header.snapshot, location });
        }
        let mut before = before.map(|it| it.term);
        let extent = |first, last: Stamp, before| Extent {
            first,
            last,
            before,
            commit: last.index,
            location,
        };
        if before == Some(last.term) {
            return self.extents.push(extent(header.after.next(), last, before));
        }
        // Only the records tell where each term begins.
        let mut extents: Vec<Extent> = Vec::new();
        let read = self.visit(location, |&LogRecord { stamp, .. }| {
            match extents.last_mut().filter(|it| it.last.term == stamp.term) {
                Some(same) => *same = extent(same.first, stamp, same.before),
                None => extents.push(extent(stamp.index, stamp, before.replace(stamp.term))),
            }
        });
        if self.noting(location, read).is_ok() {
            self.extents.extend(extents);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.reach.index == Index(0)
    }

    pub(crate) fn is_archive(&self) -> bool {
        self.head.is_some()
    }

    pub fn extents(&self) -> impl Iterator<Item = &Extent> {
        self.extents.iter().filter(|it| !lock(&self.damaged).contains_key(&it.location))
    }

    /// The snapshots, oldest first.
    pub fn snapshots(&self) -> impl DoubleEndedIterator<Item = &Snapshot> {
        self.snapshots.iter().filter(|it| !lock(&self.damaged).contains_key(&it.location))
    }

    /// The furthest record that this source's node has applied, if that lies beyond `last`.
    pub(crate) fn node_went_beyond(&self, last: LogId) -> Option<Index> {
        let last = Stamp { index: last.index, term: last.term, ..Stamp::default() };
        executor_progress::beyond(&self.folder, last)
    }

    /// The last record of a chain that this source knows to be committed. A single node's all are.
    pub(crate) fn last_committed(&self, chain: &Chain) -> Option<Index> {
        let records = self.extents().filter_map(|extent| {
            let last = *chain.part_of(extent)?.end();
            Some(if self.vote.is_some() { last.min(extent.commit) } else { last })
        });
        let states = self.snapshots().filter(|it| chain.has(it.last.into()));
        records.chain(states.map(|it| it.last.index)).max()
    }

    /// A message for each part that could not be read.
    pub fn damage(&self) -> Vec<String> {
        let mut all = Vec::from_iter(lock(&self.damaged).values().cloned());
        all.extend(lock(&self.unusable_stores).iter().map(|(file, why)| format!("{file}: {why}")));
        all.iter().map(|why| format!("{}: {why}", self.name)).collect()
    }

    pub(crate) fn note_unusable_store(&self, file: &str, why: &dyn Display) {
        lock(&self.unusable_stores).insert(file.into(), why.to_string());
    }

    /// Visits an extent's records in order.
    pub fn read(&self, extent: &Extent, mut visit: impl FnMut(&LogRecord)) -> Result<()> {
        let mut next = extent.first;
        let read = self.visit(extent.location, |record| {
            if record.stamp.index == next && extent.has(record.stamp.into()) {
                visit(record);
                next = next.next();
            }
        });
        let whole = read.and_then(|()| {
            ensure!(next > extent.last.index, "record {next} can no longer be read");
            Ok(())
        });
        self.noting(extent.location, whole)
    }

    fn visit(&self, location: Location, mut visit: impl FnMut(&LogRecord)) -> Result<()> {
        match location {
            Location::Blocks { segment, from_bytes, to_bytes } => {
                intact_block_scan::read(&self.folder, (segment, from_bytes..to_bytes), visit)
            }
            Location::ArchiveFile(number) => {
                let mut files = reader(&self.folder)?;
                let head = files.head(number)?;
                let read = files.records(&head, |record| {
                    visit(record);
                    ControlFlow::Continue(())
                });
                Ok(read.map(drop)?)
            }
            Location::SnapshotFile(_) => unreachable!("no extent lies in a snapshot"),
        }
    }

    /// An archive's first instruments and conventions.
    pub(crate) fn founding(&self) -> Option<Founding> {
        let mut files = reader(&self.folder).ok()?;
        self.snapshots().find_map(|snapshot| {
            let Location::ArchiveFile(number) = snapshot.location else { return None };
            files.head(number).and_then(|head| files.founding(&head)).ok()
        })
    }

    /// Restores a snapshot. If the source has stored reports that go with it, also returns the
    /// number of their last file.
    pub fn load(&self, snapshot: &Snapshot, plan: &Plan) -> Result<(Sessioned<Book>, Option<u64>)> {
        self.load_into(guarded_replay::book(&plan.book), snapshot, plan)
    }

    /// As [`Self::load`], for any kind of machine.
    pub(crate) fn load_into<M: OrderMachine>(
        &self,
        empty: M,
        snapshot: &Snapshot,
        plan: &Plan,
    ) -> Result<(Sessioned<M>, Option<u64>)> {
        let mut machine = Sessioned::new(&plan.session, empty);
        let given = Given::of(plan);
        let index = snapshot.last.index;
        if index == Index(0) {
            return Ok((machine, None));
        }
        let reports_file = if let Location::ArchiveFile(number) = snapshot.location {
            let mut files = reader(&self.folder)?;
            let restored = files.head(number).and_then(|head| {
                files.check(&head)?;
                files.restore(&head, &given, &mut machine)
            });
            restored.map(|()| None).map_err(Into::into)
        } else {
            let mut files = DataFiles::new(&self.folder, 0);
            let clock = SystemClock::new();
            match snapshot::restore(
                &mut files,
                &mut Zstd::new()?,
                index,
                &given,
                &mut machine,
                &clock,
            ) {
                Ok(read) => Ok(Some(read.contents.header.reports_file)),
                Err(why) if why.is_damage() => Err(bad_snapshot(index, &why)),
                Err(why) => {
                    bail!("{}: {} {OTHER_CONFIGURATION}", self.name, bad_snapshot(index, &why))
                }
            }
        };
        Ok((machine, self.noting(snapshot.location, reports_file)?))
    }

    /// Notes the location as damaged if reading it has failed.
    fn noting<T>(&self, location: Location, read: Result<T>) -> Result<T> {
        read.inspect_err(|why| drop(lock(&self.damaged).insert(location, format!("{why:#}"))))
    }
}

fn reader(folder: &Path) -> Result<Reader<Folder, Zstd>> {
    Ok(Reader { files: Folder(folder.into()), codec: Zstd::new()? })
}

fn bad_snapshot(index: Index, why: &snapshot::BadSnapshot) -> anyhow::Error {
    anyhow!("the snapshot of record {index}: {why}")
}
