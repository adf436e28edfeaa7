//! Proves a backup: unpacks it, and replays it as a node's start would.

use super::files::Target;
use super::manifest::{Damaged, Manifest, is_packed, is_store};
use crate::data_directory::stored_config::configuration;
use crate::data_directory::{node_kind, vote_file};
use crate::guarded_replay::{self, advise_until};
use crate::log::StoredLog;
use crate::replay::{History, Replayed};
use crate::state_digest::show;
use anyhow::{Result, anyhow, ensure};
use gavel_contract::OrderMachine;
use gavel_directory::Directory;
use gavel_io::file_store::DataFiles;
use gavel_io::storage::Identity;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::{StoresFound, snapshot};
use gavel_raft::ClusterGeneration;
use gavel_types::{Index, Term};
use std::path::Path;

/// How the manifest's `stale` ends if the stores were found lacking. Backups hold this text.
pub(super) const LACKING: &str = "Some stored reports or trades are absent from it.";

/// Restores a backup into `scratch`, and removes it again.
///
/// # Errors
/// [`Damaged`] if it fails a check. Damaged or absent reports or trades do,
/// but prevent no restore.
pub fn check(backup: &Path, scratch: &Path) -> Result<Manifest> {
    ensure!(
        is_packed(backup),
        "{} is no complete backup. To try another source, use --dry-run",
        backup.display()
    );
    let mut target = Target::new(scratch)?;
    let manifest = prove(backup, &mut target)?;
    let was_lacking = manifest.stale.as_ref().is_some_and(|why| why.ends_with(LACKING));
    match check_stores(&target.path, None)? {
        StoresFound::Damaged(what) => Err(Damaged(what).into()),
        StoresFound::Whole | StoresFound::Shortened if !was_lacking => Ok(manifest),
        _ => Err(Damaged("it restores, but lacks stored reports or trades".into()).into()),
    }
}

/// Unpacks a backup into `target`, and compares its replay with the manifest.
pub(crate) fn prove(backup: &Path, target: &mut Target) -> Result<Manifest> {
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
    fn digests<M: OrderMachine>(Replayed { machine, .. }: Replayed<M>) -> [String; 2] {
        [machine.node_digest(), machine.book_digest()].map(show)
    }
    let log = StoredLog::open(data)?;
    let last = log.read(&log.newest_start()?, &mut |_| ())?.last;
    ensure!(
        last.index.0 == manifest.index,
        Damaged(format!("its log ends at record {}, not at {}", last.index, manifest.index))
    );
    manifest.time = format!("{:.3}", gavel_text::utc(last.time.0));
    let (_, settings) = configuration(data, None)?;
    let until = manifest.digested();
    if node_kind::is_hosted(data) {
        let history = History::of_log(data, &node_kind::hosted_plan(&settings))?;
        return history.state_of(|_| Directory::default(), until).map(digests);
    }
    let history = History::of_log(data, &settings.plan)?;
    guarded_replay::run(move || history.state_at(until).map(digests))
}

/// Reads the stored reports and trades that a start would use. It removes the others, so it is for
/// a copy of a data directory. The `original` shows whether the stores are full.
pub(super) fn check_stores(copy: &Path, original: Option<&Path>) -> Result<StoresFound> {
    let index = StoredLog::open(copy)?.newest_start()?.last.index;
    if index == Index(0) || node_kind::is_hosted(copy) {
        return Ok(StoresFound::Whole);
    }
    let plan = &configuration(copy, None)?.1.plan;
    let machine = History::of_log(copy, plan)?.state_at(index)?.machine;
    let mut files = DataFiles::new(copy, 0);
    let header = snapshot::header(&mut files, index).map_err(|why| anyhow!("{why}"))?;
    let folders = (&mut files, original.map(|path| DataFiles::new(path, 0)));
    Ok(gavel_pipeline::check_stores(plan, (&machine, &header), folders, &mut Zstd::new()?)?)
}
