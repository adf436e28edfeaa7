//! What a node knows of itself: probes on the hot threads, and the status that is made from them.
//!
//! ```text
//! hot agents --probes: rings--> monitor --> examiner --> status --> diagnosis --> findings, events
//! ```
//!
//! Invariants: hot threads publish on a timer, so a scrape costs them nothing. They never wait for
//! this module, and drop samples when a ring is full. Nothing here writes to the log.
//! Not here: the health rules (gavel-admin); the committed state (`venue`).

pub(crate) mod bypass;
mod cluster_view;
pub mod diagnosis;
mod directories;
mod episodes;
pub(crate) mod examiner;
pub(crate) mod export;
pub(crate) mod host;
mod latency;
pub(crate) mod monitor;
pub(crate) mod observers;
mod probe;
pub(crate) mod queries;
pub(crate) mod reload_result;
pub(crate) mod tables;
mod usage;
pub(crate) mod values;

pub(crate) use examiner::Examiner;
pub(crate) use monitor::Agents;
pub(crate) use observers::probes;
