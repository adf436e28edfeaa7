//! `gavel node`: one node's configuration, audit trail, snapshots, backups and diagnostics.

mod postmortem;

use crate::admin_api::args::{ChangeArgs, Connection};
use crate::admin_api::{call, post, print, read};
use crate::outcome::Outcome;
use anyhow::Result;
use postmortem::PostmortemArgs;
use serde_json::json;
use std::path::PathBuf;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum NodeVerb {
    /// Show, check or reload a running node's configuration.
    #[command(subcommand)]
    Config(ConfigVerb),
    /// Show a node's audit trail. Exit status 1 if its hash chain is broken.
    Audit {
        /// Begin after this record; by default the newest are shown.
        #[arg(long, value_name = "SEQ")]
        after: Option<u64>,
        #[command(flatten)]
        connection: Connection,
    },
    /// Make a running node write a snapshot.
    TakeSnapshot(ChangeArgs),
    /// Make a running node write a backup to its admin.backup_dir.
    TakeBackup(ChangeArgs),
    /// Print a node's status, configuration and recent changes for a support request.
    SupportBundle(Connection),
    /// Print a node's last events from its flight recorder, also after a crash.
    Postmortem(PostmortemArgs),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ConfigVerb {
    /// List every key in force with its origin.
    Show(Connection),
    /// Check a configuration and show how it differs. Exit status 1 if it is invalid.
    Validate {
        /// A local file; by default the node's own file as it is now.
        file: Option<PathBuf>,
        #[command(flatten)]
        connection: Connection,
    },
    /// Read client keys, admin users and certificates again.
    Reload(ChangeArgs),
}

pub(crate) fn run(verb: &NodeVerb) -> Result<Outcome> {
    use NodeVerb as V;
    match verb {
        V::Config(ConfigVerb::Show(connection)) => read(connection, "config", print::configuration),
        V::Config(ConfigVerb::Validate { file, connection }) => call(connection, |node| {
            let body = json!({ "text": file.as_deref().map(gavel_text::read).transpose()? });
            Ok((node.call("POST /admin/config/validate", &[], &body.to_string())?, print::check))
        }),
        V::Config(ConfigVerb::Reload(change)) => post(change, "config/reload", json!({})),
        V::Audit { after, connection } => {
            let path = after.map_or("audit".into(), |seq| format!("audit?after={seq}"));
            read(connection, &path, print::audit)
        }
        V::TakeSnapshot(change) => post(change, "snapshot", json!({})),
        V::TakeBackup(change) => post(change, "backup", json!({})),
        V::SupportBundle(connection) => call(connection, |node| {
            let bundle = node.call("POST /admin/support_bundle", &[], "")?;
            Ok((bundle, |bundle| Ok(vec![format!("{bundle:#}")])))
        }),
        V::Postmortem(args) => postmortem::run(args),
    }
}
