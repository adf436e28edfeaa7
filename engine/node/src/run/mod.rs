//! The life cycle of a node's process: open, recover, serve, stop; its threads and signals.
//!
//! boot.rs runs a matching node and hosted.rs a directory node. Both open and recover their log by
//! recover.rs, and serve and stop by life.rs.

mod archiving;
mod authenticator;
mod background;
mod banner;
pub mod boot;
mod clock_regression;
mod clock_step;
mod feed_thread;
pub mod hosted;
mod idle;
mod life;
mod messages;
mod recover;
mod registration;
mod reload;
mod signals;
mod stalls;
pub(crate) mod supervisor;
mod tile;
mod trace;
pub(crate) mod transport;
mod watch;
