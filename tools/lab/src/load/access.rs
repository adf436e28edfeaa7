//! The addresses and settings with which the load generator's sessions connect to a venue.

use anyhow::{Context, Result};
use gavel_client::{Client, ClientConfig, Follow, Key};
use gavel_command::tls::TlsArgs;
use gavel_types::{Account, SessionUuid};
use std::net::SocketAddr;
use std::sync::Arc;

/// The cancel-on-disconnect type that covers both a lost connection and Terminate.
const COD_ALWAYS: u8 = 3;

/// A venue's addresses, and the key and cancel-on-disconnect settings with which sessions connect.
#[derive(Clone, Debug, Default)]
pub struct Access {
    pub addrs: Vec<SocketAddr>,
    pub key: Option<Key>,
    pub tls: TlsArgs,
    /// True for a venue that was not started for this run. Its OrderIDs and ExecIDs cannot be
    /// predicted, its nodes may name addresses beyond `addrs`, and it outlives the sessions, so
    /// they ask for cancel-on-disconnect.
    pub is_deployed: bool,
    /// True for a cluster under another rule than `quorum`, whose ids skip ahead after a failover.
    pub may_skip_ids: bool,
    /// How long a deployed venue keeps the orders of a disconnected session.
    pub cod_window_ms: u64,
    /// True if the sessions take reports under the rule `memory`.
    pub accepts_memory: bool,
    /// The accounts that orders are spread over. If there is none, orders name none.
    pub accounts: Arc<[Account]>,
}

impl Access {
    /// True if a replay of the sessions' messages gives the ids that the venue has given.
    pub(super) fn has_known_ids(&self) -> bool {
        !self.is_deployed && !self.may_skip_ids
    }

    /// Begins to connect a session. `adjust` sets the client's limits.
    pub fn connect(
        &self,
        uuid: SessionUuid,
        adjust: impl FnOnce(&mut ClientConfig),
    ) -> Result<Client> {
        let first = *self.addrs.first().context("a node has an address")?;
        let mut config = ClientConfig::new(first, uuid);
        config.addrs = self.addrs.clone();
        config.key = self.key.clone();
        let mut follow = Follow::Configured;
        if self.is_deployed {
            config.cod_type = COD_ALWAYS;
            config.cod_window_ms = self.cod_window_ms;
            follow = Follow::Any;
        }
        adjust(&mut config);
        let mut client =
            Client::connect_following(config, follow).context("cannot create a client")?;
        self.tls.configure(&mut client);
        // Scripts and generated flows are judged by what every one of their messages does.
        client.send_cancelled_orders();
        if self.accepts_memory {
            client.accept_memory();
        }
        Ok(client)
    }
}
