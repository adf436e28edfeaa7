//! The records of one direction of a connection, sealed and opened in place.
//!
//! ```text
//! 23, 3, 3, length | plain bytes, content type, zeros | tag
//! ```
//!
//! rustls could do this, but it allocates for each record, and cannot be split between two threads.
//!
//! Invariants: no call allocates.
//! Source: RFC 8446, 5.2 (records), 5.3 (nonces), 7.2 and 7.3 (keys).

use ring::aead::{AES_128_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, KeyType, Prk};
use zeroize::Zeroizing;

pub(crate) const HEAD_BYTES: usize = 5;
const TAG_BYTES: usize = 16;
/// What a record adds to its plain bytes.
pub(crate) const OVERHEAD_BYTES: usize = HEAD_BYTES + 1 + TAG_BYTES;
/// The longest record that a client may send.
pub(crate) const RECORD_BYTES_MAX: usize = HEAD_BYTES + (1 << 14) + 256;

/// Content types.
pub(crate) const ALERT: u8 = 21;
pub(crate) const HANDSHAKE: u8 = 22;
pub(crate) const DATA: u8 = 23;

/// A KeyUpdate. The last byte is 1 if the peer is to update its key too.
pub(crate) const KEY_UPDATE: [u8; 5] = [24, 0, 0, 1, 0];

/// A traffic secret.
pub(crate) type Secret = Zeroizing<[u8; 32]>;

/// The whole length of the record that `bytes` begin with, once its header is there.
#[inline]
pub(crate) fn length(bytes: &[u8]) -> Option<usize> {
    let [_, _, _, high, low] = *bytes.first_chunk()?;
    Some(HEAD_BYTES + usize::from(u16::from_be_bytes([high, low])))
}

pub(crate) struct Keys {
    key: LessSafeKey,
    iv: [u8; NONCE_LEN],
    /// The number of the next record.
    pub(crate) count: u64,
    secret: Secret,
}

impl Keys {
    pub(crate) fn new(secret: Secret) -> Self {
        let key: Zeroizing<[u8; 16]> = expand(&secret, b"key");
        let key = UnboundKey::new(&AES_128_GCM, &*key).expect("it has the algorithm's length");
        Self { key: LessSafeKey::new(key), iv: *expand(&secret, b"iv"), count: 0, secret }
    }

    /// Moves on to the keys that follow a KeyUpdate.
    #[cold]
    pub(crate) fn update(&mut self) {
        *self = Self::new(expand(&self.secret, b"traffic upd"));
    }

    #[inline]
    fn next_nonce(&mut self) -> Nonce {
        let mut nonce = self.iv;
        let low = nonce.last_chunk_mut().expect("a nonce has 12 bytes");
        *low = (u64::from_be_bytes(*low) ^ self.count).to_be_bytes();
        self.count += 1;
        Nonce::assume_unique_for_key(nonce)
    }

    /// Writes the next record to the front of `room`, and returns its length.
    pub(crate) fn seal(&mut self, content_type: u8, plain: &[u8], room: &mut [u8]) -> usize {
        let whole = plain.len() + OVERHEAD_BYTES;
        let [high, low] = ((whole - HEAD_BYTES) as u16).to_be_bytes();
        let head = [DATA, 3, 3, high, low];
        room[..HEAD_BYTES].copy_from_slice(&head);
        let (body, tag) = room[HEAD_BYTES..whole].split_at_mut(plain.len() + 1);
        body[..plain.len()].copy_from_slice(plain);
        body[plain.len()] = content_type;
        let nonce = self.next_nonce();
        let sealed = self.key.seal_in_place_separate_tag(nonce, Aad::from(head), body);
        tag.copy_from_slice(sealed.expect("a record is short").as_ref());
        whole
    }

    /// Opens the next record. Returns its content type and the number of its plain bytes, which
    /// then follow the header; `None` if it is not authentic.
    pub(crate) fn open(&mut self, record: &mut [u8]) -> Option<(u8, usize)> {
        let (head, body) = record.split_first_chunk_mut::<HEAD_BYTES>()?;
        let nonce = self.next_nonce();
        let padded = self.key.open_in_place(nonce, Aad::from(*head), body).ok()?;
        let end = padded.iter().rposition(|byte| *byte != 0)?;
        Some((padded[end], end))
    }
}

/// HKDF-Expand-Label, without a context.
fn expand<const N: usize>(secret: &Secret, label: &[u8]) -> Zeroizing<[u8; N]> {
    struct Length(usize);
    impl KeyType for Length {
        fn len(&self) -> usize {
            self.0
        }
    }
    const PREFIX: &[u8] = b"tls13 ";
    let lengths = [0, N as u8, (PREFIX.len() + label.len()) as u8];
    let mut bytes = Zeroizing::new([0; N]);
    Prk::new_less_safe(HKDF_SHA256, &**secret)
        .expand(&[&lengths, PREFIX, label, &[0]], Length(N))
        .and_then(|it| it.fill(&mut *bytes))
        .expect("a key is shorter than HKDF's limit");
    bytes
}
