//! Encodes records into a block, and decodes a block into records.
//!
//! Inputs -> outputs: records, one by one -> a block's bytes with stamps and checks; a block's
//! bytes -> what is wrong with it, or its records.
//! Invariants: the records of a block share one term, have consecutive indexes, and times that
//! never fall; no unit within a block begins as a header does, whatever clients wrote; what was
//! encoded decodes to the same (checked at once with feature `verify`).
//! Limits: one block; no allocation after construction.
//! Not here: when a block is closed, and where it goes (journal.rs); which block belongs where
//! (recovery).

use crate::format::{
    BlockFields, BlockKind, BlockName, DurableMark, HEADER_BYTES, MAGIC, RECORD_HEAD_BYTES,
    RecordHead, SECTOR_BYTES, SECTOR_ROOM_BYTES, STAMP_BYTES, SectorStamp, TRUNCATION_BYTES,
    TruncationBytes, TruncationFields, UNIT_BYTES, UNIT_ROOM_BYTES, record_room_bytes,
};
use alloc::boxed::Box;
use alloc::vec;
use gavel_types::limits::COMMAND_BODY_BYTES;
use gavel_types::{Command, Index, LogRecord, Nanos, SeqNo, SessionSlot, Stamp};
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
    /// The block without sector stamps: space for the header, the records, and a body to spare.
    image: Box<[u8]>,
    /// The number of bytes of `image` that the current block may use.
    limit: usize,
    used: usize,
    count: u32,
    first: Stamp,
    last: Stamp,
}

impl BlockBuilder {
    /// Creates a builder of blocks of up to `block_bytes_max` bytes, for a log that ends at `last`.
    pub(crate) fn new(block_bytes_max: usize, last: Stamp) -> Self {
        let bytes = HEADER_BYTES + record_room_bytes(block_bytes_max);
        let image = vec![0; bytes + COMMAND_BODY_BYTES].into_boxed_slice();
        Self { image, limit: HEADER_BYTES, used: HEADER_BYTES, count: 0, first: last, last }
    }

    /// Begins a block of at most `block_bytes` bytes.
    ///
    /// # Panics
    /// If the previous block has records and was not closed.
    pub(crate) fn begin(&mut self, block_bytes: usize) {
        assert_eq!(self.count, 0, "a block is closed before the next begins");
        self.limit = HEADER_BYTES + record_room_bytes(block_bytes);
        assert!(self.limit <= self.image.len(), "a block is no larger than the largest");
        self.used = HEADER_BYTES;
    }

    pub(crate) fn count(&self) -> u32 {
        self.count
    }

    /// Takes a record if it fits: if there is room, its term is the block's, its time is not too
    /// far from the block's first, and no unit would look like a block of its own. The first record
    /// of a block always fits.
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
        let end = self.used + RECORD_HEAD_BYTES + usize::from(record.command.len);
        let delta = u32::try_from(time.since(self.first.time));
        let (true, true, Ok(delta)) = (end <= self.limit, term == self.first.term, delta) else {
            assert!(self.count > 0, "the first record fits in any block");
            return false;
        };
        encode(record, delta, &mut self.image[self.used..]);
        if self.feigns_header(end) {
            assert!(self.count > 0, "the first record ends before the second unit begins");
            return false;
        }
        self.used = end;
        self.count += 1;
        self.last = record.stamp;
        true
    }

    /// True if the bytes up to `end` complete a unit's first word, and that word is the header
    /// magic. Client data may lie there. Old blocks stay in recycled segments, so recovery, which
    /// looks for headers beyond the log's end, could find a header that a client forged.
    #[inline]
    fn feigns_header(&self, end: usize) -> bool {
        let unit = end / UNIT_ROOM_BYTES * UNIT_ROOM_BYTES;
        let word = unit..unit + MAGIC.len();
        // Check the word only for the record that completes it. Units are longer than records, so a
        // record completes at most one such word.
        self.used < word.end && word.end <= end && unit > 0 && self.image[word] == MAGIC
    }

    /// The last record taken, or truncated to.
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
        (self.first, self.last) = (last, last);
        self.used += TRUNCATION_BYTES;
        let bytes = TruncationBytes::from(truncation);
        self.image[HEADER_BYTES..self.used].copy_from_slice(bytes.as_bytes());
        self.finish(BlockKind::Truncation, frame, into)
    }

    /// Closes the block (a seal if no record was taken) and writes it to the head of `into`.
    ///
    /// # Panics
    /// If the block is larger than `into`.
    pub(crate) fn close(&mut self, frame: &BlockFrame, into: &mut [u8]) -> BlockFields {
        let kind = if self.count == 0 { BlockKind::Seal } else { BlockKind::Data };
        self.finish(kind, frame, into)
    }

    fn finish(&mut self, kind: BlockKind, frame: &BlockFrame, into: &mut [u8]) -> BlockFields {
        let sealed = self.count == 0;
        let records = &self.image[HEADER_BYTES..self.used];
        let fields = BlockFields {
            name: frame.name,
            kind,
            term: if sealed { self.last.term } else { self.first.term },
            first_index: if sealed { self.last.index.next() } else { self.first.index },
            count: self.count,
            payload_bytes: records.len() as u32,
            time_base: if sealed { self.last.time } else { self.first.time },
            durable: frame.durable,
            commit: frame.commit,
            chain: frame.chain,
            payload_crc: crc32c::crc32c(records),
        };
        let header = fields.header();
        assert_eq!(header.fields(), Some(fields), "a block that is issued holds together");
        self.image[..HEADER_BYTES].copy_from_slice(header.as_bytes());
        stamp(&self.image[..self.used], fields.name, &mut into[..fields.block_bytes()]);
        if cfg!(any(feature = "verify", test)) {
            self.check_pair(&fields, &into[..fields.block_bytes()]);
        }
        self.used = HEADER_BYTES;
        self.count = 0;
        fields
    }

    /// Decodes the block that was just encoded, and asserts that it matches. O(n).
    fn check_pair(&self, fields: &BlockFields, block: &[u8]) {
        let mut room = vec![0; self.image.len()];
        let payload = strip(block, fields, &mut room).expect("a block that was written is whole");
        assert_eq!(crate::format::probe(block), crate::format::Probe::Header(*fields));
        let mut last = None;
        let mut count = 0;
        for record in records(fields, payload) {
            last = Some(record.expect("a record that was written can be read").stamp);
            count += 1;
        }
        assert_eq!(count, fields.count, "as many records are read as were written");
        assert!(
            last.is_none_or(|last| last == self.last),
            "the last record read is the last taken"
        );
    }
}

/// Encodes a record. It copies the whole body, which is faster than a copy of varying length; the
/// next record overwrites the padding.
#[inline]
fn encode(record: &LogRecord, time_delta: u32, into: &mut [u8]) {
    let Command { session, kind, reserved, len, client_seq, ref body } = record.command;
    assert!(usize::from(len) <= COMMAND_BODY_BYTES, "a command's length is within its body");
    if cfg!(any(feature = "verify", test)) {
        assert!(record.command.is_padded(), "a body is zero after what is meant");
    }
    let head = RecordHead {
        len: len.into(),
        kind,
        reserved,
        session: session.0.into(),
        time_delta: time_delta.into(),
        client_seq: client_seq.0.into(),
    };
    into[..RECORD_HEAD_BYTES].copy_from_slice(head.as_bytes());
    into[RECORD_HEAD_BYTES..][..COMMAND_BODY_BYTES].copy_from_slice(body);
}

/// The first `len` of these bytes, padded with zeros. A mask is faster than a copy of varying
/// length, whose result the next read would have to wait for.
#[inline(always)]
fn padded(bytes: &[u8], len: usize) -> [u8; COMMAND_BODY_BYTES] {
    const WORDS: usize = COMMAND_BODY_BYTES / 8;
    static MASKS: [[u8; COMMAND_BODY_BYTES]; 2] = [[0xFF; _], [0; _]];
    let mut last;
    let whole = if bytes.len() >= COMMAND_BODY_BYTES {
        bytes
    } else {
        last = [0; COMMAND_BODY_BYTES];
        last[..bytes.len()].copy_from_slice(bytes);
        &last
    };
    let words = |it: &[u8]| <[u64; WORDS]>::read_from_prefix(it).expect("a body long").0;
    let (whole, mask) = (words(whole), words(&MASKS.as_flattened()[COMMAND_BODY_BYTES - len..]));
    let body: [u64; WORDS] = core::array::from_fn(|nth| whole[nth] & mask[nth]);
    zerocopy::transmute!(body)
}

/// Copies a block's bytes into its sectors after their stamps, and zeroes the rest.
fn stamp(image: &[u8], name: BlockName, block: &mut [u8]) {
    let stamp = SectorStamp::new(name);
    let mut pieces = image.chunks(SECTOR_ROOM_BYTES);
    for sector in block.chunks_exact_mut(SECTOR_BYTES) {
        stamp.put(sector);
        let piece = pieces.next().unwrap_or(&[]);
        let (used, rest) = sector[STAMP_BYTES..].split_at_mut(piece.len());
        used.copy_from_slice(piece);
        rest.fill(0);
    }
    assert!(pieces.next().is_none(), "a block has room for all of its image");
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
    let sectors = block.chunks_exact(SECTOR_BYTES);
    let torn = sectors.clone().filter(|sector| SectorStamp::of(sector) != stamp).count();
    if torn > 0 {
        return Err(Damage::Torn { sectors: torn });
    }
    let used = HEADER_BYTES + fields.payload_bytes as usize;
    let pieces = room.chunks_exact_mut(SECTOR_ROOM_BYTES).take(used.div_ceil(SECTOR_ROOM_BYTES));
    for (sector, piece) in sectors.zip(pieces) {
        piece.copy_from_slice(&sector[STAMP_BYTES..]);
    }
    let payload = &room[HEADER_BYTES..used];
    if crc32c::crc32c(payload) == fields.payload_crc { Ok(payload) } else { Err(Damage::Rotten) }
}

/// An undecodable record in a block with a good checksum, which means that the writer had a bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Malformed {
    /// The index that the record should have.
    pub(crate) index: Index,
}

/// The records of a block, from its stripped bytes.
pub(crate) fn records<'a>(fields: &BlockFields, payload: &'a [u8]) -> Records<'a> {
    let &BlockFields { term, first_index, time_base, count, .. } = fields;
    Records { payload, left: count, next: Stamp { index: first_index, term, time: time_base } }
}

/// Iterates over records. Ends after the first that is malformed.
pub(crate) struct Records<'a> {
    payload: &'a [u8],
    left: u32,
    /// Index and term of the next record, and the block's base time.
    next: Stamp,
}

impl Records<'_> {
    #[inline]
    fn take(&mut self) -> Option<LogRecord> {
        let (head, rest) = RecordHead::read_from_prefix(self.payload).ok()?;
        let len = usize::from(head.len.get());
        if len > COMMAND_BODY_BYTES {
            return None;
        }
        let (body, rest) = (padded(rest, len), rest.get(len..)?);
        // The payload must end exactly with the last record.
        if (self.left == 1) != rest.is_empty() {
            return None;
        }
        self.payload = rest;
        let time = Nanos(self.next.time.0.checked_add(u64::from(head.time_delta.get()))?);
        let record = LogRecord {
            stamp: Stamp { time, ..self.next },
            command: Command {
                session: SessionSlot(head.session.get()),
                kind: head.kind,
                reserved: head.reserved,
                len: head.len.get(),
                client_seq: SeqNo(head.client_seq.get()),
                body,
            },
        };
        self.next.index = self.next.index.next();
        Some(record)
    }
}

impl Iterator for Records<'_> {
    type Item = Result<LogRecord, Malformed>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.left == 0 {
            return None;
        }
        let Some(record) = self.take() else {
            self.left = 0;
            return Some(Err(Malformed { index: self.next.index }));
        };
        self.left -= 1;
        Some(Ok(record))
    }
}
