//! What servers send: encoders (for egress) and the decoder (for clients).
//!
//! Inputs -> outputs: the machine's reports and session events -> frames; a frame -> a
//! [`ServerMessage`].
//! Invariants: the bytes of a sequenced message depend only on its report, except for the envelope,
//! which is stamped at send time and can be stamped again in place.
//! Limits: [`MAX_SERVER_FRAME_BYTES`], [`TERM_RUNS_MAX`].
//! Not here: whether and when a message may be sent; what is kept for retransmission.
//! Source: FIXP 1.1; FIX 5.0 SP2 for the fields of reports; SAFETY 8, 18, 19 for Gavel's own
//! fields.

mod decode;
mod early_reports;
mod encode;
mod firm_queries;
mod ledger;
mod notice;
mod quotes;
mod receive_time;
mod schema_conversion;

pub use decode::decode;
pub(crate) use decode::{group, nothing_left};
pub(crate) use encode::put_with_group;
pub use encode::{
    challenge, encode_newest, encode_report, establishment_ack, establishment_reject,
    finished_receiving, intake_status, negotiation_reject, negotiation_response, new_leader,
    redirect, reenvelope, restamp, retransmission, retransmit_reject, sequence, terminate,
};
pub use firm_queries::{FILL_FRAME_BYTES, fills_end, past_fill};
pub use ledger::decode_settlement;
pub use notice::{NoticeBody, TRADE_CANCEL, decode_notice, decode_product, is_notice};
pub use receive_time::{Copied, copy_without_receive_times, decode_receive_time};
pub use schema_conversion::{RETOLD_GROWTH_MAX, Reads, retell, retell_with_receive_time};

use crate::frame::PREAMBLE_BYTES;
use crate::template::{self as wire, GroupSize, MdEntry, TermRunEntry};
use core::net::SocketAddr;
pub use gavel_types::TermRun;
use gavel_types::limits::MD_DEPTH_MAX;
use gavel_types::{
    AckRule, BusinessReject, CancelReject, EstablishmentRejectCode, ExecCanceled, ExecNew,
    ExecRejected, ExecReplaced, ExecRestated, ExecStatus, ExecTrade, ExecTriggered, FillsEnd,
    Index, IntakeReason, IntakeState, MassActionReport, MdLevel, MdReqId, Nanos,
    NegotiationRejectCode, NotAppliedRange, PastFill, Price, Qty, ReportNo, RetransmitRejectCode,
    SeqNo, SessionUuid, Stamp, SteeringReport, SymbolId, Term, TerminationCode,
};

/// The AggressorIndicator of an auction's fill in a FIX session, which only FIX gateways read.
const AUCTION_FILL: u8 = b'A';

/// Maximum number of term runs in one message. If the log has more, the newest are sent.
pub const TERM_RUNS_MAX: usize = 64;

/// The size of each cluster generation's range of terms. The ranges do not overlap, so a term
/// belongs to exactly one generation.
pub const TERMS_PER_GENERATION: u64 = 1 << 32;

/// The generation that a term is in.
#[must_use]
pub const fn generation_of(term: Term) -> u32 {
    (term.0 / TERMS_PER_GENERATION) as u32
}

/// Longest frame that a server sends: a market data answer with both sides full.
pub const MAX_SERVER_FRAME_BYTES: usize = PREAMBLE_BYTES
    + size_of::<wire::MarketDataSnapshotFullRefresh>()
    + 2 * (size_of::<GroupSize>() + MD_DEPTH_MAX * size_of::<MdEntry>());

// The other templates with a group are never longer.
const _: () =
    assert!(size_of::<wire::EstablishmentAck>() <= size_of::<wire::EstablishmentReject>());
const _: () = assert!(size_of::<wire::NewLeaderEvent>() <= size_of::<wire::EstablishmentReject>());
const _: () = assert!(
    PREAMBLE_BYTES
        + size_of::<wire::EstablishmentReject>()
        + size_of::<GroupSize>()
        + TERM_RUNS_MAX * size_of::<TermRunEntry>()
        <= MAX_SERVER_FRAME_BYTES
);

/// The wire's AckRule of a report whose order is on no disk yet. It is no variant of [`AckRule`],
/// because released programs match that exhaustively.
pub const MEMORY_CODE: u8 = 0;

/// The fields stamped on a report at send time, which are not part of the report (SAFETY 8).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// Term in which the sender leads.
    pub sender_term: Term,
    /// The sender's commit index.
    pub commit: Index,
    /// The strongest rule that the report's record met. [`MEMORY_CODE`] is decoded as `Local`.
    pub rule: AckRule,
}

/// The sender's current log progress, from which each report's envelope is computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamps {
    /// Term in which the sender leads.
    pub sender_term: Term,
    /// The sender's commit index.
    pub commit: Index,
    /// The last index received by a majority and durable on one node. None on a single node.
    pub held: Option<Index>,
    /// The highest index that the rule `memory` has released.
    pub by_memory: Index,
}

impl Stamps {
    /// The stamps of a single node.
    #[must_use]
    pub const fn alone(sender_term: Term, commit: Index) -> Self {
        Self { sender_term, commit, held: None, by_memory: Index(0) }
    }

    /// True if this released record may be on no disk.
    #[must_use]
    #[inline]
    pub fn is_only_in_memory(&self, record: Index) -> bool {
        record <= self.by_memory && self.envelope(record).rule == AckRule::Local
    }

    /// The envelope for a report of this record. It names the strongest acknowledgement rule that
    /// the record meets, whichever rule released the report.
    #[must_use]
    #[inline]
    pub fn envelope(&self, record: Index) -> Envelope {
        let rule = match self.held {
            Some(_) if record <= self.commit => AckRule::Quorum,
            Some(held) if record <= held => AckRule::Held,
            _ => AckRule::Local,
        };
        Envelope { sender_term: self.sender_term, commit: self.commit, rule }
    }
}

/// The cluster's leader, as known to the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Primary {
    /// The leader's address for clients.
    pub address: SocketAddr,
    pub term: Term,
    /// The cluster's generation. A higher one supersedes all lower ones of the same name
    /// (SAFETY 16).
    pub generation: u32,
}

/// A message of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerMessage<'a> {
    /// The session id was accepted.
    NegotiationResponse {
        uuid: SessionUuid,
        /// The request's timestamp.
        timestamp: Nanos,
    },
    /// The session id is not accepted.
    NegotiationReject {
        uuid: SessionUuid,
        /// The request's timestamp.
        timestamp: Nanos,
        code: NegotiationRejectCode,
    },
    /// The session is bound to this connection.
    EstablishmentAck(EstablishmentAck<'a>),
    /// The session is not bound to this connection.
    EstablishmentReject(EstablishmentReject<'a>),
    /// The challenge that a client with a key signs on this connection.
    Challenge {
        /// A unique and unpredictable value.
        nonce: [u8; 32],
    },
    /// The client's FinishedSending is in the log.
    FinishedReceiving {
        uuid: SessionUuid,
        /// Number of the session's next report.
        next: ReportNo,
    },
    /// Number of the next report; also the heartbeat of the server's flow.
    Sequence { next: ReportNo },
    /// A heartbeat without a sequence number.
    UnsequencedHeartbeat,
    /// The requested reports follow, in order.
    Retransmission {
        uuid: SessionUuid,
        /// The request's timestamp.
        timestamp: Nanos,
        /// The number of the first retransmitted report.
        next: ReportNo,
        count: u64,
    },
    /// The RetransmitRequest is refused.
    RetransmitReject {
        uuid: SessionUuid,
        /// The request's timestamp.
        timestamp: Nanos,
        /// The oldest number that can be asked for.
        oldest: ReportNo,
        code: RetransmitRejectCode,
    },
    /// The server ends the session's connection.
    Terminate { uuid: SessionUuid, code: TerminationCode },
    /// Whether the node currently accepts application messages.
    IntakeStatus { state: IntakeState, reason: IntakeReason },
    /// The server is not the leader. Sent from version 2 on; the connection then closes.
    Redirect {
        /// The session that the client named.
        uuid: SessionUuid,
        primary: Primary,
    },
    /// The server is no longer the leader. Sent from version 2 on; the connection then closes.
    NewLeader {
        uuid: SessionUuid,
        primary: Primary,
        /// The term runs of the sender's log, oldest first, from the term in which it served the
        /// client.
        runs: TermRuns<'a>,
    },
    /// TradeCaptureReport.
    PastFill(PastFill),
    /// TradeCaptureReportEnd.
    FillsEnd(FillsEnd),
    /// A message that takes a server sequence number.
    Sequenced(Sequenced<'a>),
}

/// The fields of an EstablishmentAck.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EstablishmentAck<'a> {
    pub uuid: SessionUuid,
    /// The request's timestamp.
    pub timestamp: Nanos,
    /// Keep-alive interval in force (ms).
    pub keepalive_ms: u32,
    /// Number of the session's next report.
    pub next_number: ReportNo,
    /// Number that the engine expects next from the client.
    pub expected_seq: SeqNo,
    /// The log's term runs, oldest first.
    pub runs: TermRuns<'a>,
}

/// The fields of an EstablishmentReject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EstablishmentReject<'a> {
    pub uuid: SessionUuid,
    /// The request's timestamp.
    pub timestamp: Nanos,
    pub code: EstablishmentRejectCode,
    /// Number of the session's next report; 0 if the engine knows no such session.
    pub next_number: ReportNo,
    /// Number that the engine expects next from the client; 0 if it knows no such session.
    pub expected_seq: SeqNo,
    /// The index of the newest log record at the time of the answer; 0 if the request was refused
    /// before it reached the log.
    pub log_index: Index,
    /// The log's term runs, oldest first.
    pub runs: TermRuns<'a>,
}

/// A message that takes a server sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sequenced<'a> {
    pub number: ReportNo,
    /// Index, term and time of the log record that produced the message.
    pub stamp: Stamp,
    /// The fields stamped at send time.
    pub envelope: Envelope,
    /// True if the message is a retransmission.
    pub poss_resend: bool,
    pub body: SequencedBody<'a>,
}

/// The body of a sequenced message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SequencedBody<'a> {
    /// NotApplied.
    NotApplied(NotAppliedRange),
    /// BusinessMessageReject.
    BusinessReject(BusinessReject),
    /// ExecutionReport New.
    New(ExecNew),
    /// ExecutionReport Trade.
    Trade(ExecTrade),
    /// ExecutionReport Canceled.
    Canceled(ExecCanceled),
    /// ExecutionReport Replaced.
    Replaced(ExecReplaced),
    /// ExecutionReport Rejected.
    Rejected(ExecRejected),
    /// OrderCancelReject.
    CancelReject(CancelReject),
    /// OrderMassActionReport.
    MassAction(MassActionReport),
    /// ExecutionReport, ExecType Order Status.
    Status(ExecStatus),
    /// MarketDataSnapshotFullRefresh.
    MarketData(MarketDataSnapshot<'a>),
    /// ExecutionReport Triggered.
    Triggered(ExecTriggered),
    /// ExecutionReport Restated.
    Restated(ExecRestated),
    /// SteeringReport.
    Steering(SteeringReport),
}

/// MarketDataSnapshotFullRefresh: the top of one book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MarketDataSnapshot<'a> {
    /// The id of the request.
    pub md_req_id: MdReqId,
    /// The instrument.
    pub symbol: SymbolId,
    /// Bids, best first.
    pub bids: Levels<'a>,
    /// Asks, best first.
    pub asks: Levels<'a>,
}

/// A group's raw entries in the frame. Two values are equal if their bytes are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entries<'a> {
    bytes: &'a [u8],
    entry_bytes: usize,
}

impl<'a> Entries<'a> {
    pub(crate) fn iter<T: wire::Block + Copy + 'a>(self) -> impl ExactSizeIterator<Item = T> + 'a {
        self.bytes.chunks_exact(self.entry_bytes).map(|entry| {
            let (entry, _) = T::read_from_prefix(entry).expect("a decoded entry is whole");
            entry
        })
    }
}

/// Levels of one side of a book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Levels<'a>(Entries<'a>);

impl<'a> Levels<'a> {
    /// The levels, best first; at most `MD_DEPTH_MAX`.
    pub fn iter(self) -> impl ExactSizeIterator<Item = MdLevel> + 'a {
        self.0.iter().map(|entry: MdEntry| MdLevel {
            price: Price(entry.md_entry_px.get()),
            qty: Qty(entry.md_entry_size.get()),
        })
    }
}

/// The log's term runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TermRuns<'a>(Entries<'a>);

impl<'a> TermRuns<'a> {
    /// True if the log, which ends at `end`, has a record of `term` at `index` (SAFETY 19). A
    /// record before the oldest of these runs cannot be checked, and is assumed to be present.
    #[must_use]
    pub fn hold(self, term: Term, index: Index, end: Index) -> bool {
        let runs = self.iter().take_while(|run| run.first_index <= index);
        index <= end && runs.last().is_none_or(|run| run.term == term)
    }

    /// The runs, oldest first; at most [`TERM_RUNS_MAX`].
    pub fn iter(self) -> impl ExactSizeIterator<Item = TermRun> + 'a {
        self.0.iter().map(|entry: TermRunEntry| TermRun {
            term: Term(entry.run_term.get()),
            first_index: Index(entry.first_index.get()),
        })
    }
}

/// True if this sequenced frame has the rule [`MEMORY_CODE`].
#[must_use]
pub fn is_from_memory(frame: &crate::frame::Frame<'_>) -> bool {
    frame.block.get(core::mem::offset_of!(wire::Common, ack_rule)) == Some(&MEMORY_CODE)
}
