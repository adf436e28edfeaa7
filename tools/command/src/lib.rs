//! What the command-line tools share: exit statuses, waiting, progress bars, and the addresses and
//! keys that users name by flags.
//!
//! Inputs -> outputs: flags and errors -> what a client needs to connect, and an exit status.
//! Invariants: this crate starts no node and reads no data directory.
//! Not here: private nodes and the checks of their reports (gavel-lab).
#![forbid(unsafe_code)]

pub mod feed;
pub mod order_port_probe;
pub mod outcome;
pub mod pause;
pub mod progress;
pub mod session;
pub mod tls;
