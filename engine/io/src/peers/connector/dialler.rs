//! The thread that dials one node, and tells when that node's port refuses a connection.
//!
//! Terms: a *probe* is a connection attempt that checks whether a node's process is alive.
//! Invariants: a refusal is reported only for an attempt that began after the probe was requested
//! (SAFETY 12). A host name may resolve to an address that the peer has left. So for a peer known
//! by name, a refusal counts only at the address where it last authenticated, and only if it has
//! not connected to this node since, as it would after a restart elsewhere.
//! Limits: [`DIAL`], [`LOOKUP_EVERY`].

use super::super::dns::Lookup;
use super::address_book::{DialResult, lock};
use super::handshake::challenge;
use super::{News, PAUSE, Shared};
use gavel_contract::Address;
use gavel_types::NodeId;
use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::Ordering;
use std::thread;
use std::time::Duration;

/// The connect timeout.
const DIAL: Duration = Duration::from_millis(250);
/// The first pause between attempts; it doubles up to [`PAUSE`]. It is short because failover waits
/// for a dead process's port to close, which takes milliseconds.
const PAUSE_MIN: Duration = Duration::from_micros(250);
/// The name of a node that does not answer is looked up again this often.
const LOOKUP_EVERY: Duration = Duration::from_millis(500);

/// Counts of the connections and probes that other threads have requested.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Asked {
    dials: u32,
    probes: u32,
    /// Connections accepted from the peer; always 0 for a peer that is configured by IP address.
    accepts: u32,
}

struct Dialler<'a> {
    shared: &'a Shared,
    node: NodeId,
    /// The requests that have been carried out.
    done: Asked,
    /// The value of `Asked::probes` when a refused connection was last reported.
    refused: u32,
    connected_to: Option<Address>,
    /// The address at which the node last authenticated.
    proved_at: Option<SocketAddr>,
}

pub(super) fn dial(shared: &Shared, node: NodeId) {
    let slot = shared.slot(node);
    let done = Asked::default();
    let mut dialler =
        Dialler { shared, node, done, refused: 0, connected_to: None, proved_at: None };
    let mut lookup = None::<Lookup>;
    let mut pause = PAUSE_MIN;
    while !shared.is_over() {
        let address = *lock(&slot.address);
        let is_named = address.is_some_and(|address| address.ip().is_none());
        // Read the requests first: a refused connection answers only the probes that were requested
        // before the attempt.
        let asked = Asked {
            dials: slot.dials.load(Ordering::Acquire),
            probes: slot.probes.load(Ordering::Acquire),
            accepts: if is_named { slot.accepts.load(Ordering::Acquire) } else { 0 },
        };
        if dialler.connected_to.is_some() && dialler.connected_to != address {
            dialler.connected_to.take_if(|_| shared.tell(News::Moved(node)).is_ok());
            thread::park_timeout(PAUSE);
            continue;
        }
        let Some(address) = address.filter(|_| asked != dialler.done) else {
            *lock(&slot.lookup_failure) = None;
            pause = PAUSE_MIN;
            thread::park();
            continue;
        };
        lookup.take_if(|lookup| *lookup.address() != address);
        let lookup = lookup.get_or_insert_with(|| Lookup::new(address, shared.listen));
        if lookup.found().iter().any(|at| dialler.attempt(address, *at, asked).is_ok()) {
            continue;
        }
        lookup.refresh(LOOKUP_EVERY);
        *lock(&slot.lookup_failure) = lookup.failure().map(str::to_owned);
        thread::park_timeout(pause);
        pause = PAUSE.min(2 * pause);
    }
}

impl Dialler<'_> {
    /// Makes the requested connection or probe, at one IP address of the peer.
    fn attempt(&mut self, address: Address, at: SocketAddr, asked: Asked) -> io::Result<()> {
        let shared = self.shared;
        let node = self.node;
        let is_its_own = address.ip().is_some()
            || (self.proved_at, self.done.accepts) == (Some(at), asked.accepts);
        let is_dialling = asked.dials != self.done.dials;
        let note = |result| *lock(&shared.slot(node).last_dial) = Some(result);
        let mut stream = TcpStream::connect_timeout(&at, DIAL).inspect_err(|error| {
            let is_refused = error.kind() == io::ErrorKind::ConnectionRefused;
            if is_refused || is_dialling {
                note(if is_refused { DialResult::PortClosed } else { DialResult::NoAnswer });
            }
            // Report a refusal even if this probe connected earlier: a dying process may close its
            // port last.
            if is_refused
                && is_its_own
                && asked.probes != self.refused
                && shared.tell(News::Refused { node, probe: asked.probes }).is_ok()
            {
                self.done.probes = asked.probes;
                self.refused = asked.probes;
            }
        })?;
        // The connection succeeded, so the node's process is alive and the probe is answered.
        self.done.probes = asked.probes;
        if self.done == asked {
            return Ok(());
        }
        let (proof, session) = challenge(shared, node, &stream, false).inspect_err(|_| {
            if is_dialling {
                note(DialResult::NoHandshake);
            }
        })?;
        note(DialResult::Connected);
        self.proved_at = Some(at);
        self.done.accepts = asked.accepts;
        *lock(&shared.slot(node).proved_at) = Some(at);
        shared.slot(node).is_unencrypted.store(!session.terms.is_encrypted, Ordering::Relaxed);
        shared.refusals.forget(node);
        if is_dialling {
            stream.write_all(&proof)?;
            let news = |stream| News::Dialled { node, address: at, stream, session };
            shared.hand_over(node, stream, news)?;
            self.done.dials = asked.dials;
            self.connected_to = Some(address);
        }
        Ok(())
    }
}
