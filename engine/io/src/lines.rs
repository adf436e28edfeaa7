//! The feed's outlets: one UDP socket for each multicast group or subscriber.
//!
//! Invariants: a destination that takes nothing (a dead link, an unanswered ARP request) fills only
//! its own socket. No socket is connected, so an ICMP error of one packet does not fail the next.
//! Source: ip(7), udp(7).

use gavel_contract::Lines;
use gavel_types::FeedChannel;
use socket2::{Domain, SockAddr, Socket, Type};
use std::io::ErrorKind::{Interrupted, WouldBlock};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, AtomicU64, Ordering::Relaxed};

/// The send buffer that each socket asks for. Linux grants at most `net.core.wmem_max`.
const SEND_BYTES: usize = 4 << 20;

/// What became of the packets of one outlet.
#[derive(Debug, Default)]
pub struct OutletCounts {
    pub packets: AtomicU64,
    /// Packets that the kernel refused for another reason than a full buffer.
    pub errors: AtomicU64,
    /// The errno of the last send: ENOBUFS if the buffer was full, 0 if the packet was sent.
    pub last_error: AtomicI32,
}

#[derive(Debug)]
struct Outlet {
    socket: Socket,
    to: SockAddr,
    counts: Arc<OutletCounts>,
}

/// The outlets of both channels.
#[derive(Debug, Default)]
pub struct UdpLines([Vec<Outlet>; 2]);

impl UdpLines {
    /// Adds an outlet that sends from this host's address `interface`, and returns its counts.
    ///
    /// # Errors
    /// If the host has no such address.
    pub fn add(
        &mut self,
        channel: FeedChannel,
        (interface, to): (Ipv4Addr, SocketAddrV4),
        ttl: u32,
    ) -> std::io::Result<Arc<OutletCounts>> {
        let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
        socket.bind(&SocketAddrV4::new(interface, 0).into())?;
        socket.set_nonblocking(true)?;
        socket.set_send_buffer_size(SEND_BYTES)?;
        if to.ip().is_multicast() {
            socket.set_multicast_if_v4(&interface)?;
            socket.set_multicast_ttl_v4(ttl)?;
        }
        let counts = Arc::<OutletCounts>::default();
        self.0[channel as usize].push(Outlet {
            socket,
            to: to.into(),
            counts: Arc::clone(&counts),
        });
        Ok(counts)
    }
}

impl Lines for UdpLines {
    fn outlets(&self, channel: FeedChannel) -> usize {
        self.0[channel as usize].len()
    }

    fn send(&mut self, channel: FeedChannel, outlet: usize, packet: &[u8]) -> bool {
        let Outlet { socket, to, counts } = &self.0[channel as usize][outlet];
        let (count, number) = match socket.send_to(packet, to) {
            Err(error) if matches!(error.kind(), WouldBlock | Interrupted) => {
                counts.last_error.store(libc::ENOBUFS, Relaxed);
                return false;
            }
            Err(error) => (&counts.errors, error.raw_os_error().unwrap_or(0)),
            Ok(_) => (&counts.packets, 0),
        };
        counts.last_error.store(number, Relaxed);
        count.store(count.load(Relaxed) + 1, Relaxed);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::net::UnixDatagram;

    // UDP on loopback never runs out of room; a Unix socket that is not read does.
    #[test]
    fn a_full_line_has_an_error_until_a_packet_leaves() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("line");
        let reader = UnixDatagram::bind(&path).unwrap();
        let socket = Socket::new(Domain::UNIX, Type::DGRAM, None).unwrap();
        socket.set_nonblocking(true).unwrap();
        let (to, counts) = (SockAddr::unix(&path).unwrap(), Arc::<OutletCounts>::default());
        let outlet = Outlet { socket, to, counts: Arc::clone(&counts) };
        let mut lines = UdpLines([vec![outlet], Vec::new()]);
        let mut send = || lines.send(FeedChannel::Itch, 0, b"packet");
        let errors = || (counts.last_error.load(Relaxed), counts.errors.load(Relaxed));
        assert!((0..100_000).any(|_| !send()));
        assert_eq!(errors(), (libc::ENOBUFS, 0));
        reader.recv(&mut [0; 8]).unwrap();
        assert!(send());
        assert_eq!(errors(), (0, 0));
    }
}
