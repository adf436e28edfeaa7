//! The snapshot format of the session state.
//!
//! ```text
//! | head | sessions, by slot | term runs | regime, disconnect times | ack | inner machine | feed |
//! ```
//!
//! All little endian. Version 1, the first release's format and digest, has no regime (limits and
//! matching rules) and no times. Version 2 adds those. The acknowledgement rule is saved only if
//! the log has set one. From version 3 of the rules on, the state of symbols' moves between
//! clusters comes before it, and from version 4 on the venue's reference data after that. From
//! version 6 on, the disconnect times are followed by each session's unread fill.
//!
//! Inputs -> outputs: state -> bytes -> the same state.
//! Invariants: all state that affects later reports is saved or derived (the index by id, the free
//! slots, the deadline queue). Inconsistent bytes are refused where detectable, and never panic.
//! The node digest covers every saved byte but the feed's (feed/saved_state.rs).
//! Limits: those of the Plan that the state is restored under.
//! Not here: files, checksums.

use super::{NEVER, Session, Sessioned, TERM_RUNS_MAX};
use gavel_contract::{BadState, CopyRule, CopyRuleAt, OrderMachine, StateSink, StateSource};
use gavel_types::{
    ConnId, Feature, Index, KeyRole, Nanos, Regime, ReportNo, RulesVersion, SeqNo, SessionSlot,
    SessionUuid, SetAck, StoredRegime, Term, TermRun,
};
use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// "GVSESS" and the version of this layout.
const MAGIC: u64 = u64::from_le_bytes(*b"GVSESS\0\x03");
/// The magic numbers of older layout versions.
const MAGIC_2: u64 = u64::from_le_bytes(*b"GVSESS\0\x02");
const MAGIC_1: u64 = u64::from_le_bytes(*b"GVSESS\0\x01");

/// The saved value for a session without a connection.
const NO_CONN: u64 = u64::MAX;
const COD_TYPE_MAX: u8 = 3;

#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct Head {
    magic: u64,
    applied: u64,
    idle_expiry_ns: u64,
    sessions: u32,
    term_runs: u32,
}

#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct SavedSession {
    uuid: [u8; 16],
    conn: u64,
    expected_seq: u64,
    next_number: u64,
    key_id: u64,
    cod_window_ns: u64,
    cod_at: u64,
    expire_at: u64,
    role: u8,
    is_finished: u8,
    cod_type: u8,
    /// This field and the next three are 0 before version 4 of the rules.
    reads_notices: u8,
    is_subscribed: u8,
    is_dormant: u8,
    may_have_foreign_orders: u8,
    /// 0 before version 5 of the rules.
    hears_balances: u8,
}

#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct SavedRun {
    term: u64,
    first: u64,
}

/// A session's disconnect time, and whether it awaits its first Establish.
#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct SavedAbsence {
    away_since: u64,
    is_awaited: u64,
}

/// What version 6 of the rules adds to a session.
#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct SavedUnread {
    unread_fill: u64,
    is_overdue: u32,
    hears_status: u32,
}

/// The acknowledgement rule, and the index of the record that set it.
#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct SavedAck {
    index: u64,
    durable: u8,
    held: u8,
    reserved: [u8; 6],
}

const _: () = assert!(size_of::<Head>() == 32);
const _: () = assert!(size_of::<SavedSession>() == 80);

/// A sink that hashes the saved bytes.
pub(super) struct Digest<'a>(pub(super) &'a mut Xxh3Default);

impl StateSink for Digest<'_> {
    fn put(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }
}

fn bad(what: &'static str) -> BadState {
    BadState::new(what)
}

/// Returns the error `what` unless `holds` is true.
fn need(holds: bool, what: &'static str) -> Result<(), BadState> {
    if holds { Ok(()) } else { Err(bad(what)) }
}

fn take<T: FromBytes + IntoBytes>(from: &mut impl StateSource) -> Result<T, BadState> {
    let mut value = T::new_zeroed();
    from.take(value.as_mut_bytes())?;
    Ok(value)
}

impl SavedSession {
    fn of(session: &Session) -> Self {
        Self {
            uuid: session.uuid.0,
            conn: session.conn.map_or(NO_CONN, |conn| conn.0),
            expected_seq: session.expected_seq.0,
            next_number: session.next_number.0,
            key_id: session.key_id,
            cod_window_ns: session.cod_window_ns,
            cod_at: session.cod_at.0,
            expire_at: session.expire_at.0,
            role: session.role.code(),
            is_finished: u8::from(session.is_finished),
            cod_type: session.cod_type,
            reads_notices: session.reads_notices.into(),
            is_subscribed: session.is_subscribed.into(),
            is_dormant: session.is_dormant.into(),
            may_have_foreign_orders: session.may_have_foreign_orders.into(),
            hears_balances: session.hears_balances.into(),
        }
    }

    fn session(&self) -> Result<Session, BadState> {
        let uuid = SessionUuid(self.uuid);
        need(self.is_finished <= 1, "a session's finished flag is neither 0 nor 1")?;
        need(self.cod_type <= COD_TYPE_MAX, "a cancel-on-disconnect type is unknown")?;

        let are_flags = self.is_subscribed <= self.reads_notices
            && self.reads_notices
                | self.is_dormant
                | self.hears_balances
                | self.may_have_foreign_orders
                <= 1;
        need(are_flags, "a session's flags of notices or dormancy are invalid")?;
        need(self.expected_seq > 0 && self.next_number > 0, "a session's sequence number is 0")?;
        let session = Session {
            uuid,
            key: if uuid == SessionUuid::default() { 0 } else { xxh3_64(&uuid.0) },
            conn: (self.conn != NO_CONN).then_some(ConnId(self.conn)),
            expected_seq: SeqNo(self.expected_seq),
            next_number: ReportNo(self.next_number),
            key_id: self.key_id,
            role: KeyRole::from_code(self.role).ok_or(bad("a role is unknown"))?,
            is_finished: self.is_finished == 1,
            cod_type: self.cod_type,
            cod_window_ns: self.cod_window_ns,
            cod_at: Nanos(self.cod_at),
            expire_at: Nanos(self.expire_at),
            reads_notices: self.reads_notices == 1,
            is_subscribed: self.is_subscribed == 1,
            is_dormant: self.is_dormant == 1,
            hears_balances: self.hears_balances == 1,
            may_have_foreign_orders: self.may_have_foreign_orders == 1,
            ..Session::FREE
        };
        let is_free = !session.is_negotiated();
        need(!is_free || session == Session::FREE, "a free session slot is not empty")?;
        let is_idle = session.conn.is_none() || session.due() == NEVER;
        need(is_idle, "a connected session has a disconnect timer")?;
        Ok(session)
    }
}

impl<M: OrderMachine> Sessioned<M> {
    pub(super) fn save_sessions(&self, out: &mut impl StateSink) {
        let head = Head {
            magic: match self.ack {
                Some(_) => MAGIC,
                None if self.regime.rules > RulesVersion::FIRST => MAGIC_2,
                None => MAGIC_1,
            },
            applied: self.applied.0,
            idle_expiry_ns: self.idle_expiry_ns,
            sessions: self.sessions.len() as u32,
            term_runs: self.term_runs.len() as u32,
        };
        out.put(head.as_bytes());
        for session in &self.sessions {
            out.put(SavedSession::of(session).as_bytes());
        }
        for run in &self.term_runs {
            out.put(SavedRun { term: run.term.0, first: run.first_index.0 }.as_bytes());
        }
        if self.ack.is_some() || self.regime.rules > RulesVersion::FIRST {
            self.save_regime(out);
        }
        if let Some(CopyRuleAt { index, rule }) = self.ack {
            let SetAck { durable, held, reserved } = rule.into();
            out.put(SavedAck { index: index.0, durable, held, reserved }.as_bytes());
        }
    }

    fn save_regime(&self, out: &mut impl StateSink) {
        out.put(self.regime.stored().as_bytes());
        for session in &self.sessions {
            let is_awaited = session.is_awaited.into();
            out.put(SavedAbsence { away_since: session.away_since.0, is_awaited }.as_bytes());
        }
        for session in self.sessions.iter().filter(|_| self.has(Feature::UnreadFills)) {
            let saved = SavedUnread {
                unread_fill: session.unread_fill.0,
                is_overdue: session.is_overdue.into(),
                hears_status: session.hears_status.into(),
            };
            out.put(saved.as_bytes());
        }
        if self.has_moves() {
            self.moves.save(self.sessions.len(), out);
        }
        if self.has_reference_data() {
            self.save_reference_data(out);
        }
    }

    pub(super) fn restore_sessions(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        assert!(self.applied == Index(0), "only a machine that was just made is restored");
        let head: Head = take(from)?;
        need(
            matches!(head.magic, MAGIC | MAGIC_2 | MAGIC_1),
            "the session state has an unknown format",
        )?;
        need(head.sessions <= self.places, "the state has more sessions than sessions_max allows")?;
        need(head.term_runs as usize <= TERM_RUNS_MAX, "the term history is too long")?;
        self.applied = Index(head.applied);
        self.idle_expiry_ns = head.idle_expiry_ns;
        for slot in (0..head.sessions).map(SessionSlot) {
            let session = take::<SavedSession>(from)?.session()?;
            self.sessions.push(session);
            if session.is_negotiated() {
                self.by_uuid.push((session.uuid, slot));
                self.by_conn.extend(session.conn.map(|conn| (conn, slot)));
            } else {
                self.free.push(slot);
            }
        }
        self.free.reverse();
        self.by_uuid.sort_unstable();
        self.by_conn.sort_unstable();
        let is_twice = self.by_uuid.windows(2).any(|pair| pair[0].0 == pair[1].0);
        need(!is_twice, "two sessions have the same id")?;
        self.deadlines.rebuild(&self.sessions);
        self.restore_terms(head.term_runs, from)?;
        if head.magic == MAGIC_1 {
            return self.govern(&Regime { rules: RulesVersion::FIRST, ..self.regime });
        }
        self.restore_regime(from)?;
        if head.magic == MAGIC {
            return self.restore_ack(from);
        }
        need(
            self.regime.rules > RulesVersion::FIRST,
            "the rules version does not match the state's format",
        )
    }

    fn restore_ack(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let SavedAck { index, durable, held, reserved } = take(from)?;
        let index = Index(index);
        need(reserved == [0; 6], "the acknowledgement rule has reserved bytes set")?;
        need(
            index > Index(0) && index <= self.applied,
            "the acknowledgement rule begins beyond the end of the log",
        )?;
        let rule = CopyRule::from(SetAck { durable, held, reserved });
        self.ack = Some(CopyRuleAt { index, rule });
        Ok(())
    }

    fn restore_regime(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let mut bytes = [0; size_of::<StoredRegime>()];
        from.take(&mut bytes)?;
        let regime = StoredRegime::try_read_from_bytes(&bytes).map_err(|_| bad("no regime"))?.get();
        need(regime.stored().as_bytes() == bytes, "the limits have reserved bits set")?;
        let is_known = (RulesVersion::FIRST..=RulesVersion::CURRENT).contains(&regime.rules);
        need(is_known, "this build does not have the state's rules version")?;
        // Store the limits before applying them, so that the caller can name the one that does not
        // fit.
        self.regime = regime;
        self.govern(&regime)?;
        for session in &mut self.sessions {
            let SavedAbsence { away_since, is_awaited } = take(from)?;
            need(is_awaited <= 1, "a session's awaited flag is neither 0 nor 1")?;
            let is_away = session.is_negotiated() && session.conn.is_none();
            need(
                is_away || away_since == 0 && is_awaited == 0,
                "a connected session or a free slot is marked as disconnected",
            )?;
            session.away_since = Nanos(away_since);
            session.is_awaited = is_awaited == 1;
        }
        for session in self.sessions.iter_mut().filter(|_| regime.rules.has(Feature::UnreadFills)) {
            let SavedUnread { unread_fill, is_overdue, hears_status } = take(from)?;
            need(is_overdue | hears_status <= 1, "a session's flag is neither 0 nor 1")?;
            need(unread_fill < session.next_number.0, "a session's unread fill was never made")?;
            session.unread_fill = ReportNo(unread_fill);
            session.is_overdue = is_overdue == 1;
            session.hears_status = hears_status == 1;
        }
        if self.has_moves() {
            self.moves.restore(self.sessions.len(), from)?;
        }
        if self.has_reference_data() {
            self.restore_reference_data(from)?;
        }
        Ok(())
    }

    fn restore_terms(&mut self, count: u32, from: &mut impl StateSource) -> Result<(), BadState> {
        for _ in 0..count {
            let SavedRun { term, first } = take(from)?;
            let run = TermRun { term: Term(term), first_index: Index(first) };
            let follows = match self.term_runs.last() {
                None => run.first_index == Index(1),
                Some(last) => last.term < run.term && last.first_index < run.first_index,
            };
            need(follows, "the terms are not in order")?;
            need(run.first_index <= self.applied, "a term begins beyond the end")?;
            self.term_runs.push(run);
        }
        let is_whole = (self.applied == Index(0)) == self.term_runs.is_empty();
        need(is_whole, "the terms do not cover the log")
    }

    /// Checks that no free session slot has live orders.
    pub(super) fn check_machine(&self) -> Result<(), BadState> {
        let slots = (0..self.places).map(SessionSlot);
        let mut free_slots = slots
            .filter(|slot| !self.sessions.get(slot.0 as usize).is_some_and(Session::is_negotiated));
        let is_sound = free_slots.all(|slot| self.machine.live_orders(slot) == 0);
        need(is_sound, "an order belongs to no session")
    }
}
