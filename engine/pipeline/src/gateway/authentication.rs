//! The gateway's side of authentication: challenges and signed claims.
//!
//! Terms: a *claim* is a client's identity with its signature.
//! Not here: verifying signatures (authenticator.rs).

use super::{Conn, Gateway};
use crate::connection_events::{FromAuthenticator, ToAuthenticator, ToEgress};
use gavel_contract::Ingress;
use gavel_link::{Reader, Writer};
use gavel_types::{
    ConnId, DisconnectCause, EstablishmentRejectCode, Nanos, NegotiationRejectCode, TerminationCode,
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
    /// Turns authentication on or off. Connections that were opened the other way are ended.
    #[cold]
    pub fn require_keys(&mut self, is_on: bool) {
        if core::mem::replace(&mut self.limits.needs_credentials, is_on) == is_on {
            return;
        }
        for slot in 0..self.slots_used {
            if let Some(id) = self.conns[slot].as_ref().map(|conn| conn.acceptor.conn()) {
                self.lose(id, WITHDRAWN);
            }
        }
    }

    /// Handles the authenticator's answers while the outgoing rings have space.
    pub(super) fn take_answers(&mut self) -> usize {
        let mut taken = 0;
        while self.room() > 0 {
            let Some(rings) = &mut self.links.authenticator else { break };
            let Some(answer) = rings.answers.pop() else { break };
            taken += 1;
            match answer {
                FromAuthenticator::Challenge { conn: id, nonce } => {
                    if self.conn(id).is_some_and(|conn| !conn.is_told) {
                        self.links.requests.push(ToEgress::Challenge { conn: id, nonce });
                    }
                }
                FromAuthenticator::Verified { conn: id, identity } => {
                    if let Some(conn) = self.conn(id) {
                        let verdict = conn.acceptor.on_verified(identity);
                        self.carry_out_verified(id, verdict);
                    }
                    self.wake(id);
                }
                FromAuthenticator::Withdrawn { conn } => self.lose(conn, WITHDRAWN),
                FromAuthenticator::Required(is_on) => self.require_keys(is_on),
                FromAuthenticator::Current(term) => self.trust_keys_through(term),
            }
        }
        taken
    }

    fn carry_out_verified(&mut self, id: ConnId, verdict: Verdict) {
        let at = id.0 as u32 as usize;
        let mut conn = self.conns[at].take().expect("an answered connection exists");
        // Time 0 will do: only the rate limiter uses the time, and it ignores session messages.
        self.carry_out(&mut conn, Nanos(0), verdict);
        self.conns[at] = Some(conn);
    }

    /// Sends the connection's pending requests to the authenticator. False if its ring is full.
    pub(super) fn ask_authenticator(&mut self, conn: &mut Conn) -> bool {
        let Some(rings) = &mut self.links.authenticator else { return true };
        let id = conn.acceptor.conn();
        if conn.is_unchallenged && rings.questions.has_room(1) {
            rings.questions.push(ToAuthenticator::Challenge { conn: id });
            conn.is_unchallenged = false;
        }
        if rings.questions.has_room(1)
            && let Some(claim) = conn.claim.take()
        {
            rings.questions.push(ToAuthenticator::Verify { conn: id, claim });
        }
        !conn.is_unchallenged && conn.claim.is_none()
    }
}
