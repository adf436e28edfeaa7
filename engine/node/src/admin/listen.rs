//! The admin port, the file that tells tools where it is, and the admin API's Unix socket.
//!
//! Invariants: a configured port that is taken stops the start; a port that the system chose is
//! kept across restarts if it is still free.

use crate::events::event;
use crate::exit::{self, Failure};
use crate::start::Start;
use gavel_api::{SOCKET_FILE, URL_FILE, unix_socket};
use gavel_config::AdminListen;
use gavel_io::atomic_file::{Care, replace};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::{fs, io};

const DEFAULT_PORT: u16 = 8080;

pub(crate) struct Listener {
    pub(super) socket: TcpListener,
    url: String,
}

/// Opens the port. `None` if it is off, or no port was configured and none can be had.
pub(crate) fn listen(start: &Start) -> Result<Option<Listener>, Failure> {
    let admin = &start.settings.admin;
    let file = start.settings.data_dir.join(URL_FILE);
    remove_socket(&start.settings.data_dir);
    let socket = match admin.listen {
        AdminListen::Off => None,
        AdminListen::At(address) if address.port() != 0 => Some(Ok(TcpListener::bind(address)
            .map_err(|error| {
                let what = format!(
                    "the admin API cannot listen on {address}: {error}. Free the port, or name \
                     another address with --admin or admin.listen"
                );
                Failure::new(exit::ADDRESS, what)
            })?)),
        AdminListen::At(address) => Some(bind_any(address, &file)),
        AdminListen::Default => Some(bind_any((Ipv4Addr::LOCALHOST, DEFAULT_PORT).into(), &file)),
    };
    match socket.map(|socket| Listener::new(socket?, admin.tls.is_some())) {
        Some(Ok(listener)) => {
            listener.publish(&file);
            return Ok(Some(listener));
        }
        Some(Err(error)) => event!(HostLimit, "the node runs without an admin port: {error}"),
        None => {}
    }
    // A stale URL could lead tools to another node. Usually there is no file.
    let _ = fs::remove_file(file);
    Ok(None)
}

/// Opens the Unix socket. Without it, tools can use only the port.
pub(super) fn open_socket(data_dir: &Path) -> Option<UnixListener> {
    let warn = |error: &_| event!(HostLimit, "no {SOCKET_FILE} in {}: {error}", data_dir.display());
    unix_socket::bind(data_dir, SOCKET_FILE).inspect_err(warn).ok()
}

/// Removes the socket's file, at which some programs that copy a directory fail.
pub(crate) fn remove_socket(data_dir: &Path) {
    // Usually there is none, or the next start replaces it.
    let _ = fs::remove_file(data_dir.join(SOCKET_FILE));
}

/// Tries the preferred port, then that of the last start, then any.
fn bind_any(preferred: SocketAddr, url_file: &Path) -> io::Result<TcpListener> {
    let url = fs::read_to_string(url_file).unwrap_or_default();
    let last = url.trim().rsplit_once(':').and_then(|(_, port)| port.parse().ok());
    let ports = [preferred.port(), last.unwrap_or(0)].into_iter().filter(|port| *port != 0);
    let addresses: Vec<_> =
        ports.chain([0]).map(|port| SocketAddr::new(preferred.ip(), port)).collect();
    TcpListener::bind(&addresses[..])
}

impl Listener {
    fn new(socket: TcpListener, has_tls: bool) -> io::Result<Self> {
        let url = format!("http{}://{}", if has_tls { "s" } else { "" }, socket.local_addr()?);
        let url = url.replace("//0.0.0.0:", "//localhost:").replace("//[::]:", "//localhost:");
        Ok(Self { socket, url })
    }

    /// The URL for other hosts. If the admin port listens on every address, the host of `orders` is
    /// used.
    pub(crate) fn url_at(&self, orders: &gavel_contract::Address) -> String {
        let orders = orders.to_string();
        let host = orders.trim_end_matches(|letter: char| letter.is_ascii_digit());
        self.url.replace("//localhost:", &format!("//{host}"))
    }

    fn publish(&self, file: &Path) {
        let line = format!("{}\n", self.url);
        if fs::read_to_string(file).is_ok_and(|old| old == line) {
            return;
        }
        if replace(file, line.as_bytes(), Care::Visible).is_err() {
            // A full disk is reported by the journal, and the URL is printed at startup anyway.
            let _ = fs::remove_file(file);
        }
    }

    /// The URL, and who may use it.
    pub(crate) fn describe(&self, start: &Start) -> String {
        let users = match start.settings.admin.users.len() {
            0 => "only root and this user have rights".into(),
            count => format!("{count} users"),
        };
        format!("{} (also metrics and the admin API; {users})", self.url)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_taken_default_port_gives_way_to_a_free_one() {
        let dir = tempfile::tempdir().unwrap();
        let taken = TcpListener::bind("127.0.0.2:0").unwrap();
        let preferred = taken.local_addr().unwrap();
        let chosen = bind_any(preferred, &dir.path().join(URL_FILE)).unwrap().local_addr().unwrap();
        assert_eq!(chosen.ip(), preferred.ip());
        assert_ne!(chosen.port(), preferred.port());
    }
}
