//! The files of a data directory beside the log, and read-only access to it for tools.
//!
//! Not here: the formats of the log and of snapshots (gavel-journal, gavel-pipeline).

pub(crate) mod agent_types;
pub(crate) mod archive_folder;
pub mod backup;
pub(crate) mod bootstrap_file;
pub(crate) mod fail_stop;
pub mod force_single_node;
pub(crate) mod hot_thread_errors;
pub(crate) mod members_file;
pub(crate) mod node_kind;
pub(crate) mod open;
pub mod state_digest;
pub mod stored;
pub(crate) mod stored_config;
pub(crate) mod truncated_records;
pub(crate) mod vote_file;
