//! Opens the order port with the configured transport, and runs the AF_XDP loader.
//!
//! Invariants: the kernel always listens too, so it serves whatever AF_XDP does not.
//! Not here: the transports (gavel-io).

use crate::boot::Failure;
use crate::cli::Start;
use crate::events::{self, Kind};
use crate::prepare::Asked;
use crate::{exit, say};
use gavel_config::{ConfigError, Settings, Topology, line_of};
use gavel_io::clock::SystemClock;
use gavel_io::tcp::{self, TcpEgress, TcpIngress};
use gavel_io::xdp::{self, Attachment, Device, Loader, Redirect};
use std::io;
use std::net::SocketAddr;
use std::os::fd::RawFd;

pub(crate) struct Transport {
    pub(crate) ingress: TcpIngress,
    pub(crate) egress: TcpEgress,
    /// The AF_XDP device for the peer network, if any.
    pub(crate) peers: Option<Device>,
    /// The file descriptors whose readiness wakes a sleeping tile.
    pub(crate) readiness: Vec<RawFd>,
}

/// The AF_XDP redirects that `[xdp]` configures, checked against the addresses and the topology.
pub(crate) fn redirects(
    settings: &Settings,
    topology: &Topology,
    (file, text): (&str, &str),
) -> Result<Vec<Redirect>, ConfigError> {
    let refuse = |key, what: &str, fix: &str| {
        let (name, line) = (&format!("xdp.{key}"), line_of(text, "xdp", 0, key));
        Asked { name, file, line }.refuse(what, fix)
    };
    let specific = |key, address, source| match address {
        SocketAddr::V4(v4)
            if !v4.ip().is_unspecified() && !v4.ip().is_loopback() && v4.port() != 0 =>
        {
            Ok(Some(v4))
        }
        _ => {
            let fix = format!("Give {source} the interface's IPv4 address and a fixed port");
            Err(refuse(key, &format!("cannot serve {address}"), &fix))
        }
    };
    let beside_gateway = |key, agent| {
        let mut tiles = topology.tiles.iter().map(|tile| &tile.agents);
        if tiles.any(|agents| agents.contains(&"gateway") && agents.contains(&agent)) {
            return Ok(());
        }
        let what = format!("needs the agents gateway and {agent} on one tile");
        Err(refuse(key, &what, "Change node.topology (docs/transports.md)"))
    };
    let mut redirects = Vec::new();
    if let Some(interface) = settings.transport.orders_interface.clone() {
        beside_gateway("orders", "egress")?;
        let tcp = specific("orders", settings.listen, "orders.listen")?;
        redirects.push(Redirect { interface, tcp, udp: None });
    }
    if let Some(interface) = settings.transport.peers_interface.clone() {
        let Some(cluster) = &settings.cluster else {
            return Err(refuse("peers", "is set on a node without a cluster", "Remove it"));
        };
        let listen = cluster.listen.or(cluster.own().address.ip()).ok_or_else(|| {
            let fix = "Give cluster.listen the interface's IPv4 address and a fixed port";
            refuse("peers", "cannot serve a host name", fix)
        })?;
        let udp = specific("peers", listen, "cluster.listen or this node in cluster.peers")?;
        match redirects.first_mut().filter(|orders| orders.interface == interface) {
            Some(both) => both.udp = beside_gateway("peers", "sequencer").map(|()| udp)?,
            None => redirects.push(Redirect { interface, tcp: None, udp }),
        }
    }
    Ok(redirects)
}

/// Memory of the TCP stack's buffers, if there is one.
pub(crate) fn memory_bytes(Settings { transport, plan, .. }: &Settings) -> u64 {
    let bytes =
        gavel_io::transport::stack_bytes(plan.session.connections(), transport.buffer_bytes);
    if transport.orders_interface.is_some() { bytes } else { 0 }
}

pub(crate) fn open(start: &Start, clock: &SystemClock) -> Result<Transport, Failure> {
    let Settings { listen, transport, plan, .. } = &start.settings;
    let (mut ingress, mut egress) = tcp::listen(*listen, plan.session.connections(), clock)
        .map_err(|fault| Failure::new(exit::ADDRESS, fault))?;
    let (mut readiness, mut peers) = (vec![ingress.readiness()], None);
    let announce = |what: &str| events::announce(Kind::Startup, &format!("  transport   {what}"));
    let attachments = attach(start).or_else(|error| {
        if transport.requires_xdp {
            return Err(Failure::new(exit::ADDRESS, format!("AF_XDP is required: {error}")));
        }
        say::event!(TransportFallback, "no AF_XDP: {error}. The kernel's sockets are used");
        Ok(Vec::new())
    })?;
    for (redirect, Attachment { device, mode }) in start.redirects.iter().zip(attachments) {
        announce(&format!("AF_XDP for {redirect} ({mode})"));
        readiness.extend(device.readiness());
        if redirect.tcp.is_some() {
            tcp::bypass(&mut ingress, &mut egress, device.clone(), transport.buffer_bytes);
        }
        peers = redirect.udp.map(|_| device).or(peers);
    }
    let ring = transport.uses_io_uring.then(|| ingress.use_io_uring()).transpose();
    let ring = ring.unwrap_or_else(|error| {
        say::event!(
            TransportFallback,
            "no io_uring for orders (Linux 6.0): {error}. epoll is used"
        );
        None
    });
    announce(if ring.is_some() { "kernel TCP, io_uring" } else { "kernel TCP, epoll" });
    readiness.extend(ring);
    Ok(Transport { ingress, egress, peers, readiness })
}

fn attach(start: &Start) -> io::Result<Vec<Attachment>> {
    if start.redirects.is_empty() {
        return Ok(Vec::new());
    }
    let (link, attachments) = xdp::attach(&start.settings.transport.loader, &start.redirects)?;
    std::thread::Builder::new().name("gavel-xdp".into()).spawn(move || {
        link.wait();
        say::event!(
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
        return Err(Failure::new(exit::USAGE, "--xdp-loader needs xdp.orders or xdp.peers"));
    }
    let path = &start.settings.transport.loader;
    let loader = Loader::start(path, &start.redirects).map_err(failure)?;
    events::announce(Kind::Serving, &format!("AF_XDP loader at {}", path.display()));
    // If the notification is lost, systemd acts on its own timeouts.
    let _ = sd_notify::notify(&[sd_notify::NotifyState::Ready]);
    loop {
        if let Err(error) = loader.serve_one().map_err(failure)? {
            say::event!(TransportFallback, "a node got no AF_XDP sockets: {error}");
        }
    }
}
