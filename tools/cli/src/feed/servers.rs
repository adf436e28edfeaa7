//! Keeps a subscriber's servers and multicast sources current while nodes move or are replaced.

use super::status;
use crate::admin_api::UserArgs;
use crate::lookups::Lookups;
use anyhow::Result;
use gavel_client::feed::{FeedError, Subscriber};
use gavel_command::feed::FeedArgs;
use gavel_types::FeedChannel;
use std::net::{Ipv4Addr, SocketAddr};

/// The look-ups of the re-request servers, the GLIMPSE servers and the groups' sources.
pub(crate) struct Servers(Lookups<Addresses>);

#[derive(Default, PartialEq)]
struct Addresses {
    /// The re-request servers and the GLIMPSE servers.
    servers: [Vec<SocketAddr>; 2],
    sources: Vec<Ipv4Addr>,
}

impl Servers {
    /// Follows the names in `flags`, or else the members of the cluster at `admin`.
    pub(crate) fn follow(
        flags: &FeedArgs,
        channel: FeedChannel,
        admin: Option<String>,
        user: &UserArgs,
    ) -> Result<Self> {
        let flags = flags.clone();
        let none = Addresses::default();
        if flags.is_given() {
            let find = move || Addresses { servers: flags.look_up_servers(), sources: Vec::new() };
            return Ok(Self(Lookups::follow(none, find)));
        }
        let nodes = status::nodes(admin, user)?;
        // The given nodes may stop before the first look-up.
        nodes.survey();
        Ok(Self(Lookups::follow(none, move || {
            match flags.config(channel, || Ok(status::of_members(&nodes, 0))) {
                Ok(it) => Addresses { servers: [it.rerequest, it.glimpse], sources: it.sources },
                Err(_) => Addresses::default(),
            }
        })))
    }

    /// Gives the subscriber the servers that were found last. It keeps its own if none were found.
    /// Returns why a line could not be joined for a new source, which does not stop the subscriber.
    pub(crate) fn update(&mut self, subscriber: &mut Subscriber) -> Option<FeedError> {
        let Addresses { servers: [rerequest, glimpse], sources } = self.0.moved()?;
        let _ = subscriber.set_servers(rerequest, glimpse);
        // A member that does not answer is no reason to join the groups again.
        if sources.iter().all(|it| subscriber.config().sources.contains(it)) {
            return None;
        }
        subscriber.set_sources(sources).err()
    }
}
