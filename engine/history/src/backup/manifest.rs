//! The manifest that describes a backup. It is written last: without it a backup is incomplete.

use crate::data_directory::{node_kind, stored_config};
use anyhow::{Context, Result, ensure};
use gavel_contract::FileName;
use gavel_io::file_store;
use gavel_types::Index;
use serde::{Deserialize, Serialize};
use std::path::Path;

pub(crate) const NAME: &str = "manifest.json";
/// Version of the backup's layout.
pub(crate) const FORMAT: u32 = 1;

/// Error: a backup's contents do not match its manifest.
#[derive(Debug)]
pub struct Damaged(pub(crate) String);

impl std::fmt::Display for Damaged {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the backup is damaged: {}", self.0)
    }
}

impl std::error::Error for Damaged {}

/// The contents of a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// Version of the layout.
    pub format: u32,
    /// The version of Gavel that made the backup.
    pub version: String,
    /// The backup holds every record that was durable on the source node at this time (RFC 3339).
    pub created: String,
    /// Why the source node may have lacked records that its cluster had acknowledged by then,
    /// or stored reports or trades.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<String>,
    /// True if the source node was a rehearsal, whose trades the venue never made.
    #[serde(default)]
    pub rehearsal: bool,
    /// The name of the source node's cluster.
    pub cluster: Option<String>,
    /// The index of the last record.
    pub index: u64,
    /// The time of the last record (RFC 3339). Older builds wrote none, so a restore takes it from
    /// the log.
    #[serde(default)]
    pub time: String,
    /// The newest term that the node knew.
    pub term: u64,
    /// The generation of the source node's history; 0 if it was never a member, or if an older
    /// build made the backup.
    #[serde(default)]
    pub history: u32,
    /// The first record that the build or the node could not apply. The backup holds it and all
    /// later ones, but its digests are of the state before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub poison: Option<u64>,
    /// Digest of all state at `index`: `node_digest` of `gavel data journal digest`.
    pub digest: String,
    /// Digest of the live orders.
    pub book_digest: String,
    /// Size of all files, compressed.
    pub bytes: u64,
    /// The files, each stored as `NAME.zst`.
    pub files: Vec<FileEntry>,
}

/// One file of a data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileEntry {
    /// The file's name in the data directory.
    pub name: String,
    /// Uncompressed length.
    pub bytes: u64,
    /// BLAKE3 hash of the uncompressed contents.
    pub blake3: String,
}

impl Manifest {
    /// The record after which the digests were taken.
    #[must_use]
    pub fn digested(&self) -> Index {
        Index(self.poison.map_or(self.index, |poison| poison.saturating_sub(1)))
    }

    pub(crate) fn read(backup: &Path) -> Result<Self> {
        let path = backup.join(NAME);
        let text = std::fs::read(&path).with_context(|| {
            format!("{} is no complete backup: cannot read {NAME}", backup.display())
        })?;
        let damaged = |why: &dyn std::fmt::Display| Damaged(format!("{}: {why}", path.display()));
        let text = gavel_text::decode(&text).map_err(|why| damaged(&why))?;
        let json: serde_json::Value = serde_json::from_str(&text).map_err(|why| damaged(&why))?;
        ensure!(
            json["format"] == FORMAT,
            "{} has format {}, and this build reads format {FORMAT}: use the build that made it",
            path.display(),
            json["format"]
        );
        let manifest: Self = serde_json::from_value(json).map_err(|why| damaged(&why))?;
        for FileEntry { name, .. } in &manifest.files {
            ensure!(is_data_file(name), damaged(&format!("{name:?} is no file of a backup")));
        }
        Ok(manifest)
    }
}

/// True if `name` is a file that a backup may hold. This also prevents path traversal in a restore.
fn is_data_file(name: &str) -> bool {
    let starts = ["meta", "wal-", "snap-", "rep-", "trd-", stored_config::NAME, node_kind::MARKER];
    starts.iter().any(|start| name.starts_with(start))
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '.')
}

/// True if the folder has a part of a backup.
pub(crate) fn is_packed(folder: &Path) -> bool {
    folder.join(NAME).exists() || folder.join("meta.zst").exists()
}

/// True for a file of stored reports or trades.
pub(crate) fn is_store(file: &str) -> bool {
    matches!(file_store::parse(file), Some(FileName::Reports(_) | FileName::Trades(_)))
}
