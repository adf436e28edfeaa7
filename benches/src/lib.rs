//! What the benchmarks share: baselines of disk and network, a private node, and a client.
//!
//! Inputs -> outputs: a host -> figures, each measured in turns with what it is compared with.
//! Invariants: every figure is measured in the run that prints it.
//! Limits: on a shared machine only the ratios mean something.
//! Not here: latency measurements that check their own validity (gavel-load).
#![forbid(unsafe_code)]

pub mod background;
pub mod cluster;
pub mod echo;
pub mod network;
pub mod node;
pub mod orders;
pub mod stages;

pub use gavel_lab::disk;
pub use gavel_matching::{figures, matching, workload};

/// The benchmarks run nodes and books, so they use gaveld's allocator, which puts large arrays on
/// huge pages.
#[global_allocator]
static ALLOCATOR: gavel_io::allocation_guard::HotGuard = gavel_io::allocation_guard::HotGuard;
