//! Measures the matching core alone. It is a crate of its own so that it builds without the node.
//!
//! Inputs -> outputs: a workload -> time, instructions, and the trades that prove the run right.
//! Invariants: a workload is the same on every machine.
//! Limits: one symbol, one session.
//! Not here: the command `book` (gavel-benches), which needs the node's allocator.
#![forbid(unsafe_code)]

pub mod figures;
pub mod matching;
pub mod workload;
