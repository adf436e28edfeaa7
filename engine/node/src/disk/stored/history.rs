//! A venue's past, replayed from a data directory or from an archive in the same way.
//!
//! Inputs -> outputs: a folder, a [`Span`] -> its records, each given to a [`Player`] with the
//! machine; the state at its end, and what was missing.
//! Limits: the memory of one machine. A replay begins at the last snapshot before the span.

use super::archive::StoredArchive;
use super::{OTHER_CONFIGURATION, Replayed, StoredLog, configuration, kind};
use anyhow::{Result, anyhow, ensure};
use gavel_book::Book;
use gavel_config::Settings;
use gavel_contract::{Discard, LogReader, Machine, Plan};
use gavel_io::storage::TailingReader;
use gavel_journal::LogPoint;
use gavel_pipeline::Given;
use gavel_pipeline::archive::Gap;
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord, Nanos, Stamp};
use std::path::Path;

/// A place in the log: just after a record, or after the last record of an instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    Index(Index),
    Time(Nanos),
}

impl Moment {
    pub const BEGINNING: Self = Self::Index(Index(0));
    pub const END: Self = Self::Index(Index(u64::MAX));

    /// True if this record has happened by then.
    #[must_use]
    pub fn covers(self, record: &Stamp) -> bool {
        match self {
            Self::Index(index) => record.index <= index,
            Self::Time(time) => record.time <= time || record.index == Index(0),
        }
    }
}

/// The records between two moments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    pub after: Moment,
    pub until: Moment,
}

impl Span {
    pub const ALL: Self = Self { after: Moment::BEGINNING, until: Moment::END };

    #[must_use]
    pub fn has(&self, record: &Stamp) -> bool {
        !self.after.covers(record) && self.until.covers(record)
    }
}

/// Takes the records of a span. An error ends the replay.
pub trait Player {
    /// The next record follows this state: at the span's beginning, and after each gap.
    fn begin(&mut self, machine: &Sessioned<Book>, plan: &Plan) -> Result<()> {
        let _ = (machine, plan);
        Ok(())
    }

    /// Applies the whole record.
    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        machine.apply_whole(record, &mut Discard);
        Ok(())
    }

    /// No record follows this state, but a gap.
    fn before_gap(&mut self, machine: &Sessioned<Book>) {
        let _ = machine;
    }

    /// True once the player needs no further record.
    fn is_done(&self) -> bool {
        false
    }
}

/// The player that only applies.
impl Player for () {}

/// The outcome of a replay.
pub struct Played {
    /// The state after the last record.
    pub end: Replayed,
    /// What the machine was made from.
    pub plan: Plan,
    /// The snapshot with which the replay began.
    pub start: Stamp,
    /// The gaps that may hold records of the span.
    pub gaps: Vec<Gap>,
    /// The history reaches the span's end.
    pub is_over: bool,
}

/// Where the past is kept.
#[derive(Debug)]
pub enum History {
    Log(StoredLog, Box<Settings>),
    Archive(StoredArchive),
}

impl History {
    /// Opens an archive's folder or a data directory; `config` is for one that keeps none.
    ///
    /// # Errors
    /// If the folder is neither.
    pub fn open(folder: &Path, config: Option<&Path>) -> Result<Self> {
        let has_log = TailingReader::new(folder)?.segments().is_ok_and(|all| !all.is_empty());
        if !has_log && StoredArchive::is_in(folder) {
            ensure!(config.is_none(), "an archive has its own configuration: leave out --config");
            return StoredArchive::open(folder).map(Self::Archive);
        }
        let log = StoredLog::open(folder)?;
        kind::refuse_hosted(folder).map_err(|why| anyhow!(why))?;
        Ok(Self::Log(log, Box::new(configuration(folder, config)?.1)))
    }

    /// Replays a span, or as much of it as is there.
    ///
    /// # Errors
    /// If a file is damaged or missing, or the player fails.
    pub fn replay(&self, span: Span, player: &mut impl Player) -> Result<Played> {
        match self {
            Self::Archive(archive) => archive.replay(span, player),
            Self::Log(log, settings) => log.play(&settings.plan, span, player),
        }
    }
}

impl StoredLog {
    fn play(&self, plan: &Plan, span: Span, player: &mut impl Player) -> Result<Played> {
        let start = self.start_for(span.after)?;
        let machine = self.restore(Book::new(&plan.book), plan, start.last.index)?;
        let mut run = Run::new(span, player, plan.clone(), Replayed { machine, last: start.last });
        let mut taken = Ok(());
        let read = self.read(&start, &mut |record| {
            if taken.is_ok() && !run.played.is_over {
                taken = run.take(record);
            }
        });
        taken?;
        if !run.played.is_over {
            read?;
        }
        run.finish()
    }

    /// The newest start up to a moment; the oldest one if the log before it is gone.
    fn start_for(&self, moment: Moment) -> Result<LogPoint> {
        let segments = TailingReader::new(&self.directory)?.segments()?;
        let is_there = |start: &LogPoint| {
            segments.first().is_none_or(|it| it.segment <= start.next_segment(self.segment_bytes))
        };
        let early = self.starts()?.find(|start| moment.covers(&start.last));
        match early.filter(|start| moment != Moment::BEGINNING && is_there(start)) {
            Some(start) => Ok(start),
            None => self.oldest_start(),
        }
    }
}

/// A replay in progress.
pub(super) struct Run<'a, P> {
    pub(super) span: Span,
    player: &'a mut P,
    given: Given,
    pub(super) played: Played,
    /// The player has seen the machine since it was restored.
    is_begun: bool,
}

impl<'a, P: Player> Run<'a, P> {
    pub(super) fn new(span: Span, player: &'a mut P, plan: Plan, end: Replayed) -> Self {
        let (given, start) = (Given::of(&plan), end.last);
        let is_over = span.until == Moment::Index(start.index) || !span.until.covers(&start);
        let played = Played { end, plan, start, gaps: Vec::new(), is_over };
        Self { span, player, given, played, is_begun: false }
    }

    /// Takes the next record, unless it lies beyond the span.
    #[inline]
    pub(super) fn take(&mut self, record: &LogRecord) -> Result<()> {
        let Played { end: Replayed { machine, last }, plan, is_over, .. } = &mut self.played;
        if !self.span.until.covers(&record.stamp) {
            *is_over = true;
            return Ok(());
        }
        let index = record.stamp.index;
        self.given
            .admit(record, machine)
            .map_err(|why| anyhow!("record {index} of the log {why} {OTHER_CONFIGURATION}"))?;
        (*last, *is_over) = (record.stamp, self.span.until == Moment::Index(index));
        if self.span.after.covers(&record.stamp) {
            return ().play(record, machine);
        }
        if !std::mem::replace(&mut self.is_begun, true) {
            self.player.begin(machine, plan)?;
        }
        self.player.play(record, machine)?;
        *is_over |= self.player.is_done();
        Ok(())
    }

    /// Goes on from the state after a gap.
    pub(super) fn leap(&mut self, to: Replayed) {
        self.player.before_gap(&self.played.end.machine);
        self.played.is_over = self.span.until == Moment::Index(to.last.index);
        (self.played.end, self.is_begun) = (to, false);
    }

    pub(super) fn finish(self) -> Result<Played> {
        if !self.is_begun {
            self.player.begin(&self.played.end.machine, &self.played.plan)?;
        }
        Ok(self.played)
    }
}
