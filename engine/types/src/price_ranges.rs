//! Price ranges: the guards of an instrument that go beyond [`crate::SetBands`].
//!
//! Invariants: the layouts are part of the log format. All zeros mean that nothing is set.

use crate::Price;
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// How far a price may be from a range's middle: a distance if positive, millionths of the middle
/// if negative, and any distance if 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(transparent)]
pub struct Width(pub i64);

impl Width {
    pub const ANY: Self = Self(0);

    #[must_use]
    #[inline]
    pub fn of_millionths(millionths: u32) -> Self {
        Self(-i64::from(millionths))
    }

    /// The distance that is allowed around `middle`, rounded down; `None` for any.
    #[must_use]
    #[inline]
    pub fn around(self, middle: Price) -> Option<i64> {
        let size = middle.0.unsigned_abs();
        let millionths = self.0.unsigned_abs();
        // A division of 128 bits is a call, and takes as long as a whole order.
        let wide = || u128::from(size) * u128::from(millionths) / 1_000_000;
        let share = || size.checked_mul(millionths).map_or_else(wide, |it| (it / 1_000_000).into());
        match self.0 {
            0 => None,
            1.. => Some(self.0),
            _ => Some(share().try_into().unwrap_or(i64::MAX)),
        }
    }
}

/// An instrument's ranges, and the auctions that they begin or extend.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct Ranges {
    /// The static range, around the last auction's price or else the reference price.
    pub fixed: Width,
    /// The range around the last price outside which a timed auction is extended.
    pub extension: Width,
    /// A secret from which the random ends of calls are drawn.
    pub seed: u64,
    /// The dynamic range in millionths of the last price. It replaces the bands' distance.
    pub dynamic_millionths: u32,
    /// The least length of a timed call; 0 for [`Ranges::CALL_S`].
    pub call_s: u16,
    /// Leaving a range begins a volatility auction.
    pub interrupts: bool,
    /// Must be zero.
    pub reserved: u8,
}

impl Ranges {
    pub const CALL_S: u16 = 120;

    /// The dynamic range of an instrument whose bands have this `distance`.
    #[must_use]
    #[inline]
    pub fn dynamic(&self, distance: Price) -> Width {
        match self.dynamic_millionths {
            0 => Width(distance.0),
            millionths => Width::of_millionths(millionths),
        }
    }
}
