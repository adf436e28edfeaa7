//! Tests of the consensus core on in-memory clusters, in one program.
//!
//! Not here: the test of allocations, which needs its own allocator (../allocation.rs); scripted
//! scenarios (raft/testdata).
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod bad_input;
mod model;
mod planted;
mod rivals;
mod silence;
mod traces;
mod unsure;
