//! A primary that falls silent while it owes answers, and whose connections do not break.

use crate::venue::{Role, TIMEOUT, UUID, Venue, leads, submit};
use gavel_client::{Client, ClientConfig, DisconnectReason, Event, Follow, Key};
use std::time::{Duration, Instant};

/// Long enough for several probes.
const A_WHILE: Duration = Duration::from_millis(150);

/// A venue whose first node leads in term 2 and falls silent, and its client with three orders in
/// flight. The other nodes still redirect to the first one.
fn silent(nodes: usize) -> (Venue, Client) {
    let mut venue = Venue::new(nodes);
    venue.nodes[0].role = leads(2);
    let all: Vec<usize> = (0..nodes).collect();
    let mut client = venue.client(&all, Follow::Configured);
    venue.run(&mut client, Client::is_established);
    falls_silent(&mut venue, &mut client);
    (venue, client)
}

fn falls_silent(venue: &mut Venue, client: &mut Client) {
    submit(client, 1..2);
    venue.run(client, |client| client.in_flight() == 0);
    for node in 1..venue.nodes.len() {
        venue.sends(node, 0, 2);
    }
    venue.nodes[0].role = Role::Silent;
    submit(client, 2..5);
    client.flush();
}

fn is_answered(client: &Client) -> bool {
    client.is_established() && client.in_flight() == 0
}

/// The ClOrdIDs of the orders in the log, in log order.
fn logged(venue: &Venue) -> Vec<u64> {
    venue.orders.iter().map(|(name, _)| name.0).collect()
}

#[test]
fn a_silent_primary_is_left_for_the_one_that_a_standby_names() {
    let (mut venue, mut client) = silent(3);
    venue.run(&mut client, |client| client.probes().asked >= 4);
    assert!(client.is_established(), "no node knows of another leader");
    venue.nodes[2].role = leads(3);
    venue.sends(1, 2, 3);
    assert_eq!(venue.run(&mut client, is_answered), [2, 3, 4]);
    assert_eq!(logged(&venue), [1, 2, 3, 4], "sent again under the same numbers");
    assert_eq!((client.address(), client.probes().moved), (Some(venue.at(2)), 1));
    assert_eq!(venue.seen()[0], 1, "the silent one is not asked");
}

#[test]
fn a_new_leader_that_is_asked_goes_on_with_the_session_at_once() {
    let (mut venue, mut client) = silent(2);
    venue.nodes[1].role = leads(3);
    let mut ends = Vec::new();
    let began = Instant::now();
    while !is_answered(&client) {
        venue.turn();
        let mut sink = |event: Event<'_>| {
            if let Event::Disconnected(reason) = event {
                ends.push(reason);
            }
        };
        client.poll(&mut sink).unwrap();
        assert!(began.elapsed() < TIMEOUT);
    }
    assert_eq!(ends, [DisconnectReason::NewLeader(venue.at(1))]);
    assert_eq!(logged(&venue), [1, 2, 3, 4]);
    assert_eq!(venue.seen(), [1, 1], "the connection that asked is the one that trades");
}

/// A disk may be slow, or a process may stand still for a moment.
#[test]
fn a_primary_that_answers_again_keeps_its_client() {
    let (mut venue, mut client) = silent(3);
    let began = client.elapsed();
    venue.run(&mut client, |client| client.elapsed() > began + A_WHILE);
    let asked = client.probes().asked;
    assert!((2..=25).contains(&asked), "each pause is longer than the one before: {asked}");
    venue.nodes[0].role = leads(2);
    assert_eq!(venue.run(&mut client, is_answered), [2, 3, 4]);
    assert_eq!((client.counters().established, client.probes().moved), (1, 0));
    assert_eq!((client.address(), venue.seen()[0]), (Some(venue.at(0)), 1));
    let asked = client.probes().asked;
    let began = client.elapsed();
    venue.run(&mut client, |client| client.elapsed() > began + A_WHILE);
    assert_eq!(client.probes().asked, asked, "who owes no answer may be silent");
}

#[test]
fn a_client_with_one_address_sends_no_probe() {
    for addresses in [&[0][..], &[0, 0]] {
        let mut venue = Venue::new(2);
        venue.nodes[0].role = leads(2);
        let mut client = venue.client(addresses, Follow::Configured);
        venue.run(&mut client, Client::is_established);
        falls_silent(&mut venue, &mut client);
        let began = client.elapsed();
        venue.run(&mut client, |client| client.elapsed() > began + A_WHILE);
        assert_eq!((venue.seen(), client.probes().asked), (vec![1, 0], 0), "{addresses:?}");
        assert!(client.is_established());
    }
}

/// Lets the client probe the other nodes for a while, and asserts that it stays with the first.
fn stays(venue: &mut Venue, client: &mut Client) {
    let began = client.elapsed();
    let asked = client.probes().asked;
    venue.run(client, |client| client.elapsed() > began + A_WHILE);
    assert!(client.probes().asked >= asked + 2, "both were asked");
    assert_eq!((client.address(), client.probes().moved), (Some(venue.at(0)), 0));
    assert_eq!(logged(venue), [1]);
}

/// SAFETY 8: a deposed leader may not know yet that it was deposed.
#[test]
fn a_probe_that_finds_an_older_term_does_not_move_the_client() {
    let (mut venue, mut client) = silent(3);
    venue.nodes[1].role = leads(1);
    venue.sends(2, 1, 1);
    stays(&mut venue, &mut client);
}

#[test]
fn the_silent_node_may_have_another_address_or_a_newer_term() {
    let (mut venue, mut client) = silent(3);
    venue.sends(1, 0, 3);
    venue.sends(2, 1, 2);
    stays(&mut venue, &mut client);
}

/// A new leader is silent until the old one's lease has ended.
#[test]
fn a_probe_connection_takes_over_when_the_main_connection_breaks() {
    let (mut venue, mut client) = silent(2);
    venue.nodes[1].role = Role::Silent;
    let began = Instant::now();
    while venue.seen()[1] == 0 {
        venue.turn();
        client.poll(&mut |_| {}).unwrap();
        assert!(began.elapsed() < TIMEOUT);
    }
    // After this poll the probe's Establish has been sent.
    client.poll(&mut |_| {}).unwrap();
    venue.dies(0);
    venue.nodes[1].role = leads(3);
    assert_eq!(venue.run(&mut client, is_answered), [2, 3, 4]);
    assert_eq!((venue.seen(), logged(&venue)), (vec![1, 1], vec![1, 2, 3, 4]));
}

#[test]
fn a_client_that_waits_for_an_answer_wakes_up_to_probe() {
    let (_venue, mut client) = silent(2);
    let began = Instant::now();
    let is_asking = |client: &Client| client.probes().asked > 0;
    assert!(client.poll_until(TIMEOUT, &mut |_| {}, is_asking).unwrap());
    assert!(began.elapsed() < Duration::from_millis(1_000), "{:?}", began.elapsed());
}

#[test]
fn a_client_with_a_key_signs_the_challenge_of_the_probed_node() {
    let mut venue = Venue::new(2);
    venue.nonce = Some([9; 32]);
    venue.nodes[0].role = leads(2);
    let addrs = vec![venue.at(0), venue.at(1)];
    let key = Key::from_text(&"5a".repeat(32));
    let config = ClientConfig { addrs, key, ..ClientConfig::new(venue.at(0), UUID) };
    let mut client = Client::connect(config).unwrap();
    venue.run(&mut client, Client::is_established);
    falls_silent(&mut venue, &mut client);
    venue.run(&mut client, |client| client.probes().asked >= 2);
    venue.nodes[1].role = leads(3);
    assert_eq!(venue.run(&mut client, is_answered), [2, 3, 4]);
    assert_eq!(client.probes().moved, 1);
}
