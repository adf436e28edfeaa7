//! Where a tool subscribes to the feed, and how it writes an ITCH file.

use crate::session::{look_up, resolve};
use anyhow::{Context, Result, anyhow, ensure};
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
/// addresses, only those of this host are kept.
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
    Ok(config)
}

/// Appends a message to a file in Nasdaq's format: a length of two bytes, big endian, and then the
/// message.
pub fn write_message(file: &mut impl Write, message: &[u8]) -> std::io::Result<()> {
    file.write_all(&(message.len() as u16).to_be_bytes())?;
    file.write_all(message)
}
