//! The node's side of the admin API.
//!
//! ```text
//! hot agents --probes: rings--> monitor --> Service --> gavel-admin (HTTP)
//! sequencer  <--control ring--------------- Service --> replicator's control ring
//! ```
//!
//! Invariants: hot threads publish on a timer, so a scrape asks nothing of them; they never wait
//! for this module, and drop what finds no room.
//! Not here: HTTP, access, audit and the formats (gavel-admin).

mod cluster_changes;
mod cluster_view;
mod export;
mod host;
mod latency;
mod listen;
mod monitor;
mod observers;
mod probe;
mod queries;
mod service;
mod settings;
mod symbol_move;
mod tables;
mod venue_changes;

pub(crate) use listen::{Listener, listen};
pub(crate) use observers::{Readers, probes};
pub(crate) use service::Service;
pub(crate) use settings::{Loaded, load};
