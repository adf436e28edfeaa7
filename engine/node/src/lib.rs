//! One durable node: start, serve, stop.
//!
//! Inputs -> outputs: a command line -> a serving process and its exit status.
//! Invariants: see [`boot`].
//! Limits: those of the configuration, printed at start.
//! Not here: anything that the simulator must run too; that is in gavel-pipeline.
#![forbid(unsafe_code)]

mod admin;
pub mod alone;
mod authenticator;
mod background;
pub mod backup;
pub mod boot;
pub mod cli;
mod clock_step;
pub mod control;
pub mod diagnosis;
pub mod directory_files;
pub mod events;
pub mod exit;
pub mod fits;
pub mod hosted;
mod idle;
mod member;
pub mod members;
mod parse_budget;
mod preconditions;
mod prepare;
mod ready;
mod registration;
mod reload;
mod reread;
mod say;
mod set_back;
mod signals;
mod store;
pub mod stored;
mod supervisor;
pub mod tile;
mod trace;
mod transport;
mod tuned;
pub mod verification;
mod watch;
mod written_under;
