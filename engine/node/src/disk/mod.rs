//! The files of a data directory beside the log, and read-only access to it for tools.
//!
//! Not here: the formats of the log and of snapshots (gavel-journal, gavel-pipeline).

pub mod alone;
pub(crate) mod archive_folder;
pub mod backup;
pub mod digest;
pub(crate) mod disk_full;
pub(crate) mod fail_stop;
pub(crate) mod kind;
pub(crate) mod open;
pub(crate) mod orphans;
pub(crate) mod ports;
pub(crate) mod roster;
pub(crate) mod seed_file;
pub mod stored;
pub(crate) mod stored_config;
pub(crate) mod votes;
