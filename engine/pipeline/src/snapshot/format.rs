//! The on-disk layout of a snapshot file's header and chunk marks.
//!
//! Terms: the *node digest* hashes all state, the *book digest* only the live orders; a record's
//! *stamp* is its index, term and time.

use super::read::BadSnapshot;
use gavel_journal::recovery::{LogPoint, LogPointBytes};
use gavel_types::{Index, Stamp};
use zerocopy::little_endian::{U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The file format version that this build writes and reads.
pub const FORMAT_VERSION: u32 = 1;

/// The newest machine state version that this build writes and reads (SAFETY 22). It includes the
/// cluster's acknowledgement rule. A state without that rule is written as version 2, so that older
/// builds can read it.
pub const MACHINE_VERSION: u32 = 3;
/// The state version that records limits and matching rules, but no acknowledgement rule.
pub const MACHINE_VERSION_2: u32 = 2;
/// The state version that records no limits, matching rules or acknowledgement rule.
pub const MACHINE_VERSION_1: u32 = 1;

/// The uncompressed size of every chunk but the last, which may be smaller.
pub const CHUNK_BYTES: usize = 1 << 20;

/// The largest compressed chunk; it allows for a codec's overhead on incompressible data.
pub(super) const PACKED_BYTES_MAX: usize = CHUNK_BYTES + CHUNK_BYTES / 16;

const MAGIC: [u8; 8] = *b"GVLSNAP\n";
pub(super) const CHUNK_TAG: [u8; 4] = *b"CHNK";
pub(super) const END_TAG: [u8; 4] = *b"DONE";

/// A snapshot's header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The version of the machine state.
    pub machine: u32,
    /// The digest of the configured instruments and conventions. In machine version 1 it covers the
    /// limits as well.
    pub configuration: u64,
    /// The node digest of the saved state.
    pub node_digest: u64,
    /// The book digest of that state.
    pub book_digest: u64,
    /// The point at which the log continues after the snapshot.
    pub point: LogPoint,
    /// The last file of stored reports that is complete with this snapshot; 0 if there is none.
    pub reports_file: u64,
    /// The number of live orders; informational.
    pub live_orders: u64,
    /// The number of session slots; informational.
    pub sessions: u32,
    /// The id of the codec that compressed the chunks.
    pub codec: u8,
    /// True if the log before this snapshot is unusable: the snapshot came from another node, or
    /// replaces damaged records.
    pub begins_log: bool,
}

impl Header {
    /// Stamp of the last record that the state holds.
    #[must_use]
    pub const fn stamp(&self) -> Stamp {
        self.point.last
    }

    /// Index of the state's last record, which also names the file.
    #[must_use]
    pub const fn index(&self) -> Index {
        self.point.last.index
    }
}

/// The file's prefix. It is the same in every version, so that a newer format can be told from a
/// damaged file.
#[derive(FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
struct Head {
    magic: [u8; 8],
    version: U32,
    /// CRC32C of the preceding bytes.
    crc: U32,
}

/// Header of version 1.
#[derive(FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct HeaderBytes {
    head: Head,
    machine: U32,
    chunk_bytes: U32,
    configuration: U64,
    node_digest: U64,
    book_digest: U64,
    point: LogPointBytes,
    reports_file: U64,
    live_orders: U64,
    sessions: U32,
    codec: u8,
    begins_log: u8,
    reserved: [u8; 6],
    /// CRC32C of the preceding header bytes.
    crc: U32,
}

const HEAD_CRC_AT: usize = 12;
const CRC_BYTES: usize = 4;
pub(super) const HEADER_BYTES: usize = size_of::<HeaderBytes>();
const _: () = assert!(size_of::<Head>() == HEAD_CRC_AT + CRC_BYTES);
const _: () = assert!(HEADER_BYTES == 16 + 8 + 24 + 96 + 16 + 12 + 4);

impl HeaderBytes {
    pub(super) fn of(header: &Header) -> Self {
        let mut head = Head { magic: MAGIC, version: FORMAT_VERSION.into(), crc: 0.into() };
        head.crc = crc32c::crc32c(&head.as_bytes()[..HEAD_CRC_AT]).into();
        let mut bytes = Self {
            head,
            machine: header.machine.into(),
            chunk_bytes: (CHUNK_BYTES as u32).into(),
            configuration: header.configuration.into(),
            node_digest: header.node_digest.into(),
            book_digest: header.book_digest.into(),
            point: (&header.point).into(),
            reports_file: header.reports_file.into(),
            live_orders: header.live_orders.into(),
            sessions: header.sessions.into(),
            codec: header.codec,
            begins_log: header.begins_log.into(),
            reserved: [0; 6],
            crc: 0.into(),
        };
        bytes.crc = crc32c::crc32c(&bytes.as_bytes()[..HEADER_BYTES - CRC_BYTES]).into();
        bytes
    }

    /// Parses and validates a header.
    pub(super) fn read(bytes: &[u8]) -> Result<Header, BadSnapshot> {
        let damaged = |what| Err(BadSnapshot::Damaged { what, offset_bytes: 0 });
        let Ok((head, _)) = Head::ref_from_prefix(bytes) else {
            return damaged("the file is shorter than a header");
        };
        if head.magic != MAGIC || head.crc.get() != crc32c::crc32c(&bytes[..HEAD_CRC_AT]) {
            return damaged("the file does not begin as a snapshot does");
        }
        if head.version.get() != FORMAT_VERSION {
            return Err(BadSnapshot::Format { version: head.version.get() });
        }
        let Ok((header, _)) = Self::ref_from_prefix(bytes) else {
            return damaged("the file is shorter than a header");
        };
        if header.crc.get() != crc32c::crc32c(&bytes[..HEADER_BYTES - CRC_BYTES]) {
            return damaged("the header's checksum is wrong");
        }
        if !(MACHINE_VERSION_1..=MACHINE_VERSION).contains(&header.machine.get()) {
            return Err(BadSnapshot::Machine { version: header.machine.get() });
        }
        if header.chunk_bytes.get() as usize != CHUNK_BYTES
            || header.begins_log > 1
            || header.reserved != [0; 6]
        {
            return damaged("the header has values that are invalid in this version");
        }
        let point = LogPoint::try_from(&header.point).map_err(BadSnapshot::State)?;
        Ok(Header {
            machine: header.machine.get(),
            configuration: header.configuration.get(),
            node_digest: header.node_digest.get(),
            book_digest: header.book_digest.get(),
            point,
            reports_file: header.reports_file.get(),
            live_orders: header.live_orders.get(),
            sessions: header.sessions.get(),
            codec: header.codec,
            begins_log: header.begins_log == 1,
        })
    }
}

/// The header of a chunk or, with `END_TAG`, the file's trailer.
#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct ChunkHeader {
    pub(super) tag: [u8; 4],
    /// CRC32C of the compressed bytes; in the trailer, of all chunks' CRCs.
    pub(super) body_crc: U32,
    /// The uncompressed size; in the trailer, the total.
    pub(super) raw_bytes: U64,
    /// The compressed size; in the trailer, the total.
    pub(super) packed_bytes: U64,
    /// The chunk's number, from 0; in the trailer, the number of chunks.
    pub(super) chunk: U32,
    /// CRC32C of the mark's preceding bytes.
    crc: U32,
}

pub(super) const CHUNK_HEADER_BYTES: usize = size_of::<ChunkHeader>();
const _: () = assert!(CHUNK_HEADER_BYTES == 32);

impl ChunkHeader {
    pub(super) fn new(
        tag: [u8; 4],
        body_crc: u32,
        raw_bytes: u64,
        packed_bytes: u64,
        chunk: u32,
    ) -> Self {
        let mut mark = Self {
            tag,
            body_crc: body_crc.into(),
            raw_bytes: raw_bytes.into(),
            packed_bytes: packed_bytes.into(),
            chunk: chunk.into(),
            crc: 0.into(),
        };
        mark.crc = crc32c::crc32c(&mark.as_bytes()[..CHUNK_HEADER_BYTES - CRC_BYTES]).into();
        mark
    }

    /// Parses a mark. None if `bytes` is too short or the checksum is wrong.
    pub(super) fn read(bytes: &[u8]) -> Option<Self> {
        let (mark, _) = Self::read_from_prefix(bytes).ok()?;
        let good = mark.crc.get() == crc32c::crc32c(&bytes[..CHUNK_HEADER_BYTES - CRC_BYTES]);
        good.then_some(mark)
    }
}
