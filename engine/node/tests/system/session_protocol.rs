//! The session protocol, tested with one well-behaved client.

use crate::support::{Client, Config, Heard, NO_HURRY_MS, NodeDir, client_frames, uuid};
use gavel_types::{
    BusinessRejectReason, EstablishmentRejectCode, NegotiationRejectCode, Qty, ReportNo,
    RetransmitRejectCode, SeqNo, Side, TerminationCode,
};
use gavel_wire::client::{Credentials, Establish, LastReport};
use gavel_wire::server::{SequencedBody, ServerMessage};
use std::assert_matches;
use std::time::{Duration, Instant};

const S: u32 = 1;

#[test]
fn a_session_negotiates_trades_terminates_and_resumes() {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let mut client = Client::begin(node.address, S);
    client.send(&client_frames::order(10, Side::Buy, client_frames::ticks(100), 10));
    assert_eq!(client.hear_report(1).answers(), Some(10));
    client.send(&client_frames::replace(11, 10, client_frames::ticks(101), 20));
    let heard = client.hear_report(2);
    let SequencedBody::Replaced(body) = heard.report().body else { panic!("{heard:?}") };
    assert_eq!((body.order.cl_ord_id.0, body.orig_cl_ord_id.0), (11, 10));
    client.send(&client_frames::market_data(5, 64));
    let heard = client.hear_report(3);
    let SequencedBody::MarketData(book) = heard.report().body else { panic!("{heard:?}") };
    let bids: Vec<_> = book.bids.iter().map(|level| (level.price, level.qty)).collect();
    assert_eq!((bids, book.asks.iter().count()), (vec![(client_frames::ticks(101), Qty(20))], 0));
    client.send(&client_frames::cancel(12, 11));
    let heard = client.hear_report(4);
    assert_matches!(heard.report().body, SequencedBody::Canceled(_), "{heard:?}");
    client.end();

    let (mut client, acked) = Client::resume(node.address, S, 5);
    assert_eq!((acked.next_number, acked.expected_seq), (5, 5));
    client.send(&client_frames::bid(13));
    assert_eq!(client.hear_report(5).answers(), Some(13));
    client.end();
    node.stop();
}

#[test]
fn a_message_that_the_node_does_not_know_is_answered_and_counted() {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let mut client = Client::begin(node.address, S);
    // An unknown template; a template that only servers send; an order without a side.
    let mut sideless = client_frames::bid(7);
    sideless[14 + 12] = 0;
    let cases = [
        (client_frames::of_template(199), BusinessRejectReason::UnsupportedMessageType, 0),
        (client_frames::of_template(110), BusinessRejectReason::UnsupportedMessageType, 0),
        (sideless, BusinessRejectReason::ConditionallyRequiredFieldMissing, 7),
    ];
    for ((bytes, reason, ref_id), seq) in cases.iter().zip(1..) {
        client.send(bytes);
        let heard = client.hear_report(seq);
        let SequencedBody::BusinessReject(body) = heard.report().body else { panic!("{heard:?}") };
        assert_eq!((body.reason, body.ref_id, body.ref_seq), (*reason, *ref_id, SeqNo(seq)));
    }
    client.send(&client_frames::bid(8));
    assert_eq!(client.hear_report(4).answers(), Some(8));
    client.end();
    let (client, acked) = Client::resume(node.address, S, 5);
    assert_eq!(acked.expected_seq, 5, "each took a number");
    client.end();
    node.stop();
}

#[test]
fn a_logon_of_schema_version_0_or_1_is_refused_and_the_operator_is_told_what_to_do() {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let establish = client_frames::establish(S, NO_HURRY_MS, 1, LastReport::default());
    for (version, mut logon) in [(1, client_frames::negotiate(S)), (0, establish)] {
        let mut client = Client::connect(node.address, S);
        gavel_wire::frame::set_version(&mut logon, version);
        client.send(&logon);
        client.hear_the_end(TerminationCode::Unrecognized);
    }
    node.wait_until_said("schema version 1 is too old. Generate the client's codec again");
}

#[test]
fn a_rejected_negotiate_or_establish_keeps_the_connection_open() {
    let place = NodeDir::new(&Config { sessions_max: 2, ..Config::default() });
    let node = place.start();
    let mut client = Client::connect(node.address, S);
    let refused = |heard: Heard| match heard.message() {
        ServerMessage::NegotiationReject { code, .. } => code,
        other => panic!("not a NegotiationReject: {other:?}"),
    };
    let refused_establish = |heard: Heard| match heard.message() {
        ServerMessage::EstablishmentReject(reject) => reject.code,
        other => panic!("not an EstablishmentReject: {other:?}"),
    };
    let signed = Credentials { public_key: [1; 32], ..Credentials::NONE };
    client.send(&client_frames::negotiate_with(S, signed));
    assert_eq!(refused(client.hear()), NegotiationRejectCode::Credentials);
    client.send(&client_frames::establish(S, NO_HURRY_MS, 1, LastReport::default()));
    assert_eq!(refused_establish(client.hear()), EstablishmentRejectCode::Unnegotiated);
    client.negotiate();
    client.send(&client_frames::establish(S, 99, 1, LastReport::default()));
    assert_eq!(refused_establish(client.hear()), EstablishmentRejectCode::KeepaliveInterval);
    // A connection is closed at its next attempt after three refusals.
    client.send(&client_frames::establish(S, NO_HURRY_MS, 1, LastReport::default()));
    client.hear_the_end(TerminationCode::InvalidState);

    let mut first = Client::connect(node.address, S);
    first.send(&client_frames::negotiate(S));
    assert_eq!(refused(first.hear()), NegotiationRejectCode::DuplicateId);
    assert_eq!(first.establish(1).next_number, 1);
    let mut second = Client::connect(node.address, S);
    second.send(&client_frames::establish(S, NO_HURRY_MS, 1, LastReport::default()));
    assert_eq!(refused_establish(second.hear()), EstablishmentRejectCode::AlreadyEstablished);
    second.end();

    let second = Client::begin(node.address, 2);
    let mut third = Client::connect(node.address, 3);
    third.send(&client_frames::negotiate(3));
    assert_eq!(refused(third.hear()), NegotiationRejectCode::NoRoom);
    // A disconnected session without orders is evicted.
    second.end();
    third.negotiate();
    first.end();
    node.stop();
}

#[test]
fn heartbeats_keep_a_session_and_silence_ends_it() {
    const KEEPALIVE_MS: u32 = 100;
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let mut client = Client::connect(node.address, S);
    client.negotiate();
    client.establish_with(KEEPALIVE_MS, 1, LastReport::default());
    let began = Instant::now();
    for beat in 0..8 {
        let heard = client.hear();
        let ServerMessage::Sequence { next } = heard.message() else { panic!("{heard:?}") };
        assert_eq!(next, ReportNo(1));
        client.send(&if beat % 2 == 0 {
            client_frames::sequence(1)
        } else {
            client_frames::heartbeat()
        });
    }
    assert!(began.elapsed() >= Duration::from_millis(700), "a beat comes once an interval");
    let silent = Instant::now();
    client.hear_the_end(TerminationCode::KeepaliveTimeout);
    let took = silent.elapsed();
    assert!(took > Duration::from_millis(150), "two intervals are allowed, and not {took:?}");
    assert!(took < Duration::from_secs(5), "silence was allowed for {took:?}");
    let (mut client, _) = Client::resume(node.address, S, 1);
    client.send(&client_frames::bid(1));
    client.hear_report(1);
    client.end();
    node.stop();
}

#[test]
fn skipped_numbers_are_reported_not_applied_and_duplicates_are_ignored() {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let mut client = Client::begin(node.address, S);
    let not_applied = |heard: &Heard| match heard.report().body {
        SequencedBody::NotApplied(range) => (range.from.0, range.count),
        other => panic!("not a NotApplied: {other:?}"),
    };
    client.send(&client_frames::bid(1));
    client.hear_report(1);
    client.send(&client_frames::sequence(5));
    assert_eq!(not_applied(&client.hear_report(2)), (2, 3));
    client.send(&client_frames::bid(5));
    assert_eq!(client.hear_report(3).answers(), Some(5));
    // Numbers 2, 3 and 4 were skipped and 5 was used: only 6 is new.
    client.send(&client_frames::sequence(2));
    for name in 2..=6 {
        client.send(&client_frames::bid(100 + name));
    }
    assert_eq!(client.hear_report(4).answers(), Some(106));
    client.end();
    let (mut client, acked) = Client::resume(node.address, S, 10);
    assert_eq!((acked.next_number, acked.expected_seq), (5, 7));
    assert_eq!(not_applied(&client.hear_report(5)), (7, 3));
    client.send(&client_frames::bid(110));
    assert_eq!(client.hear_report(6).answers(), Some(110));
    client.end();
    // A client that resumes below the expected number sends duplicates, which are ignored.
    let (mut client, acked) = Client::resume(node.address, S, 9);
    assert_eq!(acked.expected_seq, 11);
    for name in 9..=11 {
        client.send(&client_frames::bid(200 + name));
    }
    assert_eq!(client.hear_report(7).answers(), Some(211));
    client.end();
    node.stop();
}

#[test]
fn reports_are_sent_again_when_asked_for() {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let mut client = Client::begin(node.address, S);
    let live: Vec<Heard> = (1..=50)
        .map(|name| {
            client.send(&client_frames::bid(name));
            client.hear_report(name)
        })
        .collect();
    let identities = |heard: &[Heard]| heard.iter().map(Heard::identity).collect::<Vec<_>>();
    for (from, count) in [(1, 50), (1, 1), (50, 1), (20, 7)] {
        let again = client.hear_again(from, count);
        let first = from as usize - 1;
        assert_eq!(identities(&again), identities(&live[first..first + count as usize]));
    }
    for (from, count) in [(51, 1), (50, 2), (0, 1), (1, 0), (1, u64::MAX), (u64::MAX, u64::MAX)] {
        client.send(&client_frames::retransmit(S, from, count));
        let heard = client.hear_next();
        let expected = ServerMessage::RetransmitReject {
            uuid: uuid(S),
            timestamp: client_frames::TIMESTAMP,
            oldest: ReportNo(1),
            code: RetransmitRejectCode::OutOfRange,
        };
        assert_eq!(heard.message(), expected, "{count} from {from}");
    }
    // Two retransmit requests and an order in one write: the second request is rejected because the
    // first is under way, and the new report waits until the retransmission ends.
    let pair = [
        client_frames::retransmit(S, 1, 50),
        client_frames::retransmit(S, 1, 1),
        client_frames::bid(51),
    ]
    .concat();
    client.send(&pair);
    let heard = client.hear_next();
    assert_matches!(heard.message(), ServerMessage::Retransmission { .. }, "{heard:?}");
    let heard = client.hear();
    let ServerMessage::RetransmitReject { code, .. } = heard.message() else { panic!("{heard:?}") };
    assert_eq!(code, RetransmitRejectCode::RequestLimitExceeded);
    let again: Vec<Heard> = (0..50).map(|_| client.hear()).collect();
    assert_eq!(identities(&again), identities(&live));
    assert_eq!(client.hear().message(), ServerMessage::Sequence { next: ReportNo(51) });
    assert_eq!(client.hear_report(51).answers(), Some(51));
    client.end();
    // Retransmission also works on a new connection.
    let (mut client, acked) = Client::resume(node.address, S, 52);
    assert_eq!(acked.next_number, 52);
    assert_eq!(identities(&client.hear_again(1, 50)), identities(&live));
    client.end();
    node.stop();
}

#[test]
fn a_client_that_knows_more_than_the_log_is_told_that_it_was_rolled_back() {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let mut client = Client::begin(node.address, S);
    client.send(&client_frames::bid(1));
    let stamp = client.hear_report(1).report().stamp;
    client.end();
    let known = LastReport { term: stamp.term, index: stamp.index, number: ReportNo(1) };
    let mut wrong = [known; 3];
    wrong[0].index.0 += 1_000;
    wrong[1].term.0 += 1;
    wrong[2].number.0 += 1;
    let mut client = Client::connect(node.address, S);
    for last in wrong {
        client.send(&client_frames::establish(S, NO_HURRY_MS, 2, last));
        let heard = client.hear();
        let ServerMessage::EstablishmentReject(reject) = heard.message() else {
            panic!("{heard:?}")
        };
        assert_eq!(reject.code, EstablishmentRejectCode::RolledBack, "{last:?}");
        // SAFETY 18: the reject carries both flows' next numbers and the log's position and terms.
        assert_eq!((reject.next_number, reject.expected_seq), (ReportNo(2), SeqNo(2)));
        assert!(reject.log_index > stamp.index);
        assert_eq!(reject.runs.iter().len(), 1);
    }
    let mut client = Client::connect(node.address, S);
    assert_eq!(client.establish_with(NO_HURRY_MS, 2, known).next_number, 2);
    node.wait_until_said("A client was told of a rollback");
}

/// A client repeats Negotiate and Establish because the answer is late. Its connection stays open,
/// and no order is cancelled although it asked for cancel-on-disconnect.
#[test]
fn repeating_establish_on_a_connection_cancels_no_order() {
    const TIMES: usize = 40;
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let ask = Establish { cod_type: 1, ..client_frames::ask(S, 1) };
    let mut client = Client::connect(node.address, S);
    client.send(&[client_frames::negotiate(S), client_frames::negotiate(S)].concat());
    assert_matches!(client.hear().message(), ServerMessage::NegotiationResponse { .. });
    let heard = client.hear();
    let ServerMessage::NegotiationReject { code, .. } = heard.message() else {
        panic!("{heard:?}")
    };
    assert_eq!(code, NegotiationRejectCode::DuplicateId);
    client.send(&client_frames::establish_as(&ask).repeat(1 + TIMES));
    client.acked(NO_HURRY_MS);
    for _ in 0..TIMES {
        let heard = client.hear_next();
        let ServerMessage::EstablishmentReject(reject) = heard.message() else {
            panic!("{heard:?}")
        };
        assert_eq!(reject.code, EstablishmentRejectCode::AlreadyEstablished);
        assert_eq!((reject.uuid, reject.timestamp), (uuid(S), ask.timestamp));
    }
    client.send(&client_frames::bid(1));
    client.hear_report(1);
    client.send(&client_frames::establish_as(&Establish { cod_type: 0, keepalive_ms: 1, ..ask }));
    assert_matches!(client.hear_next().message(), ServerMessage::EstablishmentReject(_));
    client.send(&client_frames::status_of(1));
    let heard = client.hear_report(2);
    let SequencedBody::Status(status) = heard.report().body else { panic!("{heard:?}") };
    assert_eq!(status.order.leaves_qty, Qty(1), "the order is live");
    client.end();
    node.stop();
}

#[test]
fn a_field_that_an_order_of_its_kind_does_not_have_is_named() {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let mut client = Client::begin(node.address, S);
    // A limit order must have a null StopPx; 0 is a price.
    let mut frame = client_frames::bid(1);
    frame[14 + 32..14 + 40].fill(0);
    client.send(&frame);
    let heard = client.hear_report(1);
    let SequencedBody::BusinessReject(reject) = heard.report().body else { panic!("{heard:?}") };
    assert_eq!((reject.ref_tag, reject.ref_id), (99, 1));
    assert_eq!(reject.reason, BusinessRejectReason::ValueIncorrect);
    client.end();
    node.stop();
}
