//! The life cycle of a node's process: open, recover, serve, stop; its threads and signals.
//!
//! matching_node.rs runs a matching node and directory_node.rs a directory node. Both open and
//! recover their log by recover.rs, and serve and stop by main_loop.rs.

mod agent_schedule;
mod agent_thread;
mod archive_after_rollback;
mod archiving;
mod authenticator;
mod background_agent_thread;
mod banner;
mod clock_and_disk_monitor;
mod clock_regression;
mod clock_step;
pub mod directory_node;
mod directory_registration;
mod duty_cycle_trace;
mod feed_thread_placement;
mod handshakes;
mod idle_strategy;
mod lifecycle_messages;
mod main_loop;
pub mod matching_node;
mod metrics_timer;
pub(crate) mod order_transport_setup;
mod recover;
mod reload;
mod signals;
mod stall_detector;
pub(crate) mod systemd;
