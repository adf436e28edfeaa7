//! The regime under which records are applied: the venue's limits and the version of the rules.
//!
//! Inputs -> outputs: none; AdminStart, the record that begins each leader's term, holds the
//! regime, so that replay produces the same reports as the original run.
//! Not here: the rules themselves; the limits that a node was given (the Plan).

use crate::limits::OPERATORS_MAX;
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// The machine's capacity limits. From one start to the next they may only grow.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct VenueLimits {
    /// Most live orders.
    pub orders_max: u32,
    /// Most price levels of one side of one symbol.
    pub levels_max: u32,
    /// Most sessions that may be known at one time.
    pub sessions_max: u32,
    /// Most symbols.
    pub symbols_max: u32,
    /// Most pages of 64 neighbouring prices.
    pub pages_max: u32,
    /// Most accounts with risk limits.
    pub accounts_max: u32,
    /// Most positions that are counted.
    pub positions_max: u32,
}

/// A limit's key in the configuration, and its value.
pub type NamedLimit = (&'static str, u32);

impl VenueLimits {
    /// Each limit with its key in the configuration.
    #[must_use]
    pub const fn named(&self) -> [NamedLimit; 7] {
        [
            ("book.orders_max", self.orders_max),
            ("book.levels_max", self.levels_max),
            ("sessions.sessions_max", self.sessions_max),
            ("book.symbols_max", self.symbols_max),
            ("book.pages_max", self.pages_max),
            ("book.accounts_max", self.accounts_max),
            ("book.positions_max", self.positions_max),
        ]
    }

    /// Builds the limits from values in the order of [`VenueLimits::named`].
    #[must_use]
    pub const fn of(values: [u32; 7]) -> Self {
        let [
            orders_max,
            levels_max,
            sessions_max,
            symbols_max,
            pages_max,
            accounts_max,
            positions_max,
        ] = values;
        Self {
            orders_max,
            levels_max,
            sessions_max,
            symbols_max,
            pages_max,
            accounts_max,
            positions_max,
        }
    }

    /// True if no limit exceeds the corresponding one in `other`.
    #[must_use]
    pub fn fit_in(&self, other: &Self) -> bool {
        self.named().iter().zip(other.named()).all(|((_, here), (_, there))| *here <= there)
    }
}

/// Version of the rules that turn records into reports. Any change to the reports needs a new
/// version, which the changed code checks. An older log then replays unchanged, and the new rule
/// applies from the first start of a build that has it.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    TryFromBytes,
    IntoBytes,
    Immutable,
    KnownLayout,
)]
#[repr(transparent)]
pub struct RulesVersion(pub u32);

impl RulesVersion {
    /// The version of logs that do not record one.
    pub const FIRST: Self = Self(1);
    /// Idle sessions are evicted for new ones, finished sessions first.
    pub const SESSIONS_GIVE_WAY: Self = Self(2);
    /// Operators get a reserved session slot when all others are taken.
    pub const OPERATORS_FIND_ROOM: Self = Self(2);
    /// A kill switch can target a new account even when `accounts_max` is reached.
    pub const SWITCHES_FIND_ROOM: Self = Self(2);
    /// A new reference price supersedes earlier trades, a trading day closes at its last trade's
    /// price, and finished orders are remembered.
    pub const TRADING_DAYS: Self = Self(2);
    /// Symbols move between clusters.
    pub const SYMBOLS_MOVE: Self = Self(3);
    /// The log holds the venue's register: names, calendars, firms, keys, busts and the audit
    /// trail. Kill switches come before price bands, and a session's controls outlast it.
    pub const REGISTER: Self = Self(4);
    /// No firm can stop the venue or pass its limits: long work goes in steps, shared tables have
    /// shares, and risk limits bound what an order can trade.
    pub const BOUNDED: Self = Self(5);
    /// The newest version, used for new records.
    pub const CURRENT: Self = Self(5);
}

/// The limits and rules in force from one AdminStart to the next.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct Regime {
    /// The limits; all 0 if the log does not record them, in which case the previous ones stay.
    pub limits: VenueLimits,
    /// The rules version; 0 if the log does not record one, which means [`RulesVersion::FIRST`].
    pub rules: RulesVersion,
}

const _: () = assert!(size_of::<Regime>() == 32);

impl Regime {
    /// The number of session slots, including those reserved for operators.
    #[must_use]
    pub fn places(&self) -> u32 {
        let has_more = self.rules >= RulesVersion::OPERATORS_FIND_ROOM;
        self.limits.sessions_max.saturating_add(if has_more { OPERATORS_MAX } else { 0 })
    }

    /// True if the regime includes limits.
    #[must_use]
    pub fn has_limits(&self) -> bool {
        self.limits != VenueLimits::default()
    }
}

impl core::fmt::Display for RulesVersion {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        core::fmt::Display::fmt(&self.0, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn named_and_of_list_the_limits_in_the_same_order() {
        let limits = VenueLimits::of([1, 2, 3, 4, 5, 6, 7]);
        assert_eq!(limits.named().map(|(_, value)| value), [1, 2, 3, 4, 5, 6, 7]);
        assert_eq!((limits.orders_max, limits.positions_max), (1, 7));
    }

    #[test]
    fn limits_fit_if_none_is_above() {
        let limits = VenueLimits::of([9; 7]);
        assert!(limits.fit_in(&limits));
        for at in 0..7 {
            let mut values = [9; 7];
            values[at] = 8;
            assert!(VenueLimits::of(values).fit_in(&limits));
            assert!(!limits.fit_in(&VenueLimits::of(values)), "{:?}", limits.named()[at]);
        }
    }
}
