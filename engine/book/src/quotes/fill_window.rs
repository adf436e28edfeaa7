//! The fills of an account within a sliding window of time, in bounded memory.
//!
//! Invariants: a fill never leaves early. Beyond [`EXACT_MAX`] instants it may leave late, by up to
//! one of the window's [`SLICES`].
//! Not here: the limits (protection.rs).

use alloc::collections::VecDeque;
use gavel_types::{Nanos, Qty, Side};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// Up to this many instants are kept apart.
const EXACT_MAX: usize = 64;
/// Beyond that, the fills of one such part of the window share a row.
const SLICES: u64 = 64;
/// A window touches one slice more than it has.
pub(super) const ROWS_MAX: usize = EXACT_MAX + SLICES as usize + 1;

/// Quantities are counted with this many decimals, the most that a symbol can have.
pub(super) const SCALE: u8 = 18;

/// Fills that leave the window together. It is also a row of a snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Fills {
    /// The sums wrap, which they can do only far above the highest limit.
    pub(super) bought: u128,
    pub(super) sold: u128,
    pub(super) count: u64,
    /// The time of the newest.
    pub(super) time: Nanos,
}

impl Fills {
    pub(super) fn one(side: Side, qty: Qty, qty_scale: u8, time: Nanos) -> Self {
        let qty = u128::from(qty.0) * 10_u128.pow(u32::from(SCALE - qty_scale));
        let (bought, sold) = if side == Side::Buy { (qty, 0) } else { (0, qty) };
        Self { bought, sold, count: 1, time }
    }

    pub(super) fn volume(&self) -> u128 {
        self.bought.wrapping_add(self.sold)
    }

    pub(super) fn net(&self) -> u128 {
        self.bought.wrapping_sub(self.sold).cast_signed().unsigned_abs()
    }

    fn add(&mut self, newer: &Self) {
        self.bought = self.bought.wrapping_add(newer.bought);
        self.sold = self.sold.wrapping_add(newer.sold);
        self.count = self.count.wrapping_add(newer.count);
        self.time = newer.time;
    }

    fn subtract(&mut self, older: &Self) {
        self.bought = self.bought.wrapping_sub(older.bought);
        self.sold = self.sold.wrapping_sub(older.sold);
        self.count = self.count.wrapping_sub(older.count);
    }
}

#[derive(Debug)]
pub(super) struct FillWindow {
    /// Oldest first.
    rows: VecDeque<Fills>,
    sum: Fills,
}

impl FillWindow {
    pub(super) fn new() -> Self {
        Self { rows: VecDeque::with_capacity(ROWS_MAX), sum: Fills::default() }
    }

    pub(super) fn rows(&self) -> &VecDeque<Fills> {
        &self.rows
    }

    pub(super) fn clear(&mut self) {
        self.rows.clear();
        self.sum = Fills::default();
    }

    /// Appends a row that is newer than all others.
    pub(super) fn push(&mut self, row: Fills) {
        self.rows.push_back(row);
        self.sum.add(&row);
    }

    /// Counts a fill, and returns the sum of the window that ends with it.
    pub(super) fn count(&mut self, fill: Fills, window_ns: u64) -> Fills {
        while let Some(old) = self.rows.pop_front_if(|it| fill.time.since(it.time) >= window_ns) {
            self.sum.subtract(&old);
        }
        let unit_ns = if self.rows.len() < EXACT_MAX { 1 } else { window_ns.div_ceil(SLICES) };
        match self.rows.back_mut().filter(|it| it.time.0 / unit_ns == fill.time.0 / unit_ns) {
            Some(newest) => {
                newest.add(&fill);
                self.sum.add(&fill);
            }
            None => self.push(fill),
        }
        self.sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_fill_counts_for_its_window_and_at_most_a_slice_more(
            window_ns in 1..3_000_u64,
            gaps in prop::collection::vec(prop_oneof![30 => 0..12_u64, 1 => 0..900_u64], 1..900),
        ) {
            let mut window = FillWindow::new();
            let mut times = Vec::new();
            let mut now = 0;
            for gap in gaps {
                now += gap;
                times.push(now);
                let sum = window.count(Fills::one(Side::Buy, Qty(1), SCALE, Nanos(now)), window_ns);
                let within = |ns| times.iter().filter(|it| now - **it < ns).count() as u64;
                let most = within(window_ns + window_ns.div_ceil(SLICES));
                prop_assert!((within(window_ns)..=most).contains(&sum.count));
                prop_assert!(times.len() > EXACT_MAX || sum.count == within(window_ns));
                prop_assert_eq!(sum.volume(), u128::from(sum.count));
                prop_assert!(window.rows().len() <= ROWS_MAX);
            }
        }
    }
}
