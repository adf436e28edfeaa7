//! The verbs of `gavel cluster` that use the admin API.

use super::args::ChangeArgs;
use super::post;
use crate::cluster::control::{self, TransferArgs};
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_contract::Address;
use serde_json::json;
use std::path::PathBuf;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ClusterAdminVerb {
    /// Make the primary hand over to another node. No acknowledged order is lost.
    Transfer {
        /// Use the control socket in the primary's data directory, or in the directory of `gavel
        /// cluster up --dir`, instead of the admin API.
        #[arg(conflicts_with_all = ["admin", "token_file", "ca", "cert", "dry_run", "reason",
                                    "idempotency_key"])]
        dir: Option<PathBuf>,
        /// The next primary; by default the voter with the longest log.
        #[arg(long, value_name = "NODE")]
        to: Option<u8>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Make a standby take over from the primary.
    Takeover(ChangeArgs),
    /// Put a node into maintenance: it hands over, avoids leading and reports not ready.
    Drain {
        /// Return it to service.
        #[arg(long)]
        undo: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Add a member through the primary's admin API, and wait until it has caught up.
    Join {
        /// Its id.
        node: u8,
        /// Where the other nodes reach it.
        #[arg(long, value_name = "HOST:PORT")]
        address: Address,
        /// Where clients reach it.
        #[arg(long, value_name = "HOST:PORT")]
        orders: Address,
        /// It does not vote.
        #[arg(long)]
        learner: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove a member through the primary's admin API.
    Leave {
        /// Its id.
        node: u8,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

pub(crate) fn run(verb: &ClusterAdminVerb) -> Result<Outcome> {
    use ClusterAdminVerb as V;
    match verb {
        V::Transfer { dir: Some(dir), to, change } => {
            let (dir, json) = (dir.clone(), change.connection.json);
            control::transfer(&TransferArgs { dir, to: *to, json })
        }
        V::Transfer { to, change, .. } => post(change, "transfer_leadership", json!({ "to": to })),
        V::Takeover(change) => post(change, "promote_to_primary", json!({})),
        V::Drain { undo, change } => post(change, "maintenance", json!({ "enabled": !undo })),
        V::Join { node, address, orders, learner, change } => {
            let (address, orders) = (address.to_string(), orders.to_string());
            let body =
                json!({ "node": node, "address": address, "orders": orders, "learner": learner });
            post(change, "join_cluster", body)
        }
        V::Leave { node, change } => post(change, "leave_cluster", json!({ "node": node })),
    }
}
