//! What a node starts from: its flags, the files that they name, and checks of the host.
//!
//! Inputs -> outputs: a command line -> a checked [`Start`].
//! Not here: the data directory (disk), threads and ports (run).

pub(crate) mod admin_credentials;
pub(crate) mod args;
pub(crate) mod config_override_files;
pub(crate) mod config_warnings;
pub(crate) mod credentials;
pub mod directory_server_credentials;
mod lost_controls;
pub(crate) mod parser_memory_cap;
pub(crate) mod path_expansion;
pub(crate) mod ready_file;
pub(crate) mod resolve_args;
pub mod resource_checks;
mod thread_topology;
pub(crate) mod tuning_checks;
mod validated_inputs;
mod xdp_config_validation;

pub use validated_inputs::Start;
