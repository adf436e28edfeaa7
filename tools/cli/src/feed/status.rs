//! The feed, as the admin API reports it.

use crate::admin_api::answer::parse;
use crate::admin_api::args::{ChangeArgs, Connection, UserArgs};
use crate::admin_api::client::{Node, QUICK, locate, newest_history};
use crate::admin_api::print::{Lines, table};
use crate::outcome::Outcome;
use anyhow::{Result, anyhow, ensure};
use gavel_api::failover_client::Nodes;
use gavel_api::model::Feed;
use gavel_text::printable;
use serde_json::{Value, json};
use std::time::Duration;

/// How long the search for the servers of the feed waits for one member.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) fn show(connection: &Connection) -> Result<Outcome> {
    crate::admin_api::read(connection, "feed", lines)
}

pub(crate) fn next_session(change: &ChangeArgs) -> Result<Outcome> {
    crate::admin_api::post(change, "feed/session", json!({}))
}

pub(crate) fn imbalances(change: &ChangeArgs, extent: &str) -> Result<Outcome> {
    crate::admin_api::send(
        change,
        "PATCH /admin/venue",
        json!({ "venue": { "imbalances": extent } }),
    )
}

/// Asks each node in `--admin` for its feed's status, and then the cluster's other members. Fails
/// only if none answers.
pub(crate) fn of_nodes(connection: &Connection) -> Result<Vec<Feed>> {
    at(connection.admin.clone(), &connection.user)
}

/// As [`of_nodes`], for an admin URL or data directory in the form that `--admin` takes.
pub(crate) fn at(admin: Option<String>, user: &UserArgs) -> Result<Vec<Feed>> {
    let mut feeds = Vec::new();
    let mut failure = anyhow!("--admin names no node");
    let seen = newest_history(Node::places(admin.clone()), user)?;
    for place in Node::places(admin.clone()) {
        let node = Node::among_since(vec![place], user, QUICK, &seen);
        match node.and_then(|node| Ok((parse::<Feed>(&node.read("feed")?)?, node))) {
            // Subscribers ask the first node for the session, and only the primary's is current.
            Ok((feed, node)) if node.call("GET /primary", &[], "").is_ok() => feeds.insert(0, feed),
            Ok((feed, _)) => feeds.push(feed),
            Err(error) => failure = error,
        }
    }
    if feeds.is_empty() {
        return Err(failure);
    }
    // The other members' servers keep a subscriber going when the given nodes stop.
    let nodes = nodes(admin, user)?.sharing(&seen);
    feeds.extend(of_members(&nodes, nodes.count()));
    Ok(feeds)
}

/// A client of the nodes that `--admin` names.
pub(crate) fn nodes(admin: Option<String>, user: &UserArgs) -> Result<Nodes> {
    let urls: Vec<_> = Node::places(admin).into_iter().flat_map(locate).collect();
    ensure!(!urls.is_empty(), "--admin names no node that runs");
    Ok(Nodes::new(urls, user.credentials()?, MEMBER_TIMEOUT))
}

/// Asks the nodes for the present members, and returns the feeds of those from place `first` on.
pub(crate) fn of_members(nodes: &Nodes, first: usize) -> Vec<Feed> {
    nodes.survey();
    (first..nodes.count()).filter_map(|place| nodes.read_at(place, "feed").ok()).collect()
}

fn lines(answer: &Value) -> Lines {
    let feed: Feed = parse(answer)?;
    if !feed.enabled {
        return Ok(vec!["The feed is off at this node: set feed.enabled.".into()]);
    }
    let channels = feed.channels.iter().map(|it| {
        let session = it.session.clone().unwrap_or("-".into());
        let first = it.first.to_string();
        let next = it.next.to_string();
        vec![it.channel.clone(), session, first, next, it.rerequest.clone(), it.glimpse.clone()]
    });
    let outlets = feed.channels.iter().flat_map(|channel| {
        channel.outlets.iter().map(|it| {
            let names = [&channel.channel, &it.line, &it.to, &it.interface].map(Clone::clone);
            let errors = it.error.as_ref().map_or(String::new(), |why| format!(" (now: {why})"));
            [names.to_vec(), vec![it.packets.to_string(), format!("{}{errors}", it.errors)]]
                .concat()
        })
    });
    let mut lines = table("CHANNEL SESSION OLDEST NEXT REREQUEST GLIMPSE", channels);
    lines.push(String::new());
    lines.extend(table("CHANNEL LINE TO INTERFACE PACKETS ERRORS", outlets));
    lines.extend(feed.obstacle.as_deref().map(printable));
    Ok(lines)
}
