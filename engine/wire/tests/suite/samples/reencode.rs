//! Encodes a server's decoded message again.

use super::{framed, market_data_parts, negotiated};
use gavel_types::*;
use gavel_wire::client;
use gavel_wire::server::{self, MAX_SERVER_FRAME_BYTES, Sequenced, SequencedBody, ServerMessage};

/// The report that a sequenced message was made from.
pub(crate) fn parts_of(message: &Sequenced<'_>) -> Vec<Report> {
    let stamp = message.stamp;
    let slot = SessionSlot(3);
    let mut parts = match message.body {
        SequencedBody::NotApplied(body) => vec![Report::not_applied(stamp, slot, &body)],
        SequencedBody::BusinessReject(body) => vec![Report::business_reject(stamp, slot, &body)],
        SequencedBody::New(body) => vec![Report::exec_new(stamp, slot, &body)],
        SequencedBody::Trade(body) => vec![Report::exec_trade(stamp, slot, &body)],
        SequencedBody::Canceled(body) => vec![Report::exec_canceled(stamp, slot, &body)],
        SequencedBody::Replaced(body) => vec![Report::exec_replaced(stamp, slot, &body)],
        SequencedBody::Rejected(body) => vec![Report::exec_rejected(stamp, slot, &body)],
        SequencedBody::CancelReject(body) => vec![Report::cancel_reject(stamp, slot, &body)],
        SequencedBody::MassAction(body) => vec![Report::mass_action(stamp, slot, &body)],
        SequencedBody::Status(body) => vec![Report::exec_status(stamp, slot, &body)],
        SequencedBody::Triggered(body) => vec![Report::exec_triggered(stamp, slot, &body)],
        SequencedBody::Restated(body) => vec![Report::exec_restated(stamp, slot, &body)],
        SequencedBody::Steering(body) => vec![Report::steering(stamp, slot, &body)],
        SequencedBody::MarketData(body) => {
            let bids: Vec<_> = body.bids.iter().collect();
            let asks: Vec<_> = body.asks.iter().collect();
            market_data_parts(stamp, (body.md_req_id, body.symbol), &bids, &asks)
        }
    };
    parts.iter_mut().for_each(|part| part.number = message.number);
    parts
}

/// The frame of a server's message.
pub(crate) fn server_frame(message: &ServerMessage<'_>) -> Vec<u8> {
    use ServerMessage as M;
    let conn = ConnId(0);
    framed(MAX_SERVER_FRAME_BYTES, |out| match *message {
        M::PastFill(fill) => server::past_fill(&fill, out),
        M::FillsEnd(end) => server::fills_end(&end, out),
        M::NegotiationResponse { uuid, timestamp } => {
            server::negotiation_response(&negotiated(uuid, timestamp), out)
        }
        M::NegotiationReject { uuid, timestamp, code } => {
            let body = NegotiationRefused { uuid, conn, timestamp, code, reserved: [0; 7] };
            server::negotiation_reject(&body, out)
        }
        M::EstablishmentAck(ack) => {
            let body = EstablishmentAccepted {
                uuid: ack.uuid,
                conn,
                timestamp: ack.timestamp,
                next_number: ack.next_number,
                expected_seq: ack.expected_seq,
                client_next_seq: SeqNo(0),
                keepalive_ms: ack.keepalive_ms,
                finished: 0,
                takes_memos: 0,
                reserved: [0; 2],
            };
            server::establishment_ack(&body, &ack.runs.iter().collect::<Vec<_>>(), out)
        }
        M::EstablishmentReject(reject) => {
            let body = EstablishmentRefused {
                uuid: reject.uuid,
                conn,
                timestamp: reject.timestamp,
                code: reject.code,
                reserved: [0; 7],
                next_number: reject.next_number,
                expected_seq: reject.expected_seq,
                log_index: reject.log_index,
            };
            server::establishment_reject(&body, &reject.runs.iter().collect::<Vec<_>>(), out)
        }
        M::Challenge { nonce } => server::challenge(&nonce, out),
        M::FinishedReceiving { uuid, next } => {
            server::finished_receiving(&FlowFinished { conn, uuid, next_number: next }, out)
        }
        M::Sequence { next } => server::sequence(next, out),
        M::UnsequencedHeartbeat => client::encode_unsequenced_heartbeat(out),
        M::Retransmission { uuid, timestamp, next, count } => {
            server::retransmission(uuid, timestamp, next, count, out)
        }
        M::RetransmitReject { uuid, timestamp, oldest, code } => {
            server::retransmit_reject(uuid, timestamp, code, oldest, out)
        }
        M::Terminate { uuid, code } => server::terminate(uuid, code, out),
        M::IntakeStatus { state, reason } => server::intake_status(state, reason, out),
        M::Redirect { uuid, primary } => server::redirect(uuid, &primary, out),
        M::NewLeader { uuid, primary, runs } => {
            server::new_leader(uuid, &primary, &runs.iter().collect::<Vec<_>>(), out)
        }
        M::Sequenced(ref message) => {
            let bytes = server::encode_report(&parts_of(message), &message.envelope, out);
            server::reenvelope(&mut out[..bytes], &message.envelope, message.poss_resend);
            bytes
        }
    })
}
