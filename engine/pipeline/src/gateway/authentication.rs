//! The gateway's side of authentication: challenges and signed claims.
//!
//! Terms: a *claim* is a client's identity with its signature.
//! Not here: verifying signatures (authenticator.rs).

use super::frame_dispatch::Times;
use super::{Conn, Gateway, Handler};
use crate::connection_events::{FromAuthenticator, ToAuthenticator, ToEgress};
use gavel_contract::Ingress;
use gavel_link::{Reader, Writer};
use gavel_types::{
    DisconnectCause, EstablishmentRejectCode, Nanos, NegotiationRejectCode, TerminationCode,
};
use gavel_wire::acceptor::{Close, Verdict};

/// The gateway's side of the authenticator's rings.
#[derive(Debug)]
pub struct AuthenticatorRings {
    /// To the authenticator.
    pub questions: Writer<ToAuthenticator>,
    /// From the authenticator.
    pub answers: Reader<FromAuthenticator>,
}

const WITHDRAWN: Close = Close::of(TerminationCode::KeyWithdrawn, DisconnectCause::ShuttingDown);

/// True if the verdict refuses a logon for its credentials.
pub(super) fn is_for_credentials(verdict: &Verdict) -> bool {
    matches!(
        verdict,
        Verdict::RefuseNegotiate { code: NegotiationRejectCode::Credentials, .. }
            | Verdict::RefuseEstablish { code: EstablishmentRejectCode::Credentials, .. }
    )
}

impl<P: Ingress> Gateway<P> {
    /// Sets how a request wakes the authenticator's thread.
    pub fn wake_authenticator_by(&mut self, waker: core::task::Waker) {
        if let Some(rings) = &mut self.handler.links.authenticator {
            rings.questions.set_waker(waker);
        }
    }

    /// Turns authentication on or off. Connections that were opened the other way are ended.
    #[cold]
    pub fn require_keys(&mut self, is_on: bool) {
        if core::mem::replace(&mut self.limits.needs_credentials, is_on) == is_on {
            return;
        }
        for conn in self.conns.iter_mut() {
            self.handler.end(conn, WITHDRAWN);
        }
    }

    /// Handles the authenticator's answers while the outgoing rings have space.
    pub(super) fn take_answers(&mut self, now: Nanos) -> usize {
        let mut taken = 0;
        while self.handler.room(1) > 0 {
            let Some(rings) = &mut self.handler.links.authenticator else { break };
            let Some(answer) = rings.answers.pop() else { break };
            taken += 1;
            match answer {
                FromAuthenticator::Challenge { conn: id, nonce } => {
                    if self.conns.find(id).is_some_and(|conn| !conn.was_closed()) {
                        self.handler.links.requests.push(ToEgress::Challenge { conn: id, nonce });
                    }
                }
                FromAuthenticator::Verified { conn: id, identity } => {
                    let Some(conn) = self.conns.find(id) else { continue };
                    let verdict = conn.acceptor.on_verified(identity);
                    let received = self.handler.port.utc_of(conn.arrival.time);
                    self.handler.carry_out(conn, verdict, Times { now, received });
                    self.resume(id);
                }
                FromAuthenticator::Withdrawn { conn } => self.end(conn, WITHDRAWN),
                FromAuthenticator::Required(is_on) => self.require_keys(is_on),
                FromAuthenticator::Current(term) => self.trust_keys_through(term),
            }
        }
        taken
    }
}

impl<P: Ingress> Handler<P> {
    /// Sends the connection's pending request to the authenticator. False if its ring is full.
    pub(super) fn ask_authenticator(&mut self, conn: &mut Conn) -> bool {
        let Some(rings) = &mut self.links.authenticator else { return true };
        if let Some(question) = conn.question.take_if(|_| rings.questions.has_room(1)) {
            rings.questions.push_and_wake(question);
        }
        conn.question.is_none()
    }
}
