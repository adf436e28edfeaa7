//! Evicts idle sessions when all slots are taken, and holds each firm to its quota of sessions and
//! connections.
//!
//! Inputs -> outputs: a Negotiate -> whether a slot is free after eviction.
//! Invariants: a session with a connection or a live order is never evicted, and one with an unread
//! fill only as [`Sessioned::evictable`] says; none is evicted unless
//! that makes room; reserved slots go only to operators, FIX gateways and cancel-only sessions.
//! Limits: scans every session, but only if 3/4 of the slots are used, the firm has a set quota or
//! the new session is cancel-only.
//! Not here: expiry by timer (timers.rs).

use crate::{AWAITED_NS, Session, Sessioned};
use core::cmp::Reverse;
use gavel_contract::{BadState, OrderMachine};
use gavel_types::limits::FIRMS_MAX;
use gavel_types::{
    Feature, Identity, KeyRole, Nanos, NegotiateSession, Participant, Quota, Regime, SessionSlot,
    SessionUuid, VenueLimits,
};

/// The number of idle sessions of each firm, by its id. Those without a firm count as firm 0.
type IdleOfFirms = [u16; FIRMS_MAX as usize + 1];

impl<M: OrderMachine> Sessioned<M> {
    /// True if the rules in force allow eviction.
    pub(crate) fn gives_way(&self) -> bool {
        self.has(Feature::SessionEviction)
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
    pub(crate) fn finds_room(&mut self, now: Nanos, ask: &NegotiateSession) -> bool {
        let known = self.by_uuid.len();
        let most = self.sessions_max as usize;
        if known < most {
            return true;
        }
        if !self.gives_way() {
            return false;
        }
        let who = Identity { key_id: ask.key_id, role: ask.role };
        // More than one eviction is needed if operators' sessions have exceeded the ordinary limit.
        let needed = known + 1 - most;
        let asker = Some(self.participant_of(ask));
        let idle_of_firms = self.idle_of_firms(now);
        let idle = self.evictable(now, asker, &idle_of_firms).take(needed).count();
        let leave = if idle >= needed {
            needed
        } else if !who.is_operator(&ask.uuid) && !self.may_use_reserve(now, ask, needed - idle) {
            return false;
        } else if known < self.places_now() {
            0
        } else if idle > 0 {
            1
        } else {
            return false;
        };
        for _ in 0..leave {
            let first = self.first_to_evict(now, asker, &idle_of_firms);
            let slot = first.expect("as many are idle as were counted");
            self.forget(slot);
        }
        true
    }

    fn participant_of(&self, ask: &NegotiateSession) -> Participant {
        let entry = self.reference_data.fix_session(&ask.uuid);
        Participant::of(
            entry.map_or_else(|| self.firm_of_key(ask.key_id), |it| it.firm),
            ask.key_id,
        )
    }

    /// Chooses the session that costs its firm the least: one without an unread fill, then one that
    /// is finished, then one of the firm that has the most idle sessions, then the one away
    /// longest.
    fn first_to_evict(
        &self,
        now: Nanos,
        asker: Option<Participant>,
        idle_of_firms: &IdleOfFirms,
    ) -> Option<SessionSlot> {
        let rank = |(slot, session): &(SessionSlot, &Session)| {
            let (has_unread_fill, is_open, away_since, slot) = self.eviction_rank(*slot, session);
            let crowd = Reverse(idle_of_firms[session.firm.0 as usize]);
            (has_unread_fill, is_open, crowd, away_since, slot)
        };
        self.evictable(now, asker, idle_of_firms).min_by_key(rank).map(|(slot, _)| slot)
    }

    /// Of a firm's idle sessions, the one with the lowest rank is evicted first.
    fn eviction_rank(
        &self,
        slot: SessionSlot,
        session: &Session,
    ) -> (bool, bool, Nanos, SessionSlot) {
        (self.has_unread_fill(session), !session.is_finished, session.away_since, slot)
    }

    /// True if the session has a fill or a bust that its client has not proved to have.
    pub(crate) fn has_unread_fill(&self, session: &Session) -> bool {
        session.unread_fill.0 != 0 && self.has(Feature::UnreadFills)
    }

    /// True if a session may take the `nth` of the slots that are reserved for operators. Gateways
    /// get half of those, because a gateway without a session of its own can serve no firm.
    /// Cancel-only sessions whose keys may cancel get another quarter.
    fn may_use_reserve(&self, now: Nanos, ask: &NegotiateSession, nth: usize) -> bool {
        let reserved = self.places_now() - self.sessions_max as usize;
        let cancelling = self.cancel_only(now).filter(|it| it.role.may_trade()).count();
        if self.is_cancel_only(&ask.uuid) {
            return ask.role.may_trade() && cancelling < reserved / 4 && nth <= reserved * 3 / 4;
        }
        let has_key =
            self.reference_data.key(ask.key_id).map_or(ask.key_id == 0, |it| it.is_gateway);
        let is_gateway = has_key && ask.uuid.0.starts_with(&SessionUuid::GATEWAY);
        self.has(Feature::Quotas)
            && is_gateway
            && nth <= reserved / 2 + cancelling.min(reserved / 4)
    }

    /// The cancel-only sessions that are in use.
    fn cancel_only(&self, now: Nanos) -> impl Iterator<Item = &Session> {
        (0..).map(SessionSlot).zip(&self.sessions).filter_map(move |(slot, it)| {
            (self.is_cancel_only(&it.uuid) && !self.is_idle(now, slot)).then_some(it)
        })
    }

    #[inline(always)]
    pub(crate) fn is_cancel_only(&self, session: &SessionUuid) -> bool {
        session.0.first_chunk() == Some(&SessionUuid::CANCEL_ONLY) && self.has(Feature::FirmOrders)
    }

    /// True if the key's firm may have another session, after evicting an idle one of its own if
    /// necessary. Other firms' idle sessions count as free room. Operators are exempt, and so are
    /// FIX sessions, which only an operator adds. Beside its quota, a firm has one cancel-only
    /// session of each role at a time.
    pub(crate) fn fits_quota(&mut self, now: Nanos, ask: &NegotiateSession) -> bool {
        if !self.has(Feature::Quotas) || ask.role.may_steer() || self.is_fix(&ask.uuid) {
            return true;
        }
        let firm = self.firm_of_key(ask.key_id);
        let known = self.by_uuid.len() as u32;
        if self.is_cancel_only(&ask.uuid) {
            return !self.cancel_only(now).any(|it| (it.firm, it.role) == (firm, ask.role));
        }
        let quota = self.reference_data.quota(firm, |it| it.sessions);
        let mut free = self.sessions_max.saturating_sub(known);
        if quota.admits(known, free) {
            return true;
        }
        let mut held = 0;
        let mut own = None;
        for (slot, session) in (0..).map(SessionSlot).zip(&self.sessions) {
            let is_counted = session.firm == firm && !self.is_cancel_only(&session.uuid);
            held += u32::from(is_counted);
            if !self.is_idle(now, slot) {
                continue;
            }
            let rank = self.eviction_rank(slot, session);
            if is_counted {
                own = Some(own.map_or(rank, |first| rank.min(first)));
            } else if !self.has_unread_fill(session) {
                free += 1;
            }
        }
        if quota.admits(held, free) {
            return true;
        }
        // Evict only if one eviction makes room: operators' sessions may have overfilled the table.
        if let Some((.., slot)) = own.filter(|_| known <= self.sessions_max + free) {
            self.forget(slot);
            return true;
        }
        false
    }

    /// True if the session's firm may have another connection. The exemptions are those of
    /// [`Self::fits_quota`].
    pub(crate) fn fits_connections(&self, session: &Session, role: KeyRole) -> bool {
        if !self.has(Feature::Quotas) || role.may_steer() || self.is_fix(&session.uuid) {
            return true;
        }
        let mut connected = self.by_conn.iter().map(|(_, slot)| &self.sessions[slot.0 as usize]);
        let cancels = |it: &Session| self.is_cancel_only(&it.uuid) && it.firm == session.firm;
        if cancels(session) && !connected.any(|it| cancels(it) && it.role == role) {
            return true;
        }
        let most = self.reference_data.settings().map_or(0, |it| it.connections_max);
        let quota = match self.reference_data.quota(session.firm, |it| it.connections) {
            // The default quota of sessions already leaves connections for the other firms.
            Quota::Default if most == 0 => Quota::Unlimited,
            quota => quota,
        };
        let is_own =
            |(_, slot): &&(_, SessionSlot)| self.sessions[slot.0 as usize].firm == session.firm;
        let all = self.by_conn.len() as u32;
        let free = most.saturating_sub(all);
        quota.admits(all, free)
            || quota.admits(self.by_conn.iter().filter(is_own).count() as u32, free)
    }

    /// True if an unreserved slot is free, or can be freed without evicting a just-created session.
    pub(crate) fn has_sure_room(&self) -> bool {
        let needed = (self.by_uuid.len() + 1).saturating_sub(self.sessions_max as usize);
        needed == 0
            || self.evictable(Nanos(0), None, &self.idle_of_firms(Nanos(0))).take(needed).count()
                == needed
    }

    /// True if the slot's session cannot be evicted, even after the grace period ([`AWAITED_NS`])
    /// of a new session.
    #[must_use]
    pub fn is_pinned(&self, slot: SessionSlot) -> bool {
        self.sessions[slot.0 as usize].is_negotiated() && !self.is_idle(crate::NEVER, slot)
    }

    /// True if the session must not end: it has live orders, or its reports hold the sequence
    /// numbers of a FIX session of the reference data.
    pub(crate) fn is_needed(&self, slot: SessionSlot) -> bool {
        self.sessions[slot.0 as usize].is_kept || self.machine.live_orders(slot) > 0
    }

    /// True if the session has risk limits, a stop of order entry or a kill switch, and so must
    /// keep its slot.
    pub(crate) fn is_held(&self, slot: SessionSlot) -> bool {
        self.has_reference_data() && self.machine.has_controls(slot)
    }

    /// The current number of slots, including those reserved for operators.
    fn places_now(&self) -> usize {
        let limits = VenueLimits { sessions_max: self.sessions_max, ..self.regime.limits };
        Regime { limits, rules: self.regime.rules }.places() as usize
    }

    /// All zero under rules that do not ask whose a session is.
    fn idle_of_firms(&self, now: Nanos) -> IdleOfFirms {
        let mut counts: IdleOfFirms = [0; _];
        let slots = (0..).map(SessionSlot).zip(&self.sessions);
        for (slot, session) in slots.filter(|_| self.has(Feature::UnreadFills)) {
            let count = &mut counts[session.firm.0 as usize];
            *count = count.saturating_add(self.is_idle(now, slot).into());
        }
        counts
    }

    /// The idle sessions that a new one of this participant may evict. Another participant's
    /// session with an unread fill is among them only if its firm has more idle sessions than its
    /// share. The firms that have any share half of the slots, and none gets more than a quarter.
    /// Otherwise abandoned sessions could keep all others out.
    fn evictable(
        &self,
        now: Nanos,
        asker: Option<Participant>,
        idle_of_firms: &IdleOfFirms,
    ) -> impl Iterator<Item = (SessionSlot, &Session)> {
        let firms = idle_of_firms.iter().filter(|idle| **idle > 0).count() as u32;
        let share = (self.sessions_max / 2 / firms.max(2)).max(1);
        (0..).map(SessionSlot).zip(&self.sessions).filter(move |(slot, session)| {
            let idle = u32::from(idle_of_firms[session.firm.0 as usize]);
            let is_protected = self.has_unread_fill(session)
                && asker != Some(session.participant())
                && idle <= share;
            self.is_idle(now, *slot) && !is_protected
        })
    }

    fn is_idle(&self, now: Nanos, slot: SessionSlot) -> bool {
        let session = &self.sessions[slot.0 as usize];
        let is_away = session.is_negotiated() && session.conn.is_none();
        let is_on_its_way = session.is_awaited && now.since(session.away_since) < AWAITED_NS;
        is_away && !is_on_its_way && !self.is_needed(slot) && !self.is_held(slot)
    }

    /// Derives a session's disconnect time from its expiry time, for older rules that did not track
    /// it.
    pub(crate) fn was_away_since(&self, session: &Session) -> Nanos {
        let patience_ns = self.patience_ns(session).unwrap_or(0);
        match session.expire_at {
            crate::NEVER => Nanos(0),
            expire_at => Nanos(expire_at.0.saturating_sub(patience_ns)),
        }
    }
}
