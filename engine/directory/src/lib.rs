//! The directory: a store of keys with revisions, transactions, watches and leases.
//!
//! ```text
//! requests -> Service --proposals--> the cluster's log --committed--> Directory (Store)
//! responses <-   ^------------------- results, reads, changes ------------'
//! ```
//!
//! Inputs -> outputs: [`protocol::Request`]s -> [`protocol::Response`]s.
//! Invariants: the state is a function of the log; clients see committed state only.
//! Limits: [`limits`].
//! Not here: sockets and HTTP (gavel-directory-server), consensus and storage (gavel-pipeline).
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]

extern crate alloc;

#[macro_use]
pub mod protobuf;
mod error;
pub mod etcd;
pub mod keys;
pub mod limits;
mod machine;
#[cfg(feature = "sim")]
mod planted_bugs;
pub mod protocol;
#[cfg(any(test, feature = "sim"))]
pub mod random_calls;
#[cfg(any(test, feature = "sim"))]
pub mod reference_model;
pub mod service;
mod store;
#[cfg(test)]
mod tests;
mod validate;

pub use error::Error;
pub use keys::Bytes;
pub use machine::{Directory, Quota};
#[cfg(feature = "sim")]
pub use planted_bugs::Mutation;
pub use store::Usage;
