//! Stores the *seed*: the names, hours and keys of the node's configuration and key file, as last
//! copied into the reference data. Later edits of those files are found by comparing with it.
//!
//! Invariants: a start needs no stored seed. Without one, the files count as already copied.

use crate::events::event;
use gavel_io::atomic_file::{Care, replace};
use gavel_venue::Seed;
use std::fs::{self};
use std::path::Path;

const NAME: &str = "taken.json";

pub(crate) fn read(directory: &Path) -> Option<Seed> {
    serde_json::from_slice(&fs::read(directory.join(NAME)).ok()?).ok()
}

/// Writes the seed to the data directory, if it has changed. A failure is only logged.
pub(crate) fn store(directory: &Path, seed: &Seed) {
    let path = directory.join(NAME);
    let bytes = serde_json::to_vec(seed).expect("it is only text");
    if fs::read(&path).is_ok_and(|kept| kept == bytes) {
        return;
    }
    if let Err(error) = replace(&path, &bytes, Care::Durable) {
        event!(
            HostLimit,
            "{} cannot be written: {error}. After a restart, check `gavel venue key show`",
            path.display()
        );
    }
}
