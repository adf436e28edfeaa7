use super::*;
use crate::config::ClientConfig;
use crate::request::Limit;
use gavel_types::{
    AckRule, ClOrdId, ConnId, EstablishmentAccepted, ExecId, ExecNew, Index, NegotiationAccepted,
    OrdStatus, OrderId, OrderState, Price, Qty, Report, ReportNo, SessionSlot, Side, Stamp,
    SymbolId, TimeInForce,
};
use gavel_wire::frame::{MAX_CLIENT_FRAME_BYTES, split_server};
use gavel_wire::server::{self, Envelope, MAX_SERVER_FRAME_BYTES, TermRun};
use std::assert_matches;

const UUID: SessionUuid = SessionUuid([4; 16]);
const SLOT: SessionSlot = SessionSlot(0);
const NOW: Now = Now { mono: Nanos(1), utc: Nanos(50) };

fn bytes(encode: impl FnOnce(&mut [u8]) -> usize) -> Vec<u8> {
    let mut out = vec![0; MAX_SERVER_FRAME_BYTES];
    let length = encode(&mut out);
    out.truncate(length);
    out
}

/// The EstablishmentAck of a leader of this term, for an Establish with this timestamp.
fn ack(term: u64, timestamp: Nanos) -> Vec<u8> {
    let body = EstablishmentAccepted {
        uuid: UUID,
        conn: ConnId(1),
        timestamp,
        next_number: ReportNo(1),
        expected_seq: SeqNo(1),
        client_next_seq: SeqNo(1),
        keepalive_ms: 5_000,
        finished: 0,
        takes_memos: 0,
        reserved: [0; 2],
    };
    let run = TermRun { term: Term(term), first_index: Index(1) };
    bytes(|out| server::establishment_ack(&body, &[run], out))
}

/// The report that accepts the first order, in term 2.
fn accepted() -> Vec<u8> {
    let order = OrderState {
        order_id: OrderId(1),
        cl_ord_id: ClOrdId(1),
        price: Price(5),
        qty: Qty(1),
        leaves_qty: Qty(1),
        cum_qty: Qty(0),
        symbol: SymbolId(1),
        side: Side::Buy,
        ord_status: OrdStatus::New,
        detail: 0,
        reserved: 0,
    };
    let stamp = Stamp { index: Index(9), term: Term(2), time: Nanos(1) };
    let mut report = Report::exec_new(stamp, SLOT, &ExecNew { order, exec_id: ExecId(1) });
    report.number = ReportNo(1);
    let envelope = Envelope { sender_term: Term(2), commit: Index(9), rule: AckRule::Local };
    bytes(|out| server::encode_report(&[report], &envelope, out))
}

/// A session with a leader of term 2, and two orders in flight.
fn served() -> Initiator {
    let addr = "127.0.0.1:1".parse().unwrap();
    let mut session = Initiator::new(&ClientConfig::new(addr, UUID));
    session.on_connected(NOW);
    let body = NegotiationAccepted {
        uuid: UUID,
        conn: ConnId(1),
        timestamp: NOW.utc,
        slot: SLOT,
        reserved: [0; 4],
    };
    hear(&mut session, &bytes(|out| server::negotiation_response(&body, out)));
    hear(&mut session, &ack(2, NOW.utc));
    assert!(!session.awaits_answer());
    for id in 1..=2 {
        let order = Limit {
            cl_ord_id: ClOrdId(id),
            symbol: SymbolId(1),
            side: Side::Buy,
            price: Price(5),
            qty: Qty(1),
            time_in_force: TimeInForce::Gtc,
        };
        session.submit(&order.into(), NOW.utc).unwrap();
    }
    session.fill(NOW);
    assert!(session.awaits_answer());
    session
}

fn hear(session: &mut Initiator, said: &[u8]) {
    assert_eq!(session.on_bytes(NOW, said, &mut |_| {}), Ok(said.len()));
}

fn find(session: &Initiator, inquiry: &Inquiry, said: &[u8]) -> Finding {
    let frame = split_server(said).unwrap().unwrap();
    session.find(inquiry, &server::decode(&frame).unwrap())
}

#[test]
fn a_probe_answer_counts_only_with_a_newer_term_and_a_matching_timestamp() {
    let session = served();
    let later = Now { utc: Nanos(70), ..NOW };
    let (inquiry, length) =
        session.inquire(later, &Challenge::default(), &mut [0; MAX_CLIENT_FRAME_BYTES]);
    assert!(length > 0);
    assert_eq!(find(&session, &inquiry, &ack(3, later.utc)), Finding::Leads);
    assert_eq!(find(&session, &inquiry, &ack(2, later.utc)), Finding::Nothing, "the same leader");
    assert_eq!(find(&session, &inquiry, &ack(3, NOW.utc)), Finding::Nothing, "another question");
}

/// SAFETY 18: Establish must name the last delivered report, so that a node can detect a rollback.
#[test]
fn a_probe_answer_is_ignored_once_the_silent_node_has_sent_a_report() {
    let mut session = served();
    let (inquiry, _) =
        session.inquire(NOW, &Challenge::default(), &mut [0; MAX_CLIENT_FRAME_BYTES]);
    hear(&mut session, &accepted());
    assert!(session.awaits_answer(), "the second order");
    assert_eq!(find(&session, &inquiry, &ack(3, NOW.utc)), Finding::Nothing);
    let (inquiry, _) =
        session.inquire(NOW, &Challenge::default(), &mut [0; MAX_CLIENT_FRAME_BYTES]);
    assert_eq!(find(&session, &inquiry, &ack(3, NOW.utc)), Finding::Leads);
}

/// The kernel accepts connections for a stopped process, so the connect succeeds but Establish is
/// never answered.
#[test]
fn a_client_that_reconnects_to_a_stopped_standby_goes_back_to_its_leader() {
    let mut session = served();
    session.on_disconnected(crate::DisconnectReason::PeerClosed);
    session.on_connected(NOW);
    assert!(session.awaits_answer());
    let (inquiry, _) =
        session.inquire(NOW, &Challenge::default(), &mut [0; MAX_CLIENT_FRAME_BYTES]);
    assert_eq!(find(&session, &inquiry, &ack(2, NOW.utc)), Finding::Leads);
    assert_eq!(find(&session, &inquiry, &ack(1, NOW.utc)), Finding::Nothing, "a deposed leader");
}

/// A node that is still recovering its log sends no challenge.
#[test]
fn a_client_with_a_key_asks_elsewhere_while_it_waits_for_the_challenge() {
    let mut session = served();
    session.config.key = Some(crate::Key::from_seed(&[1; 32]));
    session.on_disconnected(crate::DisconnectReason::PeerClosed);
    session.on_connected(NOW);
    assert!(session.awaits_answer());
}

#[test]
fn a_new_session_leaves_a_stopped_node_and_negotiates_with_the_leader() {
    let mut session = Initiator::new(&ClientConfig::new("127.0.0.1:1".parse().unwrap(), UUID));
    session.on_connected(NOW);
    assert!(session.awaits_answer());
    let (inquiry, _) =
        session.inquire(NOW, &Challenge::default(), &mut [0; MAX_CLIENT_FRAME_BYTES]);
    let body = gavel_types::EstablishmentRefused {
        uuid: UUID,
        conn: ConnId(1),
        timestamp: NOW.utc,
        code: gavel_types::EstablishmentRejectCode::Unnegotiated,
        reserved: [0; 7],
        next_number: ReportNo(0),
        expected_seq: SeqNo(0),
        log_index: Index(5),
    };
    let run = TermRun { term: Term(2), first_index: Index(1) };
    let refusal = bytes(|out| server::establishment_reject(&body, &[run], out));
    assert_eq!(find(&session, &inquiry, &refusal), Finding::Leads);
    session.on_disconnected(crate::DisconnectReason::PeerClosed);
    session.go_over(NOW, &inquiry);
    hear(&mut session, &refusal);
    assert_matches!(session.state, State::Negotiating { .. });
}

#[test]
fn a_negotiate_on_an_adopted_connection_signs_that_connections_challenge() {
    let config = ClientConfig::new("127.0.0.1:1".parse().unwrap(), UUID);
    let config = ClientConfig { key: Some(crate::Key::from_seed(&[7; 32])), ..config };
    let [mut direct, mut adopting] = [(); 2].map(|()| Initiator::new(&config));
    direct.on_connected(NOW);
    hear(&mut direct, &bytes(|out| server::challenge(&[9; 32], out)));
    let (inquiry, _) = adopting.inquire(
        NOW,
        &Challenge { nonce: [9; 32], venue: None },
        &mut [0; MAX_CLIENT_FRAME_BYTES],
    );
    adopting.go_over(NOW, &inquiry);
    adopting.negotiate(NOW);
    assert_eq!(adopting.transmit(), direct.transmit());
}
