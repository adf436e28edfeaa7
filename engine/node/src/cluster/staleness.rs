//! Whether the node whose data directory is backed up holds its cluster's current state.
//!
//! Invariants: the answer comes from the node's own health issues and vote. An election that ends
//! within [`GRACE`] does not make a backup stale.

use gavel_api::client::Client;
use gavel_api::model::{Severity, Status};
use gavel_history::data_directory::vote_file;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

const GRACE: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(50);

/// Why a backup of the member on this data directory may lack acknowledged records.
/// `None` also for a single node, and for a stopped member that knows of no newer history.
#[must_use]
pub fn why_stale(data: &Path) -> Option<String> {
    if vote_file::is_superseded(data) {
        return Some("A newer history has replaced that of this member.".into());
    }
    let began = Instant::now();
    loop {
        let why = doubt(data)?;
        if began.elapsed() >= GRACE {
            return Some(why);
        }
        std::thread::park_timeout(POLL);
    }
}

fn doubt(data: &Path) -> Option<String> {
    let status = Client::on_socket(data, TIMEOUT).ok().and_then(|it| it.quick_status().ok());
    let Some(Status { replication, issues, .. }) = status else {
        let is_silent = data.join(vote_file::NAME).exists() && is_locked(data) == Some(true);
        let why = "The member runs, but does not say whether it is current: it hangs, or is of \
                   another release than this `gavel`.";
        return is_silent.then(|| why.into());
    };
    replication.cluster?;
    let mut doubts = issues.into_iter().filter(|issue| match issue.code.as_str() {
        "joining" | "catching_up" | "history_fetching" | "history_missing" => true,
        // On a leader these health issues stop order entry, but its log is still current.
        "disk_full" | "rule_unmet" if replication.role == "leader" => false,
        _ => issue.severity == Severity::Critical,
    });
    doubts.next().map(|issue| issue.summary)
}

/// True if a process holds the directory's lock. Trying the lock could refuse a node's start.
fn is_locked(data: &Path) -> Option<bool> {
    let lock = data.join("LOCK");
    let holder = format!(" {} ", gavel_text::read(&lock).ok()?.trim());
    let inode = format!(":{} ", lock.metadata().ok()?.ino());
    let locks = gavel_text::read(Path::new("/proc/locks")).ok()?;
    Some(locks.lines().any(|line| line.contains(&holder) && line.contains(&inode)))
}
