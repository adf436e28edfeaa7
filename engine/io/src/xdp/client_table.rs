//! The node's TCP connections, in memory that it shares with the loader.
//!
//! The kernel resets the connections of a process that dies. For those of the node's own TCP stack
//! the loader does that, or a quiet client would not notice a failover until its next heartbeat.
//! The table outlives the loader too, so if both die, the next loader sends the resets.
//!
//! Invariants: a connection's entry is written before its segments leave. The client's next byte is
//! then between the two sequence numbers, and mostly at one of them. Otherwise the client answers a
//! reset with an acknowledgement (RFC 5961 3.2), which the kernel then resets. Resets leave as
//! whole frames, because the host's firewall has never seen these connections and may drop them.
//! Limits: [`CLIENTS_MAX`], [`SEND_TIMEOUT`].

use super::packet_headers::{Route, reset_frame};
use super::{checked, open_beside_socket};
use crate::kernel_shared_memory::Mapping;
use rustix::fs::{FallocateFlags, MemfdFlags, fallocate, memfd_create, statfs};
use rustix::io::Errno;
use rustix::net::sockopt::{Timeout, set_socket_timeout};
use rustix::net::{AddressFamily, SendFlags, SocketFlags, SocketType};
use smoltcp::wire::TcpSeqNumber;
use std::fs::File;
use std::io;
use std::net::SocketAddrV4;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// The most connections that can be configured, and room for handshakes and operators.
pub(crate) const CLIENTS_MAX: usize = 65_536 + 1_024;
const TABLE_BYTES: usize = CLIENTS_MAX * size_of::<ClientState>();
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

    fn reset(&self, socket: &OwnedFd, server: SocketAddrV4) -> io::Result<()> {
        let client = SocketAddrV4::new(self.address.into(), self.port);
        let [acknowledged, sent] = self.flight;
        for seq in [sent].into_iter().chain((acknowledged != sent).then_some(acknowledged)) {
            send(socket, &reset_frame(self.route, (server, client), TcpSeqNumber(seq)))?;
        }
        Ok(())
    }
}

/// The node's side.
pub(super) struct ClientTable(Mapping);

impl ClientTable {
    /// Maps the loader's file, and empties the table.
    pub(super) fn new(file: &OwnedFd) -> io::Result<Self> {
        let mut table = Self(Mapping::of(file.as_raw_fd(), 0, TABLE_BYTES)?);
        // The first write to a shared page faults, so the hot thread must not make it.
        (0..CLIENTS_MAX).for_each(|at| table.set(at, ClientState::default()));
        Ok(table)
    }

    pub(super) fn set(&mut self, at: usize, client: ClientState) {
        let entry = self.0.at::<ClientState>(at * size_of::<ClientState>());
        // SAFETY: the entry is mapped. The loader reads it only when the connections have ended.
        unsafe { entry.write_volatile(client) };
    }
}

/// The loader's side.
pub(super) struct ClientFile(File);

impl ClientFile {
    /// Opens the table that lies beside the loader's socket, with what the last node left in it.
    ///
    /// Outside a tmpfs, or in a full one, the table is anonymous memory and ends with the loader. A
    /// page of a file on a disk would make the hot thread fault after each write-back.
    pub(super) fn open(socket: &Path) -> io::Result<Self> {
        let is_in_memory = |folder| statfs(folder).is_ok_and(|it| it.f_type == libc::TMPFS_MAGIC);
        if socket.parent().is_some_and(is_in_memory) {
            let file = open_beside_socket(&socket.with_added_extension("clients"))?;
            // The node would die of SIGBUS at a page for which there is no room.
            if fallocate(&file, FallocateFlags::empty(), 0, TABLE_BYTES as u64).is_ok() {
                return Ok(Self(file));
            }
        }
        let file = File::from(memfd_create("gavel-clients", MemfdFlags::CLOEXEC)?);
        file.set_len(TABLE_BYTES as u64)?;
        Ok(Self(file))
    }

    /// A descriptor for the node.
    pub(super) fn share(&self) -> io::Result<OwnedFd> {
        self.0.try_clone().map(OwnedFd::from)
    }

    /// Sends resets from `server` to every client in the table, through the interface with this
    /// index, and empties the table.
    pub(super) fn reset_clients(&self, server: SocketAddrV4, index: u32) -> io::Result<()> {
        let mut socket = None;
        let mut clients = vec![ClientState::default(); CLIENTS_PER_READ];
        for first in (0..CLIENTS_MAX).step_by(CLIENTS_PER_READ) {
            let offset = (first * size_of::<ClientState>()) as u64;
            self.0.read_exact_at(clients.as_mut_bytes(), offset)?;
            for client in clients.iter().filter(|client| client.port != 0) {
                let socket = match &socket {
                    Some(socket) => socket,
                    None => socket.insert(packet_socket(index)?),
                };
                client.reset(socket, server)?;
            }
            clients.fill(ClientState::default());
            self.0.write_all_at(clients.as_bytes(), offset)?;
        }
        Ok(())
    }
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
