//! The files of a data directory beside the log, and read-only access to it for tools.
//!
//! Not here: the formats of the log and of snapshots (gavel-journal, gavel-pipeline).

pub(crate) mod archive_folder;
pub mod backup;
pub(crate) mod concrete_node_types;
pub(crate) mod configured_reference_data_file;
pub(crate) mod deferred_error_drop;
pub(crate) mod fail_stop;
mod file_owner;
pub mod force_single_node;
pub(crate) mod lock_data_directory;
pub(crate) mod log_behind_archive_check;
pub(crate) mod log_repair;
pub(crate) mod members_file;
pub mod offline;
pub mod set_aside;
pub mod state_digest;
pub(crate) mod stored_config;
pub(crate) mod truncated_records;
pub(crate) mod vote_file;
