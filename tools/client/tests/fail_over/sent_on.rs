//! Redirects: to the leader, in loops, and to dead nodes.

use crate::venue::{Role, UUID, Venue, leads, submit};
use gavel_client::{Client, ClientConfig, Follow};
use gavel_types::Term;
use std::net::TcpStream;
use std::time::Duration;

#[test]
fn a_standby_sends_its_client_straight_to_the_leader() {
    let mut venue = Venue::new(3);
    venue.sends(0, 2, 4);
    venue.nodes[2].role = leads(4);
    let mut client = venue.client(&[0, 1, 2], Follow::Configured);
    venue.run(&mut client, Client::is_established);
    assert_eq!((venue.seen(), client.address()), (vec![1, 0, 1], Some(venue.at(2))));
    assert_eq!((client.cluster().redirects, client.cluster().term), (1, Term(4)));
}

#[test]
fn a_loop_of_redirects_is_left_for_the_next_address() {
    let mut venue = Venue::new(3);
    venue.sends(0, 1, 4);
    venue.sends(1, 0, 4);
    venue.nodes[2].role = leads(5);
    let mut client = venue.client(&[0, 1, 2], Follow::Configured);
    venue.run(&mut client, Client::is_established);
    assert_eq!(venue.seen(), [1, 1, 1]);
}

#[test]
fn a_node_that_names_itself_is_not_asked_without_end() {
    let mut venue = Venue::new(1);
    venue.sends(0, 0, 4);
    let mut client = venue.client(&[0], Follow::Configured);
    venue.run(&mut client, |client| client.elapsed() > Duration::from_millis(100));
    let [seen] = venue.seen()[..] else { panic!("there is one node") };
    assert!((2..=24).contains(&seen), "each pause is twice the one before: {seen}");
    venue.nodes[0].role = leads(4);
    venue.run(&mut client, Client::is_established);
}

/// SAFETY 8.
#[test]
fn a_node_that_names_an_older_leader_is_not_followed() {
    let mut venue = Venue::new(4);
    venue.sends(0, 1, 5);
    venue.sends(1, 3, 4);
    venue.nodes[2].role = leads(5);
    let mut client = venue.client(&[0, 1, 2, 3], Follow::Configured);
    venue.run(&mut client, Client::is_established);
    assert_eq!((venue.seen(), client.cluster().deposed), (vec![1, 1, 1, 0], 1));
}

#[test]
fn a_redirect_to_a_dead_leader_falls_back_to_the_next_address() {
    let mut venue = Venue::new(3);
    // The local port of an open connection, which has no listener.
    let held = TcpStream::connect(venue.at(2)).unwrap();
    let dead = held.local_addr().unwrap();
    venue.nodes[0].role = Role::Sends { to: dead, term: 4 };
    venue.nodes[1].role = leads(5);
    let addrs = vec![venue.at(0), dead, venue.at(1)];
    let config = ClientConfig { addrs, ..ClientConfig::new(dead, UUID) };
    let mut client = Client::connect(config).unwrap();
    venue.run(&mut client, Client::is_established);
    assert_eq!(venue.seen(), [1, 1, 1]);
}

#[test]
fn a_redirect_to_an_unknown_address_is_followed_only_under_follow_any() {
    for (follow, expected) in [(Follow::Configured, 0), (Follow::Any, 1)] {
        let mut venue = Venue::new(2);
        venue.sends(0, 1, 4);
        venue.nodes[1].role = leads(4);
        let mut client = venue.client(&[0], follow);
        let enough = Duration::from_millis(50);
        venue.run(&mut client, |client| client.is_established() || client.elapsed() > enough);
        assert_eq!(venue.seen()[1], expected, "{follow:?}");
    }
}

/// Every order is applied once, and every report delivered once, across leader changes.
#[test]
fn a_session_goes_on_at_the_next_leader() {
    let mut venue = Venue::new(3);
    venue.nodes[0].role = Role::Leads { term: 2, answers_max: 1 };
    let mut client = venue.client(&[0, 1, 2], Follow::Configured);
    venue.run(&mut client, Client::is_established);
    submit(&mut client, 1..4);
    // The first leader logs three orders, and answers one.
    let names = venue.run(&mut client, |client| client.counters().delivered == 1);
    assert_eq!(names, [1]);
    while venue.orders.len() < 3 {
        venue.turn();
    }
    venue.hands_over(0, 2, 3);
    let is_answered = |client: &Client| client.is_established() && client.in_flight() == 0;
    submit(&mut client, 4..6);
    let names = venue.run(&mut client, |client| client.counters().delivered == 5);
    assert!(is_answered(&client));
    assert_eq!(names, [2, 3, 4, 5]);
    assert_eq!((client.address(), client.cluster().new_leaders), (Some(venue.at(2)), 1));
    // This leader dies without naming a successor.
    venue.dies(2);
    venue.sends(0, 2, 3);
    venue.nodes[1].role = leads(4);
    submit(&mut client, 6..8);
    let names = venue.run(&mut client, |client| client.counters().delivered == 7);
    assert_eq!(names, [6, 7]);
    let applied: Vec<u64> = venue.orders.iter().map(|(name, _)| name.0).collect();
    assert_eq!(applied, (1..8).collect::<Vec<_>>());
    assert_eq!(client.address(), Some(venue.at(1)));
}
