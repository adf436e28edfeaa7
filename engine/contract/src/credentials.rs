//! Client keys, and the port that verifies their signatures.

use alloc::string::String;
use alloc::vec::Vec;
use gavel_types::{ConnId, FirmId, Identity, SessionUuid};

/// A key that may open sessions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionKey {
    /// A human-readable name.
    pub name: String,
    /// The key's id in the log, and its role.
    pub identity: Identity,
    pub public_key: [u8; 32],
    /// The key's firm, where that is known.
    pub firm: FirmId,
    /// The sessions that the key may open; empty = any. No other firm may begin these.
    pub sessions: Vec<SessionUuid>,
}

/// Makes challenges and verifies signatures. This is slow (tens of microseconds), so only
/// housekeeping threads call it.
pub trait Verifier {
    /// The nonce that the client on this connection must sign. It is stable for the connection,
    /// unique across all connections and processes, and unpredictable.
    fn challenge(&self, conn: ConnId) -> [u8; 32];

    /// True if the holder of the key signed exactly these bytes.
    fn is_signed(&self, public_key: &[u8; 32], bytes: &[u8], signature: &[u8; 64]) -> bool;
}
