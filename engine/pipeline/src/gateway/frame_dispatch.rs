//! Takes a connection's frames through its acceptor, and passes on what they ask for.
//!
//! Inputs -> outputs: whole frames -> commands for the sequencer, requests to egress and the
//! authenticator.
//! Not here: whose turn it is (arrival_order.rs); what a client may send (decode.rs).

use super::challenge::Challenge;
use super::input_quota::{SESSION_WEIGHT, extra_weight};
use super::leadership::NOT_LEADING;
use super::{Conn, Handler, Life, authentication};
use crate::connection_events::{ToAuthenticator, ToEgress};
use gavel_contract::Ingress;
use gavel_types::{BusinessRejectReason, Command, DisconnectCause, Nanos, TerminationCode};
use gavel_wire::acceptor::{Close, Verdict};
use gavel_wire::client::{self, ClientMessage};
use gavel_wire::frame::{self, Frame};

const UNRECOGNIZED: Close =
    Close::of(TerminationCode::Unrecognized, DisconnectCause::ProtocolError);

/// The times of a frame.
#[derive(Clone, Copy, Debug)]
pub(super) struct Times {
    /// When it is handled (monotone).
    pub(super) now: Nanos,
    /// When it arrived (UTC).
    pub(super) received: Nanos,
}

impl<P: Ingress> Handler<P> {
    /// Handles the whole frames of the connection's input while its turn lasts.
    #[inline]
    pub(super) fn frames(&mut self, conn: &mut Conn, times: Times) {
        let bytes = core::mem::take(&mut conn.input.bytes);
        let mut rest = &bytes[conn.input.from as usize..conn.input.to as usize];
        while !rest.is_empty() && !self.budget.is_turn_over() && conn.is_ready() {
            match frame::split(rest) {
                Ok(None) => break,
                Ok(Some(frame)) if self.lacks_room_for(&frame) => {
                    self.budget.end_turn();
                    break;
                }
                Ok(Some(frame)) => {
                    rest = &rest[frame.whole_bytes..];
                    self.on_frame(conn, frame, times);
                }
                Err(_) => conn.end(UNRECOGNIZED),
            }
            self.handled += 1;
        }
        conn.input.from = conn.input.to - rest.len() as u32;
        conn.input.bytes = bytes;
    }

    /// A valid order, cancel or replace goes straight to its command.
    #[inline(always)]
    fn on_frame(&mut self, conn: &mut Conn, frame: Frame<'_>, times: Times) {
        self.budget.spend(1);
        let is_order = self.leader_state.is_leading()
            && conn.acceptor.on_order(
                times.now,
                &frame,
                #[inline(always)]
                |command| self.admit(command, times),
            );
        if !is_order {
            self.on_other_frame(conn, frame, times);
        }
    }

    #[inline(never)]
    fn on_other_frame(&mut self, conn: &mut Conn, frame: Frame<'_>, times: Times) {
        let Some(message) = self.decode(conn, &frame) else {
            if !self.take_ack_rule_request(conn, &frame) {
                conn.end(UNRECOGNIZED);
            }
            return;
        };
        match (conn.acceptor.on_message(times.now, &message), &message) {
            (Verdict::Log(command), ClientMessage::MassQuote(_)) if self.serves(conn) => {
                self.admit_mass_quote(conn, command, &frame, times);
            }
            (verdict, _) => {
                if authentication::is_for_credentials(&verdict) {
                    self.note_wrong_logon(conn);
                }
                self.carry_out(conn, verdict, times);
            }
        }
    }

    /// Notes a logon that lacks a key, or has one where the venue takes none.
    #[cold]
    fn note_wrong_logon(&mut self, conn: &Conn) {
        let address = self.port.origin(conn.id()).address;
        self.tell_operator(match conn.challenge {
            Challenge::NotNeeded => ToAuthenticator::UnwantedKey(address),
            _ => ToAuthenticator::NoKey(address),
        });
    }

    pub(super) fn carry_out(&mut self, conn: &mut Conn, verdict: Verdict, times: Times) {
        let id = conn.id();
        if !self.serves(conn) && !matches!(verdict, Verdict::Nothing | Verdict::Close(_)) {
            return conn.dismiss();
        }
        self.budget.spend(match &verdict {
            Verdict::Log(command) => extra_weight(command),
            Verdict::Nothing | Verdict::Close(_) => 0,
            _ => SESSION_WEIGHT,
        });
        match verdict {
            Verdict::Log(command) => {
                self.hold(conn, &command);
                self.admit(command, times);
            }
            Verdict::Verify(claim) => {
                let origin = self.port.origin(id);
                conn.question = Some(ToAuthenticator::Verify { conn: id, claim, origin });
                self.ask_authenticator(conn);
            }
            Verdict::Fills(query) => self.links.requests.push(ToEgress::Fills { conn: id, query }),
            Verdict::Retransmit(request) => {
                self.links.requests.push(ToEgress::Retransmit { conn: id, request });
            }
            _ if authentication::is_for_credentials(&verdict)
                && self.leader_state.may_lack_keys() =>
            {
                conn.end(NOT_LEADING);
            }
            Verdict::RefuseNegotiate { uuid, timestamp, code } => {
                let answer = ToEgress::RefuseNegotiate { conn: id, uuid, timestamp, code };
                self.links.requests.push(answer);
            }
            Verdict::RefuseEstablish { uuid, timestamp, code } => {
                let answer = ToEgress::RefuseEstablish { conn: id, uuid, timestamp, code };
                self.links.requests.push(answer);
            }
            Verdict::Nothing => {}
            Verdict::Close(close) => conn.end(close),
        }
    }

    fn serves(&self, conn: &Conn) -> bool {
        self.leader_state.is_leading() && !matches!(conn.life, Life::Dismissed { .. })
    }

    /// Submits a client's command to the log, or a rejection if the throttle refuses it.
    #[inline(always)]
    fn admit(&mut self, mut command: Command, times: Times) {
        #[cfg(feature = "mutate")]
        if gavel_types::planted!(self, DropsWhenTight)
            && command.client_seq.0 > 0
            && self.links.commands.depth() - self.links.commands.free()
                >= crate::planted_bugs::TIGHT
        {
            return;
        }
        command.received = times.received;
        if self.throttle.refuses(times.now, &command) {
            return self.submit_throttled(&{ command });
        }
        self.submit(command);
    }

    #[cold]
    pub(super) fn submit_throttled(&mut self, command: &Command) {
        let body = client::refusal(command, BusinessRejectReason::ThrottleLimitExceeded);
        let refusal = Command::rejected(command.session, command.client_seq, &body);
        self.submit(Command { received: command.received, ..refusal });
    }

    /// Counts a command and passes it to the sequencer.
    #[inline(always)]
    pub(super) fn submit(&mut self, command: Command) {
        self.counts.commands += 1;
        self.links.commands.push(command);
    }
}
