//! The changes of a cluster other than those of its members: transfer, rule, verify, upgrade,
//! takeover and drain.
//!
//! Invariants: a refusal has exit status 2 if an argument names the nodes, and 1 with `--admin`.

use super::target::{Target, Until};
use crate::admin_api::client::Node;
use crate::admin_api::{ChangeArgs, post, print, show};
use crate::outcome::Outcome;
use anyhow::{Result, anyhow, bail};
use gavel_contract::CopyRule;
use serde_json::{Value, json};
use std::time::Duration;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ChangeVerb {
    /// Make the primary hand over to another node. No acknowledged order is lost.
    Transfer {
        /// The next primary; by default the voter with the longest log.
        #[arg(long, value_name = "NODE")]
        to: Option<u8>,
        #[command(flatten)]
        at: AtLeader,
    },
    /// Change the acknowledgement rule of a running cluster.
    #[command(override_usage = "gavel cluster rule [OPTIONS] [DIR|URL] <RULE>")]
    Rule {
        /// The rule; or in place of --admin a data directory or admin URLs, and then the rule.
        #[arg(value_name = "DIR|URL|RULE")]
        first: String,
        /// quorum, held, local, memory, or how many nodes must have an order: durable=2,held=3.
        #[arg(conflicts_with = "admin")]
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
        at: AtLeader,
    },
    /// After a rolling upgrade: switch to the newest matching rules. This cannot be taken back.
    Upgrade(AtLeader),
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
}

/// The arguments of a change that goes to the leader.
#[derive(Debug, clap::Args)]
pub(crate) struct AtLeader {
    /// In place of --admin: the primary's data directory, the directory of `gavel cluster up
    /// --dir`, or admin URLs with commas.
    #[arg(value_name = "DIR|URL", conflicts_with = "admin")]
    nodes: Option<String>,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(crate) fn run(verb: &ChangeVerb) -> Result<Outcome> {
    use ChangeVerb as V;
    let set = |rule: &CopyRule| json!({ "rule": rule.to_string() });
    match verb {
        V::Transfer { to, at } => {
            send(at.nodes.as_deref(), &at.change, "transfer_leadership", json!({ "to": to }))
        }
        V::Rule { first, rule: Some(rule), change } => {
            send(Some(first), change, "ack_rule", set(rule))
        }
        V::Rule { first, rule: None, change } => {
            post(change, "ack_rule", set(&first.parse().map_err(|why| anyhow!("{why}"))?))
        }
        V::Verify { wait, at } => {
            send(at.nodes.as_deref(), &at.change, "verify", json!({ "wait_seconds": wait }))
        }
        V::Upgrade(at) => send(at.nodes.as_deref(), &at.change, "upgrade", json!({})),
        V::Takeover(change) | V::Drain { undo: true, change }
            if Node::places(change.connection.admin.clone()).len() > 1 =>
        {
            bail!(
                "this verb is for one standby, and a list means the primary: give --admin one node"
            )
        }
        V::Takeover(change) => post(change, "promote_to_primary", json!({})),
        V::Drain { undo, change } => post(change, "maintenance", json!({ "enabled": !undo })),
    }
}

/// Sends a change to the leader of `nodes`, or else to the node of `--admin`. Prints the result.
fn send(nodes: Option<&str>, change: &ChangeArgs, route: &str, body: Value) -> Result<Outcome> {
    let Some(name) = nodes else { return post(change, route, body) };
    let wait = Duration::from_secs(body["wait_seconds"].as_u64().unwrap_or(0));
    let target = Target { name, user: &change.connection.user };
    let (_, answer) = target.change(route, &body, change, Until::InForce(wait))?;
    let is_json = change.connection.json;
    if let Some(found) = answer.get("verification").filter(|_| is_json) {
        println!("{found}");
        return Ok(Outcome::success_if(found["agree"] == true));
    }
    show((answer, print::applied), is_json)
}
