//! FIX tag=value sessions (4.2, 4.4, and FIXT.1.1 with 5.0 SP2) on top of Gavel's binary sessions.
//!
//! ```text
//! firm --bytes--> session --memos, orders--> node's log
//! firm <--bytes-- store <--fold-- memos, reports <--+
//! ```
//!
//! A session writes what it decides into the log as memos. Every message to the firm, with its
//! number, follows from the reports of one binary session, so any gateway can take over.
//! [`driver`] serves a session between its firm and the primary, and `drop_copy` feeds a drop copy.
//! `market_data` has the prices, which are sent under numbers that the log has reserved.
//!
//! Inputs -> outputs: a firm's bytes, a node's reports and the time -> bytes and [`Request`]s.
//! Invariants: a message is sent only after the report that it follows from. An order's MsgSeqNum
//! counts as received exactly when the order is in the log. No input panics.
//! Limits: docs/reference/limits.md.
//! Not here: sockets, TLS, clocks, passwords, files (the gateway's process has them).
//! Source: the FIX Session Protocol and the application messages of each version.
#![forbid(unsafe_code)]

mod codec;
pub mod driver;
pub mod drop_copy;
mod export_fields;
mod instruments;
mod logon;
pub mod market_data;
mod node_messages;
mod node_prices;
mod session;
mod session_config;
mod session_state;
mod spill_storage;
#[cfg(test)]
mod tests;

pub use codec::{MESSAGE_BYTES_MAX, Version, for_log};
pub use export_fields::{Identified, Identities, Identity, Lookup, Refused};
pub use instruments::Instruments;
pub use logon::{BadLogon, Logon};
pub use node_messages::{Fee, FillsItem, FirmSelection, QuoteRequest, Report, Request};
pub use node_prices::{LastTrade, NodePrices, PriceQuery};
pub use session::{Close, Session, Status};
#[cfg(feature = "mutate")]
pub use session_config::Mutation;
pub use session_config::{Config, Numbers, Rollback, Service, Void};
pub use session_state::{Execution, Recall, number_of};
pub use spill_storage::{Block, Scratch};

use gavel_types::Nanos;

/// Monotone time for timeouts, and UTC for the times in messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Now {
    pub mono: Nanos,
    pub utc: Nanos,
}

const SECOND_NS: u64 = 1_000_000_000;
