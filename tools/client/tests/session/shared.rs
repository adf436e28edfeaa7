//! Scripted tests of memos, and of a session that passes between processes.

use crate::client_side::{ClientSide, SeenEvent, config, numbers, order};
use crate::scripted::{
    SLOT, ack, negotiated, new, reestablish, requests, retransmission, sequenced, stamp,
};
use gavel_client::NoticeBody;
use gavel_types::{Memo, Report, ReportNo, SeqNo};
use gavel_wire::client::ClientMessage;

const MEMO: Memo = Memo { bytes: [9; 88] };

/// A client that has taken over a session in which another sent 4 messages and got 10 reports.
fn taken_over() -> ClientSide {
    let mut client = ClientSide::new(&config());
    client.initiator.share_session();
    client.connect();
    for answer in [negotiated(), ack(11, 5)] {
        client.sent();
        client.receive(&answer).unwrap();
    }
    assert_eq!(client.events(), [SeenEvent::Established { next_seq: 5, resent: 0, missing: 0 }]);
    assert_eq!(requests(&client.sent()), []);
    client
}

fn memo(number: u64) -> Vec<u8> {
    sequenced(number, 1, Report::memo(stamp(number), SLOT, &MEMO))
}

#[test]
fn a_memo_is_answered_by_its_report_and_a_replayed_one_answers_nothing() {
    let mut client = taken_over();
    assert_eq!(client.initiator.submit_memo(&MEMO), Ok(SeqNo(5)));
    assert_eq!(client.sent(), [ClientMessage::Memo(MEMO)]);
    client.receive(&memo(11)).unwrap();
    assert_eq!(client.initiator.take_notice().map(|it| it.body), Some(NoticeBody::Memo(MEMO)));
    assert_eq!(client.initiator.in_flight(), 0);
    client.submit(&order(1));
    assert!(client.initiator.replay_from(ReportNo(10)));
    assert!(!client.initiator.replay_from(ReportNo(1)), "one replay at a time");
    assert_eq!(requests(&client.sent()), [(10, 2)]);
    client.receive(&[new(12, 1), retransmission(10, 2), new(10, 77), memo(11)].concat()).unwrap();
    assert_eq!((numbers(&client.events()), client.initiator.in_flight()), (vec![10, 12], 0));
}

#[test]
fn a_shared_session_sends_nothing_again_since_another_process_may_have_used_the_numbers() {
    for expected in [5, 6, 40] {
        let mut client = taken_over();
        client.initiator.submit_memo(&MEMO).unwrap();
        client.submit(&order(1));
        client.sent();
        reestablish(&mut client);
        client.receive(&ack(11, expected)).unwrap();
        let established = SeenEvent::Established { next_seq: expected, resent: 0, missing: 0 };
        assert_eq!(client.events(), [established]);
        assert!(client.sent().iter().all(|it| matches!(it, ClientMessage::Sequence { .. })));
        assert_eq!(client.submit(&order(2)), SeqNo(expected));
    }
}

#[test]
fn a_session_of_billions_of_messages_is_taken_over_in_jumps_that_the_engine_allows() {
    use gavel_types::limits::GAP_MAX;
    let mut client = ClientSide::new(&config());
    client.connect();
    for answer in [negotiated(), ack(1, 2 * GAP_MAX + 9)] {
        client.sent();
        client.receive(&answer).unwrap();
    }
    let jumps = [GAP_MAX + 1, 2 * GAP_MAX + 1, 2 * GAP_MAX + 9];
    assert_eq!(client.sent(), jumps.map(|it| ClientMessage::Sequence { next_seq: SeqNo(it) }));
}
