//! Session ids, keys and node addresses for the tools' clients.

use anyhow::{Result, bail, ensure};
use gavel_api::client::Credentials;
use gavel_api::tls::Identity;
use gavel_client::Key;
use gavel_types::SessionUuid;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::io::ErrorKind;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};

/// A new session id: a random UUID of version 4.
#[must_use]
pub fn new_uuid() -> SessionUuid {
    let mut bytes = [0; 16];
    for (i, half) in bytes.as_chunks_mut::<8>().0.iter_mut().enumerate() {
        // The standard library's only source of randomness: a hasher seeded by the system.
        let random = RandomState::new().hash_one((i, std::process::id()));
        *half = random.to_le_bytes();
    }
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    SessionUuid(bytes)
}

/// A new session id with the operator prefix, which a venue accepts even when it is full.
#[must_use]
pub fn new_operator_uuid() -> SessionUuid {
    let SessionUuid(mut bytes) = new_uuid();
    bytes[..8].copy_from_slice(&SessionUuid::OPERATOR);
    SessionUuid(bytes)
}

/// Resolves `HOST:PORT`, or several separated by commas. A name that does not resolve is skipped if
/// another does, because its node may be down.
pub fn resolve(text: &str) -> Result<Vec<SocketAddr>> {
    let mut addrs = Vec::new();
    let mut unknown = Vec::new();
    for node in text.split(',').map(str::trim) {
        match node.to_socket_addrs() {
            Ok(found) => addrs.extend(found),
            Err(error) if error.kind() == ErrorKind::InvalidInput => {
                bail!("{node} is no HOST:PORT: {error}")
            }
            Err(error) => unknown.push(format!("{node} has no address: {error}")),
        }
    }
    ensure!(!addrs.is_empty(), "{}", unknown.join("; "));
    unknown.iter().for_each(|why| eprintln!("{why}. Trying the other nodes."));
    Ok(addrs)
}

/// As [`resolve`], for repeated use: a name without an address is left out in silence.
#[must_use]
pub fn look_up(text: &str) -> Vec<SocketAddr> {
    text.split(',').filter_map(|it| it.trim().to_socket_addrs().ok()).flatten().collect()
}

/// A client's key, as `gaveld --make-key` wrote it.
pub fn read_key(path: &Path) -> Result<Key> {
    Key::read(path).map_err(|error| match error {
        gavel_text::Error::Text { .. } => {
            anyhow::Error::new(error).context("this is not a key file from gaveld --make-key")
        }
        gavel_text::Error::Io { .. } => error.into(),
    })
}

/// Reads a user's files for the admin API: the token, the authority's certificate, a client
/// certificate, and its private key.
pub fn read_credentials(files: [&Option<PathBuf>; 4]) -> Result<Credentials> {
    let [token, ca_pem, chain, key] =
        files.map(|path| path.as_deref().map(gavel_text::read).transpose());
    Ok(Credentials {
        token: token?.map(|token| token.trim().into()),
        loopback_token: None,
        ca_pem: ca_pem?,
        identity: chain?.zip(key?).map(|(chain_pem, key_pem)| Identity { chain_pem, key_pem }),
    })
}

/// Addresses with commas between them, as [`resolve`] reads them.
pub fn joined(addresses: &[SocketAddr]) -> String {
    addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}
