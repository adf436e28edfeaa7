//! Negotiate and Establish: immediate refusals, signature verification, and the command to log.
//!
//! Not here: the machine's answers, the flow of an established session (acceptor.rs).

use super::{
    Acceptor, COD_TYPE_MAX, Claim, INVALID_STATE, NO_ROOM, REFUSALS_MAX, SEQ_MAX, State, Verdict,
};
use crate::client::{Credentials, Establish, Negotiate};
use crate::credentials::Signed;
use gavel_types::{
    Command, EstablishSession, EstablishmentRejectCode, FlowType, Identity, KeyRole,
    NegotiateSession, NegotiationRejectCode, SeqNo, SessionSlot, SessionUuid,
};

/// The identity of every client when no keys are configured.
const ANONYMOUS: Identity = Identity { key_id: 0, role: KeyRole::Trade };

/// The command to log once the client is authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ask {
    Negotiate(NegotiateSession),
    Establish(EstablishSession),
}

impl Acceptor {
    /// Takes the authenticator's result: an identity, or None if refused. Ignored if the connection
    /// is closing.
    ///
    /// # Panics
    /// If no verification is pending.
    pub fn on_verified(&mut self, identity: Option<Identity>) -> Verdict {
        let (negotiated, ask) = match (self.state, self.unverified.take()) {
            (State::Closing, _) => return Verdict::Nothing,
            (State::Verifying { negotiated }, Some(ask)) => (negotiated, ask),
            _ => panic!("a claim is verified once"),
        };
        if let Some(identity) = identity {
            assert!(identity.key_id != 0, "a key has a name");
            return self.ask(negotiated, ask, identity);
        }
        self.refusals += 1;
        self.state = if negotiated { State::Negotiated } else { State::Connected };
        match ask {
            Ask::Negotiate(NegotiateSession { uuid, timestamp, .. }) => {
                let code = NegotiationRejectCode::Credentials;
                Verdict::RefuseNegotiate { uuid, timestamp, code }
            }
            Ask::Establish(EstablishSession { uuid, timestamp, .. }) => {
                let code = EstablishmentRejectCode::Credentials;
                Verdict::RefuseEstablish { uuid, timestamp, code }
            }
        }
    }

    pub(super) fn negotiate(&mut self, message: &Negotiate) -> Verdict {
        if self.refusals >= REFUSALS_MAX {
            return INVALID_STATE;
        }
        let Negotiate { uuid, timestamp, client_flow, credentials } = *message;
        let refused = if uuid == SessionUuid::default() {
            Some(NegotiationRejectCode::Unspecified)
        } else if client_flow != FlowType::Idempotent {
            Some(NegotiationRejectCode::FlowTypeNotSupported)
        } else if self.limits.needs_credentials == (credentials == Credentials::NONE) {
            // Credentials are required if keys are configured, and refused if they cannot be
            // checked.
            Some(NegotiationRejectCode::Credentials)
        } else {
            None
        };
        if let Some(code) = refused {
            self.refusals += 1;
            return Verdict::RefuseNegotiate { uuid, timestamp, code };
        }
        self.uuid = uuid;
        let conn = self.conn;
        let reserved = [0; 7];
        let key_id = ANONYMOUS.key_id;
        let role = ANONYMOUS.role;
        let body = NegotiateSession { uuid, conn, timestamp, key_id, role, reserved };
        let claim = Claim { uuid, timestamp, message: Signed::Negotiate, credentials };
        self.claim(Ask::Negotiate(body), claim)
    }

    /// Refuses a second Negotiate: each connection negotiates only one session.
    pub(super) fn negotiate_again(&self, message: &Negotiate) -> Verdict {
        let Negotiate { uuid, timestamp, .. } = *message;
        let code = if uuid == self.uuid {
            NegotiationRejectCode::DuplicateId
        } else {
            NegotiationRejectCode::Unspecified
        };
        Verdict::RefuseNegotiate { uuid, timestamp, code }
    }

    /// Logs the request, or first has its signature verified if keys are configured.
    fn claim(&mut self, ask: Ask, claim: Claim) -> Verdict {
        let negotiated = self.state == State::Negotiated;
        if !self.limits.needs_credentials {
            return self.ask(negotiated, ask, ANONYMOUS);
        }
        self.state = State::Verifying { negotiated };
        self.unverified = Some(ask);
        Verdict::Verify(claim)
    }

    fn ask(&mut self, negotiated: bool, ask: Ask, who: Identity) -> Verdict {
        if self.is_spare && !who.is_operator(&self.uuid) {
            self.state = State::Closing;
            return Verdict::Close(NO_ROOM);
        }
        let Identity { key_id, role } = who;
        let command = match ask {
            Ask::Negotiate(body) => {
                self.state = State::Negotiating;
                let body = NegotiateSession { key_id, role, ..body };
                Command::negotiate(SessionSlot::NONE, SeqNo(0), &body)
            }
            Ask::Establish(body) => {
                self.bound = Some(SessionSlot::NONE);
                self.state = State::Establishing { negotiated };
                let body = EstablishSession { key_id, role, ..body };
                Command::establish(SessionSlot::NONE, SeqNo(0), &body)
            }
        };
        Verdict::Log(command)
    }

    pub(super) fn establish(&mut self, message: &Establish) -> Verdict {
        if self.refusals >= REFUSALS_MAX {
            return INVALID_STATE;
        }
        let Establish { uuid, timestamp, .. } = *message;
        let keepalive = self.limits.keepalive_min_ms..=self.limits.keepalive_max_ms;
        let refused = if uuid == SessionUuid::default() {
            Some(EstablishmentRejectCode::Unnegotiated)
        } else if !keepalive.contains(&message.keepalive_ms) {
            Some(EstablishmentRejectCode::KeepaliveInterval)
        } else if self.limits.needs_credentials == (message.credentials == Credentials::NONE) {
            Some(EstablishmentRejectCode::Credentials)
        } else if !(SeqNo(1)..=SEQ_MAX).contains(&message.next_seq)
            || message.cod_type > COD_TYPE_MAX
        {
            Some(EstablishmentRejectCode::Unspecified)
        } else if message.cod_window_ms > u64::from(self.limits.cod_window_max_ms) {
            Some(EstablishmentRejectCode::CodTimeoutWindow)
        } else {
            None
        };
        if let Some(code) = refused {
            self.refusals += 1;
            return Verdict::RefuseEstablish { uuid, timestamp, code };
        }
        self.uuid = uuid;
        let body = EstablishSession {
            uuid,
            conn: self.conn,
            timestamp,
            next_seq: message.next_seq,
            last_term: message.last.term,
            last_index: message.last.index,
            last_number: message.last.number,
            keepalive_ms: message.keepalive_ms,
            cod_type: message.cod_type,
            role: ANONYMOUS.role,
            reads_notices: self.reads_notices.into(),
            reserved: self.reads_receive_times.into(),
            cod_window_ms: message.cod_window_ms,
            key_id: ANONYMOUS.key_id,
        };
        let credentials = message.credentials;
        let claim = Claim { uuid, timestamp, message: Signed::Establish, credentials };
        self.claim(Ask::Establish(body), claim)
    }
}
