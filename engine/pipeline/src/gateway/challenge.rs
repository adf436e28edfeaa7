//! When a connection that needs a key is sent its Challenge.
//!
//! In plain text the node speaks first, and in TLS the client does. So the Challenge waits until
//! the client's first byte tells which it is, or until the client has been silent for a while. If
//! a handshake begins even later, the Challenge is sent once more inside TLS; the SDKs skip the
//! first.
//!
//! Invariants: a connection gets its Challenge inside TLS. If the handshake overtakes an early one
//! on its way to egress, the client gets the same twice.
//! Limits: [`SHORT_WAIT_NS`], [`LONG_WAIT_NS`].

use super::{Conn, Handler};
use crate::connection_events::{Plaintext, ToAuthenticator, ToEgress};
use gavel_contract::{Ingress, NEVER, Origin, Protocol};
use gavel_types::Nanos;

/// The wait for a client that may use plain text (ns). It delays such a client's failover, unless
/// the client sends its first byte ahead.
pub(super) const SHORT_WAIT_NS: u64 = 50_000_000;
/// The wait for a client that needs TLS (ns). After it, one without TLS gets to hear a refusal.
pub(super) const LONG_WAIT_NS: u64 = 800_000_000;

const _: () = assert!(LONG_WAIT_NS < gavel_wire::acceptor::SPARE_MS as u64 * 1_000_000);

/// How far a connection's Challenge has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Challenge {
    NotNeeded,
    /// It is due when the protocol is known, or at this time (monotone).
    Waits(Nanos),
    /// The authenticator is asked for the nonce.
    Asked,
    /// It was sent in plain text before the protocol was known.
    SentEarly,
    Sent,
}

impl Challenge {
    pub(super) fn new(origin: Origin, plaintext: Plaintext, now: Nanos) -> Self {
        let wait_ns = match plaintext {
            Plaintext::All => 0,
            Plaintext::NoKey if !origin.is_local => LONG_WAIT_NS,
            Plaintext::NoKey | Plaintext::SomeKeys => SHORT_WAIT_NS,
        };
        Self::Waits(Nanos(now.0 + wait_ns))
    }

    pub(super) fn due_at(self) -> Nanos {
        if let Self::Waits(until) = self { until } else { NEVER }
    }
}

impl<P: Ingress> Handler<P> {
    /// Asks for the connection's Challenge if that is due.
    pub(super) fn ask_for_challenge(&mut self, conn: &mut Conn, now: Nanos) {
        let is_due = match (conn.challenge, self.port.origin(conn.id()).protocol) {
            (Challenge::Waits(until), Protocol::Unknown) => now >= until,
            (Challenge::Waits(_), Protocol::Handshake) => {
                conn.challenge = Challenge::Waits(NEVER);
                false
            }
            (Challenge::Waits(_), _) | (Challenge::SentEarly, Protocol::Tls(_)) => true,
            _ => false,
        };
        if is_due {
            conn.challenge = Challenge::Asked;
            conn.question = Some(ToAuthenticator::Challenge { conn: conn.id() });
            if !self.ask_authenticator(conn) {
                self.wake(conn);
            }
        }
    }

    /// Has egress send the Challenge, unless a handshake has begun meanwhile.
    pub(super) fn send_challenge(&mut self, conn: &mut Conn, nonce: [u8; 32]) {
        conn.challenge = match self.port.origin(conn.id()).protocol {
            Protocol::Handshake => Challenge::Waits(NEVER),
            Protocol::Unknown => Challenge::SentEarly,
            Protocol::Plain | Protocol::Tls(_) => Challenge::Sent,
        };
        if conn.challenge != Challenge::Waits(NEVER) {
            self.links.requests.push(ToEgress::Challenge { conn: conn.id(), nonce });
        }
    }
}
