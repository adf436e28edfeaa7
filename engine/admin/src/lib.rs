//! The admin API: HTTP and JSON, Prometheus metrics and the status page, with a client for tools.
//!
//! Inputs -> outputs: HTTP requests -> calls of a [`Node`] -> responses and audit records.
//! Invariants: every request passes [`access`] first; changes run one at a time, and each is
//! audited; one table (routes.rs) yields both the router and the OpenAPI document.
//! Limits: connections, body size and timeouts in server.rs; history in changes.rs and audit.rs.
//! Not here: agents, rings and the log. This crate depends on no other crate of Gavel.
//! Source: RFC 9457 (errors), OpenAPI 3.1, the Prometheus text format 0.0.4.
#![forbid(unsafe_code)]

pub mod access;
mod audit;
mod call;
mod changes;
pub mod client;
pub mod health;
pub mod histogram;
mod metrics;
pub mod model;
mod openapi;
mod problem;
mod reads;
mod routes;
mod server;
pub mod tls;

pub use problem::Problem;
pub use server::serve;

use model::{
    Applied, Book, Change, ConfigCheck, Configuration, Consistency, Order, Sessions, SnapshotFile,
    Status, Venue,
};
use sha2::{Digest, Sha256};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

/// The file in a data directory that holds the URL of its node's admin API.
pub const URL_FILE: &str = "admin.url";

/// The node behind the API. Every method but `access` may block.
pub trait Node: Send + Sync {
    /// The users and certificates in force.
    fn access(&self) -> Arc<access::Access>;

    /// The state of the node, sampled after the call began.
    fn status(&self) -> Status;

    /// As `status`, at less cost to the executor: `venue` may be a second old.
    fn health(&self) -> Status;

    /// Sessions, members and symbols, read after the call began.
    ///
    /// # Errors
    /// If the executor does not answer.
    fn venue(&self) -> Result<Arc<Venue>, Problem>;

    /// The best levels of a symbol, by name or id.
    ///
    /// # Errors
    /// If there is no such symbol, or the consistency cannot be had in time.
    fn book(&self, symbol: &str, depth: u8, how: Consistency) -> Result<Book, Problem>;

    /// An order of a session, by its ClOrdID.
    ///
    /// # Errors
    /// If it is unknown, or the consistency cannot be had in time.
    fn order(&self, session: &str, cl_ord_id: u64, how: Consistency) -> Result<Order, Problem>;

    /// The sessions.
    ///
    /// # Errors
    /// If the consistency cannot be had in time.
    fn sessions(&self, how: Consistency) -> Result<Sessions, Problem>;

    /// The snapshots on the disk, newest first.
    fn snapshots(&self) -> Vec<SnapshotFile>;

    /// The configuration in force.
    fn configuration(&self) -> Configuration;

    /// Compares a configuration, or the node's file as it is now, with the one in force.
    fn check_configuration(&self, text: Option<&str>) -> ConfigCheck;

    /// Makes a change and waits until it has taken effect. A dry run only checks it.
    ///
    /// # Errors
    /// If the change is refused or its outcome is unknown.
    fn apply(&self, change: &Change, dry_run: bool) -> Result<Applied, Problem>;

    /// Reports an audit record to the node's event log, with the error if it could not be stored.
    fn audited(&self, record: &model::AuditRecord, error: Option<&std::io::Error>);
}

/// Locks a mutex whose value stays valid if a holder panics.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Seconds since the Unix epoch.
#[must_use]
pub fn unix_seconds(time: SystemTime) -> f64 {
    time.duration_since(SystemTime::UNIX_EPOCH).map_or(0.0, |since| since.as_secs_f64())
}

fn sha256_hex(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}
