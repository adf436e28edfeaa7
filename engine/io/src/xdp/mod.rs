//! AF_XDP: frames between a network interface and this process, past the kernel's IP stack.
//!
//! ```text
//! loader (privileged)   attaches the program; creates, binds and registers the sockets
//! node (unprivileged)   gives the sockets their memory and rings; reads and writes frames
//! ```
//!
//! Inputs -> outputs: [`Redirect`]s and the loader's socket -> a [`Device`] for each interface.
//! Invariants: without a node or without the loader, every frame goes to the kernel. An error for
//! an operator has a sentence with the cause, then one with the remedy.
//! Limits: Linux 5.9, Ethernet with up to two VLAN tags, IPv4 without options or fragments;
//! [`QUEUES_MAX`] queues.
//! Not here: TCP (transport/user_tcp), what peers send (peers/); ARP and ICMP (the kernel).
//! Source: Linux, Documentation/networking/af_xdp.rst.

mod busy_poll;
mod client_table;
mod counters;
mod device;
mod feasibility;
mod interface_ioctls;
mod loader;
mod loader_protocol;
mod netlink;
pub(crate) mod packet_headers;
mod program;
mod program_record;
mod socket;
mod socket_setup;

pub use busy_poll::{BusyPoll, DeferredInterrupts};
pub(crate) use client_table::{CLIENTS_MAX, ClientState};
pub use counters::Counts;
pub use device::Device;
pub(crate) use device::{Link, frame_buffer};
pub(crate) use interface_ioctls::Ioctls;
pub use loader::{Loader, detach_programs};
pub(crate) use socket::set_option;
pub use socket_setup::{SocketSetup, State, memory_bytes};

use std::fmt;
use std::io;
use std::net::SocketAddrV4;

/// Most receive queues of an interface; each gets a socket.
pub const QUEUES_MAX: usize = 128;

/// The largest IP packet that is sent, or advertised to TCP peers, even on a link with jumbo
/// frames.
const MTU_MAX: usize = 1_500;

/// Room for a peer's datagram with all its headers.
pub(crate) const UDP_FRAME_BYTES: usize = 2_048;

/// The local addresses on one interface whose traffic the XDP program redirects to the node's
/// AF_XDP sockets, past the kernel's IP stack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Redirect {
    pub interface: String,
    pub tcp: Option<SocketAddrV4>,
    pub udp: Option<SocketAddrV4>,
    /// Whether the node wants to poll the card. The loader goes by the node's requests instead.
    pub busy_poll: BusyPoll,
}

impl Redirect {
    /// For a node that lets the card interrupt.
    #[must_use]
    pub fn new(interface: &str, tcp: Option<SocketAddrV4>, udp: Option<SocketAddrV4>) -> Self {
        Self { interface: interface.to_owned(), tcp, udp, busy_poll: BusyPoll::Off }
    }
}

impl fmt::Display for Redirect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.tcp.iter().try_for_each(|address| write!(f, "TCP {address} "))?;
        self.udp.iter().try_for_each(|address| write!(f, "UDP {address} "))?;
        write!(f, "on {}", self.interface)
    }
}

/// Puts the failed step before an error's text.
fn doing<E: Into<io::Error>>(step: impl fmt::Display) -> impl FnOnce(E) -> io::Error {
    move |error| {
        let error = error.into();
        io::Error::new(error.kind(), format!("{step}: {error}"))
    }
}

/// Puts the failed step before an error's text, and the remedy after it.
fn failing<E: Into<io::Error>>(
    step: impl fmt::Display,
    remedy: &'static str,
) -> impl FnOnce(E) -> io::Error {
    move |error| {
        let error = error.into();
        io::Error::new(error.kind(), format!("{step}: {error}. {remedy}"))
    }
}

/// The result of a system call that returns -1 and sets errno.
fn checked(result: i32) -> io::Result<i32> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result) }
}

/// Opens or creates one of the files that loaders leave to each other.
///
/// Root opens them too, in a folder of the loader's user. So a symbolic link is refused, and the
/// file goes to the folder's owner.
fn open_beside_socket(path: &std::path::Path) -> io::Result<std::fs::File> {
    use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
    let mut options = std::fs::File::options();
    options.read(true).write(true).create(true).mode(0o600).custom_flags(libc::O_NOFOLLOW);
    let file = options.open(path).map_err(doing(format!("opening {}", path.display())))?;
    let is_empty = file.metadata().is_ok_and(|it| it.len() == 0 && it.nlink() == 1);
    if let Some(Ok(folder)) = path.parent().filter(|_| is_empty).map(std::fs::metadata) {
        // Only root may give a file away, and only root needs to.
        let _ = fchown(&file, Some(folder.uid()), Some(folder.gid()));
    }
    Ok(file)
}
