//! The flags by which a tool's sessions use TLS.

use anyhow::Result;
use gavel_client::{Client, Encryption, Key, Trust, VenueFingerprint};

/// By default a session uses TLS beyond loopback, and trusts the venue in the file beside its key.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct TlsArgs {
    /// Use no TLS. From another host, the key must be allowed plain text.
    #[arg(long, conflicts_with_all = ["tls", "fingerprint"])]
    pub plaintext: bool,
    /// Use TLS on loopback too, as --fingerprint does.
    #[arg(long)]
    pub tls: bool,
    /// The venue's fingerprint, as `gavel status` shows it. By default it is that in the file
    /// KEY.venue beside the key, or else the first venue's, which is then written there.
    #[arg(long, value_name = "HEX", value_delimiter = ',')]
    pub fingerprint: Vec<VenueFingerprint>,
}

impl TlsArgs {
    /// The settings of `--plaintext`.
    #[must_use]
    pub fn plaintext() -> Self {
        Self { plaintext: true, ..Self::default() }
    }

    /// Call it before the client's first poll.
    pub fn configure(&self, client: &mut Client) {
        client.set_encryption(self.encryption());
        if !self.fingerprint.is_empty() {
            client.trust(&self.fingerprint);
        }
    }

    pub(crate) fn trust(&self, key: Option<&Key>) -> Result<Trust> {
        let mut trust = Trust::beside(key)?;
        trust.encryption = self.encryption();
        if !self.fingerprint.is_empty() {
            trust.only(&self.fingerprint);
        }
        Ok(trust)
    }

    fn encryption(&self) -> Encryption {
        match self {
            Self { plaintext: true, .. } => Encryption::Plaintext,
            Self { tls: true, .. } => Encryption::Always,
            _ if !self.fingerprint.is_empty() => Encryption::Always,
            _ => Encryption::BeyondLoopback,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_is_checked_on_loopback_too() {
        let given = TlsArgs { fingerprint: vec![VenueFingerprint([1; 32])], ..TlsArgs::default() };
        assert_eq!(given.encryption(), Encryption::Always);
    }
}
