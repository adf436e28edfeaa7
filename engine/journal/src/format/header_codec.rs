//! Encodes and decodes block headers.
//!
//! Inputs -> outputs: [`BlockFields`] <-> [`BlockHeader`].
//! Invariants: only a consistent header decodes.
//! Not here: where the header lies (format.rs).

use super::{
    BLOCK_BYTES_MAX, BlockHeader, BlockKind, BlockName, EXTENDED_VERSION, HEADER_CRC_AT, MAGIC,
    PACKED_RECORDS_MAX, RECORD_HEAD_BYTES, TRUNCATION_BYTES, block_bytes_for, checksum,
};
use gavel_link::LogPosition;
use gavel_types::{Index, Nanos, Term};
use zerocopy::{FromZeros, IntoBytes};

/// How far a log was durable when a block was issued.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DurableMark {
    /// The last durable record.
    pub position: LogPosition,
    /// The last durable block. More precise than `position`, because a seal has no records.
    pub block_seq: u64,
}

impl DurableMark {
    /// Decodes the watermark that [`crate::Journal::tell_marks`] publishes, for the vote file. The
    /// mark names only a block, and no record.
    #[must_use]
    pub const fn told(by: LogPosition) -> Self {
        let position = LogPosition { generation: by.generation, index: Index(0) };
        Self { position, block_seq: by.index.0 }
    }
}

/// A block's header as values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockFields {
    pub name: BlockName,
    pub kind: BlockKind,
    /// True if a record of the block has an extension, such as a receive time.
    pub is_extended: bool,
    /// The term of all records in the block.
    pub term: Term,
    /// The index of the first record; in a block without records, of the log's next record.
    pub first_index: Index,
    /// The number of records.
    pub count: u32,
    /// Bytes of records.
    pub payload_bytes: u32,
    /// The UTC time of the first record; in a block without records, of the log's last record.
    pub time_base: Nanos,
    /// How far the log was durable when the block was issued.
    pub durable: DurableMark,
    /// The commit index as known when the block was issued.
    pub commit: Index,
    /// A digest of all earlier blocks.
    pub chain: u64,
    /// CRC32C of the records, without stamps.
    pub payload_crc: u32,
}

impl BlockFields {
    /// The block's size on disk.
    #[must_use]
    pub const fn block_bytes(&self) -> usize {
        block_bytes_for(self.payload_bytes as usize)
    }

    /// The index of the block's last record; in a block without records, of the log's last record.
    #[must_use]
    pub const fn last_index(&self) -> Index {
        Index(self.first_index.0 + self.count as u64 - 1)
    }

    /// The `chain` of the next block. Not cryptographic: it detects accidents, not forgeries.
    #[must_use]
    pub fn chain_after(&self) -> u64 {
        self.chain_with(self.header().crc())
    }

    /// As [`BlockFields::chain_after`], for a caller that has the header's CRC.
    pub(crate) fn chain_with(&self, header_crc: u32) -> u64 {
        let word = u64::from(header_crc) << 32 | u64::from(self.payload_crc);
        mix(self.chain.rotate_left(23) ^ word)
    }

    /// The oldest format version that can hold the block.
    const fn version(&self) -> u16 {
        if self.is_extended { EXTENDED_VERSION } else { self.kind.version() }
    }

    /// The header, with its CRC.
    pub(crate) fn header(&self) -> BlockHeader {
        let mut header = BlockHeader::new_zeroed();
        self.write_header(&mut header);
        header
    }

    #[inline(always)]
    pub(crate) fn write_header(&self, header: &mut BlockHeader) {
        *header = BlockHeader {
            magic: MAGIC,
            version: self.version().into(),
            kind: self.kind.code(),
            reserved_0: 0,
            count: self.count.into(),
            payload_bytes: self.payload_bytes.into(),
            block_bytes: (self.block_bytes() as u32).into(),
            block_seq: self.name.block_seq.into(),
            incarnation: self.name.incarnation.into(),
            term: self.term.0.into(),
            first_index: self.first_index.0.into(),
            time_base: self.time_base.0.into(),
            durable_index: self.durable.position.index.0.into(),
            durable_seq: self.durable.block_seq.into(),
            commit_index: self.commit.0.into(),
            durable_generation: self.durable.position.generation.into(),
            reserved_1: [0; 4],
            chain: self.chain.into(),
            reserved_2: [0; 16],
            payload_crc: self.payload_crc.into(),
            header_crc: 0.into(),
        };
        header.header_crc = checksum(&header.as_bytes()[..HEADER_CRC_AT]).into();
    }
}

impl BlockHeader {
    pub(crate) fn crc(&self) -> u32 {
        self.header_crc.get()
    }

    /// The fields, if they are consistent. The CRC is already checked, so None means a faulty
    /// writer.
    pub(crate) fn fields(&self) -> Option<BlockFields> {
        let kinds = [BlockKind::Data, BlockKind::Seal, BlockKind::Truncation, BlockKind::Packed];
        let kind = kinds.into_iter().find(|k| k.code() == self.kind)?;
        let fields = BlockFields {
            name: BlockName {
                incarnation: self.incarnation.get(),
                block_seq: self.block_seq.get(),
            },
            kind,
            is_extended: self.version.get() >= EXTENDED_VERSION,
            term: Term(self.term.get()),
            first_index: Index(self.first_index.get()),
            count: self.count.get(),
            payload_bytes: self.payload_bytes.get(),
            time_base: Nanos(self.time_base.get()),
            durable: DurableMark {
                position: LogPosition {
                    generation: self.durable_generation.get(),
                    index: Index(self.durable_index.get()),
                },
                block_seq: self.durable_seq.get(),
            },
            commit: Index(self.commit_index.get()),
            chain: self.chain.get(),
            payload_crc: self.payload_crc.get(),
        };
        let is_as_said = self.version.get() == fields.version()
            && self.block_bytes.get() as usize == fields.block_bytes();
        (is_as_said && fields.hold_together()).then_some(fields)
    }
}

impl BlockFields {
    #[inline]
    pub(crate) fn hold_together(&self) -> bool {
        let records = match self.kind {
            BlockKind::Data => {
                (1..=self.payload_bytes / RECORD_HEAD_BYTES as u32).contains(&self.count)
            }
            BlockKind::Packed => (1..=PACKED_RECORDS_MAX).contains(&self.count),
            BlockKind::Seal => self.count == 0 && self.payload_bytes == 0,
            BlockKind::Truncation => {
                let is_truncated = self.durable.position.generation > 0;
                self.count == 0 && self.payload_bytes as usize == TRUNCATION_BYTES && is_truncated
            }
        };
        let last = self.first_index.0.checked_add(u64::from(self.count));
        records
            && (self.count > 0 || !self.is_extended)
            && self.block_bytes() <= BLOCK_BYTES_MAX
            && self.first_index.0 >= 1
            && last.is_some_and(|last| last <= LogPosition::INDEX_MAX.0)
            && self.name.block_seq >= 1
            && self.durable.block_seq < self.name.block_seq
            && self.durable.position.index < self.first_index
    }
}

/// The SplitMix64 finaliser: each input bit flips about half of the result (Steele, Lea, Flood
/// 2014).
const fn mix(word: u64) -> u64 {
    let word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}
