//! Encrypts and authenticates one direction of a connection with AES-128-GCM.
//!
//! ```text
//! stream:    length, kind, tag, ciphertext      nonce = lane, kind, count
//! datagram:  sender, count, tag, ciphertext     key = keyed digest of lane and count / 2^24
//! ```
//!
//! A datagram is padded to a multiple of 64 bytes, which the cipher does in fewer instructions. The
//! top six bits of its count give the padding's length, which takes the kind's place in the nonce.
//!
//! Version 4 of the protocol has the same layout, with plain text and a keyed BLAKE3 digest as tag.
//!
//! Terms: a *lane* is a kind of traffic with a count and keys of its own.
//! Inputs -> outputs: a direction's secret -> frames that are sealed and opened in place.
//! Invariants: no key and nonce seal two frames. A secret belongs to one direction of one
//! connection, a [`Sealer`] consumes it and cannot be copied, and each seal raises its lane's
//! count. A frame opens once. No call allocates.
//! Limits: tags of [`TAG_BYTES`]; [`FRAMES_PER_KEY`].
//! Not here: where the secrets come from (authentication.rs).
//! Source: NIST SP 800-38D, 8.2.1; RFC 8446, 5.5.

use ring::aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use subtle::ConstantTimeEq;
use zerocopy::little_endian::{U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};
use zeroize::Zeroizing;

/// Bytes of a frame's authentication tag.
const TAG_BYTES: usize = 16;

const PADDED_TO_BYTES: usize = 64;
const COUNT_BITS: u32 = u64::BITS - PADDED_TO_BYTES.ilog2();

/// Counts of a lane that share a key.
const FRAMES_PER_KEY: u64 = 1 << 24;

/// Kinds of stream frames: a message, an LZ4-compressed message, or a report for udp_check.rs.
pub(super) const PLAIN: u8 = 0;
pub(super) const COMPRESSED: u8 = 1;
pub(super) const REPORT: u8 = 2;

const STREAM_LANE: u8 = 0;
pub(super) const DATAGRAM_LANE: u8 = 1;
pub(super) const PROBE_LANE: u8 = 2;

type Tag = [u8; TAG_BYTES];

/// The header of each frame on a stream.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct FrameHead {
    pub(super) bytes: U32,
    /// [`PLAIN`], [`COMPRESSED`] or [`REPORT`].
    pub(super) kind: u8,
    pub(super) tag: Tag,
}

pub(super) const FRAME_HEAD_BYTES: usize = size_of::<FrameHead>();

/// The header of a datagram.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct DatagramHead {
    pub(super) from: u8,
    pub(super) count: U64,
    pub(super) tag: Tag,
}

impl DatagramHead {
    /// The bytes that follow the frame in the ciphertext.
    #[inline]
    pub(super) fn padding_bytes(&self) -> usize {
        (self.count.get() >> COUNT_BITS) as usize
    }
}

pub(super) const DATAGRAM_HEAD_BYTES: usize = size_of::<DatagramHead>();

/// The secret of one direction of one connection.
pub(super) struct Secret {
    pub(super) bytes: Zeroizing<[u8; 32]>,
    /// False in version 4.
    pub(super) is_encrypted: bool,
}

struct Lane {
    /// The count of the last frame that was sealed or opened.
    count: u64,
    /// The key for `count`; `None` in version 4.
    key: Option<LessSafeKey>,
}

struct Direction {
    secret: Secret,
    lanes: [Lane; 3],
}

/// The sending end of a direction.
pub(super) struct Sealer(Direction);

/// The receiving end of a direction.
pub(super) struct Opener(Direction);

impl Secret {
    /// The key for a count. It does not depend on earlier keys, because datagrams get lost.
    #[cold]
    fn key(&self, lane: u8, count: u64) -> LessSafeKey {
        let [a, b, c, d, e, f, g, h] = (count / FRAMES_PER_KEY).to_le_bytes();
        let digest = blake3::keyed_hash(&self.bytes, &[lane, a, b, c, d, e, f, g, h]);
        let digest = Zeroizing::new(<[u8; 32]>::from(digest));
        let key = UnboundKey::new(&AES_128_GCM, &digest[..AES_128_GCM.key_len()]);
        LessSafeKey::new(key.expect("it has the algorithm's length"))
    }

    /// The tag of version 4.
    #[cold]
    fn digest(&self, lane: u8, kind: u8, count: u64, frame: &[u8]) -> Tag {
        let mut hasher = blake3::Hasher::new_keyed(&self.bytes);
        hasher.update(frame);
        if lane == STREAM_LANE {
            hasher.update(&[kind]);
        }
        let digest = hasher.update(&[lane]).update(&count.to_le_bytes()).finalize();
        *digest.as_bytes().first_chunk().expect("a digest has 32 bytes")
    }
}

/// The nonce authenticates the kind, which is cheaper than a block of associated data.
fn nonce(lane: u8, kind: u8, count: u64) -> Nonce {
    let mut nonce = [lane, kind, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
    nonce[4..].copy_from_slice(&count.to_le_bytes());
    Nonce::assume_unique_for_key(nonce)
}

impl Direction {
    fn new(secret: Secret) -> Self {
        let lane = |lane| Lane { count: 0, key: secret.is_encrypted.then(|| secret.key(lane, 0)) };
        Self { lanes: [STREAM_LANE, DATAGRAM_LANE, PROBE_LANE].map(lane), secret }
    }

    /// Raises a lane's count by one, and returns it.
    #[inline(always)]
    fn advance(&mut self, lane: u8) -> u64 {
        let Lane { count, key } = &mut self.lanes[usize::from(lane)];
        *count += 1;
        if count.is_multiple_of(FRAMES_PER_KEY)
            && let Some(key) = key
        {
            *key = self.secret.key(lane, *count);
        }
        *count
    }
}

impl Sealer {
    pub(super) fn new(secret: Secret) -> Self {
        Self(Direction::new(secret))
    }

    /// Encrypts the stream's next frame, and returns its header.
    pub(super) fn seal_frame(&mut self, frame: &mut [u8], kind: u8) -> FrameHead {
        let (_, tag) = self.seal(STREAM_LANE, kind, frame);
        FrameHead { bytes: (frame.len() as u32).into(), kind, tag }
    }

    /// Encrypts a lane's next datagram, which is the first `bytes` of `room`, and returns its
    /// header.
    #[inline]
    pub(super) fn seal_datagram(
        &mut self,
        (lane, from): (u8, u8),
        room: &mut [u8],
        bytes: usize,
    ) -> DatagramHead {
        let padded = bytes.next_multiple_of(PADDED_TO_BYTES).min(room.len());
        let padding = if self.0.secret.is_encrypted { padded - bytes } else { 0 };
        let (count, tag) = self.seal(lane, padding as u8, &mut room[..bytes + padding]);
        DatagramHead { from, count: (count | (padding as u64) << COUNT_BITS).into(), tag }
    }

    /// Leaves a count of the stream unused.
    pub(super) fn skip_frame(&mut self) {
        self.0.advance(STREAM_LANE);
    }

    #[inline(always)]
    fn seal(&mut self, lane: u8, kind: u8, frame: &mut [u8]) -> (u64, Tag) {
        let count = self.0.advance(lane);
        let Some(key) = &self.0.lanes[usize::from(lane)].key else {
            return (count, self.0.secret.digest(lane, kind, count, frame));
        };
        let tag = key.seal_in_place_separate_tag(nonce(lane, kind, count), Aad::empty(), frame);
        let tag = tag.expect("a frame is shorter than 64 GiB");
        (count, tag.as_ref().try_into().expect("a tag of GCM has 16 bytes"))
    }
}

impl Opener {
    pub(super) fn new(secret: Secret) -> Self {
        Self(Direction::new(secret))
    }

    /// Decrypts the stream's next frame. If it returns false, the frame's bytes are useless.
    #[must_use]
    pub(super) fn open_frame(&mut self, head: &FrameHead, frame: &mut [u8]) -> bool {
        let count = self.0.lanes[usize::from(STREAM_LANE)].count + 1;
        self.open(STREAM_LANE, head.kind, count, head.tag, frame)
    }

    /// Decrypts a datagram, if it is authentic and newer than all earlier ones of its lane. Returns
    /// the length of its frame.
    #[inline]
    pub(super) fn open_datagram(
        &mut self,
        lane: u8,
        head: &DatagramHead,
        sealed: &mut [u8],
    ) -> Option<usize> {
        let padding = head.padding_bytes();
        // The tags of version 4 do not cover a padding.
        if padding > 0 && !self.0.secret.is_encrypted {
            return None;
        }
        let bytes = sealed.len().checked_sub(padding)?;
        let count = head.count.get() & ((1 << COUNT_BITS) - 1);
        self.open(lane, padding as u8, count, head.tag, sealed).then_some(bytes)
    }

    /// Leaves a count of the stream unused.
    pub(super) fn skip_frame(&mut self) {
        self.0.advance(STREAM_LANE);
    }

    /// Anybody can claim any count, so the lane changes only after the tag was checked.
    #[inline(always)]
    fn open(&mut self, lane: u8, kind: u8, count: u64, tag: Tag, frame: &mut [u8]) -> bool {
        let Direction { secret, lanes } = &mut self.0;
        let last = &mut lanes[usize::from(lane)];
        if count <= last.count {
            return false;
        }
        let mut open_with = |key: &LessSafeKey| {
            let nonce = nonce(lane, kind, count);
            key.open_in_place_separate_tag(nonce, Aad::empty(), tag.into(), frame, 0..).is_ok()
        };
        let is_authentic = match &mut last.key {
            Some(key) if count / FRAMES_PER_KEY == last.count / FRAMES_PER_KEY => open_with(key),
            Some(key) => {
                core::hint::cold_path();
                let next = secret.key(lane, count);
                let is_authentic = open_with(&next);
                if is_authentic {
                    *key = next;
                }
                is_authentic
            }
            None => {
                let expected = u128::from_ne_bytes(secret.digest(lane, kind, count, frame));
                expected.ct_eq(&u128::from_ne_bytes(tag)).into()
            }
        };
        if is_authentic {
            last.count = count;
        }
        is_authentic
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: [u8; 20] = *b"buy 100 AMZN at 3.50";

    fn secret(is_encrypted: bool) -> Secret {
        Secret { bytes: [7; 32].into(), is_encrypted }
    }

    fn ends(is_encrypted: bool) -> (Sealer, Opener) {
        (Sealer::new(secret(is_encrypted)), Opener::new(secret(is_encrypted)))
    }

    fn datagram(sealer: &mut Sealer) -> (DatagramHead, [u8; 32]) {
        let mut room = [0; 32];
        room[..TEXT.len()].copy_from_slice(&TEXT);
        (sealer.seal_datagram((DATAGRAM_LANE, 1), &mut room, TEXT.len()), room)
    }

    fn opens(opener: &mut Opener, lane: u8, (head, mut room): (DatagramHead, [u8; 32])) -> bool {
        let sealed_bytes = if opener.0.secret.is_encrypted { 32 } else { TEXT.len() };
        let bytes = opener.open_datagram(lane, &head, &mut room[..sealed_bytes]);
        bytes.inspect(|bytes| assert_eq!(room[..*bytes], TEXT)).is_some()
    }

    #[test]
    fn a_frame_opens_once_in_its_turn_and_only_as_it_was_sealed() {
        for is_encrypted in [true, false] {
            let (mut sealer, mut opener) = ends(is_encrypted);
            let [first, second] = [TEXT; 2].map(|mut it| (sealer.seal_frame(&mut it, PLAIN), it));
            assert_eq!(first.1 != TEXT, is_encrypted);
            let mut opens = |(head, mut frame): (FrameHead, [u8; 20])| {
                opener.open_frame(&head, &mut frame).then_some(frame)
            };
            assert_eq!(opens(second), None, "early");
            assert_eq!(opens((FrameHead { kind: REPORT, ..first.0 }, first.1)), None);
            assert_eq!(opens((first.0, first.1.map(|byte| byte ^ 1))), None);
            assert_eq!([first, first, second].map(opens), [Some(TEXT), None, Some(TEXT)]);
        }
    }

    #[test]
    fn a_datagram_counts_once_and_an_older_one_not_at_all() {
        for is_encrypted in [true, false] {
            let (mut sealer, mut opener) = ends(is_encrypted);
            let [first, second] = [datagram(&mut sealer), datagram(&mut sealer)];
            assert!(!opens(&mut opener, PROBE_LANE, second), "another lane");
            assert!(!opens(&mut opener, DATAGRAM_LANE, (second.0, [0; 32])), "another text");
            let count = (second.0.count.get() ^ 1 << COUNT_BITS).into();
            let shortened = (DatagramHead { count, ..second.0 }, second.1);
            assert!(!opens(&mut opener, DATAGRAM_LANE, shortened), "another padding");
            assert!(opens(&mut opener, DATAGRAM_LANE, second));
            assert!(!opens(&mut opener, DATAGRAM_LANE, second), "twice");
            assert!(!opens(&mut opener, DATAGRAM_LANE, first), "late");
        }
    }

    #[test]
    fn the_stream_changes_its_key() {
        let (mut sealer, mut opener) = ends(true);
        sealer.0.lanes[0].count = FRAMES_PER_KEY - 2;
        opener.0.lanes[0].count = FRAMES_PER_KEY - 2;
        for count in FRAMES_PER_KEY - 1..FRAMES_PER_KEY + 2 {
            let [mut frame, mut by_first_key] = [TEXT; 2];
            let head = sealer.seal_frame(&mut frame, PLAIN);
            let first_key = secret(true).key(STREAM_LANE, 0);
            let nonce = nonce(STREAM_LANE, PLAIN, count);
            let _ = first_key.seal_in_place_separate_tag(nonce, Aad::empty(), &mut by_first_key);
            assert_eq!(frame == by_first_key, count < FRAMES_PER_KEY);
            assert!(opener.open_frame(&head, &mut frame) && frame == TEXT);
        }
    }

    #[test]
    fn datagrams_open_after_lost_changes_of_key_and_after_a_false_count() {
        let (mut sealer, mut opener) = ends(true);
        let (head, frame) = datagram(&mut sealer);
        let false_count = DatagramHead { count: u64::MAX.into(), ..head };
        assert!(!opens(&mut opener, DATAGRAM_LANE, (false_count, frame)));
        assert!(opens(&mut opener, DATAGRAM_LANE, (head, frame)));
        sealer.0.lanes[usize::from(DATAGRAM_LANE)].count = 3 * FRAMES_PER_KEY - 1;
        let _lost = datagram(&mut sealer);
        assert!((0..2).all(|_| opens(&mut opener, DATAGRAM_LANE, datagram(&mut sealer))));
    }

    #[test]
    fn version_4_has_the_tags_of_release_0_5_0() {
        let (mut sealer, _) = ends(false);
        let tag = |rest: &[u8]| blake3::keyed_hash(&[7; 32], &[&TEXT, rest].concat());
        let frame = sealer.seal_frame(&mut { TEXT }, REPORT);
        assert!(tag(&[2, 0, 1, 0, 0, 0, 0, 0, 0, 0]).as_bytes().starts_with(&frame.tag));
        let (head, _) = datagram(&mut sealer);
        assert!(tag(&[1, 1, 0, 0, 0, 0, 0, 0, 0]).as_bytes().starts_with(&head.tag));
    }
}
