//! Cluster scripts: nodes disagree about the leader.

use crate::client_side::{ClientSide, SeenEvent, UUID, config, last, numbers, order};
use crate::scripted::{ack_of, bytes, established, new, new_from, reestablish, refused_at};
use gavel_client::DisconnectReason;
use gavel_types::{EstablishmentRejectCode, SeqNo, Term};
use gavel_wire::client::ClientMessage;
use gavel_wire::server::{self, Primary, TERMS_PER_GENERATION};
use std::assert_matches;
use std::net::SocketAddr;

fn node(n: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, n], 9_010))
}

fn primary(n: u8, term: u64) -> Primary {
    Primary { address: node(n), term: Term(term), generation: server::generation_of(Term(term)) }
}

fn redirect(n: u8, term: u64) -> Vec<u8> {
    bytes(|out| server::redirect(UUID, &primary(n, term), out))
}

fn new_leader(n: u8, term: u64) -> Vec<u8> {
    bytes(|out| server::new_leader(UUID, &primary(n, term), &[], out))
}

/// Reconnects, and feeds the client the node's answer.
fn ask(client: &mut ClientSide, answer: &[u8]) -> Result<(), DisconnectReason> {
    reestablish(client);
    client.receive(answer)
}

#[test]
fn a_redirect_is_accepted_in_every_session_state() {
    let mut fresh = ClientSide::new(&config());
    fresh.connect();
    assert_eq!(fresh.receive(&redirect(2, 5)), Err(DisconnectReason::Redirected(node(2))));
    let mut client = established();
    assert_eq!(client.receive(&new_leader(3, 5)), Err(DisconnectReason::NewLeader(node(3))));
    assert_eq!(ask(&mut client, &redirect(2, 6)), Err(DisconnectReason::Redirected(node(2))));
    let heard = client.initiator.cluster();
    assert_eq!((heard.term, heard.redirects, heard.new_leaders), (Term(6), 1, 1));
    assert!(client.initiator.over().is_none(), "none of it is the end");
}

/// SAFETY 8, 16.
#[test]
fn a_node_with_an_older_term_or_generation_is_treated_as_deposed() {
    let mut client = established();
    assert!(client.receive(&new_leader(3, 5)).is_err());
    assert_eq!(ask(&mut client, &redirect(1, 4)), Err(DisconnectReason::Deposed));
    let next = TERMS_PER_GENERATION;
    assert!(ask(&mut client, &redirect(2, next)).is_err());
    assert_eq!(ask(&mut client, &redirect(1, 900)), Err(DisconnectReason::Deposed));
    assert_eq!(ask(&mut client, &ack_of(1, 1, &[(1, 900)])), Err(DisconnectReason::Deposed));
    assert_eq!(client.initiator.cluster().deposed, 3);
    assert_eq!(client.initiator.cluster().generation, 1);
    client.now.mono.0 += 60_000_000_000;
    let late = ask(&mut client, &ack_of(1, 1, &[(1, 900)]));
    assert_eq!(late, Err(DisconnectReason::Deposed), "a cluster that was replaced stays so");
    ask(&mut client, &ack_of(1, 1, &[(1, 900), (40, next)])).unwrap();
}

/// A deposed leader might report a rollback of records that the new leader has.
#[test]
fn only_a_log_of_the_newest_term_can_roll_back() {
    let mut client = established();
    client.submit(&order(1));
    client.sent();
    client.receive(&new_from(1, 1, 5)).unwrap();
    client.events();
    let code = EstablishmentRejectCode::RolledBack;
    let lost = refused_at(code, 1, 500, &[(1, 4)]);
    assert_eq!(ask(&mut client, &lost), Err(DisconnectReason::Deposed));
    assert_eq!(client.events(), []);
    // A deposed leader soon falls silent. A node that still answers so after the timeout runs on a
    // restored older copy.
    client.now.mono.0 += 11_000_000_000;
    assert_eq!(ask(&mut client, &lost), Err(DisconnectReason::RolledBack));
    assert_matches!(client.events()[..], [SeenEvent::RolledBack(..)]);
}

/// SAFETY 18: acknowledged orders that were lost are listed, and unacknowledged ones are resent.
#[test]
fn a_new_leader_that_lacks_the_tail_names_it_and_gets_the_rest_again() {
    let mut client = established();
    for id in 1..=4 {
        client.submit(&order(id));
    }
    client.sent();
    for id in 1..=3 {
        client.receive(&new(id, id)).unwrap();
    }
    client.events();
    assert!(client.receive(&new_leader(2, 2)).is_err());
    // Records 101 to 103 hold the answered orders; the new leader's term begins at 102.
    let told = refused_at(EstablishmentRejectCode::RolledBack, 2, 500, &[(1, 1), (102, 2)]);
    let reason = ask(&mut client, &told).unwrap_err();
    let lost = SeenEvent::RolledBack(last(1, 103, 3), last(1, 101, 1), vec![2, 3], true);
    assert_eq!(client.events(), [lost]);
    client.disconnect(reason);
    client.initiator.confirm_rollback();
    client.connect();
    client.sent();
    client.receive(&ack_of(2, 2, &[(1, 1), (102, 2)])).unwrap();
    let sent = client.sent();
    let again =
        [ClientMessage::Sequence { next_seq: SeqNo(2) }, ClientMessage::Application(order(4))];
    assert_eq!(sent, again, "acknowledged orders are the application's to repeat");
    assert!(client.events().contains(&SeenEvent::Renumbered { from: 4, to: 2, count: 1 }));
    client.receive(&new_from(2, 4, 2)).unwrap();
    assert_eq!(numbers(&client.events()), [2]);
}

#[test]
fn an_older_history_of_the_same_generation_stays_refused() {
    let mut client = established();
    ask(&mut client, &ack_of(1, 1, &[(1, 1), (40, 1 << 20)])).unwrap();
    for _ in 0..2 {
        assert_eq!(ask(&mut client, &ack_of(1, 1, &[(1, 2)])), Err(DisconnectReason::Deposed));
        client.now.mono.0 += 60_000_000_000;
    }
}

#[test]
fn a_client_leaves_and_refuses_all_but_the_required_history() {
    let mut client = established();
    client.initiator.require_history(Some(Term(1 << 20)));
    assert_eq!(client.initiator.on_timer(client.now), Err(DisconnectReason::Deposed));
    let restored = ack_of(1, 1, &[(1, 1), (40, Term(1 << 21).for_history(false).0)]);
    assert_eq!(ask(&mut client, &restored), Err(DisconnectReason::Deposed));
    ask(&mut client, &ack_of(1, 1, &[(1, 1), (40, (1 << 20) + 1)])).unwrap();
}

#[test]
fn a_history_that_has_lost_nothing_continues_the_required_one() {
    let mut client = established();
    client.initiator.require_history(Some(Term(1)));
    let voided = ack_of(1, 1, &[(1, 1), (40, Term(1).after_void(true, 0).0)]);
    assert!(ask(&mut client, &voided).is_ok());
}
