//! The socket in the data directory, and the lines of JSON on it.
//!
//! Invariants: only the node's user and root can connect.
//! Limits: [`LINE_BYTES_MAX`], [`TIMEOUT`].

use super::protocol::{Answer, Envelope, Request};
use gavel_api::unix_socket;
use serde::Serialize;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::Duration;

/// The socket's name in the data directory.
pub const SOCKET: &str = "control";

/// Longest line of a request or an answer.
const LINE_BYTES_MAX: u64 = 64 << 10;

/// How long either side waits for the other.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(2);

/// Creates the socket, in place of one that an earlier process left.
pub(crate) fn bind(data: &Path) -> io::Result<UnixListener> {
    unix_socket::bind(data, SOCKET)
}

/// Reads a caller's request. If it is invalid, the caller is told so, and this returns `None`.
pub(crate) fn receive(caller: &UnixStream) -> Option<Envelope> {
    let line = read_line(caller, TIMEOUT).ok()?;
    let bare = serde_json::from_str::<Request>(&line).map(Envelope::from);
    let refuse = |error: &serde_json::Error| {
        reply(caller, &Answer::Refused(format!("no request that this node knows: {error}")));
    };
    bare.or_else(|error| serde_json::from_str(&line).map_err(|_| error)).inspect_err(refuse).ok()
}

pub(crate) fn reply(caller: &UnixStream, answer: &Answer) {
    // A caller that has disconnected is not an error.
    let _ = write_line(caller, answer);
}

/// Asks the node that runs on this data directory.
///
/// # Errors
/// If no node runs there, it is not a cluster member, or it does not answer.
pub fn ask(data: &Path, request: Request) -> io::Result<Answer> {
    send(data, &request.into())
}

/// Sends a request and returns the answer. Unused options are left out, for the sake of old builds.
///
/// # Errors
/// As [`ask`].
pub fn send(data: &Path, envelope: &Envelope) -> io::Result<Answer> {
    let node = unix_socket::connect(data, SOCKET)?;
    if *envelope == envelope.request.into() {
        write_line(&node, &envelope.request)?;
    } else {
        write_line(&node, envelope)?;
    }
    Ok(serde_json::from_str(&read_line(&node, 2 * TIMEOUT)?)?)
}

fn read_line(stream: &UnixStream, timeout: Duration) -> io::Result<String> {
    stream.set_read_timeout(Some(timeout))?;
    let mut line = String::new();
    BufReader::new(stream.take(LINE_BYTES_MAX)).read_line(&mut line)?;
    Ok(line)
}

fn write_line(mut stream: &UnixStream, message: &impl Serialize) -> io::Result<()> {
    stream.set_write_timeout(Some(TIMEOUT))?;
    stream.write_all((serde_json::to_string(message)? + "\n").as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn the_control_socket_answers_invalid_requests_and_works_under_a_long_path() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("d".repeat(120)).join("e".repeat(120));
        fs::create_dir_all(&data).unwrap();
        assert!(ask(&data, Request::Status).is_err(), "no node listens");
        let listener = bind(&data).unwrap();
        let mode = fs::metadata(data.join(SOCKET)).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "for its owner only");
        let echo = |envelope: &Envelope| Answer::Refused(format!("{envelope:?}"));
        std::thread::spawn(move || {
            for caller in listener.incoming().flatten() {
                receive(&caller).inspect(|envelope| reply(&caller, &echo(envelope)));
            }
        });
        let request = Request::Transfer(Some(2));
        assert_eq!(ask(&data, request).unwrap(), echo(&request.into()));
        let envelope = Envelope { request, dry_run: true, reason: Some("a test".into()) };
        assert_eq!(send(&data, &envelope).unwrap(), echo(&envelope));
        for nonsense in ["", "\n", "{}\n", "\"stop\"\n", "\u{0}\u{0}\n"] {
            let mut caller = unix_socket::connect(&data, SOCKET).unwrap();
            caller.write_all(nonsense.as_bytes()).unwrap();
            caller.shutdown(std::net::Shutdown::Write).unwrap();
            let line = io::read_to_string(caller).unwrap();
            assert!(line.contains("no request"), "{nonsense:?}: {line}");
        }
    }
}
