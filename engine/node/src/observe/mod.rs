//! What a node knows of itself: probes on the hot threads, and the status that is made from them.
//!
//! ```text
//! hot agents --probes: rings--> monitor --> examiner --> status --> diagnosis --> health issues,
//! events
//! ```
//!
//! Invariants: hot threads publish on a timer, so a scrape costs them nothing. They never wait for
//! this module, and drop samples when a ring is full. Nothing here writes to the log.
//! Not here: the health rules (gavel-admin); the committed state (`venue`).

mod agent_probe;
pub(crate) mod api_conversions;
mod cluster_view;
pub(crate) mod duty_probes;
pub(crate) mod executor_queries;
mod executor_state_paging;
mod health_events;
pub mod health_issues;
pub(crate) mod host_metrics;
pub(crate) mod hot_thread_counters;
mod latency;
pub(crate) mod metrics_collector;
mod order_port_status;
pub(crate) mod reload_result;
pub(crate) mod status_builder;
pub(crate) mod symbol_move_export;
pub(crate) mod table_documents;
pub(crate) mod table_rows;
mod table_usage;
mod write_times;
pub(crate) mod xdp_status;

pub(crate) use hot_thread_counters::probes;
pub(crate) use metrics_collector::Agents;
pub(crate) use status_builder::Examiner;
