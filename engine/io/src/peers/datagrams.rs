//! The UDP port of the peer network: the kernel's socket, and an AF_XDP device beside it.
//!
//! Invariants: the device is used towards a peer only while that peer's datagrams arrive through
//! it, because the Ethernet addresses for sending are taken from those datagrams.

use super::datagram_ring::DatagramRing;
use super::encryption::{DATAGRAM_HEAD_BYTES, DatagramHead};
use crate::xdp::packet_headers::{Packet, Route};
use crate::xdp::{Device, UDP_FRAME_BYTES, frame_buffer};
use gavel_contract::DATAGRAM_BYTES_MAX;
use rustix::net::sockopt::{set_socket_recv_buffer_size, set_socket_send_buffer_size};
use rustix::net::{SendFlags, sendto};
use std::net::{SocketAddr, SocketAddrV4, UdpSocket};
use std::os::fd::{AsRawFd, RawFd};
use zerocopy::{FromBytes, IntoBytes};

/// The longest datagram with its header.
pub(super) const PACKET_BYTES_MAX: usize = DATAGRAM_HEAD_BYTES + DATAGRAM_BYTES_MAX;

/// The size asked for each of the socket's buffers. The kernel grants at most `net.core.rmem_max`
/// and `wmem_max`, which gavel-tune raises to this value.
const BUFFER_BYTES: usize = 4 << 20;

pub(super) struct Datagrams {
    /// `None` on a host without io_uring: the socket is then read when epoll says so.
    ring: Option<DatagramRing>,
    socket: UdpSocket,
    /// Stays set until the socket is known to be empty: epoll signals only new datagrams.
    pub(super) is_readable: bool,
    pub(super) bypass: Option<(Device, SocketAddrV4)>,
    /// The device holds datagrams for the next flush.
    has_queued: bool,
    /// Room for one datagram while it is sent, or read from the socket.
    packet: Box<[u8; PACKET_BYTES_MAX]>,
    /// Room for one Ethernet frame from the device.
    frame: Vec<u8>,
}

/// A datagram whose frame, still sealed, was put into the caller's buffer.
pub(super) struct Received {
    pub(super) head: DatagramHead,
    pub(super) bytes: usize,
    /// The way back to the sender, if the datagram came through the device.
    pub(super) route: Option<Route>,
}

/// A datagram that is too short or too long to be a peer's.
pub(super) struct Malformed;

fn split(packet: &[u8], route: Option<Route>, into: &mut [u8]) -> Result<Received, Malformed> {
    let (head, frame) = DatagramHead::read_from_prefix(packet).map_err(|_| Malformed)?;
    if frame.len() > DATAGRAM_BYTES_MAX {
        return Err(Malformed);
    }
    into[..frame.len()].copy_from_slice(frame);
    Ok(Received { head, bytes: frame.len(), route })
}

impl Datagrams {
    pub(super) fn new(socket: UdpSocket) -> Self {
        // If this fails, the default sizes stay.
        let _ = set_socket_recv_buffer_size(&socket, BUFFER_BYTES);
        let _ = set_socket_send_buffer_size(&socket, BUFFER_BYTES);
        Self {
            ring: DatagramRing::new(socket.as_raw_fd()).ok(),
            socket,
            is_readable: false,
            bypass: None,
            has_queued: false,
            packet: Box::new([0xA5; PACKET_BYTES_MAX]),
            frame: frame_buffer(UDP_FRAME_BYTES),
        }
    }

    /// The socket, if epoll has to watch it and set `is_readable`.
    pub(super) fn socket_for_epoll(&self) -> Option<RawFd> {
        self.ring.is_none().then(|| self.socket.as_raw_fd())
    }

    /// A descriptor that is readable while a datagram waits, if epoll does not watch the socket.
    pub(super) fn readiness(&self) -> Option<RawFd> {
        self.ring.as_ref().map(DatagramRing::readiness)
    }

    #[inline(always)]
    pub(super) fn has_input(&mut self) -> bool {
        self.ring.as_mut().map_or(self.is_readable, DatagramRing::has_input)
            || self.bypass.as_ref().is_some_and(|(device, _)| device.has_input())
    }

    /// Takes the next datagram, and puts its frame into `into`.
    pub(super) fn receive(&mut self, into: &mut [u8]) -> Option<Result<Received, Malformed>> {
        let received = self.receive_from_kernel(into);
        if received.is_some() || self.bypass.is_none() {
            return received;
        }
        self.receive_from_device(into)
    }

    fn receive_from_kernel(&mut self, into: &mut [u8]) -> Option<Result<Received, Malformed>> {
        if let Some(ring) = &mut self.ring {
            return ring.receive(|packet| split(packet, None, into));
        }
        let bytes = self.is_readable.then(|| self.socket.recv(&mut self.packet[..]).ok())?;
        self.is_readable = bytes.is_some();
        Some(split(&self.packet[..bytes?], None, into))
    }

    #[inline(never)]
    fn receive_from_device(&mut self, into: &mut [u8]) -> Option<Result<Received, Malformed>> {
        if !self.bypass.as_ref()?.0.lock().receive_udp(&mut self.frame) {
            return None;
        }
        let parsed = Packet::parse(&self.frame).and_then(|it| Some((it.udp_payload()?, it.route)));
        Some(parsed.ok_or(Malformed).and_then(|(packet, route)| split(packet, Some(route), into)))
    }

    /// Sends `head` and `body` as one frame, which `seal` encrypts. A datagram that goes through
    /// the AF_XDP device leaves with the next flush, and any other at once.
    pub(super) fn send(
        &mut self,
        (to, route): (&SocketAddr, &Option<Route>),
        head: &[u8],
        body: &[u8],
        seal: impl FnOnce(&mut [u8], usize) -> DatagramHead,
    ) -> bool {
        let bytes = head.len() + body.len();
        assert!(bytes <= DATAGRAM_BYTES_MAX, "what is longer travels on the stream");
        let (before, room) = self.packet.split_at_mut(DATAGRAM_HEAD_BYTES);
        room[..head.len()].copy_from_slice(head);
        if !body.is_empty() {
            room[head.len()..bytes].copy_from_slice(body);
        }
        let sealed = seal(room, bytes);
        before.copy_from_slice(sealed.as_bytes());
        let packet = &self.packet[..DATAGRAM_HEAD_BYTES + bytes + sealed.padding_bytes()];
        if let (Some((device, own)), Some(route), SocketAddr::V4(to)) = (&self.bypass, route, to)
            && device.lock().transmit_udp(*route, (*own, *to), packet)
        {
            self.has_queued = true;
            return true;
        }
        sendto(&self.socket, packet, SendFlags::empty(), to).is_ok()
    }

    /// Polls the card unless a datagram waits, and sends what an earlier flush has left behind.
    #[inline(always)]
    pub(super) fn begin_round(&self) {
        if let Some((device, _)) = &self.bypass
            && device.has_input()
        {
            device.lock().flush();
        }
    }

    #[inline(always)]
    pub(super) fn flush(&mut self) {
        if self.has_queued {
            self.flush_device();
        }
    }

    #[inline(never)]
    fn flush_device(&mut self) {
        self.has_queued = false;
        self.bypass.iter().for_each(|(device, _)| device.lock().flush());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::{Duration, Instant};

    #[test]
    fn a_burst_comes_whole_and_in_order_with_and_without_io_uring() {
        for uses_ring in [true, false] {
            let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
            socket.set_nonblocking(true).unwrap();
            let own = socket.local_addr().unwrap();
            let mut udp = Datagrams::new(socket);
            udp.ring.take_if(|_| !uses_ring);
            let mut into = [0; DATAGRAM_BYTES_MAX];
            assert!(udp.receive(&mut into).is_none() && !udp.has_input());
            let sent = Vec::from_iter((1..80).map(|nth| vec![nth; 2 * usize::from(nth)]));
            let head = DatagramHead { from: 1, count: 1.into(), tag: [0; 16] };
            udp.socket.send_to(&[], own).unwrap();
            assert!(sent.iter().all(|frame| udp.send((&own, &None), frame, &[], |_, _| head)));
            let (mut received, began) = (Vec::new(), Instant::now());
            while received.len() < sent.len() {
                assert!(began.elapsed() < Duration::from_secs(20), "{}", received.len());
                udp.is_readable = !uses_ring;
                if udp.has_input()
                    && let Some(Ok(datagram)) = udp.receive(&mut into)
                {
                    received.push(into[..datagram.bytes].to_vec());
                }
            }
            assert_eq!(received, sent);
            assert!(udp.receive(&mut into).is_none() && !udp.has_input());
        }
    }

    #[test]
    fn the_receive_buffer_grows_with_rmem_max() {
        let Ok(limit) = std::fs::read_to_string("/proc/sys/net/core/rmem_max") else {
            return eprintln!("SKIPPED: this network namespace does not show rmem_max");
        };
        let datagrams = Datagrams::new(UdpSocket::bind("127.0.0.1:0").unwrap());
        let granted = rustix::net::sockopt::socket_recv_buffer_size(&datagrams.socket).unwrap();
        // The kernel doubles the size for its own bookkeeping.
        assert_eq!(granted, 2 * BUFFER_BYTES.min(limit.trim().parse().unwrap()));
    }
}
