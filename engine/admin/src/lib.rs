//! The admin API: HTTP and JSON, Prometheus metrics and the status page.
//!
//! Inputs -> outputs: HTTP requests -> calls of a [`Node`] -> responses and audit records.
//! Invariants: every request passes [`access`] first; every change takes the path of
//! changes.rs; one table (routes.rs) yields both the router and the OpenAPI document.
//! Limits: connections, body size and timeouts in server.rs; history in changes.rs and audit.rs.
//! Not here: agents, rings and the log; the documents and the client (gavel-api, re-exported).
//! Source: RFC 9457 (errors), OpenAPI 3.1, the Prometheus text format 0.0.4.
#![forbid(unsafe_code)]

pub mod access;
mod audit;
mod audit_quotas;
mod changes;
mod control_socket_adapter;
mod exports;
pub mod fix_logon_tickets;
mod fix_routes;
mod handler_state;
pub mod health_rules;
mod idempotency;
mod ledger_routes;
mod metrics;
mod node_trait;
mod openapi;
#[cfg(test)]
mod permissions_doc;
mod reads;
mod redact;
mod request;
mod route;
mod routes;
mod server;
mod venue_routes;

pub use changes::{Begin, Changes};
pub use control_socket_adapter::LocalRequest;
pub use gavel_api::{
    Problem, Refusals, Text, URL_FILE, client, histogram, lock, model, tls, unix_seconds,
};
pub use node_trait::{Caller, Node, Pending, Progress};
pub use server::serve;
