//! The files of a data directory beside the log, which both a node and the tools read or write.
//!
//! Not here: the formats of the log and of snapshots (gavel-journal, gavel-pipeline).

pub mod closed_venue_marker;
pub mod executor_progress;
pub(crate) mod file_owner;
pub mod members_file;
pub mod node_kind;
pub mod set_aside;
pub mod stored_config;
pub mod truncated_records;
pub mod vote_file;

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::Path;

/// The folder of the order archive, if a node needs one and its configuration names none.
pub const DEFAULT_ARCHIVE: &str = "archive";
/// A node's note of the newest file that it has seen in its archive.
pub const ARCHIVE_HEAD: &str = "archive.head";
/// A node's newest events. A running node holds a lock on it.
pub const FLIGHT_RECORDER: &str = "flight-recorder";
/// The venue's TLS identity.
pub const IDENTITY: &str = "identity.pem";
/// Says that a restore has found no identity. It later holds the fingerprint of the one that the
/// node has made or fetched instead.
pub const IDENTITY_LOST: &str = "identity-lost";
/// The emergency controls that a restore has undone, as text for the operator.
pub const LOST_CONTROLS: &str = "lost-controls";
/// Marks a restored copy that nobody has declared to be the venue.
pub const REHEARSAL: &str = "rehearsal";
/// Marks a member that has taken the venue over, until it has other members again.
pub const SWITCH_SITE: &str = "switch-site";

/// True if a node runs on the data directory.
#[must_use]
pub fn has_running_node(data: &Path) -> bool {
    let recorder = File::open(data.join(FLIGHT_RECORDER));
    recorder.is_ok_and(|it| matches!(it.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// Removes a marker file, if it is there.
pub(crate) fn remove_marker(data: &Path, name: &str) -> io::Result<()> {
    match fs::remove_file(data.join(name)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Makes a file, or the names in a folder, durable.
pub(crate) fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}
