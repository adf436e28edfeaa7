//! Limits on one firm's part of a table that all firms use, such as that of live orders.
//!
//! The default quota follows the table's free room, so it leaves some however many firms are
//! greedy: one firm alone gets three quarters, and two get three sevenths each. A fixed fraction
//! would let two firms fill the table.
//! Source: Choudhury and Hahne, Dynamic Queue Length Thresholds for Shared-Memory Packet Switches.

/// Under the default quota a firm holds at most this many places for each that is free.
const HELD_PER_FREE: u64 = 3;

/// A firm's quota of one table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quota {
    /// The firm may fill the table.
    Unlimited,
    /// The firm may hold up to three times as many places of the table as are still free.
    Default,
    /// The firm may hold this many places.
    Fixed(u32),
}

impl Quota {
    /// The quota for a field of [`crate::QuotaEntry`], where 0 means that none is set.
    #[must_use]
    #[inline]
    pub const fn of(set: u32, has_default: bool) -> Self {
        match (set, has_default) {
            (0, true) => Self::Default,
            (0, false) => Self::Unlimited,
            _ => Self::Fixed(set),
        }
    }

    /// True if a firm that has `held` places may take another of the `free` ones.
    #[must_use]
    #[inline]
    pub const fn admits(self, held: u32, free: u32) -> bool {
        match self {
            Self::Unlimited => true,
            Self::Default => (held as u64) < HELD_PER_FREE * free as u64,
            Self::Fixed(most) => held < most,
        }
    }

    /// The number of used places from which a table counts as *crowded*: three quarters of its
    /// size. Below that number, the default quota refuses nothing.
    #[must_use]
    #[inline]
    pub const fn crowded_from(capacity: u32) -> u32 {
        (capacity as u64 * HELD_PER_FREE).div_ceil(HELD_PER_FREE + 1) as u32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_share_refuses_a_lone_firm_exactly_when_the_table_is_crowded() {
        for capacity in 1..200 {
            let refused = (0..=capacity).find(|it| !Quota::Default.admits(*it, capacity - it));
            assert_eq!(refused, Some(Quota::crowded_from(capacity)));
        }
    }
}
