//! The node's TCP connections, in memory that it shares with the loader.
//!
//! The kernel resets the connections of a process that dies. For those of the node's own TCP stack
//! the loader does that, or a quiet client would not notice a failover until its next heartbeat.
//!
//! Invariants: a connection's entry is written before its segments leave. The client's next byte is
//! then between the two sequence numbers, and mostly at one of them. Otherwise the client answers a
//! reset with an acknowledgement (RFC 5961 3.2), which the kernel then resets. Resets leave as
//! whole frames, because the host's firewall has never seen these connections and may drop them.
//! Limits: [`CLIENTS_MAX`], [`SEND_TIMEOUT`].

use super::checked;
use super::packet_headers::{Route, reset_frame};
use crate::kernel_shared_memory::Mapping;
use rustix::fs::{MemfdFlags, ftruncate, memfd_create};
use rustix::io::Errno;
use rustix::net::sockopt::{Timeout, set_socket_timeout};
use rustix::net::{AddressFamily, SendFlags, SocketFlags, SocketType};
use smoltcp::wire::TcpSeqNumber;
use std::fs::File;
use std::io;
use std::net::SocketAddrV4;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// The most connections that can be configured, and room for handshakes and operators.
pub(crate) const CLIENTS_MAX: usize = 65_536 + 1_024;
/// The entries that the loader reads at once.
const CLIENTS_PER_READ: usize = 1_024;
/// How long a reset may wait for room in the card's queue.
const SEND_TIMEOUT: Duration = Duration::from_secs(1);
const SEND_RETRY: Duration = Duration::from_micros(200);

/// What a reset needs to know of a connection. All zeros stand for none.
#[derive(Clone, Copy, Debug, Default, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct ClientState {
    route: Route,
    port: u16,
    address: u32,
    /// The sequence numbers of the first byte that is not acknowledged, and of the first not sent.
    flight: [i32; 2],
}

const _: () = assert!(size_of::<ClientState>() == 36);
const _: () = assert!(CLIENTS_MAX.is_multiple_of(CLIENTS_PER_READ));

impl ClientState {
    pub(crate) fn new(client: SocketAddrV4, route: Route, flight: [TcpSeqNumber; 2]) -> Self {
        let flight = flight.map(|seq| seq.0);
        Self { route, port: client.port(), address: client.ip().to_bits(), flight }
    }
}

/// The node's side.
pub(super) struct ClientTable(Mapping);

impl ClientTable {
    /// An empty table, and the file that holds it.
    pub(super) fn new() -> io::Result<(Self, OwnedFd)> {
        const BYTES: usize = CLIENTS_MAX * size_of::<ClientState>();
        let file = memfd_create("gavel-clients", MemfdFlags::CLOEXEC)?;
        ftruncate(&file, BYTES as u64)?;
        let mut table = Self(Mapping::of(file.as_raw_fd(), 0, BYTES)?);
        // The first write to a shared page faults, so the hot thread must not make it.
        (0..CLIENTS_MAX).for_each(|at| table.set(at, ClientState::default()));
        Ok((table, file))
    }

    pub(super) fn set(&mut self, at: usize, client: ClientState) {
        let entry = self.0.at::<ClientState>(at * size_of::<ClientState>());
        // SAFETY: the entry is mapped. The loader reads it only after this process has hung up.
        unsafe { entry.write_volatile(client) };
    }
}

/// The loader's side: sends resets from `server` to every client in the node's table, through the
/// interface with this index.
pub(super) fn reset_clients(table: OwnedFd, server: SocketAddrV4, index: u32) -> io::Result<()> {
    let table = File::from(table);
    let socket = packet_socket(index)?;
    let mut clients = vec![ClientState::default(); CLIENTS_PER_READ];
    for first in (0..CLIENTS_MAX).step_by(CLIENTS_PER_READ) {
        table.read_exact_at(clients.as_mut_bytes(), (first * size_of::<ClientState>()) as u64)?;
        for client in clients.iter().filter(|client| client.port != 0) {
            let to = SocketAddrV4::new(client.address.into(), client.port);
            let [acknowledged, sent] = client.flight;
            for seq in [sent].into_iter().chain((acknowledged != sent).then_some(acknowledged)) {
                let frame = reset_frame(client.route, (server, to), TcpSeqNumber(seq));
                send(&socket, &frame)?;
            }
        }
    }
    Ok(())
}

/// Sends a frame. A short queue of the interface refuses it when full, and does not make it wait.
fn send(socket: &OwnedFd, frame: &[u8]) -> io::Result<()> {
    let began = Instant::now();
    loop {
        match rustix::net::send(socket, frame, SendFlags::empty()) {
            Err(Errno::NOBUFS) if began.elapsed() < SEND_TIMEOUT => {
                std::thread::park_timeout(SEND_RETRY)
            }
            sent => return Ok(sent.map(drop)?),
        }
    }
}

/// A socket that sends frames through an interface, and receives none.
fn packet_socket(index: u32) -> io::Result<OwnedFd> {
    let flags = SocketFlags::CLOEXEC;
    let socket = rustix::net::socket_with(AddressFamily::PACKET, SocketType::RAW, flags, None)?;
    set_socket_timeout(&socket, Timeout::Send, Some(SEND_TIMEOUT))?;
    let address = libc::sockaddr_ll {
        sll_family: libc::AF_PACKET as u16,
        sll_protocol: 0,
        sll_ifindex: index.cast_signed(),
        sll_hatype: 0,
        sll_pkttype: 0,
        sll_halen: 0,
        sll_addr: [0; 8],
    };
    let bytes = size_of_val(&address) as u32;
    // SAFETY: the kernel reads the address, which is ours.
    checked(unsafe { libc::bind(socket.as_raw_fd(), (&raw const address).cast(), bytes) })?;
    Ok(socket)
}
