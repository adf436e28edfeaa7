//! Binds the peer network's UDP port.
//!
//! The kernel ends the io_uring requests of a killed process a moment later, and until then they
//! hold its port. So a node that is restarted at once may have to wait.

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_millis(1);

pub(super) fn bind(address: SocketAddr) -> io::Result<UdpSocket> {
    let began = Instant::now();
    loop {
        match UdpSocket::bind(address) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && began.elapsed() < TIMEOUT => {
                std::thread::park_timeout(RETRY);
            }
            bound => return bound,
        }
    }
}
