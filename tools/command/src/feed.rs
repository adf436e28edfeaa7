//! Where a tool subscribes to the feed, and how it writes an ITCH file.

use crate::session::{look_up, resolve};
use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_api::client::Client;
use gavel_api::model;
use gavel_client::feed::FeedConfig;
use gavel_types::FeedChannel;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, UdpSocket};

/// A feed's addresses as flags.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "The feed, without the admin API")]
pub struct FeedArgs {
    /// The lines, with commas between them.
    #[arg(long, value_name = "GROUP:PORT", value_delimiter = ',')]
    #[arg(requires_all = ["rerequest", "glimpse"])]
    feed: Vec<SocketAddrV4>,
    /// The nodes' re-request servers, with commas between them.
    #[arg(long, value_name = "HOST:PORT", requires = "feed")]
    rerequest: Option<String>,
    /// The nodes' GLIMPSE servers, with commas between them.
    #[arg(long, value_name = "HOST:PORT", requires = "feed")]
    glimpse: Option<String>,
    /// This host's address on the lines' networks; by default the one that reaches GLIMPSE.
    #[arg(long, value_name = "IP", value_delimiter = ',')]
    interface: Vec<Ipv4Addr>,
    /// Join the groups only for these senders: each member's address on each line's network.
    #[arg(long, value_name = "IP", value_delimiter = ',')]
    source: Vec<Ipv4Addr>,
}

impl FeedArgs {
    /// The addresses of a channel: those of the flags, or else those that `nodes` report.
    pub fn config(
        &self,
        channel: FeedChannel,
        nodes: impl FnOnce() -> Result<Vec<model::Feed>>,
    ) -> Result<FeedConfig> {
        let mut config = match self.rerequest.as_ref().zip(self.glimpse.as_ref()) {
            Some((udp, tcp)) => FeedConfig::new(self.feed.clone(), resolve(udp)?, resolve(tcp)?),
            None => reported(&nodes()?, channel)?,
        };
        config.channel = channel;
        config.interfaces = self.interface.clone();
        if !self.source.is_empty() {
            config.sources.clone_from(&self.source);
        }
        if config.sources.is_empty()
            && let Some(line) = config.source_specific_line()
        {
            bail!("the line {line} is source-specific: list the members' addresses with --source");
        }
        Ok(config)
    }

    /// The present addresses of the re-request servers and of the GLIMPSE servers in the flags.
    #[must_use]
    pub fn look_up_servers(&self) -> [Vec<SocketAddr>; 2] {
        [&self.rerequest, &self.glimpse].map(|it| it.as_deref().map(look_up).unwrap_or_default())
    }

    #[must_use]
    pub fn is_given(&self) -> bool {
        !self.feed.is_empty()
    }
}

/// Parses the name of a channel.
pub fn parse_channel(name: &str) -> Result<FeedChannel, &'static str> {
    FeedChannel::BOTH.into_iter().find(|it| it.name() == name).ok_or("choose itch or wide")
}

/// What a node's admin API says of its feed.
pub fn ask(client: &Client) -> Result<model::Feed> {
    let response = client.send("GET /admin/feed", &[], "").map_err(|error| anyhow!(error))?;
    Ok(serde_json::from_value(response.json()?)?)
}

/// A channel's addresses, as the nodes report them. If the feed is sent to a list of unicast
/// addresses, only those of this host are kept. The sources of a source-specific group are the
/// addresses from which these nodes send.
pub fn reported(nodes: &[model::Feed], channel: FeedChannel) -> Result<FeedConfig> {
    let channels = || nodes.iter().filter_map(|node| node.channels.get(channel as usize));
    let first = channels().next().context("the node has no feed: set feed.enabled")?;
    let mut lines: Vec<SocketAddrV4> =
        first.outlets.iter().map(|it| it.to.parse()).collect::<Result<_, _>>()?;
    lines.retain(|to| to.ip().is_multicast() || UdpSocket::bind((*to.ip(), 0)).is_ok());
    ensure!(!lines.is_empty(), "no line of the channel {} leads to this host", channel.name());
    let rerequest = channels().map(|it| it.rerequest.parse()).collect::<Result<_, _>>()?;
    let glimpse = channels().map(|it| it.glimpse.parse()).collect::<Result<_, _>>()?;
    let mut config = FeedConfig::new(lines, rerequest, glimpse);
    config.channel = channel;
    if config.source_specific_line().is_some() {
        let outlets = channels().flat_map(|it| &it.outlets);
        config.sources = outlets.map(|it| it.interface.parse()).collect::<Result<_, _>>()?;
        config.sources.sort_unstable();
        config.sources.dedup();
    }
    Ok(config)
}

/// Appends a message to a file in Nasdaq's format: a length of two bytes, big endian, and then the
/// message.
pub fn write_message(file: &mut impl Write, message: &[u8]) -> std::io::Result<()> {
    file.write_all(&(message.len() as u16).to_be_bytes())?;
    file.write_all(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(group: &str, interface: Ipv4Addr) -> model::Feed {
        let to = group.into();
        let outlet =
            model::FeedOutlet { to, interface: interface.to_string(), ..Default::default() };
        let itch = model::FeedChannel {
            outlets: vec![outlet],
            rerequest: format!("{interface}:9032"),
            glimpse: format!("{interface}:9033"),
            ..Default::default()
        };
        model::Feed { channels: vec![itch], ..Default::default() }
    }

    #[test]
    fn a_source_specific_group_gets_its_sources_from_the_flag_or_from_every_node() {
        let hosts = [2, 3].map(|last| Ipv4Addr::new(127, 0, 0, last));
        let sources = |flags: &FeedArgs, group: &str| {
            let nodes = Vec::from(hosts.map(|host| node(group, host)));
            flags.config(FeedChannel::Itch, || Ok(nodes)).map(|it| it.sources)
        };
        let group = "232.195.0.1:9030";
        assert_eq!(sources(&FeedArgs::default(), group).unwrap(), hosts);
        assert!(sources(&FeedArgs::default(), "239.195.0.1:9030").unwrap().is_empty());
        let listed = FeedArgs { source: vec![hosts[0]], ..FeedArgs::default() };
        assert_eq!(sources(&listed, group).unwrap(), [hosts[0]]);
        let unlisted = FeedArgs {
            feed: vec![group.parse().unwrap()],
            rerequest: Some("127.0.0.2:9032".into()),
            glimpse: Some("127.0.0.2:9033".into()),
            ..FeedArgs::default()
        };
        assert!(sources(&unlisted, group).unwrap_err().to_string().contains("--source"));
    }
}
