//! The client's Ed25519 key.
//!
//! Inputs -> outputs: the text of a key file, as `gaveld --make-key` writes it -> signatures.
//! Invariants: the secret is wiped from memory when the key is dropped, and never printed.
//! Not here: what is signed (gavel-wire's `credentials`).

use ed25519_dalek::SigningKey;
use gavel_text::EncodingError;
use gavel_types::{Nanos, SessionUuid, VenueFingerprint};
use gavel_wire::client::Credentials;
use gavel_wire::credentials::{Signed, bound_to, signed_bytes};
use std::path::{Path, PathBuf};
use zeroize::Zeroizing;

/// What a connection gives its logon to sign.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Challenge {
    pub(crate) nonce: [u8; 32],
    /// `None` in plain text.
    pub(crate) venue: Option<VenueFingerprint>,
}

/// A secret key.
#[derive(Clone)]
pub struct Key(SigningKey, Option<PathBuf>);

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl Eq for Key {}

impl std::fmt::Debug for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Key(public {:02x?})", self.0.verifying_key().to_bytes())
    }
}

impl Key {
    /// The key of this secret seed.
    #[must_use]
    pub fn from_seed(seed: &[u8; 32]) -> Self {
        Self(SigningKey::from_bytes(seed), None)
    }

    /// Reads a key file, whatever encoding and line ends an editor has saved it with. A client
    /// with this key [remembers its venue](crate::Trust) beside that file. If it is a pipe, the
    /// client must be [given the venue's fingerprint](crate::Client::trust) to use TLS.
    ///
    /// # Errors
    /// If the file cannot be read or does not hold exactly one key. The error names the line and
    /// the cause.
    pub fn read(path: &Path) -> Result<Self, gavel_text::Error> {
        let text = Zeroizing::new(gavel_text::read(path)?);
        let file = path.display().to_string();
        let key = Self::parse(&text).map_err(|why| gavel_text::Error::Text { file, why })?;
        Ok(Self(key.0, Some(std::path::absolute(path).unwrap_or_else(|_| path.into()))))
    }

    /// The file that the key was read from.
    pub(crate) fn path(&self) -> Option<&Path> {
        self.1.as_deref()
    }

    /// Parses the text of a key file: 64 hex digits, and comment lines that begin with `#`. `None`
    /// if the text is invalid.
    #[must_use]
    pub fn from_text(text: &str) -> Option<Self> {
        Self::parse(text).ok()
    }

    fn parse(text: &str) -> Result<Self, EncodingError> {
        match &gavel_text::secrets(text)?[..] {
            [seed] => Ok(Self::from_seed(seed)),
            seeds => {
                let what = format!("the file holds {} keys", seeds.len());
                Err(EncodingError {
                    line: text.lines().count(),
                    what,
                    fix: "Keep one key in a file",
                })
            }
        }
    }

    /// The public key, for the engine's key file.
    #[must_use]
    pub fn public(&self) -> [u8; 32] {
        self.0.verifying_key().to_bytes()
    }

    pub(crate) fn credentials(
        &self,
        Challenge { nonce, venue }: &Challenge,
        uuid: SessionUuid,
        timestamp: Nanos,
        message: Signed,
    ) -> Credentials {
        use ed25519_dalek::Signer as _;
        let bytes = signed_bytes(nonce, uuid, timestamp, message);
        let signature = bound_to(*venue, &bytes, |it| self.0.sign(it)).to_bytes();
        Credentials { public_key: self.public(), signature }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_file_is_read_whole_or_not_at_all() {
        let digits = "0123456789abcdef".repeat(4);
        let key = Key::from_text(&format!("# desk 1\n\n  {digits}\n")).unwrap();
        assert_eq!(key, Key::from_text(&digits).unwrap());
        assert_eq!(Key::from_text(&format!("\u{feff}# Notepad\r\n{digits}\r\n")).unwrap(), key);
        assert!(!format!("{key:?}").contains("0123456789"), "the secret is not shown");
        for wrong in ["", "abc", &digits[1..], &format!("{digits}\n{digits}"), &"é".repeat(32)] {
            assert_eq!(Key::from_text(wrong), None, "{wrong:?}");
        }
        assert_eq!(Key::from_text(&digits.replace('a', "g")), None);
    }
}
