//! Which user of this host is at the other end of a TCP connection.
//!
//! Inputs -> outputs: an accepted connection -> the id of the user whose socket has made it.
//! Invariants: a doubt gives no user. A lookup neither blocks nor allocates, and its cost does
//! not grow with the host's connections.
//! Not here: what a user may do.
//! Source: sock_diag(7), linux/inet_diag.h and user_namespaces(7).

use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, getpeername, getsockname,
    netlink, recv, send, socket_with,
};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::fd::{AsFd, OwnedFd};
use std::{fs, io};
use zerocopy::{FromBytes, Immutable, IntoBytes, big_endian};

const SOCK_DIAG_BY_FAMILY: u16 = 20;
/// ESTABLISHED, and FIN_WAIT1 and FIN_WAIT2 for a caller that has shut down its sending half.
const CONNECTED_STATES: [u8; 3] = [1, 4, 5];

/// `struct nlmsghdr`.
#[derive(Default, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Header {
    length: u32,
    kind: u16,
    flags: u16,
    sequence: u32,
    port: u32,
}

/// `struct inet_diag_sockid`. Each pair has the socket's own end first.
#[derive(FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct SocketId {
    ports: [big_endian::U16; 2],
    addresses: [[u8; 16]; 2],
    interface: u32,
    cookie: [u32; 2],
}

/// A header and `struct inet_diag_req_v2`.
#[derive(IntoBytes, Immutable)]
#[repr(C)]
struct Request {
    header: Header,
    family: u8,
    protocol: u8,
    extensions: [u8; 2],
    states: u32,
    id: SocketId,
}

/// A header and `struct inet_diag_msg`.
#[derive(FromBytes)]
#[repr(C)]
struct Answer {
    header: Header,
    _family: u8,
    state: u8,
    _timers: [u8; 2],
    _id: SocketId,
    _expiry_and_queues: [u32; 3],
    user: u32,
    inode: u32,
}

/// Asks the kernel who owns sockets.
#[derive(Debug)]
pub struct SocketOwners {
    /// `None` if the process may not use AF_NETLINK.
    kernel: Option<OwnedFd>,
    /// The id that this user namespace shows for every user whom it does not map, if there is one.
    unmapped: Option<u32>,
}

impl Default for SocketOwners {
    fn default() -> Self {
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        let protocol = Some(netlink::SOCK_DIAG);
        let kernel = socket_with(AddressFamily::NETLINK, SocketType::DGRAM, flags, protocol).ok();
        let maps_all = |map: String| map.split_ascii_whitespace().eq(["0", "0", "4294967295"]);
        let overflow = fs::read_to_string("/proc/sys/kernel/overflowuid").ok();
        let overflow = overflow.and_then(|it| it.trim().parse().ok()).unwrap_or(65_534);
        let is_whole = fs::read_to_string("/proc/self/uid_map").is_ok_and(maps_all);
        Self { kernel, unmapped: (!is_whole).then_some(overflow) }
    }
}

impl SocketOwners {
    /// False if the kernel does not name the user of a connection that this process makes to
    /// itself. The first request may load a kernel module, so call this before time matters.
    pub fn works(&mut self) -> bool {
        let connect = |listener: TcpListener| -> io::Result<_> {
            Ok((TcpStream::connect(listener.local_addr()?)?, listener.accept()?.0))
        };
        let ends = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(connect);
        ends.ok().is_none_or(|(_caller, accepted)| self.caller_of(accepted).is_some())
    }

    /// The user whose socket has made this connection; `None` if that socket is on another host, or
    /// closed.
    pub fn caller_of(&mut self, accepted: impl AsFd) -> Option<u32> {
        let caller = || SocketAddr::try_from(getpeername(&accepted).ok()??).ok();
        let server = SocketAddr::try_from(getsockname(&accepted).ok()?).ok()?;
        let kernel = self.kernel.as_ref()?;
        send(kernel, request([caller()?, server]).as_bytes(), SendFlags::empty()).ok()?;
        // The kernel answers within the call that asks. The rest of a longer answer is dropped.
        let mut bytes = [0; size_of::<Answer>()];
        let (length, _) = recv(kernel, &mut bytes, RecvFlags::empty()).ok()?;
        let answer = Answer::read_from_bytes(&bytes[..length]).ok()?;
        // A socket that its process has closed has the inode 0, and may be shown as root's.
        let is_open = answer.header.kind == SOCK_DIAG_BY_FAMILY
            && CONNECTED_STATES.contains(&answer.state)
            && answer.inode != 0;
        // After a reset, the answer may be about another user's new connection from the same port.
        caller()?;
        Some(answer.user).filter(|user| is_open && Some(*user) != self.unmapped)
    }
}

/// Asks for the socket that has these ends, its own first.
fn request(ends: [SocketAddr; 2]) -> Request {
    let ips = ends.map(|end| end.ip().to_canonical());
    let addresses = ips.map(|ip| match ip {
        IpAddr::V4(ip) => (u128::from(ip.to_bits()) << 96).to_be_bytes(),
        IpAddr::V6(ip) => ip.octets(),
    });
    Request {
        header: Header {
            length: size_of::<Request>() as u32,
            kind: SOCK_DIAG_BY_FAMILY,
            flags: libc::NLM_F_REQUEST as u16,
            ..Header::default()
        },
        family: if ips[0].is_ipv4() { libc::AF_INET } else { libc::AF_INET6 } as u8,
        protocol: libc::IPPROTO_TCP as u8,
        extensions: [0; 2],
        states: u32::MAX,
        id: SocketId {
            ports: ends.map(|end| end.port().into()),
            addresses,
            interface: 0,
            cookie: [u32::MAX; 2],
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Shutdown;

    #[test]
    fn a_caller_is_known_until_it_closes_its_socket() {
        let own = rustix::process::geteuid().as_raw();
        let mut owners = SocketOwners::default();
        assert!(owners.works());
        let v4 = "127.0.0.1";
        for (bound, dialled) in [(v4, v4), (v4, "::ffff:127.0.0.1"), ("::1", "::1")] {
            let connected = TcpListener::bind((bound, 0)).and_then(|listener| {
                let caller = TcpStream::connect((dialled, listener.local_addr()?.port()))?;
                Ok((caller, listener.accept()?.0))
            });
            let (caller, accepted) = match connected {
                Err(_) if dialled != v4 => return println!("SKIPPED: no IPv6"),
                connected => connected.unwrap(),
            };
            assert_eq!(owners.caller_of(&accepted), Some(own), "{dialled}");
            caller.shutdown(Shutdown::Write).unwrap();
            assert_eq!(owners.caller_of(&accepted), Some(own), "{dialled}");
            drop(caller);
            assert_eq!(owners.caller_of(&accepted), None, "{dialled}");
        }
    }
}
