//! Logs a change of the venue, all of it or nothing, with its note for the audit trail.
//!
//! Invariants: an outcome is reported only once the change's last record is committed in the term
//! that wrote it, whatever the acknowledgement rule. One change is under way at a time. Nothing
//! here waits for the shadow.
//! Limits: each wait, for room in the log or for the commit, lasts at most [`CHANGE_TIMEOUT`].

use super::control_ring::ControlRing;
use super::writer::VenueWriter;
use crate::observe::api_conversions::old_rules;
use crate::observe::executor_queries::Query;
use crate::observe::hot_thread_counters::ExecutorSample;
use crate::poll_with_deadline::{CHANGE_TIMEOUT, wait_closely};
use gavel_api::model::{Consistency, Note};
use gavel_api::{Problem, lock};
use gavel_contract::Clock;
use gavel_session::reference_data::{ChangeReceipt, ChangeRefusal, Draft};
use gavel_types::limits::{CHANGE_STEPS_MAX, NOTE_BYTES_MAX, REFERENCE_DATA_ROWS_MAX};
use gavel_types::{Command, Stamp, SteeringResult, SymbolId, VenueStep};
use gavel_venue::VenueState;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

/// Bytes reserved in an audit note for "and N more", which ends a list of changes that is cut.
const REST_BYTES: usize = 64;

/// How long a committed change may hold up the next change while the book finishes its work. The
/// wait lets the answer count all the orders that were cancelled.
const FINISH_ALONE: Duration = Duration::from_millis(200);

/// The text that is added to an answer if the book may still be working on the change.
pub(crate) const UNFINISHED: &str = " It is committed, and may not be finished: earlier orders can still \
    trade, unless they are being cancelled or their instrument is halted.";

impl VenueWriter {
    /// Refuses unless this node is the primary, under supported matching rules.
    pub(crate) fn require_supported_rules(&self) -> Result<(), Problem> {
        // Trusting the last sample is safe if it says primary: a deposed primary commits nothing.
        if !self.reader.is_primary() || !self.reader.has_supported_rules() {
            self.require_primary()?;
        }
        if self.reader.has_supported_rules() { Ok(()) } else { Err(old_rules()) }
    }

    /// Refuses unless this node is the primary, under matching rules that have the reference data.
    /// That suffices for stops, kill switches and mass cancels, which cannot wait for an upgrade.
    pub(crate) fn require_reference_data(&self) -> Result<(), Problem> {
        self.require_primary()?;
        if self.reader.has_reference_data() { Ok(()) } else { Err(old_rules()) }
    }

    /// Logs the draft, and waits until it is applied and committed. The receipt says whether the
    /// machine accepted it. A draft with a `revision` is refused if something that it depends on
    /// has changed since that revision.
    pub(crate) fn commit(
        &self,
        draft: &Draft,
        revision: Option<u64>,
        note: &Note,
    ) -> Result<ChangeReceipt, Problem> {
        self.require_reference_data()?;
        if draft.steps().len() > CHANGE_STEPS_MAX {
            let detail = format!(
                "The change has {} steps, and the most is {CHANGE_STEPS_MAX}. Apply it in parts.",
                draft.steps().len()
            );
            return Err(Problem::new(413, "too_large", detail));
        }
        let ended_units = self.reader.cached_venue().units_ended_by(draft);
        let mut ring = lock(&self.commands);
        let request_id = self.reader.clock.now().utc.0;
        let author = author(note);
        let note = encode(&Note { ended_units, ..note.clone() });
        let commands = draft.commands_by(author, request_id, revision, &note);
        let receipt = self.log(&mut ring, commands, |sample| {
            sample.change.filter(|it| it.request_id == request_id).map(|it| (it.stamp, it))
        })?;
        Ok(self.finish_within(FINISH_ALONE, receipt))
    }

    /// The record of the last change that this process has applied.
    pub(super) fn last_change(&self) -> Option<Stamp> {
        self.reader.monitor().readers.executor.last.counts.change.map(|it| it.stamp)
    }

    /// Logs a short draft, unless any change has followed `last`. A revision would not do: an
    /// emergency control is never refused as outdated.
    pub(super) fn commit_after(
        &self,
        last: Option<Stamp>,
        draft: &Draft,
        note: &Note,
    ) -> Result<ChangeReceipt, Problem> {
        self.require_reference_data()?;
        let mut ring = lock(&self.commands);
        if self.last_change() != last {
            return Err(refusal(ChangeRefusal::Outdated, &self.reader.cached_venue()));
        }
        let request_id = self.reader.clock.now().utc.0;
        let encoded = encode(note);
        let commands = draft.commands_by(author(note), request_id, None, &encoded);
        self.log(&mut ring, commands, |sample| {
            sample.change.filter(|it| it.request_id == request_id).map(|it| (it.stamp, it))
        })
    }

    /// Logs one of the many pre-cancels before a change. Other changes may be logged while it
    /// commits.
    ///
    /// Unlike [`Self::log`], it queries the executor for the receipt: the executor publishes its
    /// figures only every 20 ms, and each pre-cancel would wait that long.
    pub(crate) fn pre_cancel(&self, draft: &Draft, note: &Note) -> Result<ChangeReceipt, Problem> {
        self.require_reference_data()?;
        let mut ring = lock(&self.commands);
        let request_id = self.reader.clock.now().utc.0;
        push(&mut ring, draft.commands_by(author(note), request_id, None, &encode(note)))?;
        let receipt = wait_closely(CHANGE_TIMEOUT, || {
            let last = self.reader.executed(Query::Change, Consistency::Stale).ok()?.change;
            last.filter(|it| it.request_id == request_id)
        });
        drop(ring);
        self.reader.executed(Query::Position, Consistency::Linearizable)?;
        receipt.ok_or_else(not_committed)
    }

    /// Logs commands, and waits until they are committed in this term. Returns their *receipt* (the
    /// machine's result), which `receipt_in` finds in the figures that the executor publishes.
    ///
    /// The node's status and its copy of the reference data follow those same figures, so neither
    /// misses a change that has been answered. A query would not do: the executor answers none
    /// while a full ring pauses it within a record, and a kill switch must be confirmed under load.
    pub(crate) fn log<R>(
        &self,
        ring: &mut ControlRing,
        commands: impl IntoIterator<Item = Command>,
        receipt_in: impl Fn(&ExecutorSample) -> Option<(Stamp, R)>,
    ) -> Result<R, Problem> {
        let term = self.reader.monitor().replication(&self.reader.start).term;
        push(ring, commands)?;
        let committed = wait_closely(CHANGE_TIMEOUT, || {
            let monitor = self.reader.monitor();
            let view = monitor.replication(&self.reader.start);
            if view.cluster.is_some() && view.term != term {
                return Some(None);
            }
            let (stamp, receipt) = receipt_in(&monitor.readers.executor.last.counts)?;
            let is_committed =
                stamp.term.0 == view.term && self.reader.commit.read().index >= stamp.index;
            is_committed.then_some(Some(receipt))
        });
        committed.flatten().ok_or_else(not_committed)
    }

    /// Before `draft` gives a party its first risk limit, logs a change that has the book count the
    /// party's resting orders. `orders` is the venue's number of live orders. If the machine
    /// refuses that change, no error is returned: it will refuse `draft` too.
    pub(crate) fn count_first(
        &self,
        draft: &Draft,
        orders: u64,
        note: &Note,
    ) -> Result<(), Problem> {
        let counting = self.reader.cached_venue().counting(draft, orders);
        if !counting.steps().is_empty() {
            let summary = "Resting orders are counted, ahead of a first limit.".into();
            let note = Note { summary, changes: Vec::new(), idempotency: None, ..note.clone() };
            self.finish(self.commit(&counting, None, &note)?);
        }
        Ok(())
    }

    /// Waits until the book has finished a committed change, such as a mass cancel. Returns the
    /// number of orders cancelled; `None` after a timeout, or if another change has come meanwhile.
    /// The caller must hold no lock, or an emergency stop could be kept waiting.
    pub(crate) fn finish(&self, receipt: ChangeReceipt) -> Option<u64> {
        let receipt = self.finish_within(CHANGE_TIMEOUT, receipt);
        receipt.is_finished.then_some(receipt.cancelled.into())
    }

    fn finish_within(&self, timeout: Duration, receipt: ChangeReceipt) -> ChangeReceipt {
        let newer = || {
            let newest = self.reader.monitor().readers.executor.last.counts.change;
            match newest.filter(|it| it.stamp == receipt.stamp && !receipt.is_finished) {
                Some(own) => own.is_finished.then_some(own),
                None => Some(receipt),
            }
        };
        wait_closely(timeout, newer).unwrap_or(receipt)
    }
}

fn push(
    ring: &mut ControlRing,
    commands: impl IntoIterator<Item = Command>,
) -> Result<(), Problem> {
    for command in commands {
        // Giving up midway is safe: a change has no effect without its last record.
        wait_closely(CHANGE_TIMEOUT, || ring.has_room().then_some(()))
            .ok_or_else(|| Problem::conflict("busy", "The log takes no records. See /healthz."))?;
        ring.push(command);
    }
    Ok(())
}

fn author(note: &Note) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(&note.user)
}

/// Explains why the machine has refused a change.
pub(crate) fn refusal(why: ChangeRefusal, venue: &VenueState) -> Problem {
    use SteeringResult::{NoRoom, OrdersLive};

    let (code, detail) = match why {
        ChangeRefusal::Outdated | ChangeRefusal::Incomplete => {
            ("outdated", "Another change or a failover came between. Try again.".into())
        }
        ChangeRefusal::TooLarge => (
            "too_large",
            format!("The change has more than {CHANGE_STEPS_MAX} steps. Apply it in parts."),
        ),
        ChangeRefusal::ReferenceDataFull => {
            let remedy = "Remove FIX sessions, or their names of accounts";
            (
                "no_room",
                format!(
                    "The reference data would have more than {REFERENCE_DATA_ROWS_MAX} rows. {remedy}."
                ),
            )
        }
        ChangeRefusal::Moving(symbol) => (
            "symbol_moved",
            format!(
                "Instrument {} is moving between clusters, or has left this one.",
                venue.label(symbol)
            ),
        ),
        ChangeRefusal::Frozen(symbol) => (
            "symbol_frozen",
            format!(
                "A poison record has frozen instrument {}: open it first.",
                venue.label(symbol)
            ),
        ),
        ChangeRefusal::NotListed(symbol) => ("not_listed", not_listed(&venue.label(symbol))),
        ChangeRefusal::Refused { step: VenueStep::Phase, why: NoRoom, .. } => (
            "busy",
            "Four changes of phase wait behind the instrument's work. Try again, or halt it."
                .into(),
        ),
        ChangeRefusal::Refused { step: VenueStep::Put, why: OrdersLive, .. } => {
            ("in_use", "The asset is in use, so it can only get more decimals.".into())
        }
        ChangeRefusal::Refused { step, why: NoRoom, .. } => ("no_room", full_table(step).into()),
        ChangeRefusal::Refused { step: VenueStep::Split, why: OrdersLive, .. } => {
            ("busy", "The instrument is still changing its phase. Try again.".into())
        }
        ChangeRefusal::Refused { id, why: OrdersLive, .. } => {
            let symbol = venue.label(SymbolId(id as u32));
            (
                "orders_live",
                format!(
                    "Instrument {symbol} has resting orders that the definition does not fit. Cancel them first."
                ),
            )
        }
        other => return Problem::invalid(format!("The engine refused it: {other:?}.")),
    };
    Problem::conflict(code, detail)
}

/// Says which table has no room for a step, and the remedy.
fn full_table(step: VenueStep) -> &'static str {
    match step {
        VenueStep::Define | VenueStep::Redefine => {
            "The table of instruments is full. Delist instruments, or raise book.symbols_max and \
             restart."
        }
        VenueStep::Specify => {
            "The table of instruments is full, or new ticks need more pages than are free. Delist \
             instruments, or raise book.symbols_max or book.pages_max and restart."
        }
        VenueStep::Limit | VenueStep::Position => {
            "The table of accounts, scoped limits or positions is full; `gavel status` says which. \
             Raise book.accounts_max or book.positions_max and restart."
        }
        VenueStep::Protect => {
            "The table of protected accounts is full. It has room for book.accounts_max accounts, \
             and for at most 1,024. Remove the protection of an account that no longer quotes."
        }
        VenueStep::Put => {
            "The table of accounts is full, or for a new asset that of balances. Raise \
             book.accounts_max or book.balances_max and restart. If the change gives an asset more \
             decimals, choose fewer: its supply must stay within 10^33 smallest units."
        }
        VenueStep::SessionControl => {
            "The session has not logged on, and the table of sessions has no slot for it. Stop its \
             firm, revoke its key or disable it; or raise sessions.sessions_max and restart."
        }
        _ => "The table of accounts is full. Raise book.accounts_max and restart.",
    }
}

/// The refusal's text for a change of phase of a suspended or delisted instrument.
pub(crate) fn not_listed(symbol: &str) -> String {
    format!(
        "Instrument {symbol} is suspended or delisted. Run `gavel venue instrument resume` first, \
         with --auction to reopen it by one."
    )
}

pub(crate) fn not_committed() -> Problem {
    Problem::unconfirmed(
        "The command is not committed: the disk is full or the primary has changed. It may still \
         take effect. Check the state at the primary.",
    )
}

/// The note as JSON, with as many of its changes as the audit trail keeps.
fn encode(note: &Note) -> Vec<u8> {
    let json = |note: &Note| serde_json::to_vec(note).expect("a note is only text");
    let mut kept = Note { changes: Vec::new(), ..note.clone() };
    while !kept.ended_units.is_empty() && json(&kept).len() > NOTE_BYTES_MAX / 2 {
        kept.ended_units.truncate(kept.ended_units.len() * 7 / 8);
    }
    let mut bytes = json(&kept).len() + REST_BYTES;
    let fitting = note.changes.iter().take_while(|change| {
        bytes += serde_json::Value::from(change.as_str()).to_string().len() + 1;
        bytes <= NOTE_BYTES_MAX
    });
    kept.changes.extend(fitting.cloned());
    if let rest @ 1.. = note.changes.len() - kept.changes.len() {
        kept.changes.push(format!("and {rest} more"));
    }
    json(&kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_note_of_a_large_change_stays_whole_and_counts_what_it_leaves_out() {
        let changes = vec!["instrument \"A\" is listed".to_owned(); 10_000];
        let bytes = encode(&Note { user: "alice".into(), changes, ..Note::default() });
        assert!((NOTE_BYTES_MAX - 100..=NOTE_BYTES_MAX).contains(&bytes.len()));
        let read: Note = serde_json::from_slice(&bytes).unwrap();
        let rest = format!("and {} more", 10_001 - read.changes.len());
        assert_eq!((read.user.as_str(), read.changes.last()), ("alice", Some(&rest)));
    }
}
