//! An order archive, read without a node. Nodes may go on writing to it.
//!
//! Limits: the file for an index or a time is found by binary search, reading few headers.

pub mod folder;
mod prune;
mod undone;
mod verify;

pub use prune::Pruned;
pub use undone::{Stands, Undone};
pub use verify::{Expected, Verified};

use crate::data_directory::{ARCHIVE_HEAD, DEFAULT_ARCHIVE};
use crate::span::{Moment, Span};
use anyhow::{Context, Result, ensure};
use folder::Folder;
use gavel_book::Book;
use gavel_config::Settings;
use gavel_contract::VenueMachine;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::Given;
use gavel_pipeline::archive::{ArchiveFiles, FileKind, Head, Header, Reader};
use gavel_session::Sessioned;
use gavel_text::hex;
use gavel_types::{CalendarId, Index, LogRecord, Nanos, Stamp, Table, TradingDay};
use std::ops::{ControlFlow, Range, RangeInclusive};
use std::path::{Path, PathBuf};

/// The files of an archive when it was opened.
#[derive(Debug)]
pub struct StoredArchive {
    folder: Folder,
    /// The file numbers from the first that was not pruned to the newest.
    files: RangeInclusive<u64>,
}

const DAY_NS: u64 = 86_400_000_000_000;

type Files = Reader<Folder, Zstd>;

/// A file's number and hash, as `gavel status` shows them and `--head` takes them.
#[must_use]
pub fn head_text(head: &Head) -> String {
    format!("{}:{}", head.header.number, hex(&head.hash))
}

impl StoredArchive {
    /// The archive's default folder in a data directory, if it holds an archive.
    #[must_use]
    pub fn inside(data: &Path) -> Option<PathBuf> {
        Some(data.join(DEFAULT_ARCHIVE))
            .filter(|it| data.join(ARCHIVE_HEAD).exists() && Self::is_in(it))
    }

    /// True if the folder holds a file of an archive.
    #[must_use]
    pub fn is_in(folder: &Path) -> bool {
        Folder(folder.into()).newest().is_ok_and(|newest| newest > 0)
    }

    /// # Errors
    /// If the folder cannot be read, or holds no archive.
    pub fn open(path: &Path) -> Result<Self> {
        let mut folder = Folder(path.into());
        let newest = folder.newest()?;
        let name = path.display();
        ensure!(newest > 0, "{name} holds no archive: name the folder of a node's archive.dir");
        let first = prune::first_kept(&folder)?;
        ensure!(first <= newest, "{name} lacks its files from number {first} on: restore them");
        Ok(Self { folder, files: first..=newest })
    }

    /// The numbers of the files, from the first that was not pruned to the newest.
    pub fn numbers(&self) -> RangeInclusive<u64> {
        self.files.clone()
    }

    /// The first file that is needed to replay from the newest snapshot for which `is_early` holds.
    pub(crate) fn first_file_from(&self, is_early: impl Fn(&Stamp) -> bool) -> Result<u64> {
        let files = &mut self.reader()?;
        let first = *self.files.start();
        let later = self.first_beyond(files, |header| is_early(&header.snapshot))?;
        let naming = self.readable_from(files, first.max(later - 1))?;
        // The file before the first records tells the term that they follow.
        let before = self.first_after(files, naming.snapshot.index)? - 1;
        Ok(before.min(naming.snapshot_file).max(first))
    }

    /// The files from the newest snapshot at or before `moment`, or else the oldest, to the next
    /// snapshot.
    pub(crate) fn files_from(&self, moment: Moment) -> Result<RangeInclusive<u64>> {
        let files = &mut self.reader()?;
        let start = self.snapshot_for(files, moment)?.header.snapshot.index;
        let next = self.first_beyond(files, |header| header.snapshot.index <= start)?;
        Ok(self.first_file_from(|it| it.index <= start)?..=next.min(*self.files.end()))
    }

    /// The time of the last record before the file in which `moment` lies, or of the newest record.
    pub(crate) fn time_at(&self, moment: Moment) -> Result<Nanos> {
        let files = &mut self.reader()?;
        let later = self.first_beyond(files, |header| moment.covers(&header.last))?;
        Ok(self.head(files, later - 1)?.header.last.time)
    }

    /// The newest snapshot at or before `moment`, or else the oldest: its state and last record.
    pub(crate) fn snapshot_at(&self, moment: Moment) -> Result<(Sessioned<Book>, Stamp)> {
        let files = &mut self.reader()?;
        let head = self.snapshot_for(files, moment)?;
        Ok((self.restore(files, &head)?, head.header.snapshot))
    }

    pub fn path(&self) -> &Path {
        &self.folder.0
    }

    /// True if an operator has removed the archive's beginning.
    pub(crate) fn is_pruned(&self) -> bool {
        *self.files.start() > 1
    }

    /// Calls `visit` with the header and stored hash of each file that overlaps `span`.
    ///
    /// # Errors
    /// If a file is missing or damaged, or `visit` fails.
    pub fn list(&self, span: Span, mut visit: impl FnMut(&Head) -> Result<()>) -> Result<()> {
        let files = &mut self.reader()?;
        let first = match span.after {
            Moment::BEGINNING => *self.files.start(),
            after => self.first_beyond(files, |header| after.covers(&header.last))?,
        };
        for number in first..=*self.files.end() {
            let head = self.head(files, number)?;
            visit(&head)?;
            if !span.until.covers(&head.header.last) {
                break;
            }
        }
        Ok(())
    }

    /// Calls `visit` with each record of `span` as `Ok`, and with each gap file's header as `Err`.
    ///
    /// # Errors
    /// If a file is missing or damaged.
    pub fn read(
        &self,
        span: Span,
        mut visit: impl FnMut(Result<&LogRecord, &Header>),
    ) -> Result<()> {
        let files = &mut self.reader()?;
        self.list(span, |head| {
            if head.header.kind == FileKind::Records {
                let each = |record: &LogRecord| {
                    if span.has(&record.stamp) {
                        visit(Ok(record));
                    }
                    ControlFlow::Continue(())
                };
                let _ = files.records(head, each).with_context(|| self.hint())?;
            } else if head.header.kind.is_gap() {
                visit(Err(&head.header));
            }
            Ok(())
        })
    }

    /// The newest snapshot before `day` began, both in UTC and as a trading day; else the oldest.
    ///
    /// # Errors
    /// If a snapshot is missing or damaged.
    pub fn snapshot_before(&self, day: TradingDay) -> Result<Moment> {
        self.snapshot_by(eve_in_utc(day), day)
    }

    /// The newest snapshot up to `time` that precedes the trading day `day`; else the oldest.
    ///
    /// # Errors
    /// If a snapshot is missing or damaged.
    pub fn snapshot_by(&self, time: Nanos, day: TradingDay) -> Result<Moment> {
        let files = &mut self.reader()?;
        let mut moment = Moment::Time(time);
        loop {
            let head = self.snapshot_for(files, moment)?;
            let at = head.header.snapshot;
            let is_oldest = at.index == Index(0) || !moment.covers(&at);
            if is_oldest || is_before(&self.restore(files, &head)?, at.time, day) {
                return Ok(Moment::Index(at.index));
            }
            moment = Moment::Index(Index(at.index.0 - 1));
        }
    }

    /// Restores the snapshot in the file `head`, under the highest limits that the archive records.
    fn restore(&self, files: &mut Files, head: &Head) -> Result<Sessioned<Book>> {
        let limits = self.head(files, *self.files.end())?.header.venue_limits();
        let founding = files.founding(head).with_context(|| self.hint())?;
        let plan = founding.plan(limits, Settings::embedded().plan);
        let mut machine = Sessioned::new(&plan.session, Book::new(&plan.book));
        files.restore(head, &Given::of(&plan), &mut machine).with_context(|| self.hint())?;
        Ok(machine)
    }

    /// The file with the newest snapshot at or before `moment`, or else with the oldest snapshot.
    fn snapshot_for(&self, files: &mut Files, moment: Moment) -> Result<Head> {
        let first = *self.files.start();
        // After pruning, the first files may name a snapshot that is gone.
        let oldest = self.first_beyond(files, |header| header.snapshot_file < first)?;
        let later = self.first_beyond(files, |header| moment.covers(&header.snapshot))?;
        let naming = self.head(files, oldest.max(later - 1))?;
        self.head(files, naming.header.snapshot_file)
    }

    /// The number of the first file that reaches beyond record `index`.
    fn first_after(&self, files: &mut Files, index: Index) -> Result<u64> {
        let first = self.first_beyond(files, |header| header.last.index <= index)?;
        // Skip unreadable files that can hold no later record.
        let next = self.readable_from(files, first).ok().filter(|next| next.after <= index);
        Ok(next.map_or(first, |next| next.number.max(first)))
    }

    /// The first file of which `is_early` is false; the number after the last if there is none.
    /// An unreadable file counts as early only if a later file is early.
    fn first_beyond(&self, files: &mut Files, is_early: impl Fn(&Header) -> bool) -> Result<u64> {
        let numbers = *self.files.start()..*self.files.end() + 1;
        first_false(numbers, |number| Ok(is_early(&self.readable_from(files, number)?)))
    }

    /// The first header that can be read from file `number` on; at the latest, the newest file's.
    fn readable_from(&self, files: &mut Files, number: u64) -> Result<Header> {
        if let Ok(head) = files.head(number) {
            return Ok(head.header);
        }
        let newest = self.head(files, *self.files.end())?;
        let next = (number + 1..newest.header.number).find_map(|later| files.head(later).ok());
        Ok(next.unwrap_or(newest).header)
    }

    fn head(&self, files: &mut Files, number: u64) -> Result<Head> {
        files.head(number).with_context(|| self.hint())
    }

    fn reader(&self) -> Result<Files> {
        Ok(Reader { files: self.folder.clone(), codec: Zstd::new()? })
    }

    fn hint(&self) -> String {
        format!("{} is damaged (see `gavel data archive verify`)", self.folder.0.display())
    }
}

/// The last instant before a date begins in UTC.
pub(crate) fn eve_in_utc(day: TradingDay) -> Nanos {
    Nanos((u64::from(day.0) * DAY_NS).saturating_sub(1))
}

/// True if the trading day `day` has not begun for any instrument. Calendars that no instrument
/// follows count too, because a delisted one may have traded by them.
pub(crate) fn is_before(machine: &Sessioned<Book>, now: Nanos, day: TradingDay) -> bool {
    let reference_data = machine.reference_data();
    let symbols = (0..).map_while(|nth| machine.machine().nth_symbol(nth));
    let all =
        reference_data.ids(Table::Calendar).filter_map(|id| id.try_into().ok()).map(CalendarId);
    let calendars = symbols.map(|symbol| reference_data.calendar_of(symbol)).chain(all);
    let latest = calendars.map(|calendar| reference_data.trading_day(calendar, now)).max();
    latest.unwrap_or(TradingDay::utc(now)) < day
}

/// The first number for which `holds` is false, given that it is false for all later ones too.
fn first_false(mut range: Range<u64>, mut holds: impl FnMut(u64) -> Result<bool>) -> Result<u64> {
    while !range.is_empty() {
        let middle = range.start.midpoint(range.end);
        match holds(middle)? {
            true => range.start = middle + 1,
            false => range.end = middle,
        }
    }
    Ok(range.start)
}
