//! How the gateway's binary sessions use TLS. The admin API, which the gateway trusts already, says
//! whether all nodes serve it, and with which fingerprint.
//!
//! Invariants: plain text crosses a network only before the venue is upgraded, or if the operator
//! asks for it. Once a node has said that the venue has TLS, no other can take that back.

use gavel_api::lock;
use gavel_client::{Client, Encryption, VenueFingerprint};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

/// Members have two identities while the venue changes its own.
const FINGERPRINTS_MAX: usize = 2;

#[derive(Default)]
pub(crate) struct VenueTls {
    known: Mutex<Known>,
    /// How often `known` has changed.
    changes: AtomicU64,
}

#[derive(Clone, Default, PartialEq)]
struct Known {
    /// `None` until a node has answered.
    has_tls: Option<bool>,
    /// The newest first.
    fingerprints: Vec<VenueFingerprint>,
}

impl VenueTls {
    pub(crate) fn note(&self, has_tls: bool, fingerprint: Option<VenueFingerprint>) {
        let mut known = lock(&self.known);
        let before = known.clone();
        known.has_tls = known.has_tls.max(Some(has_tls));
        if let Some(new) = fingerprint.filter(|it| !known.fingerprints.contains(it)) {
            known.fingerprints.insert(0, new);
            known.fingerprints.truncate(FINGERPRINTS_MAX);
        }
        self.changes.fetch_add(u64::from(*known != before), SeqCst);
    }

    /// Brings a client up to date, unless it has `seen` the last change.
    pub(crate) fn update(
        &self,
        client: &mut Client,
        wants_plaintext: bool,
        seen: &mut Option<u64>,
    ) {
        let changes = self.changes.load(SeqCst);
        if seen.replace(changes) != Some(changes) {
            let known = lock(&self.known);
            client.set_encryption(known.encryption(wants_plaintext));
            client.trust(&known.fingerprints);
        }
    }
}

impl Known {
    fn encryption(&self, wants_plaintext: bool) -> Encryption {
        let is_plain = wants_plaintext || self.has_tls == Some(false);
        if is_plain { Encryption::Plaintext } else { Encryption::BeyondLoopback }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_venue_that_was_never_upgraded_gets_plain_text_unasked() {
        let tls = VenueTls::default();
        let encryption = || lock(&tls.known).encryption(false);
        assert_eq!(encryption(), Encryption::BeyondLoopback);
        tls.note(false, None);
        assert_eq!(encryption(), Encryption::Plaintext);
        for (has_tls, byte) in [(true, 1), (true, 2), (false, 3)] {
            tls.note(has_tls, Some(VenueFingerprint([byte; 32])));
            assert_eq!(encryption(), Encryption::BeyondLoopback);
        }
        assert_eq!(lock(&tls.known).fingerprints, [3, 2].map(|it| VenueFingerprint([it; 32])));
    }
}
