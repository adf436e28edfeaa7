//! Random traces over in-memory clusters: the invariants hold, and planted bugs are detected.
//!
//! Inputs -> outputs: seeds -> traces of legal events, checked after each (trace.rs, tales.rs).
//! Not here: model checking of a small cluster (model.rs); scripted scenarios (raft/testdata).
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod planted;
mod random;
mod tales;
mod trace;
