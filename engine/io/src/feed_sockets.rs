//! The feed's outlets: one UDP socket for each multicast group or subscriber.
//!
//! Invariants: a destination that takes nothing (a dead link, an unanswered ARP request) fills only
//! its own socket. An ICMP error about one packet does not cost the next. A socket names its
//! interface only by its address, so the interface may come late or be made anew.
//! Source: ip(7), udp(7), netdevice(7).

use crate::xdp::{Ioctls, set_option};
use gavel_contract::{BATCH_PACKETS_MAX, Lines};
use gavel_types::FeedChannel;
use socket2::{Domain, MsgHdr, SockAddr, Socket, Type};
use std::io::ErrorKind::{Interrupted, WouldBlock};
use std::io::{IoSlice, Write};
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

    fn send_batch(&mut self, channel: FeedChannel, outlet: usize, packets: &[&[u8]]) -> usize {
        // Not every route can segment, and the single sends count an error of any other cause.
        if packets.len() > 1 && self.0[channel as usize][outlet].send_segmented(packets).is_ok() {
            return packets.len();
        }
        packets.iter().take_while(|packet| self.send(channel, outlet, packet)).count()
    }
}

impl Outlet {
    /// Sends all packets or none, as one buffer that the kernel or the card splits (UDP_SEGMENT).
    fn send_segmented(&self, packets: &[&[u8]]) -> std::io::Result<()> {
        const HEAD_BYTES: usize = size_of::<libc::cmsghdr>();
        let mut control = [0; HEAD_BYTES + size_of::<u16>()];
        let mut rest = &mut control[..];
        rest.write_all(&(HEAD_BYTES + size_of::<u16>()).to_ne_bytes())?;
        rest.write_all([libc::SOL_UDP, libc::UDP_SEGMENT].map(i32::to_ne_bytes).as_flattened())?;
        rest.write_all(&(packets[0].len() as u16).to_ne_bytes())?;
        let buffers: [_; BATCH_PACKETS_MAX] =
            std::array::from_fn(|nth| IoSlice::new(packets.get(nth).copied().unwrap_or_default()));
        let message = MsgHdr::new().with_addr(&self.to).with_buffers(&buffers[..packets.len()]);
        self.socket.sendmsg(&message.with_control(&control), 0)?;
        self.counts.last_error.store(0, Relaxed);
        self.counts.packets.fetch_add(packets.len() as u64, Relaxed);
        Ok(())
    }
}

/// What [`link_fault`] says of an address that is not this host's.
pub const ADDRESS_MISSING: &str = "no interface has this address";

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
            probe.set_multicast_if_v4(&address).is_err().then_some(ADDRESS_MISSING)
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
        let port = crate::free_ports::free_address().unwrap().port();
        let mut lines = UdpLines::default();
        let own = Ipv4Addr::LOCALHOST;
        let counts = lines.add(FeedChannel::Itch, (own, SocketAddrV4::new(own, port)), 1).unwrap();
        assert!((0..2).all(|_| lines.send(FeedChannel::Itch, 0, b"packet")));
        assert_eq!((counts.packets.load(Relaxed), counts.errors.load(Relaxed)), (2, 0));
    }

    #[test]
    fn a_batch_arrives_as_its_packets_whether_the_kernel_can_segment_or_not() {
        let mut lines = UdpLines::default();
        let own = Ipv4Addr::LOCALHOST;
        let reader = UdpSocket::bind((own, 0)).unwrap();
        reader.set_read_timeout(Some(std::time::Duration::from_secs(10))).unwrap();
        let to = SocketAddrV4::new(own, reader.local_addr().unwrap().port());
        let counts = lines.add(FeedChannel::Itch, (own, to), 1).unwrap();
        let (packets, mut heard): ([&[u8]; _], _) = ([b"first", b"again", b"end"], [0; 16]);
        lines.0[0][0].send_segmented(&packets).unwrap();
        // Linux refuses to segment for a socket without checksums.
        let socket = lines.0[0][0].socket.as_raw_fd();
        set_option(socket, (libc::SOL_SOCKET, libc::SO_NO_CHECK), &1_i32).unwrap();
        assert!(lines.0[0][0].send_segmented(&packets).is_err());
        assert_eq!(lines.send_batch(FeedChannel::Itch, 0, &packets), 3);
        for packet in packets.repeat(2) {
            let bytes = reader.recv(&mut heard).unwrap();
            assert_eq!(&heard[..bytes], packet);
        }
        assert_eq!((counts.packets.load(Relaxed), counts.errors.load(Relaxed)), (6, 0));
    }

    // UDP on loopback never runs out of room; a Unix socket that is not read does.
    #[test]
    fn a_full_line_has_an_error_until_a_packet_leaves() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("line");
        let reader = UnixDatagram::bind(&path).unwrap();
        let socket = Socket::new(Domain::UNIX, Type::DGRAM, None).unwrap();
        socket.set_nonblocking(true).unwrap();
        let to = SockAddr::unix(&path).unwrap();
        let counts = Arc::<OutletCounts>::default();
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
