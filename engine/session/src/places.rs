//! Evicts idle sessions when all slots are taken.
//!
//! Inputs -> outputs: a Negotiate -> whether a slot is free after eviction.
//! Invariants: a session with a connection or a live order is never evicted; none is evicted unless
//! that makes room; reserved slots go to operators only.
//! Limits: scans every session, but only when all slots are taken.
//! Not here: expiry by timer (timers.rs).

use super::{AWAITED_NS, Session, Sessioned};
use gavel_contract::{BadState, OrderMachine};
use gavel_types::{
    Identity, Nanos, NegotiateSession, Regime, RulesVersion, SessionSlot, VenueLimits,
};

impl<M: OrderMachine> Sessioned<M> {
    /// True if the rules in force allow eviction.
    pub(super) fn gives_way(&self) -> bool {
        self.regime.rules >= RulesVersion::SESSIONS_GIVE_WAY
    }

    /// Switches to new limits and rules, from the next record on.
    ///
    /// # Errors
    /// As [`OrderMachine::govern`].
    pub fn govern(&mut self, regime: &Regime) -> Result<(), BadState> {
        let has_room = !regime.has_limits() || regime.places() <= self.places;
        if !has_room {
            return Err(BadState::new("the state has more session slots than were allocated"));
        }
        self.machine.govern(regime)?;
        self.regime.rules = regime.rules;
        if regime.has_limits() {
            self.regime.limits = regime.limits;
            self.sessions_max = regime.limits.sessions_max;
        }
        Ok(())
    }

    /// Sets the limits for a log or snapshot that does not record its own. They apply until the log
    /// sets others.
    ///
    /// # Errors
    /// [`BadState`] if the machine was made for less.
    pub fn assume(&mut self, limits: VenueLimits) -> Result<(), BadState> {
        let rules = self.regime.rules;
        self.govern(&Regime { limits, rules })
    }

    /// True if a slot is available for the requested session, after evicting others if necessary.
    pub(super) fn finds_room(&mut self, now: Nanos, ask: &NegotiateSession) -> bool {
        let (known, most) = (self.by_uuid.len(), self.sessions_max as usize);
        if known < most {
            return true;
        }
        if !self.gives_way() {
            return false;
        }
        let idle = self.idle(now).count();
        let who = Identity { key_id: ask.key_id, role: ask.role };
        // More than one eviction is needed if operators' sessions have exceeded the ordinary limit.
        let needed = known + 1 - most;
        let leave = if idle >= needed {
            needed
        } else if !who.is_operator(&ask.uuid) {
            return false;
        } else if known < self.places_now() {
            0
        } else if idle > 0 {
            1
        } else {
            return false;
        };
        for _ in 0..leave {
            let first = self
                .idle(now)
                .min_by_key(|(slot, session)| (!session.is_finished, session.away_since, *slot));
            let (slot, _) = first.expect("as many are idle as were counted");
            self.forget(slot);
        }
        true
    }

    /// True if the session must not end: it has live orders, or its reports hold the sequence
    /// numbers of a FIX session of the register.
    pub(super) fn is_needed(&self, slot: SessionSlot) -> bool {
        self.machine.live_orders(slot) > 0
            || self.register.fix_session(&self.sessions[slot.0 as usize].uuid).is_some()
    }

    /// True if the session keeps its slot for the sake of its limits or its kill switch.
    pub(super) fn is_held(&self, slot: SessionSlot) -> bool {
        self.has_register() && self.machine.has_controls(slot)
    }

    /// The current number of slots, including those reserved for operators.
    fn places_now(&self) -> usize {
        let limits = VenueLimits { sessions_max: self.sessions_max, ..self.regime.limits };
        Regime { limits, rules: self.regime.rules }.places() as usize
    }

    /// The sessions that may be evicted.
    fn idle(&self, now: Nanos) -> impl Iterator<Item = (SessionSlot, &Session)> {
        let slots = (0..).map(SessionSlot);
        slots.zip(&self.sessions).filter(move |(slot, session)| {
            let is_away = session.is_negotiated() && session.conn.is_none();
            let is_on_its_way = session.is_awaited && now.since(session.away_since) < AWAITED_NS;
            is_away && !is_on_its_way && !self.is_needed(*slot) && !self.is_held(*slot)
        })
    }

    /// Derives a session's disconnect time from its expiry time, for older rules that did not track
    /// it.
    pub(super) fn was_away_since(&self, session: &Session) -> Nanos {
        let patience_ns = self.patience_ns(session).unwrap_or(0);
        match session.expire_at {
            super::NEVER => Nanos(0),
            expire_at => Nanos(expire_at.0.saturating_sub(patience_ns)),
        }
    }
}
