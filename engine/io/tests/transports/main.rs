//! The transports through their ports, against real sockets and network namespaces.

#![allow(clippy::unwrap_used)]

mod conformance;
mod receive_timestamps;
mod server_fixture;
mod veth_fixture;
mod xdp;
mod xdp_interfaces;
mod xdp_peers;

use gavel_contract::Ingress;
use gavel_io::clock::SystemClock;
use gavel_io::tcp::{self, ListenFault};
use server_fixture::{Kind, Server};
use std::assert_matches;
use std::net::SocketAddr;

#[global_allocator]
static GUARD: gavel_io::allocation_guard::HotGuard = gavel_io::allocation_guard::HotGuard;

#[test]
fn a_taken_port_is_named_with_what_to_do() {
    let server = Server::new(Kind::Epoll, 1);
    let taken = server.ingress.local_address();
    assert_ne!(taken.port(), 0);
    let Err(refused) = tcp::listen(taken, 1, &SystemClock::new()) else { panic!("taken twice") };
    assert_matches!(refused, ListenFault::Taken { address } if address == taken);
    let said = refused.to_string();
    assert!(
        said.contains(&taken.to_string()) && said.contains("change the listen address"),
        "{said}"
    );
    // And free again once the first is gone.
    drop(server);
    tcp::listen(taken, 1, &SystemClock::new()).unwrap();
}

#[test]
fn an_address_that_is_not_ours_is_named() {
    let foreign: SocketAddr = "192.0.2.1:9".parse().unwrap();
    let Err(refused) = tcp::listen(foreign, 1, &SystemClock::new()) else { panic!("not ours") };
    assert!(refused.to_string().contains("192.0.2.1:9"), "{refused}");
}

#[test]
#[should_panic(expected = "a connection is released once")]
fn a_second_release_is_a_bug() {
    let mut server = Server::new(Kind::Epoll, 1);
    let _client = server.connect();
    let conn = server.opened();
    server.ingress.release(conn);
    server.ingress.release(conn);
}
