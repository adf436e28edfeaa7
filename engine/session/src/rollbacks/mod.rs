//! The rollbacks that a log has been through, from version 5 of the rules on.
//!
//! | cause                                        | how the log shows it                        |
//! |----------------------------------------------|---------------------------------------------|
//! | a restore, `cluster alone`                   | the term jumps: `Term::follows_rollback`    |
//! | an old image of the data directory is served | a client returns with a report that is lost |
//!
//! Invariants: each rollback is in the audit trail, and begins a new session of the feed. Clients
//! cause at most one for each start of a leader, and no firm causes one alone.
//! Limits: [`ROLLBACKS_MAX`].
//! Not here: uncommitted records that a failover drops. They never reach the feed or an export, and
//! only make ids skip.

mod blocked_requests;
mod bounded_list;
mod closed_fix_sessions;
mod halts_and_voided_records;
mod leader_change_time_gaps;
mod voided_transfers;

pub use blocked_requests::void_blocks;
pub use halts_and_voided_records::{Poison, VOID_NOTE};
pub use leader_change_time_gaps::Break;

use crate::apply::Right;
use crate::reference_data::AuditText;
use crate::{Session, Sessioned};
use blocked_requests::BlockedRequests;
use bounded_list::BoundedList;
use closed_fix_sessions::Closed;
use gavel_contract::{BadState, CopyRule, OrderMachine, StateSink, StateSource};
use gavel_types::{
    AdminStart, Body, EstablishSession, EstablishmentRejectCode, Feature, FirmId, Index, KeyRole,
    LogRecord, Memo, Nanos, RulesVersion, SessionSlot, Stamp, Term,
};
use leader_change_time_gaps::Breaks;
use voided_transfers::VoidedTransfers;
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes};

/// Most rollbacks that are remembered. Beyond that the oldest is forgotten.
const ROLLBACKS_MAX: usize = 1_024;

type RollbackList = BoundedList<Rollback, ROLLBACKS_MAX>;

const NO_WITNESS: [u64; 2] = [u64::MAX; 2];
const NO_TERM: Term = Term(u64::MAX);

/// How the audit trail's note begins when a client is told of a rollback.
pub const ROLLED_BACK_NOTE: &str = "A client was told of a rollback: ";

const VOIDED: &[u8] = b"A new history begins: a poison record was voided. Any report that it had \
    made before it failed is undone.";
const NEW_HISTORY: &[u8] = b"A new history begins: the venue was restored from a backup, switched \
    to another site, or went on with one node. Whatever had followed the previous record is \
    undone.";
const OLD_IMAGE: &[u8] = b"A client has returned with a report that the log lacks: the venue was \
    started on an old image of its data. Whatever had followed that image is undone.";
const ONE_WITNESS: &[u8] = b"One firm has returned with a report that the log lacks. Either its \
    client is wrong, or the venue was started on an old image of its data.";

/// The beginning of a history, whose records may have the indexes of lost ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct Rollback {
    /// The history's first record.
    pub first_index: Index,
    /// What tells the history from others: the time at which it began (µs, UTC).
    pub name: u64,
}

impl Rollback {
    fn at(first: Stamp) -> Self {
        // A history's first term is a time too, and differs even if the clock is behind the log.
        Self { first_index: first.index, name: first.term.0.max(first.time.0 / 1_000) }
    }

    /// If this note of the audit trail tells of a rollback: its text, and the number of the last
    /// entry that both histories share.
    #[must_use]
    pub fn read_note(note: &[u8]) -> Option<(&[u8], u64)> {
        let (text, number) = note.split_last_chunk::<8>()?;
        [NEW_HISTORY, OLD_IMAGE, VOIDED]
            .contains(&text)
            .then_some((text, u64::from_le_bytes(*number)))
    }
}

#[derive(Debug)]
pub(crate) struct Rollbacks {
    list: RollbackList,
    breaks: Breaks,
    closed: Closed,
    pub(crate) voided_transfers: VoidedTransfers,
    pub(crate) blocked_requests: BlockedRequests,
    /// The last AdminStart.
    started: Stamp,
    /// Who has shown a lost report since: `[firm, 0]`, or `[0, key]` for a key without a firm.
    witness: [u64; 2],
    /// The term since which only committed records were reported, or [`NO_TERM`].
    quorum_since: Term,
    /// How often clients were told of a rollback. It is not saved.
    told: u64,
}

impl Rollbacks {
    pub(crate) const MEMORY_BYTES: usize = RollbackList::MEMORY_BYTES
        + Breaks::MEMORY_BYTES
        + Closed::MEMORY_BYTES
        + VoidedTransfers::MEMORY_BYTES
        + BlockedRequests::MEMORY_BYTES;

    pub(crate) fn new() -> Self {
        Self {
            list: RollbackList::new(),
            breaks: Breaks::new(),
            closed: Closed::new(),
            voided_transfers: VoidedTransfers::new(),
            blocked_requests: BlockedRequests::new(),
            started: Stamp::default(),
            witness: NO_WITNESS,
            quorum_since: NO_TERM,
            told: 0,
        }
    }

    /// Notes an AdminStart. Nothing is kept under rules whose snapshots have no place for it.
    pub(crate) fn note_start(&mut self, stamp: Stamp, start: &AdminStart, rules: RulesVersion) {
        self.started = stamp;
        self.witness = NO_WITNESS;
        let is_quorum = start.incarnation & AdminStart::UNDER_QUORUM != 0;
        self.quorum_since = if is_quorum { self.quorum_since.min(stamp.term) } else { NO_TERM };
        if !rules.has(Feature::Rollbacks) {
            self.started = Stamp::default();
            self.quorum_since = NO_TERM;
            self.list.clear();
            self.breaks.clear();
            self.closed.replace([], stamp.time);
        }
    }

    /// Notes a change of the acknowledgement rule.
    pub(crate) fn note_rule(&mut self, rule: CopyRule) {
        if rule != CopyRule::QUORUM {
            self.quorum_since = NO_TERM;
        }
    }

    pub(crate) fn save(&self, out: &mut impl StateSink) {
        out.put(self.started.as_bytes());
        out.put(self.witness.as_bytes());
        out.put(self.quorum_since.0.as_bytes());
        self.breaks.save(out);
        self.closed.save(out);
        self.list.save(out);
    }

    pub(crate) fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let bad = BadState::new("the list of rollbacks is invalid");
        from.take(self.started.as_mut_bytes())?;
        from.take(self.witness.as_mut_bytes())?;
        from.take(self.quorum_since.0.as_mut_bytes())?;
        self.breaks.restore(from)?;
        self.closed.restore(from)?;
        self.list.restore(from)?;
        self.list.is_sorted_by_key(|it| it.first_index).ok_or(bad)
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// The rollbacks that led to this state, oldest first.
    #[must_use]
    pub fn rollbacks(&self) -> &[Rollback] {
        &self.rollbacks.list
    }

    /// The times in which lost histories have made their reports, newest first.
    pub fn void_periods(&self) -> impl Iterator<Item = &Break> {
        self.rollbacks.breaks.void()
    }

    /// The ids of the FIX sessions that a rollback has closed, and since when. A session leaves
    /// the list with its next accepted Logon.
    pub fn closed_fix_sessions(&self) -> impl Iterator<Item = (u64, Nanos)> {
        self.rollbacks.closed.all()
    }

    /// True if this FIX session is among [`Self::closed_fix_sessions`].
    #[must_use]
    pub fn is_fix_closed(&self, id: u64) -> bool {
        self.rollbacks.closed.find(id).is_ok()
    }

    /// Notes a gateway's word that it has closed or opened a FIX session.
    pub(crate) fn note_memo(&mut self, record: &LogRecord, memo: &Memo) {
        let flags = memo.bytes[0] & (Memo::FIX_CLOSED | Memo::FIX_OPEN);
        if flags != 0
            && M::HAS_VENUE
            && self.has(Feature::Rollbacks)
            && let Some(id) = self.sessions[record.command.session.0 as usize].uuid.fix_id()
        {
            self.rollbacks.closed.set(id, flags == Memo::FIX_CLOSED, record.stamp.time);
        }
    }

    /// The rules under which the next record is applied.
    fn rules_at(&self, next: &LogRecord) -> RulesVersion {
        match next.command.parse() {
            Ok(Body::AdminStart(start)) => start.regime.rules,
            _ => self.regime.rules,
        }
    }

    /// Notes the break before `next`, if that is an AdminStart or the first record of a term. Call
    /// it before the record fires any timer.
    #[cold]
    pub(crate) fn note_break(&mut self, next: &LogRecord) {
        let is_start = matches!(next.command.parse(), Ok(Body::AdminStart(_)));
        let is_first = self.term_runs.last().is_some_and(|it| it.first_index == next.stamp.index);
        if M::HAS_VENUE
            && (is_start || is_first)
            && self.applied != Index(0)
            // A snapshot under older rules may lack the time of its last record.
            && self.has(Feature::ReferenceData)
            && self.rules_at(next).has(Feature::Rollbacks)
        {
            self.rollbacks.breaks.add(self.machine.reached(), next.stamp, is_start);
        }
    }

    /// Notes that `first` begins a new history after the term `last`. Call it before that record
    /// fires any timer.
    pub(crate) fn note_new_history(&mut self, last: Term, first: &LogRecord) {
        if !self.rules_at(first).has(Feature::Rollbacks) {
            return;
        }
        let is_void = matches!(first.command.parse(), Ok(Body::Void(_)));
        if first.stamp.term.follows_rollback(last) {
            self.rollbacks.quorum_since = NO_TERM;
            let rollback = Rollback::at(first.stamp);
            self.rollbacks.breaks.make_void(first.stamp.time, first.stamp.index);
            self.machine.begin_history(rollback.name);
            self.note_rollback(rollback, first.stamp, if is_void { VOIDED } else { NEW_HISTORY });
            self.halt_after_rollback(last, first);
        } else if !is_void {
            // A single node has become a cluster. All that it had reported was committed.
            self.rollbacks.quorum_since = last;
        }
    }

    /// Skips ids if `first` begins a term after a failover, and the term `last` may have reported
    /// uncommitted records. Call it before that record fires any timer.
    pub(crate) fn note_failover(&mut self, last: Term, first: &LogRecord) {
        if let Ok(Body::AdminStart(start)) = first.command.parse()
            && start.incarnation & AdminStart::FAILOVER != 0
            && self.rollbacks.quorum_since == NO_TERM
            && !self.by_uuid.is_empty()
        {
            self.machine.skip_lost_ids(first.stamp.time.0 / 1_000, first.stamp.term.0 - last.0);
        }
    }

    /// How often this copy of the machine has told a client of a rollback.
    #[must_use]
    pub fn clients_rolled_back(&self) -> u64 {
        self.rollbacks.told
    }

    /// Counts and audits the refusal of `ask`, if it tells the client that its reports are lost.
    #[cold]
    pub(crate) fn note_client_told(
        &mut self,
        stamp: Stamp,
        ask: &EstablishSession,
        code: EstablishmentRejectCode,
    ) {
        let is_lost_whole = code == EstablishmentRejectCode::Unnegotiated
            && ask.last_number.0 > 0
            && !self.holds(ask.last_term, ask.last_index);
        if code != EstablishmentRejectCode::RolledBack && !is_lost_whole {
            return;
        }
        self.rollbacks.told += 1;
        if M::HAS_VENUE && self.has(Feature::RollbackAudit) {
            let mut note = AuditText::new();
            note.add(format_args!(
                "{ROLLED_BACK_NOTE}session {} of key {} had report {}, from record {} of term {}, \
                 which the log lacks.",
                ask.uuid, ask.key_id, ask.last_number, ask.last_index, ask.last_term.0
            ));
            // Author 0 is the machine itself, whose own notes a client must not push out.
            self.reference_data.add_note_by(stamp, !ask.key_id, note.as_bytes());
        }
    }

    /// True if `ask`, which is refused with `code`, names a report of this venue that is lost.
    pub(crate) fn shows_lost_report(
        &self,
        ask: &EstablishSession,
        code: EstablishmentRejectCode,
    ) -> bool {
        // A client may be at the wrong venue, so few are believed about an unknown session.
        let session = Session { key_id: ask.key_id, role: ask.role, ..Session::new(ask.uuid) };
        let has_money = self.machine.ledger().is_some_and(|it| it.status().assets > 0);
        let is_lost_whole = code == EstablishmentRejectCode::Unnegotiated
            && (self.is_fix(&ask.uuid) || has_money && self.is_custodian(&session))
            && ask.last_number.0 > 0
            && !self.holds(ask.last_term, ask.last_index);
        code == EstablishmentRejectCode::RolledBack || is_lost_whole
    }

    /// Notes an old image, if nothing else explains the loss of the report that `ask` names. A
    /// session that began in the lost history has no slot.
    #[cold]
    pub(crate) fn note_lost_report(
        &mut self,
        stamp: Stamp,
        slot: Option<SessionSlot>,
        ask: &EstablishSession,
    ) {
        let Rollbacks { mut started, quorum_since, .. } = self.rollbacks;
        // A cluster may have had further elections since it was started on its images.
        let later = self.term_runs.iter().find(|run| run.term > ask.last_term);
        let latest = later.map_or(started.index, |run| run.first_index.min(started.index));
        // Any start since the session was last here may have been that of the image.
        let away_since = match slot {
            Some(slot) => self.sessions[slot.0 as usize].away_since,
            None => self.rollbacks.breaks.last_end(latest.min(ask.last_index)),
        };
        let earliest = self.rollbacks.breaks.first_start(away_since);
        started.index = earliest.map_or(latest, |index| index.min(latest));
        let is_of_this_history =
            !ask.last_term.is_of_other_history(stamp.term) || ask.last_term == quorum_since;
        let newest = self.rollbacks.list.last().copied().unwrap_or_else(Rollback::new_zeroed);
        // A failover may drop reports that were sent uncommitted. A FIX session gets none such.
        let is_no_failover =
            ask.last_term >= stamp.term.min(quorum_since) || ask.uuid.fix_id().is_some();
        // The newest rollback explains the loss of a session that has been away ever since.
        let is_returning = away_since <= started.time && away_since.0 / 1_000 > newest.name;
        if newest.first_index < started.index
            && started.index <= ask.last_index
            && is_no_failover
            && is_returning
            && is_of_this_history
            && slot.is_none_or(|slot| self.add_witness(stamp, slot, ask.role))
        {
            self.note_rollback(Rollback::at(started), stamp, OLD_IMAGE);
            self.rollbacks.breaks.make_void(away_since, latest.min(ask.last_index));
            self.feed.abandon();
            if M::HAS_VENUE {
                self.machine.begin_history(stamp.time.0 / 1_000);
            }
        }
    }

    /// Notes that a session has shown a lost report. True if the venue believes that: of a gateway,
    /// of a custodian, of a client that could halt it anyway, and of a second firm.
    fn add_witness(&mut self, stamp: Stamp, slot: SessionSlot, role: KeyRole) -> bool {
        let session = Session { role, ..self.sessions[slot.0 as usize] };
        if self.is_fix(&session.uuid) || session.may(Right::Steer) || self.is_custodian(&session) {
            return true;
        }
        let key_id = if session.firm == FirmId::NONE { session.key_id } else { 0 };
        let witness = [u64::from(session.firm.0), key_id];
        if M::HAS_VENUE && self.rollbacks.witness == NO_WITNESS {
            self.rollbacks.witness = witness;
            self.reference_data.add_note(stamp, ONE_WITNESS);
            if self.has(Feature::FailoverIds) {
                // If the firm is right, its requests for lost orders must find no new ones.
                self.machine.skip_lost_ids(stamp.time.0 / 1_000, 1);
            }
        }
        self.rollbacks.witness != witness
    }

    fn note_rollback(&mut self, rollback: Rollback, stamp: Stamp, note: &[u8]) {
        self.rollbacks.list.push(rollback);
        if M::HAS_VENUE {
            self.reference_data.add_rollback(
                stamp,
                rollback.first_index,
                Rollback::at(stamp).name,
                note,
            );
            let used = self.sessions.iter().filter(|it| !it.is_dormant);
            self.rollbacks.closed.replace(used.filter_map(|it| it.uuid.fix_id()), stamp.time);
        }
    }
}
