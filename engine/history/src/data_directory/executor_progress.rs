//! A node's notes of how far its executor has come, and of the record at which it has failed.

use gavel_io::atomic_file::{Care, replace};
use gavel_types::{Index, LogId, Stamp, Term};
use serde::{Deserialize, Serialize};
use std::fs::{self, File};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use zerocopy::{FromBytes, IntoBytes};

/// The file that holds a [`Suspect`].
const FAILED: &str = "failed-record.json";
/// The file with the term and the index of the furthest record that the executor has begun.
const FURTHEST: &str = "furthest-record";

/// The record at which the last process has failed.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Suspect {
    pub index: u64,
    pub term: u64,
    /// True if the process knew that, even if its log does not say so yet.
    pub is_committed: bool,
}

impl Suspect {
    #[must_use]
    pub fn read(data: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(data.join(FAILED)).ok()?).ok()
    }

    pub fn write(&self, data: &Path) {
        let text = serde_json::to_vec(self).expect("it is only numbers");
        // A sync would delay the failover. Without the file, the record is met once more.
        let _ = replace(&data.join(FAILED), &text, Care::Visible);
    }

    pub fn forget(data: &Path) {
        // If the file stays, the next start only checks the record again.
        let _ = fs::remove_file(data.join(FAILED));
    }
}

/// Notes a record as the furthest. It overwrites the file in place, because a rename or a sync
/// would delay the log's writes.
pub fn note(data: &Path, begun: LogId) {
    if begun <= read(data) {
        return;
    }
    let mut options = File::options();
    let file =
        options.write(true).create(true).truncate(false).mode(0o600).open(data.join(FURTHEST));
    // The journal reports a disk that fails.
    let _ = file.and_then(|file| file.write_all_at([begun.term.0, begun.index.0].as_bytes(), 0));
}

/// The furthest record, if it follows this one in the same history.
#[must_use]
pub fn beyond(data: &Path, record: Stamp) -> Option<Index> {
    let LogId { term, index } = read(data);
    let is_same_log = term >= record.term && !term.is_of_other_history(record.term);
    (is_same_log && index > record.index).then_some(index)
}

fn read(data: &Path) -> LogId {
    let bytes = fs::read(data.join(FURTHEST)).unwrap_or_default();
    let [term, index] = <[u64; 2]>::read_from_bytes(&bytes).unwrap_or_default();
    LogId { term: Term(term), index: Index(index) }
}
