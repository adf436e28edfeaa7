//! One durable node: start, serve, stop.
//!
//! The modules form layers, and each imports only those listed below it:
//!
//! | module | has |
//! |---|---|
//! | `cli` | what `gaveld` does for each flag |
//! | `run` | the life cycle: open, recover, serve, stop; threads and signals |
//! | `admin` | the handlers of the admin API |
//! | `venue` | the reference data: its reads, its changes, and its sync thread |
//! | `observe` | probes on the hot threads; the status and the health issues |
//! | `accepted_client_keys` | the clients' keys that this node accepts |
//! | `feed` | the feed's sockets, and its re-request and GLIMPSE servers |
//! | `void_poison_record` | voiding a poison record |
//! | `cluster` | a member's replicator and peer network |
//! | `disk` | opening, checking and repairing a data directory |
//! | `poison` | detecting a record at which the machine panics or hangs |
//! | `start` | flags and files -> a checked `Start`; checks of the host |
//! | `events` | the event log |
//! | `poll_with_deadline` | polling with a deadline |
//! | `exit` | exit statuses, and `Failure` |
//!
//! Inputs -> outputs: a command line -> a serving process and its exit status.
//! Invariants: no client is served before recovery has ended; a failed log write ends the node.
//! Limits: those of the configuration, printed at start.
//! Not here: anything that the simulator must run too; that is in gavel-pipeline. What needs no
//! running node is in gavel-history.
#![forbid(unsafe_code)]

mod accepted_client_keys;
mod admin;
pub mod cli;
mod cluster;
mod disk;
pub mod events;
pub mod exit;
mod feed;
mod observe;
pub mod poison;
mod poll_with_deadline;
mod run;
mod start;
mod venue;
mod venue_identity;
pub mod void_poison_record;

pub use accepted_client_keys::log_refusal;
pub use admin::await_members;
pub use cluster::refusal_messages::TRY_AGAIN;
pub use cluster::site_switch_checks;
pub use cluster::staleness::why_stale;
pub use observe::health_issues;
pub use run::{directory_node, matching_node};
pub use start::{directory_server_credentials, resource_checks};
pub use venue::audit_trail::document as audit_entry;
