//! Binds the peer network's UDP port.
//!
//! The io_uring request of a killed node holds its socket until the node's memory is freed, which
//! can take seconds on a busy host. So the port is shared with sockets of the same user. Two live
//! nodes cannot share it, because each binds the TCP port of that number first.
//!
//! Source: socket(7), `SO_REUSEPORT`.

use rustix::net::{AddressFamily, SocketFlags, SocketType, socket_with, sockopt};
use std::io;
use std::net::{SocketAddr, UdpSocket};

pub(super) fn bind(address: SocketAddr) -> io::Result<UdpSocket> {
    let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = socket_with(family, SocketType::DGRAM, SocketFlags::CLOEXEC, None)?;
    sockopt::set_socket_reuseport(&socket, true)?;
    rustix::net::bind(&socket, &address)?;
    Ok(socket.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_killed_nodes_socket_does_not_keep_the_port_but_another_programs_does() {
        let address = crate::free_ports::free_address().unwrap();
        let (killed, restarted) = (bind(address).unwrap(), bind(address).unwrap());
        drop((killed, restarted));
        let _other = UdpSocket::bind(address).unwrap();
        assert_eq!(bind(address).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }
}
