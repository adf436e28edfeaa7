//! Host names of members, looked up without blocking the caller.
//!
//! Invariants: a name keeps its last addresses while look-ups fail, so an outage of the name
//! service ends no connection.
//! Limits: one look-up of a name at a time, each on a thread of its own.
//! Not here: when a name is looked up again (the caller).

use gavel_contract::Address;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// The IP addresses behind one [`Address`].
#[derive(Debug)]
pub struct Lookup {
    address: Address,
    prefers_ipv6: bool,
    found: Vec<SocketAddr>,
    failure: Option<String>,
    running: Option<JoinHandle<io::Result<Vec<SocketAddr>>>>,
    began: Option<Instant>,
}

impl Lookup {
    /// Prepares to look up `address`. Results of the IP family of this node's address `own` come
    /// first; IPv4 if `own` is a wildcard address.
    #[must_use]
    pub fn new(address: Address, own: SocketAddr) -> Self {
        let prefers_ipv6 = own.is_ipv6() && !own.ip().is_unspecified();
        let found = Vec::from_iter(address.ip());
        Self { address, prefers_ipv6, found, failure: None, running: None, began: None }
    }

    #[must_use]
    pub fn address(&self) -> &Address {
        &self.address
    }

    /// Collects a finished look-up's result, and starts a new one if the last is `age_max` old.
    pub fn refresh(&mut self, age_max: Duration) {
        if let Some(ended) = self.running.take_if(|thread| thread.is_finished()) {
            match ended.join().expect("a look-up does not panic") {
                Ok(found) => (self.found, self.failure) = (found, None),
                Err(error) => self.failure = Some(error.to_string()),
            }
            self.found.sort_by_key(|address| address.is_ipv6() != self.prefers_ipv6);
        }
        let is_due = self.began.is_none_or(|began| began.elapsed() >= age_max);
        if is_due && self.running.is_none() && self.address.ip().is_none() {
            let address = self.address;
            let named = thread::Builder::new().name("gavel-dns".into());
            self.began = Some(Instant::now());
            self.running = named.spawn(move || resolve(&address)).ok();
        }
    }

    /// The addresses of the last look-up that succeeded.
    #[must_use]
    pub fn found(&self) -> &[SocketAddr] {
        &self.found
    }

    /// Why the last look-up failed, if it did.
    #[must_use]
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }
}

/// Looks up the IP addresses of `address`. Blocks for as long as the name service takes.
pub(super) fn resolve(address: &Address) -> io::Result<Vec<SocketAddr>> {
    match address {
        Address::Ip(address) => Ok(vec![*address]),
        Address::Named(host, port) => Ok((host.as_str(), *port).to_socket_addrs()?.collect()),
    }
}

/// Where a node listens for its peers, given the addresses under which it and they are known.
///
/// A node that is known by name listens on all interfaces: its name may not resolve yet, may still
/// have an earlier address, or may mean loopback on this host alone. Only a cluster that is wholly
/// on loopback stays there.
#[must_use]
pub fn listen_address(own: &Address, others: &[Address]) -> SocketAddr {
    if let Some(address) = own.ip() {
        return address;
    }
    let found = resolve(own).unwrap_or_default();
    let is_local = |found: &[SocketAddr]| found.iter().all(|address| address.ip().is_loopback());
    let is_other_local = |other| resolve(other).is_ok_and(|found| is_local(&found));
    let first = found.iter().min_by_key(|address| address.is_ipv6());
    match first.filter(|_| is_local(&found) && others.iter().all(is_other_local)) {
        Some(address) => *address,
        None if serves_both_families() => (Ipv6Addr::UNSPECIFIED, own.port()).into(),
        None => (Ipv4Addr::UNSPECIFIED, own.port()).into(),
    }
}

/// True if a socket on `[::]` serves IPv4 too.
fn serves_both_families() -> bool {
    let is_both = |socket: UdpSocket| rustix::net::sockopt::ipv6_v6only(socket) == Ok(false);
    UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).is_ok_and(is_both)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_whose_name_means_loopback_here_still_listens_for_other_hosts() {
        let at = |text: &str| text.parse::<Address>().unwrap();
        let listen = |own, other| listen_address(&at(own), &[at(other)]);
        assert_eq!(listen("10.0.0.1:7", "10.0.0.2:7").to_string(), "10.0.0.1:7");
        assert_eq!(listen("localhost:7", "localhost:8").to_string(), "127.0.0.1:7");
        assert!(listen("localhost:7", "10.0.0.2:7").ip().is_unspecified());
    }
}
