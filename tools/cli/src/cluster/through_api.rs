//! The verbs of `gavel cluster` that use the admin API. Some can use the control socket instead.

use super::changes::Socket;
use crate::admin_api::args::ChangeArgs;
use crate::admin_api::client::Node;
use crate::admin_api::post;
use crate::outcome::Outcome;
use anyhow::{Result, anyhow, bail};
use gavel_contract::{Address, CopyRule};
use serde_json::json;
use std::path::{Path, PathBuf};

/// The flags that apply only to the admin API.
const API_ONLY: [&str; 5] = ["admin", "token_file", "ca", "cert", "idempotency_key"];

#[derive(Debug, clap::Subcommand)]
#[expect(clippy::large_enum_variant, reason = "one command line exists at a time")]
pub(crate) enum ClusterAdminVerb {
    /// Make the primary hand over to another node. No acknowledged order is lost.
    Transfer {
        /// The next primary; by default the voter with the longest log.
        #[arg(long, value_name = "NODE")]
        to: Option<u8>,
        #[command(flatten)]
        via: SocketOrApi,
    },
    /// Change the acknowledgement rule of a running cluster.
    #[command(override_usage = "gavel cluster rule [OPTIONS] [DIR] <RULE>")]
    Rule {
        /// The rule, to use the admin API; or a data directory and then the rule, to use its
        /// socket.
        #[arg(value_name = "DIR|RULE")]
        first: PathBuf,
        /// quorum, held, local, memory, or how many nodes must have an order: durable=2,held=3.
        #[arg(conflicts_with_all = API_ONLY)]
        rule: Option<CopyRule>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Compare digests of all members' state at one record. Any member takes this request.
    Verify {
        /// How long to wait for all members' digests.
        #[arg(long, value_name = "SECONDS", default_value_t = 30)]
        wait: u32,
        #[command(flatten)]
        via: SocketOrApi,
    },
    /// After a rolling upgrade: switch to the newest matching rules. This cannot be taken back.
    Upgrade(SocketOrApi),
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
    #[command(hide = true)]
    Join {
        /// The node's id.
        node: u8,
        /// Where the other nodes reach it.
        #[arg(long, value_name = "HOST:PORT")]
        address: Address,
        /// Where clients reach it.
        #[arg(long, value_name = "HOST:PORT")]
        orders: Address,
        /// The node does not vote.
        #[arg(long)]
        learner: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove a member through the primary's admin API.
    #[command(hide = true)]
    Leave {
        /// The node's id.
        node: u8,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

/// The way to the node: the control socket if a data directory is named, and otherwise the admin
/// API.
#[derive(Debug, clap::Args)]
pub(crate) struct SocketOrApi {
    /// Use the control socket in the primary's data directory, or in the directory of `gavel
    /// cluster up --dir`, instead of the admin API.
    #[arg(conflicts_with_all = API_ONLY)]
    dir: Option<PathBuf>,
    #[command(flatten)]
    change: ChangeArgs,
}

impl SocketOrApi {
    fn socket(&self) -> Option<Socket<'_>> {
        self.dir.as_ref().map(|dir| socket(dir, &self.change))
    }
}

fn socket<'a>(dir: &'a Path, change: &'a ChangeArgs) -> Socket<'a> {
    let ChangeArgs { dry_run, reason, connection, .. } = change;
    Socket { dir, dry_run: *dry_run, reason: reason.as_deref(), json: connection.json }
}

pub(crate) fn run(verb: &ClusterAdminVerb) -> Result<Outcome> {
    use ClusterAdminVerb as V;
    match verb {
        V::Transfer { to, via } => match via.socket() {
            Some(socket) => socket.transfer(*to),
            None => post(&via.change, "transfer_leadership", json!({ "to": to })),
        },
        V::Rule { first: dir, rule: Some(rule), change } => socket(dir, change).rule(*rule),
        V::Rule { first, rule: None, change } => {
            let rule: CopyRule = first.to_string_lossy().parse().map_err(|why| anyhow!("{why}"))?;
            post(change, "ack_rule", json!({ "rule": rule.to_string() }))
        }
        V::Verify { wait, via } => match via.socket() {
            Some(socket) => socket.verify(*wait),
            None => post(&via.change, "verify", json!({ "wait_seconds": wait })),
        },
        V::Upgrade(via) => match via.socket() {
            Some(socket) => socket.upgrade(),
            None => post(&via.change, "upgrade", json!({})),
        },
        V::Takeover(change) | V::Drain { undo: true, change }
            if Node::places(change.connection.admin.clone()).len() > 1 =>
        {
            bail!(
                "this verb is for one standby, and a list means the primary: give --admin one node"
            )
        }
        V::Takeover(change) => post(change, "promote_to_primary", json!({})),
        V::Drain { undo, change } => post(change, "maintenance", json!({ "enabled": !undo })),
        V::Join { node, address, orders, learner, change } => {
            let address = address.to_string();
            let orders = orders.to_string();
            let body =
                json!({ "node": node, "address": address, "orders": orders, "learner": learner });
            post(change, "join_cluster", body)
        }
        V::Leave { node, change } => post(change, "leave_cluster", json!({ "node": node })),
    }
}
