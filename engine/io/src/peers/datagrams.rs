//! The UDP port of the peer network: the kernel's socket, and an AF_XDP device beside it.
//!
//! Invariants: the device is used towards a peer only while that peer's datagrams arrive through
//! it, because the Ethernet addresses for sending are taken from those datagrams.

use super::datagram_batch::DatagramBatch;
use crate::xdp::packet_headers::{Packet, Route};
use crate::xdp::{Device, UDP_FRAME_BYTES, frame_buffer};
use rustix::net::sockopt::{set_socket_recv_buffer_size, set_socket_send_buffer_size};
use std::net::{SocketAddr, SocketAddrV4, UdpSocket};

/// The size asked for each of the socket's buffers. The kernel grants at most `net.core.rmem_max`
/// and `wmem_max`, which gavel-tune raises to this value.
const BUFFER_BYTES: usize = 4 << 20;

pub(super) struct Datagrams {
    socket: UdpSocket,
    batch: DatagramBatch,
    /// Stays set until the socket is known to be empty: epoll signals only new datagrams.
    pub(super) is_readable: bool,
    pub(super) bypass: Option<(Device, SocketAddrV4)>,
    frame: Vec<u8>,
}

impl Datagrams {
    pub(super) fn new(socket: UdpSocket) -> Self {
        // If this fails, the default sizes stay.
        let _ = set_socket_recv_buffer_size(&socket, BUFFER_BYTES);
        let _ = set_socket_send_buffer_size(&socket, BUFFER_BYTES);
        Self {
            socket,
            batch: DatagramBatch::new(),
            is_readable: false,
            bypass: None,
            frame: frame_buffer(UDP_FRAME_BYTES),
        }
    }

    /// The length of the next datagram, 0 for a malformed one, and the route to its sender.
    pub(super) fn receive(&mut self, into: &mut [u8]) -> Option<(usize, Option<Route>)> {
        if self.is_readable && self.batch.is_empty() {
            self.is_readable = self.batch.fill(&self.socket);
        }
        if let Some(datagram) = self.batch.pop() {
            into[..datagram.len()].copy_from_slice(datagram);
            return Some((datagram.len(), None));
        }
        if !self.bypass.as_ref()?.0.lock().receive_udp(&mut self.frame) {
            return None;
        }
        let parsed = Packet::parse(&self.frame).and_then(|packet| {
            let payload = packet.udp_payload()?;
            into.get_mut(..payload.len())?.copy_from_slice(payload);
            Some((payload.len(), Some(packet.route)))
        });
        Some(parsed.unwrap_or_default())
    }

    /// Sends a datagram. One that goes through the AF_XDP device leaves with the next flush.
    pub(super) fn send(&self, to: SocketAddr, route: Option<Route>, datagram: &[u8]) -> bool {
        if let (Some((device, own)), Some(route), SocketAddr::V4(to)) = (&self.bypass, route, to)
            && device.lock().transmit_udp(route, (*own, to), datagram)
        {
            return true;
        }
        self.socket.send_to(datagram, to).is_ok()
    }

    pub(super) fn busy_poll(&self) {
        if let Some((device, _)) = &self.bypass {
            device.busy_poll();
        }
    }

    pub(super) fn flush(&self) {
        if let Some((device, _)) = &self.bypass {
            device.lock().flush();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
