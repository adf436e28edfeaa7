//! A venue's past, replayed from a data directory or from an archive in the same way.
//!
//! Inputs -> outputs: a folder and a range of records ([`Span`]) -> a call of the [`Player`] for
//! each record; then the final state, and the ranges of records that were missing.
//! Limits: a replay holds the venue's state in memory, and begins at a snapshot before the range.

use super::archive::StoredArchive;
use super::joined_archives::JoinedArchives;
use super::replay::{Moment, Played, Player, Run, Span};
use super::{Replayed, StoredLog, configuration, read_records};
use crate::node_kind;
use anyhow::{Result, anyhow, ensure};
use gavel_book::Book;
use gavel_config::Settings;
use gavel_contract::{LogReader, Plan};
use gavel_io::storage::TailingReader;
use gavel_journal::LogPoint;
use gavel_journal::recovery::Refusal;
use std::path::{Path, PathBuf};

/// The source of a replay: a data directory's log, or archives.
#[derive(Debug)]
pub enum History {
    Log(StoredLog, Box<Settings>),
    Archive(StoredArchive),
    Joined(Box<JoinedArchives>),
}

impl History {
    /// Opens an archive's folder or a data directory. `config` names the node's configuration, for
    /// a data directory that holds no copy of it.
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
        node_kind::refuse_hosted(folder).map_err(|why| anyhow!(why))?;
        Ok(Self::Log(log, Box::new(configuration(folder, config)?.1)))
    }

    /// Opens one archive, or several that are to be read together.
    ///
    /// # Errors
    /// If a folder holds no archive, or they are of different venues.
    pub fn of_archives(folders: &[PathBuf]) -> Result<Self> {
        Ok(match folders {
            [one] => Self::Archive(StoredArchive::open(one)?),
            _ => Self::Joined(Box::new(JoinedArchives::open(folders)?)),
        })
    }

    /// Replays a span, or as much of it as is there.
    ///
    /// # Errors
    /// If a file is damaged or missing, or the player fails.
    pub fn replay(&self, span: Span, player: &mut impl Player) -> Result<Played> {
        match self {
            Self::Archive(archive) => archive.replay(span, player),
            Self::Joined(archives) => archives.replay(span, player),
            Self::Log(log, settings) => log.play(&settings.plan, span, player),
        }
    }
}

impl StoredLog {
    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    fn play(&self, plan: &Plan, span: Span, player: &mut impl Player) -> Result<Played> {
        let start = self.start_for(span)?;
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

    /// Where the replay of a span begins: at the newest snapshot before the span or, if the
    /// log after that snapshot is gone, at the oldest point from which the log is complete.
    fn start_for(&self, span: Span) -> Result<LogPoint> {
        let moment = span.after;
        let segments = TailingReader::new(&self.directory)?.segments()?;
        let is_there = |start: &LogPoint| {
            segments.first().is_none_or(|it| it.segment <= start.next_segment(self.segment_bytes))
        };
        let early = self.starts()?.find(|start| moment.covers(&start.last));
        match early.filter(|start| moment != Moment::BEGINNING && is_there(start)) {
            Some(start) if start != LogPoint::ORIGIN || !self.skips_before(span.until)? => {
                Ok(start)
            }
            _ => self.oldest_start(),
        }
    }

    /// True if the log, read from its origin, skips to a received snapshot before it reaches
    /// `until`.
    fn skips_before(&self, until: Moment) -> Result<bool> {
        let mut reader = TailingReader::new(&self.directory)?;
        let mut is_reached = false;
        let bytes = self.segment_bytes;
        let mark = self.vote.as_ref().map(|vote| &vote.mark);
        let read = read_records(&mut reader, bytes, &LogPoint::ORIGIN, mark, &mut |record| {
            is_reached |=
                until == Moment::Index(record.stamp.index) || !until.covers(&record.stamp);
        });
        Ok(!is_reached && matches!(read, Err(Refusal::SnapshotMissing { .. })))
    }
}
