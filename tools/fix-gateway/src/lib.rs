//! The FIX gateway's process: `gavel fix serve`.
//!
//! ```text
//! firm --TCP, TLS--> a thread for each connection: gavel-fix <--binary session--> the primary
//!                       ^ definitions, fills and reports ......... the admin API of any node
//!                       ^ instruments ............................ one more binary session
//!                       ^ market data ............................ the feed
//! ```
//!
//! Inputs -> outputs: firms' connections and a cluster -> orders, reports, a message log, metrics.
//! Invariants: no session's state is lost with the process. Once logged on, a session never waits
//! for another session, and for a disk only as scratch.rs says or to read old messages. It waits
//! for the admin API only briefly, after a failover.
//! Limits: docs/reference/limits.md.
//! Not here: the rules of FIX, sequence numbers, takeovers, and what a connection or a drop copy
//! decides (gavel-fix); what a session may do (the node).
#![forbid(unsafe_code)]

mod acceptor;
mod admission;
mod connection;
mod copy;
mod follower;
mod gateway;
mod instruments;
mod link;
mod market;
mod members;
mod message_log;
mod passwords;
mod prices;
mod reference_data;
mod reload;
mod reports;
mod scratch;
mod serve;
mod sessions;
mod settings;
mod status;
mod stream;
mod turns;
mod venue_tls;
mod visitor;

pub use reload::request_reload;
pub use reports::read_numbers;
pub use serve::{ServeArgs, serve};
