//! Gives private nodes multicast lines and ports of their own for the feed, and subscribes to it.

use anyhow::{Result, ensure};
use gavel_client::feed::{FeedConfig, Subscriber};
use gavel_config::FeedSettings;
use gavel_io::free_ports::free_address;
use gavel_types::FeedChannel;
use std::net::IpAddr;
use std::path::Path;
use std::time::{Duration, Instant};
use toml::{Table, Value};

/// Each line's key in `[feed]`, and the last byte of its multicast address in a private cluster.
const LINES: [(&str, u8); 4] = [("a", 1), ("b", 2), ("wide_a", 3), ("wide_b", 4)];
const SERVERS: [&str; 4] = ["rerequest", "glimpse", "wide_rerequest", "wide_glimpse"];
/// The longest time that [`join`] waits for the feed's first snapshot.
const JOIN_WITHIN: Duration = Duration::from_secs(60);

/// Subscribes to a channel, and waits until the subscriber knows its position in the feed.
pub fn join(config: FeedConfig) -> Result<Subscriber> {
    let mut subscriber = Subscriber::join(config)?;
    let began = Instant::now();
    while subscriber.position().is_none() {
        // Ignoring events is safe with `is_whole`: message 1 is delivered only after this loop.
        subscriber.poll(Duration::from_millis(20), &mut |_, _| {})?;
        let why = subscriber.obstacle().unwrap_or("GLIMPSE does not answer");
        ensure!(began.elapsed() < JOIN_WITHIN, "no session of the feed: {why}");
    }
    Ok(subscriber)
}

/// The addresses of a channel, from the feed settings of each node.
pub(crate) fn of_nodes(nodes: &[&FeedSettings], channel: FeedChannel) -> Option<FeedConfig> {
    let channels = || nodes.iter().map(|node| &node.channels[channel as usize]);
    let lines = channels().next()?.lines.concat();
    let rerequest = channels().map(|it| it.rerequest.into()).collect();
    let mut config =
        FeedConfig::new(lines, rerequest, channels().map(|it| it.glimpse.into()).collect());
    config.channel = channel;
    if config.source_specific_line().is_some() {
        config.sources = nodes.iter().flat_map(|node| node.interfaces).collect();
    }
    Some(config)
}

/// Turns the feed on in a configuration, and returns its section.
pub fn enable(configuration: &mut Table) -> Result<&mut Table> {
    let section = crate::config::section(configuration, "feed")?;
    section.insert("enabled".into(), true.into());
    Ok(section)
}

/// Gives the nodes of a private cluster their addresses for the feed.
#[derive(Default)]
pub(crate) struct Localizer {
    /// The multicast addresses that were chosen for the first node. All nodes use the same.
    lines: Table,
}

impl Localizer {
    /// Adapts the configuration `base` for a node at `host`. An enabled feed is confined to that
    /// host's network. Its ports are taken from the node's previous configuration file `earlier`,
    /// or else are free ones.
    pub(crate) fn localize(&mut self, base: &str, host: IpAddr, earlier: &Path) -> Result<String> {
        // A syntax error is reported later, with its line, when the node's settings are checked.
        let mut table: Table = base.parse().unwrap_or_default();
        if table.get("feed").and_then(|feed| feed.get("enabled")) != Some(&true.into()) {
            return Ok(base.into());
        }
        let earlier: Table =
            gavel_text::read(earlier).ok().and_then(|it| it.parse().ok()).unwrap_or_default();
        let kept = |key: &str| {
            earlier.get("feed").filter(|it| it.get("interface").is_some())?.get(key).cloned()
        };
        let feed = enable(&mut table)?;
        for (key, group) in LINES {
            if !self.lines.contains_key(key) {
                let free =
                    Value::from(vec![format!("239.195.0.{group}:{}", free_address()?.port())]);
                self.lines.insert(key.into(), feed.get(key).cloned().or(kept(key)).unwrap_or(free));
            }
        }
        feed.extend(self.lines.clone());
        for key in SERVERS {
            let free = format!("{host}:{}", free_address()?.port());
            feed.insert(key.into(), kept(key).unwrap_or(free.into()));
        }
        feed.remove("interface_b");
        feed.insert("interface".into(), host.to_string().into());
        feed.insert(
            "networks".into(),
            vec![format!("{host}/{}", if host.is_loopback() { 8 } else { 24 })].into(),
        );
        Ok(table.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_config::Settings;
    use std::net::Ipv4Addr;

    #[test]
    fn private_nodes_share_their_lines_and_keep_their_own_ports() {
        let dir = tempfile::tempdir().unwrap();
        let host = Ipv4Addr::LOCALHOST.into();
        let base = "[feed]\nenabled = true\nzone = '+01:00'\ninterface = '10.0.0.1'\n";
        let run = || {
            let mut localizer = Localizer::default();
            ["1", "2"].map(|node| {
                let text = localizer.localize(base, host, &dir.path().join(node)).unwrap();
                std::fs::write(dir.path().join(node), &text).unwrap();
                Settings::parse(node, &text).unwrap().feed.unwrap()
            })
        };
        let [first, second] = run();
        assert_eq!((first.zone.as_str(), first.interfaces), ("+01:00", [Ipv4Addr::LOCALHOST; 2]));
        assert_eq!(first.channels[1].lines, second.channels[1].lines);
        assert_ne!(first.channels[0].glimpse, second.channels[0].glimpse);
        assert_eq!(run(), [first, second]);
    }
}
