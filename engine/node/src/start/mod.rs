//! What a node starts from: its flags, the files that they name, and checks of the host.
//!
//! Inputs -> outputs: a command line -> a checked [`Start`].
//! Not here: the data directory (disk), threads and ports (run).

pub(crate) mod admin_files;
pub(crate) mod args;
pub(crate) mod credentials;
pub mod directory_files;
mod inputs;
pub(crate) mod markers;
pub(crate) mod origin;
pub(crate) mod parse_budget;
pub mod preflight;
pub(crate) mod prepare;
pub(crate) mod ready_file;
mod redirects;
mod topology;
pub(crate) mod tuning;
pub(crate) mod warnings;

pub use inputs::Start;
