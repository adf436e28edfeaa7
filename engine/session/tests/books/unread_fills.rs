//! A session with a fill that its client has not had is safe from other firms.

use crate::differential_harness::{Cluster, SYMBOL, plan, zeroed};
use crate::venue_fixture::{SECOND, admit_firms, bust, firm, key, order};
use gavel_types::Side::{Buy, Sell};
use gavel_types::*;

fn leave(venue: &mut Cluster, client: u8) {
    let cause = DisconnectCause::PeerClosed;
    let gone = DisconnectSession { conn: ConnId(client.into()), cause, ..zeroed() };
    venue.apply(Command::disconnect(SessionSlot::NONE, SeqNo(0), &gone));
}

fn is_known(venue: &Cluster, client: u8) -> bool {
    venue.fast.slot(&SessionUuid([client; 16])).is_some()
}

/// Opens and leaves a session for each client.
fn churn(venue: &mut Cluster, firm: u64, clients: std::ops::Range<u8>) {
    for client in clients {
        venue.connect(client, firm, 0);
        assert!(is_known(venue, client), "client {client} found no room");
        leave(venue, client);
    }
}

/// A venue of 8 slots, in which the order of client 1 has filled after it left.
fn with_unread_fill() -> Cluster {
    let mut venue = admit_firms(Cluster::with_slots(plan(&[SYMBOL]), 8));
    venue.enter(1, order(1, Buy, 5, 0));
    leave(&mut venue, 1);
    venue.enter(2, order(1, Sell, 5, 0));
    venue.restart();
    venue
}

/// Lets client 1 prove that it has all its reports, and leave again.
fn read_all(venue: &mut Cluster) {
    let uuid = SessionUuid([1; 16]);
    let session = venue.fast.sessions()[venue.fast.slot(&uuid).unwrap().0 as usize];
    let asked = EstablishSession {
        uuid,
        conn: ConnId(1),
        key_id: 1,
        last_term: venue.term,
        last_index: Index(1),
        last_number: ReportNo(session.next_number.0 - 1),
        reads_notices: 1,
        ..zeroed()
    };
    venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &asked));
    leave(venue, 1);
}

#[test]
fn another_firms_scripts_evict_a_session_only_after_its_client_has_had_its_fills() {
    let mut venue = with_unread_fill();
    churn(&mut venue, 2, 10..60);
    assert!(is_known(&venue, 1));
    read_all(&mut venue);
    venue.restart();
    assert_eq!(venue.fast.sessions()[0].unread_fill, ReportNo(0));
}

#[test]
fn a_bust_is_kept_like_a_fill() {
    let mut venue = with_unread_fill();
    read_all(&mut venue);
    venue.must(|draft| bust(draft, 1));
    assert_ne!(venue.fast.sessions()[0].unread_fill, ReportNo(0));
}

#[test]
fn the_abandoned_sessions_of_one_firm_keep_no_other_out() {
    let mut venue = with_unread_fill();
    for client in 10..16 {
        venue.connect(client, 1, 0);
        venue.enter(client, order(1, Buy, 5, 0));
        leave(&mut venue, client);
        venue.enter(2, order(client.into(), Sell, 5, 0));
    }
    churn(&mut venue, 2, 20..30);
    assert_eq!([1, 10, 11, 12, 13, 14, 15].iter().filter(|it| is_known(&venue, **it)).count(), 6);
}

#[test]
fn a_session_whose_last_order_fills_just_before_its_expiry_stays_for_another_period() {
    let mut venue = admit_firms(Cluster::with_slots(plan(&[SYMBOL]), 8));
    let regime = venue.fast.regime().stored();
    let start = AdminStart { idle_expiry_ms: 10_000, regime, ..zeroed() };
    venue.enter(1, order(1, Buy, 5, 0));
    venue.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
    venue.now = Nanos(9 * SECOND);
    venue.connect(3, 2, 0);
    venue.enter(3, order(1, Sell, 5, 0));
    for (second, stays) in [(11, true), (20, true), (22, false)] {
        venue.now = Nanos(second * SECOND);
        venue.apply(Command::tick());
        venue.restart();
        assert_eq!(is_known(&venue, 1), stays, "after {second} s");
    }
}

#[test]
fn the_abandoned_sessions_of_many_firms_keep_no_other_out() {
    let mut venue = admit_firms(Cluster::with_slots(plan(&[SYMBOL]), 16));
    for id in 3..=7 {
        let of = FirmId(id.into());
        venue.must(|draft| {
            draft.firm(of, &firm(id, StpInstruction::Default)).key(id.into(), &key(id), "");
            draft.accounts(of, &[Account(10 * u32::from(id))])
        });
    }
    for client in 10..24 {
        venue.connect(client, 3 + u64::from(client % 5), 0);
        venue.enter(client, order(1, Buy, 5, 0));
        leave(&mut venue, client);
        venue.enter(2, order(client.into(), Sell, 5, 0));
    }
    churn(&mut venue, 1, 30..32);
}

#[test]
fn a_client_that_says_terminate_has_had_its_fills() {
    let mut venue = admit_firms(Cluster::with_slots(plan(&[SYMBOL]), 8));
    venue.enter(1, order(1, Buy, 5, 0));
    venue.enter(2, order(1, Sell, 5, 0));
    let cause = DisconnectCause::Terminated;
    let gone = DisconnectSession { conn: ConnId(1), cause, ..zeroed() };
    venue.apply(Command::disconnect(SessionSlot::NONE, SeqNo(0), &gone));
    leave(&mut venue, 2);
    assert_eq!([0, 1].map(|at| venue.fast.sessions()[at].unread_fill.0), [0, 2]);
}
