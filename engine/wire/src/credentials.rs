//! The bytes that a client signs.
//!
//! Inputs -> outputs: the engine's challenge and the message that answers it in, the signed bytes
//! out.
//! Invariants: a signature is valid for one connection, session, timestamp and message kind, and
//! for Gavel only. Inside TLS it is valid only at the venue whose certificate the client saw.
//! Limits: [`SIGNED_BYTES`].
//! Not here: signing and verifying (clients, gavel-io), key lookup, making unpredictable and unique
//! nonces (the pipeline's authenticator).
//! Source: Ed25519 (RFC 8032).

use crate::template::{self as wire, Template};
use gavel_types::{Nanos, SessionUuid, VenueFingerprint};

/// A domain separator, so that a signature made for another purpose is not valid here.
const DOMAIN: &[u8; 16] = b"GAVEL-SESSION-01";

/// The length of the signed bytes.
pub const SIGNED_BYTES: usize = 16 + 32 + 16 + 8 + 2;

/// Which message carries the signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signed {
    Negotiate,
    Establish,
}

impl Signed {
    fn template(self) -> u16 {
        match self {
            Self::Negotiate => wire::Negotiate::ID,
            Self::Establish => wire::Establish::ID,
        }
    }
}

/// The bytes to sign: domain separator, nonce, session id, and the message's timestamp and template
/// id. Numbers are little endian.
#[must_use]
pub fn signed_bytes(
    nonce: &[u8; 32],
    uuid: SessionUuid,
    timestamp: Nanos,
    message: Signed,
) -> [u8; SIGNED_BYTES] {
    let mut bytes = [0; SIGNED_BYTES];
    let parts: [&[u8]; 5] =
        [DOMAIN, nonce, &uuid.0, &timestamp.0.to_le_bytes(), &message.template().to_le_bytes()];
    let mut at = 0;
    for part in parts {
        bytes[at..at + part.len()].copy_from_slice(part);
        at += part.len();
    }
    assert!(at == SIGNED_BYTES, "the parts fill what is signed");
    bytes
}

/// Calls `act` with what is signed on a connection: [`signed_bytes`], followed inside TLS by the
/// venue's fingerprint. A relay that passes the real challenge on thus gets a useless signature.
pub fn bound_to<T>(
    venue: Option<VenueFingerprint>,
    signed: &[u8; SIGNED_BYTES],
    act: impl FnOnce(&[u8]) -> T,
) -> T {
    let Some(VenueFingerprint(fingerprint)) = venue else { return act(signed) };
    let mut bytes = [0; SIGNED_BYTES + size_of::<VenueFingerprint>()];
    bytes[..SIGNED_BYTES].copy_from_slice(signed);
    bytes[SIGNED_BYTES..].copy_from_slice(&fingerprint);
    act(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inside_tls_the_venues_fingerprint_is_signed_too() {
        let signed = [1; SIGNED_BYTES];
        assert_eq!(bound_to(None, &signed, <[u8]>::to_vec), signed);
        let bound = bound_to(Some(VenueFingerprint([2; 32])), &signed, <[u8]>::to_vec);
        assert_eq!(bound, [&signed[..], &[2; 32]].concat());
    }

    #[test]
    fn every_input_changes_the_signed_bytes() {
        let uuid = SessionUuid([3; 16]);
        let base = signed_bytes(&[1; 32], uuid, Nanos(7), Signed::Negotiate);
        for other in [
            signed_bytes(&[2; 32], uuid, Nanos(7), Signed::Negotiate),
            signed_bytes(&[1; 32], SessionUuid([4; 16]), Nanos(7), Signed::Negotiate),
            signed_bytes(&[1; 32], uuid, Nanos(8), Signed::Negotiate),
            signed_bytes(&[1; 32], uuid, Nanos(7), Signed::Establish),
        ] {
            assert_ne!(base, other);
        }
    }

    /// Built from the schema's description, as a third-party client would.
    #[test]
    fn the_layout_is_what_the_schema_says() {
        let mut expected = b"GAVEL-SESSION-01".to_vec();
        expected.extend([0x5A; 32]);
        expected.extend([9; 16]);
        expected.extend([8, 7, 6, 5, 4, 3, 2, 1]);
        expected.extend([5, 0]);
        let uuid = SessionUuid([9; 16]);
        let timestamp = Nanos(0x0102_0304_0506_0708);
        assert_eq!(
            signed_bytes(&[0x5A; 32], uuid, timestamp, Signed::Establish).to_vec(),
            expected
        );
    }
}
