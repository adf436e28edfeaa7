//! Keeps the venue from erasing records that no archive has.
//!
//! A node keeps all log that is in no member's archive. While its own archive fails or lags, it
//! asks the others how far they are. Once that log is more than `archive.hold_mib`, the primary
//! logs a stop of order entry, and later its end.
//!
//! Invariants: a stop is ended only if the audit trail shows that the last one is this module's. So
//! any primary ends it, and an operator's stop stays, whether it came before or after.
//! Limits: a round runs at intervals of [`EVERY`]. Cancels and refusals still add to the log.
//! Not here: which segments are kept (gavel-pipeline).

use super::commit_change::refusal;
use super::shadow_queries::SHADOW_WAIT;
use super::{ReferenceDataHandle, audit_trail};
use crate::cluster::peer_rpc::{self, LONG_PATIENCE, Others};
use crate::observe::Examiner;
use crate::observe::table_rows::Selection;
use gavel_api::Problem;
use gavel_api::model::{Archive, Note};
use gavel_pipeline::archive::HoldHandles;
use gavel_session::reference_data::{AuditCause, Draft};
use gavel_types::{KillScope, OperatorAction, RiskLimits, Stamp};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const EVERY: Duration = Duration::from_millis(500);
/// An archive that is further behind asks the others before its bound is near.
const LAG_RECORDS_MAX: u64 = 100_000;
/// A member answers with [`unbroken_part`].
const TOPIC: &[u8] = b"archived";
/// The `request` of this module's notes in the audit trail.
const REQUEST: &str = "archive";
/// How the summary of every stop of the whole venue begins, an operator's too.
const STOPPED: &str = "Order entry is stopped for the venue";

struct ArchiveStop {
    handle: Arc<ReferenceDataHandle>,
    hold: HoldHandles,
    /// For the status: no member can archive.
    stops_orders: Arc<AtomicBool>,
    /// The commit index when this process first knew one.
    first_commit: Option<u64>,
    /// The action that needed nothing more, and the venue's last change at that time.
    settled: Option<(OperatorAction, Option<Stamp>)>,
}

/// Answers the other members, and starts a thread that runs until the process ends.
pub(crate) fn start(
    handle: Arc<ReferenceDataHandle>,
    hold: HoldHandles,
    stops_orders: Arc<AtomicBool>,
) -> std::io::Result<()> {
    answer_peers(Arc::clone(&handle.examiner));
    let mut own = ArchiveStop { handle, hold, stops_orders, first_commit: None, settled: None };
    let run = move || {
        loop {
            own.round();
            std::thread::sleep(EVERY);
        }
    };
    std::thread::Builder::new().name("gavel-arch-stop".into()).spawn(run).map(drop)
}

fn answer_peers(examiner: Arc<Examiner>) {
    peer_rpc::answer(TOPIC, move |_| {
        examiner.diagnosis.facts().archive.as_ref().map_or_else(Vec::new, unbroken_part)
    });
}

/// The end of the archive's last gap, and its last record.
fn unbroken_part(archive: &Archive) -> Vec<u8> {
    let gap_end = archive.last_gap.as_ref().map_or(0, |gap| gap.last);
    [gap_end, archive.index].map(u64::to_le_bytes).concat()
}

/// The last record of a member's archive, if that goes on after `index` without a gap.
fn continuation(answer: &[u8], index: u64) -> Option<u64> {
    let ([gap_end, last], []) = answer.as_chunks() else { return None };
    let [gap_end, last] = [*gap_end, *last].map(u64::from_le_bytes);
    (gap_end..last).contains(&index).then_some(last)
}

impl ArchiveStop {
    fn round(&mut self) {
        let facts = self.handle.examiner.diagnosis.facts();
        let Some(archive) = facts.archive.filter(|_| !facts.is_stopping) else { return };
        let Archive { index, lag_entries, error, stalled, .. } = archive;
        let is_exceeded = self.hold.is_exceeded.is_set();
        let is_failing = error.is_some() || stalled;
        if is_exceeded || is_failing || lag_entries > LAG_RECORDS_MAX {
            let reached = self.archived_elsewhere(index.max(self.hold.elsewhere.at()));
            reached.into_iter().for_each(|last| self.hold.elsewhere.raise(last));
        }
        let commit = self.handle.commit.read().index.0;
        self.first_commit = self.first_commit.or((commit > 0).then_some(commit));
        let is_covered = self.first_commit.is_some_and(|it| it <= self.hold.elsewhere.at());
        let action = if is_exceeded {
            OperatorAction::Stop
        } else if is_covered || (!is_failing && index > 0) {
            OperatorAction::Start
        } else {
            // After a restart the bound counts anew, which must not end a stop.
            let is_stopped =
                self.handle.examiner.look_up(Selection::Venue).is_ok_and(|it| it.stopped);
            let is_own = is_stopped && self.is_own_stop().unwrap_or(false);
            return self.stops_orders.store(is_own, Ordering::Relaxed);
        };
        if self.handle.is_primary() && self.handle.has_reference_data() {
            // After a failure, the next round tries again.
            let _ = self.steer(action);
        } else {
            self.settled = None;
        }
        self.stops_orders.store(action == OperatorAction::Stop, Ordering::Relaxed);
    }

    /// The last record of the best archive among the others that goes on after `index`.
    fn archived_elsewhere(&self, index: u64) -> Option<u64> {
        let settings = &self.handle.start.settings;
        let cluster = settings.cluster.as_ref()?;
        let others = Others::of(&settings.data_dir, cluster, &settings.plan).ok()?;
        let answers = others.ask(TOPIC, &[], LONG_PATIENCE);
        answers.iter().filter_map(|(_, answer)| continuation(answer, index)).max()
    }

    /// Logs the stop or its end, if that is due.
    fn steer(&mut self, action: OperatorAction) -> Result<(), Problem> {
        let handle = &self.handle;
        let last = handle.last_change();
        // The shadow, which has the audit trail, shows only what is committed.
        let is_committed = last.is_none_or(|it| it.index <= handle.commit.read().index);
        if self.settled == Some((action, last)) || !is_committed {
            return Ok(());
        }
        let is_stopped = handle.examiner.look_up(Selection::Venue)?.stopped;
        let summary = if action == OperatorAction::Stop {
            let why = "because no member can archive the log; cancels still work.";
            (!is_stopped).then(|| format!("{STOPPED}, {why}"))
        } else {
            let summary = "Order entry is started for the venue, because an archive works again.";
            (is_stopped && self.is_own_stop()?).then(|| summary.to_owned())
        };
        let Some(summary) = summary else {
            self.settled = Some((action, last));
            return Ok(());
        };
        let user = audit_trail::node_name(handle.replication().node);
        let note = Note { user, request: REQUEST.into(), summary, ..Note::default() };
        let mut draft = Draft::default();
        draft.control((KillScope::Venue, 0), action, RiskLimits::default());
        let receipt = handle.commit_after(last, &draft, &note)?;
        receipt.outcome.map_err(|why| refusal(why, &handle.in_force()))
    }

    fn is_own_stop(&self) -> Result<bool, Problem> {
        self.handle.ask_within(SHADOW_WAIT, |machine, _| {
            let notes = machine.reference_data().audit(0).filter_map(|entry| match entry.cause {
                AuditCause::Change(bytes) => serde_json::from_slice::<Note>(&bytes).ok(),
                _ => None,
            });
            let last = notes.filter(|note| note.summary.starts_with(STOPPED)).last();
            last.is_some_and(|note| note.request == REQUEST)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_api::model::ArchiveGap;

    #[test]
    fn an_archive_stands_in_for_another_only_from_the_end_of_its_last_gap() {
        let last_gap = Some(ArchiveGap { first: 1, last: 50, recorded: 0.0 });
        let late = unbroken_part(&Archive { index: 90, last_gap, ..Archive::default() });
        let found = [49, 50, 89, 90].map(|index| continuation(&late, index));
        assert_eq!(found, [None, Some(90), Some(90), None]);
        let whole = unbroken_part(&Archive { index: 1, ..Archive::default() });
        assert_eq!([continuation(&whole, 0), continuation(&[], 0)], [Some(1), None]);
    }
}
