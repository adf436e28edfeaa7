//! Messages about connections between gateway, egress and authenticator. All other shared state
//! goes through the log.
//!
//! Terms: a *schema numbering* is the set of message codes of a client's protocol version; *intake*
//! is the acceptance of new commands; a *claim* is a client's identity with its signature.

use core::net::IpAddr;
use gavel_contract::Origin;
use gavel_types::{
    AckRule, Command, CommandKind, ConnId, EstablishmentRejectCode, Identity, Nanos,
    NegotiationRejectCode, NodeId, SeqNo, SessionSlot, SessionUuid, Term, TerminationCode,
};
use gavel_wire::acceptor::Claim;
use gavel_wire::client::RetransmitRequest;
use gavel_wire::server::Reads;

/// A marker that the gateway sends to a member's sequencer: the commands after it were accepted
/// while this node led in `term`. The marker itself is never logged.
pub(crate) fn speak_for(term: Term) -> Command {
    Command { client_seq: SeqNo(term.0), ..Command::tick() }
}

/// The term, if `command` is a [`speak_for`] marker. The gateway never sends real timer records.
#[inline]
pub(crate) fn spoken_for(command: &Command) -> Option<Term> {
    (command.kind == CommandKind::Tick.code()).then_some(Term(command.client_seq.0))
}

/// Gateway to egress: unsequenced answers and requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ToEgress {
    /// Says which messages this client reads. Sent before the
    /// connection's first command is logged.
    Reads {
        conn: ConnId,
        /// By the schema version of the client's Negotiate or Establish.
        reads: Reads,
        /// The client knows the rule `memory`, and has asked for no other.
        takes_memory: bool,
    },
    /// The client asked for an acknowledgement rule. Comes before its Establish is logged.
    Requires {
        /// The client's connection.
        conn: ConnId,
        /// The weakest rule that a report must meet before it is sent to this client.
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
    /// Send a Challenge.
    Challenge {
        conn: ConnId,
        /// The bytes that the client must sign.
        nonce: [u8; 32],
    },
    /// Retransmit reports, or reject the request.
    Retransmit { conn: ConnId, request: RetransmitRequest },
    /// Send a page of the firm's fills.
    Fills { conn: ConnId, query: gavel_types::FillsQuery },
    /// Send Terminate and release the connection. For connections that have no open session in the
    /// log.
    Close {
        conn: ConnId,
        /// The session that the client named; all zero if none.
        uuid: SessionUuid,
        /// The code for Terminate.
        code: TerminationCode,
    },
    /// Use this code in the coming Terminate instead of the logged one.
    Ending { conn: ConnId, code: TerminationCode },
    /// This node does not lead: send a redirect or Terminate, and release the connection. Nothing
    /// is logged, and pending reports are left for the leader to send.
    Dismiss {
        conn: ConnId,
        /// The session that the client named; all zero if none.
        uuid: SessionUuid,
        /// The code for Terminate, if there is no leader to redirect to.
        code: TerminationCode,
        /// The leader and its term, if the client is to be redirected.
        leader: Option<(NodeId, Term)>,
        /// The last term in which this node led and has since stepped down; 0 if none.
        past: Term,
    },
    /// Tell every established session whether intake is stopped.
    Intake { stopped: bool },
}

/// Gateway to authenticator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ToAuthenticator {
    /// Request the challenge for this connection.
    Challenge { conn: ConnId },
    /// Verify a client's signed claim.
    Verify { conn: ConnId, claim: Claim, origin: Origin },
    /// For the operator: a logon from this address had no key, and needed one.
    NoKey(IpAddr),
    /// For the operator: a logon from this address had a key, and the venue takes none.
    UnwantedKey(IpAddr),
    /// For the operator: a logon from this address had this schema version, which is too old.
    OldSchema(IpAddr, u16),
    /// For the operator: a connection from this address had not logged on, and gave way to another.
    GaveWay(IpAddr),
}

/// Which clients on other hosts may log on without TLS.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Plaintext {
    /// All: the venue's matching rules are older than TLS.
    #[default]
    All,
    SomeKeys,
    NoKey,
}

/// Authenticator to gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FromAuthenticator {
    Challenge {
        conn: ConnId,
        /// The bytes that the client must sign.
        nonce: [u8; 32],
    },
    /// The client's identity, if its signature is valid.
    Verified {
        conn: ConnId,
        /// The key's id and role; None if the claim was refused.
        identity: Option<Identity>,
    },
    /// The key that authenticated this connection has lost rights that it had then.
    Withdrawn {
        conn: ConnId,
    },
    /// Authentication is turned on or off.
    Required(bool),
    Plaintext(Plaintext),
    /// Later answers rest on keys that have every change from before this term.
    Current(Term),
}

/// Egress to gateway: changes in a connection's state.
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
        /// The sequence number of the client's next message.
        client_next_seq: SeqNo,
        /// If the client has finished sending, the sequence number after its last message.
        ended_at: Option<SeqNo>,
        /// Both the rules in force and the client's schema version have memos.
        takes_memos: bool,
        /// The rules in force have the requests for a firm's orders.
        has_firm_orders: bool,
        /// They also have LimitsRequest.
        has_firm_queries: bool,
        /// The sequence number that the machine expects next.
        expected_seq: SeqNo,
    },
    /// The machine did not bind the session.
    EstablishRefused { conn: ConnId },
    /// The connection is too slow or broken, and gets no more reports.
    Stuck {
        conn: ConnId,
        /// True if the connection is broken, false if it is slow.
        broken: bool,
    },
    /// Egress will never send to the connection again: its slot may be reused.
    Released { conn: ConnId },
}
