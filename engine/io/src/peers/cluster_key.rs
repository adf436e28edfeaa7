//! The cluster's key, and its file.
//!
//! While the key is changed, the file holds the old and the new one. Two nodes connect if they have
//! a key in common.
//!
//! Invariants: a key is wiped from memory when it is dropped, and is never shown.
//! Limits: [`KEYS_MAX`].
//! Not here: the handshake (authentication.rs).

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use zeroize::Zeroizing;

/// Most keys in a key file.
pub(super) const KEYS_MAX: usize = 2;

/// One shared secret.
#[derive(Clone)]
pub(super) struct Key(Zeroizing<[u8; 32]>);

impl Key {
    pub(super) fn hasher(&self) -> blake3::Hasher {
        blake3::Hasher::new_keyed(&self.0)
    }

    /// A hash that tells keys apart without revealing them.
    pub(super) fn fingerprint(&self) -> u64 {
        let digest = self.hasher().update(b"fingerprint").finalize();
        u64::from_le_bytes(*digest.as_bytes().first_chunk().expect("a digest has 32 bytes"))
    }
}

/// The keys that a node accepts. If there is only one, it fills both entries.
#[derive(Clone)]
pub struct ClusterKey(pub(super) [Key; KEYS_MAX]);

impl std::fmt::Debug for ClusterKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ClusterKey")
    }
}

/// A file that holds no key that can be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyFault {
    /// The file cannot be read.
    #[error(
        "the cluster's key file {path} cannot be read: {error}. Copy it from another node, and give \
         it to the node's user; `gavel cluster key FILE` makes the first one"
    )]
    Unreadable { path: String, error: std::io::Error },
    /// Other users can read the file.
    #[error("others can read the cluster's key file {path} (mode {mode:03o}): chmod 600 {path}")]
    Exposed {
        path: String,
        /// The file's permission bits.
        mode: u32,
    },
    /// The file does not have the format of a key file.
    #[error(
        "{path} is no file of cluster keys: {why}. `gavel cluster key NEW-FILE` makes a key, which \
         every node needs"
    )]
    Malformed { path: String, why: String },
    /// The file holds more than an old and a new key.
    #[error("{path} holds {count} cluster keys: keep one, or {KEYS_MAX} while the key is changed")]
    TooMany { path: String, count: usize },
}

impl ClusterKey {
    /// Wraps a single key.
    #[must_use]
    pub fn new(bytes: [u8; 32]) -> Self {
        Self::pair(bytes, bytes)
    }

    pub(super) fn pair(old: [u8; 32], new: [u8; 32]) -> Self {
        Self([old, new].map(|bytes| Key(Zeroizing::new(bytes))))
    }

    /// Reads a key file: one key of 64 hexadecimal digits a line; lines that begin with # are
    /// comments.
    ///
    /// # Errors
    /// [`KeyFault`] if it cannot be read, or others can read it too, or it holds no key.
    pub fn read(file: &Path) -> Result<Self, KeyFault> {
        let path = file.display().to_string();
        let unreadable = |error| KeyFault::Unreadable { path: path.clone(), error };
        let mode = std::fs::metadata(file).map_err(unreadable)?.permissions().mode() & 0o777;
        if crate::ed25519_auth::is_exposed(file, mode) {
            return Err(KeyFault::Exposed { path, mode });
        }
        let malformed = |why| KeyFault::Malformed { path: path.clone(), why };
        let text = Zeroizing::new(gavel_text::read(file).map_err(|error| match error {
            gavel_text::Error::Io { error, .. } => unreadable(error),
            gavel_text::Error::Text { why, .. } => malformed(why.to_string()),
        })?);
        let keys = gavel_text::secrets(&text).map_err(|why| malformed(why.to_string()))?;
        match &keys[..] {
            [key] => Ok(Self::new(**key)),
            [old, new] => Ok(Self::pair(**old, **new)),
            _ => Err(KeyFault::TooMany { path, count: keys.len() }),
        }
    }

    /// A 32-byte keyed hash of `subject` under each key, for use outside the peer network.
    #[must_use]
    pub fn tags(&self, subject: &[u8]) -> Vec<u8> {
        let tag =
            |key: &Key| *key.hasher().update(b"outside ").update(subject).finalize().as_bytes();
        self.0.iter().flat_map(tag).collect()
    }

    /// How many different keys are accepted.
    #[must_use]
    pub fn count(&self) -> usize {
        1 + usize::from(self.0[0].fingerprint() != self.0[1].fingerprint())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_holds_one_key_or_two() {
        let read = |text: String| {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, text).unwrap();
            ClusterKey::read(file.path()).map(|key| key.count()).map_err(|why| why.to_string())
        };
        let old = "0aF1".repeat(16);
        let new = "77".repeat(32);
        assert_eq!(read(format!("\u{feff}# of the venue\r\n\r\n {old} \r\n")), Ok(1));
        assert_eq!(read(format!("{old}\n# new\n{new}")), Ok(2));
        assert!(read(format!("{old}\n{new}\n{new}")).unwrap_err().contains("3 cluster keys"));
        assert!(read(format!("{old}\n{}", &new[1..])).unwrap_err().contains("line 2"));
    }
}
