//! Notes the furthest record that the executor has begun. It proves that earlier records were
//! applied, and may have been answered, even if another build fails at one of them.
//!
//! Limits: a crash loses the last [`EVERY`], and a power cut what the kernel had not written.

use super::crash_report;
use gavel_types::{Index, LogId, Stamp, Term};
use std::fs::{self, File};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{io, thread};
use zerocopy::{FromBytes, IntoBytes};

/// The file in the data directory, with the record's term and index.
const NAME: &str = "furthest-record";
const EVERY: Duration = Duration::from_secs(1);

/// Calls [`note`] periodically, on a thread that may wait for the disk.
pub(crate) fn keep_noting(data: &Path) -> io::Result<()> {
    let data = PathBuf::from(data);
    let run = move || {
        loop {
            thread::park_timeout(EVERY);
            note(&data);
        }
    };
    thread::Builder::new().name("gavel-furthest".into()).spawn(run).map(drop)
}

/// Overwrites the file in place, because a rename or a sync would delay the log's writes.
pub(crate) fn note(data: &Path) {
    let begun = crash_report::last_begun();
    if begun <= read(data) {
        return;
    }
    let mut options = File::options();
    let file = options.write(true).create(true).truncate(false).mode(0o600).open(data.join(NAME));
    // The journal reports a disk that fails.
    let _ = file.and_then(|file| file.write_all_at([begun.term.0, begun.index.0].as_bytes(), 0));
}

/// The furthest record, if it follows this one in the same history.
pub(crate) fn beyond(data: &Path, record: Stamp) -> Option<Index> {
    let LogId { term, index } = read(data);
    let is_same_log = term >= record.term && !term.is_of_other_history(record.term);
    (is_same_log && index > record.index).then_some(index)
}

fn read(data: &Path) -> LogId {
    let bytes = fs::read(data.join(NAME)).unwrap_or_default();
    let [term, index] = <[u64; 2]>::read_from_bytes(&bytes).unwrap_or_default();
    LogId { term: Term(term), index: Index(index) }
}
