//! Opens, checks and repairs a node's data directory.
//!
//! Not here: the files that tools share (gavel-history); the formats of the log and of snapshots.

pub(crate) mod concrete_node_types;
pub(crate) mod configured_reference_data_file;
pub(crate) mod deferred_error_drop;
pub(crate) mod fail_stop;
pub(crate) mod lock_data_directory;
pub(crate) mod log_behind_archive_check;
pub(crate) mod log_repair;
