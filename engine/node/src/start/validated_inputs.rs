//! Everything that a node is started with, read and checked.

use super::admin_credentials::AdminFiles;
use super::path_expansion::Origin;
use gavel_api::model::HealthIssue;
use gavel_config::{ConfigError, Settings, Topology};
use gavel_contract::SessionKey;
use std::path::PathBuf;

/// The validated inputs of a node.
#[derive(Clone, Debug)]
pub struct Start {
    pub(crate) admin: AdminFiles,
    /// Empty until the node has locked its data directory.
    pub(crate) identity: std::sync::Arc<crate::venue_identity::VenueIdentity>,
    pub(crate) lost_controls: std::sync::Arc<super::lost_controls::LostControls>,
    pub(crate) redirects: Vec<gavel_io::xdp::Redirect>,
    pub(crate) config_file: Option<PathBuf>,
    /// The configuration keys that flags override, with their values.
    pub(crate) flags: Vec<(&'static str, String)>,
    /// What is switched off because the data directory is only a restored copy.
    pub(crate) rehearsal: Option<HealthIssue>,
    /// The checked configuration.
    pub settings: Settings,
    /// The configuration file's text.
    pub text: String,
    /// The keys that may open sessions; empty if authentication is off.
    pub keys: Vec<SessionKey>,
    /// The users of this host who need no key at the order port of a venue without keys.
    pub(crate) trusted_users: Vec<u32>,
    /// The checked topology.
    pub topology: Topology,
    /// The CPUs that the process was started with.
    pub cpus: Vec<usize>,
    /// Where to write the address when serving.
    pub ready_file: Option<PathBuf>,
    /// The file for the timings of duty cycles (`--trace`); `None` if tracing is off.
    pub trace: Option<PathBuf>,
    /// Print only warnings and errors.
    pub quiet: bool,
    /// Refuse to start on a host that is not tuned.
    pub require_tuning: bool,
    /// Knobs that may be left untuned.
    pub skip_tuning: Vec<String>,
    /// Warnings about ambiguous paths.
    pub notes: Vec<String>,
}

impl Start {
    /// Rereads the configuration file, for its name and text. For a pipe, returns the startup text.
    pub(crate) fn read_configuration(&self) -> Result<(String, String), ConfigError> {
        match self.config_file.as_ref().filter(|path| path.is_file() || !path.exists()) {
            Some(path) => Ok((path.display().to_string(), Origin::flag("--config").text(path)?)),
            None => Ok(("configuration".into(), self.text.clone())),
        }
    }
}
