//! Finds the feed's lines and servers: in the gateway's settings, or else at the nodes.
//!
//! Invariants: each node is asked by a thread of its own, so a dead one delays nothing. A unicast
//! line is never taken unasked, because it may be meant for another program of this host.

use crate::gateway::Gateway;
use crate::settings::Keys;
use gavel_api::{lock, model};
use gavel_client::feed::FeedConfig;
use gavel_types::FeedChannel;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, UdpSocket};
use std::sync::Mutex;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

/// How often each node is asked for its addresses.
const EVERY: Duration = Duration::from_secs(2);

/// One channel's addresses in the gateway's settings.
#[derive(Clone, Debug, Default, PartialEq, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Addresses {
    lines: Vec<SocketAddrV4>,
    rerequest: Vec<SocketAddr>,
    glimpse: Vec<SocketAddr>,
}

/// What the nodes that answer say of their feed, by their place among the gateway's nodes.
#[derive(Default)]
pub(super) struct Found(Mutex<BTreeMap<usize, model::Feed>>);

impl Found {
    /// Asks one node again and again, until the gateway leaves the feed.
    pub(super) fn follow(&self, gateway: &Gateway, place: usize) {
        while gateway.market.is_joined.load(SeqCst) {
            match gateway.nodes.read_at(place, "feed") {
                Ok(feed) => lock(&self.0).insert(place, feed),
                Err(_) => lock(&self.0).remove(&place),
            };
            std::thread::sleep(EVERY);
        }
    }

    /// A channel's addresses; `None` while no server is known.
    pub(super) fn config(&self, keys: &Keys, channel: FeedChannel) -> Option<FeedConfig> {
        let (given, nodes) = ([&keys.feed_itch, &keys.feed_wide][channel as usize], lock(&self.0));
        let all = || nodes.values().filter_map(|node| node.channels.get(channel as usize));
        let groups = |node: &model::FeedChannel| -> Vec<(SocketAddrV4, Ipv4Addr)> {
            let both = |it: &model::FeedOutlet| {
                it.to.parse::<SocketAddrV4>().ok().zip(it.interface.parse().ok())
            };
            node.outlets.iter().filter_map(both).filter(|it| it.0.ip().is_multicast()).collect()
        };
        let mut config = FeedConfig::new(
            given_or(&given.lines, all().take(1).flat_map(groups).map(|it| it.0)),
            given_or(&given.rerequest, all().filter_map(|it| it.rerequest.parse().ok())),
            given_or(&given.glimpse, all().filter_map(|it| it.glimpse.parse().ok())),
        );
        let is_own = |ip| UdpSocket::bind((ip, 0)).is_ok();
        let local = all().map(groups).find(|lines| lines.iter().all(|it| is_own(it.1)));
        config.interfaces =
            given_or(&keys.feed_interfaces, local.into_iter().flatten().map(|it| it.1));
        let is_source_specific = config.source_specific_line().is_some();
        let senders = all().filter(|_| is_source_specific).flat_map(groups).map(|it| it.1);
        config.sources = given_or(&keys.feed_sources, senders);
        config.channel = channel;
        (!config.rerequest.is_empty() && !config.glimpse.is_empty()).then_some(config)
    }
}

fn given_or<T: Clone>(given: &[T], found: impl Iterator<Item = T>) -> Vec<T> {
    if given.is_empty() { found.collect() } else { given.to_vec() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_specific_group_gets_its_sources_from_the_settings_or_from_every_node() {
        let hosts = [2, 3].map(|last| Ipv4Addr::new(127, 0, 0, last));
        let sources = |keys: &str, group: &str| {
            let found = Found::default();
            for (place, host) in hosts.iter().enumerate() {
                let interface = host.to_string();
                let to = group.into();
                let itch = model::FeedChannel {
                    outlets: vec![model::FeedOutlet { to, interface, ..Default::default() }],
                    rerequest: format!("{host}:9032"),
                    glimpse: format!("{host}:9033"),
                    ..Default::default()
                };
                let node = model::Feed { channels: vec![itch], ..Default::default() };
                lock(&found.0).insert(place, node);
            }
            found.config(&toml::from_str(keys).unwrap(), FeedChannel::Itch).unwrap().sources
        };
        assert_eq!(sources("", "232.195.0.1:9030"), hosts);
        assert_eq!(sources("feed_sources = ['127.0.0.3']", "232.195.0.1:9030"), [hosts[1]]);
        assert!(sources("", "239.195.0.1:9030").is_empty());
    }

    #[test]
    fn a_unicast_line_is_used_only_if_the_settings_name_it() {
        let outlets = ["239.195.0.1:9030", "127.0.0.1:9031"].map(|to| model::FeedOutlet {
            to: to.into(),
            interface: "127.0.0.1".into(),
            ..Default::default()
        });
        let [rerequest, glimpse] = ["127.0.0.1:9032", "127.0.0.1:9033"].map(String::from);
        let itch = model::FeedChannel {
            outlets: outlets.into(),
            rerequest,
            glimpse,
            ..Default::default()
        };
        let found = Found::default();
        lock(&found.0).insert(0, model::Feed { channels: vec![itch], ..Default::default() });
        for (keys, line) in
            [("", "239.195.0.1:9030"), ("feed_itch.lines = ['127.0.0.1:9031']", "127.0.0.1:9031")]
        {
            let config = found.config(&toml::from_str(keys).unwrap(), FeedChannel::Itch).unwrap();
            assert_eq!((config.lines, config.glimpse.len()), (vec![line.parse().unwrap()], 1));
        }
    }
}
