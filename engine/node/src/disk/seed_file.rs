//! Keeps what the node last took from its own files into the register: names, hours and keys.
//!
//! Invariants: a start does not need the file. Without it, the node's files count as taken.

use crate::events::event;
use gavel_io::replace::{Care, replace};
use gavel_venue::Seed;
use std::fs::{self};
use std::path::Path;

const NAME: &str = "taken.json";

pub(crate) fn read(directory: &Path) -> Option<Seed> {
    serde_json::from_slice(&fs::read(directory.join(NAME)).ok()?).ok()
}

/// Stores what the node has taken from its files, unless the stored copy is identical.
pub(crate) fn store(directory: &Path, seed: &Seed) {
    let (path, bytes) = (directory.join(NAME), serde_json::to_vec(seed).expect("it is only text"));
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
