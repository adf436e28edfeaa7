//! Support for system tests: a directory with a configuration, a node as a child process, clients
//! that send raw frames, and one well-behaved background client.
//!
//! Inputs -> outputs: a [`Config`] -> running nodes and their output.
//! Invariants: no wait is longer than [`WITHIN`]; tests wait for conditions, not for fixed times;
//! the system chooses the ports.
//! Limits: one directory for each [`NodeDir`], removed when it is dropped.
//! Not here: the client library, whose bugs these tests must not share.

pub(crate) mod client;
pub(crate) mod client_frames;
pub(crate) mod node;
pub(crate) mod well_behaved_client;

pub(crate) use client::{Client, Heard};
pub(crate) use node::{Config, Node, NodeDir, RINGS};
pub(crate) use well_behaved_client::Healthy;

use gavel_types::SessionUuid;
use std::time::Duration;

/// Longest wait for anything.
pub(crate) const WITHIN: Duration = Duration::from_secs(20);

/// The pause between two polls. It leaves the CPU to the node.
pub(crate) fn rest() {
    std::thread::park_timeout(Duration::from_millis(1));
}

/// A keep-alive interval (ms) so long that a test needs no heartbeat.
pub(crate) const NO_HURRY_MS: u32 = 60_000;

/// Sessions from this number on get a UUID that marks their client as an operator.
pub(crate) const OPERATORS: u32 = 1 << 31;

/// The UUID of the session with this number.
pub(crate) const fn uuid(number: u32) -> SessionUuid {
    let [a, b, c, d] = number.to_be_bytes();
    if number >= OPERATORS {
        let [o, p, e, r, t, i, n, g] = SessionUuid::OPERATOR;
        return SessionUuid([o, p, e, r, t, i, n, g, 0x80, 0, 0, 0, a, b, c, d]);
    }
    SessionUuid([a, b, c, d, 0, 0, 0x40, 0, 0x80, 0, 0, 0, 0, 0, 0, 1])
}
