//! What a matching node does about poison records before it replays its log.
//!
//! | the node finds | it |
//! |---|---|
//! | that a peer has voided a record of its log | voids it too |
//! | that a majority has applied a record that it has voided | refuses to start |
//! | a decision to void a record that it knows to be committed | voids it |
//! | that it has failed at a committed record, and would again | waits for one of the above |
//! | that it has failed at another record | starts, but commits records before it applies them |
//!
//! The last row ends a loop in which a request kills each primary before it is replicated, and its
//! client sends it to the next.

use super::decision::{Decision, PeerView};
use super::diagnosis::{Located, diagnose};
use super::rewrite_log;
use crate::cluster::peer_rpc::{LONG_PATIENCE, PATIENCE};
use crate::events::event;
use crate::poison::crash_report::void_command;
use anyhow::{Context, Result, ensure};
use gavel_config::Settings;
use gavel_history::data_directory::executor_progress::{self, Suspect};
use gavel_history::data_directory::vote_file;
use gavel_history::log::StoredLog;
use gavel_types::{Index, Stamp};
use std::path::Path;
use std::time::Duration;

/// How often a waiting node looks for a decision.
const POLL: Duration = Duration::from_millis(200);
/// How long a node that has failed at a record commits records before it applies them.
pub(crate) const CAUTION_NS: u64 = 600_000_000_000;

/// How a start goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    Recover,
    /// As `Recover`, with [`CAUTION_NS`].
    RecoverCautiously,
    /// The log has changed, so the process must start again.
    Restart,
}

/// Lets the other members ask this one. Call it once the peer network runs.
pub(crate) fn answer_peers(data: &Path) {
    PeerView::answer(data);
}

/// Follows the module's table. `on_wait` gets the message of a node that begins to wait.
pub(crate) fn before_recovery(settings: &Settings, on_wait: impl Fn(&str)) -> Result<Next> {
    let data = settings.data_dir.as_path();
    let mut seen = Vec::new();
    if finish(data)? || follow_decisions(settings, &mut seen, None)? {
        return Ok(Next::Restart);
    }
    let Some(suspect) = Suspect::read(data) else { return Ok(Next::Recover) };
    let index = Index(suspect.index);
    let is_due = Located::of(data, index).is_ok_and(|at| {
        at.record
            .is_some_and(|it| it.stamp.term.0 == suspect.term && is_committed(data, &at, it.stamp))
    });
    let diagnosis = is_due.then(|| diagnose(data, settings, index));
    let Some(Ok(diagnosis)) = diagnosis else {
        Suspect::forget(data);
        let Some(Err(why)) = diagnosis else { return Ok(Next::RecoverCautiously) };
        event!(Rebuilding, "the last process has failed at record {index}, but {why:#}");
        return Ok(Next::Recover);
    };
    let advice = match PeerView::ask(data, settings, PATIENCE).check(diagnosis.record.stamp) {
        Ok(()) => format!("To trade on without that record, run `{}`", void_command(data, index)),
        Err(why) => format!("The fault is not in every member: {why:#}"),
    };
    let message = format!("{diagnosis}. This node waits. {advice}");
    event!(PoisonRecord, "{message}");
    on_wait(&message);
    while !follow_decisions(settings, &mut seen, Some(index))? {
        std::thread::park_timeout(POLL);
    }
    Ok(Next::Restart)
}

/// Carries out the first decision that applies to this log. `seen` has those that do not.
/// `diagnosed` is a record at which this process has been shown to fail.
fn follow_decisions(
    settings: &Settings,
    seen: &mut Vec<Decision>,
    diagnosed: Option<Index>,
) -> Result<bool> {
    let data = settings.data_dir.as_path();
    let patience = if diagnosed.is_some() { LONG_PATIENCE } else { PATIENCE };
    let peers = PeerView::ask(data, settings, patience);
    if let Some(voided) = Decision::last_done(data).map(|it| it.voids()) {
        // This node's newer term would win an election, and truncate what the others have answered.
        ensure!(
            !peers.is_majority_beyond(voided),
            "this node has voided record {}, but a majority has applied it and traded on. Start \
             this node on an empty data directory",
            voided.index
        );
    }
    let own = Decision::pending(data);
    for decision in peers.done.iter().chain(&peers.pending).chain(&own) {
        if seen.contains(decision) {
            continue;
        }
        let voided = decision.voids();
        let is_done_elsewhere = peers.done.contains(decision);
        let at = match peers.check(voided) {
            Ok(()) => locate(data, decision, is_done_elsewhere)?,
            Err(why) => {
                event!(PoisonRecord, "{why:#}");
                None
            }
        };
        // A decision that no member has carried out lapses once a build gets past the record.
        let at = at.filter(|_| {
            is_done_elsewhere
                || diagnosed == Some(voided.index)
                || diagnose(data, settings, voided.index)
                    .inspect_err(|why| event!(PoisonRecord, "no record is voided: {why:#}"))
                    .is_ok()
        });
        match at {
            Some(at) if is_done_elsewhere || is_committed(data, &at, voided) => {
                let staged = rewrite_log::stage(data, &at, decision);
                staged.with_context(|| format!("cannot void record {}", voided.index))?;
                return finish(data);
            }
            Some(_) => {}
            None if own == Some(*decision) => Decision::drop_pending(data),
            None => seen.push(*decision),
        }
    }
    Ok(false)
}

/// Finds the record that a decision voids, if this log has it and has not begun a newer history.
fn locate(data: &Path, decision: &Decision, is_done_elsewhere: bool) -> Result<Option<Located>> {
    let voided = decision.voids();
    if decision.is_done(data) {
        return Ok(None);
    }
    let start = StoredLog::open(data).and_then(|log| log.newest_start());
    let Ok(snapshot) = start else { return Ok(None) };
    let is_in_snapshot = snapshot.last.index >= voided.index;
    if is_in_snapshot || executor_progress::beyond(data, voided).is_some() {
        let is_other_log = is_in_snapshot && snapshot.last.term.is_of_other_history(voided.term);
        ensure!(
            !is_done_elsewhere || is_other_log,
            "another member has voided record {}, and this one has applied it. \
             If the others serve, start this node on an empty directory. If clients were served \
             beyond that record, empty the directory of each member that has voided it instead",
            voided.index
        );
        return Ok(None);
    }
    // Recovery reports a log that cannot be read.
    let at = Located::of(data, voided.index).ok();
    Ok(at.filter(|at| {
        at.record.is_some_and(|it| it.stamp == voided) && at.end.last.term < decision.0.stamp.term
    }))
}

fn is_committed(data: &Path, at: &Located, record: Stamp) -> bool {
    let names_it = |it: Suspect| it.index == record.index.0 && it.term == record.term.0;
    !vote_file::is_member(data)
        || record.index <= at.end.commit
        || Suspect::read(data).is_some_and(|it| it.is_committed && names_it(it))
}

/// Completes a staged change of the log. False if there is none.
fn finish(data: &Path) -> Result<bool> {
    let finished = rewrite_log::finish(data).context("cannot finish voiding a record")?;
    let Some(decision) = finished else { return Ok(false) };
    Suspect::forget(data);
    Decision::drop_pending(data);
    event!(
        RecordVoided,
        "record {} is voided, and a new history begins. The old segments are in {}",
        decision.0.stamp.index,
        rewrite_log::folder_of_old_segments(data, &decision).display()
    );
    Ok(true)
}
