//! The node's TCP connections, in memory that it shares with the loader.
//!
//! The kernel resets the connections of a process that dies. For those of the node's own TCP stack
//! the loader does that, or a quiet client would not notice a failover until its next heartbeat.
//!
//! Invariants: a connection's entry is written before its segments leave, so its sequence number is
//! never behind the client's. If it is ahead, the client answers with an acknowledgement (RFC 5961
//! 3.2), which the kernel then resets.
//! Limits: [`CLIENTS_MAX`].

use super::socket::set_option;
use crate::kernel_shared_memory::Mapping;
use rustix::fs::{MemfdFlags, ftruncate, memfd_create};
use rustix::net::{AddressFamily, SendFlags, SocketFlags, SocketType, ipproto};
use smoltcp::wire::{TCP_HEADER_LEN, TcpPacket, TcpSeqNumber};
use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::FileExt;
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes};

/// The most connections that can be configured, and room for handshakes and operators.
pub(crate) const CLIENTS_MAX: usize = 65_536 + 1_024;
/// The send buffer for resets. Those for a host that has gone fill it until ARP gives up.
const SEND_BUFFER_BYTES: i32 = 64 << 20;

/// What a reset needs to know of a connection. All zeros stand for none.
#[derive(Clone, Copy, Debug, Default, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct ClientState {
    address: u32,
    port: u32,
    /// The sequence number after the last byte that was sent to the client.
    sent: i32,
}

const _: () = assert!(size_of::<ClientState>() == 12);

impl ClientState {
    pub(crate) fn new(client: SocketAddrV4, sent: TcpSeqNumber) -> Self {
        Self { address: client.ip().to_bits(), port: client.port().into(), sent: sent.0 }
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

/// The loader's side: sends a reset from `server` to every client in the node's table.
pub(super) fn reset_clients(table: OwnedFd, server: SocketAddrV4) -> io::Result<()> {
    let mut clients = vec![ClientState::new_zeroed(); CLIENTS_MAX];
    File::from(table).read_exact_at(clients.as_mut_bytes(), 0)?;
    clients.retain(|client| client.port != 0);
    if clients.is_empty() {
        return Ok(());
    }
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket =
        rustix::net::socket_with(AddressFamily::INET, SocketType::RAW, flags, Some(ipproto::TCP))?;
    rustix::net::bind(&socket, &server)?;
    // If this fails, the default size stays.
    let _ = set_option(
        socket.as_raw_fd(),
        (libc::SOL_SOCKET, libc::SO_SNDBUFFORCE),
        &SEND_BUFFER_BYTES,
    );
    let mut result = Ok(());
    for client in clients {
        let address = Ipv4Addr::from_bits(client.address);
        let mut reset = TcpPacket::new_unchecked([0; TCP_HEADER_LEN]);
        reset.set_src_port(server.port());
        reset.set_dst_port(client.port as u16);
        reset.set_seq_number(TcpSeqNumber(client.sent));
        reset.set_header_len(TCP_HEADER_LEN as u8);
        reset.set_rst(true);
        reset.fill_checksum(&(*server.ip()).into(), &address.into());
        let to = SocketAddrV4::new(address, 0);
        let sent = rustix::net::sendto(&socket, &reset.into_inner(), SendFlags::empty(), &to);
        result = result.and(sent.map(drop));
    }
    Ok(result?)
}
