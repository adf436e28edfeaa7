//! The handshake: Negotiate, Establish, and resending unanswered messages.
//!
//! Not here: the flows on an established connection (flow.rs).

use super::{Close, Initiator, Now, Standing, State, ns};
use crate::acknowledged::Rollback;
use crate::event::{Established, Event};
use crate::key::Challenge;
use gavel_types::limits::GAP_MAX;
use gavel_types::{
    AckRule, EstablishmentRejectCode, FlowType, Nanos, ReportNo, SeqNo, SessionUuid,
};
use gavel_wire::client::{
    Credentials, Establish, Negotiate, encode_ack_rule_request, encode_establish,
    encode_memory_request, encode_negotiate, encode_sequence,
};
use gavel_wire::credentials::Signed;
use gavel_wire::frame::{
    FIRM_ORDERS_VERSION, MEMORY_VERSION, RECEIVE_TIME_VERSION, WRITTEN_VERSION, set_version,
};
use gavel_wire::server::{EstablishmentAck, EstablishmentReject};

/// Most Sequence messages on the way to the engine's number. They fit the send buffer.
const JUMPS_MAX: usize = 2_048;

/// Encodes Establish, preceded by an AckRuleRequest if a rule is required. A client of version 6
/// that requires none accepts the rule `memory`, and has to say so.
pub(super) fn encode_opening(
    (rule, version): (Option<AckRule>, u16),
    message: &Establish,
    out: &mut [u8],
) -> usize {
    let before = match rule {
        Some(rule) => encode_ack_rule_request(rule, out),
        None if version > MEMORY_VERSION => encode_memory_request(out),
        None => 0,
    };
    let bytes = encode_establish(message, &mut out[before..]);
    set_version(&mut out[before..], version);
    before + bytes
}

impl Initiator {
    /// Asks every node to send this session's reports only once they have met `rule`.
    ///
    /// # Panics
    /// If there is a connection: its Establish may already have been sent without the request.
    pub fn require_ack(&mut self, rule: AckRule) {
        assert!(self.state == State::Offline, "a rule is required before the first poll");
        self.ack_rule = Some(rule);
    }

    /// As [`Client::read_notices`](crate::Client::read_notices).
    ///
    /// # Panics
    /// If there is a connection: its Establish may already have named the older version.
    pub fn read_notices(&mut self) {
        assert!(self.state == State::Offline, "notices are asked for before the first poll");
        self.notices.get_or_insert_default();
    }

    /// As [`Client::accept_memory`](crate::Client::accept_memory).
    pub fn accept_memory(&mut self) {
        self.read_notices();
        self.accepts_memory = true;
    }

    /// As [`Client::receive_times`](crate::Client::receive_times).
    ///
    /// # Panics
    /// If the first call comes while there is a connection.
    pub fn receive_times(&mut self) -> crate::ReceiveTimes {
        if self.receive_times.is_none() {
            assert!(self.state == State::Offline, "receive times are asked for before a poll");
            self.read_notices();
        }
        self.receive_times.get_or_insert_default().clone()
    }

    /// The oldest notice that has arrived and was not taken.
    pub fn take_notice(&mut self) -> Option<crate::Notice> {
        self.notices.as_mut()?.pop_front()
    }

    /// The oldest notice that has arrived and was not taken.
    pub(crate) fn next_notice(&self) -> Option<&crate::Notice> {
        self.notices.as_ref()?.front()
    }

    /// Makes room for so many notices, so that their queue need not grow.
    pub(crate) fn reserve_notices(&mut self, count: usize) {
        self.notices.get_or_insert_default().reserve(count);
    }

    /// Says whether the sink also gets the stand-in of each notice that is queued.
    pub(crate) fn mark_notices(&mut self, is_on: bool) {
        self.marks_notices = is_on;
    }

    /// The acknowledgement rule and the schema version that this client's Establish asks for.
    pub(super) fn terms(&self) -> (Option<AckRule>, u16) {
        if self.receive_times.is_some() {
            // A node of release 0.4 takes this version as consent to the rule `memory`.
            let weakest = (!self.accepts_memory).then_some(AckRule::Local);
            return (self.ack_rule.or(weakest), RECEIVE_TIME_VERSION);
        }
        let newest = if self.accepts_memory { MEMORY_VERSION } else { FIRM_ORDERS_VERSION };
        (self.ack_rule, if self.notices.is_some() { newest } else { WRITTEN_VERSION })
    }

    pub(super) fn negotiate(&mut self, now: Now) {
        let message = Negotiate {
            uuid: self.config.session,
            timestamp: now.utc,
            client_flow: FlowType::Idempotent,
            credentials: self.credentials(now, &self.challenge, Signed::Negotiate),
        };
        self.opened_at = now.utc;
        self.state = State::Negotiating { since: now.mono };
        self.say(now, |out| encode_negotiate(&message, out));
    }

    /// The NextSeqNo of an Establish.
    pub(super) fn opening_seq(&self) -> SeqNo {
        match self.standing {
            Standing::Unknown { next, .. } => next,
            Standing::Known => self.pending.first(),
            _ => SeqNo(1),
        }
    }

    pub(super) fn establish(&mut self, now: Now) {
        let asked = self.opening_seq();
        let message = self.establishment(now, asked, &self.challenge);
        self.opened_at = now.utc;
        self.state = State::Establishing { since: now.mono, asked };
        let terms = self.terms();
        self.say(now, |out| encode_opening(terms, &message, out));
    }

    /// Builds an Establish from the session's current state.
    pub(super) fn establishment(&self, now: Now, asked: SeqNo, challenge: &Challenge) -> Establish {
        Establish {
            uuid: self.config.session,
            timestamp: now.utc,
            keepalive_ms: self.config.keepalive_ms,
            next_seq: asked,
            cod_type: self.config.cod_type,
            cod_window_ms: self.config.cod_window_ms,
            last: self.inflow.last(),
            credentials: self.credentials(now, challenge, Signed::Establish),
        }
    }

    /// FIXP: an answer names the session, and the Timestamp of the request that it answers.
    pub(super) fn check_answer(
        &self,
        uuid: SessionUuid,
        timestamp: Nanos,
        asked_at: Nanos,
    ) -> Result<(), Close> {
        if uuid != self.config.session {
            return Err(Close::Protocol("SessionID of an answer is not that of the request"));
        }
        if timestamp != asked_at {
            return Err(Close::Protocol(
                "RequestTimestamp of an answer is not the Timestamp of the request",
            ));
        }
        Ok(())
    }

    fn credentials(&self, now: Now, challenge: &Challenge, message: Signed) -> Credentials {
        let key = self.config.key.as_ref();
        key.map_or(Credentials::NONE, |key| {
            key.credentials(challenge, self.config.session, now.utc, message)
        })
    }

    /// Halts the session, and tells the application exactly which acknowledged messages the log has
    /// lost (SAFETY 18, 19).
    fn roll_back(
        &mut self,
        reject: &EstablishmentReject<'_>,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Close {
        self.standing = Standing::RolledBack;
        let last = self.inflow.last();
        let Rollback { surviving, lost, is_complete } = self.history.rollback(reject);
        // An earlier rollback has named the answers after `last`.
        let lost = &lost[..lost.partition_point(|answer| answer.report.number <= last.number)];
        self.surviving = surviving;
        crate::stale_orders::redirect_after_rollback(&mut self.pending, lost, &self.order_ids);
        self.order_ids.roll_back_to(surviving.number);
        sink(Event::RolledBack { last, surviving, lost, is_complete });
        Close::RolledBack
    }

    pub(super) fn on_establish_refused(
        &mut self,
        now: Now,
        reject: &EstablishmentReject<'_>,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(), Close> {
        use EstablishmentRejectCode as Code;
        let code = reject.code;
        let last = self.inflow.last();
        match (code, self.standing) {
            (Code::AlreadyEstablished, _) => Err(Close::AlreadyEstablished),
            (Code::RolledBack, _) if last.number > ReportNo(0) => Err(self.roll_back(reject, sink)),
            // The log has the last report's record but does not know the session: the session has
            // expired.
            (Code::Unnegotiated, _)
                if last.number > ReportNo(0)
                    && reject.runs.hold(last.term, last.index, reject.log_index) =>
            {
                Err(Close::SessionExpired)
            }
            // A log that never knew of the session lacks every report of it.
            (Code::Unnegotiated, _) if last.number > ReportNo(0) => {
                Err(self.roll_back(reject, sink))
            }
            // The session existed, but without a report there is no telling whether it expired or
            // was rolled back. Sent messages may have been applied, so they must not be resent.
            (Code::Unnegotiated, Standing::Known) if self.pending.sent() > 0 => {
                Err(Close::SessionExpired)
            }
            (Code::Unnegotiated, Standing::Unknown { negotiate: true, .. }) => {
                Err(Close::EstablishmentRejected(code))
            }
            (Code::Unnegotiated, Standing::Unknown { next, .. }) => {
                self.standing = Standing::Unknown { next, negotiate: true };
                self.negotiate(now);
                Ok(())
            }
            (Code::Unnegotiated, Standing::Known | Standing::Confirmed) => {
                self.standing = Standing::Confirmed;
                self.negotiate(now);
                Ok(())
            }
            _ => Err(Close::EstablishmentRejected(code)),
        }
    }

    /// Halts the session again if the confirmed rollback described another history than the
    /// engine's.
    fn check_confirmation(
        &mut self,
        ack: &EstablishmentAck<'_>,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(), Close> {
        let Some(term) = self.hearsay.confirmed_in.take() else { return Ok(()) };
        let last = self.surviving;
        if term.is_of_other_history(self.hearsay.serves) {
            self.standing = Standing::RolledBack;
            let Rollback { surviving, lost, is_complete } = self.history.revise(ack, last);
            sink(Event::RolledBack { last, surviving, lost, is_complete });
            return Err(Close::RolledBack);
        }
        self.history.forget_after(&last);
        Ok(())
    }

    /// Returns the number below which the engine has applied the pending messages. Halts the
    /// session if the engine's log has given their numbers to other messages.
    fn check_numbers(
        &mut self,
        asked: SeqNo,
        ack: &EstablishmentAck<'_>,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<SeqNo, Close> {
        let is_foreign = !self.is_shared && self.hearsay.is_foreign(ack.runs);
        if is_foreign && self.standing == Standing::Known && ack.expected_seq > asked {
            // A restore has brought back messages that an earlier rollback had lost.
            let last = self.inflow.last();
            self.standing = Standing::RolledBack;
            self.surviving = last;
            sink(Event::RolledBack { last, surviving: last, lost: &[], is_complete: true });
            return Err(Close::RolledBack);
        }
        if is_foreign || self.standing != Standing::Known {
            self.hearsay.numbered_in = self.hearsay.serves;
        }
        Ok(if is_foreign { self.pending.first() } else { ack.expected_seq.max(asked) })
    }

    pub(super) fn on_established(
        &mut self,
        now: Now,
        asked: SeqNo,
        ack: &EstablishmentAck<'_>,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(), Close> {
        // The numbers below `asked` that the engine has not seen are skipped.
        let expected = ack.expected_seq.max(asked);
        if self.is_shared {
            self.take_over(expected, ack.next_number);
        }
        if !self.inflow.on_established(ack.next_number) {
            return Err(Close::Protocol("the engine has fewer reports than were delivered"));
        }
        self.check_confirmation(ack, sink)?;
        let applied_until = self.check_numbers(asked, ack, sink)?;
        self.pending.below(applied_until).for_each(|message| self.history.owe(message));
        let is_confirmed = matches!(self.standing, Standing::Confirmed);
        let applied =
            self.pending.below(if is_confirmed { applied_until } else { expected }).count();
        self.withdrawal.apply(&mut self.pending, applied, &self.order_ids, now.utc);
        match self.standing {
            Standing::Unknown { .. } => {
                self.pending.start_at(expected);
                if ack.next_number > ReportNo(1) {
                    self.history.forget_earlier();
                }
            }
            Standing::Confirmed => {
                self.pending.release_until(applied_until);
                let from = self.pending.first();
                let count = self.pending.len() as u64;
                self.pending.renumber(expected);
                if count > 0 && from != expected {
                    sink(Event::Renumbered { from, to: expected, count });
                }
            }
            _ => {
                if expected > self.pending.next_seq() {
                    return Err(Close::Protocol(
                        "the engine expects a number that was never given",
                    ));
                }
                self.pending.release_until(expected);
            }
        }
        let resent = self.pending.sent() as u64;
        self.pending.rewind();
        self.past_fills.on_established(self.hearsay.serves);
        self.standing = Standing::Known;
        self.state = State::Established { keepalive_ns: ns(ack.keepalive_ms) };
        self.counters.established += 1;
        // The engine takes a jump of at most GAP_MAX at once.
        for step in (asked.0..expected.0).step_by(GAP_MAX as usize).skip(1).take(JUMPS_MAX) {
            self.say(now, |out| encode_sequence(SeqNo(step), out));
        }
        // From version 6 on, Establish skips no number by itself.
        let must_skip = self.receive_times.is_some() && ack.expected_seq < asked;
        if expected != asked || must_skip {
            self.say(now, |out| encode_sequence(expected, out));
        }
        sink(Event::Established(Established {
            next_seq: self.pending.next_seq(),
            resent,
            missing: self.inflow.missing(),
            keepalive_ms: ack.keepalive_ms,
        }));
        Ok(())
    }
}
