//! Compares a starting node's log with its order archive, to find a lost disk or an old image.
//!
//! Invariants: an archive that cannot be read keeps no node from starting.
//! Limits: [`PATIENCE`].
//! Not here: a cluster member, which may lag its archive until it leads (gavel-replication).

use gavel_config::Settings;
use gavel_history::archive::folder::Folder;
use gavel_history::data_directory::{ARCHIVE_HEAD, vote_file};
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::Given;
use gavel_pipeline::archive::{ArchiveFiles, Memo, Reader};
use gavel_replication::ArchiveEnd;
use gavel_types::{Index, Stamp};
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

/// The longest wait for the archive's folder, whose file system may hang.
const PATIENCE: Duration = Duration::from_secs(2);

/// The end of the configured archive, if it has records of a venue with the same instruments.
/// `disk` is the id of the data directory, if the caller knows it.
pub(crate) fn end(settings: &Settings, disk: Option<u64>) -> Option<ArchiveEnd> {
    let folder = Folder(settings.archive.as_ref()?.dir.clone());
    let venue = Given::of(&settings.plan).instruments();
    let memo =
        std::fs::read(settings.data_dir.join(ARCHIVE_HEAD)).ok().and_then(|it| Memo::parse(&it));
    let read = move || {
        let mut archive = Reader { files: folder, codec: Zstd::new().ok()? };
        let newest = archive.files.newest().ok()?;
        let header = archive.head(newest).ok()?.header;
        let is_noted = |memo: Memo| archive.head(memo.number).is_ok_and(|it| it.hash == memo.hash);
        let is_own = Some(header.disk) == disk || memo.is_some_and(is_noted);
        let counts = header.venue == venue && header.last.index > Index(0);
        counts.then_some(ArchiveEnd { last: header.last, is_own })
    };
    let (sender, answer) = mpsc::channel();
    let thread = std::thread::Builder::new().name("gavel-ask-arch".into());
    thread.spawn(move || _ = sender.send(read())).ok()?;
    answer.recv_timeout(PATIENCE).ok()?
}

/// Refuses a single node whose log, which ends with `last`, lacks records of its archive.
pub(crate) fn check_single(data: &Path, last: Stamp, end: ArchiveEnd) -> Result<(), String> {
    // An operator who has restored this log, or taken it out of its cluster, has accepted the loss.
    let former = vote_file::read_vouched(data, vote_file::FORMER)?;
    if former.is_some_and(|left| last.term <= left.term) {
        return Ok(());
    }
    let is_image = end.is_own && (last.term, last.index) < (end.last.term, end.last.index);
    if is_image && last.index > Index(0) && end.last.term.follows_rollback(last.term) {
        return Err(format!(
            "a recovered venue has continued this node's archive. If that is the venue now, do not \
             start this node. If it was started by mistake, stop it, and go on with this node's \
             records: run `gavel data set-aside {0}` and `gavel data restore {0}/old {0} --as-venue`",
            data.display()
        ));
    }
    if last.index == Index(0) || is_image {
        return Err(refusal(last.index, end.last.index));
    }
    Ok(())
}

/// Says why a log that ends at `last` is not served, and how to get the venue back.
pub(crate) fn refusal(last: Index, archived: Index) -> String {
    let (found, otherwise) = match last {
        Index(0) => (
            "no node has a log, so an empty venue would open".to_owned(),
            "To begin a new venue instead, move the archive away",
        ),
        _ => (
            format!("the log ends at record {last}, so the data directory is an old image"),
            "If another node has the newer log, start that node instead",
        ),
    };
    format!(
        "the archive in archive.dir reaches record {archived}, but {found}. Check that the right \
         disks are mounted. If they are lost, stop all nodes, run `gavel data set-aside DIR` on \
         each, and `gavel data restore ARCHIVE DIR --as-venue` on one. {otherwise}"
    )
}
