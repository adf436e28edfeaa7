//! Probes order addresses: this node's by its interface, and each peer's by connecting to it.

use super::checks_in;
use gavel_io::feed_sockets::{ADDRESS_MISSING, link_fault};
use gavel_io::tcp_listener_probe::PortProbe;
use gavel_replication::ProbeResults;
use gavel_types::NodeId;
use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

/// An address is lost once this many attempts in a row, one in each check, have had no answer.
const UNANSWERED_MAX: u64 = 4;
/// How long a lost address must answer again before it counts as reached. After a failure of the
/// whole network, the first address to return would otherwise put the others in the wrong.
const RETURN_CHECKS: u64 = checks_in(Duration::from_secs(3));

#[derive(Default)]
pub(super) struct OwnAddressProbe {
    /// The order address, once an interface of this host has had it.
    local: Option<IpAddr>,
}

impl OwnAddressProbe {
    /// True if an IPv4 address is gone, or its interface is down or has no carrier.
    pub(super) fn is_down(&mut self, address: IpAddr) -> bool {
        let fault = match address {
            IpAddr::V4(address) if !address.is_loopback() => link_fault(address),
            _ => None,
        };
        if fault != Some(ADDRESS_MISSING) {
            self.local = Some(address);
        }
        fault.is_some() && self.local == Some(address)
    }
}

#[derive(Default)]
pub(super) struct PeerAddressProbes(BTreeMap<(NodeId, SocketAddr), Target>);

impl PeerAddressProbes {
    /// Probes the order addresses of the peers that run.
    pub(super) fn check(&mut self, peers: &[(NodeId, SocketAddr)]) -> ProbeResults {
        self.0.retain(|peer, _| peers.contains(peer));
        let mut results = ProbeResults::default();
        for &(node, address) in peers {
            let target = self.0.entry((node, address)).or_default();
            let is_answered = target.check(address);
            if target.is_lost() {
                results.lost.insert(node);
            } else if is_answered && target.returning_checks == 0 {
                results.reached.insert(node);
            }
        }
        results
    }
}

#[derive(Default)]
struct Target {
    /// The attempts since the last answer, oldest first. A late answer to any of them counts.
    attempts: VecDeque<PortProbe>,
    unanswered: u64,
    /// How many more answers a lost address must give.
    returning_checks: u64,
}

impl Target {
    fn is_lost(&self) -> bool {
        self.unanswered >= UNANSWERED_MAX
    }

    /// Begins the next attempt. True if an earlier one has been answered.
    fn check(&mut self, address: SocketAddr) -> bool {
        let is_answered = self.attempts.iter().any(PortProbe::is_answered);
        if is_answered {
            self.attempts.clear();
            self.unanswered = 0;
            self.returning_checks = self.returning_checks.saturating_sub(1);
        } else if !self.attempts.is_empty() {
            self.unanswered += 1;
        }
        if self.is_lost() {
            self.returning_checks = RETURN_CHECKS;
        }
        if self.attempts.len() as u64 == UNANSWERED_MAX {
            self.attempts.pop_front();
        }
        self.attempts.extend(PortProbe::begin(address));
        is_answered
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn an_address_is_lost_while_it_does_not_answer_even_if_it_never_has() {
        let node = NodeId(2);
        let address = gavel_io::free_ports::free_address().unwrap();
        let mut probes = PeerAddressProbes::default();
        let mut check = || probes.check(&[(node, address)]);
        assert!((0..=UNANSWERED_MAX).any(|_| check().lost.has(node)));
        let listener = TcpListener::bind(address).unwrap();
        assert!((0..10_000).any(|_| check().reached.has(node)));
        drop(listener);
        assert!((0..10_000).any(|_| check().lost.has(node)));
        probes.check(&[]);
        assert!(probes.check(&[(node, address)]).lost.is_empty(), "a restart begins a new count");
    }
}
