//! Session timers: cancel-on-disconnect and expiry. The inner machine's timers fire on any record
//! (see `apply`).
//!
//! Inputs -> outputs: timer records -> Canceled reports, freed slots.
//! Invariants: a timer fires only on a timer record or a start, and never early; a timer record
//! that pauses is finished before the next record is applied.
//! Limits: one deadline a session; a timer record is wanted at most once in [`TICK_NS`].
//! Not here: the clock (the sequencer logs a timer record when [`Sessioned::tick_at`] has come).

use super::report_numbering::Numbering;
use crate::{LINGER_NS, NEVER, Session, Sessioned};
use alloc::vec::Vec;
use gavel_contract::{Machine, OrderMachine, Outbox, StepResult};
use gavel_types::limits::BURST;
use gavel_types::{CancelReason, Command, LogRecord, Nanos, SessionSlot, Stamp};

/// Deadlines are rounded up to a multiple of this (ns), so that many disconnects need few timer
/// records.
pub const TICK_NS: u64 = 10_000_000;

/// Where a paused record resumes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Pause {
    /// The inner machine is applying the record with this stamp and this receive time.
    Machine(Stamp, Nanos),
    /// The inner machine is firing its due timers before this record is handled.
    Ending(LogRecord),
    /// This record is waiting for free outbox slots.
    Waiting(LogRecord),
    /// The inner machine is applying an entry of this record's mass quote.
    Quoting(LogRecord),
    /// The inner machine is cancelling orders during a timer record or a start.
    Cancelling(Stamp),
    /// A timer record is between two sessions whose timers are due, or before the inner machine's
    /// step.
    Sweep(Stamp),
    /// Calendars are changing phases before this record is handled. `is_inside` if the inner
    /// machine has paused.
    Turning { record: LogRecord, is_inside: bool },
    /// The record is applied, and subscribers are being told what it changed.
    Telling(Stamp),
    /// The record is applied, and the feed is publishing what it has left to tell.
    Publishing,
}

/// Every session's deadline, ascending. A sorted vector is enough: most inserts are at the end, and
/// it changes with connections, not with orders.
#[derive(Debug)]
pub(crate) struct Deadlines(Vec<(Nanos, SessionSlot)>);

impl Deadlines {
    pub(crate) fn new(sessions_max: usize) -> Self {
        Self(Vec::with_capacity(sessions_max))
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.0.capacity() * size_of::<(Nanos, SessionSlot)>()
    }

    pub(crate) fn change(&mut self, slot: SessionSlot, from: Nanos, to: Nanos) {
        if from == to {
            return;
        }
        if from != NEVER {
            let at = self.0.binary_search(&(from, slot)).expect("a session's deadline is known");
            self.0.remove(at);
        }
        if to != NEVER {
            let at = self.0.binary_search(&(to, slot)).expect_err("a session has one deadline");
            assert!(self.0.len() < self.0.capacity(), "a session has one deadline");
            self.0.insert(at, (to, slot));
        }
    }

    /// Rebuilds the deadlines from the sessions.
    pub(crate) fn rebuild(&mut self, sessions: &[Session]) {
        self.0.clear();
        let slots = (0..).map(SessionSlot);
        let due = sessions.iter().map(Session::due).zip(slots).filter(|(due, _)| *due != NEVER);
        self.0.extend(due);
        self.0.sort_unstable();
    }

    fn first(&self, now: Nanos) -> Option<SessionSlot> {
        self.0.first().filter(|(due, _)| *due <= now).map(|(_, slot)| *slot)
    }

    /// The earliest deadline, or [`NEVER`].
    pub(crate) fn due(&self) -> Nanos {
        self.0.first().map_or(NEVER, |(due, _)| *due)
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// When a timer record is wanted (log time), or [`NEVER`]: at most [`TICK_NS`] after the
    /// earliest timer of a session or of the inner machine.
    #[must_use]
    pub fn tick_at(&self) -> Nanos {
        Nanos(self.due().0.div_ceil(TICK_NS).saturating_mul(TICK_NS))
    }

    /// How long a disconnected session without live orders is kept (ns); None for no limit.
    pub(crate) fn patience_ns(&self, session: &Session) -> Option<u64> {
        match (self.idle_expiry_ns, session.is_finished && !self.has_unread_fill(session)) {
            (0, false) => None,
            (0, true) => Some(LINGER_NS),
            (idle_ns, true) => Some(idle_ns.min(LINGER_NS)),
            (idle_ns, false) => Some(idle_ns),
        }
    }

    /// When a session that disconnects at `now` expires.
    pub(crate) fn expiry(&self, slot: SessionSlot, now: Nanos) -> Nanos {
        let patience_ns = self.patience_ns(&self.sessions[slot.0 as usize]);
        patience_ns.map_or(NEVER, |ns| Nanos(now.0.saturating_add(ns)))
    }

    /// Fires all due session timers, and goes on with the inner machine's work.
    pub(crate) fn tick(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        while let Some(slot) = self.deadlines.first(stamp.time) {
            if self.sessions[slot.0 as usize].cod_at > stamp.time {
                self.expire(slot, stamp.time);
                continue;
            }
            // As for any record, the inner machine needs space for the most reports that one step
            // can make.
            if out.free() < BURST {
                self.pause = Some(Pause::Sweep(stamp));
                return StepResult::Paused;
            }
            self.change(slot, |session| session.cod_at = NEVER);
            let mut numbering = Numbering::new(out, &mut self.sessions);
            let why = CancelReason::CancelOnDisconnect;
            let progress = self.machine.cancel_session(stamp, slot, why, &mut numbering);
            if progress == StepResult::Paused {
                self.pause = Some(Pause::Cancelling(stamp));
                return progress;
            }
        }
        self.work_on(stamp, out)
    }

    /// Lets the inner machine do a step of the work that earlier records have left, or end a call.
    fn work_on(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        // Only a leader's start can come before a calendar's transition that is due.
        if !M::HAS_VENUE || self.machine.due() > stamp.time || self.transitions.next <= stamp.time {
            return StepResult::Done;
        }
        if out.free() < BURST {
            self.pause = Some(Pause::Sweep(stamp));
            return StepResult::Paused;
        }
        self.pass_on(&LogRecord { stamp, command: Command::tick() }, out)
    }

    fn expire(&mut self, slot: SessionSlot, now: Nanos) {
        let session = &self.sessions[slot.0 as usize];
        let is_needed = self.is_needed(slot);
        // The last order may have filled a moment ago, so its fill is kept for a whole period more.
        if is_needed || self.has_unread_fill(session) && !session.is_overdue {
            let expire_at = self.expiry(slot, now);
            self.change(slot, |session| {
                session.expire_at = expire_at;
                session.is_overdue = !is_needed;
            });
        } else if self.is_held(slot) {
            self.make_dormant(slot);
        } else {
            self.forget(slot);
        }
    }

    /// Ends a session, apart from its limits and its kill switch.
    pub(crate) fn make_dormant(&mut self, slot: SessionSlot) {
        self.change(slot, |session| {
            session.is_dormant = true;
            session.is_finished = true;
            session.reads_notices = false;
            session.is_subscribed = false;
            session.hears_status = false;
            session.cod_at = NEVER;
            session.expire_at = NEVER;
        });
    }
}
