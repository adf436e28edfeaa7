//! A venue's stored past, read and recovered without a running node.
//!
//! The modules form layers, and each imports only those listed below it:
//!
//! | module | has |
//! |---|---|
//! | `export` | trades, positions, balances and order events as CSV and JSON lines |
//! | `recovery` | the ways to a new history: a restore, or one member that goes on |
//! | `backup` | making a backup, and proving it by a replay |
//! | `state_digest` | the digests of the state at a log's end |
//! | `replay` | [`History`], through which every tool replays records |
//! | `sources` | one log from the intact parts of data directories and archives |
//! | `archive`, `log` | the files of an archive; a log as a node's start reads it |
//! | `guarded_replay` | a replay in which a poison record is an error |
//! | `data_directory` | the files beside the log, which nodes and tools share |
//! | `span` | places and ranges in a log |
//!
//! Inputs -> outputs: data directories, archives and backups -> states, rows and data directories.
//! Invariants: a reader locks and changes nothing, so its node may run meanwhile.
//! Limits: a replay takes the memory of one machine.
//! Not here: the formats (gavel-journal, gavel-pipeline); anything that asks a node (gavel-node).
#![forbid(unsafe_code)]

pub mod archive;
pub mod backup;
pub mod data_directory;
pub mod export;
pub mod guarded_replay;
pub mod log;
pub mod recovery;
mod replay;
pub mod sources;
mod span;
pub mod state_digest;

pub use replay::{History, Played, Player, Replayed};
pub use span::{Moment, Span};
