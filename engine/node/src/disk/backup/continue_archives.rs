//! Adds the records that a restore keeps to the archives among its sources, which the restored
//! venue can then continue without a gap.
//!
//! Invariants: an archive gains only records that follow its last one in the restored log. No file
//! of it changes, so a restore can be run again.

use super::restore_sources::Sources;
use crate::disk::archive_folder::{Folder, OwnFolder};
use crate::disk::file_owner::give_to_owner;
use crate::disk::offline::log_reassembly::{Leg, Source, merge};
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
    let behind = sources.all.iter().filter(|it| it.is_archive() && it.reach.index < leg.last);
    let failures = behind.filter_map(|archive| {
        let done = match (leg.chain.has(archive.reach), is_dry) {
            (false, _) => Err(anyhow!("no source has the records that follow its last one")),
            (true, false) => append(sources, archive, leg, data),
            (true, true) => Ok(()),
        };
        Some(format!(
            "The records {} to {} are restored, but {} will not have them: {:#}. Keep the other \
             sources, from which `gavel data orders` exports them.",
            archive.reach.index.next(),
            leg.last,
            archive.name,
            done.err()?
        ))
    });
    failures.collect()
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
