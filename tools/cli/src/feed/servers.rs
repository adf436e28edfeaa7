//! Keeps a subscriber's re-request and GLIMPSE servers current while nodes move or are replaced.

use crate::admin::{self, UserArgs};
use crate::lookups::Lookups;
use anyhow::Result;
use gavel_client::feed::Subscriber;
use gavel_command::feed::{FeedArgs, reported};
use gavel_types::FeedChannel;
use std::net::SocketAddr;

/// The look-ups of the re-request servers and of the GLIMPSE servers.
pub(crate) struct Servers(Lookups<[Vec<SocketAddr>; 2]>);

impl Servers {
    /// Follows the names in `flags`, or else the members of the cluster at `admin`.
    pub(crate) fn follow(
        flags: &FeedArgs,
        channel: FeedChannel,
        admin: Option<String>,
        user: &UserArgs,
    ) -> Result<Self> {
        let flags = flags.clone();
        let none = [Vec::new(), Vec::new()];
        if flags.is_given() {
            return Ok(Self(Lookups::follow(none, move || flags.look_up_servers())));
        }
        let nodes = admin::feed::nodes(admin, user)?;
        // The given nodes may stop before the first look-up.
        nodes.survey();
        Ok(Self(Lookups::follow(none, move || {
            let config = reported(&admin::feed::of_members(&nodes, 0), channel);
            config.map(|it| [it.rerequest, it.glimpse]).unwrap_or_default()
        })))
    }

    /// Gives the subscriber the servers that were found last. It keeps its own if none were found.
    pub(crate) fn update(&mut self, subscriber: &mut Subscriber) {
        if let Some([rerequest, glimpse]) = self.0.moved() {
            let _ = subscriber.set_servers(rerequest, glimpse);
        }
    }
}
