//! What measurements share: the floor of the machine, a node to measure, and how figures are
//! printed.
//!
//! Inputs -> outputs: a host -> figures, each taken beside what it is compared with.
//! Invariants: nothing is reported that was not measured in the run that prints it; what is
//! compared is interleaved.
//! Limits: functional figures on shared two-core machines, never product latency.
//! Not here: gates; the harness that drives open loops.
#![forbid(unsafe_code)]

pub mod background;
pub mod disk;
pub mod echo;
pub mod network;
pub mod node;
pub mod orders;
pub mod replicated;
pub mod stages;

pub use gavel_matching::{figures, matching, workload};

/// gaveld's allocator, which puts large arrays on huge pages: nodes and books that are measured run
/// in these binaries.
#[global_allocator]
static ALLOCATOR: gavel_io::hot_alloc::HotGuard = gavel_io::hot_alloc::HotGuard;
