//! The vocabulary of the admin API, and its client. The server is gavel-admin.
//!
//! Inputs -> outputs: documents <-> JSON; figures -> Prometheus text; certificates -> TLS.
//! Invariants: a document's fields are a released interface: they are added, and never renamed.
//! Not here: routes, roles and health rules (gavel-admin). Of Gavel's crates, this one uses
//! gavel-text only.
//! Source: RFC 9457 (errors), the Prometheus text format 0.0.4.
#![forbid(unsafe_code)]

#[macro_use]
mod document_macro;

pub mod client;
pub mod failover_client;
pub mod histogram;
mod lock_time_and_hash_functions;
pub mod model;
mod problem_details;
mod prometheus;
mod refusal_log_limit;
mod shell_word;
pub mod tls;
pub mod unix_socket;
pub mod venue_setting_macros;

pub use lock_time_and_hash_functions::{
    is_forwarded, is_loopback, lock, sha256_hex, to_json, unix_seconds,
};
pub use problem_details::Problem;
pub use prometheus::Text;
pub use refusal_log_limit::Refusals;
pub use shell_word::shell_word;

/// The media type of documents.
pub const JSON: &str = "application/json";
/// The media type of an export in CSV.
pub const CSV: &str = "text/csv";

/// The file in a data directory that holds the URL of its node's admin API.
pub const URL_FILE: &str = "admin.url";
/// The Unix socket in a data directory on which its node serves the admin API too.
pub const SOCKET_FILE: &str = "admin.sock";
