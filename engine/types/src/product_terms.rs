//! A *product*: the terms of an instrument that go beyond [`crate::DefineSymbol`].
//!
//! Invariants: the layouts are part of the log format. All zeros mean that nothing is set.
//! Limits: [`TICK_ROWS_MAX`].

use crate::{Funding, Name, Nanos, Price, Qty};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// The most rows of a tick table. Those of RTS 11 have up to 19.
pub const TICK_ROWS_MAX: usize = 25;

/// The tick of the prices from `from` up to the next row's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct TickRow {
    pub from: Price,
    pub tick: Price,
}

/// Ticks by price. A price below zero has the tick of its absolute value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct TickTable {
    pub name: Name<32>,
    rows: [TickRow; TICK_ROWS_MAX],
}

impl TickTable {
    /// A table of these rows.
    ///
    /// # Errors
    /// What is wrong with the rows, as a clause.
    pub fn new(name: &str, rows: &[TickRow]) -> Result<Self, &'static str> {
        let mut table = Self { name: Name::cut(name), ..Self::default() };
        table.rows.get_mut(..rows.len()).ok_or("it has more than 25 rows")?.copy_from_slice(rows);
        let joins = |pair: &[TickRow]| pair.iter().all(|it| pair[1].from.0 % it.tick.0 == 0);
        if rows.first().is_none_or(|it| it.from != Price(0)) {
            Err("its first row must begin at 0")
        } else if rows.iter().any(|it| it.tick < Price(1)) {
            Err("every tick must be above 0")
        } else if !rows.is_sorted_by(|a, b| a.from < b.from) {
            Err("its rows must begin at rising prices")
        } else if !rows.windows(2).all(joins) {
            Err("each row must begin at a multiple of its own tick and of the one before")
        } else {
            Ok(table)
        }
    }

    /// The table of RTS 11 for a liquidity band, from `rts11-1` to `rts11-6`.
    #[must_use]
    pub fn built_in(name: &str) -> Option<Self> {
        let [band @ b'1'..=b'6'] = name.strip_prefix("rts11-")?.as_bytes() else { return None };
        // The series 0.0001, 0.0002, 0.0005, 0.001 and so on.
        let series = |nth: usize| Price([1, 2, 5][nth % 3] * 10_i64.pow(5 + nth as u32 / 3));
        let rows: [_; 19] = core::array::from_fn(|row| TickRow {
            from: if row == 0 { Price(0) } else { series(row + 8) },
            tick: series((row + 3).saturating_sub(usize::from(band - b'0'))),
        });
        Self::new(name, &rows).ok()
    }

    /// The rows, ascending; none for an instrument with a single tick.
    #[must_use]
    pub fn rows(&self) -> &[TickRow] {
        &self.rows[..self.rows.iter().take_while(|it| it.tick != Price(0)).count()]
    }

    /// True for no table, and for one that [`Self::new`] makes.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        Self::new(self.name.as_str(), self.rows()).unwrap_or_default() == *self
    }

    /// The greatest step of which all legal prices are multiples. It is the definition's `tick`.
    #[must_use]
    pub fn unit(&self) -> Option<Price> {
        self.rows().iter().map(|it| it.tick.0 as u128).reduce(gcd).map(|it| Price(it as i64))
    }

    /// The tick of which this price must be a multiple; `None` without rows.
    #[must_use]
    pub fn tick_at(&self, price: Price) -> Option<Price> {
        self.rows().iter().rfind(|it| it.from.0 <= price.0.saturating_abs()).map(|it| it.tick)
    }
}

/// As in `0.01 from 0, 0.05 from 10`.
impl core::fmt::Display for TickTable {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        self.rows().iter().enumerate().try_for_each(|(nth, row)| {
            let comma = if nth == 0 { "" } else { ", " };
            write!(f, "{comma}{} from {}", row.tick.decimal(), row.from.decimal())
        })
    }
}

fn gcd(a: u128, b: u128) -> u128 {
    if b == 0 { a } else { gcd(b, a % b) }
}

/// What one unit of an instrument is, and how little of it an order may have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct Contract {
    /// When the instrument closes for good (UTC); 0 for never.
    pub expires: Nanos,
    /// ContractMultiplier (FIX tag 231) in units of 10^-9; 0 for one.
    pub multiplier: u64,
    /// The least quantity of an order.
    pub qty_min: Qty,
    /// The least value of an order, in units of 10^-9 of the currency.
    pub value_min: u64,
    /// Currency (FIX tag 15) of prices and values; empty for none.
    pub currency: Name<8>,
    pub funding: Funding,
}

impl Contract {
    /// The fraction, in lowest terms, by which price times quantity becomes a value; `None` if its
    /// denominator has more than 64 bits.
    #[must_use]
    pub fn fraction(&self, qty_scale: u8) -> Option<(u64, u64)> {
        let above = if self.multiplier == 0 { 1_000_000_000 } else { self.multiplier.into() };
        let below = 10_u128.checked_pow(9 + u32::from(qty_scale))?;
        let common = gcd(above, below);
        Some(((above / common) as u64, (below / common).try_into().ok()?))
    }
}

/// An instrument's contract and tick table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct Product {
    pub contract: Contract,
    pub ticks: TickTable,
}
