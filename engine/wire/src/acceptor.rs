//! The server's side of FIXP for one connection, as a pure state machine.
//!
//! ```text
//!            Negotiate              on_negotiated(true)
//! Connected ----------> Negotiating -------------------> Negotiated
//!     |  ^                   | on_negotiated(false)          |
//!     |  +-------------------+                               | Establish
//!     | Establish                                            v
//!     +--------------------------------------------> Establishing ---> Established ---> Finished
//!                 (refused: back to where it was)         on_established   FinishedSending
//! ```
//!
//! Where keys are configured, Negotiate and Establish pass through Verifying first, until
//! [`Acceptor::on_verified`]. A finished session may be established again, to fetch reports, send
//! heartbeats, and repeat FinishedSending if it missed the answer. An application message, or a
//! sequence number beyond its last one, closes the connection. The machine reopens a finished
//! session that has live orders.
//!
//! A Negotiate with a known session id is always refused as DuplicateId, also after a restart: FIXP
//! negotiates an id once. A client unsure whether its first Negotiate arrived treats DuplicateId as
//! success and sends Establish, where its key is compared with the negotiating key.
//!
//! A client that got no answer in time may repeat its request on the same connection. A request
//! that was already answered is refused as redundant (DuplicateId, AlreadyEstablished), whatever
//! its other fields say, and the connection continues unchanged.
//!
//! Inputs -> outputs: decoded messages, answers of the machine and the authenticator, and monotonic
//! time -> a [`Verdict`] for each message, and [`Close`] on a timeout.
//! Invariants: nothing is logged for a closing connection. Every application message of an
//! established, unfinished session is logged under its implicit sequence number; the machine
//! detects duplicates. The connection is not read while a verification or a session command is
//! pending. With keys configured, nothing is logged before a signature is verified.
//! Limits: [`REFUSALS_MAX`] refusals per connection, not counting redundant messages; [`SEQ_MAX`];
//! those in [`Limits`].
//! Not here: bytes, buffers, clocks; the set of sessions (the machine); checking keys (the
//! authenticator); the server's heartbeat and retransmission (egress).
//! Source: FIXP 1.1: session initiation, sequence, keep-alive, finalization.

mod established_session;
mod fast_path;
mod logon;

use crate::client::{ClientMessage, Credentials, RetransmitRequest};
use crate::credentials::Signed;
use gavel_types::{
    Command, ConnId, DisconnectCause, DisconnectSession, EstablishmentRejectCode, FillsQuery,
    Nanos, NegotiationRejectCode, SeqNo, SessionSlot, SessionUuid, TerminationCode,
};
use logon::Ask;

/// A client that is silent for more than this many keep-alive intervals is disconnected. FIXP asks
/// for some leniency, because the two sides' timers differ.
pub const SILENCE_INTERVALS: u64 = 2;

/// Maximum refusals per connection; a further Negotiate or Establish closes it.
pub const REFUSALS_MAX: u8 = 3;

/// The highest sequence number that a client may use: half of `u64::MAX`, so that counting on from
/// it never overflows.
pub const SEQ_MAX: SeqNo = SeqNo(u64::MAX / 2);

/// The highest CancelOnDisconnectType. Bit 0 cancels on a lost connection, bit 1 on the client's
/// Terminate.
pub const COD_TYPE_MAX: u8 = 3;

/// The time that an operator has to establish a session on a spare connection (ms).
pub const SPARE_MS: u32 = 1_000;

/// The configured limits of sessions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Shortest keep-alive interval that a client may ask for (ms), at least 1.
    pub keepalive_min_ms: u32,
    /// Longest keep-alive interval that a client may ask for (ms).
    pub keepalive_max_ms: u32,
    /// The time that a connection has to establish a session before it is closed (ms).
    pub establish_timeout_ms: u32,
    /// Longest cancel-on-disconnect window that a client may ask for (ms).
    pub cod_window_max_ms: u32,
    /// Whether Negotiate and Establish must be signed with a key.
    pub needs_credentials: bool,
}

/// A client's claimed identity and its signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    pub uuid: SessionUuid,
    /// The message's timestamp.
    pub timestamp: Nanos,
    /// The kind of message that was signed.
    pub message: Signed,
    /// Key and signature.
    pub credentials: Credentials,
}

/// Why a connection closes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Close {
    /// The code sent to the client in Terminate.
    pub code: TerminationCode,
    /// The cause recorded in the log.
    pub cause: DisconnectCause,
    /// The code in the client's own Terminate; `Finished` if it sent none.
    pub said: TerminationCode,
}

impl Close {
    /// A close that the client did not request.
    #[must_use]
    pub const fn of(code: TerminationCode, cause: DisconnectCause) -> Self {
        Self { code, cause, said: TerminationCode::Finished }
    }

    /// The code mapped to one that older readers know: nodes of an earlier build, which read the
    /// log, and clients of schema version 2.
    #[must_use]
    pub const fn older_code(&self) -> TerminationCode {
        match self.code {
            TerminationCode::KeyWithdrawn => TerminationCode::UnspecifiedError,
            TerminationCode::OperatorRequest => TerminationCode::ShuttingDown,
            code => code,
        }
    }
}

/// What the gateway must do with a client's message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Verdict {
    /// Append this command to the log.
    Log(Command),
    /// Have the authenticator verify this claim, then call [`Acceptor::on_verified`].
    Verify(Claim),
    /// Have egress retransmit the reports, or reject the request.
    Retransmit(RetransmitRequest),
    /// Have egress fetch a page of the firm's fills.
    Fills(FillsQuery),
    /// Send NegotiationReject; the connection stays open.
    RefuseNegotiate {
        uuid: SessionUuid,
        /// The request's timestamp.
        timestamp: Nanos,
        code: NegotiationRejectCode,
    },
    /// Send EstablishmentReject; the connection stays open.
    RefuseEstablish {
        uuid: SessionUuid,
        /// The request's timestamp.
        timestamp: Nanos,
        code: EstablishmentRejectCode,
    },
    /// No action is needed.
    Nothing,
    /// Send Terminate and close the connection. [`Acceptor::on_gone`] builds the command to log.
    Close(Close),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Connected,
    /// Waiting for the authenticator.
    Verifying {
        negotiated: bool,
    },
    Negotiating,
    Negotiated,
    Establishing {
        negotiated: bool,
    },
    Established(Established),
    Closing,
}

/// An established session, as this connection sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Established {
    slot: SessionSlot,
    /// True once the client has sent FinishedSending.
    is_finished: bool,
    keepalive_ns: u64,
    /// Number of the next application message.
    next: SeqNo,
    /// One more than the highest sequence number used or skipped on this connection.
    high: SeqNo,
}

/// The session state machine of one connection.
#[derive(Clone, Debug, PartialEq, Eq)]
// An order touches only the first three fields.
#[repr(C)]
pub struct Acceptor {
    conn: ConnId,
    heard: Nanos,
    state: State,
    limits: Limits,
    /// The request that is logged if its signature proves valid.
    unverified: Option<Ask>,
    uuid: SessionUuid,
    /// Session that the log has bound, or is asked to bind, to this connection.
    bound: Option<SessionSlot>,
    /// True for one of the spare connections reserved for operators.
    is_spare: bool,
    /// The client's schema version has notices.
    reads_notices: bool,
    /// The client's schema version has receive times.
    reads_receive_times: bool,
    opened: Nanos,
    refusals: u8,
}

/// The close of a connection for which the node has no room.
pub const NO_ROOM: Close = Close::of(TerminationCode::NoRoom, DisconnectCause::ProtocolError);

const fn ns(ms: u32) -> u64 {
    ms as u64 * 1_000_000
}

const fn protocol_error(code: TerminationCode) -> Verdict {
    Verdict::Close(Close::of(code, DisconnectCause::ProtocolError))
}

const INVALID_STATE: Verdict = protocol_error(TerminationCode::InvalidState);

impl Acceptor {
    /// A connection that opened at `now` (monotonic).
    #[must_use]
    pub fn new(conn: ConnId, limits: Limits, now: Nanos) -> Self {
        assert!(limits.keepalive_min_ms >= 1, "a keep-alive interval takes time");
        Self {
            conn,
            limits,
            state: State::Connected,
            unverified: None,
            uuid: SessionUuid::default(),
            bound: None,
            is_spare: false,
            reads_notices: false,
            reads_receive_times: false,
            opened: now,
            heard: now,
            refusals: 0,
        }
    }

    /// Notes the schema version of the Negotiate or Establish that comes next.
    pub fn set_version(&mut self, version: u16) {
        self.reads_notices = version >= crate::frame::NOTICES_VERSION;
        self.reads_receive_times = version >= crate::frame::RECEIVE_TIME_VERSION;
    }

    /// A spare connection, on which only operators may open a session. Other clients get NoRoom, as
    /// does one that is silent for [`SPARE_MS`].
    #[must_use]
    pub fn spare(conn: ConnId, limits: Limits, now: Nanos) -> Self {
        let establish_timeout_ms = limits.establish_timeout_ms.min(SPARE_MS);
        let limits = Limits { establish_timeout_ms, ..limits };
        Self { is_spare: true, ..Self::new(conn, limits, now) }
    }

    /// True for one of the spare connections reserved for operators.
    #[must_use]
    pub fn is_spare(&self) -> bool {
        self.is_spare
    }

    /// True for a spare connection on which no operator has established a session yet.
    #[must_use]
    pub fn is_on_trial(&self) -> bool {
        self.is_spare && self.slot().is_none() && !self.is_closing()
    }

    #[must_use]
    #[inline]
    pub fn conn(&self) -> ConnId {
        self.conn
    }

    /// The session last named by the client; all zero if none was.
    #[must_use]
    pub fn uuid(&self) -> SessionUuid {
        self.uuid
    }

    /// The session's slot, once established.
    #[must_use]
    #[inline]
    pub fn slot(&self) -> Option<SessionSlot> {
        match self.state {
            State::Established(session) => Some(session.slot),
            _ => None,
        }
    }

    /// True while an answer of the authenticator or the machine is pending. The gateway does not
    /// read the connection meanwhile.
    #[must_use]
    #[inline]
    pub fn is_waiting(&self) -> bool {
        let state = self.state;
        matches!(state, State::Verifying { .. } | State::Negotiating | State::Establishing { .. })
    }

    /// True while the answer to Negotiate is pending. The connection is not bound in the log, so
    /// [`Acceptor::on_gone`] logs nothing, yet an answer addressed to it will still arrive.
    #[must_use]
    pub fn is_negotiating(&self) -> bool {
        self.state == State::Negotiating
    }

    /// True once a verdict or a timeout has closed the connection.
    #[must_use]
    pub fn is_closing(&self) -> bool {
        self.state == State::Closing
    }

    /// Handles one client message, received at `now` (monotonic).
    ///
    /// # Panics
    /// If [`Acceptor::is_waiting`] is true: the gateway must hold back messages until the answer.
    pub fn on_message(&mut self, now: Nanos, message: &ClientMessage) -> Verdict {
        assert!(!self.is_waiting(), "a connection is not read while others decide");
        self.heard = now;
        let verdict = match (self.state, message) {
            (State::Closing, _) => Verdict::Nothing,
            (_, ClientMessage::Terminate { code, .. }) => Verdict::Close(Close {
                code: TerminationCode::Finished,
                cause: DisconnectCause::Terminated,
                said: *code,
            }),
            (State::Connected, ClientMessage::Negotiate(message)) => self.negotiate(message),
            (_, ClientMessage::Negotiate(message)) => self.negotiate_again(message),
            (State::Connected | State::Negotiated, ClientMessage::Establish(message)) => {
                self.establish(message)
            }
            (State::Established(session), message) => self.established(session, message),
            _ => INVALID_STATE,
        };
        if matches!(verdict, Verdict::Close(_)) {
            self.state = State::Closing;
        }
        verdict
    }

    /// Takes the machine's answer to Negotiate. Has no effect if the connection is closing.
    ///
    /// # Panics
    /// If no answer to Negotiate is awaited.
    pub fn on_negotiated(&mut self, accepted: bool) {
        match self.state {
            State::Closing => {}
            State::Negotiating if accepted => self.state = State::Negotiated,
            State::Negotiating => {
                self.refusals += 1;
                self.state = State::Connected;
            }
            _ => panic!("Negotiate is answered once"),
        }
    }

    /// Takes the machine's acceptance of Establish. Has no effect if the connection is closing.
    ///
    /// `client_next_seq` is the first sequence number that the client announced. If the client's
    /// flow is finished, `ended_at` is the number after its last one, which may be higher. Call
    /// [`Acceptor::on_not_read`] too, so that the wait for this answer is not taken for silence.
    ///
    /// # Panics
    /// If no answer to Establish is awaited.
    pub fn on_established(
        &mut self,
        slot: SessionSlot,
        keepalive_ms: u32,
        client_next_seq: SeqNo,
        ended_at: Option<SeqNo>,
    ) {
        match self.state {
            State::Closing => {}
            State::Establishing { .. } => {
                self.bound = Some(slot);
                self.state = State::Established(Established {
                    slot,
                    is_finished: ended_at.is_some(),
                    keepalive_ns: ns(keepalive_ms),
                    next: client_next_seq,
                    high: client_next_seq.max(ended_at.unwrap_or(client_next_seq)),
                });
            }
            _ => panic!("Establish is answered once"),
        }
    }

    /// Notes, after [`Acceptor::on_established`], the number that the machine expects. If Establish
    /// has named a higher one and has not skipped to it, a Sequence message still can.
    pub fn on_expected(&mut self, expected: SeqNo) {
        if let State::Established(session) = &mut self.state
            && !session.is_finished
        {
            session.high = session.high.min(expected);
        }
    }

    /// Takes the machine's refusal of Establish. Has no effect if the connection is closing.
    ///
    /// # Panics
    /// If no answer to Establish is awaited.
    pub fn on_establish_refused(&mut self) {
        match self.state {
            State::Closing => {}
            State::Establishing { negotiated } => {
                self.refusals += 1;
                self.bound = None;
                self.state = if negotiated { State::Negotiated } else { State::Connected };
            }
            _ => panic!("Establish is answered once"),
        }
    }

    /// Restarts the keep-alive and establish timeouts, because the gateway itself stopped reading
    /// the connection until `now` (rings full, intake stopped).
    pub fn on_not_read(&mut self, now: Nanos) {
        self.heard = now;
        self.opened = now;
    }

    /// Notes that the client was heard at a later time than its message was handled with.
    #[inline]
    pub fn on_heard(&mut self, at: Nanos) {
        self.heard = at;
    }

    /// Postpones the establish timeout by the time that a logon has waited for its turn.
    pub fn on_delayed(&mut self, since: Nanos, now: Nanos) {
        self.opened = now.min(Nanos(self.opened.0 + now.since(since)));
    }

    /// The time at which silence closes the connection (monotonic). `None` while it is closing or
    /// waits for an answer, which always arrives.
    #[must_use]
    pub fn expires_at(&self) -> Option<Nanos> {
        let last = match self.state {
            State::Connected | State::Negotiated => {
                self.opened.0 + ns(self.limits.establish_timeout_ms)
            }
            State::Established(session) => self.heard.0 + SILENCE_INTERVALS * session.keepalive_ns,
            _ => return None,
        };
        Some(Nanos(last + 1))
    }

    /// Checks the timeouts at `now` (monotonic). Once this returns `Some`, the connection is
    /// closing.
    pub fn on_timer(&mut self, now: Nanos) -> Option<Close> {
        if now < self.expires_at()? {
            return None;
        }
        let was_on_trial = self.is_on_trial();
        self.state = State::Closing;
        if was_on_trial {
            return Some(NO_ROOM);
        }
        Some(Close::of(TerminationCode::KeepaliveTimeout, DisconnectCause::KeepaliveTimeout))
    }

    /// Ends the connection after a verdict, a timeout or the peer's close. Returns the Disconnect
    /// command, once, if the log has bound the connection or was asked to.
    #[must_use]
    pub fn on_gone(&mut self, close: Close) -> Option<Command> {
        self.state = State::Closing;
        self.bound.take().map(|slot| {
            let Close { cause, said, .. } = close;
            let code = close.older_code();
            let body = DisconnectSession { conn: self.conn, cause, code, said, reserved: [0; 5] };
            Command::disconnect(slot, SeqNo(0), &body)
        })
    }
}
