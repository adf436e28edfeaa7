//! The client's side of FIXP, as a pure state machine: bytes and time in, bytes and events out.
//!
//! ```text
//! Offline --on_connected--> Negotiating --> Establishing --> Established --> Closing
//!    ^    \____(known session)____________/^                      |
//!    +------------------ on_disconnected -------------------------+      Halted: RolledBack
//! ```
//!
//! A client with a key waits for the engine's Challenge first, and signs it in Negotiate and
//! Establish.
//!
//! Only a client that has no checkpoint and was never established negotiates. DuplicateId then
//! means that the engine knows the session from an earlier process, so the client establishes from
//! number 1: the engine says which number it expects, and every report is sent again. Later
//! Establish messages name the lowest unacknowledged number and the last delivered report; messages
//! that the engine already has are released, and the rest are resent under the same numbers.
//!
//! Inputs -> outputs: see the methods of [`Initiator`].
//! Invariants: those of the crate; nothing but session messages leaves before EstablishmentAck.
//! Limits: [`OUT_BYTES`] of bytes that wait to be sent, and those of [`ClientConfig`].
//! Not here: sockets, clocks, backoff (client.rs).
//! Source: FIXP 1.1, session initiation; SAFETY 17-20.

mod cluster;
mod elsewhere;
mod finish;
mod firm_orders;
mod flow;
mod handshake;
mod ledger;
mod notices;
mod past_fills;
mod quotes;
mod shared;
mod submit;

use crate::acknowledged::History;
use crate::config::{Checkpoint, ClientConfig};
use crate::event::{Counters, DisconnectReason, Event};
use crate::inflow::Inflow;
use crate::key::Challenge;
use crate::order_ids::OrderIds;
use crate::pending::Pending;
use crate::stale_orders::Withdrawal;
pub use cluster::Cluster;
use cluster::Hearsay;
pub(crate) use elsewhere::{Finding, Inquiry};
use finish::Finish;
use gavel_types::{Nanos, NegotiationRejectCode, SeqNo, TerminationCode};
use gavel_wire::acceptor::SILENCE_INTERVALS;
use gavel_wire::client::{
    LastReport, RetransmitRequest, encode_retransmit_request, encode_sequence, encode_terminate,
};
use gavel_wire::frame::{SHORT_CLIENT_FRAME_BYTES, split_server};
use gavel_wire::server::{self, ServerMessage};
use handshake::Terms;
pub use notices::UNTAKEN_NOTICES_MAX;

/// Size of the send buffer. Messages that do not fit wait in the pending queue.
pub const OUT_BYTES: usize = 64 << 10;

/// The part of the send buffer that is reserved for session messages.
const SESSION_BYTES: usize = 4 * SHORT_CLIENT_FRAME_BYTES;

/// Monotone time, and UTC for the timestamps in messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Now {
    /// Monotone, since an arbitrary origin.
    pub mono: Nanos,
    /// UTC since the Unix epoch.
    pub utc: Nanos,
}

/// The connection is to be closed, for this reason.
pub type Close = DisconnectReason;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Offline,
    /// Waiting for the engine's Challenge.
    Unchallenged {
        since: Nanos,
    },
    Negotiating {
        since: Nanos,
    },
    /// Establish was sent, with `asked` as its NextSeqNo.
    Establishing {
        since: Nanos,
        asked: SeqNo,
    },
    Established {
        keepalive_ns: u64,
    },
    /// Terminate was sent; waiting for the engine to close.
    Closing {
        since: Nanos,
    },
}

/// The session's state across connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Standing {
    /// Never established in this process.
    Unknown {
        next: SeqNo,
        negotiate: bool,
    },
    /// Established at least once: the next number is known.
    Known,
    /// The engine has lost delivered reports, and the application has not confirmed the rollback
    /// yet.
    RolledBack,
    /// The application has confirmed the rollback: establish from sequence number 1.
    Confirmed,
    Over(DisconnectReason),
}

/// One session of a client.
pub struct Initiator {
    config: ClientConfig,
    state: State,
    standing: Standing,
    finish: Finish,
    challenge: Challenge,
    terms: Terms,
    /// Other processes may use the session between two connections of this one.
    is_shared: bool,
    /// The notices that the application has not taken.
    notices: std::collections::VecDeque<crate::Notice>,
    /// The application has asked for a notice at least once, so none is dropped.
    takes_notices: bool,
    /// The sink also gets each notice's stand-in, which shows its place among the reports.
    marks_notices: bool,
    settlements: Option<crate::Settlements>,
    past_fills: past_fills::PastFills,
    withdrawal: Withdrawal,
    order_ids: OrderIds,
    /// `None` unless the application reads receive times.
    receive_times: Option<crate::ReceiveTimes>,
    history: History,
    /// The last report that survives a rollback that is not confirmed yet.
    surviving: LastReport,
    pending: Pending,
    inflow: Inflow,
    hearsay: Hearsay,
    out: Vec<u8>,
    out_sent: usize,
    /// Timestamps of the newest Negotiate or Establish, and of the newest RetransmitRequest, which
    /// their answers must echo.
    opened_at: Nanos,
    requested_at: Nanos,
    heard: Nanos,
    spoke: Nanos,
    counters: Counters,
}

const fn ns(ms: u32) -> u64 {
    ms as u64 * 1_000_000
}

impl Initiator {
    /// Creates a disconnected client, and allocates all its memory.
    ///
    /// # Panics
    /// If `in_flight_max`, `retransmit_max` or `keepalive_ms` is 0.
    #[must_use]
    pub fn new(config: &ClientConfig) -> Self {
        assert!(config.keepalive_ms >= 1, "a keep-alive interval takes time");
        let (next, last) = match config.resume {
            Some(Checkpoint { next_seq, last }) => (next_seq, last),
            None => (SeqNo(1), LastReport::default()),
        };
        assert!(config.in_flight_max >= 1, "at least one message may be under way");
        let queued_max = config.in_flight_max + submit::SPARE_MASS_CANCELS;
        Self {
            state: State::Offline,
            finish: Finish::No,
            challenge: Challenge::default(),
            terms: Terms::DEFAULT,
            is_shared: false,
            notices: std::collections::VecDeque::new(),
            takes_notices: false,
            marks_notices: false,
            settlements: None,
            past_fills: past_fills::PastFills::default(),
            withdrawal: Withdrawal { if_cancelled: true, age_max: None },
            order_ids: OrderIds::new(config.acknowledged_max),
            receive_times: None,
            history: History::new(config.acknowledged_max, queued_max),
            surviving: LastReport::default(),
            standing: Standing::Unknown { next, negotiate: config.resume.is_none() },
            pending: Pending::new(queued_max),
            inflow: Inflow::new(last, config.retransmit_max, config.early_bytes),
            hearsay: Hearsay::default(),
            out: Vec::with_capacity(OUT_BYTES),
            out_sent: 0,
            opened_at: Nanos(0),
            requested_at: Nanos(0),
            heard: Nanos(0),
            spoke: Nanos(0),
            counters: Counters::default(),
            config: config.clone(),
        }
    }

    /// True while the session is established on a connection.
    #[must_use]
    pub fn is_established(&self) -> bool {
        matches!(self.state, State::Established { .. })
    }

    /// Why the session is over, if it is.
    #[must_use]
    pub fn over(&self) -> Option<DisconnectReason> {
        match self.standing {
            Standing::Over(reason) => Some(reason),
            _ => None,
        }
    }

    /// True if the engine has lost delivered reports, and the application has not confirmed yet.
    #[must_use]
    pub fn is_rolled_back(&self) -> bool {
        self.standing == Standing::RolledBack
    }

    /// The number of messages that wait for their answer.
    #[must_use]
    pub fn in_flight(&self) -> usize {
        self.pending.len()
    }

    /// The number of messages that can be submitted now.
    #[must_use]
    pub fn room(&self) -> usize {
        if self.standing == Standing::Known && self.finish == Finish::No {
            self.config.in_flight_max.saturating_sub(self.pending.len())
        } else {
            0
        }
    }

    /// The client's statistics so far.
    #[must_use]
    pub fn counters(&self) -> Counters {
        self.counters
    }

    /// The session's current position, from which a later process can resume.
    #[must_use]
    pub fn checkpoint(&self) -> Checkpoint {
        let next_seq = match self.standing {
            Standing::Unknown { next, .. } => next,
            _ => self.pending.next_seq(),
        };
        Checkpoint { next_seq, last: self.inflow.last() }
    }

    /// The application accepts that the engine lacks what was delivered: the session goes back to
    /// the last answer that survives. Reports after that are delivered as the engine has them;
    /// acknowledged messages are not sent again, unacknowledged ones are.
    ///
    /// # Panics
    /// If there was no rollback.
    pub fn confirm_rollback(&mut self) {
        assert!(self.is_rolled_back(), "only a rollback is confirmed");
        self.inflow.go_back(self.surviving);
        self.forget_term();
        self.hearsay.confirmed_in = Some(self.hearsay.serves);
        if self.finish != Finish::No {
            // The rollback may have lost FinishedSending, so send it again.
            self.finish = Finish::Asked;
        }
        self.standing = Standing::Confirmed;
    }

    /// Sends Terminate, if connected, and accepts no more messages.
    pub fn close(&mut self, now: Now) {
        if self.is_established() {
            let session = self.config.session;
            self.say(now, |out| encode_terminate(session, TerminationCode::Finished, out));
            self.state = State::Closing { since: now.mono };
        }
        self.standing = Standing::Over(DisconnectReason::Closed);
    }

    /// A connection was made: the handshake begins.
    ///
    /// # Panics
    /// If there is a connection already, or the session is halted.
    pub fn on_connected(&mut self, now: Now) {
        self.begin_connection(now);
        if self.config.key.is_some() {
            self.state = State::Unchallenged { since: now.mono };
        } else {
            self.begin(now);
        }
    }

    /// Names the venue whose certificate the connection has shown, before its Challenge is read.
    pub fn bind_to(&mut self, venue: Option<gavel_types::VenueFingerprint>) {
        self.challenge.venue = venue;
    }

    fn begin(&mut self, now: Now) {
        match self.standing {
            Standing::Unknown { negotiate: true, .. } => self.negotiate(now),
            _ => self.establish(now),
        }
    }

    /// The connection is gone.
    pub fn on_disconnected(&mut self, reason: Close) {
        self.state = State::Offline;
        if reason.is_fatal() {
            self.standing = Standing::Over(reason);
        }
    }

    /// Reads the frames in `bytes`; returns how many bytes were read. What is left is the beginning
    /// of a frame: the caller keeps it.
    ///
    /// # Errors
    /// [`Close`]: the caller closes the connection, and calls [`Initiator::on_disconnected`].
    pub fn on_bytes(
        &mut self,
        now: Now,
        bytes: &[u8],
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<usize, Close> {
        let mut read = 0;
        while let Some(frame) = split_server(&bytes[read..]).map_err(Close::Frame)? {
            // Borrow the message: moving it out of the result causes a store-forwarding stall.
            let decoded = server::decode(&frame);
            let message = decoded.as_ref().map_err(|fault| Close::Decode(*fault))?;
            self.heard = now.mono;
            let whole = &bytes[read..read + frame.whole_bytes];
            read += frame.whole_bytes;
            self.on_message(now, message, whole, sink)?;
        }
        self.fill(now);
        Ok(read)
    }

    fn on_message(
        &mut self,
        now: Now,
        message: &ServerMessage<'_>,
        frame: &[u8],
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(), Close> {
        match (self.state, message) {
            (_, ServerMessage::Terminate { code, .. }) => {
                Err(self.over().unwrap_or(Close::Terminated(*code)))
            }
            (_, ServerMessage::Redirect { primary, .. }) => Err(self.on_redirect(primary)),
            (_, ServerMessage::NewLeader { primary, .. }) => Err(self.on_new_leader(primary)),
            (State::Unchallenged { .. }, ServerMessage::Challenge { nonce }) => {
                self.challenge.nonce = *nonce;
                self.begin(now);
                Ok(())
            }
            // A client without a key ignores the Challenge; its request carries no credentials.
            // After a late handshake, the same Challenge can come twice.
            (
                State::Negotiating { .. } | State::Establishing { .. },
                ServerMessage::Challenge { nonce },
            ) if self.config.key.is_none() || *nonce == self.challenge.nonce => Ok(()),
            (State::Negotiating { .. }, ServerMessage::NegotiationResponse { uuid, timestamp }) => {
                self.check_answer(*uuid, *timestamp, self.opened_at)?;
                self.establish(now);
                Ok(())
            }
            (
                State::Negotiating { .. },
                ServerMessage::NegotiationReject { uuid, timestamp, code },
            ) => {
                self.check_answer(*uuid, *timestamp, self.opened_at)?;
                if *code != NegotiationRejectCode::DuplicateId {
                    return Err(Close::NegotiationRejected(*code));
                }
                self.establish(now);
                Ok(())
            }
            (State::Establishing { .. }, ServerMessage::EstablishmentReject(reject)) => {
                self.check_answer(reject.uuid, reject.timestamp, self.opened_at)?;
                self.check_leader(now, reject.runs)?;
                self.on_establish_refused(now, reject, sink)
            }
            (State::Establishing { asked, .. }, ServerMessage::EstablishmentAck(ack)) => {
                self.check_answer(ack.uuid, ack.timestamp, self.opened_at)?;
                self.check_leader(now, ack.runs)?;
                self.on_established(now, asked, ack, sink)
            }
            (State::Established { .. } | State::Closing { .. }, message) => {
                self.on_flow(now, message, frame, sink)
            }
            // Reports may only come on a connection that carries the session.
            _ => Err(Close::Protocol("an answer without a request")),
        }
    }

    /// Checks the timeouts, and queues pending messages and heartbeats.
    ///
    /// # Errors
    /// [`Close`]: the engine is silent; as for [`Initiator::on_bytes`].
    pub fn on_timer(&mut self, now: Now) -> Result<(), Close> {
        let answer_ns = ns(self.config.answer_timeout_ms);
        match self.state {
            State::Offline => return Ok(()),
            State::Unchallenged { since }
            | State::Negotiating { since }
            | State::Establishing { since, .. } => {
                if now.mono.since(since) > answer_ns {
                    return Err(Close::AnswerTimeout);
                }
            }
            State::Closing { since } => {
                if now.mono.since(since) > answer_ns {
                    return Err(Close::Closed);
                }
            }
            State::Established { keepalive_ns } => {
                if self.is_unwanted(self.hearsay.serves) {
                    return Err(Close::Deposed);
                }
                if now.mono.since(self.heard) > SILENCE_INTERVALS * keepalive_ns {
                    return Err(Close::KeepaliveTimeout);
                }
                let waiting = self.inflow.waiting_since();
                if waiting.is_some_and(|since| now.mono.since(since) > answer_ns) {
                    return Err(Close::AnswerTimeout);
                }
                self.fill(now);
                if now.mono.since(self.spoke) > keepalive_ns / 2 {
                    if self.finish == Finish::Said {
                        // FIXP: FinishedSending serves as the heartbeat until it is answered.
                        self.say_finished(now);
                    } else {
                        let next = self.pending.next_unsent();
                        self.say(now, |out| encode_sequence(next, out));
                    }
                }
            }
        }
        Ok(())
    }

    /// Moves messages and retransmit requests to the send buffer, as far as there is room.
    pub fn fill(&mut self, now: Now) {
        if !self.is_established() {
            return;
        }
        if self.has_room(SESSION_BYTES / 2)
            && let Some((from, count)) = self.inflow.request(now.mono)
        {
            let uuid = self.config.session;
            let timestamp = now.utc;
            self.requested_at = timestamp;
            let request = RetransmitRequest { uuid, timestamp, from, count };
            self.counters.retransmit_requests += 1;
            self.say(now, |out| encode_retransmit_request(&request, out));
        }
        while let Some(frame) = self.pending.unsent() {
            if self.out.len() + frame.len() + SESSION_BYTES > OUT_BYTES {
                break;
            }
            if frame.is_empty() {
                self.skip_withdrawn(now);
                continue;
            }
            self.out.extend_from_slice(frame);
            self.pending.mark_sent();
            self.counters.sent += 1;
            self.spoke = now.mono;
        }
        if self.past_fills.is_due(now.mono) && self.has_room(SESSION_BYTES / 2) {
            self.ask_for_page(now);
        }
        if self.finish == Finish::Asked && self.pending.unsent().is_none() {
            self.finish = Finish::Said;
            self.say_finished(now);
        }
    }

    /// Skips the number of the next message to send. The engine answers that with NotApplied.
    #[cold]
    fn skip_withdrawn(&mut self, now: Now) {
        self.pending.mark_sent();
        let next = self.pending.next_unsent();
        self.say(now, |out| encode_sequence(next, out));
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.out.len() + bytes <= OUT_BYTES
    }

    /// Appends a session message, or drops it if the send buffer is full. The engine is then not
    /// reading, and the keep-alive timeout will end the connection.
    fn say(&mut self, now: Now, encode: impl FnOnce(&mut [u8]) -> usize) {
        let mut frame = [0; SHORT_CLIENT_FRAME_BYTES];
        let bytes = encode(&mut frame);
        if self.has_room(bytes) {
            self.out.extend_from_slice(&frame[..bytes]);
            self.spoke = now.mono;
        }
    }

    /// Bytes to be sent.
    #[must_use]
    pub fn transmit(&self) -> &[u8] {
        &self.out[self.out_sent..]
    }

    /// Records that `bytes` bytes of [`Initiator::transmit`] were sent.
    ///
    /// # Panics
    /// If fewer bytes were waiting.
    pub fn on_sent(&mut self, bytes: usize) {
        assert!(bytes <= self.out.len() - self.out_sent, "only what is there is sent");
        self.out_sent += bytes;
        if self.out_sent == self.out.len() {
            self.out.clear();
            self.out_sent = 0;
        } else if self.out_sent > OUT_BYTES / 2 {
            self.out.copy_within(self.out_sent.., 0);
            self.out.truncate(self.out.len() - self.out_sent);
            self.out_sent = 0;
        }
    }
}
