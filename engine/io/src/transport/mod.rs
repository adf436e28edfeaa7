//! TCP for clients: the kernel's, read through epoll or io_uring, and a stack over AF_XDP.
//!
//! Inputs -> outputs: `gavel_contract::Ingress` and `Egress`.
//! Invariants: a `ConnId` is never reused; no byte reaches a client that it was not meant for.
//! Limits: fixed when a transport is made.
//! Not here: frames, sessions.

mod slots;
mod stack;
pub mod tcp;

pub use stack::stack_bytes;
