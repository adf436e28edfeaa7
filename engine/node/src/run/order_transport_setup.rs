//! Opens the order port with the configured transport, and runs the AF_XDP loader.
//!
//! Invariants: the kernel always listens too, so it serves whatever AF_XDP does not.
//! Not here: the transports (gavel-io), TLS (gavel-tls).

use super::handshakes::{self, Handshakes};
use crate::events::{self, Kind, event};
use crate::exit::{self, Failure};
use crate::feed;
use crate::observe::xdp_status;
use crate::start::Start;
use gavel_config::Settings;
use gavel_contract::MemoryLine;
use gavel_io::clock::SystemClock;
use gavel_io::socket_owner::SocketOwners;
use gavel_io::tcp::{self, TcpEgress, TcpIngress};
use gavel_io::thread_wakeup::Unparker;
use gavel_io::transport::stack_bytes;
use gavel_io::xdp::{self, Device, Loader, Redirect, SocketSetup, State};
use gavel_tls::{TlsEgress, TlsIngress};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use std::net::SocketAddr;
use std::os::fd::RawFd;
use std::path::Path;
use std::sync::Arc;

pub(super) type OrderIngress = TlsIngress<TcpIngress>;
pub(super) type OrderEgress = TlsEgress<TcpEgress>;

pub(super) struct Transport {
    pub(crate) address: SocketAddr,
    pub(crate) ingress: OrderIngress,
    pub(crate) egress: OrderEgress,
    pub(crate) handshakes: Handshakes,
    /// The AF_XDP device for the peer network, if any.
    pub(crate) peers: Option<Device>,
    /// The file descriptors whose readiness wakes a sleeping tile.
    pub(crate) readiness: Vec<RawFd>,
    /// The transports in use, for the start's output.
    pub(crate) names: Vec<String>,
    /// What TLS, AF_XDP and its TCP stack have allocated.
    pub(crate) memory: Vec<MemoryLine>,
}

pub(super) fn open(start: &Start, clock: &SystemClock) -> Result<Transport, Failure> {
    let Settings { listen, transport, plan, .. } = &start.settings;
    if plan.feed.is_some() {
        tcp::raise_file_limit(plan.session.connections() + feed::FILES_MAX)
            .map_err(|fault| Failure::new(exit::ADDRESS, format!("with the feed's, {fault}")))?;
    }
    let (mut ingress, mut egress) = tcp::listen(*listen, plan.session.connections(), clock)
        .map_err(|fault| Failure::new(exit::ADDRESS, fault))?;
    let mut owners = SocketOwners::default();
    if !owners.works() {
        event!(
            HostLimit,
            "the kernel does not say which user has made a connection, so root and this user need \
             keys and tokens too. Allow the node AF_NETLINK, and load the module tcp_diag"
        );
    }
    ingress.trust_only(start.trusted_users.clone(), owners);
    if transport.uses_card_timestamps {
        let failure =
            |error| Failure::new(exit::ADDRESS, format!("orders.card_timestamps: {error}"));
        ingress.use_card_timestamps().map_err(failure)?;
    }
    let mut readiness = vec![ingress.readiness()];
    let mut peers = None;
    let mut names = Vec::new();
    let mut memory = Vec::new();
    for (redirect, device) in start.redirects.iter().zip(devices(start)?) {
        names.extend(device.state().mode.map(|mode| format!("AF_XDP for {redirect} ({mode})")));
        readiness.push(device.readiness());
        memory.push(MemoryLine { what: "frames of AF_XDP", bytes: device.memory_bytes() as usize });
        if redirect.tcp.is_some() {
            let bytes = stack_bytes(plan.session.connections(), transport.buffer_bytes) as usize;
            memory.push(MemoryLine { what: "TCP buffers of AF_XDP", bytes });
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
    let address = ingress.local_address();
    let slots = plan.session.connections() as usize;
    memory.push(MemoryLine { what: "buffers of TLS", bytes: gavel_tls::memory_bytes(slots) });
    let unparkers: [Arc<Unparker>; handshakes::THREADS] = Default::default();
    let wakers = unparkers.iter().map(Unparker::waker).collect();
    let (ingress, egress, handshakers) =
        gavel_tls::wrap((ingress, egress), slots, &start.identity.own, wakers);
    let handshakes = Handshakes(handshakers.into_iter().zip(unparkers).collect());
    Ok(Transport { address, ingress, egress, handshakes, peers, readiness, names, memory })
}

/// The AF_XDP device of each configured interface. Starts a thread that replaces lost sockets.
fn devices(Start { redirects, settings, .. }: &Start) -> Result<Vec<Device>, Failure> {
    if redirects.is_empty() {
        return Ok(Vec::new());
    }
    let mut keeper = SocketSetup::start(&settings.transport.loader, redirects)
        .map_err(|error| Failure::new(exit::ADDRESS, format!("AF_XDP: {error}")))?;
    let devices = keeper.devices();
    for (redirect, state) in redirects.iter().zip(devices.iter().map(Device::state)) {
        match &state.obstacle {
            Some(why) if settings.transport.requires_xdp && state.mode.is_none() => {
                return Err(Failure::new(exit::ADDRESS, format!("AF_XDP is required: {why}")));
            }
            Some(_) => log_change(redirect, &state),
            None => log_drawback(&state),
        }
    }
    xdp_status::watch(redirects, &devices);
    let keep = move || {
        loop {
            keeper.follow(log_change);
        }
    };
    std::thread::Builder::new().name("gavel-xdp".into()).spawn(keep).map_err(exit::no_thread)?;
    Ok(devices)
}

fn log_change(redirect: &Redirect, state: &State) {
    match (&state.mode, &state.obstacle) {
        (Some(mode), None) => {
            event!(BypassInUse, "AF_XDP for {redirect} ({mode})");
            log_drawback(state);
        }
        (Some(_), Some(why)) => event!(TransportFallback, "nothing reaches {redirect}: {why}"),
        (None, why) => {
            let why = why.as_deref().unwrap_or_default();
            let name = &redirect.interface;
            event!(TransportFallback, "no AF_XDP: {why}. The kernel's sockets are used on {name}");
        }
    }
}

fn log_drawback(state: &State) {
    state.drawback.iter().for_each(|why| event!(TransportFallback, "no native XDP: {why}"));
    state.polling_drawback.iter().for_each(|why| event!(TransportFallback, "interrupts: {why}"));
}

/// `gaveld --xdp-loader`: runs until it is killed.
pub(crate) fn run_loader(path: &Path, redirects: &[Redirect]) -> Result<(), Failure> {
    let failure = |error| Failure::new(exit::ADDRESS, format!("AF_XDP loader: {error}"));
    if redirects.is_empty() {
        return Err(Failure::usage("--xdp-loader needs xdp.orders or xdp.peers"));
    }
    let mut loader = Loader::start(path, redirects).map_err(failure)?;
    let interrupts = loader.deferred_interrupts();
    let mut signals =
        signal_hook::iterator::Signals::new([SIGHUP, SIGINT, SIGTERM]).map_err(failure)?;
    let end_on_signal = move || {
        for signal in signals.forever() {
            interrupts.restore_all(|| _ = signal_hook::low_level::emulate_default_handler(signal));
        }
    };
    let signals = std::thread::Builder::new().name("gavel-signals".into());
    signals.spawn(end_on_signal).map_err(exit::no_thread)?;
    events::announce(Kind::Serving, &format!("AF_XDP loader at {}", path.display()));
    // If the notification is lost, systemd acts on its own timeouts.
    let _ = sd_notify::notify(&[sd_notify::NotifyState::Ready]);
    loop {
        loader.serve_one(|what| event!(TransportFallback, "{what}")).map_err(failure)?;
    }
}

/// `gaveld --xdp-detach`.
pub(crate) fn detach_programs(path: &Path) -> Result<(), Failure> {
    let failure = |error| Failure::new(exit::ADDRESS, format!("AF_XDP: {error}"));
    let said = match xdp::detach_programs(path).map_err(failure)?.as_slice() {
        [] => format!(
            "No XDP program is known as that of the loader at {}. `ip link` shows any other, and \
             `ip link set CARD xdp off` removes it.",
            path.display()
        ),
        names => format!("The XDP program is detached from {}.", names.join(", ")),
    };
    events::announce(Kind::Stopped, &said);
    Ok(())
}
