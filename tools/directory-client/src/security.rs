//! What a client trusts and presents: TLS, a client certificate, a user's password.

use crate::{ClientError, Result};
use gavel_api::tls::{self, Identity};
use gavel_directory::etcd::AuthRequest;
use gavel_directory::protocol::Call;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;

/// TLS to the directory's nodes.
#[derive(Clone, Debug)]
pub struct Tls {
    pub(crate) config: Arc<ClientConfig>,
    names: BTreeMap<SocketAddr, ServerName<'static>>,
}

impl Tls {
    /// Trusts the authorities in `ca_pem`. `identity` is a client certificate and its key, in PEM.
    ///
    /// # Errors
    /// If a PEM text holds no valid certificate or key.
    pub fn new(ca_pem: &str, identity: Option<(&str, &str)>) -> Result<Self> {
        let identity =
            identity.map(|(chain, key)| Identity { chain_pem: chain.into(), key_pem: key.into() });
        let config = tls::client(ca_pem, identity.as_ref()).map_err(ClientError::Invalid)?;
        Ok(Self { config: config.into(), names: BTreeMap::new() })
    }

    /// Expects this host name in an endpoint's certificate, in place of its IP address.
    ///
    /// # Errors
    /// If `name` is not a valid host name.
    pub fn expect_name(&mut self, endpoint: SocketAddr, name: &str) -> Result<()> {
        let invalid = |_| ClientError::Invalid(format!("{name:?} is no host name"));
        self.names.insert(endpoint, ServerName::try_from(name.to_owned()).map_err(invalid)?);
        Ok(())
    }

    pub(crate) fn name_of(&self, endpoint: SocketAddr) -> ServerName<'static> {
        self.names.get(&endpoint).cloned().unwrap_or_else(|| endpoint.ip().into())
    }
}

/// A user who has a password.
#[derive(Clone)]
pub struct User(AuthRequest);

impl User {
    pub fn new(name: impl Into<String>, password: impl Into<String>) -> Self {
        Self(AuthRequest { name: name.into(), password: password.into() })
    }

    pub(crate) fn call(&self) -> Call {
        Call::LogIn(self.0.clone())
    }
}

impl std::fmt::Debug for User {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("User").field(&self.0.name).finish()
    }
}
