//! The admin API: HTTP and JSON, Prometheus metrics and the status page, with a client for tools.
//!
//! Inputs -> outputs: HTTP requests -> calls of a [`Node`] -> responses and audit records.
//! Invariants: every request passes [`access`] first; every change takes the path of
//! changes.rs; one table (routes.rs) yields both the router and the OpenAPI document.
//! Limits: connections, body size and timeouts in server.rs; history in changes.rs and audit.rs.
//! Not here: agents, rings and the log. Of Gavel's crates, this one uses gavel-text only.
//! Source: RFC 9457 (errors), OpenAPI 3.1, the Prometheus text format 0.0.4.
#![forbid(unsafe_code)]

#[macro_use]
mod document;

pub mod access;
mod api;
mod audit;
mod call;
mod changes;
pub mod client;
mod exports;
mod fix_routes;
pub mod health;
pub mod histogram;
mod idempotency;
mod local;
mod metrics;
pub mod model;
mod node;
mod openapi;
mod primitives;
mod problem;
mod reads;
mod redact;
mod refusals;
#[cfg(test)]
mod rights;
mod route;
mod routes;
mod server;
pub mod tickets;
pub mod tls;
mod venue_routes;

pub use changes::{Begin, Changes};
pub use local::LocalRequest;
pub use metrics::Text;
pub use node::{Caller, Node, Pending, Progress};
pub use primitives::{lock, unix_seconds};
pub use problem::Problem;
pub use refusals::Refusals;
pub use server::serve;

/// The file in a data directory that holds the URL of its node's admin API.
pub const URL_FILE: &str = "admin.url";
