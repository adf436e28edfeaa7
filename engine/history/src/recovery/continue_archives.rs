//! Adds the records that a restore keeps to the archives among its sources, and to those that its
//! sources' nodes have written. The restored venue can then continue them without a gap.
//!
//! Invariants: an archive gains only records that follow its last one in the restored log. No file
//! of it changes, so a restore can be run again.

use super::restore_sources::Sources;
use crate::archive::StoredArchive;
use crate::archive::folder::{Folder, OwnFolder};
use crate::data_directory::file_owner::give_to_owner;
use crate::data_directory::{ARCHIVE_HEAD, DEFAULT_ARCHIVE, stored_config};
use crate::sources::{Leg, Source, merge};
use crate::span::Moment;
use anyhow::{Context, Error, Result, anyhow, ensure};
use gavel_contract::Clock;
use gavel_io::clock::SystemClock;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::archive::{Appender, ArchiveFiles, Author, Reader};
use gavel_types::NodeId;
use std::path::Path;

/// Continues each archive that ends before `leg` does, and warns of those that it cannot. `data` is
/// the new data directory.
pub(super) fn continue_all(sources: &Sources, leg: &Leg, data: &Path, is_dry: bool) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut unnamed = Vec::new();
    if !sources.all.iter().any(Source::is_archive) {
        for source in sources.all.iter().filter(|it| it.folder.join(ARCHIVE_HEAD).exists()) {
            match archive_of(&source.folder) {
                Some(archive) if unnamed.iter().any(|it: &Source| it.name == archive.name) => {}
                Some(archive) => unnamed.push(archive),
                None => warnings.push(format!(
                    "The archive of {} is not found. Name it with --archive, or it will lack the \
                     last records.",
                    source.name
                )),
            }
        }
    }
    let all = sources.all.iter().chain(&unnamed);
    let behind = all.filter(|it| it.is_archive() && it.reach.index < leg.last);
    let failures = behind.filter_map(|archive| {
        let done = match (leg.chain.has(archive.reach), is_dry) {
            (false, _) => Err(anyhow!("no source has the records that follow its last one")),
            (true, false) => append(sources, archive, leg, data),
            (true, true) => Ok(()),
        };
        Some(format!(
            "The records up to {} are restored, but {} will have a gap before that: {:#}. Keep the \
             other sources, from which `gavel data orders` exports the missing records.",
            leg.last,
            archive.name,
            done.err()?
        ))
    });
    warnings.extend(failures);
    warnings
}

/// The archive that the node of a data directory has written, if it is in a place that the
/// directory tells: as configured, or the default one, which stays behind when data is set aside.
fn archive_of(data: &Path) -> Option<Source> {
    let configured = stored_config::settings(data).and_then(|it| Some(it.archive?.dir));
    let defaults = data.ancestors().take(2).map(|it| it.join(DEFAULT_ARCHIVE));
    let folder =
        configured.into_iter().chain(defaults).find(|it| Source::own_head(it, data).is_ok())?;
    let archive = StoredArchive::open(&folder).ok()?;
    Source::of_files(&folder, archive.files_from(Moment::END).ok()?).ok()
}

fn append(sources: &Sources, archive: &Source, leg: &Leg, data: &Path) -> Result<()> {
    let head = archive.head.context("it is no archive")?;
    let node = NodeId(head.node);
    let author = Author { disk: head.disk, cluster: head.cluster, node, folder: 0 };
    let files = OwnFolder::new(&archive.folder, data, head.disk);
    let reader = Reader { files, codec: Zstd::new()? };
    let mut appender = Appender::open(&sources.plan, author, reader).map_err(Error::msg)?;
    let last = appender.last();
    ensure!(leg.chain.has(last.into()), "a node writes to it");
    let utc = SystemClock::new().now().utc;
    let wanted = last.index.next()..=leg.last;
    let pushed = merge(&sources.all, &leg.chain, &wanted, &mut |records| {
        appender.push(records, utc).map_err(Error::msg)
    });
    let added = pushed.and_then(|()| appender.flush(utc).map_err(Error::msg));
    let mut folder = Folder(archive.folder.clone());
    let earlier = folder.path(head.number);
    for number in head.number + 1..=folder.newest()? {
        give_to_owner(&earlier, &folder.subfolder(number))?;
        give_to_owner(&earlier, &folder.path(number))?;
    }
    added
}
