//! TCP for clients, in two halves that may live on different threads.
//!
//! Inputs -> outputs: an address in; [`TcpIngress`] (accepts, reads, closes) and [`TcpEgress`]
//! (sends, finishes) out.
//! Invariants: no call blocks; only the reading half closes a descriptor.
//! Limits: `connections_max` at one time; one more is accepted and closed at once, and counted.
//! Not here: encryption (gavel-tls), proxies, UDP.
//! Source: tcp(7), accept4(2), epoll(7), send(2).

mod egress;
mod ingress;
mod multishot;
mod receive_timestamps;
mod send_ring;

pub use egress::TcpEgress;
pub use ingress::{IngressCounters, TcpIngress};

use super::connection_slots;
use super::user_tcp::SharedStack;
use crate::clock::SystemClock;
use crate::xdp::Device;
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsRawFd;

/// A transport that could not be made.
#[derive(Debug, thiserror::Error)]
pub enum ListenFault {
    /// Another process listens on the address.
    #[error(
        "{address} is taken by another process (see `ss -ltnp 'sport = :{}'`); stop it, or change \
         the listen address", .address.port()
    )]
    Taken { address: SocketAddr },
    /// No interface of this machine has the address.
    #[error(
        "{address} is not an address of this machine (see `ip address`); listen on one that is, \
         or on all with 0.0.0.0 or [::]"
    )]
    NotOurs { address: SocketAddr },
    /// The port is for privileged processes.
    #[error(
        "{address}: this user may not listen on port {}; take one from 1024 on, or give the process \
         CAP_NET_BIND_SERVICE", .address.port()
    )]
    Denied { address: SocketAddr },
    /// The process may not open as many descriptors as it may have connections.
    #[error(
        "{connections_max} connections need {needed} open files and the limit is {limit}; raise \
         LimitNOFILE (ulimit -n), or lower connections_max"
    )]
    TooFewFiles {
        connections_max: u32,
        /// Descriptors needed, including those for the rest of the node.
        needed: u64,
        /// The hard limit.
        limit: u64,
    },
    /// A system call failed.
    #[error("listening on {address}: {doing}: {error}")]
    System {
        address: SocketAddr,
        /// The operation that failed.
        doing: &'static str,
        error: io::Error,
    },
}

/// Descriptors beyond the connections: log, listeners, epoll, ring, standard streams and a margin.
const OTHER_FILES: u64 = 208;

/// Listens for clients. Port 0 takes a free one; [`TcpIngress::local_address`] tells which.
///
/// # Errors
/// [`ListenFault`] if the address is taken or not ours, or the process may open too few files.
///
/// # Panics
/// If `connections_max` is 0.
pub fn listen(
    address: SocketAddr,
    connections_max: u32,
    clock: &SystemClock,
) -> Result<(TcpIngress, TcpEgress), ListenFault> {
    assert!(connections_max > 0, "a transport has room for a connection");
    let system = |doing| move |error| ListenFault::System { address, doing, error };
    raise_file_limit(connections_max)?;
    let listener = mio::net::TcpListener::bind(address).map_err(|error| match error.kind() {
        io::ErrorKind::AddrInUse => ListenFault::Taken { address },
        io::ErrorKind::AddrNotAvailable => ListenFault::NotOurs { address },
        io::ErrorKind::PermissionDenied => ListenFault::Denied { address },
        _ => system("binding")(error),
    })?;
    let bound = listener.local_addr().map_err(system("asking for the port"))?;
    receive_timestamps::enable(listener.as_raw_fd(), false)
        .map_err(system("asking for timestamps"))?;
    let (owner, user) = connection_slots::slots(connections_max);
    let ingress = TcpIngress::new(listener, bound, owner, connections_max)
        .map_err(system("setting epoll up"))?;
    Ok((ingress, TcpEgress::new(user, clock.clone())))
}

/// Serves the clients whose frames reach `device` by a TCP stack in this process, with a buffer of
/// `buffer_bytes` in each direction. The kernel goes on serving all others, within the same limit
/// on connections. Both halves should now run on one thread.
///
/// # Panics
/// If the transport does not listen on an IPv4 address.
pub fn bypass(
    ingress: &mut TcpIngress,
    egress: &mut TcpEgress,
    device: Device,
    buffer_bytes: usize,
) {
    let SocketAddr::V4(address) = ingress.local_address() else { panic!("AF_XDP serves IPv4") };
    ingress.device = Some(device.clone());
    let stack = SharedStack::new(device, address, ingress.connections_max(), buffer_bytes);
    ingress.stack = Some(stack.clone());
    egress.stack = Some(stack);
}

/// Raises the limit on open files, and checks that it is enough for the connections.
///
/// # Errors
/// [`ListenFault`] if the hard limit is lower.
pub fn raise_file_limit(connections_max: u32) -> Result<(), ListenFault> {
    let needed = u64::from(connections_max) + ingress::LINGERING_MAX as u64 + OTHER_FILES;
    match crate::open_file_limit::raise_limit() {
        limit if limit < needed => Err(ListenFault::TooFewFiles { connections_max, needed, limit }),
        _ => Ok(()),
    }
}
