//! Finds the venue's TLS identity for a restored data directory. No backup and no archive holds it.

use crate::data_directory::set_aside::OLD;
use crate::data_directory::{IDENTITY, IDENTITY_LOST};
use crate::sources::Source;
use gavel_io::atomic_file::{Care, replace};
use gavel_tls::Identity;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Gives a restored data directory the file of the first of `sources` that has it, or else lets it
/// keep its own. False if none has one that a venue is known to have used.
pub(super) fn carry_identity(sources: &[PathBuf], data: &Path) -> io::Result<bool> {
    let write = |name: &str, bytes: &[u8]| {
        replace(&data.join(name), bytes, Care::DurablePrivate)?;
        chown(data.join(name), Some(data.metadata()?.uid()), None)
    };
    if let Some(file) = sources.iter().map(|it| it.join(IDENTITY)).find(|it| it.is_file()) {
        return write(IDENTITY, &fs::read(file)?).map(|()| true);
    }
    let own =
        gavel_text::read(&data.join(IDENTITY)).ok().and_then(|it| Identity::from_pem(&it).ok());
    if own.is_some() && !was_empty(data) {
        return Ok(true);
    }
    let fingerprint = own.map(|it| it.fingerprint().to_string()).unwrap_or_default();
    write(IDENTITY_LOST, fingerprint.as_bytes()).map(|()| false)
}

/// True if data was set aside here, and none of it has a record. Members that start on empty disks
/// make an identity before they refuse to found a cluster.
fn was_empty(data: &Path) -> bool {
    let old = std::iter::successors(Some(data.join(OLD)), |it| Some(it.join(OLD)));
    let mut old = old.take_while(|it| it.is_dir()).peekable();
    old.peek().is_some() && !old.any(|it| Source::of_log(&it).is_ok_and(|it| it.reach.index.0 > 0))
}
