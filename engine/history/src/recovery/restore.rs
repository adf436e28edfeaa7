//! Makes a data directory that starts as a single node or founds a new cluster. One whole backup is
//! unpacked as it is. From all other sources, the state is rebuilt (point_in_time_replay.rs).
//!
//! A restored log lacks what was acknowledged after its last record, and will reuse those indexes.
//! It therefore begins a history of its own at its first start (SAFETY 16): a returning client is
//! told of the rollback, and does not take the node for a deposed leader.

use super::identity::carry_identity;
use super::new_history::{self, Founders};
use super::point_in_time_replay::{Rebuilt, rebuild};
use super::restore_sources::Request;
use crate::archive::StoredArchive;
use crate::backup::files::Target;
use crate::backup::manifest::{Manifest, is_packed};
use crate::backup::proof::prove;
use crate::data_directory::{IDENTITY_LOST, REHEARSAL, closed_venue_marker, node_kind, set_aside};
use anyhow::{Context, Result, ensure};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::Path;

/// A marker file that exists during a restore, so that no node starts on a partial one. The restore
/// holds a lock on it, and lists its files there.
const UNFINISHED: &str = "restore-unfinished";

/// The outcome of a restore.
#[derive(Clone, Debug)]
pub struct Restored {
    pub made: Made,
    /// True if the copy is the venue, and no source had the venue's TLS identity.
    pub lacks_identity: bool,
}

/// What a restore has made.
#[derive(Clone, Debug)]
pub enum Made {
    /// The files of one whole backup.
    Unpacked(Manifest),
    Rebuilt(Rebuilt),
}

/// Fills a new or empty data directory, or one whose restore was interrupted.
///
/// # Errors
/// [`crate::backup::Damaged`] if a backup fails a check; others if the sources disagree or lack a
/// record, or if the directory cannot be written.
pub fn restore(request: &Request, data: &Path) -> Result<Restored> {
    refuse_target_in_source(request, data)?;
    ensure!(
        !is_packed(data) && !StoredArchive::is_in(data),
        "{} is a backup or an archive, and not empty: name a data directory",
        data.display()
    );
    let _lock = set_aside::lock(data)?;
    let mut target = begin(data)?;
    let made = match request.whole_backup() {
        Some(backup) => Made::Unpacked(prove(backup, &mut target)?),
        None => Made::Rebuilt(rebuild(request, &mut target)?),
    };
    for name in closed_venue_marker::NAMES.into_iter().chain([IDENTITY_LOST]) {
        target.announce(name)?;
    }
    if !request.is_venue {
        target.write(REHEARSAL, b"")?;
    }
    let lacks_identity = request.is_venue
        && !node_kind::is_hosted(data)
        && !carry_identity(&request.sources, data).context("cannot copy the venue's identity")?;
    new_history::begin(data, request.is_closed, Founders::ConfiguredPeers)?;
    target.sync()?;
    fs::remove_file(data.join(UNFINISHED))?;
    target.keep()?;
    Ok(Restored { made, lacks_identity })
}

/// True if a restore into this directory is running, or was interrupted.
#[must_use]
pub fn is_unfinished(data: &Path) -> bool {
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
