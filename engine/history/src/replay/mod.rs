//! Replays a venue's past from data directories and archives, alone or together.
//!
//! Inputs -> outputs: folders and a [`Span`] -> a call of the [`Player`] for each record; then the
//! final state, and the ranges of records that were missing.
//! Invariants: the records are those that lead to the newest one of any folder. So what a recovery
//! has undone is left out, and one folder fills the gaps of another.
//! Limits: a replay begins at a snapshot before the span. Opening a data directory reads its whole
//! log, and opening several folders reads the header of each archived file.

mod player;
mod proof;
mod window;

pub use player::{Played, Player, Replayed};

use crate::archive::StoredArchive;
use crate::data_directory::node_kind;
use crate::data_directory::stored_config::{self, configuration};
use crate::guarded_replay;
use crate::sources::{Source, Venue, compare_venues, plan_for};
use crate::span::{Moment, Span};
use anyhow::{Error, Result, ensure};
use gavel_contract::{LogReader, OrderMachine, Plan};
use gavel_io::storage::TailingReader;
use gavel_types::Index;
use player::Run;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use window::Window;

/// The records and snapshots of one venue.
#[derive(Debug)]
pub struct History(Opened);

#[derive(Debug)]
enum Opened {
    /// One archive is opened from snapshot to snapshot, so that its age costs nothing.
    Archive(StoredArchive),
    Whole(Arc<Window>),
}

impl History {
    /// Opens archives and data directories. `config` names the node's configuration, for a data
    /// directory that holds no copy of it.
    ///
    /// # Errors
    /// If a folder is neither, or they are not of one venue.
    pub fn open(folders: &[PathBuf], config: Option<&Path>) -> Result<Self> {
        let has_log = |folder: &&PathBuf| !is_archive(folder);
        let log = folders.iter().find(has_log);
        ensure!(
            log.is_some() || config.is_none(),
            "an archive has its own configuration: leave out --config"
        );
        if let ([folder], None) = (folders, log) {
            return Ok(Self(Opened::Archive(StoredArchive::open(folder)?)));
        }
        let open = |folder: &PathBuf| {
            if is_archive(folder) {
                return Source::of_archive(folder);
            }
            node_kind::refuse_hosted(folder).map_err(Error::msg)?;
            let (mut source, is_accepted) = Source::of_growing_log(folder)?;
            // Another source may mend what the scan has refused, but not a lost end.
            let is_alone = folders.len() == 1;
            source.is_end_hidden |=
                !is_accepted && (is_alone || source.node_went_beyond(source.reach).is_some());
            Ok(if is_alone { source } else { source.without_undecided() })
        };
        let sources = folders.iter().map(open).collect::<Result<Vec<_>>>()?;
        let venue = |it: &Source| Venue::of(it, stored_config::settings(&it.folder).as_ref());
        compare_venues(&sources, &Vec::from_iter(sources.iter().map(venue)))?;
        let settings = log.map(|folder| configuration(folder, config)).transpose()?;
        let plan = plan_for(&sources, settings.map(|it| it.1))?;
        Ok(Self(Opened::Whole(Window::whole(sources, plan)?.into())))
    }

    /// As [`Self::open`], for exports that must have only committed records. A single folder must
    /// be an archive.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn committed(folders: &[PathBuf]) -> Result<Self> {
        match folders {
            [folder] => Ok(Self(Opened::Archive(StoredArchive::open(folder)?))),
            _ => Self::open(folders, None),
        }
    }

    /// Opens the log of a data directory that was written under this plan, for a state that it is
    /// known to have.
    ///
    /// # Errors
    /// If the directory cannot be read.
    pub fn of_log(data: &Path, plan: &Plan) -> Result<Self> {
        let sources = vec![Source::of_log(data)?];
        Ok(Self(Opened::Whole(Window::whole(sources, plan.clone())?.into())))
    }

    /// The archive, if that is the only folder.
    #[must_use]
    pub fn archive(&self) -> Option<&StoredArchive> {
        let Opened::Archive(archive) = &self.0 else { return None };
        Some(archive)
    }

    /// The data directory, if that is the only folder.
    #[must_use]
    pub fn data_directory(&self) -> Option<&Path> {
        let Opened::Whole(window) = &self.0 else { return None };
        window.data_directory()
    }

    /// Replays a span, or as much of it as is there.
    ///
    /// # Errors
    /// If damage keeps the replay from the span's end, or the player fails.
    pub fn replay(&self, span: Span, player: &mut impl Player) -> Result<Played> {
        self.replay_into(|plan| guarded_replay::book(&plan.book), span, player)
    }

    /// The state after a record.
    ///
    /// # Errors
    /// As [`Self::replay`], and if no replay leads to that record.
    pub fn state_at(&self, index: Index) -> Result<Replayed> {
        self.state_of(|plan| guarded_replay::book(&plan.book), index)
    }

    /// As [`Self::state_at`], for any kind of machine.
    pub(crate) fn state_of<M: OrderMachine>(
        &self,
        empty: fn(&Plan) -> M,
        index: Index,
    ) -> Result<Replayed<M>> {
        let until = Moment::Index(index);
        let end = self.replay_into(empty, Span { after: until, until }, &mut ())?.end;
        ensure!(end.last.index == index, "no snapshot leads to record {index}");
        Ok(end)
    }

    fn replay_into<M: OrderMachine>(
        &self,
        empty: fn(&Plan) -> M,
        span: Span,
        player: &mut impl Player<M>,
    ) -> Result<Played<M>> {
        let mut window = self.window(span.after)?;
        let start = match (window.start(empty, span), self.archive()) {
            (Err(_), Some(archive)) => {
                // An older snapshot may be intact.
                window = Window::of_files(archive, archive.numbers())?.into();
                window.start(empty, span)?
            }
            (start, _) => start?,
        };
        let mut run = Run::new(span, player, window.plan.clone(), start);
        loop {
            window.play(empty, &mut run)?;
            if run.played.is_over || window.is_last {
                return run.finish();
            }
            window = self.window(Moment::Index(run.played.end.last.index))?;
        }
    }

    fn window(&self, from: Moment) -> Result<Arc<Window>> {
        match &self.0 {
            Opened::Archive(archive) => Window::of_archive(archive, from).map(Arc::new),
            Opened::Whole(window) => Ok(Arc::clone(window)),
        }
    }
}

fn is_archive(folder: &Path) -> bool {
    let segments = TailingReader::new(folder).ok().and_then(|mut log| log.segments().ok());
    segments.is_none_or(|all| all.is_empty()) && StoredArchive::is_in(folder)
}
