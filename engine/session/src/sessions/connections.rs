//! What records about connections do to the sessions: Negotiate, Establish, Disconnect,
//! FinishedSending, and the start of a leader.

use super::report_numbering::Numbering;
use super::timers::Pause;
use crate::reference_data::slot_release::tell;
use crate::{HANDOVER_GRACE_NS, NEVER, Session, Sessioned};
use gavel_contract::{Amendment, OrderMachine, Outbox, StepResult};
use gavel_types::limits::{AUCTION_DELAY_NS_MAX, GAP_MAX, STALL_NS_MIN};
use gavel_types::{
    AdminStart, CancelReason, CommandKind, ConnId, ConnectionClosed, DisconnectCause,
    DisconnectSession, EstablishSession, EstablishmentAccepted, EstablishmentRefused,
    EstablishmentRejectCode, Feature, FinishSending, FlowFinished, LogRecord, Nanos,
    NegotiateSession, NegotiationAccepted, NegotiationRefused, NegotiationRejectCode,
    NotAppliedRange, Regime, Report, ReportNo, RulesVersion, SeqNo, SessionSlot, SessionUuid,
    Stamp, planted,
};

/// Bit of a cancel-on-disconnect type: the connection was lost.
const COD_ON_DISCONNECT: u8 = 1;
/// Bit of a cancel-on-disconnect type: the client sent Terminate.
const COD_ON_TERMINATE: u8 = 2;

impl<M: OrderMachine> Sessioned<M> {
    /// Handles AdminStart. A new leader has no connections, so every session is disconnected, and
    /// all cancel-on-disconnect and expiry timers restart (SAFETY 21).
    pub(crate) fn start(
        &mut self,
        stamp: Stamp,
        start: &AdminStart,
        out: &mut impl Outbox,
    ) -> StepResult {
        let had_revisions = self.has(Feature::Revisions);
        let had_account_owners = self.has(Feature::AccountOwners);
        if !self.has(Feature::UnreadFills) {
            // A member that has started from a snapshot does not know the earlier fills, so all
            // members forget them before the new rules read them.
            self.sessions.iter_mut().for_each(|session| session.unread_fill = ReportNo(0));
        }
        self.note_who_is_away(stamp, start);
        if self.has(Feature::AccountOwners) && !had_account_owners {
            (0..self.sessions.len()).for_each(|at| self.review_listener(at));
        }
        let is_handover = start.incarnation & AdminStart::HANDOVER != 0;
        let window_ns_min = if is_handover { HANDOVER_GRACE_NS } else { 0 };
        self.rollbacks.note_start(stamp, start, self.regime.rules);
        if self.has(Feature::Revisions) && !had_revisions {
            self.upgrade_reference_data(stamp);
            self.show_older_blocks(out);
        }
        self.set_firm_quotas();
        self.by_conn.clear();
        self.drop_staged();
        self.transfer_texts.clear();
        self.mass_quotes.clear();
        self.idle_expiry_ns = start.idle_expiry_ms.saturating_mul(1_000_000);
        for slot in (0..self.sessions.len() as u32).map(SessionSlot) {
            if !self.sessions[slot.0 as usize].is_negotiated() {
                continue;
            }
            let expire_at = self.expiry(slot, stamp.time);
            let session = &mut self.sessions[slot.0 as usize];
            let is_lost =
                session.conn.take().is_some() && session.cod_type & COD_ON_DISCONNECT != 0;
            if is_lost || session.cod_at != NEVER {
                let window_ns = session.cod_window_ns.max(if is_lost { window_ns_min } else { 0 });
                session.cod_at = Nanos(stamp.time.0.saturating_add(window_ns));
            }
            session.expire_at = expire_at;
        }
        if planted!(self, TimersForgotten) {
            self.sessions.iter_mut().for_each(|session| session.cod_at = NEVER);
        }
        self.deadlines.rebuild(&self.sessions);
        if !M::HAS_VENUE || !self.has(Feature::OutageAuctions) {
            return StepResult::Done;
        }
        self.delay_auctions(stamp);
        self.delay_overdue_auctions(stamp, self.machine.due());
        let why = CancelReason::CancelOnDisconnect;
        if !planted!(self, QuotesOutliveLeader)
            && self.end_quotes(stamp, SessionSlot::NONE, why, out) == StepResult::Paused
        {
            self.pause = Some(Pause::Cancelling(stamp));
            return StepResult::Paused;
        }
        // Sessions that have asked for no delay lose their orders before anything can trade.
        self.tick(stamp, out)
    }

    /// Keeps auctions from ending until each session with orders has had its time to reconnect.
    fn delay_auctions(&mut self, stamp: Stamp) {
        let latest = Nanos(stamp.time.0.saturating_add(AUCTION_DELAY_NS_MAX));
        if let Some(until) = self.last_cancel_on_disconnect().filter(|it| *it > stamp.time) {
            tell(&mut self.machine, stamp, &Amendment::DelayAuctions(until.min(latest)));
        }
    }

    /// If something that was `due` comes late, the node has stood still, and cancels may wait
    /// unread. So no auction ends for as long again. Other rules deal with a longer outage.
    pub(crate) fn delay_overdue_auctions(&mut self, stamp: Stamp, due: Nanos) {
        let late_ns = stamp.time.since(due);
        // Work that is left from earlier records is due at 0, and is never late.
        let has_stalled =
            due != Nanos(0) && (STALL_NS_MIN + 1..=AUCTION_DELAY_NS_MAX).contains(&late_ns);
        if has_stalled && M::HAS_VENUE && self.has(Feature::OutageAuctions) {
            let until = Nanos(stamp.time.0.saturating_add(late_ns));
            tell(&mut self.machine, stamp, &Amendment::DelayAuctions(until));
        }
    }

    /// If `record` is the timer record that reports a stall, cancels may wait unread. So no auction
    /// ends for as long again.
    pub(crate) fn delay_auctions_after_stall(&mut self, record: &LogRecord) {
        let LogRecord { stamp, command } = record;
        let reports_stall =
            command.kind == CommandKind::Tick.code() && command.received != Nanos(0);
        if reports_stall && M::HAS_VENUE && self.has(Feature::OutageAuctions) {
            let wait_ns = stamp.time.since(command.received).min(AUCTION_DELAY_NS_MAX);
            let until = Nanos(stamp.time.0.saturating_add(wait_ns));
            tell(&mut self.machine, *stamp, &Amendment::DelayAuctions(until));
        }
    }

    /// Lets auctions wait only for the sessions that are still away, and for the requests that a
    /// stall may have left unread.
    fn shorten_auction_delay(&mut self, stamp: Stamp) {
        let all_read = Nanos(stamp.time.0.saturating_add(STALL_NS_MIN));
        let until = self.last_cancel_on_disconnect().unwrap_or_default().max(all_read);
        tell(&mut self.machine, stamp, &Amendment::ShortenAuctionDelay(until));
    }

    /// When the last of the sessions that are away loses its live orders.
    fn last_cancel_on_disconnect(&self) -> Option<Nanos> {
        let slots = (0..).map(SessionSlot).zip(&self.sessions);
        let waiting =
            slots.filter(|(slot, it)| it.cod_at != NEVER && self.machine.live_orders(*slot) > 0);
        waiting.map(|(_, it)| it.cod_at).max()
    }

    /// Applies the AdminStart's limits and rules, and sets each session's `away_since` under them.
    fn note_who_is_away(&mut self, stamp: Stamp, start: &AdminStart) {
        let was_kept = self.gives_way();
        let is_said = start.regime.rules != RulesVersion::default();
        let rules = if is_said { start.regime.rules } else { RulesVersion::FIRST };
        if self.govern(&Regime { rules, ..start.regime.get() }).is_err() {
            // The new limits conflict with a symbol that was listed after they were configured.
            // Every node reaches the same result, and keeps its current limits.
            let kept = self.govern(&Regime { rules, ..self.regime });
            kept.expect("the limits in force fit the state");
        }
        let is_kept = self.gives_way();
        for at in 0..self.sessions.len() {
            let session = self.sessions[at];
            let away_since = match (session.is_negotiated() && is_kept, session.conn) {
                (false, _) => Nanos(0),
                (true, Some(_)) => stamp.time,
                (true, None) if was_kept => session.away_since,
                (true, None) => self.was_away_since(&session),
            };
            let session = &mut self.sessions[at];
            session.away_since = away_since;
            session.is_awaited = false;
        }
    }

    pub(crate) fn negotiate(
        &mut self,
        stamp: Stamp,
        ask: &NegotiateSession,
        out: &mut impl Outbox,
    ) -> StepResult {
        let NegotiateSession { uuid, conn, .. } = *ask;
        // The admin API's own session has no connection and no key.
        let is_own = conn == ConnId::NONE && ask.key_id == 0;
        let role = self.role_of(&ask.uuid, ask.key_id, ask.role).or(is_own.then_some(ask.role));
        let ask = &NegotiateSession { role: role.unwrap_or(ask.role), ..*ask };
        let refusal = match self.find(&uuid) {
            _ if role.is_none() => NegotiationRejectCode::Credentials,
            Ok(slot) if self.sessions[slot.0 as usize].is_dormant => {
                self.change(slot, |session| *session = Session::new(uuid));
                self.moves.forget(slot);
                self.begin(stamp, slot, ask, out);
                return StepResult::Done;
            }
            Ok(_) => NegotiationRejectCode::DuplicateId,
            Err(_) if uuid == SessionUuid::default() => NegotiationRejectCode::Unspecified,
            Err(_) if !self.fits_quota(stamp.time, ask) || !self.finds_room(stamp.time, ask) => {
                NegotiationRejectCode::NoRoom
            }
            Err(_) => {
                self.create(stamp, ask, out);
                return StepResult::Done;
            }
        };
        Self::refuse_negotiation(stamp, ask, refusal, out);
        StepResult::Done
    }

    pub(crate) fn refuse_negotiation(
        stamp: Stamp,
        ask: &NegotiateSession,
        code: NegotiationRejectCode,
        out: &mut impl Outbox,
    ) {
        let NegotiateSession { uuid, conn, timestamp, .. } = *ask;
        let body = NegotiationRefused { uuid, conn, timestamp, code, reserved: [0; 7] };
        out.push(Report::negotiation_refused(stamp, SessionSlot::NONE, &body));
    }

    /// Creates a session. The caller has checked that a slot is available.
    pub(crate) fn create(&mut self, stamp: Stamp, ask: &NegotiateSession, out: &mut impl Outbox) {
        // Search again, because evictions may have shifted the position.
        let at = self.find(&ask.uuid).expect_err("a session that is new is not known");
        let slot = self.insert(ask.uuid, at);
        self.begin(stamp, slot, ask, out);
    }

    /// Begins the new session in this slot.
    fn begin(
        &mut self,
        stamp: Stamp,
        slot: SessionSlot,
        ask: &NegotiateSession,
        out: &mut impl Outbox,
    ) {
        let NegotiateSession { uuid, conn, timestamp, .. } = *ask;
        self.machine.begin_session(slot);
        let expire_at = self.expiry(slot, stamp.time);
        let gives_way = self.gives_way();
        self.change(slot, |session| {
            session.key_id = ask.key_id;
            session.role = ask.role;
            session.expire_at = expire_at;
            if gives_way {
                session.away_since = stamp.time;
                session.is_awaited = true;
            }
        });
        self.join_firm(slot.0 as usize);
        let body = NegotiationAccepted { uuid, conn, timestamp, slot, reserved: [0; 4] };
        out.push(Report::negotiation_accepted(stamp, SessionSlot::NONE, &body));
    }

    pub(crate) fn establish(
        &mut self,
        stamp: Stamp,
        ask: &EstablishSession,
        out: &mut impl Outbox,
    ) -> StepResult {
        let role = self.role_of(&ask.uuid, ask.key_id, ask.role);
        let ask = &EstablishSession { role: role.unwrap_or(ask.role), ..*ask };
        let is_admitted = role.ok_or((EstablishmentRejectCode::Credentials, None));
        match is_admitted.and_then(|_| self.may_establish(ask)) {
            Ok(slot) => self.bind(stamp, slot, ask, out),
            Err((code, known)) => {
                if self.shows_lost_report(ask, code) {
                    self.note_lost_report(stamp, known, ask);
                }
                self.note_client_told(stamp, ask, code);
                let is_lost_whole = code == EstablishmentRejectCode::Unnegotiated
                    && self.is_simple(ask)
                    && self.names_report(ask)
                    && !self.holds(ask.last_term, ask.last_index);
                let code = if is_lost_whole { EstablishmentRejectCode::RolledBack } else { code };
                self.refuse_establishment(stamp, ask, code, known, out);
            }
        }
        StepResult::Done
    }

    /// True if the node decides for this client what older ones must work out for themselves.
    fn is_simple(&self, ask: &EstablishSession) -> bool {
        ask.has_schema_6() && self.has(Feature::SimpleEstablish)
    }

    /// True if the client names its last report, be it only by that report's record.
    fn names_report(&self, ask: &EstablishSession) -> bool {
        ask.last_number.0 > 0 || ask.last_index.0 > 0 && self.has(Feature::SimpleEstablish)
    }

    /// `known` is the session, if its sequence numbers may be disclosed.
    pub(crate) fn refuse_establishment(
        &self,
        stamp: Stamp,
        ask: &EstablishSession,
        code: EstablishmentRejectCode,
        known: Option<SessionSlot>,
        out: &mut impl Outbox,
    ) {
        let (next_number, expected_seq) = known.map_or((ReportNo(0), SeqNo(0)), |slot| {
            let session = &self.sessions[slot.0 as usize];
            (session.next_number, session.expected_seq)
        });
        let body = EstablishmentRefused {
            uuid: ask.uuid,
            conn: ask.conn,
            timestamp: ask.timestamp,
            code,
            reserved: [0; 7],
            next_number,
            expected_seq,
            log_index: stamp.index,
        };
        out.push(Report::establishment_refused(stamp, SessionSlot::NONE, &body));
    }

    /// Returns the session's slot, or the reject code and, if its sequence numbers may be
    /// disclosed, the session.
    fn may_establish(
        &self,
        ask: &EstablishSession,
    ) -> Result<SessionSlot, (EstablishmentRejectCode, Option<SessionSlot>)> {
        let slot = self.slot(&ask.uuid).filter(|slot| !self.sessions[slot.0 as usize].is_dormant);
        let slot = slot.ok_or((EstablishmentRejectCode::Unnegotiated, None))?;
        let session = &self.sessions[slot.0 as usize];
        if !self.may_take(session, ask.key_id, ask.role) {
            // The session belongs to another key, so its sequence numbers are not disclosed.
            return Err((EstablishmentRejectCode::Credentials, None));
        }
        let refuse = |code| Err((code, Some(slot)));
        // Clients match answers by their order, so no request may pass one that is under way.
        if session.conn.is_some() || self.machine.owes_answer(slot) {
            return refuse(EstablishmentRejectCode::AlreadyEstablished);
        }
        if !self.fits_connections(session, ask.role) {
            return refuse(EstablishmentRejectCode::SessionBlocked);
        }
        if ask.next_seq.0 > session.expected_seq.0.saturating_add(GAP_MAX) {
            return refuse(EstablishmentRejectCode::Unspecified);
        }
        // SAFETY 18: a report that the client has and this log does not contain was rolled back.
        if self.names_report(ask) {
            let in_log = self.holds(ask.last_term, ask.last_index);
            if !in_log || ask.last_number >= session.next_number {
                return refuse(EstablishmentRejectCode::RolledBack);
            }
        }
        Ok(slot)
    }

    fn bind(
        &mut self,
        stamp: Stamp,
        slot: SessionSlot,
        ask: &EstablishSession,
        out: &mut impl Outbox,
    ) {
        let cod_at = self.sessions[slot.0 as usize].cod_at;
        let reads_notices = self.has_reference_data() && ask.reads_notices == 1;
        // A finished session with live orders takes requests again, so that they can be cancelled.
        let reopens = self.has(Feature::Revocation) && self.machine.live_orders(slot) > 0;
        let at = self.by_conn.partition_point(|other| *other < (ask.conn, slot));
        self.by_conn.insert(at, (ask.conn, slot));
        self.change(slot, |session| {
            session.conn = Some(ask.conn);
            session.key_id = ask.key_id;
            session.is_finished &= !reopens;
            session.reads_notices = reads_notices;
            session.is_subscribed &= reads_notices;
            session.hears_status &= ask.has_schema_6();
            session.is_overdue = false;
            if ask.last_number >= session.unread_fill {
                session.unread_fill = ReportNo(0);
            }
            session.hears_balances &= reads_notices;
            session.role = ask.role;
            session.cod_type = ask.cod_type;
            session.cod_window_ns = ask.cod_window_ms.saturating_mul(1_000_000);
            session.cod_at = NEVER;
            session.expire_at = NEVER;
            session.away_since = Nanos(0);
            session.is_awaited = false;
        });
        if planted!(self, CancelsAlthoughBack) {
            self.change(slot, |session| session.cod_at = cod_at);
        }
        if cod_at != NEVER && M::HAS_VENUE && self.has(Feature::OutageAuctions) {
            self.shorten_auction_delay(stamp);
        }
        let session = self.sessions[slot.0 as usize];
        self.tell_participant(slot.0 as usize);
        self.review_listener(slot.0 as usize);
        let requests =
            u8::from(self.has(Feature::FirmOrders)) + u8::from(self.has(Feature::FirmQueries));
        out.push(Report::establishment_accepted(
            stamp,
            slot,
            &EstablishmentAccepted {
                uuid: ask.uuid,
                conn: ask.conn,
                timestamp: ask.timestamp,
                next_number: session.next_number,
                expected_seq: session.expected_seq,
                client_next_seq: ask.next_seq,
                keepalive_ms: ask.keepalive_ms,
                finished: u8::from(session.is_finished),
                takes_memos: reads_notices.into(),
                reserved: [requests, ask.reserved],
            },
        ));
        if session.is_finished {
            // Repeat FinishedReceiving: the client may have missed it, and has no other way to
            // know.
            self.say_finished(stamp, slot, ask.uuid, out);
        } else if !self.is_simple(ask) {
            self.burn_until(stamp, slot, ask.next_seq, out);
        }
    }

    /// Unbinds the session. Always reports, so that egress can release the connection.
    pub(crate) fn disconnect(
        &mut self,
        stamp: Stamp,
        gone: &DisconnectSession,
        out: &mut impl Outbox,
    ) -> StepResult {
        let slot = self.unbind(gone.conn);
        if let Some(slot) = slot {
            let entry = self.reference_data.fix_session(&self.sessions[slot.0 as usize].uuid);
            let covers = match gone.cause {
                // An operator who disables a FIX session has not asked to cancel its orders.
                _ if self.has(Feature::Revocation) && entry.is_some_and(|it| it.is_disabled) => 0,
                DisconnectCause::Terminated => COD_ON_TERMINATE,
                _ => COD_ON_DISCONNECT,
            };
            let expire_at = self.expiry(slot, stamp.time);
            let away_since = if self.gives_way() { stamp.time } else { Nanos(0) };
            self.change(slot, |session| {
                session.conn = None;
                session.expire_at = expire_at;
                session.away_since = away_since;
                // The client's reports come before the answer to its Terminate.
                if gone.cause == DisconnectCause::Terminated {
                    session.unread_fill = ReportNo(0);
                }
                if session.cod_type & covers != 0 {
                    session.cod_at = Nanos(stamp.time.0.saturating_add(session.cod_window_ns));
                }
            });
        }
        out.push(Report::connection_closed(
            stamp,
            slot.unwrap_or(SessionSlot::NONE),
            &ConnectionClosed { conn: gone.conn, code: gone.code, reserved: [0; 7] },
        ));
        let why = CancelReason::CancelOnDisconnect;
        slot.map_or(StepResult::Done, |slot| self.end_quotes(stamp, slot, why, out))
    }

    /// Handles FIXP FinishedSending: reports missing messages as NotApplied, and ends the client's
    /// flow. Its quotes end too, because it can no longer update them.
    pub(crate) fn finish_sending(
        &mut self,
        stamp: Stamp,
        slot: SessionSlot,
        ask: &FinishSending,
        out: &mut impl Outbox,
    ) -> StepResult {
        let session = self.sessions.get(slot.0 as usize);
        let Some(session) = session.filter(|session| session.conn == Some(ask.conn)) else {
            return StepResult::Done;
        };
        let uuid = session.uuid;
        let is_finished = session.is_finished;
        if !is_finished {
            self.burn_until(stamp, slot, SeqNo(ask.last_seq.0.saturating_add(1)), out);
            self.sessions[slot.0 as usize].is_finished = true;
        }
        self.say_finished(stamp, slot, uuid, out);
        self.end_quotes(stamp, slot, CancelReason::CancelOnDisconnect, out)
    }

    fn say_finished(
        &mut self,
        stamp: Stamp,
        slot: SessionSlot,
        uuid: SessionUuid,
        out: &mut impl Outbox,
    ) {
        let session = &self.sessions[slot.0 as usize];
        let conn = session.conn.expect("a finishing session is connected");
        let next_number = session.next_number;
        out.push(Report::flow_finished(stamp, slot, &FlowFinished { conn, uuid, next_number }));
    }

    /// Skips the client's sequence numbers below `until` for good, and reports them as FIXP
    /// NotApplied.
    pub(crate) fn burn_until(
        &mut self,
        stamp: Stamp,
        slot: SessionSlot,
        until: SeqNo,
        out: &mut impl Outbox,
    ) {
        let session = &mut self.sessions[slot.0 as usize];
        if until <= session.expected_seq {
            return;
        }
        let from = session.expected_seq;
        session.expected_seq = until;
        let count = until.0 - from.0;
        let report = Report::not_applied(stamp, slot, &NotAppliedRange { from, count });
        Numbering::new(out, &mut self.sessions).push(report);
    }
}
