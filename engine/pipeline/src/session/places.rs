//! Evicts idle sessions when all slots are taken.
//!
//! Inputs -> outputs: a Negotiate -> whether a slot is free after eviction.
//! Invariants: a session with a connection or a live order is never evicted; none is evicted unless
//! that makes room; reserved slots go to operators only.
//! Limits: a look at every session, and only when all places are taken.
//! Not here: what expires by itself (timers.rs).

use super::{AWAITED_NS, Session, Sessioned};
use gavel_contract::{BadState, Machine};
use gavel_types::{
    Identity, Nanos, NegotiateSession, Regime, RulesVersion, SessionSlot, VenueLimits,
};

impl<M: Machine> Sessioned<M> {
    /// True if sessions give way by the rules that hold now.
    pub(super) fn gives_way(&self) -> bool {
        self.regime.rules >= RulesVersion::SESSIONS_GIVE_WAY
    }

    /// Other limits and rules from the next record on.
    pub(super) fn take_regime(&mut self, regime: &Regime) -> Result<(), BadState> {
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

    /// Limits that hold as long as the log says no others: those that it was written under before
    /// it said any.
    pub(crate) fn assume(&mut self, limits: VenueLimits) -> Result<(), BadState> {
        let rules = self.regime.rules;
        self.take_regime(&Regime { limits, rules })
    }

    /// True if there is a place for the session that is asked for; others may have given way.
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
        // More than one, if operators have places beyond the others'.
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

    /// Places that there are now, those for operators included.
    fn places_now(&self) -> usize {
        let limits = VenueLimits { sessions_max: self.sessions_max, ..self.regime.limits };
        Regime { limits, rules: self.regime.rules }.places() as usize
    }

    /// Sessions that could give way.
    fn idle(&self, now: Nanos) -> impl Iterator<Item = (SessionSlot, &Session)> {
        let slots = (0..).map(SessionSlot);
        slots.zip(&self.sessions).filter(move |(slot, session)| {
            let is_away = session.is_negotiated() && session.conn.is_none();
            let is_on_its_way = session.is_awaited && now.since(session.away_since) < AWAITED_NS;
            is_away && !is_on_its_way && self.machine.live_orders(*slot) == 0
        })
    }

    /// Since when a session has been away, as a log can say that did not keep it: from when it is
    /// to be forgotten.
    pub(super) fn was_away_since(&self, session: &Session) -> Nanos {
        let patience_ns = self.patience_ns(session).unwrap_or(0);
        match session.expire_at {
            super::NEVER => Nanos(0),
            expire_at => Nanos(expire_at.0.saturating_sub(patience_ns)),
        }
    }
}
