//! Notes the furthest record that the executor has begun. It proves that earlier records were
//! applied, and may have been answered, even if another build fails at one of them.
//!
//! Limits: a crash loses the last [`EVERY`], and a power cut what the kernel had not written.

use super::crash_report;
use gavel_history::data_directory::executor_progress;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{io, thread};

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

/// Notes the record that the executor has begun last.
pub(crate) fn note(data: &Path) {
    executor_progress::note(data, crash_report::last_begun());
}
