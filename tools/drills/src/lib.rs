//! The verbs of `gavel` that test and measure: demonstrations, drills, replay, matching cases,
//! the certification of clients, and local clusters to try things on.
//!
//! Inputs -> outputs: a verb's arguments -> a report on standard output, and an outcome.
//! Invariants: checks rest on what clients received. With `--json` the report is one line.
//! Limits: `replay` streams its input, and keeps unanswered messages and live orders in memory.
//! Not here: starting nodes and generating orders (gavel-lab), the tree of verbs (gavel-cli).
#![forbid(unsafe_code)]

pub mod cases;
pub mod certify;
pub mod demo;
pub mod directory;
pub mod drill;
mod output;
pub mod replay;
mod runner;
pub mod up;

use gavel_command::{outcome, pause, progress, session};
use gavel_history::state_digest;
use gavel_lab::{cluster, hosts, load};
