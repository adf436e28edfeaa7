//! Drives a session: what a gateway decides between a firm's socket and the primary.
//!
//! ```text
//! firm <-- Host --> Connection --> Link <-- BinarySession --> primary
//!                                   '--> Session
//! ```
//!
//! The gateway's process implements the two ports, [`Host`] and [`BinarySession`], with sockets.
//! The simulator implements them in memory, so both run the same decisions.
//! Not here: waiting, which the caller does between two turns; admitting a Logon.

mod connection;
mod host_trait;
mod offline_session;
mod primary_link;
mod rate_limit;

pub use connection::{Connection, End, Next};
pub use host_trait::{Direction, Dismissal, Host};
pub use offline_session::Kept;
pub use primary_link::{BinarySession, Event, Link};
