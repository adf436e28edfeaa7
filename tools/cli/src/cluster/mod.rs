//! `gavel cluster`: several nodes with one log.
//!
//! Inputs -> outputs: a verb -> a request to a member, a cluster on loopback, or a key.
//! Not here: starting the processes (gavel-lab).

mod alone;
mod changes;
mod members;
mod status;
mod target;

use crate::outcome::Outcome;
use anyhow::{Context, Result};
use gavel_drills::up::{self, UpArgs};
use gavel_history::recovery::Founders;
use std::path::PathBuf;

/// Subcommands of `gavel cluster`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum ClusterVerb {
    /// Run a cluster on this machine, on loopback, until Ctrl-C.
    Up(UpArgs),
    /// Show the role, term and log position of each member.
    Status(status::StatusArgs),
    #[command(flatten)]
    Change(changes::ChangeVerb),
    /// Change the members.
    #[command(flatten)]
    Members(members::MemberVerb),
    /// Turn a member into a single node after all others are permanently lost.
    Alone(alone::AloneArgs),
    /// Make a member at a second site the venue, after the first site is lost.
    SwitchSite(alone::AloneArgs),
    /// Generate the key that a cluster's nodes share.
    Key {
        /// The file to create.
        file: PathBuf,
    },
}

/// Runs the verb.
///
/// # Errors
/// If the cluster or the key cannot be made.
pub(crate) fn run(verb: &ClusterVerb) -> Result<Outcome> {
    match verb {
        ClusterVerb::Up(args) => up::run(args),
        ClusterVerb::Status(args) => status::run(args),
        ClusterVerb::Change(verb) => changes::run(verb),
        ClusterVerb::Members(verb) => members::run(verb),
        ClusterVerb::Alone(args) => alone::run(args, Founders::ConfiguredPeers),
        ClusterVerb::SwitchSite(args) => alone::run(args, Founders::ThisNode),
        ClusterVerb::Key { file } => {
            gavel_io::ed25519_auth::make_cluster_key(file)
                .with_context(|| format!("{} cannot be made", file.display()))?;
            println!("The key is in {}: copy it to every node of the cluster.", file.display());
            Ok(Outcome::Success)
        }
    }
}
