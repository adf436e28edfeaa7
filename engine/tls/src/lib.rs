//! TLS 1.3 at the order port: a wrapper around the two halves of any transport.
//!
//! ```text
//! transport --> TlsIngress --> gateway          egress --> TlsEgress --> transport
//!                 |    ^                                       ^
//!    whole records v    | the rest, the client's secret         | the node's records and secret
//!                 Handshaker (rustls, on a housekeeping thread) +
//! ```
//!
//! A connection's first byte tells TLS from plain text, which passes through untouched.
//!
//! Inputs -> outputs: records -> plain bytes, and back.
//! Invariants: the halves allocate nothing and do no public-key arithmetic. No byte of a record is
//! passed on before its tag is checked. Plain bytes arrive with the read that completes their
//! record, and no record is completed after the deadline of its send.
//! Limits: only AES-128-GCM and X25519; no tickets, resumption or early data; [`memory_bytes`].
//! Not here: who may use plain text (the authenticator); time limits (the gateway); threads and
//! files (gavel-node).
//! Source: RFC 8446, sections 4.6.3, 5 and 7.
#![forbid(unsafe_code)]

mod egress;
mod handshake;
mod identity;
mod ingress;
mod record;
#[cfg(test)]
mod tests;

pub use egress::TlsEgress;
pub use handshake::{Failure, Handshaker};
pub use identity::Identity;
pub use ingress::TlsIngress;

use gavel_link::{announced, ring};
use gavel_types::ConnId;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::task::Waker;

/// The depth of a ring from a handshaker to the writing half.
const OUTPUT_SLOTS: usize = 64;

/// For each slot: the client has asked that the node update its key too.
type UpdateRequests = Arc<[AtomicBool]>;

/// A planted bug, to test the simulator's checkers.
#[cfg(feature = "mutate")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// A record arrives with its first byte.
    HalfRecordHoldsPlace,
    /// A record that the transport has not taken uses up its number.
    UnsentRecordCounted,
}

/// Wraps a transport with this many connection slots. There is one handshaker for each of `wakers`,
/// which wakes its thread. Handshakes fail until `identity` is set.
///
/// # Panics
/// If there is no waker.
pub fn wrap<I, E>(
    (ingress, egress): (I, E),
    slots: usize,
    identity: &Arc<OnceLock<Identity>>,
    wakers: Vec<Waker>,
) -> (TlsIngress<I>, TlsEgress<E>, Vec<Handshaker>) {
    assert!(!wakers.is_empty(), "a handshake needs a thread");
    let own_slots = slots.div_ceil(wakers.len());
    let depth = ingress::jobs_max(own_slots).next_power_of_two();
    let mut ingress_links = Vec::new();
    let mut egress_links = Vec::new();
    let mut handshakers = Vec::new();
    for waker in wakers {
        let (mut jobs, jobs_out) = ring(depth);
        jobs.set_waker(waker);
        let (steps_in, steps) = announced(ring(depth));
        let (output_in, output) = announced(ring(OUTPUT_SLOTS));
        ingress_links.push(ingress::Links { jobs, steps });
        egress_links.push(output);
        handshakers.push(Handshaker::new(Arc::clone(identity), jobs_out, steps_in, output_in));
    }
    let requests: UpdateRequests = (0..slots).map(|_| AtomicBool::new(false)).collect();
    let ingress = TlsIngress::new(ingress, ingress_links, Arc::clone(&requests));
    (ingress, TlsEgress::new(egress, egress_links, requests), handshakers)
}

/// The memory that [`wrap`] takes for this many slots.
#[must_use]
pub const fn memory_bytes(slots: usize) -> usize {
    slots * (ingress::SLOT_BYTES + egress::SLOT_BYTES)
}

/// The slot index in a connection id.
#[inline(always)]
fn slot_of(conn: ConnId) -> usize {
    conn.0 as u32 as usize
}
