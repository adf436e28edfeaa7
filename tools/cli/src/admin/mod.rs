//! The verbs that mirror the admin API, and `gavel top`.
//!
//! Inputs -> outputs: a verb -> one request -> its answer as text, or unchanged as JSON.
//! Invariants: exit status 1 if the node refuses, 2 if it cannot be reached or denies access.

mod args;
mod node;
mod print;
mod screen;
mod top;

pub(crate) use args::{AdminVerb, UserArgs};

use crate::outcome::Outcome;
use anyhow::Result;
use args::{ChangeArgs, ConfigVerb, KillVerb, LimitArgs};
use gavel_admin::Problem;
use gavel_admin::client::encode;
use gavel_node::events::printable;
use node::Node;
use serde_json::{Value, json};
use std::io::IsTerminal;

/// An answer, and how to put it into lines of text.
type Answer = (Value, fn(&Value) -> Result<Vec<String>>);

pub(crate) fn run(verb: &AdminVerb) -> Result<Outcome> {
    let (node, is_json) = (Node::find(verb.connection())?, verb.connection().json);
    if matches!(verb, AdminVerb::Top(_)) && !is_json && std::io::stdout().is_terminal() {
        return top::run(node);
    }
    let (answer, lines) = match ask(&node, verb) {
        Ok(answer) => answer,
        Err(error) => return Ok(refused(&error.downcast()?, is_json)),
    };
    if is_json {
        println!("{answer}");
    } else {
        println!("{}", lines(&answer)?.join("\n"));
    }
    let is_wrong =
        answer["healthy"] == false || answer["valid"] == false || answer["broken_at"].is_u64();
    Ok(Outcome::agrees_if(!is_wrong))
}

fn refused(problem: &Problem, is_json: bool) -> Outcome {
    eprintln!("gavel: {}", printable(&problem.detail));
    if is_json {
        let mut document = json!(problem);
        document["error"] = json!(problem.detail);
        println!("{document}");
    }
    match problem.status {
        400..=403 | 502 => Outcome::CouldNotRun,
        _ => Outcome::Disagrees,
    }
}

fn ask(node: &Node, verb: &AdminVerb) -> Result<Answer> {
    let send = |request: &str, body: Value, args| -> Result<Answer> {
        Ok((node.change(request, &body, args, None)?, print::applied))
    };
    let post = |path: &str, body, args| send(&format!("POST /admin/{path}"), body, args);
    use AdminVerb as V;
    match verb {
        V::Status(_) => Ok((node.read("status")?, print::status)),
        V::Top(_) => Ok((node.read("status")?, print::screen)),
        V::Sessions(read) => {
            Ok((node.read(&format!("sessions?stale={}", read.stale))?, print::sessions))
        }
        V::Book { symbol, depth, read } => {
            let path = format!("book/{}?depth={depth}&stale={}", encode(symbol), read.stale);
            Ok((node.read(&path)?, print::book))
        }
        V::Order { session, cl_ord_id, read } => {
            let query = format!("cl_ord_id={cl_ord_id}&stale={}", read.stale);
            Ok((node.read(&format!("session/{}/order?{query}", encode(session)))?, print::order))
        }
        V::Symbols(_) => Ok((node.read("symbols")?, print::symbols)),
        V::KillSwitch(KillVerb::List(_)) => Ok((node.read("kill_switch")?, print::kill_switches)),
        V::Config(ConfigVerb::Show(_)) => Ok((node.read("config")?, print::configuration)),
        V::Limits { member: None, .. } => Ok((node.read("limits")?, print::limits)),
        V::Limits { member: Some(member), limits, change } => {
            member_limits(node, member, limits, change)
        }
        V::Audit { after, .. } => {
            let path = after.map_or("audit".into(), |seq| format!("audit?after={seq}"));
            Ok((node.read(&path)?, print::audit))
        }
        V::SupportBundle(_) => {
            let bundle = node.call("POST /admin/support_bundle", &[], "")?;
            Ok((bundle, |bundle| Ok(vec![format!("{bundle:#}")])))
        }
        V::Config(ConfigVerb::Validate { file, .. }) => {
            let body = json!({ "text": file.as_deref().map(gavel_text::read).transpose()? });
            Ok((node.call("POST /admin/config/validate", &[], &body.to_string())?, print::check))
        }
        V::Config(ConfigVerb::Reload(change)) => post("config/reload", json!({}), change),
        V::Transfer { to, change } => post("transfer_leadership", json!({ "to": to }), change),
        V::Promote(change) => post("promote_to_primary", json!({}), change),
        V::Drain { undo, change } => post("maintenance", json!({ "enabled": !undo }), change),
        V::StopOrders(args) => post("stop_accepting_orders", json!(args.scope()), &args.change),
        V::StartOrders(args) => post("start_accepting_orders", json!(args.scope()), &args.change),
        V::MassCancel(args) => post("mass_cancel", json!(args.scope()), &args.change),
        V::KillSwitch(KillVerb::On(args)) => post("kill_switch", json!(args.scope()), &args.change),
        V::KillSwitch(KillVerb::Off(args)) => {
            send("DELETE /admin/kill_switch", json!(args.scope()), &args.change)
        }
        V::Disconnect { session, change } => {
            post(&format!("session/{}/disconnect", encode(session)), json!({}), change)
        }
        V::Join { node, address, orders, learner, change } => {
            let (address, orders) = (address.to_string(), orders.to_string());
            let body =
                json!({ "node": node, "address": address, "orders": orders, "learner": learner });
            post("join_cluster", body, change)
        }
        V::Leave { node, change } => post("leave_cluster", json!({ "node": node }), change),
        V::TakeSnapshot(change) => post("snapshot", json!({}), change),
        V::TakeBackup(change) => post("backup", json!({}), change),
    }
}

/// Shows a member's limits, or changes the named ones unless another user has changed any since.
fn member_limits(
    node: &Node,
    member: &str,
    named: &LimitArgs,
    change: &ChangeArgs,
) -> Result<Answer> {
    let path = format!("limits/{}", encode(member));
    let mut current = node.read(&path)?;
    let mut named: serde_json::Map<_, _> = serde_json::from_value(json!(named))?;
    named.retain(|_, value| !value.is_null());
    if named.is_empty() {
        return Ok((current, |member| print::limits(&json!({ "members": [member] }))));
    }
    for (name, value) in named {
        current["limits"][name] = value;
    }
    let (request, version) = (format!("PUT /admin/{path}"), current["version"].as_str());
    Ok((node.change(&request, &current["limits"], change, version)?, print::applied))
}
