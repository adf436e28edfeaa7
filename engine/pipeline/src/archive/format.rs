//! The layout of an archive's files (docs/internals/archive-format.md). A *chunk* is a piece that
//! is compressed on its own. The *founding* is the venue's initial instruments and conventions.
//!
//! ```text
//! records          | header | chunk | chunk | ...               | hash |
//! snapshot, gap    | header | chunk of the founding | snapshot  | hash |
//! ```

use alloc::vec::Vec;
use gavel_contract::Codec;
use gavel_types::{Index, LogRecord, Nanos, Stamp, VenueLimits};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout, TryFromBytes};

pub const HASH_BYTES: usize = 32;
/// The hash of a file's header and body, stored at the file's end.
pub type Hash = [u8; HASH_BYTES];

const MAGIC: [u8; 8] = *b"GVLARCH\n";
/// The version of a file in which no record has an extension. Its records have 128 bytes.
const BASE_VERSION: u32 = 1;
/// The version of a file whose records have 136 bytes.
const EXTENDED_VERSION: u32 = 2;
pub(super) const HEADER_BYTES: usize = size_of::<Header>();
const _: () = assert!(HEADER_BYTES == 224);
/// The number of records in a chunk. Only a file's last chunk may have fewer.
pub(super) const CHUNK_RECORDS: usize = 8_192;
/// Most bytes of one chunk after decompression; a founding of a million instruments fits.
const CHUNK_BYTES_MAX: usize = 1 << 28;

/// What a file holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromZeros, IntoBytes, Immutable, KnownLayout)]
#[repr(u8)]
pub enum FileKind {
    /// The founding, and a snapshot at an archived record. At the log's start, only the founding.
    Snapshot = 0,
    /// Log records, which continue those of the earlier files.
    Records = 1,
    /// A gap, and the state after it: the archive was switched on after the log was reused.
    GapLate = 2,
    /// A gap, and the state after it: the log was reused or damaged before it was archived.
    GapOverrun = 3,
    /// A gap, and the state after it: the node went on from a snapshot that replaced its log.
    GapReseeded = 4,
}

impl FileKind {
    #[must_use]
    pub const fn is_gap(self) -> bool {
        !matches!(self, Self::Snapshot | Self::Records)
    }
}

/// Records that an archive lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub struct Gap {
    pub first: Index,
    pub last: Index,
    /// When the gap was recorded (UTC).
    pub recorded: Nanos,
}

/// The beginning of a file. It also sums up the archive as far as this file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromZeros, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub struct Header {
    magic: [u8; 8],
    version: u32,
    pub kind: FileKind,
    /// The id of the codec that compressed the chunks.
    pub codec: u8,
    /// The id of the node that wrote the file; 0 for a single node.
    pub node: u8,
    reserved: u8,
    /// The file's number; the first is 1.
    pub number: u64,
    /// The hash of the file before; zero in the first.
    pub previous: Hash,
    /// The length of the body, which lies between the header and the hash.
    pub body_bytes: u64,
    /// The digest of the founding instruments and conventions.
    pub venue: u64,
    /// A digest of the name of the writing node's cluster. `disk` identifies its data directory.
    pub cluster: u64,
    pub disk: u64,
    /// When the file was written (UTC).
    pub written: Nanos,
    /// The last record that the files before this one reach.
    pub after: Index,
    /// The last record that the archive reaches with this file.
    pub last: Stamp,
    /// The newest file that holds a snapshot, and that snapshot's last record.
    pub snapshot_file: u64,
    pub snapshot: Stamp,
    /// The number of gaps so far, and the newest.
    pub gaps: u64,
    pub gap: Gap,
    /// The highest limits of any writer so far, as [`VenueLimits::stored`] gives them.
    pub limits: [u32; 7],
    /// CRC32C of the header's other bytes.
    crc: u32,
}

impl Header {
    /// The header that stands for an empty archive.
    pub(super) fn empty() -> Self {
        Self { magic: MAGIC, version: BASE_VERSION, ..Self::new_zeroed() }
    }

    /// Sets the version by whether the file's records are stored with their extensions.
    pub(super) fn set_extended(&mut self, is_extended: bool) {
        self.version = if is_extended { EXTENDED_VERSION } else { BASE_VERSION };
    }

    /// The size of each record in the file.
    pub(super) fn record_bytes(&self) -> usize {
        LogRecord::stored_bytes(self.version == EXTENDED_VERSION)
    }

    /// Limits under which every record so far can be replayed.
    #[must_use]
    pub fn venue_limits(&self) -> VenueLimits {
        VenueLimits::from_stored(self.limits)
    }

    /// The length of the whole file.
    #[must_use]
    pub const fn file_bytes(&self) -> u64 {
        self.body_bytes.saturating_add((HEADER_BYTES + HASH_BYTES) as u64)
    }

    pub(super) fn sealed(self) -> Self {
        Self { crc: crc32c::crc32c(&self.as_bytes()[..HEADER_BYTES - size_of::<u32>()]), ..self }
    }

    pub(super) fn parse(bytes: &[u8]) -> Result<Self, &'static str> {
        if !bytes.starts_with(&MAGIC) {
            return Err("it does not begin as a file of an archive does");
        }
        let version = u32::read_from_prefix(&bytes[MAGIC.len()..]);
        if !matches!(version, Ok((BASE_VERSION | EXTENDED_VERSION, _))) {
            return Err("it is damaged, or has the format of a newer build");
        }
        let header = Self::try_read_from_bytes(bytes).ok();
        header.filter(|header| *header == header.sealed()).ok_or("its header is damaged")
    }
}

/// A file's header and hash: all that the next file depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    pub header: Header,
    pub hash: Hash,
}

impl Head {
    /// The head of an archive without files.
    pub(super) fn empty() -> Self {
        Self { header: Header::empty(), hash: Hash::default() }
    }
}

/// Appends a chunk to `body`: the length of `raw`, its compressed length, and the compressed bytes.
pub(super) fn put_chunk(codec: &mut impl Codec, raw: &[u8], body: &mut Vec<u8>) {
    let mut packed = Vec::new();
    codec.pack(raw, &mut packed);
    body.extend_from_slice([raw.len() as u32, packed.len() as u32].as_bytes());
    body.extend_from_slice(&packed);
}

/// Expands the chunk at the front of `body` into `raw`, and returns what follows it.
pub(super) fn take_chunk<'a>(
    codec: &mut impl Codec,
    body: &'a [u8],
    raw: &mut Vec<u8>,
) -> Option<&'a [u8]> {
    let ([raw_bytes, packed_bytes], rest) = <[u32; 2]>::read_from_prefix(body).ok()?;
    let (packed, rest) = rest.split_at_checked(packed_bytes as usize)?;
    let raw_bytes = Some(raw_bytes as usize).filter(|bytes| *bytes <= CHUNK_BYTES_MAX)?;
    codec.unpack(packed, raw_bytes, raw).ok().map(|()| rest)
}
