//! What the proxy has seen pass between the program and the nodes.
//!
//! Inputs -> outputs: frames of both directions -> the session's reports, and counts.
//! Invariants: a report is noted before the program can have it, and also if it is lost.

use gavel_types::{
    BusinessRejectReason, ClOrdId, EstablishmentRejectCode, Price, Qty, ReportNo, Side,
    TerminationCode, TrdMatchId,
};
use gavel_wire::client::{self, ClientMessage, Establish, LastReport};
use gavel_wire::frame::Frame;
use gavel_wire::server::{self, NoticeBody, Sequenced, SequencedBody, ServerMessage};
use std::collections::BTreeMap;

/// A report for which the program prints a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Execution {
    Accepted { id: ClOrdId, side: Side, qty: Qty, price: Price },
    Rejected { id: ClOrdId },
    Throttled { id: ClOrdId },
    Canceled { order: ClOrdId },
    Fill { order: ClOrdId, qty: Qty, price: Price, trade: TrdMatchId },
    Bust { trade: TrdMatchId },
}

impl Execution {
    fn of(frame: &Frame<'_>, report: &Sequenced<'_>) -> Option<Self> {
        if server::is_notice(frame.template) {
            let Ok(NoticeBody::Bust(bust)) = server::decode_notice(frame) else { return None };
            return Some(Self::Bust { trade: bust.trd_match_id });
        }
        Some(match report.body {
            SequencedBody::New(it) => Self::Accepted {
                id: it.order.cl_ord_id,
                side: it.order.side,
                qty: it.order.qty,
                price: it.order.price,
            },
            SequencedBody::Rejected(it) => Self::Rejected { id: it.order.cl_ord_id },
            SequencedBody::CancelReject(it) => Self::Rejected { id: it.cl_ord_id },
            SequencedBody::BusinessReject(it) => match it.reason {
                BusinessRejectReason::ThrottleLimitExceeded => {
                    Self::Throttled { id: ClOrdId(it.ref_id) }
                }
                _ => Self::Rejected { id: ClOrdId(it.ref_id) },
            },
            SequencedBody::Canceled(it) => Self::Canceled { order: it.order.cl_ord_id },
            SequencedBody::Trade(it) => Self::Fill {
                order: it.order.cl_ord_id,
                qty: it.last_qty,
                price: it.last_px,
                trade: it.trd_match_id,
            },
            _ => return None,
        })
    }

    /// The line that the program prints if the report has this number.
    pub(super) fn line(self, number: ReportNo) -> String {
        match self {
            Self::Accepted { id, .. } => format!("accepted {number} {id}"),
            Self::Rejected { id } | Self::Throttled { id } => format!("rejected {number} {id}"),
            Self::Canceled { order } => format!("canceled {number} {order}"),
            Self::Fill { order, qty, price, trade } => {
                format!("fill {number} {order} {qty} {} {trade}", price.0)
            }
            Self::Bust { trade } => format!("bust {number} {trade}"),
        }
    }
}

impl std::fmt::Display for Execution {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Accepted { id, side, qty, price } => {
                write!(f, "the acceptance of order {id} ({side:?} {qty} at {})", price.0)
            }
            Self::Rejected { id } => write!(f, "a reject of request {id}"),
            Self::Throttled { id } => write!(f, "the throttle's reject of request {id}"),
            Self::Canceled { order } => write!(f, "the cancel of order {order}"),
            Self::Fill { order, trade, .. } => write!(f, "order {order}'s fill in trade {trade}"),
            Self::Bust { trade } => write!(f, "the bust of trade {trade}"),
        }
    }
}

pub(super) struct Report {
    pub(super) position: LastReport,
    pub(super) execution: Option<Execution>,
    /// The venue's reason, if the report is a reject.
    pub(super) reason: Option<String>,
}

/// An Establish, and the schema version in its header.
#[derive(Clone, Copy)]
pub(super) struct Logon {
    pub(super) establish: Establish,
    pub(super) version: u16,
}

/// Counts of the program's messages.
#[derive(Clone, Copy, Default)]
pub(super) struct Sent {
    pub(super) requests: u64,
    pub(super) heartbeats: u64,
    pub(super) retransmit_requests: u64,
    pub(super) terminates: u64,
}

#[derive(Default)]
pub(super) struct Traffic {
    /// The reports that nodes have sent, and that no restore has undone.
    pub(super) reports: BTreeMap<ReportNo, Report>,
    /// The logons that a node has accepted, oldest first.
    pub(super) logons: Vec<Logon>,
    pub(super) sent: Sent,
    /// The last reject or Terminate of a node since the last accepted logon.
    pub(super) refusal: Option<String>,
    /// The first breach of the protocol by the program.
    pub(super) breach: Option<String>,
    /// Times that a node has found the program silent, although nothing was lost.
    pub(super) timeouts: u64,
}

/// The kinds of a node's frames on which the proxy acts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Report,
    /// Redirect or NewLeaderEvent, with the port that it names.
    Referral(u16),
    AlreadyEstablished,
    KeepaliveTimeout,
    Other,
}

impl Traffic {
    /// Notes a frame of the program. An Establish is kept in `logon` until a node answers it.
    pub(super) fn note_client(&mut self, frame: &Frame<'_>, logon: &mut Option<Logon>) {
        match client::decode(frame) {
            Ok(ClientMessage::Establish(establish)) => {
                *logon = Some(Logon { establish, version: frame.version });
            }
            Ok(ClientMessage::Application(_)) => self.sent.requests += 1,
            Ok(ClientMessage::Sequence { .. } | ClientMessage::UnsequencedHeartbeat) => {
                self.sent.heartbeats += 1;
            }
            Ok(ClientMessage::RetransmitRequest(_)) => self.sent.retransmit_requests += 1,
            Ok(ClientMessage::Terminate { .. }) => self.sent.terminates += 1,
            Ok(_) => {}
            Err(_) if client::decode_ack_rule_request(frame).is_some() => {}
            Err(_) if client::is_memory_request(frame) => {}
            Err(fault) => self.note_breach(format!("the program sent an invalid message: {fault}")),
        }
    }

    /// Notes a frame of a node. `logon` is the last Establish on its connection.
    pub(super) fn note_node(&mut self, frame: &Frame<'_>, logon: Option<Logon>) -> Kind {
        match server::decode(frame) {
            Ok(ServerMessage::Sequenced(report)) => {
                self.note_report(frame, &report);
                return Kind::Report;
            }
            Ok(
                ServerMessage::Redirect { primary, .. } | ServerMessage::NewLeader { primary, .. },
            ) => {
                self.refusal = Some("Redirect or NewLeaderEvent".into());
                return Kind::Referral(primary.address.port());
            }
            Ok(ServerMessage::EstablishmentAck(_)) => {
                self.logons.extend(logon);
                self.refusal = None;
            }
            Ok(ServerMessage::NegotiationReject { code, .. }) => {
                self.refusal = Some(format!("NegotiationReject {code:?}"));
            }
            Ok(ServerMessage::EstablishmentReject(reject)) => {
                self.refusal = Some(format!("EstablishmentReject {:?}", reject.code));
                if reject.code == EstablishmentRejectCode::AlreadyEstablished {
                    return Kind::AlreadyEstablished;
                }
            }
            Ok(ServerMessage::RetransmitReject { code, .. }) => {
                self.refusal = Some(format!("RetransmitReject {code:?}"));
            }
            Ok(ServerMessage::Terminate { code: TerminationCode::Finished, .. }) => {}
            Ok(ServerMessage::Terminate { code, .. }) => return self.note_terminate(code),
            _ => {}
        }
        Kind::Other
    }

    pub(super) fn note_breach(&mut self, what: String) {
        self.breach.get_or_insert(what);
    }

    fn note_terminate(&mut self, code: TerminationCode) -> Kind {
        self.refusal = Some(format!("Terminate {code:?}"));
        match code {
            TerminationCode::KeepaliveTimeout => return Kind::KeepaliveTimeout,
            TerminationCode::Unrecognized | TerminationCode::InvalidState => {
                self.note_breach(format!("a node ended the connection with Terminate {code:?}"));
            }
            _ => {}
        }
        Kind::Other
    }

    fn note_report(&mut self, frame: &Frame<'_>, report: &Sequenced<'_>) {
        let Sequenced { number, stamp, .. } = *report;
        let position = LastReport { term: stamp.term, index: stamp.index, number };
        let execution = Execution::of(frame, report);
        let reason = match report.body {
            _ if server::is_notice(frame.template) => None,
            SequencedBody::Rejected(it) => Some(format!("OrdRejReason {}", it.order.detail)),
            SequencedBody::CancelReject(it) => Some(format!("{:?}", it.reason)),
            SequencedBody::BusinessReject(it) => {
                Some(format!("{:?}, RefTagID {}", it.reason, it.ref_tag))
            }
            _ => None,
        };
        self.reports.insert(number, Report { position, execution, reason });
    }

    /// The number of the newest report; 0 if there is none.
    pub(super) fn last_report(&self) -> ReportNo {
        self.reports.keys().next_back().copied().unwrap_or_default()
    }
}
