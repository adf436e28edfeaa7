//! The C interface of the client SDK. cbindgen makes `include/gavel.h` from this crate, so its
//! public items have C's names, and their comments are written for C programmers.
//!
//! Inputs -> outputs: C structs -> requests of `gavel-client`; its updates -> C structs.
//! Invariants: no panic leaves a function, every pointer is checked for null, and every code is
//! checked before it becomes an enum. A released field, code or function never changes. A struct
//! grows only at its end, and in a struct that the caller fills, 0 means the earlier behaviour.
//! Limits: those of config.rs. Linux.
//! Not here: the session's rules (gavel-client), linking and packaging (`cargo xtask c-sdk`).
//!
//! # Safety
//!
//! Each pointer that a caller passes is null or valid for its type, each text ends with a zero
//! byte, and one thread at a time uses a handle. The header says so once for all functions.
#![allow(non_camel_case_types, clippy::missing_safety_doc)]

pub mod client;
pub mod codes;
pub mod config;
pub mod decimal;
pub mod event;
mod event_conversion;
pub mod feed;
pub mod feed_event;
mod pointers;
pub mod queries;
pub mod quotes;
pub mod requests;
pub mod status;
