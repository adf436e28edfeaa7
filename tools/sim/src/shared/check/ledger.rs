//! Checks that a report never changes: the same number has the same bytes, across all crashes.
//!
//! The ledger keeps a hash of every sequenced frame that a client receives, without the fields that
//! are set at send time (envelope, PossResend). A resent report must have the same hash, and so
//! must the report that the surviving log produces.
//!
//! The oracle is the reference state machine, applied to the log on disk.
//!
//! Inputs -> outputs: frames -> verdicts; the session's reports in order, to [`Once`].
//! Not here: the reports that the log produces (oracle.rs).
//! Source: SAFETY 8 and 20; reports are a function of the log.

use super::once::{Asked, AskedFor, Says, answer_of};
use super::{Once, Oracle, Sights, Verdict, Violation};
use crate::shared::habits::{asks_for_quorum, takes_memory};
use crate::shared::timeline::{Happened, Timeline};
use gavel_types::{AckRule, Index, LogId, Nanos, Term};
use gavel_wire::frame::{RECEIVE_TIME_VERSION, split_server};
use gavel_wire::server::Reads;
use gavel_wire::server::{
    self, Envelope, MAX_SERVER_FRAME_BYTES, NoticeBody, SequencedBody, ServerMessage, reenvelope,
};
use std::ops::RangeInclusive;
use xxhash_rust::xxh3::xxh3_64;

const CHECKER: &str = "ledger";

/// The envelope that replaces each frame's own before hashing.
pub(super) const ENVELOPE: Envelope =
    Envelope { sender_term: Term(0), commit: Index(0), rule: AckRule::Local };

#[derive(Clone, Copy, Debug)]
struct SeenReport {
    /// The hash of the frame without ReceiveTime.
    hash: u64,
    /// ReceiveTime, if the frame has the field; 0 if it is null.
    received: Option<Nanos>,
    index: Index,
    term: Term,
    says: Says,
}

/// The reports that one session received.
#[derive(Debug, Default)]
pub struct SessionLedger {
    /// Indexed by report number minus 1.
    told: Vec<Option<SeenReport>>,
    /// The count of reports received without a gap.
    walked: usize,
    /// Numbers that the oracle has not confirmed.
    unconfirmed: Vec<u64>,
    /// Matches these reports with the session's requests.
    pub once: Once,
}

/// The reports that all sessions received.
#[derive(Debug, Default)]
pub struct Ledger {
    sessions: Vec<SessionLedger>,
    /// Reports may be rolled back, if the client is told.
    pub may_roll_back: bool,
    /// For each rollback that a client was told of: the records among which it has begun.
    pub rolled_back: Vec<RangeInclusive<Index>>,
    /// A restore may undo the beginning of a session.
    pub may_lose_sessions: bool,
    /// Under the rule `memory`: the newest record that any disk has had.
    pub on_disk: Option<LogId>,
}

impl Ledger {
    /// A session's ledger.
    pub fn session(&mut self, client: usize) -> &mut SessionLedger {
        if self.sessions.len() <= client {
            self.sessions.resize_with(client + 1, SessionLedger::default);
        }
        &mut self.sessions[client]
    }

    /// Records a complete frame that a client received.
    pub fn on_frame(
        &mut self,
        client: usize,
        frame: &[u8],
        timeline: &mut Timeline,
        sights: &mut Sights,
    ) -> Verdict {
        let Ok(Some(split)) = split_server(frame) else {
            return fail(format!("client {client} received what is no frame"));
        };
        let report = match server::decode(&split) {
            Ok(ServerMessage::Sequenced(report)) => report,
            Ok(other) => {
                sights.see(unsequenced(&other));
                return Ok(());
            }
            Err(fault) => return fail(format!("client {client} received no message: {fault:?}")),
        };
        sights.see(sequenced(&report.body));
        let is_from_memory = server::is_from_memory(&split);
        sights.see(if is_from_memory { "met memory" } else { met(report.envelope.rule) });
        let is_on_disk = self.on_disk.is_none_or(|newest| LogId::from(report.stamp) <= newest);
        let is_allowed = if is_from_memory { takes_memory(client) } else { is_on_disk };
        if !is_allowed {
            return fail(format!("client {client} counts on a disk for {}", report.stamp.index));
        }
        let is_strict = self.on_disk.is_some() && asks_for_quorum(client);
        if is_strict && report.stamp.index > report.envelope.commit {
            return fail(format!("client {client} asked for a commit of {}", report.stamp.index));
        }
        if report.poss_resend {
            sights.see("sent again");
        }
        let mut bare = [0; MAX_SERVER_FRAME_BYTES];
        bare[..frame.len()].copy_from_slice(frame);
        reenvelope(&mut bare[..frame.len()], &ENVELOPE, false);
        let number = report.number.0;
        let index = report.stamp.index;
        let has_field = split.version >= RECEIVE_TIME_VERSION;
        let received = has_field.then(|| server::decode_receive_time(&split).unwrap_or_default());
        let bytes =
            if has_field { server::retell(&mut bare, Reads::OrdersAndMoney) } else { frame.len() };
        let hash = xxh3_64(&bare[..bytes]);
        timeline.note(Happened::Received { client, number, hash });
        let says = match server::decode_notice(&split) {
            Ok(NoticeBody::InstrumentsEnd(end)) => {
                Says::Answered(Asked { kind: AskedFor::MarketData, name: end.request_id })
            }
            Ok(NoticeBody::OpenOrdersEnd(end)) => {
                Says::Answered(Asked { kind: AskedFor::MarketData, name: end.request_id })
            }
            Ok(NoticeBody::MassQuoteAck(ack)) => {
                sights.see("a mass quote is answered");
                Says::Answered(Asked { kind: AskedFor::MarketData, name: ack.quote_id })
            }
            Ok(NoticeBody::Protection(trip)) if trip.request_id == 0 => {
                sights.see("a protection trips");
                Says::Nothing
            }
            Ok(NoticeBody::Protection(state)) => {
                Says::Answered(Asked { kind: AskedFor::MarketData, name: state.request_id })
            }
            Ok(_) => Says::Nothing,
            Err(_) => answer_of(&report.body),
        };
        let told = SeenReport { hash, received, index, term: report.stamp.term, says };
        self.session(client).write(client, number, told)
    }

    /// Compares the received reports with those that the log produces.
    pub fn confirm(&mut self, oracle: &Oracle) -> Verdict {
        for (client, ledger) in self.sessions.iter_mut().enumerate() {
            for number in core::mem::take(&mut ledger.unconfirmed) {
                let told = ledger.told[number as usize - 1].expect("what is unconfirmed was told");
                let given = oracle.report(client, number);
                let is_told =
                    |(hash, time)| hash == told.hash && told.received.is_none_or(|it| it == time);
                if !given.is_some_and(is_told) {
                    let how = if given.is_none() { "has no such report" } else { "says otherwise" };
                    return fail(format!(
                        "client {client} was told report {number} of record {}.{}, and the log \
                         that survived (to record {}) {how}",
                        told.term,
                        told.index,
                        oracle.applied()
                    ));
                }
            }
        }
        Ok(())
    }
}

impl SessionLedger {
    fn write(&mut self, client: usize, number: u64, told: SeenReport) -> Verdict {
        if number == 0 {
            return fail(format!("client {client} received a report without a number"));
        }
        let at = number as usize - 1;
        if self.told.len() <= at {
            self.told.resize(at + 1, None);
        }
        if let Some(before) = self.told[at] {
            let is_other_time = before.received.zip(told.received).is_some_and(|(a, b)| a != b);
            if before.hash != told.hash || is_other_time {
                return fail(format!(
                    "client {client} was told report {number} twice, of record {}.{} and of {}.{}, \
                     and not the same",
                    before.term, before.index, told.term, told.index
                ));
            }
            return Ok(());
        }
        self.told[at] = Some(told);
        self.unconfirmed.push(number);
        while let Some(Some(told)) = self.told.get(self.walked) {
            self.walked += 1;
            let verdict = self.once.on_report(self.walked as u64, told.says);
            verdict
                .map_err(|v| Violation::new(v.checker, format!("client {client}: {}", v.what)))?;
        }
        Ok(())
    }

    /// The SDK declared the reports before number `until` lost.
    pub fn skip(&mut self, until: u64) {
        self.walked = self.walked.max(until as usize - 1);
        self.once.on_loss();
    }

    /// Call when a connection ends. Reports after a gap were never delivered to the application, so
    /// they may be rolled back without notice.
    pub fn forget_undelivered(&mut self) {
        self.roll_back(self.walked as u64);
        self.told.truncate(self.walked);
    }

    /// The client was told that its reports after this number were rolled back.
    pub fn roll_back(&mut self, surviving: u64) {
        self.unconfirmed.retain(|number| *number <= surviving);
    }

    /// The count of reports received without a gap.
    #[must_use]
    pub fn walked(&self) -> u64 {
        self.walked as u64
    }
}

/// The observation's name for the acknowledgement rule that a report met.
fn met(rule: AckRule) -> &'static str {
    match rule {
        AckRule::Local => "met local",
        AckRule::Held => "met held",
        AckRule::Quorum => "met quorum",
    }
}

fn sequenced(body: &SequencedBody<'_>) -> &'static str {
    match body {
        SequencedBody::NotApplied(_) => "NotApplied",
        SequencedBody::BusinessReject(_) => "BusinessReject",
        SequencedBody::New(_) => "New",
        SequencedBody::Trade(_) => "Trade",
        SequencedBody::Canceled(_) => "Canceled",
        SequencedBody::Replaced(_) => "Replaced",
        SequencedBody::Rejected(_) => "Rejected",
        SequencedBody::CancelReject(_) => "CancelReject",
        SequencedBody::MassAction(_) => "MassAction",
        SequencedBody::Status(_) => "Status",
        SequencedBody::MarketData(_) => "MarketData",
        SequencedBody::Triggered(_) => "Triggered",
        SequencedBody::Restated(_) => "Restated",
        SequencedBody::Steering(_) => "Steering",
    }
}

fn unsequenced(message: &ServerMessage<'_>) -> &'static str {
    match message {
        ServerMessage::NegotiationResponse { .. } => "NegotiationResponse",
        ServerMessage::NegotiationReject { .. } => "NegotiationReject",
        ServerMessage::EstablishmentAck(_) => "EstablishmentAck",
        ServerMessage::EstablishmentReject { .. } => "EstablishmentReject",
        ServerMessage::Challenge { .. } => "Challenge",
        ServerMessage::FinishedReceiving { .. } => "FinishedReceiving",
        ServerMessage::Sequence { .. } => "Sequence",
        ServerMessage::Retransmission { .. } => "Retransmission",
        ServerMessage::RetransmitReject { .. } => "RetransmitReject",
        ServerMessage::Terminate { .. } => "Terminate",
        ServerMessage::IntakeStatus { .. } => "IntakeStatus",
        ServerMessage::Redirect { .. } => "Redirect",
        ServerMessage::NewLeader { .. } => "NewLeaderEvent",
        ServerMessage::UnsequencedHeartbeat => "UnsequencedHeartbeat",
        ServerMessage::PastFill(_) => "TradeCaptureReport",
        ServerMessage::FillsEnd(_) => "TradeCaptureReportEnd",
        ServerMessage::Sequenced(report) => sequenced(&report.body),
    }
}

fn fail(what: String) -> Verdict {
    Err(Violation::new(CHECKER, what))
}
