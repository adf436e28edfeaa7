//! Finds out whether a TCP port answers, without giving its server a connection to accept.
//!
//! The probe holds back the last segment of the handshake, and resets the connection in its place.
//! Only the server's TCP stack takes part, so the answer does not depend on how busy the server is.
//!
//! Limits: Linux holds that segment for 200 ms. A probe that is kept longer becomes a connection.
//! Source: tcp(7), `TCP_QUICKACK`.

use crate::xdp::set_option;
use socket2::{Domain, Socket, Type};
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::time::Duration;

/// One attempt to connect. Dropping it ends the attempt.
#[derive(Debug)]
pub struct PortProbe(Socket);

impl PortProbe {
    /// Begins the attempt, and returns at once.
    ///
    /// # Errors
    /// If no socket can be made, which says nothing about the port.
    pub fn begin(address: SocketAddr) -> io::Result<Self> {
        let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
        socket.set_nonblocking(true)?;
        socket.set_linger(Some(Duration::ZERO))?;
        set_option(socket.as_raw_fd(), (libc::IPPROTO_TCP, libc::TCP_QUICKACK), &0_i32)?;
        // An attempt that fails here is one that is never answered.
        let _ = socket.connect(&address.into());
        Ok(Self(socket))
    }

    /// True once the port has agreed to the connection.
    #[must_use]
    pub fn is_answered(&self) -> bool {
        // A reset, unlike a refusal, comes from a server that had accepted.
        let was_accepted = |error: io::Error| error.kind() == io::ErrorKind::ConnectionReset;
        self.0.peer_addr().is_ok() || self.0.take_error().ok().flatten().is_some_and(was_accepted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn an_open_port_answers_and_has_nothing_to_accept() {
        let address = crate::free_ports::free_address().unwrap();
        let is_answered = || PortProbe::begin(address).unwrap().is_answered();
        assert!(!is_answered());
        let listener = TcpListener::bind(address).unwrap();
        listener.set_nonblocking(true).unwrap();
        assert!((0..1_000).any(|_| is_answered()));
        assert_eq!(listener.accept().unwrap_err().kind(), io::ErrorKind::WouldBlock);
    }
}
