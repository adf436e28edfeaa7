//! The device that smoltcp sees: at most one received packet, and the route to one client.

use crate::xdp::Link;
use crate::xdp::packet::Route;
use smoltcp::phy::{Checksum, Device, DeviceCapabilities, Medium, RxToken, TxToken};
use smoltcp::time::Instant;

/// A reply has headers only, of IP and TCP, with options.
const REPLY_BYTES_MAX: usize = 60 + 60;

pub(super) struct Wire<'a, L> {
    pub(super) link: &'a mut L,
    pub(super) route: Route,
    pub(super) received: Option<&'a [u8]>,
}

pub(super) struct Incoming<'a>(&'a [u8]);

pub(super) struct Outgoing<'a, L>(&'a mut L, Route);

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
        Some((Incoming(self.received.take()?), Outgoing(self.link, self.route)))
    }

    fn transmit(&mut self, _: Instant) -> Option<Outgoing<'_, L>> {
        self.link.can_transmit().then_some(Outgoing(self.link, self.route))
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
        self.0.transmit(self.1, bytes, write)
    }
}
