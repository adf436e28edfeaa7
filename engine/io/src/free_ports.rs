//! Chooses ports for servers that are started later, as those of a private cluster are.
//!
//! A port that the kernel picks (by binding port 0) comes from the range of outgoing connections,
//! and any connection may take it before its server binds it. These ports lie outside that range.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::ops::RangeInclusive;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};

/// The lowest port that is chosen. Most services have their usual ports below it.
const FIRST_PORT: u16 = 12_000;
/// Linux's default range of local ports for outgoing connections; used if /proc does not tell.
const USUAL_OUTGOING: RangeInclusive<u16> = 32_768..=60_999;

/// The index of the next port to try. It begins at random, so that two processes rarely try the
/// same ports.
static NEXT: LazyLock<AtomicU32> = LazyLock::new(|| {
    let random = std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), 0);
    AtomicU32::new(u32::from(random as u16))
});

fn outgoing() -> RangeInclusive<u16> {
    let text = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range");
    let text = text.unwrap_or_default();
    let mut bounds = text.split_whitespace().filter_map(|word| word.parse().ok());
    bounds.next().zip(bounds.next()).map_or(USUAL_OUTGOING, |(first, last)| first..=last)
}

/// A loopback address that is free for TCP and UDP. Calls in a row give different ports.
///
/// # Errors
/// If no port is free.
pub fn free_address() -> io::Result<SocketAddr> {
    let outgoing = outgoing();
    let mut ports: Vec<_> = (FIRST_PORT..=u16::MAX).filter(|it| !outgoing.contains(it)).collect();
    if ports.is_empty() {
        ports.extend(FIRST_PORT..=u16::MAX);
    }
    let next = |_| ports[NEXT.fetch_add(1, Ordering::Relaxed) as usize % ports.len()];
    let candidates = (0..ports.len()).map(next);
    candidates
        .map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
        .find(|address| TcpListener::bind(address).is_ok() && UdpSocket::bind(address).is_ok())
        .ok_or_else(|| io::Error::new(io::ErrorKind::AddrInUse, "no port of 127.0.0.1 is free"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn ports_differ_and_no_outgoing_connection_can_take_them() {
        let ports: BTreeSet<_> = (0..100).map(|_| free_address().unwrap().port()).collect();
        assert_eq!(ports.len(), 100);
        let has_room = !(outgoing().contains(&FIRST_PORT) && outgoing().contains(&u16::MAX));
        assert!(!has_room || ports.iter().all(|port| !outgoing().contains(port)));
    }
}
