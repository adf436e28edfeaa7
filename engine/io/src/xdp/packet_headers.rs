//! Ethernet, IPv4, TCP and UDP headers of the frames that go through AF_XDP.
//!
//! Invariants: a frame of any content is parsed or refused. An answer goes to the hardware address
//! that the frame came from, with the same VLAN tags, so there is no routing table and no neighbour
//! cache.

use super::device::{Link, Queues};
use smoltcp::phy::ChecksumCapabilities;
use smoltcp::wire::{
    IpProtocol, Ipv4Packet, Ipv4Repr, TCP_HEADER_LEN, TcpPacket, TcpSeqNumber, UdpPacket, UdpRepr,
};
use std::net::{Ipv4Addr, SocketAddrV4};
use zerocopy::{FromBytes, Immutable, IntoBytes};

const ETHERNET_BYTES: usize = 14;
const TAG_BYTES: usize = 4;
/// Most VLAN tags of a frame.
pub(super) const TAGS_MAX: usize = 2;
/// The EtherTypes of an 802.1Q and an 802.1ad tag.
pub(super) const DOT1Q: u16 = 0x8100;
const DOT1AD: u16 = 0x88A8;
const HEADER_BYTES_MAX: usize = ETHERNET_BYTES + TAGS_MAX * TAG_BYTES;
/// The longest frame that merging segments (GRO) can make.
pub(crate) const MERGED_BYTES_MAX: usize = HEADER_BYTES_MAX + u16::MAX as usize;
const HOP_LIMIT: u8 = 64;

/// The Ethernet header of frames to a remote host.
#[derive(Clone, Copy, Debug, Default, FromBytes, IntoBytes, Immutable)]
#[repr(transparent)]
pub(crate) struct Route([u8; HEADER_BYTES_MAX]);

impl Route {
    pub(super) fn header(&self) -> &[u8] {
        &self.0[..header_bytes(&self.0)]
    }
}

/// The length of a frame's Ethernet header, with its VLAN tags.
#[inline(always)]
fn header_bytes(frame: &[u8]) -> usize {
    let mut bytes = ETHERNET_BYTES;
    while bytes < HEADER_BYTES_MAX
        && let Some(&[high, low]) = frame.get(bytes - 2..bytes)
        && matches!(u16::from_be_bytes([high, low]), DOT1Q | DOT1AD)
    {
        bytes += TAG_BYTES;
    }
    bytes
}

#[inline]
pub(super) fn is_udp(frame: &[u8]) -> bool {
    frame.get(header_bytes(frame) + 9) == Some(&IpProtocol::Udp.into())
}

/// Lets routers fragment a packet that may exceed the MTU of a later link. Their ICMP messages go
/// to the kernel, so a packet marked "don't fragment" would be lost however often it was sent.
pub(super) fn allow_fragments(packet: &mut [u8], identification: &mut u16) {
    /// Every host and practically every link takes a packet of this size (RFC 791).
    const SAFE_BYTES: usize = 576;
    if packet.len() > SAFE_BYTES {
        *identification = identification.wrapping_add(1);
        let mut ip = Ipv4Packet::new_unchecked(packet);
        ip.set_dont_frag(false);
        ip.set_ident(*identification);
        ip.fill_checksum();
    }
}

/// A unicast IPv4 packet with a good header.
pub(crate) struct Packet<'a> {
    /// The way back to its sender.
    pub(crate) route: Route,
    pub(crate) ip: Ipv4Packet<&'a [u8]>,
}

impl<'a> Packet<'a> {
    pub(crate) fn parse(frame: &'a [u8]) -> Option<Self> {
        let (header, rest) = frame.split_at_checked(header_bytes(frame))?;
        let ip = Ipv4Packet::new_checked(rest).ok()?;
        let mut route = Route::default();
        route.0[..6].copy_from_slice(&header[6..12]);
        route.0[6..12].copy_from_slice(&header[..6]);
        // What follows the header is copied too, and not used. An IP header is longer than that.
        route.0[12..].copy_from_slice(&frame[12..HEADER_BYTES_MAX]);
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

/// Queues an IP packet, whose payload of this protocol and length `write` fills. Returns false if
/// no frame is free or the packet exceeds the MTU.
pub(crate) fn transmit_ip(
    link: &mut impl Link,
    route: Route,
    (from, to): (SocketAddrV4, SocketAddrV4),
    (next_header, payload_len): (IpProtocol, usize),
    write: impl FnOnce(&mut [u8]),
) -> bool {
    let src_addr = *from.ip();
    let dst_addr = *to.ip();
    let ip = Ipv4Repr { src_addr, dst_addr, next_header, payload_len, hop_limit: HOP_LIMIT };
    let bytes = ip.buffer_len() + payload_len;
    if bytes > link.mtu() || !link.can_transmit() {
        return false;
    }
    link.transmit(route, bytes, |room| {
        let mut packet = Ipv4Packet::new_unchecked(room);
        ip.emit(&mut packet, &ChecksumCapabilities::default());
        write(packet.payload_mut());
    });
    true
}

/// The frame of a TCP reset.
pub(super) fn reset_frame(
    route: Route,
    (from, to): (SocketAddrV4, SocketAddrV4),
    seq: TcpSeqNumber,
) -> Vec<u8> {
    let src_addr = *from.ip();
    let dst_addr = *to.ip();
    let next_header = IpProtocol::Tcp;
    let ip = Ipv4Repr {
        src_addr,
        dst_addr,
        next_header,
        payload_len: TCP_HEADER_LEN,
        hop_limit: HOP_LIMIT,
    };
    let mut packet = Ipv4Packet::new_unchecked(vec![0; ip.buffer_len() + TCP_HEADER_LEN]);
    ip.emit(&mut packet, &ChecksumCapabilities::default());
    let mut reset = TcpPacket::new_unchecked(packet.payload_mut());
    reset.set_src_port(from.port());
    reset.set_dst_port(to.port());
    reset.set_seq_number(seq);
    reset.set_header_len(TCP_HEADER_LEN as u8);
    reset.set_rst(true);
    reset.fill_checksum(&src_addr.into(), &dst_addr.into());
    [route.header(), &packet.into_inner()].concat()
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
        let content = (IpProtocol::Udp, udp.header_len() + payload.len());
        transmit_ip(self, route, (from, to), content, |room| {
            let from = (*from.ip()).into();
            let to = (*to.ip()).into();
            // Peers authenticate every datagram, and over IPv4 the checksum is optional.
            let sums = ChecksumCapabilities::ignored();
            let write = |room: &mut [u8]| room.copy_from_slice(payload);
            udp.emit(&mut UdpPacket::new_unchecked(room), &from, &to, payload.len(), write, &sums);
        })
    }
}
