//! Restores a backup into a data directory that starts as a single node or founds a new cluster.
//!
//! A restored log lacks what was acknowledged after the backup, and will reuse those indexes. It
//! therefore begins a history of its own at its first start (SAFETY 16): a returning client is told
//! of the rollback, and does not take the node for a deposed leader.

use super::files::Target;
use super::freshness::LACKING;
use super::manifest::{Damaged, Manifest};
use crate::disk::stored::{self, StoredLog};
use crate::disk::vote_file;
use crate::start::override_files::REHEARSAL;
use anyhow::{Result, ensure};
use gavel_io::storage::Identity;
use gavel_journal::LogPoint;
use gavel_pipeline::StoresFound;
use gavel_raft::ClusterGeneration;
use gavel_types::Term;
use std::path::Path;

/// A marker file that exists during a restore, so that no node starts on a partial one.
const UNFINISHED: &str = "restore-unfinished";

/// Restores a backup into a new or empty data directory. Unless `is_venue`, a node on it leaves
/// the archive, the feed and the directory alone.
///
/// # Errors
/// [`Damaged`] if the backup fails a check; others if the directory cannot be written.
pub fn restore(backup: &Path, data: &Path, is_venue: bool) -> Result<Manifest> {
    let (manifest, mut target) = prove(backup, data)?;
    if !is_venue {
        target.write(REHEARSAL, b"")?;
    }
    target.sync()?;
    std::fs::remove_file(data.join(UNFINISHED))?;
    target.keep()?;
    Ok(manifest)
}

/// Restores a backup into `scratch`, and removes it again.
///
/// # Errors
/// As [`restore`]. Damaged or absent reports or trades fail this check, but prevent no restore.
pub fn check(backup: &Path, scratch: &Path) -> Result<Manifest> {
    let (manifest, target) = prove(backup, scratch)?;
    let was_lacking = manifest.stale.as_ref().is_some_and(|why| why.ends_with(LACKING));
    match StoredLog::open(&target.path)?.check_stores(None)? {
        StoresFound::Damaged(what) => Err(Damaged(what).into()),
        StoresFound::Whole | StoresFound::Shortened if !was_lacking => Ok(manifest),
        _ => Err(Damaged("it restores, but lacks stored reports or trades".into()).into()),
    }
}

/// True if a restore into this directory is running, or was interrupted.
pub(crate) fn is_unfinished(data: &Path) -> bool {
    data.join(UNFINISHED).exists()
}

fn prove(backup: &Path, data: &Path) -> Result<(Manifest, Target)> {
    let mut manifest = Manifest::read(backup)?;
    let mut target = Target::new(data)?;
    target.write(UNFINISHED, b"")?;
    target.sync()?;
    let [digest, book_digest] = unpack(backup, &mut manifest, &mut target)?;
    ensure!(
        digest == manifest.digest && book_digest == manifest.book_digest,
        Damaged(format!(
            "its replay gives the digests {digest} and {book_digest}, its manifest {:?} and {:?}",
            manifest.digest, manifest.book_digest
        ))
    );
    Ok((manifest, target))
}

/// Unpacks and replays a backup, and sets the manifest's `time`. Returns the digests of all state
/// and of the books.
pub(super) fn unpack(
    backup: &Path,
    manifest: &mut Manifest,
    target: &mut Target,
) -> Result<[String; 2]> {
    for entry in &manifest.files {
        target.unpack(backup, entry)?;
    }
    let identity = Identity::of(&target.path).map_err(|fault| Damaged(fault.to_string()))?;
    ensure!(identity.is_some(), Damaged("it has no file `meta`".into()));
    let vote =
        vote_file::vote_of_restored(Term(manifest.term), ClusterGeneration(manifest.history));
    target.write(vote_file::FORMER, &vote)?;
    let log = StoredLog::open(&target.path)?;
    let (_, settings) = stored::configuration(&target.path, None)?;
    let start = log.starts()?.next().unwrap_or(LogPoint::ORIGIN);
    let (last, digests) = log.digests(&settings, &start)?;
    ensure!(
        last.index.0 == manifest.index,
        Damaged(format!("its log ends at record {}, not at {}", last.index, manifest.index))
    );
    manifest.time = format!("{:.3}", gavel_text::utc(last.time.0));
    Ok(digests.map(|digest| format!("{digest:016x}")))
}
