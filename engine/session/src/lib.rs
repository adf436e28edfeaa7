//! `Sessioned<M>`: the session layer, as part of the replicated state machine.
//!
//! Wraps a machine and owns all session state: which sessions exist, their connections, keys and
//! roles, duplicate and skipped sequence numbers, report numbers, cancel-on-disconnect and expiry.
//! All of it is derived from the log.
//!
//! | session state  | starts with                  | ends with                                    |
//! |----------------|------------------------------|----------------------------------------------|
//! | negotiated     | Negotiate                    | expiry                                       |
//! | connected      | Establish                    | Disconnect or AdminStart                     |
//! | finished       | FinishedSending              | expiry, or Establish while orders are live   |
//! | cancel pending | a disconnect its type covers | Establish, or the timer that cancels         |
//! | expiry pending | having no connection         | Establish, or its timer with no live orders  |
//!
//! **Cancel-on-disconnect** (the types of the B3 exchange): 0 never, 1 when the connection is lost,
//! 2 when the client sends Terminate, 3 both. It cancels all orders, Day and Gtc alike. Quotes end
//! at once with every connection.
//!
//! **Expiry.** A disconnected session without live orders expires after the time given by the last
//! AdminStart; one with live orders is checked again after the same time. A finished session
//! expires after [`LINGER_NS`], during which it can only fetch missed reports. The slot is reused
//! by a later session, whose numbers begin at 1.
//!
//! **Eviction.** When all slots are taken, a new session evicts one that has no connection and no
//! live order (sessions/eviction.rs has the order). A session with a fill or a bust that its client
//! has not proved to have is safe from other firms. A negotiated session that
//! awaits its Establish is safe for [`AWAITED_NS`]. If none can be evicted, operators still get one
//! of a few reserved slots. Establish for an evicted session is answered Unnegotiated.
//!
//! A session with risk limits or a kill switch is not evicted, and expires into a *dormant* one:
//! it keeps its slot and those controls, and a Negotiate with its id begins it anew.
//! A FIX session of the reference data is neither evicted nor expires, unless its firm has left.
//!
//! These timers run on log time and fire on timer records only. A new leader restarts them, because
//! clients could not reconnect during the outage (SAFETY 21). The inner machine's time advances on
//! every record, including those that are not passed to it.
//!
//! Inputs -> outputs: `LogRecord`s -> numbered `Report`s.
//! Invariants: a client number is applied at most once; report numbers of a session are 1, 2, 3 ...
//! without a gap; a session is bound to at most one connection; one that is connected has no timer.
//! Limits: `sessions_max` sessions, [`GAP_MAX`](gavel_types::limits::GAP_MAX) skipped numbers at
//! once, [`TERM_RUNS_MAX`] terms.
//! Not here: bytes, sockets, time-outs (a silent connection becomes a Disconnect record),
//! signatures (a key that opens a session has been verified before the record is made).
//! Source: FIXP 1.1 (idempotent client flow, recoverable server flow, finalization); SAFETY 17, 18,
//! 21.
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]
#![allow(clippy::inline_always, reason = "the instruction gate counts the path of an order")]

extern crate alloc;

mod apply;
mod feed;
mod quotes;
pub mod reference_data;
mod rollbacks;
mod sessions;
mod snapshot;
pub mod symbol_move;
#[cfg(test)]
mod tests;

pub use feed::{FeedCheck, FeedStatus};
pub use rollbacks::{Break, Poison, ROLLED_BACK_NOTE, Rollback, VOID_NOTE, void_blocks};
pub use sessions::timers::TICK_NS;

use alloc::vec::Vec;
use apply::Right;
use gavel_contract::{CopyRuleAt, OrderMachine, SessionPlan};
use gavel_types::{
    Account, ConnId, Feature, FirmId, Index, KeyRole, Nanos, Participant, Regime, ReportNo,
    RulesVersion, SeqNo, SessionSlot, SessionUuid, Term, TermRun, VenueLimits,
};
use reference_data::{Notices, OrderQuotas, ReferenceData, Transitions};
use sessions::timers::{Deadlines, Pause};
use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

/// Most terms tracked in the log's history; beyond that the oldest are merged.
pub const TERM_RUNS_MAX: usize = 4_096;

/// A finished session without connection and live orders expires after this long (ns), or after the
/// configured idle time if that is shorter.
pub const LINGER_NS: u64 = 60_000_000_000;

/// How long a negotiated session that awaits its first Establish is safe from eviction (ns).
pub const AWAITED_NS: u64 = 10_000_000_000;

/// After a handover, a session has at least this long to reconnect before cancel on disconnect
/// (ns).
pub const HANDOVER_GRACE_NS: u64 = 1_000_000_000;

pub use gavel_contract::NEVER;

/// A bug that can be planted in the session layer, to test the simulator's checkers.
#[cfg(feature = "mutate")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// Every session is expected to restart its sequence numbers.
    SequencesForgotten,
    /// Cancel-on-disconnect fires although the client reconnected in time.
    CancelsAlthoughBack,
    /// A leader's start forgets the pending cancel-on-disconnect timers.
    TimersForgotten,
    /// A leader's start leaves the quotes in the book.
    QuotesOutliveLeader,
    /// A change is applied although another one came first.
    RevisionIgnored,
    /// A change is applied step by step, although one step is refused.
    ChangeUnchecked,
    /// A revoked key's session goes on trading.
    RevokedKeyTrades,
    /// A key trades for another firm's account.
    ForeignAccountTaken,
    /// A day that ends as the next begins does not end.
    MissedDayGoesOn,
    /// A calendar opens a halted symbol.
    CalendarEndsHalt,
    /// The seller is not told of a bust.
    BustTellsBuyerOnly,
    /// A busted trade stays in the positions that risk counts.
    BustKeepsPositions,
    /// An order is taken although its mark does not fit its instrument.
    MarkIgnored,
    /// The feed displays all-or-none orders.
    FeedShowsAllOrNone,
    /// The feed does not delete a replaced order that trades.
    FeedKeepsReplaced,
    /// The feed shows a stopped market as trading.
    FeedHidesBlocks,
    /// An auction without trades gets no cross in the feed.
    FeedOmitsEmptyCross,
    /// A busted trade stays in the volume of its auction's cross.
    FeedForgetsCrosses,
    /// The feed's session goes on after its day.
    FeedMissesMidnight,
}

/// The replicated state of one session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Session {
    /// The client's session id; all zero in a free slot.
    pub uuid: SessionUuid,
    /// Stands for the session in digests: a hash of `uuid`.
    pub key: u64,
    /// The session's connection, if it is connected.
    pub conn: Option<ConnId>,
    /// The next sequence number expected from the client.
    pub expected_seq: SeqNo,
    /// The number of the session's next report.
    pub next_number: ReportNo,
    /// The key that negotiated the session; 0 if no keys were required.
    pub key_id: u64,
    /// What that key may do, as of the last Establish.
    pub role: KeyRole,
    /// The client will send no more application messages.
    pub is_finished: bool,
    /// Cancel-on-disconnect type of the last Establish.
    pub cod_type: u8,
    /// Cancel-on-disconnect window of the last Establish (ns).
    pub cod_window_ns: u64,
    /// When cancel-on-disconnect fires (log time), or [`NEVER`].
    pub cod_at: Nanos,
    /// When the session expires (log time), or [`NEVER`].
    pub expire_at: Nanos,
    /// Log time of the last disconnect; 0 while connected, and under rules without eviction.
    pub away_since: Nanos,
    /// The session was negotiated, but not yet established.
    pub is_awaited: bool,
    /// The firm of the session's key, if any.
    pub firm: FirmId,
    /// That firm's account for orders that name none.
    pub default_account: Account,
    /// The last Establish named a schema version that has notices.
    pub reads_notices: bool,
    /// The session is told of every change of an instrument.
    pub is_subscribed: bool,
    /// The session is told of every change of a balance that it may see.
    pub hears_balances: bool,
    /// The session has expired, and only its limits or its kill switch are kept.
    pub is_dormant: bool,
    /// False only if all its live orders are for accounts that it may trade for now.
    pub may_have_foreign_orders: bool,
    /// Its reports hold the sequence numbers of a FIX session of the reference data, so it must not
    /// end.
    pub is_kept: bool,
    /// Its subscription to instruments also brings their status.
    pub hears_status: bool,
    /// The number of its newest fill or bust, until the client has proved to have that; else 0.
    /// Older rules neither read nor save it.
    pub unread_fill: ReportNo,
    /// It was found without live orders at its last expiry, and was kept for its unread fill.
    pub is_overdue: bool,
}

impl Session {
    const FREE: Self = Self {
        uuid: SessionUuid([0; 16]),
        key: 0,
        conn: None,
        expected_seq: SeqNo(1),
        next_number: ReportNo(1),
        key_id: 0,
        role: KeyRole::Trade,
        // Marked as finished, so that a stray message for a free slot is ignored.
        is_finished: true,
        cod_type: 0,
        cod_window_ns: 0,
        cod_at: NEVER,
        expire_at: NEVER,
        away_since: Nanos(0),
        is_awaited: false,
        firm: FirmId::NONE,
        default_account: Account(0),
        reads_notices: false,
        is_subscribed: false,
        hears_balances: false,
        is_dormant: false,
        may_have_foreign_orders: false,
        is_kept: false,
        hears_status: false,
        unread_fill: ReportNo(0),
        is_overdue: false,
    };

    fn new(uuid: SessionUuid) -> Self {
        Self { uuid, key: xxh3_64(&uuid.0), is_finished: false, ..Self::FREE }
    }

    /// True if this slot holds a session.
    #[must_use]
    pub fn is_negotiated(&self) -> bool {
        self.uuid != SessionUuid::default()
    }

    /// True if the session has this right. Without configured keys (key 0) every session may also
    /// administer the venue.
    fn may(&self, right: Right) -> bool {
        match right {
            Right::Ask => true,
            Right::Trade => self.role.may_trade(),
            Right::Steer => self.role.may_steer() || self.key_id == 0 && self.role.may_trade(),
        }
    }

    fn participant(&self) -> Participant {
        Participant::of(self.firm, self.key_id)
    }

    /// When the session's earliest timer is due.
    fn due(&self) -> Nanos {
        self.cod_at.min(self.expire_at)
    }
}

/// A machine with its sessions.
#[derive(Debug)]
pub struct Sessioned<M> {
    machine: M,
    sessions: Vec<Session>,
    /// (uuid, slot), ascending by uuid.
    by_uuid: Vec<(SessionUuid, SessionSlot)>,
    /// The connected sessions, ascending.
    by_conn: Vec<(ConnId, SessionSlot)>,
    /// Free slots, descending, so that the lowest is used first.
    free: Vec<SessionSlot>,
    deadlines: Deadlines,
    /// The number of session slots allocated.
    places: u32,
    /// The current limit on sessions, not counting the slots reserved for operators.
    sessions_max: u32,
    /// The limits and rules in force, as set by the log.
    regime: Regime,
    /// The idle expiry time from the last AdminStart; 0 = never.
    idle_expiry_ns: u64,
    /// The cluster's acknowledgement rule, if the log has set one.
    ack: Option<CopyRuleAt>,
    moves: symbol_move::Moves,
    reference_data: ReferenceData,
    transitions: Transitions,
    notices: Notices,
    balance_notifier: sessions::ledger_requests::BalanceNotifier,
    transfer_texts: sessions::transfer_texts::TransferTexts,
    mass_quotes: quotes::mass_quote::MassQuotes,
    page: Option<sessions::list_open_orders::Page>,
    order_quotas: OrderQuotas,
    feed: feed::Publisher,
    /// `None` without a venue, and while a record is applied.
    staged: Option<alloc::boxed::Box<feed::Staged>>,
    term_runs: Vec<TermRun>,
    rollbacks: rollbacks::Rollbacks,
    /// False only if the venue is open, and nothing is quarantined or blocked. It is not saved.
    may_be_halted: bool,
    applied: Index,
    pause: Option<Pause>,
    #[cfg(feature = "mutate")]
    mutation: Option<Mutation>,
}

impl<M: OrderMachine> Sessioned<M> {
    /// Wraps a machine, with no sessions.
    #[must_use]
    pub fn new(plan: &SessionPlan, machine: M) -> Self {
        let places = plan.places() as usize;
        Self {
            feed: feed::Publisher::new(&machine.made_for()),
            staged: M::HAS_VENUE.then(feed::Staged::new),
            machine,
            sessions: Vec::with_capacity(places),
            by_uuid: Vec::with_capacity(places),
            by_conn: Vec::with_capacity(places),
            free: Vec::with_capacity(places),
            deadlines: Deadlines::new(places),
            places: plan.places(),
            sessions_max: plan.sessions_max,
            regime: Regime { limits: VenueLimits::default(), rules: RulesVersion::CURRENT },
            idle_expiry_ns: 0,
            ack: None,
            moves: symbol_move::Moves::new(places),
            reference_data: ReferenceData::new(M::HAS_VENUE),
            transitions: Transitions::new(),
            notices: Notices::new(places),
            balance_notifier: sessions::ledger_requests::BalanceNotifier::new(places),
            transfer_texts: sessions::transfer_texts::TransferTexts::new(),
            mass_quotes: quotes::mass_quote::MassQuotes::new(),
            page: None,
            order_quotas: OrderQuotas::new(places),
            term_runs: Vec::with_capacity(TERM_RUNS_MAX),
            rollbacks: rollbacks::Rollbacks::new(),
            may_be_halted: false,
            applied: Index(0),
            pause: None,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// Every slot ever used, by slot number; some may be free.
    #[must_use]
    pub fn sessions(&self) -> &[Session] {
        &self.sessions
    }

    /// The log's terms, ascending.
    #[must_use]
    pub fn term_runs(&self) -> &[TermRun] {
        &self.term_runs
    }

    /// Index of the last fully applied record.
    #[must_use]
    pub fn applied(&self) -> Index {
        self.applied
    }

    /// The limits and matching rules in force. The limits are all 0 if the log names none.
    #[must_use]
    pub fn regime(&self) -> &Regime {
        &self.regime
    }

    /// The acknowledgement rule set by the log, if any. It is only stored here, so that it survives
    /// in snapshots for the replicator.
    #[must_use]
    pub fn ack(&self) -> Option<CopyRuleAt> {
        self.ack
    }

    /// True if the rules in force have the venue's reference data. Until its first AdminStart a
    /// machine has the newest rules.
    #[must_use]
    pub fn has_reference_data(&self) -> bool {
        self.has(Feature::ReferenceData)
    }

    /// True if the rules in force have this feature.
    #[must_use]
    pub fn has(&self, feature: Feature) -> bool {
        self.regime.rules.has(feature)
    }

    /// The venue's reference data; empty under older rules.
    #[must_use]
    pub fn reference_data(&self) -> &ReferenceData {
        &self.reference_data
    }

    /// The machine inside.
    #[must_use]
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// The inner machine, to change what is not replicated state.
    pub fn machine_mut(&mut self) -> &mut M {
        &mut self.machine
    }

    /// The book digest. It is equal for two runs of the same commands, because it omits what
    /// differs between runs (index, term, time, OrderID).
    #[must_use]
    pub fn book_digest(&self) -> u64 {
        self.machine.digest(&|slot| self.sessions.get(slot.0 as usize).map_or(0, |s| s.key))
    }

    /// The node digest: all state at [`Sessioned::applied`], to be compared between nodes.
    #[must_use]
    pub fn node_digest(&self) -> u64 {
        let mut hash = Xxh3Default::new();
        hash.update(&self.book_digest().to_le_bytes());
        self.machine.show_past(&mut snapshot::Digest(&mut hash));
        self.save_sessions(&mut snapshot::Digest(&mut hash));
        hash.digest()
    }

    /// True if the log has a record of `term` at `index` (SAFETY 19). Within the oldest, merged
    /// terms, any of those terms matches.
    #[must_use]
    pub fn holds(&self, term: Term, index: Index) -> bool {
        let after = self.term_runs.partition_point(|run| run.first_index <= index);
        let Some(at) = after.checked_sub(1).filter(|_| index <= self.applied) else { return false };
        let known = self.term_runs[at].term;
        let is_of_many = at == 0 && self.term_runs.len() == TERM_RUNS_MAX;
        term == known || (is_of_many && term < known)
    }

    /// Plants a bug in the session rules.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: Mutation) {
        self.mutation = Some(mutation);
        self.feed.mutation = Some(mutation);
        if mutation == Mutation::SequencesForgotten {
            self.sessions.iter_mut().for_each(|session| session.expected_seq = SeqNo(1));
        }
    }

    /// The slot of a session.
    #[must_use]
    pub fn slot(&self, uuid: &SessionUuid) -> Option<SessionSlot> {
        self.find(uuid).ok()
    }

    fn find(&self, uuid: &SessionUuid) -> Result<SessionSlot, usize> {
        self.by_uuid.binary_search_by_key(uuid, |(uuid, _)| *uuid).map(|i| self.by_uuid[i].1)
    }

    /// Puts the session in the lowest free slot.
    fn insert(&mut self, uuid: SessionUuid, at: usize) -> SessionSlot {
        let slot = self.free.pop().unwrap_or(SessionSlot(self.sessions.len() as u32));
        let session = Session::new(uuid);
        match self.sessions.get_mut(slot.0 as usize) {
            Some(place) => *place = session,
            None => self.sessions.push(session),
        }
        self.by_uuid.insert(at, (uuid, slot));
        assert!(self.sessions.len() <= self.places as usize, "sessions are bounded by the Plan");
        slot
    }

    /// Removes the session and frees its slot.
    fn forget(&mut self, slot: SessionSlot) {
        let session = core::mem::replace(&mut self.sessions[slot.0 as usize], Session::FREE);
        assert!(session.conn.is_none(), "a session that is connected is not forgotten");
        self.deadlines.change(slot, session.due(), NEVER);
        let at = self.by_uuid.binary_search_by_key(&session.uuid, |(uuid, _)| *uuid);
        self.by_uuid.remove(at.expect("a session is found by its name"));
        let at = self.free.partition_point(|other| *other > slot);
        self.free.insert(at, slot);
        self.moves.forget(slot);
        self.tell_participant(slot.0 as usize);
        self.review_listener(slot.0 as usize);
        if self.gives_way() {
            self.machine.forget_session(slot);
        }
    }

    /// Changes a session, and updates its entry in the deadline queue.
    fn change(&mut self, slot: SessionSlot, change: impl FnOnce(&mut Session)) {
        let session = &mut self.sessions[slot.0 as usize];
        let before = session.due();
        change(session);
        self.deadlines.change(slot, before, session.due());
    }

    /// Takes `conn` out of the connected sessions, and returns the slot of the one that it carried.
    fn unbind(&mut self, conn: ConnId) -> Option<SessionSlot> {
        let at = self.by_conn.partition_point(|(other, _)| *other < conn);
        self.by_conn.get(at).filter(|(own, _)| *own == conn)?;
        Some(self.by_conn.remove(at).1)
    }
}
