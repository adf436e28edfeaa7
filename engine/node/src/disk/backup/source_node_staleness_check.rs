//! Whether the node whose data directory is backed up holds its cluster's current state.
//!
//! Invariants: the answer comes from the node's own health issues and vote. An election that ends
//! within [`GRACE`] does not make a backup stale.

use crate::control::{Answer, Request, ask};
use crate::disk::vote_file;
use gavel_pipeline::StoresFound;
use std::path::Path;
use std::time::{Duration, Instant};

const GRACE: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(50);
/// How the manifest's `stale` ends if the stores were found lacking. Backups hold this text.
pub(super) const LACKING: &str = "Some stored reports or trades are absent from it.";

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

/// Why a backup whose stored reports and trades were found so is not whole. A running member says
/// by its health issues whether others have older ones; a stopped one cannot.
pub(super) fn why_incomplete(found: StoresFound, data: &Path, is_member: bool) -> Option<String> {
    match found {
        StoresFound::Damaged(what) => Some(format!("Its {what}.")),
        StoresFound::Lacking => Some(LACKING.into()),
        StoresFound::Shortened if is_member && ask(data, Request::Status).is_err() => {
            Some("It lacks stored reports or trades that other members may have.".into())
        }
        StoresFound::Shortened | StoresFound::Whole => None,
    }
}

fn doubt(data: &Path) -> Option<String> {
    let Answer::Status(status) = ask(data, Request::Status).ok()? else { return None };
    let Ok(Answer::HealthIssues(issues)) = ask(data, Request::HealthIssues) else {
        // An older build does not know `HealthIssues`, so judge by its status alone.
        return status.leader.is_none().then(|| "This node knows no primary.".into());
    };
    let mut doubts = issues.into_iter().filter(|issue| match issue.code.as_str() {
        "joining" | "catching_up" | "history_fetching" | "history_missing" => true,
        // On a leader these health issues stop order entry, but its log is still current.
        "disk_full" | "rule_unmet" if status.role == "leader" => false,
        _ => issue.severity == gavel_api::model::Severity::Critical,
    });
    doubts.next().map(|issue| issue.summary)
}
