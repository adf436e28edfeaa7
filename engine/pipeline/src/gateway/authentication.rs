//! The gateway's side of authentication: challenges and signed claims.
//!
//! Terms: a *claim* is a client's identity with its signature.
//! Not here: verifying signatures (authenticator.rs).

use super::frame_dispatch::Times;
use super::{Conn, Gateway, Handler};
use crate::connection_events::{FromAuthenticator, Plaintext, ToAuthenticator};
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

    /// Lets every host and every user in without a key, while the venue requires none.
    pub fn open_to_all(&mut self) {
        self.is_open_to_all = true;
    }

    /// Says which clients may use plain text. It only decides how long a Challenge waits.
    pub fn expect_plaintext(&mut self, plaintext: Plaintext) {
        self.plaintext = plaintext;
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
                    if let Some(conn) = self.conns.find(id).filter(|conn| !conn.was_closed()) {
                        self.handler.send_challenge(conn, nonce);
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
                FromAuthenticator::Plaintext(plaintext) => self.expect_plaintext(plaintext),
                FromAuthenticator::Current(term) => self.trust_keys_through(term),
            }
        }
        taken
    }
}

impl<P: Ingress> Handler<P> {
    /// Passes a note on to the authenticator's thread, which logs it. It is dropped unless that
    /// leaves room for requests.
    pub(super) fn tell_operator(&mut self, note: ToAuthenticator) {
        if let Some(AuthenticatorRings { questions, .. }) = &mut self.links.authenticator
            && questions.has_room(questions.depth() / 2 + 1)
        {
            questions.push_and_wake(note);
        }
    }

    /// Sends the connection's pending request to the authenticator. False if its ring is full.
    pub(super) fn ask_authenticator(&mut self, conn: &mut Conn) -> bool {
        let Some(rings) = &mut self.links.authenticator else { return true };
        if let Some(question) = conn.question.take_if(|_| rings.questions.has_room(1)) {
            rings.questions.push_and_wake(question);
        }
        conn.question.is_none()
    }
}
