//! Decodes a block's payload into its records.
//!
//! Invariants: no payload causes a panic; a record has the index and the term that the header
//! gives it, and a body that is zero after its length.
//! Limits: the memory grows to the records of the largest block.
//! Not here: stamps and checksums (block.rs).

use crate::format::{BlockFields, BlockKind, RecordHead};
use alloc::vec::Vec;
use gavel_delta::Unpacker;
use gavel_types::limits::COMMAND_BODY_BYTES;
use gavel_types::{Command, Index, LogRecord, Nanos, SeqNo, SessionSlot, Stamp};
use zerocopy::{FromBytes, FromZeros, IntoBytes};

const RECORD_BYTES: usize = size_of::<LogRecord>();

/// The records of a block.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Decoded<'a> {
    pub(crate) records: &'a [LogRecord],
    /// The index of an undecodable record after `records`. With a good checksum, it means that the
    /// writer had a bug.
    pub(crate) malformed: Option<Index>,
}

/// The memory in which blocks are decoded.
#[derive(Debug, Default)]
pub(crate) struct Decoder {
    unpacker: Unpacker,
    /// The first `good` are those of the last block.
    records: Vec<LogRecord>,
    good: usize,
}

impl Decoder {
    pub(crate) fn decode(&mut self, fields: &BlockFields, payload: &[u8]) -> Decoded<'_> {
        let count = fields.count as usize;
        self.records.resize(self.records.len().max(count), LogRecord::new_zeroed());
        let records = &mut self.records[..count];
        let good = if fields.kind != BlockKind::Packed {
            decode_plain(fields, payload, records)
        } else if self
            .unpacker
            .unpack_padded(payload, records.as_mut_bytes(), RECORD_BYTES)
            .is_some()
        {
            let is_good = |(index, it): &(u64, &LogRecord)| {
                (it.stamp.index.0, it.stamp.term) == (*index, fields.term) && it.command.is_padded()
            };
            (fields.first_index.0..).zip(&*records).take_while(is_good).count()
        } else {
            0
        };
        let malformed = (good < count).then(|| Index(fields.first_index.0 + good as u64));
        self.good = good;
        Decoded { records: self.last_block(), malformed }
    }

    /// The records that were decoded last.
    pub(crate) fn last_block(&self) -> &[LogRecord] {
        &self.records[..self.good]
    }

    pub(crate) fn clear(&mut self) {
        self.good = 0;
    }
}

/// Fills `records` from a payload that is not packed, and returns how many of them are good.
fn decode_plain(fields: &BlockFields, mut payload: &[u8], records: &mut [LogRecord]) -> usize {
    let count = records.len();
    for (nth, place) in records.iter_mut().enumerate() {
        let index = Index(fields.first_index.0 + nth as u64);
        match take(&mut payload, Stamp { index, term: fields.term, time: fields.time_base }) {
            // The payload must end exactly with the last record.
            Some(record) if payload.is_empty() == (nth + 1 == count) => *place = record,
            _ => return nth,
        }
    }
    count
}

/// Takes the first record of a payload. `base` has its index and term, and the block's time.
#[inline]
fn take(payload: &mut &[u8], base: Stamp) -> Option<LogRecord> {
    let (head, rest) = RecordHead::read_from_prefix(payload).ok()?;
    let len = Some(usize::from(head.len)).filter(|len| *len <= COMMAND_BODY_BYTES)?;
    let (extension, after) = rest.get(len..)?.split_at_checked(head.extension_bytes.into())?;
    *payload = after;
    let received = match extension {
        [] => Nanos(0),
        _ => Nanos::read_from_bytes(extension).ok()?,
    };
    let time = Nanos(base.time.0.checked_add(u64::from(head.time_delta.get()))?);
    let command = Command {
        session: SessionSlot(head.session.get()),
        kind: head.kind,
        reserved: head.reserved,
        len: head.len.into(),
        client_seq: SeqNo(head.client_seq.get()),
        body: padded(rest, len),
        received,
    };
    Some(LogRecord { stamp: Stamp { time, ..base }, command })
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
    let whole = words(whole);
    let mask = words(&MASKS.as_flattened()[COMMAND_BODY_BYTES - len..]);
    let body: [u64; WORDS] = core::array::from_fn(|nth| whole[nth] & mask[nth]);
    zerocopy::transmute!(body)
}
