//! A symbol's *grid*: its legal prices, numbered without gaps. A price's number is its *ticks*.
//!
//! Invariants: neighbouring prices have neighbouring ticks, whatever the tick table, so ladders are
//! as dense as with a single tick. No legal price has the ticks 0 or [`TOP`].
//! Not here: the bounds of prices (instrument/definition.rs); a change of the grid
//! (admin/redefine_instrument.rs).

use gavel_types::{Price, TICK_ROWS_MAX, TickRow, TickTable};

/// The ticks of [`Price::NULL`], which is above every price.
pub(crate) const TOP: u64 = u64::MAX >> 1;
/// Stands below every price, at the ticks 0.
pub(crate) const BOTTOM: Price = Price(i64::MIN);
/// The ticks of the price 0, where prices may be 0 or less.
const SIGNED_ZERO: u64 = 1 << 62;

/// Fast division by a fixed divisor, for dividends below 2^63.
///
/// Source: Granlund and Montgomery, Division by Invariant Integers using Multiplication, theorem
/// 4.2 with N = 63.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Divisor {
    factor: u64,
    shift: u32,
}

impl Divisor {
    pub(crate) fn new(by: u64) -> Self {
        let shift = (by - 1).bit_width();
        let factor = (1_u128 << (63 + shift)) / u128::from(by) + 1;
        Self { factor: factor as u64, shift }
    }

    #[inline]
    pub(crate) fn divide(self, dividend: u64) -> u64 {
        // Double the dividend, so that the quotient is in the product's upper half.
        let product = u128::from(dividend << 1) * u128::from(self.factor);
        (product >> 64) as u64 >> self.shift
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Grid {
    /// The tick, where there is no table.
    tick: u64,
    per_tick: Divisor,
    /// The ticks of the price 0.
    zero: u64,
    rows: usize,
    pub(crate) table: TickTable,
    /// By row of the table: how many steps its first price is from 0.
    firsts: [u64; TICK_ROWS_MAX],
}

impl Grid {
    /// `tick` must be positive, and `table` valid.
    pub(crate) fn new(Price(tick): Price, table: &TickTable, is_signed: bool) -> Self {
        let rows = table.rows().len();
        let mut firsts = [0; _];
        for (at, pair) in table.rows().windows(2).enumerate() {
            firsts[at + 1] =
                firsts[at] + ((pair[1].from.0 - pair[0].from.0) / pair[0].tick.0) as u64;
        }
        let tick = tick as u64;
        let zero = if is_signed { SIGNED_ZERO } else { 0 };
        Self { tick, per_tick: Divisor::new(tick), zero, rows, table: *table, firsts }
    }

    /// True if both number the same prices in the same way.
    pub(crate) fn is_alike(&self, other: &Self) -> bool {
        (self.tick, self.zero, self.table.rows()) == (other.tick, other.zero, other.table.rows())
    }

    /// The ticks of the highest price of the grid up to this one.
    #[inline]
    pub(crate) fn ticks(&self, price: Price) -> u64 {
        match price {
            Price::NULL => TOP,
            Price(0..) => self.zero + self.steps(price.0),
            BOTTOM => 0,
            _ => self.zero.saturating_sub(self.steps(-price.0 - 1) + 1),
        }
    }

    /// The ticks of the lowest price of the grid from this one on.
    pub(crate) fn ticks_up(&self, price: i64) -> u64 {
        self.ticks(Price(price.saturating_sub(1))) + 1
    }

    /// The price of these ticks. It wraps only beyond the highest price, and is then not legal.
    #[inline]
    pub(crate) fn price(&self, ticks: u64) -> Price {
        let steps = ticks.abs_diff(self.zero);
        let size =
            if self.rows == 0 { steps.wrapping_mul(self.tick) as i64 } else { self.size(steps) };
        Price(if ticks < self.zero { size.wrapping_neg() } else { size })
    }

    /// The first and the last absolute price that have the same tick as `size`, and that tick.
    pub(crate) fn stretch(&self, size: i64) -> (i64, i64, u64) {
        let (below, above) = self.table.rows().split_at(self.rows_through(size));
        let (from, tick) = below.last().map_or((0, self.tick), |it| (it.from.0, it.tick.0 as u64));
        (from, above.first().map_or(i64::MAX, |it| it.from.0), tick)
    }

    /// The whole steps from 0 to an absolute price.
    #[inline]
    fn steps(&self, size: i64) -> u64 {
        if self.rows == 0 { self.per_tick.divide(size as u64) } else { self.steps_by_table(size) }
    }

    #[inline(never)]
    fn steps_by_table(&self, size: i64) -> u64 {
        let at = self.rows_through(size) - 1;
        let TickRow { from, tick } = self.table.rows()[at];
        self.firsts[at] + ((size - from.0) / tick.0) as u64
    }

    fn rows_through(&self, size: i64) -> usize {
        self.table.rows().partition_point(|it| it.from.0 <= size)
    }

    /// The absolute price that is so many steps of the table from 0.
    #[inline(never)]
    fn size(&self, steps: u64) -> i64 {
        let at = self.firsts[..self.rows].partition_point(|first| *first <= steps) - 1;
        let TickRow { from, tick } = self.table.rows()[at];
        ((steps - self.firsts[at]) as i64).wrapping_mul(tick.0).wrapping_add(from.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_whole_quotients_for_every_tick_and_price() {
        let ticks = [1, 2, 3, 5, 7, 10, 100, 1_000, 10_000_000, (1 << 40) - 1, 1 << 62, i64::MAX];
        let mut dice = 1_u64;
        for tick in ticks.map(|tick| tick as u64) {
            let divisor = Divisor::new(tick);
            for n in 0..10_000_u64 {
                dice = dice.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                let near = (dice >> 40).wrapping_mul(tick) & (u64::MAX >> 1);
                for price in [n, dice >> 1, near, near.saturating_sub(1), i64::MAX as u64 - n] {
                    assert_eq!(divisor.divide(price), price / tick, "{price} / {tick}");
                }
            }
        }
    }
}
