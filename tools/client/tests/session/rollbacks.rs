//! Scripted tests of rollbacks, and of their confirmation.

use crate::client_side::{ClientSide, SeenEvent, config, last, numbers, order};
use crate::scripted::{
    ack, ack_of, established, negotiated, new, new_from, not_applied, reestablish, refused,
    refused_at,
};
use gavel_client::{DisconnectReason, LastReport, SubmitError};
use gavel_types::{EstablishmentRejectCode, Nanos, SeqNo};
use gavel_wire::client::ClientMessage;

#[test]
fn nothing_flows_after_a_rollback_until_it_is_confirmed() {
    let mut client = established();
    for id in 1..=3 {
        client.submit(&order(id));
    }
    client.sent();
    client.receive(&new(1, 1)).unwrap();
    client.receive(&new(2, 2)).unwrap();
    client.events();
    reestablish(&mut client);
    let told = refused_at(EstablishmentRejectCode::RolledBack, 2, 101, &[(1, 1)]);
    let reason = client.receive(&told).unwrap_err();
    client.disconnect(reason);
    let all = last(1, 102, 2);
    let kept = last(1, 101, 1);
    assert_eq!(client.events(), [SeenEvent::RolledBack(all, kept, vec![2], true)]);
    assert!(client.initiator.is_rolled_back());
    assert_eq!(client.initiator.submit(&order(9), Nanos(0)), Err(SubmitError::Halted));
    client.initiator.confirm_rollback();
    client.connect();
    let sent = client.sent();
    let [ClientMessage::Establish(message)] = sent[..] else { panic!("{sent:?}") };
    assert_eq!((message.next_seq, message.last), (SeqNo(1), kept));
    // The engine kept order 1 only; 2 was acknowledged and is not sent again, 3 is, as number 2.
    client.receive(&ack(2, 2)).unwrap();
    assert_eq!(
        client.events(),
        [
            SeenEvent::Renumbered { from: 3, to: 2, count: 1 },
            SeenEvent::Established { next_seq: 3, resent: 1, missing: 0 }
        ]
    );
    let sent = client.sent();
    let orders = sent.iter().filter(|sent| matches!(sent, ClientMessage::Application(_)));
    assert_eq!(orders.count(), 1, "{sent:?}");
    client.receive(&new(2, 3)).unwrap();
    assert_eq!((numbers(&client.events()), client.initiator.in_flight()), (vec![2], 0));
}

#[test]
fn a_log_that_never_heard_of_the_session_is_a_rollback() {
    let mut client = established();
    client.receive(&not_applied(1, 9, 1)).unwrap();
    reestablish(&mut client);
    let reason = client.receive(&refused(EstablishmentRejectCode::Unnegotiated)).unwrap_err();
    assert_eq!(reason, DisconnectReason::RolledBack);
    assert!(client.initiator.is_rolled_back());
}

#[test]
fn after_a_confirmed_rollback_nothing_old_is_left() {
    let mut client = established();
    client.submit(&order(1));
    client.sent();
    client.receive(&new_from(1, 1, 5)).unwrap();
    // Report 3 is buffered until report 2 arrives, which it never does: the log is rolled back.
    client.receive(&new_from(3, 99, 5)).unwrap();
    assert_eq!(numbers(&client.events()), [1]);
    reestablish(&mut client);
    let reason = client.receive(&refused(EstablishmentRejectCode::RolledBack)).unwrap_err();
    client.disconnect(reason);
    client.initiator.confirm_rollback();
    client.connect();
    client.receive(&ack(1, 1)).unwrap();
    client.submit(&order(7));
    client.submit(&order(8));
    client.sent();
    client.events();
    // The engine begins anew, in a lower term, with the same numbers.
    client.receive(&new_from(1, 7, 1)).unwrap();
    client.receive(&new_from(2, 8, 1)).unwrap();
    let events = client.events();
    assert_eq!(numbers(&events), [1, 2], "and nothing of before: {events:?}");
    assert_eq!(client.initiator.in_flight(), 0);
}

#[test]
fn a_restore_that_brings_lost_messages_back_is_a_rollback() {
    let [first, second] = [1 << 20, 2 << 20].map(|term| [(1, 1), (200, term)]);
    for expected in [2, 5] {
        let mut client = ClientSide::new(&config());
        client.connect();
        client.receive(&negotiated()).unwrap();
        client.receive(&ack_of(1, 1, &first)).unwrap();
        client.submit(&order(9));
        client.sent();
        client.events();
        reestablish(&mut client);
        let reason = client.receive(&ack_of(expected, expected, &second)).unwrap_err();
        client.disconnect(reason);
        let none = LastReport::default();
        assert_eq!(client.events(), [SeenEvent::RolledBack(none, none, vec![], true)]);
        client.initiator.confirm_rollback();
        client.connect();
        client.receive(&ack_of(expected, expected, &second)).unwrap();
        assert_eq!(client.events()[0], SeenEvent::Renumbered { from: 1, to: expected, count: 1 });
    }
}

#[test]
fn a_confirmation_holds_across_a_failover_and_not_for_another_history() {
    for is_restored in [false, true] {
        let mut client = established();
        for id in 1..=3 {
            client.submit(&order(id));
            client.sent();
            client.receive(&new(id, id)).unwrap();
        }
        reestablish(&mut client);
        let mut runs = vec![(1, 1), (102, 1 << 20)];
        let told = refused_at(EstablishmentRejectCode::RolledBack, 2, 102, &runs);
        let reason = client.receive(&told).unwrap_err();
        client.disconnect(reason);
        client.events();
        client.initiator.confirm_rollback();
        client.connect();
        let next = if is_restored { 3 } else { 2 };
        if is_restored {
            runs[1] = (103, 2 << 20);
            let reason = client.receive(&ack_of(next, next, &runs)).unwrap_err();
            client.disconnect(reason);
            let kept = last(1, 101, 1);
            assert_eq!(client.events(), [SeenEvent::RolledBack(kept, kept, vec![3], true)]);
            client.initiator.confirm_rollback();
            client.connect();
        }
        runs.push((110, runs[1].1 + 1));
        client.receive(&ack_of(next, next, &runs)).unwrap();
        assert!(client.initiator.is_established());
    }
}
