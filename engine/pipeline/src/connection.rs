//! Messages about connections between gateway, egress and authenticator. All other shared state
//! goes through the log.

use gavel_types::{
    AckRule, Command, CommandKind, ConnId, EstablishmentRejectCode, Identity, Nanos,
    NegotiationRejectCode, NodeId, SeqNo, SessionSlot, SessionUuid, Term, TerminationCode,
};
use gavel_wire::acceptor::Claim;
use gavel_wire::client::RetransmitRequest;
use gavel_wire::numbers::Numbers;

/// From the gateway to a member's sequencer, between commands: those behind it are of the reign of
/// this term. It is no command, and never in the log.
pub(crate) fn speak_for(term: Term) -> Command {
    Command { client_seq: SeqNo(term.0), ..Command::tick() }
}

/// The term, if this is a [`speak_for`]. The gateway asks for no Ticks.
#[inline]
pub(crate) fn spoken_for(command: &Command) -> Option<Term> {
    (command.kind == CommandKind::Tick.code()).then_some(Term(command.client_seq.0))
}

/// Gateway to egress: unsequenced answers and requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ToEgress {
    /// What is said from here on is read in these numbers. Comes before whatever the log is asked
    /// for this connection.
    Reads {
        conn: ConnId,
        /// Those of the version that its Negotiate or Establish named.
        numbers: Numbers,
    },
    /// The client asked for an acknowledgement rule. Comes before its Establish is logged.
    Requires {
        /// The client's connection.
        conn: ConnId,
        /// The weakest rule under which it is sent reports.
        rule: AckRule,
    },
    /// Answer NegotiationReject.
    RefuseNegotiate {
        conn: ConnId,
        /// The session.
        uuid: SessionUuid,
        /// The request's timestamp.
        timestamp: Nanos,
        code: NegotiationRejectCode,
    },
    /// Answer EstablishmentReject.
    RefuseEstablish {
        conn: ConnId,
        /// The session.
        uuid: SessionUuid,
        /// The request's timestamp.
        timestamp: Nanos,
        code: EstablishmentRejectCode,
    },
    /// Say Challenge.
    Challenge {
        conn: ConnId,
        /// What is to be signed.
        nonce: [u8; 32],
    },
    /// Send reports again, or say why not.
    Retransmit { conn: ConnId, request: RetransmitRequest },
    /// Say Terminate and let go: a connection of which the log holds nothing that is still open.
    Close {
        conn: ConnId,
        /// The session that it named, all zero if none.
        uuid: SessionUuid,
        /// What to say.
        code: TerminationCode,
    },
    /// Say this in the Terminate that follows, whatever code the log has.
    Ending { conn: ConnId, code: TerminationCode },
    /// This node does not lead: send a redirect or Terminate, and release the connection. Nothing
    /// is logged, and pending reports are left for the leader to send.
    Dismiss {
        conn: ConnId,
        /// The session that it named, all zero if none.
        uuid: SessionUuid,
        /// What to say where no leader can be named.
        code: TerminationCode,
        /// The leader and its term, if the client is to be redirected.
        leader: Option<(NodeId, Term)>,
        /// The newest reign of this node that is over; 0 if there was none.
        past: Term,
    },
    /// Tell every established session whether intake is stopped.
    Intake { stopped: bool },
}

/// Gateway to authenticator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ToAuthenticator {
    /// What is the client on this connection to sign?
    Challenge { conn: ConnId },
    /// Verify a client's signed claim.
    Verify {
        conn: ConnId,
        /// What the client says.
        claim: Claim,
    },
}

/// Authenticator to gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FromAuthenticator {
    Challenge {
        conn: ConnId,
        /// What is to be signed.
        nonce: [u8; 32],
    },
    /// The client's identity, if its signature is valid.
    Verified {
        conn: ConnId,
        /// The key's name and what it may do.
        identity: Option<Identity>,
    },
    /// The key that this connection proved may no longer do what it was allowed then.
    Withdrawn { conn: ConnId },
}

/// Egress to gateway: what became of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FromEgress {
    /// The machine answered Negotiate.
    Negotiated { conn: ConnId, accepted: bool },
    /// The machine bound the session to the connection.
    Established {
        conn: ConnId,
        /// The session.
        slot: SessionSlot,
        /// Keep-alive interval in force (ms).
        keepalive_ms: u32,
        /// Number with which the client begins.
        client_next_seq: SeqNo,
        /// Number behind the last of the client's flow, if that is finished.
        ended_at: Option<SeqNo>,
    },
    /// The machine did not bind the session.
    EstablishRefused { conn: ConnId },
    /// The connection does not drain, or is broken: it gets no more reports.
    Stuck {
        conn: ConnId,
        /// It is broken, not slow.
        broken: bool,
    },
    /// Egress will never send to the connection again: its slot may be used anew.
    Released { conn: ConnId },
}
