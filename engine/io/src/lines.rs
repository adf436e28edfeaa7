//! The feed's outlets: one UDP socket for each multicast group or subscriber.
//!
//! Invariants: a destination that takes nothing (a dead link, an unanswered ARP request) fills only
//! its own socket. An ICMP error about one packet does not cost the next. A socket names its
//! interface only by its address, so the interface may come late or be made anew.
//! Source: ip(7), udp(7), netdevice(7).

use crate::xdp::{Ioctls, set_option};
use gavel_contract::Lines;
use gavel_types::FeedChannel;
use socket2::{Domain, SockAddr, Socket, Type};
use std::io::ErrorKind::{Interrupted, WouldBlock};
use std::net::{Ipv4Addr, SocketAddrV4, TcpListener, UdpSocket};
use std::os::fd::AsRawFd;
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
    /// While the host lacks that address, the outlet's packets count as errors.
    ///
    /// # Errors
    /// If no socket can be made.
    pub fn add(
        &mut self,
        channel: FeedChannel,
        (interface, to): (Ipv4Addr, SocketAddrV4),
        ttl: u32,
    ) -> std::io::Result<Arc<OutletCounts>> {
        // Linux sends multicast on the interface that has the source address at that moment.
        // IP_MULTICAST_IF would keep the interface's index, which changes when it is made anew.
        let socket = bound(Type::DGRAM, SocketAddrV4::new(interface, 0), true)?;
        socket.set_nonblocking(true)?;
        socket.set_send_buffer_size(SEND_BYTES)?;
        // Without IP_RECVERR, a packet that the interface's queue refuses counts as sent. The
        // option also keeps ICMP errors in the receive buffer, which nobody reads.
        set_option(socket.as_raw_fd(), (libc::IPPROTO_IP, libc::IP_RECVERR), &1_i32)?;
        socket.set_recv_buffer_size(0)?;
        if to.ip().is_multicast() {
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
        let sent = socket.send_to(packet, to).or_else(|error| match error.raw_os_error() {
            Some(libc::EAGAIN | libc::ENOBUFS) => Err(error),
            // The error may be an ICMP answer to an earlier packet, which fails only one send.
            _ => socket.send_to(packet, to),
        });
        let (count, number) = match sent {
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

/// Why no packet can leave from this host's `address`; `None` if no cause is known. A send does not
/// tell: it succeeds without a carrier. This call blocks while an interface is being changed.
#[must_use]
pub fn link_fault(address: Ipv4Addr) -> Option<&'static str> {
    match Ioctls::new().and_then(|it| it.flags_at(address)).ok()? {
        Some(flags) if flags & libc::IFF_UP == 0 => Some("the interface is down"),
        Some(flags) if flags & libc::IFF_RUNNING == 0 => Some("the interface has no carrier"),
        Some(_) => None,
        // A route can make an address local that no interface lists, such as 127.0.0.2.
        None => {
            let probe = Socket::new(Domain::IPV4, Type::DGRAM, None).ok()?;
            probe.set_multicast_if_v4(&address).is_err().then_some("no interface has this address")
        }
    }
}

/// The socket of a re-request server. With `may_be_late`, the host need not have the address yet.
///
/// # Errors
/// If the address cannot be bound.
pub fn udp_server(address: SocketAddrV4, may_be_late: bool) -> std::io::Result<UdpSocket> {
    bound(Type::DGRAM, address, may_be_late).map(UdpSocket::from)
}

/// The socket of a GLIMPSE server. With `may_be_late`, the host need not have the address yet.
///
/// # Errors
/// If the address cannot be bound.
pub fn tcp_server(address: SocketAddrV4, may_be_late: bool) -> std::io::Result<TcpListener> {
    let socket = bound(Type::STREAM, address, may_be_late)?;
    socket.listen(libc::SOMAXCONN)?;
    Ok(socket.into())
}

fn bound(kind: Type, address: SocketAddrV4, may_be_late: bool) -> std::io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, kind, None)?;
    socket.set_reuse_address(kind == Type::STREAM)?;
    socket.set_freebind_v4(may_be_late)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::net::UnixDatagram;

    #[test]
    fn a_subscriber_that_does_not_listen_costs_no_packet() {
        let port = crate::ports::free_address().unwrap().port();
        let (mut lines, own) = (UdpLines::default(), Ipv4Addr::LOCALHOST);
        let counts = lines.add(FeedChannel::Itch, (own, SocketAddrV4::new(own, port)), 1).unwrap();
        assert!((0..2).all(|_| lines.send(FeedChannel::Itch, 0, b"packet")));
        assert_eq!((counts.packets.load(Relaxed), counts.errors.load(Relaxed)), (2, 0));
    }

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
