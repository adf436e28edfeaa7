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
mod host;
mod kept;
mod link;
mod rate;

pub use connection::{Connection, End, Next};
pub use host::{Direction, Dismissal, Host};
pub use kept::Kept;
pub use link::{BinarySession, Event, Link};
