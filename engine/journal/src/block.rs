//! Encodes records into a block, and checks a block that was read.
//!
//! Inputs -> outputs: records, one by one -> a block's bytes with stamps and checks; a block's
//! bytes -> what is wrong with it, or its payload.
//! Invariants: the records of a block share one term, have consecutive indexes, and times that
//! never fall; no unit within a block begins as a header does, whatever clients wrote; what was
//! encoded decodes to the same (checked at once with feature `verify`).
//! Limits: one block; no allocation after construction.
//! Not here: when a block is closed, and where it goes (journal.rs); which block belongs where
//! (recovery).

mod decoder;

pub(crate) use decoder::{Decoded, Decoder};

use crate::format::{
    BlockFields, BlockHeader, BlockKind, BlockName, DurableMark, HEADER_BYTES, MAGIC,
    PACKED_RECORDS_MAX, RECORD_HEAD_BYTES, RecordHead, SECTOR_BYTES, SECTOR_ROOM_BYTES,
    STAMP_BYTES, SectorStamp, TRUNCATION_BYTES, TruncationBytes, TruncationFields, UNIT_BYTES,
    UNIT_ROOM_BYTES, checksum, record_room_bytes,
};
use alloc::boxed::Box;
use alloc::vec;
use gavel_delta::{GROWTH_BYTES_MAX, Packer};
use gavel_types::limits::COMMAND_BODY_BYTES;
use gavel_types::{Command, Index, LogRecord, Stamp};
use zerocopy::{FromBytes, IntoBytes};

/// The header fields of a block that do not derive from its records.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BlockFrame {
    pub(crate) name: BlockName,
    pub(crate) durable: DurableMark,
    pub(crate) commit: Index,
    pub(crate) chain: u64,
}

/// Gathers records, then closes them into a block.
pub(crate) struct BlockBuilder {
    /// The block without sector stamps: space for the header, the records, and a command to spare.
    image: Box<[u8]>,
    /// Holds the payload of a packed block until that is closed.
    packer: Packer,
    is_packed: bool,
    /// A record that was taken has an extension.
    is_extended: bool,
    /// The number of bytes of `image` that the current block may use.
    limit: usize,
    used: usize,
    count: u32,
    first: Stamp,
    last: Stamp,
    header_crc: u32,
}

impl BlockBuilder {
    /// Creates a builder of blocks of up to `block_bytes_max` bytes, for a log that ends at `last`.
    pub(crate) fn new(block_bytes_max: usize, last: Stamp) -> Self {
        let bytes = HEADER_BYTES + record_room_bytes(block_bytes_max);
        let image = vec![0; bytes + size_of::<Command>()].into_boxed_slice();
        let packer = Packer::new(bytes + size_of::<LogRecord>() + GROWTH_BYTES_MAX);
        let limit = HEADER_BYTES;
        let used = HEADER_BYTES;
        Self {
            image,
            packer,
            is_packed: false,
            is_extended: false,
            limit,
            used,
            count: 0,
            first: last,
            last,
            header_crc: 0,
        }
    }

    /// Begins a block of at most `block_bytes` bytes.
    ///
    /// # Panics
    /// If the previous block has records and was not closed.
    #[inline]
    pub(crate) fn begin(&mut self, block_bytes: usize) {
        assert_eq!(self.count, 0, "a block is closed before the next begins");
        self.limit = HEADER_BYTES + record_room_bytes(block_bytes);
        assert!(self.limit <= self.image.len(), "a block is no larger than the largest");
        self.used = HEADER_BYTES;
        self.is_packed = false;
    }

    /// As [`BlockBuilder::begin`], for a packed block.
    pub(crate) fn begin_packed(&mut self, block_bytes: usize) {
        self.begin(block_bytes);
        self.packer.clear();
        self.is_packed = true;
    }

    #[inline]
    pub(crate) fn count(&self) -> u32 {
        self.count
    }

    /// Takes a record if it fits: if there is room, its term is the block's, its time is not too
    /// far from the block's first, and no unit would look like a block of its own. The first record
    /// of a block always fits, and none does after one that was refused.
    ///
    /// # Panics
    /// If the record does not follow the one before.
    #[inline]
    pub(crate) fn offer(&mut self, record: &LogRecord) -> bool {
        let Stamp { index, term, time } = record.stamp;
        assert_eq!(index, self.last.index.next(), "indexes have no gap");
        assert!(term >= self.last.term, "a term never falls");
        assert!(time >= self.last.time, "a stamp's time never falls");
        if self.count == 0 {
            self.first = record.stamp;
        }
        let Some(end) = self.put(record).filter(|end| !self.feigns_header(*end)) else {
            assert!(self.count > 0, "the first record fits in the first unit of any block");
            self.limit = self.used;
            return false;
        };
        self.used = end;
        self.count += 1;
        self.is_extended |= record.is_extended();
        self.last = record.stamp;
        true
    }

    /// Encodes a record after those that were taken. Returns where it ends, if it fits.
    #[inline]
    fn put(&mut self, record: &LogRecord) -> Option<usize> {
        let len = usize::from(record.command.len);
        assert!(len <= COMMAND_BODY_BYTES, "a command's length is within its body");
        if cfg!(any(feature = "verify", test)) {
            assert!(record.command.is_padded(), "a body is zero after what is meant");
        }
        (record.stamp.term == self.first.term && self.used < self.limit).then_some(())?;
        if self.is_packed {
            (self.count < PACKED_RECORDS_MAX).then_some(())?;
            self.packer.put(record.command.kind.into(), record.as_stored());
            return Some(HEADER_BYTES + self.packer.packed().len()).filter(|it| *it <= self.limit);
        }
        let bytes = RECORD_HEAD_BYTES + len + extension_bytes(record);
        let end = Some(self.used + bytes).filter(|it| *it <= self.limit)?;
        let time_delta = u32::try_from(record.stamp.time.since(self.first.time)).ok()?;
        encode(record, time_delta, &mut self.image[self.used..]);
        Some(end)
    }

    /// True if the bytes up to `end` complete a unit's first word, and that word is the header
    /// magic. Client data may lie there. Old blocks stay in recycled segments, so recovery, which
    /// looks for headers beyond the log's end, could find a header that a client forged.
    #[inline]
    fn feigns_header(&self, end: usize) -> bool {
        let unit = end / UNIT_ROOM_BYTES * UNIT_ROOM_BYTES;
        let payload =
            || if self.is_packed { self.packer.packed() } else { &self.image[HEADER_BYTES..] };
        // Check the word only for the record that completes it. Units are longer than records, so a
        // record completes at most one such word.
        (self.used + 1..=end).contains(&(unit + MAGIC.len()))
            && payload()[unit - HEADER_BYTES..].starts_with(&MAGIC)
    }

    /// The CRC in the header of the block that was made last.
    #[inline]
    pub(crate) fn header_crc(&self) -> u32 {
        self.header_crc
    }

    /// The last record taken, or truncated to.
    #[inline]
    pub(crate) fn last(&self) -> Stamp {
        self.last
    }

    /// Makes a block that truncates the log to `last`, and writes it to the head of `into`.
    ///
    /// # Panics
    /// If the previous block has records and was not closed, or `into` is smaller than a unit.
    pub(crate) fn truncate(
        &mut self,
        last: Stamp,
        truncation: TruncationFields,
        frame: &BlockFrame,
        into: &mut [u8],
    ) -> BlockFields {
        self.begin(UNIT_BYTES);
        self.first = last;
        self.last = last;
        self.used += TRUNCATION_BYTES;
        let bytes = TruncationBytes::from(truncation);
        self.image[HEADER_BYTES..self.used].copy_from_slice(bytes.as_bytes());
        self.finish(BlockKind::Truncation, frame, into)
    }

    /// Closes the block (a seal if no record was taken) and writes it to the head of `into`.
    ///
    /// # Panics
    /// If the block is larger than `into`.
    #[inline(always)]
    pub(crate) fn close(&mut self, frame: &BlockFrame, into: &mut [u8]) -> BlockFields {
        let kind = match (self.count, self.is_packed) {
            (0, _) => BlockKind::Seal,
            (_, false) => BlockKind::Data,
            (_, true) => {
                let payload = &mut self.image[HEADER_BYTES..self.used];
                payload.copy_from_slice(&self.packer.packed()[..payload.len()]);
                BlockKind::Packed
            }
        };
        self.finish(kind, frame, into)
    }

    #[inline(always)]
    fn finish(&mut self, kind: BlockKind, frame: &BlockFrame, into: &mut [u8]) -> BlockFields {
        let sealed = self.count == 0;
        let records = &self.image[HEADER_BYTES..self.used];
        let fields = BlockFields {
            name: frame.name,
            kind,
            is_extended: self.is_extended,
            term: if sealed { self.last.term } else { self.first.term },
            first_index: if sealed { self.last.index.next() } else { self.first.index },
            count: self.count,
            payload_bytes: records.len() as u32,
            time_base: if sealed { self.last.time } else { self.first.time },
            durable: frame.durable,
            commit: frame.commit,
            chain: frame.chain,
            payload_crc: checksum(records),
        };
        let (header, _) = BlockHeader::mut_from_prefix(&mut self.image).expect("it has room");
        fields.write_header(header);
        assert!(fields.hold_together(), "a block that is issued holds together");
        self.header_crc = header.crc();
        stamp(&self.image[..self.used], fields.name, &mut into[..fields.block_bytes()]);
        if cfg!(any(feature = "verify", test)) {
            self.check_pair(&fields, &into[..fields.block_bytes()]);
        }
        self.used = HEADER_BYTES;
        self.count = 0;
        self.is_extended = false;
        fields
    }

    /// Decodes the block that was just encoded, and asserts that it matches. O(n).
    fn check_pair(&self, fields: &BlockFields, block: &[u8]) {
        let mut room = vec![0; self.image.len()];
        let payload = strip(block, fields, &mut room).expect("a block that was written is whole");
        assert_eq!(crate::format::probe(block), crate::format::Probe::Header(*fields));
        let mut decoder = Decoder::default();
        let Decoded { records, malformed } = decoder.decode(fields, payload);
        assert_eq!(malformed, None, "a record that was written can be read");
        assert!(
            records.last().is_none_or(|last| last.stamp == self.last),
            "the last record read is the last taken"
        );
    }
}

/// Encodes a record. It copies the whole body, which is faster than a copy of varying length; the
/// next record overwrites the padding.
#[inline]
fn encode(record: &LogRecord, time_delta: u32, into: &mut [u8]) {
    let Command { session, kind, reserved, len, client_seq, ref body, received } = record.command;
    let head = RecordHead {
        len: len as u8,
        extension_bytes: extension_bytes(record) as u8,
        kind,
        reserved,
        session: session.0.into(),
        time_delta: time_delta.into(),
        client_seq: client_seq.0.into(),
    };
    into[..RECORD_HEAD_BYTES].copy_from_slice(head.as_bytes());
    into[RECORD_HEAD_BYTES..][..COMMAND_BODY_BYTES].copy_from_slice(body);
    let extension = &mut into[RECORD_HEAD_BYTES + usize::from(len)..][..LogRecord::EXTENSION_BYTES];
    extension.copy_from_slice(received.as_bytes());
}

#[inline]
fn extension_bytes(record: &LogRecord) -> usize {
    record.as_stored().len() - LogRecord::BASE_BYTES
}

/// Copies a block's bytes into its sectors after their stamps, and zeroes the rest.
fn stamp(image: &[u8], name: BlockName, block: &mut [u8]) {
    let stamp = SectorStamp::new(name);
    // One fill of the end is cheaper than one for each sector.
    block[image.len() / SECTOR_ROOM_BYTES * SECTOR_BYTES..].fill(0);
    let (sectors, _) = block.as_chunks_mut::<SECTOR_BYTES>();
    assert!(image.len() <= sectors.len() * SECTOR_ROOM_BYTES, "a block has room for its image");
    let (whole, rest) = image.as_chunks::<SECTOR_ROOM_BYTES>();
    for (sector, piece) in sectors.iter_mut().zip(whole) {
        sector[STAMP_BYTES..].copy_from_slice(piece);
    }
    if let Some(sector) = sectors.get_mut(whole.len()) {
        sector[STAMP_BYTES..][..rest.len()].copy_from_slice(rest);
    }
    sectors.iter_mut().for_each(|sector| stamp.put(sector));
}

/// What is wrong with a block whose header is good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// Some sectors were written as part of another block, or never.
    Torn { sectors: usize },
    /// Every sector has the block's stamp, but the payload checksum is wrong.
    Rotten,
}

/// Removes the sector stamps and verifies the checksum. Returns the records' bytes, within `room`.
pub(crate) fn strip<'a>(
    block: &[u8],
    fields: &BlockFields,
    room: &'a mut [u8],
) -> Result<&'a [u8], Damage> {
    assert_eq!(block.len(), fields.block_bytes(), "a block is as long as its header says");
    let stamp = SectorStamp::new(fields.name);
    let (sectors, _) = block.as_chunks::<SECTOR_BYTES>();
    let torn = sectors.iter().filter(|&sector| SectorStamp::of(sector) != stamp).count();
    if torn > 0 {
        return Err(Damage::Torn { sectors: torn });
    }
    let used = HEADER_BYTES + fields.payload_bytes as usize;
    let (pieces, _) = room.as_chunks_mut::<SECTOR_ROOM_BYTES>();
    for (sector, piece) in sectors.iter().zip(pieces).take(used.div_ceil(SECTOR_ROOM_BYTES)) {
        piece.copy_from_slice(&sector[STAMP_BYTES..]);
    }
    let payload = &room[HEADER_BYTES..used];
    if checksum(payload) == fields.payload_crc { Ok(payload) } else { Err(Damage::Rotten) }
}
