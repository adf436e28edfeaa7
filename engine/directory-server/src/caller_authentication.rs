//! Who a caller is, and what its role allows.
//!
//! Inputs -> outputs: a certificate and a call's credentials -> a [`Role`] or a refusal.
//! Invariants: a token is the same at every node and lasts as long as its password; only digests of
//! secrets are compared, so the time of a comparison says nothing about them.
//! Not here: reading the files (gavel-node); ending the calls that a reload concerns
//! (service_channel.rs).

use crate::roles::Role;
use base64::prelude::{BASE64_STANDARD, Engine};
use gavel_api::tls::{ClientChain, Handshake};
use gavel_directory::{Bytes, Error};
use gavel_node::directory_server_credentials::Loaded;
use hyper::HeaderMap;
use ring::digest::{SHA256, digest};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use tokio_rustls::rustls::ConnectionCommon;

type Digest = [u8; 32];

fn sha256(bytes: &[u8]) -> Digest {
    digest(&SHA256, bytes).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

/// The token that the call Authenticate returns, which the user then sends in place of a password.
fn token_of(name: &str, password: &str) -> String {
    gavel_api::sha256_hex(format!("gavel directory token\0{name}\0{password}").as_bytes())
}

/// The TLS channel binding: a value that only the two ends of this connection know.
pub(crate) fn binding_of<D>(tls: &ConnectionCommon<D>) -> Digest {
    let exported = tls.export_keying_material([0; 32], b"EXPORTER-gavel-forward", None);
    exported.expect("the handshake is complete")
}

/// The other end of a connection.
#[derive(Default)]
pub(crate) struct Peer {
    /// The TLS channel binding from [`binding_of`]; `None` without TLS.
    binding: Option<Digest>,
    /// The address of a client with TLS.
    address: Option<SocketAddr>,
    chain: ClientChain,
    /// The last check of the certificate: the reload count of the [`Access`] that checked it, and
    /// the common name if it was valid.
    verified: RefCell<Option<(u64, Option<String>)>>,
}

impl Peer {
    pub(crate) fn over<D>(
        tls: &ConnectionCommon<D>,
        handshake: &Handshake,
        address: SocketAddr,
    ) -> Self {
        let chain = handshake.chain(tls);
        Self {
            binding: Some(binding_of(tls)),
            address: Some(address),
            chain,
            verified: RefCell::default(),
        }
    }
}

/// What a caller presents beside its certificate.
pub(crate) enum Credential {
    None,
    /// The digest of a token, or of a password sent as a bearer token.
    Token(Digest),
    /// The digest of the token that a name and a password yield.
    Password(Digest),
    /// Another node's proof that it has the cluster's key.
    Node(Bytes),
}

impl Credential {
    pub(crate) fn password(name: &str, password: &str) -> Self {
        Self::Password(sha256(token_of(name, password).as_bytes()))
    }

    /// Reads the header `token` (as etcd's gRPC clients send it), or else `Authorization`.
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        let value = headers.get("token").or_else(|| headers.get(hyper::header::AUTHORIZATION));
        let Some(value) = value.filter(|value| !value.is_empty()) else { return Self::None };
        let value = value.to_str().unwrap_or_default();
        let (scheme, secret) = value.split_once(' ').unwrap_or(("", value));
        if !scheme.eq_ignore_ascii_case("basic") {
            return Self::Token(sha256(secret.trim().as_bytes()));
        }
        let pair = BASE64_STANDARD.decode(secret.trim()).unwrap_or_default();
        let pair = String::from_utf8_lossy(&pair);
        let (name, password) = pair.split_once(':').unwrap_or_default();
        Self::password(name, password)
    }
}

/// The client behind a call or a binary connection.
pub(crate) struct Caller {
    pub(crate) peer: Rc<Peer>,
    pub(crate) credential: Credential,
    /// The caller's role under the current [`Access`], or the reason for refusing it.
    pub(crate) role: Result<Arc<Role>, Error>,
}

/// The certificates, users and roles in force.
pub(crate) struct Access {
    pub(crate) files: Loaded,
    /// True if callers must authenticate. It stays true when a reload removes the last user: only a
    /// restart allows anonymous access again.
    pub(crate) requires_user: bool,
    generation: u64,
    /// Roles, keyed by the digests of tokens and of passwords.
    by_secret: BTreeMap<Digest, Arc<Role>>,
    by_certificate: BTreeMap<String, Arc<Role>>,
    admin: Arc<Role>,
    refusals: RefCell<gavel_api::Refusals>,
}

impl Access {
    pub(crate) fn new(files: Loaded) -> Self {
        let mut by_secret = BTreeMap::new();
        let mut by_certificate = BTreeMap::new();
        for (user, password) in files.settings.users.iter().zip(&files.passwords) {
            let role = Arc::new(Role::named(&user.role, &files.settings.roles));
            let Some(password) = password else {
                by_certificate.insert(user.name.clone(), role);
                continue;
            };
            for secret in [password, &token_of(&user.name, password)] {
                by_secret.insert(sha256(secret.as_bytes()), Arc::clone(&role));
            }
        }
        let requires_user = !files.passwords.is_empty();
        let admin = Role::named("admin", &[]).into();
        let refusals = RefCell::default();
        Self { files, requires_user, generation: 0, by_secret, by_certificate, admin, refusals }
    }

    /// These access rules as the successor of `old` after a reload. If `old` required users, they
    /// stay required.
    pub(crate) fn after(self, old: &Self) -> Self {
        let requires_user = self.requires_user || old.requires_user;
        Self { requires_user, generation: old.generation + 1, ..self }
    }

    /// Prepares a connection that begins with TLS; `None` if TLS is off.
    pub(crate) fn handshake(&self) -> Option<Handshake> {
        self.files.tls.as_ref().map(|tls| tls.handshake(&["h2", "http/1.1"]))
    }

    pub(crate) fn takes_plaintext(&self) -> bool {
        self.files.tls.is_none() || self.files.settings.allow_plaintext
    }

    /// Refuses a connection that needs TLS and has none.
    pub(crate) fn check_transport(&self, peer: &Peer) -> Result<(), Error> {
        let is_taken = peer.binding.is_some() || self.takes_plaintext();
        is_taken.ok_or(Error::TlsRequired)
    }

    pub(crate) fn caller(&self, peer: &Rc<Peer>, credential: Credential) -> Caller {
        Caller { role: self.role_of(peer, &credential), peer: Rc::clone(peer), credential }
    }

    pub(crate) fn role_of(&self, peer: &Peer, credential: &Credential) -> Result<Arc<Role>, Error> {
        self.check_transport(peer)?;
        let role = match credential {
            _ if !self.requires_user => Ok(&self.admin),
            Credential::Token(digest) => self.by_secret.get(digest).ok_or(Error::InvalidToken),
            Credential::Password(digest) => self.by_secret.get(digest).ok_or(Error::AuthFailed),
            Credential::Node(proof) => {
                let own = self.proof(peer.binding);
                let digests = proof.chunks(32).take(2);
                let is_own = |it: Digest| own.chunks(32).any(|own| sha256(own) == it);
                digests.map(sha256).any(is_own).then_some(&self.admin).ok_or(Error::AuthFailed)
            }
            Credential::None if peer.chain.is_empty() => Err(Error::UserEmpty),
            Credential::None => self.by_name_of(peer).ok_or(Error::PermissionDenied),
        };
        role.cloned()
    }

    /// Tells the operator why a client's handshake or certificate was refused.
    pub(crate) fn log_refusal(&self, client: SocketAddr, why: &str) {
        let text = || format!("TLS from {client}: {why}");
        gavel_node::log_refusal(&mut self.refusals.borrow_mut(), text);
    }

    fn by_name_of(&self, peer: &Peer) -> Option<&Arc<Role>> {
        let mut verified = peer.verified.borrow_mut();
        verified.take_if(|(generation, _)| *generation != self.generation);
        let verify = || {
            let name = self.files.tls.as_ref()?.client_name(&peer.chain);
            let address = peer.address?;
            name.inspect_err(|why| self.log_refusal(address, why)).ok()
        };
        let (_, name) = verified.get_or_insert_with(|| (self.generation, verify()));
        self.by_certificate.get(name.as_ref()?)
    }

    /// The proof that this node has the cluster's key: a 32-byte tag for each key that it holds.
    /// The tags cover the TLS channel binding, so they cannot be replayed on another TLS
    /// connection.
    pub(crate) fn proof(&self, binding: Option<Digest>) -> Bytes {
        let subject = [&b"directory forward"[..], &binding.unwrap_or_default()].concat();
        Bytes::new(self.files.cluster_key.tags(&subject))
    }

    /// Checks a user's name and password for the call Authenticate, and returns the user's token.
    pub(crate) fn log_in(&self, name: &str, password: &str) -> Result<String, Error> {
        if !self.requires_user {
            return Err(Error::AuthNotEnabled);
        }
        let token = token_of(name, password);
        self.by_secret
            .contains_key(&sha256(token.as_bytes()))
            .then_some(token)
            .ok_or(Error::AuthFailed)
    }
}
