//! Authenticates peers and frames with the cluster's key.
//!
//! ```text
//! dialler  -> Hello: versions, cluster, from, to, configuration, nonce
//! acceptor -> Welcome: configuration, nonce, version, proof (keyed digest of both greetings)
//! dialler  -> Proof
//! then:       length, tag, bytes                    tag = keyed digest of bytes, lane, count
//! ```
//!
//! Inputs -> outputs: a file -> a key; two greetings -> a session key; bytes -> a tag.
//! Invariants: a session's key is a function of both nonces, so nothing of one connection can be
//! played into another; each tag counts once.
//! Limits: tags of [`TAG_BYTES`].
//! Not here: secrecy: frames are not encrypted. A cluster's network is its own.
//! Source: the BLAKE3 paper, keyed hashing and key derivation.

use super::refusal::Stranger;
use gavel_types::NodeId;
use std::ops::RangeInclusive;
use std::path::Path;
use zerocopy::little_endian::{U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// Bytes of a frame's tag.
pub(super) const TAG_BYTES: usize = 16;

/// Versions of the frames that this build speaks. A connection uses the newest that both sides do.
pub(super) const VERSIONS: RangeInclusive<u8> = 3..=3;

const MAGIC: [u8; 4] = *b"GVLP";

/// Shortest text of a key: 32 bytes in hexadecimal digits.
const KEY_DIGITS: usize = 64;

/// What every member of a cluster knows.
#[derive(Clone)]
pub struct ClusterKey([u8; 32]);

impl std::fmt::Debug for ClusterKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ClusterKey")
    }
}

/// A file that holds no key that can be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyFault {
    /// It cannot be read.
    #[error(
        "the cluster's key file {path} cannot be read: {error}. Copy it from another node, and give \
         it to the node's user; `gavel cluster key FILE` makes the first one"
    )]
    Unreadable { path: String, error: std::io::Error },
    /// Other users can read the file.
    #[error("others can read the cluster's key file {path} (mode {mode:03o}): chmod 600 {path}")]
    Exposed {
        path: String,
        /// Its permissions.
        mode: u32,
    },
    /// It holds something else.
    #[error(
        "{path} holds no cluster key: 64 hexadecimal digits are expected. Make one with \
         `gavel cluster key {path}`, and copy it to every node"
    )]
    Malformed { path: String },
}

impl ClusterKey {
    /// A key that was made elsewhere.
    #[must_use]
    pub const fn new(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Reads a key's file: 64 hexadecimal digits; lines that begin with # are comments.
    ///
    /// # Errors
    /// [`KeyFault`] if it cannot be read, or others can read it too, or it holds no key.
    pub fn read(file: &Path) -> Result<Self, KeyFault> {
        use std::os::unix::fs::PermissionsExt;
        let path = file.display().to_string();
        let unreadable = |error| KeyFault::Unreadable { path: path.clone(), error };
        let mode = std::fs::metadata(file).map_err(unreadable)?.permissions().mode() & 0o777;
        if crate::credentials::is_exposed(file, mode) {
            return Err(KeyFault::Exposed { path, mode });
        }
        let text = std::fs::read_to_string(file).map_err(unreadable)?;
        Self::parse(&text).ok_or(KeyFault::Malformed { path })
    }

    fn parse(text: &str) -> Option<Self> {
        let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
        let mut lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
        let digits = lines.next().filter(|digits| digits.len() == KEY_DIGITS)?;
        if lines.next().is_some() || !digits.is_ascii() {
            return None;
        }
        let mut key = [0; 32];
        for (byte, pair) in key.iter_mut().zip(digits.as_bytes().chunks_exact(2)) {
            *byte = u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok()?;
        }
        Some(Self(key))
    }

    /// A digest that only members can make: of a purpose and both greetings.
    fn derive(&self, purpose: &[u8], hello: &Hello, answer: &Answer) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_keyed(&self.0);
        hasher.update(purpose).update(hello.as_bytes()).update(answer.as_bytes());
        *hasher.finalize().as_bytes()
    }
}

/// What a dialler says first.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct Hello {
    magic: [u8; 4],
    version_min: u8,
    version_max: u8,
    pub(super) from: u8,
    pub(super) to: u8,
    /// Of the cluster's name.
    cluster: [u8; 16],
    /// Digest of what orders are matched under.
    pub(super) configuration: U64,
    nonce: [u8; 32],
}

/// What an acceptor answers, but for its proof.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct Answer {
    /// As the dialler's.
    pub(super) configuration: U64,
    pub(super) nonce: [u8; 32],
    /// The newest version that this side speaks; in a Welcome, that both do.
    pub(super) version: u8,
}

/// What an acceptor answers.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct Welcome {
    pub(super) answer: Answer,
    proof: [u8; 32],
}

/// What a dialler proves in turn.
pub(super) type Proof = [u8; 32];

impl Hello {
    pub(super) fn new(cluster: &str, from: NodeId, to: NodeId, answer: Answer) -> Self {
        let Answer { configuration, nonce, version } = answer;
        Self {
            magic: MAGIC,
            version_min: *VERSIONS.start(),
            version_max: version,
            from: from.0,
            to: to.0,
            cluster: name_digest(cluster),
            configuration,
            nonce,
        }
    }

    /// The acceptor's side: the answer, what the dialler has to prove, and the session.
    pub(super) fn answer(
        &self,
        key: &ClusterKey,
        cluster: &str,
        own: NodeId,
        answer: Answer,
    ) -> Result<(Welcome, Proof, Session), Stranger> {
        if self.magic != MAGIC {
            return Err(Stranger::Protocol);
        }
        let answer = Answer { version: answer.version.min(self.version_max), ..answer };
        if answer.version < self.version_min.max(*VERSIONS.start()) {
            return Err(Stranger::Version);
        }
        if self.cluster != name_digest(cluster) {
            return Err(Stranger::Cluster);
        }
        if self.to != own.0 {
            return Err(Stranger::Address(NodeId(self.to)));
        }
        let proof = key.derive(b"acceptor", self, &answer);
        let expected = key.derive(b"dialler", self, &answer);
        Ok((Welcome { answer, proof }, expected, Session::new(key, self, &answer)))
    }

    /// The dialler's side: its proof and the session, if the acceptor knows the key.
    pub(super) fn accept(
        &self,
        key: &ClusterKey,
        welcome: &Welcome,
    ) -> Result<(Proof, Session), Stranger> {
        let expected = key.derive(b"acceptor", self, &welcome.answer);
        if !is_same(&expected, &welcome.proof) {
            return Err(Stranger::Key);
        }
        if !VERSIONS.contains(&welcome.answer.version) {
            return Err(Stranger::Version);
        }
        let proof = key.derive(b"dialler", self, &welcome.answer);
        Ok((proof, Session::new(key, self, &welcome.answer)))
    }
}

/// Compares in a time that says nothing of where they differ.
pub(super) fn is_same(one: &[u8; 32], other: &[u8; 32]) -> bool {
    blake3::Hash::from_bytes(*one) == blake3::Hash::from_bytes(*other)
}

fn name_digest(cluster: &str) -> [u8; 16] {
    let mut digest = [0; 16];
    digest.copy_from_slice(&blake3::hash(cluster.as_bytes()).as_bytes()[..16]);
    digest
}

/// One connection's key, and how many frames went over each lane.
#[derive(Clone)]
pub(super) struct Session {
    key: [u8; 32],
    pub(super) stream_frames: u64,
    datagrams: u64,
}

/// Before each frame of a stream.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct FrameHead {
    pub(super) bytes: U32,
    /// Not 0: the bytes are an LZ4 block.
    pub(super) is_compressed: u8,
    pub(super) tag: [u8; TAG_BYTES],
}

pub(super) const FRAME_HEAD_BYTES: usize = size_of::<FrameHead>();

/// Before the frame of a datagram.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct DatagramHead {
    pub(super) from: u8,
    pub(super) count: U64,
    pub(super) tag: [u8; TAG_BYTES],
}

pub(super) const DATAGRAM_HEAD_BYTES: usize = size_of::<DatagramHead>();

impl DatagramHead {
    pub(super) fn split(bytes: &[u8]) -> Option<(&Self, &[u8])> {
        Self::ref_from_prefix(bytes).ok()
    }
}

impl Session {
    fn new(key: &ClusterKey, hello: &Hello, answer: &Answer) -> Self {
        Self { key: key.derive(b"session", hello, answer), stream_frames: 0, datagrams: 0 }
    }

    fn tag(&self, lane: u8, count: u64, head: &[u8], body: &[u8]) -> [u8; TAG_BYTES] {
        let mut hasher = blake3::Hasher::new_keyed(&self.key);
        // The frame comes first: BLAKE3 hashes many chunks at once only from an aligned start.
        hasher.update(head).update(body).update(&[lane]).update(&count.to_le_bytes());
        let mut tag = [0; TAG_BYTES];
        tag.copy_from_slice(&hasher.finalize().as_bytes()[..TAG_BYTES]);
        tag
    }

    /// The head of the stream's next frame.
    pub(super) fn seal_frame(&mut self, frame: &[u8], is_compressed: bool) -> FrameHead {
        self.stream_frames += 1;
        let is_compressed = u8::from(is_compressed);
        let tag = self.tag(0, self.stream_frames, frame, &[is_compressed]);
        FrameHead { bytes: (frame.len() as u32).into(), is_compressed, tag }
    }

    /// True of the stream's next frame, as its sender sealed it.
    pub(super) fn opens_frame(&mut self, head: &FrameHead, frame: &[u8]) -> bool {
        self.seal_frame(frame, head.is_compressed != 0).tag == head.tag
    }

    /// True of an uncompressed frame of the stream that came as a datagram.
    pub(super) fn opens_express(&self, head: &DatagramHead, frame: &[u8]) -> bool {
        self.tag(0, head.count.get(), frame, &[0]) == head.tag
    }

    pub(super) fn seal_datagram(&mut self, from: NodeId, head: &[u8], body: &[u8]) -> DatagramHead {
        self.datagrams += 1;
        let tag = self.tag(1, self.datagrams, head, body);
        DatagramHead { from: from.0, count: self.datagrams.into(), tag }
    }

    /// True of a datagram that is newer than all before it, and this session's.
    pub(super) fn opens_datagram(&mut self, head: &DatagramHead, frame: &[u8]) -> bool {
        let count = head.count.get();
        let is_good = count > self.datagrams && self.tag(1, count, frame, &[]) == head.tag;
        if is_good {
            self.datagrams = count;
        }
        is_good
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: ClusterKey = ClusterKey([7; 32]);

    fn answer(nonce: u8) -> Answer {
        Answer { configuration: 9.into(), nonce: [nonce; 32], version: *VERSIONS.end() }
    }

    fn hello() -> Hello {
        Hello::new("venue", NodeId(1), NodeId(2), answer(3))
    }

    #[test]
    fn two_that_know_the_key_share_a_session_and_others_do_not() {
        let hello = hello();
        let (welcome, expected, mut theirs) =
            hello.answer(&KEY, "venue", NodeId(2), answer(4)).unwrap();
        let (proof, mut ours) = hello.accept(&KEY, &welcome).unwrap();
        assert!(is_same(&proof, &expected));
        let [first, _, third] = [(); 3].map(|()| ours.seal_frame(b"ab", false));
        assert!(theirs.opens_frame(&first, b"ab"));
        assert!(!theirs.opens_frame(&first, b"ab"), "a tag counts once");
        assert!(!theirs.opens_frame(&FrameHead { is_compressed: 1, ..third }, b"ab"));
        assert_eq!(hello.accept(&ClusterKey([8; 32]), &welcome).err(), Some(Stranger::Key));
        let mut changed = welcome;
        changed.answer.configuration = 8.into();
        assert_eq!(hello.accept(&KEY, &changed).err(), Some(Stranger::Key), "it is proved, too");
        let refused = |cluster, own| hello.answer(&KEY, cluster, own, answer(4)).err();
        assert_eq!(refused("another", NodeId(2)), Some(Stranger::Cluster));
        assert_eq!(refused("venue", NodeId(3)), Some(Stranger::Address(NodeId(2))));
    }

    #[test]
    fn the_newest_version_that_both_sides_speak_is_chosen() {
        let chosen = |version_min, version_max| {
            let hello = Hello { version_min, version_max, ..hello() };
            let answered = hello.answer(&KEY, "venue", NodeId(2), answer(4));
            answered.map(|(welcome, ..)| welcome.answer.version)
        };
        let (oldest, newest) = VERSIONS.into_inner();
        assert_eq!(chosen(oldest, newest + 2), Ok(newest));
        assert_eq!(chosen(1, oldest), Ok(oldest));
        assert_eq!(chosen(newest + 1, newest + 2), Err(Stranger::Version));
        assert_eq!(chosen(1, oldest - 1), Err(Stranger::Version));
    }

    #[test]
    fn a_datagram_counts_once_and_an_older_one_not_at_all() {
        let hello = hello();
        let (welcome, _, mut theirs) = hello.answer(&KEY, "venue", NodeId(2), answer(4)).unwrap();
        let (_, mut ours) = hello.accept(&KEY, &welcome).unwrap();
        let first = ours.seal_datagram(NodeId(1), b"one", b"");
        let second = ours.seal_datagram(NodeId(1), b"t", b"wo");
        assert!(!theirs.opens_datagram(&second, b"twa"), "another text");
        assert!(theirs.opens_datagram(&second, b"two"));
        assert!(!theirs.opens_datagram(&second, b"two"), "twice");
        assert!(!theirs.opens_datagram(&first, b"one"), "late");
    }

    #[test]
    fn a_key_is_64_digits_and_nothing_else() {
        let digits = "0aF1".repeat(16);
        assert!(ClusterKey::parse(&format!("# of the venue\n\n {digits} \r\n")).is_some());
        for text in ["", "abc", &digits[1..], &format!("{digits}\n{digits}"), &"é".repeat(32)] {
            assert!(ClusterKey::parse(text).is_none(), "{text:?}");
        }
    }
}
