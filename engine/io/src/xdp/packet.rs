//! Ethernet, IPv4, TCP and UDP headers of redirected frames.
//!
//! Invariants: a frame of any content is parsed or refused. An answer goes to the hardware address
//! that the frame came from, so there is no routing table and no neighbour cache.

use super::device::{Link, Queues};
use smoltcp::phy::ChecksumCapabilities;
use smoltcp::wire::{IpProtocol, Ipv4Packet, Ipv4Repr, TcpPacket, UdpPacket, UdpRepr};
use std::net::{Ipv4Addr, SocketAddrV4};

pub(super) const ETHERNET_BYTES: usize = 14;
const HOP_LIMIT: u8 = 64;

/// The Ethernet header of frames to a remote host.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Route(pub(super) [u8; ETHERNET_BYTES]);

pub(super) fn is_udp(frame: &[u8]) -> bool {
    frame.get(ETHERNET_BYTES + 9) == Some(&IpProtocol::Udp.into())
}

/// A unicast IPv4 packet with a good header.
pub(crate) struct Packet<'a> {
    /// The way back to its sender.
    pub(crate) route: Route,
    pub(crate) ip: Ipv4Packet<&'a [u8]>,
}

impl<'a> Packet<'a> {
    pub(crate) fn parse(frame: &'a [u8]) -> Option<Self> {
        let (header, rest) = frame.split_first_chunk()?;
        let ip = Ipv4Packet::new_checked(rest).ok()?;
        let mut route = Route(*header);
        route.0[..12].rotate_left(6);
        let is_host = |a: Ipv4Addr| !(a.is_multicast() || a.is_broadcast() || a.is_unspecified());
        let is_unicast = (header[0] | header[6]) & 1 == 0 && is_host(ip.src_addr());
        (is_unicast && ip.verify_checksum()).then_some(Self { route, ip })
    }

    pub(crate) fn tcp(&self) -> Option<TcpPacket<&'a [u8]>> {
        let tcp = TcpPacket::new_checked(self.ip.payload()).ok()?;
        let is_good = tcp.checksum() == self.pseudo_header_sum()
            || tcp.verify_checksum(&self.ip.src_addr().into(), &self.ip.dst_addr().into());
        is_good.then_some(tcp)
    }

    /// The UDP payload. The checksum is not verified, because peers authenticate every datagram.
    pub(crate) fn udp_payload(&self) -> Option<&'a [u8]> {
        Some(UdpPacket::new_checked(self.ip.payload()).ok()?.payload())
    }

    /// The partial checksum that a sender with checksum offload writes. Virtual links deliver it as
    /// is.
    fn pseudo_header_sum(&self) -> u16 {
        let fold = |sum: u32| (sum >> 16) + (sum & 0xFFFF);
        let addresses = fold(self.ip.src_addr().to_bits()) + fold(self.ip.dst_addr().to_bits());
        let protocol = u32::from(u8::from(self.ip.next_header()));
        fold(fold(addresses + protocol + self.ip.payload().len() as u32)) as u16
    }
}

impl Queues {
    /// Queues a datagram; false if no frame is free or it exceeds the MTU.
    pub(crate) fn transmit_udp(
        &mut self,
        route: Route,
        (from, to): (SocketAddrV4, SocketAddrV4),
        payload: &[u8],
    ) -> bool {
        let udp = UdpRepr { src_port: from.port(), dst_port: to.port() };
        let ip = Ipv4Repr {
            src_addr: *from.ip(),
            dst_addr: *to.ip(),
            next_header: IpProtocol::Udp,
            payload_len: udp.header_len() + payload.len(),
            hop_limit: HOP_LIMIT,
        };
        let bytes = ip.buffer_len() + ip.payload_len;
        if bytes > self.mtu() || !self.can_transmit() {
            return false;
        }
        self.transmit(route, bytes, |room| {
            let (mut packet, sums) =
                (Ipv4Packet::new_unchecked(room), ChecksumCapabilities::default());
            ip.emit(&mut packet, &sums);
            let mut datagram = UdpPacket::new_unchecked(packet.payload_mut());
            let (from, to) = (ip.src_addr.into(), ip.dst_addr.into());
            let write = |room: &mut [u8]| room.copy_from_slice(payload);
            udp.emit(&mut datagram, &from, &to, payload.len(), write, &sums);
        });
        true
    }
}
