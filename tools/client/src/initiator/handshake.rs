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
    MEMORY_VERSION, RECEIVE_TIME_VERSION, SCHEMA_VERSION, WRITTEN_VERSION, set_version,
};
use gavel_wire::server::{EstablishmentAck, EstablishmentReject};

/// Most Sequence messages on the way to the engine's number. They fit the send buffer.
const JUMPS_MAX: usize = 2_048;

/// What a client asks of the node on every connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    schema_version: u16,
    ack_rule: Option<AckRule>,
    accepts_memory: bool,
}

impl Terms {
    /// Today's schema, under which a client that asks for no rule does not accept `memory`.
    pub(super) const DEFAULT: Self =
        Self { schema_version: SCHEMA_VERSION, ack_rule: None, accepts_memory: false };

    /// Encodes Establish, preceded by an AckRuleRequest if the application has chosen a rule.
    pub(super) fn encode_opening(self, message: &Establish, out: &mut [u8]) -> usize {
        let asks_for_memory = self.accepts_memory && self.schema_version > MEMORY_VERSION;
        let before = match self.ack_rule {
            Some(rule) => encode_ack_rule_request(rule, out),
            None if asks_for_memory => encode_memory_request(out),
            None => 0,
        };
        let bytes = encode_establish(message, &mut out[before..]);
        set_version(&mut out[before..], self.schema_version);
        before + bytes
    }
}

impl Initiator {
    /// Asks every node to send this session's reports only once they have met `rule`.
    ///
    /// # Panics
    /// If there is a connection: its Establish may already have been sent without the request.
    pub fn require_ack(&mut self, rule: AckRule) {
        assert!(self.state == State::Offline, "a rule is required before the first poll");
        self.terms.ack_rule = Some(rule);
    }

    /// As [`Client::accept_memory`](crate::Client::accept_memory).
    ///
    /// # Panics
    /// If there is a connection: its Establish may already have been sent without the request.
    pub fn accept_memory(&mut self) {
        assert!(self.state == State::Offline, "`memory` is accepted before the first poll");
        self.terms.accepts_memory = true;
    }

    /// Speaks an older version of the schema, to test that nodes still serve it. Version 5 accepts
    /// the rule `memory` unless another is required.
    ///
    /// # Panics
    /// If there is a connection, or the SDK cannot speak this version.
    #[doc(hidden)]
    pub fn speak_schema(&mut self, version: u16) {
        assert!(self.state == State::Offline, "a schema is named before the first poll");
        assert!((WRITTEN_VERSION..=SCHEMA_VERSION).contains(&version), "nodes serve the schema");
        self.terms.schema_version = version;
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
        let terms = self.terms;
        self.say(now, |out| terms.encode_opening(&message, out));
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
        let must_skip =
            self.terms.schema_version >= RECEIVE_TIME_VERSION && ack.expected_seq < asked;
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
