//! TCP for clients: the kernel's, read through epoll or io_uring, and a stack over AF_XDP.
//!
//! Inputs -> outputs: `gavel_contract::Ingress` and `Egress`.
//! Invariants: a `ConnId` is never reused; no byte reaches a client that it was not meant for.
//! Limits: fixed when a transport is made.
//! Not here: frames, sessions.

mod connection_slots;
pub mod tcp;
mod user_tcp;

pub use user_tcp::stack_bytes;
