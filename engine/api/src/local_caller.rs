//! Which user of this host is at the other end of a TCP connection.
//!
//! Inputs -> outputs: an accepted connection -> the user id of its caller's socket, if it is known.
//! Invariants: a doubt gives no user. The kernel's tables are read on a thread that may block.
//! Limits: [`LOOKUPS_MAX`].
//! Not here: what a user may do.
//! Source: proc_net(5) and user_namespaces(7). Netlink would be quicker, but the units forbid it.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, SocketAddr};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

/// Most lookups that run at once, each on a thread of the runtime's pool.
pub const LOOKUPS_MAX: usize = 2;

/// Most readings of the tables for one caller. A table that changes meanwhile can skip a row.
const READINGS_MAX: usize = 3;

const TABLES: [&str; 2] = ["/proc/thread-self/net/tcp", "/proc/thread-self/net/tcp6"];

/// ESTABLISHED, and FIN_WAIT1 and FIN_WAIT2 for a caller that has shut down its sending half.
const CONNECTED_STATES: [&str; 3] = ["01", "04", "05"];

/// The user whose socket has made this connection; `None` beyond loopback, or if it is closed.
pub async fn user_of(stream: &TcpStream) -> Option<u32> {
    static LOOKUPS: Semaphore = Semaphore::const_new(LOOKUPS_MAX);
    let caller = stream.peer_addr().ok().filter(|it| it.ip().to_canonical().is_loopback())?;
    let ends = Ends { caller, server: stream.local_addr().ok()? };
    let permit = LOOKUPS.acquire().await.ok()?;
    let user = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        (0..READINGS_MAX).find_map(|_| ends.look_up()).filter(|user| is_mapped(*user))
    });
    let user = user.await.ok()??;
    // After a reset, the row may be that of another user's new connection from the same port.
    stream.peer_addr().is_ok().then_some(user)
}

/// True if a proxy says that it has made the request for another caller.
#[must_use]
pub fn is_forwarded(headers: &http::HeaderMap) -> bool {
    headers.keys().map(http::HeaderName::as_str).any(|name| {
        matches!(name, "forwarded" | "via" | "x-real-ip") || name.starts_with("x-forwarded-")
    })
}

#[derive(Clone, Copy)]
struct Ends {
    caller: SocketAddr,
    server: SocketAddr,
}

impl Ends {
    fn look_up(self) -> Option<u32> {
        let tables = TABLES.into_iter().filter_map(|path| File::open(path).ok());
        let mut rows = tables.flat_map(|it| BufReader::new(it).lines().map_while(Result::ok));
        rows.find_map(|row| self.user_in(&row))
    }

    /// The user in a row of a table, if that is the row of the caller's open socket.
    fn user_in(self, row: &str) -> Option<u32> {
        let mut fields = row.split_ascii_whitespace().skip(1);
        for end in [self.caller, self.server] {
            if address(fields.next()?)? != (end.ip().to_canonical(), end.port()) {
                return None;
            }
        }
        let state = fields.next()?;
        let user = fields.nth(3)?.parse().ok()?;
        // A socket that its process has closed has the inode 0, and may be shown as root's.
        let is_open = fields.nth(1)? != "0";
        (is_open && CONNECTED_STATES.contains(&state)).then_some(user)
    }
}

/// Reads `IP:PORT` in hex digits. The address is in words of 32 bits, in the host's byte order.
fn address(text: &str) -> Option<(IpAddr, u16)> {
    let (digits, port) = text.split_once(':')?;
    let mut bytes = [0; 16];
    for (word, at) in bytes.as_chunks_mut().0.iter_mut().zip((0..digits.len()).step_by(8)) {
        *word = u32::from_str_radix(digits.get(at..at + 8)?, 16).ok()?.to_ne_bytes();
    }
    let ip = match digits.len() {
        8 => IpAddr::from(*bytes.first_chunk::<4>()?),
        _ => IpAddr::from(bytes).to_canonical(),
    };
    Some((ip, u16::from_str_radix(port, 16).ok()?))
}

/// False for the id that a user namespace shows for every user whom it does not map.
fn is_mapped(user: u32) -> bool {
    let overflow = fs::read_to_string("/proc/sys/kernel/overflowuid").ok();
    let overflow = overflow.and_then(|it| it.trim().parse().ok()).unwrap_or(65_534);
    let maps_all = |map: String| map.split_ascii_whitespace().eq(["0", "0", "4294967295"]);
    user != overflow || fs::read_to_string("/proc/self/uid_map").is_ok_and(maps_all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Shutdown;
    use std::os::unix::fs::MetadataExt;

    #[test]
    fn a_caller_is_known_until_it_closes_its_socket() {
        let own = fs::metadata("/proc/self").unwrap().uid();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap();
        for dialled in ["127.0.0.1", "::ffff:127.0.0.1"] {
            let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
            let port = listener.local_addr().unwrap().port();
            let caller = match std::net::TcpStream::connect((dialled, port)) {
                Err(_) if dialled.contains(':') => return println!("SKIPPED: no IPv6"),
                caller => caller.unwrap(),
            };
            let (stream, _) = runtime.block_on(listener.accept()).unwrap();
            assert_eq!(runtime.block_on(user_of(&stream)), Some(own));
            caller.shutdown(Shutdown::Write).unwrap();
            assert_eq!(runtime.block_on(user_of(&stream)), Some(own));
            drop(caller);
            assert_eq!(runtime.block_on(user_of(&stream)), None);
        }
    }

    #[test]
    fn only_the_callers_own_row_names_its_user() {
        let ends = Ends {
            caller: "127.0.0.1:40000".parse().unwrap(),
            server: "127.0.0.1:8080".parse().unwrap(),
        };
        let ip = u32::from_ne_bytes([127, 0, 0, 1]);
        let user = |ports: [u16; 2], state: &str, inode: u32| {
            let [from, to] = ports.map(|port| format!("{ip:08X}:{port:04X}"));
            ends.user_in(&format!("3: {from} {to} {state} 0:0 00:0 0 1000 0 {inode} 1 0"))
        };
        assert_eq!(user([40_000, 8_080], "01", 7), Some(1_000));
        assert_eq!(user([8_080, 40_000], "01", 7), None, "the server's end");
        assert_eq!(user([40_000, 8_081], "01", 7), None, "another connection from that port");
        assert_eq!(user([40_000, 8_080], "05", 0), None, "closed");
        assert_eq!(user([40_000, 8_080], "02", 7), None, "a new attempt to connect");
    }
}
