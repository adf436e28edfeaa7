//! The feed of `gavel cluster up --feed`.

use crate::pause::Wait;
use anyhow::Result;
use gavel_command::feed;
use gavel_lab::cluster::PrivateCluster;
use gavel_types::FeedChannel;
use std::path::Path;
use std::time::Duration;
use tempfile::NamedTempFile;

/// The longest wait for an election, the founding of the venue, and the feed's first session.
const SESSION: Wait = Wait { within: Duration::from_secs(60), every: Duration::from_millis(10) };

/// A temporary copy of a configuration, or of the defaults, with the feed on.
pub(crate) fn configuration(path: Option<&Path>) -> Result<NamedTempFile> {
    let mut table: toml::Table = gavel_lab::config::read(path)?.parse()?;
    gavel_lab::feed::enable(&mut table)?;
    gavel_lab::config::temporary(&table.to_string())
}

/// Waits until every node has the feed's session. False if the nodes have no feed.
pub(crate) fn await_session(cluster: &PrivateCluster) -> Result<bool> {
    let has_session = |addr| {
        let feed = cluster.with_admin(addr, feed::ask)?;
        anyhow::Ok(feed.channels.iter().all(|channel| channel.session.is_some()))
    };
    for addr in cluster.feed(FeedChannel::Itch).map(|_| cluster.addrs()).unwrap_or_default() {
        SESSION.until("the feed's session: see `gavel status`", || has_session(addr))?;
    }
    Ok(cluster.feed(FeedChannel::Itch).is_some())
}

/// The feed's addresses as ` key=value` pairs, for node `id`'s line in `--ready-file`.
pub(super) fn ready_words(cluster: &PrivateCluster, id: u8) -> String {
    let mut words = String::new();
    for (channel, lines, prefix) in
        [(FeedChannel::Itch, "feed", ""), (FeedChannel::Wide, "wide", "wide_")]
    {
        let Some(config) = cluster.feed(channel) else { continue };
        let lines =
            ["", "_b"].iter().zip(&config.lines).map(|(line, to)| format!(" {lines}{line}={to}"));
        words.extend(lines);
        let [rerequest, glimpse] =
            [&config.rerequest, &config.glimpse].map(|all| all[usize::from(id) - 1]);
        words += &format!(" {prefix}rerequest={rerequest} {prefix}glimpse={glimpse}");
    }
    words
}
