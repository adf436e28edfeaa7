//! Accepts connections, gives each a thread, and ends those that do not log on.
//!
//! Invariants: connections that say nothing cannot lock a firm out: at the limit, a new connection
//! replaces the oldest that has not logged on.
//! Limits: `connections_max`, [`LOGON_TIMEOUT`], [`CHECK_TIMEOUT`], [`ENDING_MAX`].

use crate::admission::{Refusal, admit, refuse};
use crate::gateway::{Gateway, Trouble, spawn};
use gavel_api::lock;
use std::collections::BTreeMap;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// The time that a connection has for the TLS handshake and its Logon.
const LOGON_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest time for which a received Logon may wait for the check of its password.
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);
/// How far the thread count may exceed `connections_max` while replaced connections still close.
const ENDING_MAX: usize = 64;
/// The pause after a failed accept, such as at the limit of open files.
const RETRY: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(crate) struct Connections {
    count: AtomicUsize,
    /// The connections that are not authenticated yet, in the order of their arrival, each
    /// with its deadline.
    unknown: Mutex<BTreeMap<u64, (Instant, Arc<TcpStream>)>>,
}

/// One connection's slot among the `connections_max` that are allowed. Dropping it frees the slot.
pub(crate) struct Place {
    gateway: Arc<Gateway>,
    number: u64,
}

impl Place {
    /// Extends the deadline of a connection whose Logon waits for the check of its password.
    pub(crate) fn prolong(&self) {
        let mut unknown = lock(&self.gateway.connections.unknown);
        unknown.entry(self.number).and_modify(|it| it.0 = Instant::now() + CHECK_TIMEOUT);
    }

    /// True if the connection has timed out or was replaced. Valid only before [`Self::keep`].
    pub(crate) fn is_lost(&self) -> bool {
        !lock(&self.gateway.connections.unknown).contains_key(&self.number)
    }

    /// Marks the connection as logged on, so that it neither times out nor is replaced.
    pub(crate) fn keep(&self) {
        lock(&self.gateway.connections.unknown).remove(&self.number);
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.keep();
        self.gateway.connections.count.fetch_sub(1, SeqCst);
    }
}

impl Connections {
    pub(crate) fn count(&self) -> usize {
        self.count.load(SeqCst)
    }

    /// Ends the connections that have not logged on in time; with `are_all`, all that have not
    /// logged on.
    pub(crate) fn end_unknown(&self, are_all: bool) {
        let (now, mut unknown) = (Instant::now(), lock(&self.unknown));
        let due = unknown.extract_if(.., |_, (deadline, _)| are_all || *deadline < now);
        due.for_each(|(_, (_, socket))| end(&socket));
    }

    fn end_oldest(&self) -> bool {
        lock(&self.unknown).pop_first().map(|(_, (_, socket))| end(&socket)).is_some()
    }
}

/// Shuts a socket down, which wakes the thread that reads it. It may be closed already.
fn end(socket: &TcpStream) {
    let _ = socket.shutdown(Shutdown::Both);
}

/// Accepts connections for as long as the process runs.
pub(crate) fn accept(gateway: &Arc<Gateway>, listener: &TcpListener) {
    let connections = &gateway.connections;
    let most = gateway.settings.keys.connections_max;
    let mut trouble = Trouble::default();
    for number in 0..=u64::MAX {
        let (socket, peer) = match listener.accept() {
            Ok(_) if gateway.is_stopping() => continue,
            Ok((socket, peer)) => (Arc::new(socket), peer),
            Err(why) => {
                trouble.begin(format!("No connection can be accepted: {why}."));
                std::thread::sleep(RETRY);
                continue;
            }
        };
        trouble.end("Connections are accepted again.");
        let count = connections.count();
        if count >= most + ENDING_MAX || count >= most && !connections.end_oldest() {
            let why = format!("the gateway has {most} connections (connections_max)");
            refuse(gateway, peer, Refusal::NoRoom, &why);
            continue;
        }
        connections.count.fetch_add(1, SeqCst);
        lock(&connections.unknown)
            .insert(number, (Instant::now() + LOGON_TIMEOUT, Arc::clone(&socket)));
        let place = Place { gateway: Arc::clone(gateway), number };
        let serve = move |gateway: &Arc<Gateway>| admit(gateway, socket, peer, &place);
        if let Err(why) = spawn(gateway, "fix-connection", serve) {
            refuse(gateway, peer, Refusal::NoRoom, &format!("no thread can be started: {why}"));
        }
    }
}
