//! The format of a trade file: chunks, each a [`Head`] and then compressed [`Trade`] rows.
//!
//! Invariants: a head has a checksum of itself and one of its rows. All numbers are little endian.

use super::{Cursor, Trade};
use gavel_types::{FirmId, Index, SymbolId, TradingDay, TrdMatchId};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout};

/// Most trades and busts in a chunk.
pub const CHUNK_ROWS: usize = 512;
pub(super) const HEAD_BYTES: usize = size_of::<Head>();
/// Identifies a chunk's head. The last byte is the version of the format.
const MAGIC: [u8; 4] = *b"GVT\x01";

/// A position in the sequence of trades and busts, with a summary of those up to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(super) struct Mark {
    pub(super) index: Index,
    /// The highest trade id up to this position.
    pub(super) trade: TrdMatchId,
    pub(super) nth: u32,
    /// A digest of the register's busts at the last snapshot.
    pub(super) busts: u32,
    /// The latest trading day of any trade so far.
    pub(super) day: TradingDay,
    pub(super) reserved: [u8; 6],
}

impl Mark {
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
    pub(super) from: Mark,
    pub(super) to: Mark,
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
    pub(super) fn of(from: Mark, rows: &[Trade]) -> Self {
        let days = [TradingDay(u16::MAX), TradingDay(0)];
        let mut head = Self { magic: MAGIC, from, to: from, days, ..Self::new_zeroed() };
        for row in rows {
            head.filter.add_symbol(row.symbol);
            row.sides.iter().for_each(|side| head.filter.add_firm(side.firm));
            head.days = [head.days[0].min(row.day), head.days[1].max(row.day)];
            head.busts += u16::from(row.is_bust);
            let (trade, day) = (head.to.trade.max(row.id), head.to.day.max(row.day));
            head.to = Mark { index: row.index, nth: row.nth, trade, day, ..head.to };
        }
        Self { rows: rows.len() as u16, ..head }
    }

    /// Completes the head with both checksums and the size of `packed`, the compressed rows.
    pub(super) fn sealed(self, packed: &[u8]) -> Self {
        let (packed_bytes, body_crc) = (packed.len() as u32, crc32c::crc32c(packed));
        let head = Self { packed_bytes, body_crc, ..self };
        Self { crc: head.checksum(), ..head }
    }

    /// Parses a head; `None` if its length, magic or checksum is wrong.
    pub(super) fn read(bytes: &[u8]) -> Option<Self> {
        let head = Self::read_from_bytes(bytes).ok()?;
        (head.magic == MAGIC && head.crc == head.checksum()).then_some(head)
    }

    fn checksum(&self) -> u32 {
        crc32c::crc32c(&self.as_bytes()[size_of::<u32>()..])
    }
}
