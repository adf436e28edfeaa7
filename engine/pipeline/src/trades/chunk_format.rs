//! The format of a trade file: chunks, each a [`Head`] and then compressed [`Trade`] rows.
//!
//! Invariants: a head has a checksum of itself and one of its rows. All numbers are little endian.

use super::{Cursor, Trade};
use crate::store_chunk_files::ChunkHead;
use alloc::borrow::ToOwned;
use alloc::vec::Vec;
use core::mem::offset_of;
use gavel_contract::Codec;
use gavel_delta::{Packer, Unpacker};
use gavel_types::{FirmId, Index, SymbolId, TradingDay, TrdMatchId};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// Most trades and busts in a chunk.
pub const CHUNK_ROWS: usize = 512;
pub(super) const HEAD_BYTES: usize = size_of::<Head>();
/// Identifies a chunk's head. The last byte is the version of the format.
const MAGIC: [u8; 4] = *b"GVT\x01";
/// In version 1 the rows are packed with the codec, in version 2 as differences.
const MAGIC_DELTAS: [u8; 4] = *b"GVT\x02";
/// Version 3 is as 2, with each row's multiplier and currency. It is used only if a row has one.
const MAGIC_CONTRACTS: [u8; 4] = *b"GVT\x03";
/// Version 4 is as 2, with whole rows. It is used only if a row has moved money.
const MAGIC_MONEY: [u8; 4] = *b"GVT\x04";
/// The length of a row in versions 1 and 2.
const SHORT_ROW_BYTES: usize = offset_of!(Trade, multiplier);

const _: () = assert!(SHORT_ROW_BYTES == 392);

fn row_bytes(magic: [u8; 4]) -> usize {
    match magic {
        MAGIC_MONEY => size_of::<Trade>(),
        MAGIC_CONTRACTS => offset_of!(Trade, funds),
        _ => SHORT_ROW_BYTES,
    }
}

/// A position in the sequence of trades and busts, with a summary of those up to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(super) struct StorePosition {
    pub(super) index: Index,
    /// The highest trade id up to this position.
    pub(super) trade: TrdMatchId,
    pub(super) nth: u32,
    /// A digest of the reference data's busts and of the number of transfers, at the last snapshot.
    pub(super) busts: u32,
    /// The latest trading day of any trade so far.
    pub(super) day: TradingDay,
    pub(super) reserved: [u8; 6],
}

impl StorePosition {
    pub(super) const START: Self = Self {
        index: Cursor::START.index,
        trade: TrdMatchId(0),
        nth: Cursor::START.nth,
        busts: 0,
        day: TradingDay(0),
        reserved: [0; 6],
    };

    pub(super) const fn cursor(&self) -> Cursor {
        Cursor { index: self.index, nth: self.nth }
    }
}

/// A Bloom filter, with one hash, of symbols and firms. It lets a search skip chunks.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct Filter {
    symbols: [u64; 16],
    firms: [u64; 8],
}

impl Filter {
    pub fn add_symbol(&mut self, symbol: SymbolId) {
        set(&mut self.symbols, symbol.0);
    }

    pub fn add_firm(&mut self, firm: FirmId) {
        set(&mut self.firms, firm.0);
    }

    /// False if something in `wanted` was never added to this filter.
    pub(super) fn may_have(&self, wanted: &Self) -> bool {
        self.as_bytes().iter().zip(wanted.as_bytes()).all(|(own, wanted)| own & wanted == *wanted)
    }
}

fn set(words: &mut [u64], id: u32) {
    // The modulus is odd, so that ids in steps of 100 or 1,024 spread over all bits.
    let bit = id as usize % (words.len() * 64 - 3);
    words[bit / 64] |= 1 << (bit % 64);
}

/// Describes a chunk, which holds every trade and bust after `from`, up to and including `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(super) struct Head {
    /// CRC-32C of the rest of the head.
    crc: u32,
    magic: [u8; 4],
    pub(super) from: StorePosition,
    pub(super) to: StorePosition,
    pub(super) filter: Filter,
    pub(super) packed_bytes: u32,
    /// CRC-32C of the compressed rows.
    pub(super) body_crc: u32,
    pub(super) rows: u16,
    pub(super) busts: u16,
    /// The earliest and the latest trading day of the rows.
    pub(super) days: [TradingDay; 2],
}

const _: () = assert!(HEAD_BYTES == 280);

impl Head {
    /// The head of these rows, without checksums and size.
    pub(super) fn of(from: StorePosition, rows: &[Trade]) -> Self {
        let days = [TradingDay(u16::MAX), TradingDay(0)];
        let mut head = Self { magic: MAGIC, from, to: from, days, ..Self::new_zeroed() };
        for row in rows {
            head.filter.add_symbol(row.symbol);
            row.sides.iter().for_each(|side| head.filter.add_firm(side.firm));
            head.days = [head.days[0].min(row.day), head.days[1].max(row.day)];
            head.busts += u16::from(row.is_bust);
            let trade = head.to.trade.max(row.id);
            let day = head.to.day.max(row.day);
            head.to = StorePosition { index: row.index, nth: row.nth, trade, day, ..head.to };
        }
        Self { rows: rows.len() as u16, ..head }
    }

    /// Packs the rows. Returns the head with its checksums and size, and the whole chunk.
    pub(super) fn sealed(
        self,
        rows: &[Trade],
        as_deltas: bool,
        codec: &mut impl Codec,
    ) -> (Self, Vec<u8>) {
        let mut packed = Vec::new();
        let has_contracts = rows.iter().any(|it| it.multiplier != 0 || it.currency.0 != [0; 8]);
        let magic = match rows.iter().any(Trade::has_money) {
            true => MAGIC_MONEY,
            false if has_contracts => MAGIC_CONTRACTS,
            false if as_deltas => MAGIC_DELTAS,
            false => MAGIC,
        };
        if magic == MAGIC {
            let short: Vec<_> = rows.iter().map(|it| &it.as_bytes()[..SHORT_ROW_BYTES]).collect();
            codec.pack(&short.concat(), &mut packed);
        } else {
            pack_deltas(rows, row_bytes(magic), &mut packed);
        }
        let packed_bytes = packed.len() as u32;
        let body_crc = crc32c::crc32c(&packed);
        let head = Self { magic, packed_bytes, body_crc, ..self };
        let head = Self { crc: head.checksum(), ..head };
        (head, [head.as_bytes(), &packed].concat())
    }

    /// The rows of this head's chunk; `None` if `packed` is not its body.
    pub(super) fn unpack(&self, packed: &[u8], codec: &mut impl Codec) -> Option<Vec<Trade>> {
        let row_bytes = row_bytes(self.magic);
        let raw_bytes = usize::from(self.rows) * row_bytes;
        let mut raw = Vec::new();
        if crc32c::crc32c(packed) != self.body_crc {
            return None;
        }
        match self.magic {
            MAGIC_DELTAS | MAGIC_MONEY | MAGIC_CONTRACTS => {
                raw.resize(raw_bytes, 0);
                Unpacker::default().unpack(packed, &mut raw)?;
            }
            _ => codec.unpack(packed, raw_bytes, &mut raw).ok()?,
        }
        let mut whole = [0; size_of::<Trade>()];
        let read = |row: &[u8]| {
            whole[..row_bytes].copy_from_slice(row.get(..row_bytes)?);
            Trade::try_read_from_bytes(&whole).ok()
        };
        raw.chunks(row_bytes).map(read).collect()
    }

    /// Parses a head; `None` if its length, magic or checksum is wrong.
    pub(super) fn read(bytes: &[u8]) -> Option<Self> {
        let head = Self::read_from_bytes(bytes).ok()?;
        let is_known = [MAGIC, MAGIC_DELTAS, MAGIC_CONTRACTS, MAGIC_MONEY].contains(&head.magic);
        (is_known && head.crc == head.checksum()).then_some(head)
    }

    fn checksum(&self) -> u32 {
        crc32c::crc32c(&self.as_bytes()[size_of::<u32>()..])
    }
}

impl ChunkHead for Head {
    const BYTES: usize = HEAD_BYTES;

    fn parse(bytes: &[u8]) -> Option<Self> {
        if bytes[offset_of!(Head, magic)] == MAGIC[0] { Self::read(bytes) } else { None }
    }

    fn body_bytes(&self) -> usize {
        self.packed_bytes as usize
    }

    fn body_crc(&self) -> u32 {
        self.body_crc
    }
}

/// Packs a row's numbers against the other rows', a side against those of its session, and a name
/// against those of its id, so that a chunk has each name about once.
fn pack_deltas(rows: &[Trade], row_bytes: usize, into: &mut Vec<u8>) {
    const SESSIONS: usize = 47;
    const SYMBOLS: usize = 47;
    const FIRMS: usize = 31;
    let mut packer = Packer::new(0);
    for row in rows {
        let bytes = row.as_bytes();
        packer.put(0, &bytes[..offset_of!(Trade, sides)]);
        for side in &row.sides {
            let id = u128::from_le_bytes(side.session.0);
            packer.put(2 + (id ^ (id >> 64)) as usize % SESSIONS, side.as_bytes());
        }
        packer.put(1, &bytes[offset_of!(Trade, cum_qty)..offset_of!(Trade, symbol_name)]);
        packer.put(2 + SESSIONS + row.symbol.0 as usize % SYMBOLS, &row.symbol_name.0);
        for (side, name) in row.sides.iter().zip(&row.firm_names) {
            packer.put(2 + SESSIONS + SYMBOLS + side.firm.0 as usize % FIRMS, &name.0);
        }
        if row_bytes > SHORT_ROW_BYTES {
            packer.put(2 + SESSIONS + SYMBOLS + FIRMS, &bytes[SHORT_ROW_BYTES..row_bytes]);
        }
    }
    packer.packed().clone_into(into);
}
