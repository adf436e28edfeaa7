//! Keeps the venue from erasing records that no archive has.
//!
//! A node keeps all log that it has not archived. Once that is more than `archive.hold_mib`, it
//! asks the other members. If one has archived further and is within its own bound, this node
//! reuses its log. If none is, the primary logs a stop of order entry, and later its end.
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
use gavel_link::Flag;
use gavel_pipeline::archive::HoldHandles;
use gavel_session::reference_data::{AuditCause, Draft};
use gavel_types::{KillScope, OperatorAction, RiskLimits, Stamp};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const EVERY: Duration = Duration::from_millis(500);
/// A member that is within its bound answers with its last archived index.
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
    /// The action that needed nothing more, and the venue's last change at that time.
    settled: Option<(OperatorAction, Option<Stamp>)>,
}

/// Answers the other members, and starts a thread that runs until the process ends.
pub(crate) fn start(
    handle: Arc<ReferenceDataHandle>,
    hold: HoldHandles,
    stops_orders: Arc<AtomicBool>,
) -> std::io::Result<()> {
    answer_peers(Arc::clone(&handle.examiner), hold.is_exceeded.clone());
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
        let archive = examiner.diagnosis.facts().archive.filter(|_| !is_exceeded.is_set());
        archive.map_or_else(Vec::new, |archive| archive.index.to_le_bytes().into())
    });
}

impl ArchiveStop {
    fn round(&mut self) {
        let facts = self.handle.examiner.diagnosis.facts();
        let Some(archive) = facts.archive.filter(|_| !facts.is_stopping) else { return };
        let Archive { index, error, stalled, .. } = archive;
        let is_exceeded = self.hold.is_exceeded.is_set();
        let is_failing = is_exceeded || error.is_some() || stalled;
        let is_covered = is_failing && self.has_peer_beyond(index);
        self.hold.keeps_all.set(!is_covered);
        let action = if is_covered || (!is_failing && index > 0) {
            OperatorAction::Start
        } else if is_exceeded {
            OperatorAction::Stop
        } else {
            // After a restart the bound counts anew, which must not end a stop.
            return;
        };
        if self.handle.is_primary() && self.handle.has_reference_data() {
            // After a failure, the next round tries again.
            let _ = self.steer(action);
        } else {
            self.settled = None;
        }
        self.stops_orders.store(action == OperatorAction::Stop, Ordering::Relaxed);
    }

    /// True if another member has archived further than `index`, and is within its bound.
    fn has_peer_beyond(&self, index: u64) -> bool {
        let settings = &self.handle.start.settings;
        let Some(cluster) = &settings.cluster else { return false };
        let Ok(others) = Others::of(&settings.data_dir, cluster, &settings.plan) else {
            return false;
        };
        let answers = others.ask(TOPIC, &[], LONG_PATIENCE);
        let indexes = answers.into_iter().filter_map(|(_, answer)| answer.try_into().ok());
        indexes.map(u64::from_le_bytes).any(|theirs| theirs > index)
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
