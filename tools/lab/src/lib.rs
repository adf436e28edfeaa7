//! The laboratory: private nodes, clusters and hosts, generated order flow, and its checks.
//!
//! Inputs -> outputs: a setup -> child processes on real TCP and a real disk; a seed -> orders,
//! their latencies, and the differences between their reports and a reference run.
//! Invariants: no child process outlives its parent; checks use only what clients received.
//! Not here: scenarios and their reports (gavel-drills, gavel-load, gavel-benches).
#![forbid(unsafe_code)]

pub mod bare_server;
pub mod cluster;
pub mod config;
pub mod directory;
pub mod disk;
pub mod feed;
pub mod gateways;
pub mod hosts;
pub mod load;
pub mod node;
mod program;
pub mod readable;
pub mod requests;
pub mod xdp_loader;

pub use program::{end_with_parent, run_as_node};
pub use rustix::process::Signal;
