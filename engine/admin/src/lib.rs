//! The admin API: HTTP and JSON, Prometheus metrics and the status page.
//!
//! Inputs -> outputs: HTTP requests -> calls of a [`Node`] -> responses and audit records.
//! Invariants: every request passes [`access_control`] first; every change takes the path of
//! change_pipeline.rs; one table (route_table.rs) yields both the router and the OpenAPI document.
//! Limits: connections, body size and timeouts in server.rs; history in change_pipeline.rs and
//! audit.rs.
//! Not here: agents, rings and the log; the documents and the client (gavel-api, re-exported).
//! Source: RFC 9457 (errors), OpenAPI 3.1, the Prometheus text format 0.0.4.
#![forbid(unsafe_code)]

pub mod access_control;
mod audit;
mod audit_flood_limit;
mod authenticated_request;
mod change_pipeline;
mod exact_json_numbers;
mod firms_data;
pub mod fix_logon_tickets;
mod fix_routes;
mod handler_state;
pub mod health_rules;
mod idempotency;
mod internal_request;
mod ledger_routes;
mod metrics;
mod node_trait;
mod openapi;
#[cfg(test)]
mod permissions_doc;
mod read_handlers;
mod redact;
mod route_definition;
mod route_table;
mod server;
mod trade_query_handlers;
mod venue_routes;

pub use change_pipeline::{Begin, Changes};
pub use gavel_api::{
    Problem, Refusals, Text, URL_FILE, client, histogram, lock, model, tls, unix_seconds,
};
pub use internal_request::InternalRequest;
pub use node_trait::{Caller, MatchingNode, Node, Pending, Progress, Tables};
pub use server::serve;
