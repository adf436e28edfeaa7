//! Makes a data directory that starts as a single node or founds a new cluster. One whole backup is
//! unpacked as it is. From all other sources, the state is rebuilt (point_in_time_replay.rs).
//!
//! A restored log lacks what was acknowledged after its last record, and will reuse those indexes.
//! It therefore begins a history of its own at its first start (SAFETY 16): a returning client is
//! told of the rollback, and does not take the node for a deposed leader.

use super::files::Target;
use super::manifest::{Damaged, Manifest};
use super::point_in_time_replay::{Rebuilt, advise_until, rebuild};
use super::restore_sources::{Request, is_packed, is_store};
use super::source_node_staleness_check::LACKING;
use crate::disk::offline::{self, StoredArchive, StoredLog};
use crate::disk::{set_aside, vote_file};
use crate::poison::guarded_replay;
use crate::start::closed_venue_marker;
use crate::start::config_override_files::REHEARSAL;
use anyhow::{Context, Result, ensure};
use gavel_io::storage::Identity;
use gavel_journal::LogPoint;
use gavel_pipeline::StoresFound;
use gavel_raft::ClusterGeneration;
use gavel_types::Term;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::Path;

/// A marker file that exists during a restore, so that no node starts on a partial one. The restore
/// holds a lock on it, and lists its files there.
const UNFINISHED: &str = "restore-unfinished";

/// What a restore has made.
#[derive(Clone, Debug)]
pub enum Restored {
    /// The files of one whole backup.
    Unpacked(Manifest),
    Rebuilt(Rebuilt),
}

/// Fills a new or empty data directory, or one whose restore was interrupted.
///
/// # Errors
/// [`Damaged`] if a backup fails a check; others if the sources disagree or lack a record, or if
/// the directory cannot be written.
pub fn restore(request: &Request, data: &Path) -> Result<Restored> {
    refuse_target_in_source(request, data)?;
    ensure!(
        !is_packed(data) && !StoredArchive::is_in(data),
        "{} is a backup or an archive, and not empty: name a data directory",
        data.display()
    );
    let _lock = set_aside::lock(data)?;
    let mut target = begin(data)?;
    let restored = match request.whole_backup() {
        Some(backup) => Restored::Unpacked(prove(backup, &mut target)?),
        None => Restored::Rebuilt(rebuild(request, &mut target)?),
    };
    if !request.is_venue {
        target.write(REHEARSAL, b"")?;
    }
    closed_venue_marker::set(data, request.is_closed)?;
    target.sync()?;
    fs::remove_file(data.join(UNFINISHED))?;
    target.keep()?;
    Ok(restored)
}

/// Restores a backup into `scratch`, and removes it again.
///
/// # Errors
/// As [`restore`]. Damaged or absent reports or trades fail this check, but prevent no restore.
pub fn check(backup: &Path, scratch: &Path) -> Result<Manifest> {
    ensure!(
        is_packed(backup),
        "{} is no complete backup. To try another source, use --dry-run",
        backup.display()
    );
    let mut target = begin(scratch)?;
    let manifest = prove(backup, &mut target)?;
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

fn refuse_target_in_source(request: &Request, data: &Path) -> Result<()> {
    let target = std::path::absolute(data)?;
    let Some(place) = target.ancestors().find_map(|it| it.canonicalize().ok()) else {
        return Ok(());
    };
    for source in &request.sources {
        ensure!(
            !source.canonicalize().is_ok_and(|it| place.starts_with(it)),
            "{} lies within the source {}: name another directory",
            data.display(),
            source.display()
        );
    }
    Ok(())
}

fn begin(data: &Path) -> Result<Target> {
    if let Ok(marker) = File::open(data.join(UNFINISHED)) {
        ensure!(marker.try_lock().is_ok(), "another restore into {} is running", data.display());
        clear(data).with_context(|| format!("cannot clear {}", data.display()))?;
    }
    let mut target = Target::for_node(data)?;
    target.write(UNFINISHED, b"")?;
    let marker = File::options().append(true).open(data.join(UNFINISHED))?;
    marker.lock()?;
    target.list = Some(marker);
    target.sync()?;
    Ok(target)
}

/// Removes the files and the temporary folders of an interrupted restore, and its marker last.
fn clear(data: &Path) -> io::Result<()> {
    let list = fs::read_to_string(data.join(UNFINISHED))?;
    let own = BTreeSet::from_iter(list.lines());
    for entry in fs::read_dir(data)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if own.contains(name.as_str()) {
            fs::remove_file(entry.path())?;
        } else if name.starts_with(".tmp") && entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        }
    }
    fs::remove_file(data.join(UNFINISHED))
}

fn prove(backup: &Path, target: &mut Target) -> Result<Manifest> {
    let mut manifest = Manifest::read(backup)?;
    unpack(backup, &manifest, target)?;
    let [digest, book_digest] = replay(&target.path, &mut manifest).map_err(advise_until)?;
    ensure!(
        digest == manifest.digest && book_digest == manifest.book_digest,
        Damaged(format!(
            "its replay gives the digests {digest} and {book_digest}, its manifest {:?} and {:?}",
            manifest.digest, manifest.book_digest
        ))
    );
    Ok(manifest)
}

pub(super) fn unpack(backup: &Path, manifest: &Manifest, target: &mut Target) -> Result<()> {
    for entry in &manifest.files {
        match target.unpack(backup, entry) {
            Err(why) if why.is::<Damaged>() && is_store(&entry.name) => {
                let advice = format!("--until {} restores without that file", manifest.index);
                return Err(Damaged(format!("{}. {advice}", why.downcast::<Damaged>()?.0)).into());
            }
            done => done?,
        }
    }
    let identity = Identity::of(&target.path).map_err(|fault| Damaged(fault.to_string()))?;
    ensure!(identity.is_some(), Damaged("it has no file `meta`".into()));
    let vote =
        vote_file::vote_of_restored(Term(manifest.term), ClusterGeneration(manifest.history));
    target.write(vote_file::FORMER, &vote)
}

/// Replays an unpacked backup, but no poison record that its manifest names, and sets the
/// manifest's `time`. Returns the digests of all state and of the books.
pub(super) fn replay(data: &Path, manifest: &mut Manifest) -> Result<[String; 2]> {
    let log = StoredLog::open(data)?;
    let (_, settings) = offline::configuration(data, None)?;
    let start = log.starts()?.next().unwrap_or(LogPoint::ORIGIN);
    let until = manifest.poison.map(|_| manifest.digested());
    let end = until.map(|_| log.read(&start, &mut |_| ())).transpose()?;
    let (applied, digests) = guarded_replay::run(move || log.digests(&settings, (&start, until)))?;
    let last = end.map_or(applied, |end| end.last);
    ensure!(
        last.index.0 == manifest.index,
        Damaged(format!("its log ends at record {}, not at {}", last.index, manifest.index))
    );
    manifest.time = format!("{:.3}", gavel_text::utc(last.time.0));
    Ok(digests.map(|digest| format!("{digest:016x}")))
}
