//! The indexes by which orders and levels refer to a symbol's book, and to one of its four ladders.

use gavel_types::Side;
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// The index of a symbol's book.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(transparent)]
pub(crate) struct BookIndex(pub(crate) u32);

impl BookIndex {
    /// Stands for "no book".
    pub(crate) const NONE: Self = Self(u32::MAX);

    #[inline(always)]
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// The index of a ladder within a symbol's book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(transparent)]
pub(crate) struct LadderIndex(u32);

pub(crate) const BIDS: LadderIndex = LadderIndex(0);
pub(crate) const ASKS: LadderIndex = LadderIndex(1);
pub(crate) const BUY_STOPS: LadderIndex = LadderIndex(2);
pub(crate) const SELL_STOPS: LadderIndex = LadderIndex(3);

impl LadderIndex {
    pub(crate) const ALL: [Self; 4] = [BIDS, ASKS, BUY_STOPS, SELL_STOPS];

    #[inline(always)]
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }

    /// The next ladder, if this is not the last.
    pub(crate) fn next(self) -> Option<Self> {
        Self::ALL.get(self.index() + 1).copied()
    }
}

/// The ladder of a side's resting orders.
#[inline]
pub(crate) const fn resting(side: Side) -> LadderIndex {
    // Branch-free: a branch on the side would be mispredicted half the time.
    LadderIndex(BIDS.0 + side.code() as u32 - Side::Buy.code() as u32)
}

/// The ladder of a side's untriggered stop orders.
#[inline]
pub(crate) const fn waiting(side: Side) -> LadderIndex {
    LadderIndex(BUY_STOPS.0 + resting(side).0)
}

/// Identifies a ladder across all symbols.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LadderId(u32);

impl LadderId {
    #[inline(always)]
    pub(crate) const fn of(place: BookIndex, which: LadderIndex) -> Self {
        Self(place.0 * 4 + which.0)
    }

    /// The symbol's book.
    #[inline(always)]
    pub(crate) fn book(self) -> BookIndex {
        BookIndex(self.0 / 4)
    }

    /// The ladder in that book.
    #[inline(always)]
    pub(crate) fn which(self) -> LadderIndex {
        LadderIndex(self.0 % 4)
    }

    /// A number that is unique to this ladder.
    #[inline(always)]
    pub(crate) fn number(self) -> u32 {
        self.0
    }
}
