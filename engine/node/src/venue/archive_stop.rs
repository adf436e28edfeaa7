//! Keeps the venue from erasing records that no archive has.
//!
//! A node keeps all log that is in no member's archive. While its own archive fails or lags, it
//! asks the others how far they are. Once that log is more than `archive.hold_mib`, and no other
//! member's archive works, the primary logs a stop of order entry, and later its end.
//!
//! Invariants: a stop is ended only if the audit trail shows that the last one is this module's. So
//! any primary ends it, and an operator's stop stays, whether it came before or after.
//! Limits: a round runs at intervals of [`EVERY`]. Cancels and refusals still add to the log.
//! Not here: which segments are kept (gavel-pipeline).

use super::commit_change::refusal;
use super::shadow_queries::SHADOW_WAIT;
use super::{VenueWriter, audit_trail};
use crate::cluster::peer_rpc::{self, LONG_PATIENCE, Others};
use crate::observe::Examiner;
use crate::observe::table_rows::Selection;
use gavel_api::Problem;
use gavel_api::model::{Archive, Note};
use gavel_link::Flag;
use gavel_pipeline::archive::HoldHandles;
use gavel_session::reference_data::{AuditCause, Draft};
use gavel_types::{KillScope, OperatorAction, RiskLimits, Stamp};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const EVERY: Duration = Duration::from_millis(500);
/// An archive that is further behind asks the others before its bound is near.
const LAG_RECORDS_MAX: u64 = 100_000;
/// A member answers with its [`Progress`].
const TOPIC: &[u8] = b"archived";
/// The `request` of this module's notes in the audit trail.
const REQUEST: &str = "archive";
/// How the summary of every stop of the whole venue begins, an operator's too.
const STOPPED: &str = "Order entry is stopped for the venue";

struct ArchiveStop {
    handle: Arc<VenueWriter>,
    hold: HoldHandles,
    /// For the status: orders are refused, because no member can archive.
    stops_orders: Arc<AtomicBool>,
    /// The action that needed nothing more, and the venue's last change at that time.
    settled: Option<(OperatorAction, Option<Stamp>)>,
}

/// Answers the other members, and starts a thread that runs until the process ends.
pub(crate) fn start(
    handle: Arc<VenueWriter>,
    hold: HoldHandles,
    stops_orders: Arc<AtomicBool>,
) -> std::io::Result<()> {
    answer_peers(Arc::clone(&handle.reader.examiner), hold.is_exceeded.clone());
    let mut own = ArchiveStop { handle, hold, stops_orders, settled: None };
    let run = move || {
        loop {
            own.round();
            std::thread::sleep(EVERY);
        }
    };
    std::thread::Builder::new().name("gavel-arch-stop".into()).spawn(run).map(drop)
}

fn answer_peers(examiner: Arc<Examiner>, is_exceeded: Flag) {
    peer_rpc::answer(TOPIC, move |_| {
        let archive = examiner.diagnosis.facts().archive;
        archive.map_or_else(Vec::new, |it| Progress::of(&it, is_exceeded.is_set()).to_bytes())
    });
}

/// How far a member's archive has come.
#[derive(Clone, Copy, Debug)]
struct Progress {
    /// The last record of its last gap.
    gap_end: u64,
    last: u64,
    /// It takes records, and holds back no more log than its bound.
    works: bool,
}

impl Progress {
    fn of(archive: &Archive, is_exceeded: bool) -> Self {
        Self {
            gap_end: archive.last_gap.as_ref().map_or(0, |gap| gap.last),
            last: archive.index,
            works: archive.index > 0 && archive.error.is_none() && !archive.stalled && !is_exceeded,
        }
    }

    fn to_bytes(self) -> Vec<u8> {
        [self.gap_end, self.last, self.works.into()].map(u64::to_le_bytes).concat()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let ([gap_end, last, works], []) = bytes.as_chunks() else { return None };
        let [gap_end, last, works] = [*gap_end, *last, *works].map(u64::from_le_bytes);
        Some(Self { gap_end, last, works: works != 0 })
    }

    /// The archive's last record, if it goes on after `index` without a gap.
    fn continuation(self, index: u64) -> Option<u64> {
        (self.gap_end..self.last).contains(&index).then_some(self.last)
    }
}

impl ArchiveStop {
    fn round(&mut self) {
        let facts = self.handle.reader.examiner.diagnosis.facts();
        let Some(archive) = facts.archive.filter(|_| !facts.is_stopping) else { return };
        let is_exceeded = self.hold.is_exceeded.is_set();
        let mut any_works = Progress::of(&archive, is_exceeded).works;
        if !any_works || archive.lag_entries > LAG_RECORDS_MAX {
            let covered = archive.index.max(self.hold.held_after.read());
            let covered = covered.max(self.hold.elsewhere.at());
            let others = self.others();
            if let Some(last) = others.iter().filter_map(|it| it.continuation(covered)).max() {
                self.hold.elsewhere.raise(last);
            }
            any_works |= others.iter().any(|it| it.works);
        }
        // After a restart the bound counts anew, which must not end a stop.
        let action = match (any_works, is_exceeded) {
            (true, _) => Some(OperatorAction::Start),
            (false, true) => Some(OperatorAction::Stop),
            (false, false) => None,
        };
        let steers = self.handle.reader.is_primary() && self.handle.reader.has_reference_data();
        let action = action.filter(|_| steers);
        match action {
            // After a failure, the next round tries again.
            Some(action) => drop(self.steer(action)),
            None => self.settled = None,
        }
        let stops_orders = action == Some(OperatorAction::Stop) || !any_works && self.has_stopped();
        self.stops_orders.store(stops_orders, Ordering::Relaxed);
    }

    /// The progress of the other members that answer.
    fn others(&self) -> Vec<Progress> {
        let settings = &self.handle.reader.start.settings;
        let Some(cluster) = &settings.cluster else { return Vec::new() };
        let others = Others::of(&settings.data_dir, cluster, &settings.plan);
        let answers = others.iter().flat_map(|it| it.ask(TOPIC, &[], LONG_PATIENCE));
        answers.filter_map(|(_, answer)| Progress::from_bytes(&answer)).collect()
    }

    /// True if a stop of this module's is in force.
    fn has_stopped(&self) -> bool {
        self.handle.reader.examiner.look_up(Selection::Venue).is_ok_and(|it| it.stopped)
            && self.is_own_stop().unwrap_or(false)
    }

    /// Logs the stop or its end, if that is due.
    fn steer(&mut self, action: OperatorAction) -> Result<(), Problem> {
        let handle = &self.handle;
        let last = handle.last_change();
        // The shadow, which has the audit trail, shows only what is committed.
        let is_committed = last.is_none_or(|it| it.index <= handle.reader.commit.read().index);
        if self.settled == Some((action, last)) || !is_committed {
            return Ok(());
        }
        let is_stopped = handle.reader.examiner.look_up(Selection::Venue)?.stopped;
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
        let user = audit_trail::node_name(handle.reader.replication().node);
        let note = Note { user, request: REQUEST.into(), summary, ..Note::default() };
        let mut draft = Draft::default();
        draft.control((KillScope::Venue, 0), action, RiskLimits::default());
        let receipt = handle.commit_after(last, &draft, &note)?;
        receipt.outcome.map_err(|why| refusal(why, &handle.reader.cached_venue()))
    }

    fn is_own_stop(&self) -> Result<bool, Problem> {
        self.handle.reader.committed_within(SHADOW_WAIT, |machine, _| {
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
        let sent = |archive| Progress::from_bytes(&Progress::of(&archive, false).to_bytes());
        let late = sent(Archive { index: 90, last_gap, ..Archive::default() }).unwrap();
        let found = [49, 50, 89, 90].map(|index| late.continuation(index));
        assert_eq!((found, late.works), ([None, Some(90), Some(90), None], true));
        let failing = sent(Archive { index: 1, stalled: true, ..Archive::default() }).unwrap();
        assert_eq!((failing.continuation(0), failing.works), (Some(1), false));
        assert!(Progress::from_bytes(&[]).is_none());
    }
}
