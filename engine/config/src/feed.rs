//! `[feed]`: where the public feed is sent, and whom its re-request and GLIMPSE servers answer.
//!
//! Not here: the time zone's check, which needs the host's tz database (the node).

use crate::ConfigError;
use crate::raw_config::File;
use crate::validated_config::Check;
use gavel_contract::FeedPlan;
use gavel_types::FeedChannel;
use ipnet::Ipv4Net;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Most destinations of one line. Each costs a system call for every packet.
const DESTINATIONS_MAX: usize = 16;
/// Most feed messages that can wait for their records to be committed.
const RING_SLOTS: usize = 16_384;

/// The addresses of one channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChannelSettings {
    /// The destinations of line A and of line B.
    pub lines: [Vec<SocketAddrV4>; 2],
    pub rerequest: SocketAddrV4,
    pub glimpse: SocketAddrV4,
}

/// The validated values of `[feed]`. default.toml explains the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeedSettings {
    pub zone: String,
    /// This host's address for line A and for line B.
    pub interfaces: [Ipv4Addr; 2],
    pub ttl: u32,
    /// The ITCH channel and the wide channel.
    pub channels: [ChannelSettings; 2],
    networks: Vec<Ipv4Net>,
    pub requests_per_s: u32,
    pub connections_per_client: usize,
}

impl FeedSettings {
    /// True if the servers answer `client`. They never answer a multicast or broadcast address.
    #[must_use]
    pub fn serves(&self, client: Ipv4Addr) -> bool {
        let is_broadcast = |it: &Ipv4Net| it.prefix_len() < 31 && it.broadcast() == client;
        !client.is_multicast()
            && self.networks.iter().any(|it| it.contains(&client) && !is_broadcast(it))
    }

    /// Warnings for settings that are valid but probably unintended.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (channel, prefix) in FeedChannel::BOTH.into_iter().zip(["", "wide_"]) {
            if self.channels[channel as usize].lines.iter().all(Vec::is_empty) {
                warnings.push(format!(
                    "feed.{prefix}a and feed.{prefix}b are empty, so nobody is sent the \
                     instruments of the channel {}. Name a group or a subscriber",
                    channel.name()
                ));
            }
        }
        let is_local = self.interfaces.iter().all(Ipv4Addr::is_loopback);
        if !self.networks.iter().any(|it| is_local || !it.addr().is_loopback()) {
            let what = "feed.networks names no subscriber's network, so none gets a snapshot or a \
                        lost message. Name the members' networks";
            warnings.push(what.into());
        }
        warnings
    }
}

impl Check<'_> {
    /// The feed's settings; `None` unless it is enabled. Its keys are checked in any case.
    pub(crate) fn feed(
        &self,
        File { feed: raw, .. }: &File,
    ) -> Result<Option<FeedSettings>, ConfigError> {
        let first = self.feed_interface("interface", &raw.interface)?;
        let interfaces = match raw.interface_b.as_str() {
            "" => [first; 2],
            text => [first, self.feed_interface("interface_b", text)?],
        };
        let mut used = Vec::new();
        let mut line = |key, list: &[String], from| self.feed_line(key, list, from, &mut used);
        let channels = [
            ChannelSettings {
                lines: [line("a", &raw.a, first)?, line("b", &raw.b, interfaces[1])?],
                rerequest: self.feed_server("rerequest", &raw.rerequest)?,
                glimpse: self.feed_server("glimpse", &raw.glimpse)?,
            },
            ChannelSettings {
                lines: [
                    line("wide_a", &raw.wide_a, first)?,
                    line("wide_b", &raw.wide_b, interfaces[1])?,
                ],
                rerequest: self.feed_server("wide_rerequest", &raw.wide_rerequest)?,
                glimpse: self.feed_server("wide_glimpse", &raw.wide_glimpse)?,
            },
        ];
        let key = |key| ("feed", key);
        let settings = FeedSettings {
            zone: raw.zone.clone(),
            interfaces,
            ttl: self.range(key("ttl"), raw.ttl, (1, 255))?,
            channels,
            networks: raw
                .networks
                .iter()
                .map(|it| self.feed_network(it))
                .collect::<Result<_, _>>()?,
            requests_per_s: self.range(
                key("requests_per_s"),
                raw.requests_per_s,
                (1, 10_000_000),
            )?,
            connections_per_client: self.range(
                key("connections_per_client"),
                raw.connections_per_client,
                (1, 1_024),
            )?,
        };
        Ok(raw.enabled.then_some(settings))
    }

    pub(crate) fn feed_plan(
        &self,
        File { feed: raw, .. }: &File,
    ) -> Result<Option<FeedPlan>, ConfigError> {
        let key = ("feed", "history_messages");
        let history_messages = self.power_of_two(key, raw.history_messages, (4_096, 1 << 28))?;
        Ok(raw.enabled.then_some(FeedPlan { history_messages, ring_slots: RING_SLOTS }))
    }

    fn feed_interface(&self, key: &str, text: &str) -> Result<Ipv4Addr, ConfigError> {
        let address =
            text.parse().ok().filter(|it: &Ipv4Addr| !it.is_multicast() && !it.is_unspecified());
        let fix = "Write this host's IPv4 address on that network, as `ip address` shows it";
        address.ok_or_else(|| self.refuse("feed", 0, key, format!("is {text:?}"), fix))
    }

    fn feed_address(&self, key: &str, text: &str) -> Result<SocketAddrV4, ConfigError> {
        let what = || format!("has {text:?}, which is not an IPv4 address with a port");
        text.parse().map_err(|_| self.refuse("feed", 0, key, what(), "Write it as IP:PORT"))
    }

    /// Checks the address of a re-request or GLIMPSE server. A wildcard or a multicast group is
    /// refused, because a subscriber accepts answers only from the address that it has asked.
    fn feed_server(&self, key: &str, text: &str) -> Result<SocketAddrV4, ConfigError> {
        let address = self.feed_address(key, text)?;
        if address.ip().is_multicast() || address.ip().is_unspecified() {
            let fix = "Write the one address of this host at which subscribers reach it";
            return Err(self.refuse("feed", 0, key, format!("is {text:?}"), fix));
        }
        Ok(address)
    }

    /// Parses a line's destinations and appends them to `used`. One already in `used` is refused.
    fn feed_line(
        &self,
        key: &str,
        list: &[String],
        interface: Ipv4Addr,
        used: &mut Vec<SocketAddrV4>,
    ) -> Result<Vec<SocketAddrV4>, ConfigError> {
        let refuse = |what, fix: &str| Err(self.refuse("feed", 0, key, what, fix));
        if list.len() > DESTINATIONS_MAX {
            let fix = format!("Name at most {DESTINATIONS_MAX}, or a multicast group");
            return refuse(format!("has {} destinations", list.len()), &fix);
        }
        for text in list {
            let to = self.feed_address(key, text)?;
            if to.port() == 0 || to.ip().is_unspecified() || to.ip().is_broadcast() {
                return refuse(
                    format!("has {text:?}"),
                    "Name a group or a subscriber, and its port",
                );
            }
            if interface.is_loopback() && !to.ip().is_multicast() && !to.ip().is_loopback() {
                let what = format!("has {text:?}, which the interface {interface} cannot reach");
                return refuse(what, "Set feed.interface to this host's address on that network");
            }
            if used.contains(&to) {
                let what = format!("has {text:?}, which is named twice");
                return refuse(what, "Give each line of each channel its own address or port");
            }
            used.push(to);
        }
        Ok(used[used.len() - list.len()..].to_vec())
    }

    fn feed_network(&self, text: &str) -> Result<Ipv4Net, ConfigError> {
        let network = text.parse().or_else(|_| text.parse::<Ipv4Addr>().map(Ipv4Net::from)).ok();
        network.filter(|it| it.prefix_len() > 0).ok_or_else(|| {
            let fix = "Name the members' networks, such as 10.1.0.0/16, or single addresses";
            self.refuse("feed", 0, "networks", format!("has {text:?}"), fix)
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::Settings;

    fn parse(keys: &str) -> Result<Settings, crate::ConfigError> {
        Settings::parse("f.toml", &format!("[feed]\nenabled = true\n{keys}"))
    }

    #[test]
    fn the_feed_is_off_unless_asked_for_and_serves_only_its_networks() {
        assert_eq!((Settings::embedded().feed, Settings::embedded().plan.feed), (None, None));
        let feed = parse(r#"networks = ["10.1.2.3/16", "10.9.9.9"]"#).unwrap().feed.unwrap();
        let serves = |client: &str| feed.serves(client.parse().unwrap());
        assert!(["10.1.0.1", "10.1.255.254", "10.9.9.9"].into_iter().all(serves));
        assert!(!["10.2.0.1", "10.1.255.255", "10.9.9.8", "127.0.0.1"].into_iter().any(serves));
    }

    #[test]
    fn a_feed_that_reaches_nobody_is_warned_of() {
        let warnings = |keys| parse(keys).unwrap().feed.unwrap().warnings().concat();
        for keys in ["", "b = []", "interface = '10.1.0.11'\nnetworks = ['10.1.0.0/16']"] {
            assert_eq!(warnings(keys), "", "{keys}");
        }
        assert!(warnings("wide_a = []\nwide_b = []").contains("the channel wide"));
        for keys in ["networks = []", "interface = '10.1.0.11'"] {
            assert!(warnings(keys).starts_with("feed.networks"), "{keys}");
        }
    }

    #[test]
    fn a_mistake_is_named_with_its_line() {
        let cases = [
            (r#"interface = "eth0""#, "as `ip address` shows it"),
            (r#"a = ["239.1.1.1"]"#, "IP:PORT"),
            (r#"a = ["10.0.0.7:9030"]"#, "127.0.0.1 cannot reach"),
            (r#"wide_b = ["239.195.0.1:9030"]"#, "named twice"),
            (r#"rerequest = "0.0.0.0:9032""#, "the one address"),
            (r#"networks = ["0.0.0.0/0"]"#, "the members' networks"),
            ("history_messages = 1_000_000", "such as 1048576"),
        ];
        for (key, part) in cases {
            let error = parse(key).unwrap_err();
            assert!(error.line == Some(3) && error.to_string().contains(part), "{error}");
        }
    }
}
