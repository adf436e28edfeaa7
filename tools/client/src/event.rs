//! The events and errors that a client delivers to its application.

use crate::acknowledged::Acknowledged;
use gavel_types::{
    EstablishmentRejectCode, IntakeReason, NegotiationRejectCode, ReportNo, SeqNo, TerminationCode,
    VenueFingerprint,
};
use gavel_wire::client::{DecodeFault, LastReport};
use gavel_wire::frame::FrameFault;
use gavel_wire::server::Sequenced;
use std::io;
use std::net::SocketAddr;

/// An event delivered to the application. Borrowed data is valid only during the callback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event<'a> {
    /// The session is established. `submit` works from the first time on, whether connected or not.
    Established(Established),
    /// The session's next report, unless that is a [`Notice`](crate::Notice). Together they have
    /// every number once, in ascending order, without a gap (but for [`Event::HistoryLost`]). A
    /// NotApplied names client numbers that never reached the engine and never will be accepted,
    /// such as those of [withdrawn orders](crate::Client::send_cancelled_orders).
    Report(Sequenced<'a>),
    /// The engine no longer has these reports: the application should query the state of its
    /// orders.
    HistoryLost {
        /// The number of the first lost report.
        from: ReportNo,
        /// One more than the number of the last lost report.
        until: ReportNo,
    },
    /// The engine's log does not contain the last report that this client has: delivered reports
    /// and acknowledged orders are lost. The session is halted until
    /// [`Client::confirm_rollback`](crate::Client::confirm_rollback). Acknowledged messages are not
    /// resent automatically; unacknowledged ones are.
    ///
    /// The event also comes, with nothing lost, if a restore brings back messages that an earlier
    /// rollback had lost. Their reports are delivered again after the confirmation.
    ///
    /// A confirmation holds only for the history that the event described. If the client then
    /// reaches another, the event comes again. If its `surviving` equals `last`, its `lost`
    /// replaces all that was named since the last [`Event::Established`].
    RolledBack {
        /// The last report that was delivered.
        last: LastReport,
        /// The newest answer that the log still has; all 0 if none is known. Reports after it are
        /// delivered again, or others in their place.
        surviving: LastReport,
        /// The messages whose acknowledgement the log has lost, oldest first.
        lost: &'a [Acknowledged],
        /// True if `lost` is complete. If false, more may be lost: messages older than the last
        /// [`ClientConfig::acknowledged_max`](crate::ClientConfig::acknowledged_max) answers, or
        /// those of an earlier process.
        is_complete: bool,
    },
    /// The engine has confirmed the end of the client's flow.
    Finished {
        /// Every report made before the end of the flow has a number below this one.
        until: ReportNo,
    },
    /// After a rollback: `count` unacknowledged messages that `submit` had numbered from `from` on
    /// are sent under numbers from `to` on.
    Renumbered {
        /// The first message's old sequence number.
        from: SeqNo,
        /// The first message's new sequence number.
        to: SeqNo,
        count: u64,
    },
    /// The engine takes no messages for now; what is submitted waits.
    IntakeStopped(IntakeReason),
    /// The engine takes messages again.
    IntakeResumed,
    /// The connection is gone. Unless the reason is fatal the client connects again by itself.
    Disconnected(DisconnectReason),
}

/// How a session was established.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Established {
    /// Number of the next message to be submitted.
    pub next_seq: SeqNo,
    /// Messages of an earlier connection that are sent again, since the engine has not seen them.
    pub resent: u64,
    /// The number of reports that the client has missed; they are delivered before any newer one.
    pub missing: u64,
    /// Keep-alive interval in force (ms).
    pub keepalive_ms: u32,
}

/// Why a connection is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DisconnectReason {
    /// The connection could not be made, or it broke.
    #[error("connection failed: {0}")]
    Io(io::ErrorKind),
    /// The engine closed the connection.
    #[error("the engine closed the connection")]
    PeerClosed,
    /// The engine sent Terminate.
    #[error("the engine terminated the connection: {0:?}")]
    Terminated(TerminationCode),
    /// The node is not the leader, and redirects the client to this address.
    #[error("the node does not lead: clients are sent to {0}")]
    Redirected(SocketAddr),
    /// The node is no longer the leader; the new leader is at this address.
    #[error("the node does not lead any more: clients are sent to {0}")]
    NewLeader(SocketAddr),
    /// The node's term or cluster generation is older than one that the client has seen.
    #[error("the node's messages come from a deposed leader")]
    Deposed,
    /// The engine was silent for too long.
    #[error("the engine was silent for longer than the keep-alive allows")]
    KeepaliveTimeout,
    /// The engine did not answer a request in time.
    #[error("the engine did not answer in time (if it has no sessions.keys, use no key)")]
    AnswerTimeout,
    /// The session is established on another connection: an old one of this client whose end the
    /// engine has not noticed yet, or that of another client with the same session.
    #[error("the session is established on another connection")]
    AlreadyEstablished,
    /// The session is not accepted. Fatal.
    #[error("the engine refused to negotiate the session: {0:?}")]
    NegotiationRejected(NegotiationRejectCode),
    /// The session may not be established. Fatal.
    #[error("the engine refused to establish the session: {0:?}")]
    EstablishmentRejected(EstablishmentRejectCode),
    /// The engine has forgotten the session, which was disconnected or finished and had no live
    /// order: it expired, or a new session needed its slot. Unanswered messages may have been
    /// applied before that. Fatal: begin a session with another UUID.
    #[error(
        "the engine has forgotten the session: it was disconnected with no live order, and it \
         expired or another session needed its slot"
    )]
    SessionExpired,
    /// The engine's log lacks a report that this client has received.
    #[error("the engine's log lacks a report that this client has")]
    RolledBack,
    /// The engine sent bytes that are not a valid frame.
    #[error("the engine sent an invalid frame: {0}")]
    Frame(FrameFault),
    /// The engine sent a frame that cannot be decoded.
    #[error("the engine sent an invalid message: {0}")]
    Decode(DecodeFault),
    /// A retransmit request was rejected, although the reports should be available.
    #[error("the engine refused to retransmit")]
    RetransmitRefused,
    /// The engine violated a rule that exactly-once delivery depends on. Fatal.
    #[error("protocol broken: {0}")]
    Protocol(&'static str),
    /// The node's certificate is not among those that the client trusts.
    #[error(
        "the node has the fingerprint {shown}, which is not the venue's: {trusted}. If the venue \
         has announced the new one, add it there"
    )]
    OtherVenue {
        shown: VenueFingerprint,
        /// The trusted fingerprints and where they are set, for people.
        trusted: &'static str,
    },
    /// The first venue's fingerprint cannot be remembered beside the key. Fatal.
    #[error("{cause}. Check that {shown} is the venue's fingerprint, and give it to the client")]
    VenueNotStored {
        shown: VenueFingerprint,
        /// The file and what is wrong with it, for people.
        cause: &'static str,
    },
    /// The node has answered the handshake in plain text.
    #[error("the node has no room, or no TLS: before release 0.6.0, ask the client for plain text")]
    NoTls,
    /// The handshake has failed, or a record was changed on the way.
    #[error("TLS has failed: the bytes from the node are not authentic")]
    TlsFailed,
    /// The application closed the client.
    #[error("closed by the application")]
    Closed,
}

impl DisconnectReason {
    /// True if connecting again would not help.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        match self {
            Self::Terminated(code) => {
                matches!(code, TerminationCode::Unrecognized | TerminationCode::InvalidState)
            }
            Self::NegotiationRejected(_)
            | Self::EstablishmentRejected(_)
            | Self::SessionExpired
            | Self::VenueNotStored { .. }
            | Self::Protocol(_) => true,
            _ => false,
        }
    }

    /// The code of the Terminate to send for this reason, if one is to be sent.
    pub(crate) fn farewell(&self) -> Option<TerminationCode> {
        match self {
            Self::KeepaliveTimeout | Self::AnswerTimeout => Some(TerminationCode::KeepaliveTimeout),
            Self::Frame(_) | Self::Decode(_) => Some(TerminationCode::Unrecognized),
            Self::Protocol(_) | Self::RetransmitRefused => Some(TerminationCode::InvalidState),
            // FIXP: Terminate is answered by Terminate, the last message of the connection.
            Self::Terminated(_) => Some(TerminationCode::Finished),
            _ => None,
        }
    }
}

/// Why a message was not accepted. Nothing was sent, and no sequence number was used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// Too many messages wait for their answer: poll, and try again.
    #[error("in_flight_max messages wait for their answer, or 64 mass quotes to be sent")]
    Full,
    /// The session was never established in this process, so the next number is not known yet. A
    /// mass quote gets this between connections too.
    #[error("the session is not established: poll until it is")]
    NotEstablished,
    /// The application has ended the flow with [`finish`](crate::Client::finish).
    #[error("the session's flow is finished")]
    Finished,
    /// The message is an `Application::Refused`, or a mass quote with too many entries. Neither has
    /// a wire encoding.
    #[error("a refused message, or a mass quote of over 100 entries, cannot be sent")]
    NotAMessage,
    /// The client is halted by a fatal disconnect, a rollback or [`close`](crate::Client::close).
    #[error("the client is halted")]
    Halted,
}

/// The client cannot go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// The last disconnect was fatal.
    #[error("{0}")]
    Fatal(DisconnectReason),
    /// No session could be established for `give_up_after_ms`.
    #[error("gave up after {attempts} attempts to connect, the last one: {last}")]
    GaveUp {
        attempts: u32,
        /// How the last attempt ended.
        last: DisconnectReason,
    },
}

/// A client's statistics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Sessions established, the first included.
    pub established: u64,
    /// Messages submitted.
    pub submitted: u64,
    /// Messages sent, repetitions included.
    pub sent: u64,
    /// Reports delivered to the application.
    pub delivered: u64,
    /// Reports dropped because they had already been delivered.
    pub duplicates: u64,
    /// Reports dropped because their sender's term was not the highest seen (SAFETY 8).
    pub stale_terms: u64,
    /// Live reports dropped because the buffer was full during a retransmission; they are requested
    /// again.
    pub early_dropped: u64,
    /// Requests for retransmission.
    pub retransmit_requests: u64,
    /// Reports that the engine no longer had.
    pub history_lost: u64,
}
