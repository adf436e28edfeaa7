//! Replays a stopped node's log, and computes digests of the final state.
//!
//! Inputs -> outputs: a log directory and the configuration that it was written under -> digests.
//! Invariants: the log is locked during the replay if this process's user owns the directory.
//! Nothing is changed, except that leftovers of an interrupted start are removed, as a node would.
//! Limits: memory for one state machine, as configured.
//! Not here: repair.

use crate::log::StoredLog;
use crate::replay::{History, Replayed};
use anyhow::{Result, ensure};
use gavel_config::Settings;
use gavel_io::storage::LogDirectory;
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
///
/// # Errors
/// If the file cannot be read, or is no configuration.
pub fn settings(config: Option<&Path>) -> Result<Settings> {
    let Some(path) = config else { return Ok(Settings::embedded()) };
    Ok(Settings::parse(&path.display().to_string(), &gavel_text::read(path)?)?)
}

/// Restores the newest valid snapshot in `dir`, and replays the log after it.
///
/// # Errors
/// If `dir` holds no log, a node is using it, or recovery refuses it.
pub fn digest(dir: &Path, settings: &Settings) -> Result<LogDigest> {
    // Opening a directory that does not exist would create it.
    ensure!(dir.join("meta").is_file(), "{} is not a node's data directory", dir.display());
    // Only the owner can take the lock; root reads a service's directory without it.
    let owner = |path: &Path| path.metadata().map(|found| found.uid()).ok();
    let is_own = owner(dir) == owner(Path::new("/proc/self"));
    let _lock = is_own.then(|| LogDirectory::open(dir)).transpose()?;
    let log = StoredLog::open(dir)?;
    let (recovered, undecided) = log.read_counting(&log.newest_start()?, &mut |_| ())?;
    let last = recovered.last.index;
    let Replayed { machine, .. } = History::of_log(dir, &settings.plan)?.state_at(last)?;
    Ok(LogDigest {
        book_digest: show(machine.book_digest()),
        node_digest: show(machine.node_digest()),
        last_index: recovered.last.index.0,
        last_term: recovered.last.term.0,
        blocks: recovered.blocks,
        sessions: machine.sessions().len() as u64,
        cut: recovered.cut.map(|cut| cut.to_string()),
        undecided,
    })
}

/// Formats a digest as 16 hex digits.
pub fn show(digest: u64) -> String {
    format!("{digest:016x}")
}
