//! The flags that name the folders from which a verb replays the log.

use anyhow::{Context, Result};
use gavel_config::Settings;
use gavel_history::History;
use gavel_history::archive::StoredArchive;
use gavel_history::data_directory::stored_config;
use gavel_history::log::StoredLog;
use std::path::{Path, PathBuf};

/// The folder from which a verb replays the log.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Source {
    /// The data directory of a node, running or not, or an archive's folder [default: ./gavel-data,
    /// else /var/lib/gavel].
    dir: Option<PathBuf>,
    /// A further archive or data directory of the venue, to be read together with the first. It may
    /// be repeated.
    #[arg(long, value_name = "DIR", requires = "dir")]
    archive: Vec<PathBuf>,
    /// The node's configuration, if the data directory keeps none.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

impl Source {
    pub(super) fn dir(&self) -> Result<&Path> {
        let usual = ["gavel-data", "/var/lib/gavel"].map(Path::new);
        let dir = self.dir.as_deref().or_else(|| usual.into_iter().find(|dir| dir.is_dir()));
        dir.context("name a data directory: there is neither ./gavel-data nor /var/lib/gavel")
    }

    pub(super) fn history(&self) -> Result<History> {
        let dir = self.dir()?;
        if let Some(archive) = StoredArchive::inside(dir).filter(|_| self.archive.is_empty()) {
            let archive = archive.display();
            eprintln!("gavel: this reads the log. For older records, name the archive: {archive}");
        }
        History::open(&[&[dir.into()], &self.archive[..]].concat(), self.config.as_deref())
    }

    pub(super) fn open(&self) -> Result<(StoredLog, Settings)> {
        let dir = self.dir()?;
        Ok((StoredLog::open(dir)?, stored_config::configuration(dir, self.config.as_deref())?.1))
    }
}
