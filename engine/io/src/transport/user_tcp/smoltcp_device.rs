//! The device that smoltcp sees: at most one received packet, and the route to one client.

use crate::xdp::Link;
use crate::xdp::packet_headers::{Route, transmit_ip};
use smoltcp::phy::{
    Checksum, ChecksumCapabilities, Device, DeviceCapabilities, Medium, RxToken, TxToken,
};
use smoltcp::time::Instant;
use smoltcp::wire::{
    IPV4_HEADER_LEN, IpProtocol, Ipv4Packet, Ipv4Repr, TCP_HEADER_LEN, TcpPacket, TcpSeqNumber,
};
use std::net::SocketAddrV4;

/// A reply has headers only, of IP and TCP, with options.
const REPLY_BYTES_MAX: usize = 60 + 60;

pub(super) struct Wire<'a, L> {
    pub(super) link: &'a mut L,
    pub(super) route: Route,
    pub(super) received: Option<&'a [u8]>,
    /// The highest sequence number, and the latest acknowledgement number and window, that were
    /// sent to the client. smoltcp does not reveal them.
    pub(super) sent: &'a mut Acknowledgement,
}

/// The fields of a segment that only acknowledges.
#[derive(Clone, Copy, Default)]
pub(super) struct Acknowledgement {
    pub(super) seq: TcpSeqNumber,
    pub(super) ack: TcpSeqNumber,
    pub(super) window: u16,
}

/// The sender and the receiver of a segment.
type Ends = (SocketAddrV4, SocketAddrV4);

impl Acknowledgement {
    /// Sends the segment with so many bytes of zeros, unless the link is full.
    pub(super) fn send(self, link: &mut impl Link, route: Route, ends: Ends, zeros: usize) {
        let content = (IpProtocol::Tcp, TCP_HEADER_LEN + zeros);
        transmit_ip(link, route, ends, content, |room| self.write(room, ends));
    }

    /// The segment as an IP packet.
    pub(super) fn packet(self, ends: Ends) -> [u8; IPV4_HEADER_LEN + TCP_HEADER_LEN] {
        let ip = Ipv4Repr {
            src_addr: *ends.0.ip(),
            dst_addr: *ends.1.ip(),
            next_header: IpProtocol::Tcp,
            payload_len: TCP_HEADER_LEN,
            hop_limit: 1,
        };
        let mut packet = Ipv4Packet::new_unchecked([0; _]);
        ip.emit(&mut packet, &ChecksumCapabilities::default());
        self.write(packet.payload_mut(), ends);
        packet.into_inner()
    }

    fn write(self, room: &mut [u8], (from, to): Ends) {
        room.fill(0);
        let mut segment = TcpPacket::new_unchecked(room);
        segment.set_src_port(from.port());
        segment.set_dst_port(to.port());
        segment.set_seq_number(self.seq);
        segment.set_ack_number(self.ack);
        segment.set_header_len(TCP_HEADER_LEN as u8);
        segment.set_ack(true);
        segment.set_window_len(self.window);
        segment.fill_checksum(&(*from.ip()).into(), &(*to.ip()).into());
    }
}

pub(super) struct Incoming<'a>(&'a [u8]);

pub(super) struct Outgoing<'a, L>(&'a mut L, Route, &'a mut Acknowledgement);

impl<L: Link> Device for Wire<'_, L> {
    type RxToken<'a>
        = Incoming<'a>
    where
        Self: 'a;
    type TxToken<'a>
        = Outgoing<'a, L>
    where
        Self: 'a;

    fn receive(&mut self, _: Instant) -> Option<(Incoming<'_>, Outgoing<'_, L>)> {
        Some((Incoming(self.received.take()?), Outgoing(self.link, self.route, self.sent)))
    }

    fn transmit(&mut self, _: Instant) -> Option<Outgoing<'_, L>> {
        self.link.can_transmit().then_some(Outgoing(self.link, self.route, self.sent))
    }

    fn capabilities(&self) -> DeviceCapabilities {
        let mut capabilities = DeviceCapabilities::default();
        capabilities.medium = Medium::Ip;
        capabilities.max_transmission_unit = self.link.mtu();
        // Checksums are only generated here: those of received packets are verified earlier, before
        // the connection is looked up.
        capabilities.checksum.ipv4 = Checksum::Tx;
        capabilities.checksum.tcp = Checksum::Tx;
        capabilities
    }
}

impl RxToken for Incoming<'_> {
    fn consume<R, F: FnOnce(&[u8]) -> R>(self, read: F) -> R {
        read(self.0)
    }
}

impl<L: Link> TxToken for Outgoing<'_, L> {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, bytes: usize, write: F) -> R {
        if !self.0.can_transmit() {
            // The link is full. A received segment is still taken; only its reply is lost.
            return write(&mut [0; REPLY_BYTES_MAX][..bytes]);
        }
        let Self(link, route, sent) = self;
        link.transmit(route, bytes, |packet| {
            let written = write(packet);
            let segment = TcpPacket::new_unchecked(&packet[IPV4_HEADER_LEN..]);
            if !segment.rst() {
                let end = segment.seq_number() + segment.segment_len();
                *sent = Acknowledgement {
                    seq: if segment.syn() || end > sent.seq { end } else { sent.seq },
                    ack: segment.ack_number(),
                    window: segment.window_len(),
                };
            }
            written
        })
    }
}
