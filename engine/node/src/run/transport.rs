//! Opens the order port with the configured transport, and runs the AF_XDP loader.
//!
//! Invariants: the kernel always listens too, so it serves whatever AF_XDP does not.
//! Not here: the transports (gavel-io).

use crate::events::{self, Kind, event};
use crate::exit::{self, Failure};
use crate::start::Start;
use gavel_config::Settings;
use gavel_io::clock::SystemClock;
use gavel_io::tcp::{self, TcpEgress, TcpIngress};
use gavel_io::xdp::{self, Attachment, Device, Loader};
use std::io;
use std::os::fd::RawFd;

pub(crate) struct Transport {
    pub(crate) ingress: TcpIngress,
    pub(crate) egress: TcpEgress,
    /// The AF_XDP device for the peer network, if any.
    pub(crate) peers: Option<Device>,
    /// The file descriptors whose readiness wakes a sleeping tile.
    pub(crate) readiness: Vec<RawFd>,
    /// The transports in use, for the start's output.
    pub(crate) names: Vec<String>,
}

pub(crate) fn open(start: &Start, clock: &SystemClock) -> Result<Transport, Failure> {
    let Settings { listen, transport, plan, .. } = &start.settings;
    let (mut ingress, mut egress) = tcp::listen(*listen, plan.session.connections(), clock)
        .map_err(|fault| Failure::new(exit::ADDRESS, fault))?;
    let (mut readiness, mut peers) = (vec![ingress.readiness()], None);
    let mut names = Vec::new();
    let attachments = attach(start).or_else(|error| {
        if transport.requires_xdp {
            return Err(Failure::new(exit::ADDRESS, format!("AF_XDP is required: {error}")));
        }
        event!(TransportFallback, "no AF_XDP: {error}. The kernel's sockets are used");
        Ok(Vec::new())
    })?;
    for (redirect, Attachment { device, mode }) in start.redirects.iter().zip(attachments) {
        names.push(format!("AF_XDP for {redirect} ({mode})"));
        readiness.extend(device.readiness());
        if redirect.tcp.is_some() {
            tcp::bypass(&mut ingress, &mut egress, device.clone(), transport.buffer_bytes);
        }
        peers = redirect.udp.map(|_| device).or(peers);
    }
    let ring = transport.uses_io_uring.then(|| ingress.use_io_uring()).transpose();
    let ring = ring.unwrap_or_else(|error| {
        event!(TransportFallback, "no io_uring for orders (Linux 6.0): {error}. epoll is used");
        None
    });
    names.push(if ring.is_some() { "kernel TCP, io_uring" } else { "kernel TCP, epoll" }.into());
    readiness.extend(ring);
    Ok(Transport { ingress, egress, peers, readiness, names })
}

fn attach(start: &Start) -> io::Result<Vec<Attachment>> {
    if start.redirects.is_empty() {
        return Ok(Vec::new());
    }
    let (link, attachments) = xdp::attach(&start.settings.transport.loader, &start.redirects)?;
    std::thread::Builder::new().name("gavel-xdp".into()).spawn(move || {
        link.wait();
        event!(
            TransportFallback,
            "the AF_XDP loader has ended, and clients reconnect through the kernel. To use AF_XDP \
             again, start the loader and restart the node"
        );
    })?;
    Ok(attachments)
}

/// `gaveld --xdp-loader`: runs until it is killed.
pub(crate) fn run_loader(start: &Start) -> Result<(), Failure> {
    let failure = |error| Failure::new(exit::ADDRESS, format!("AF_XDP loader: {error}"));
    if start.redirects.is_empty() {
        return Err(Failure::usage("--xdp-loader needs xdp.orders or xdp.peers"));
    }
    let path = &start.settings.transport.loader;
    let loader = Loader::start(path, &start.redirects).map_err(failure)?;
    events::announce(Kind::Serving, &format!("AF_XDP loader at {}", path.display()));
    // If the notification is lost, systemd acts on its own timeouts.
    let _ = sd_notify::notify(&[sd_notify::NotifyState::Ready]);
    loop {
        if let Err(error) = loader.serve_one().map_err(failure)? {
            event!(TransportFallback, "a node got no AF_XDP sockets: {error}");
        }
    }
}
