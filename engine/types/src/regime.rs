//! The regime under which records are applied: the venue's limits and the version of the rules.
//!
//! Inputs -> outputs: none; AdminStart carries them, so that a replay answers every record as it
//! was answered first.
//! Not here: the rules themselves; the limits that a node was given (the Plan).

use crate::limits::OPERATORS_MAX;
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// How much there may be of what the machine holds. From one start to the next they only grow.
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
    /// Most accounts that have limits of risk.
    pub accounts_max: u32,
    /// Most positions that are counted.
    pub positions_max: u32,
}

/// A limit's key in the configuration, and its value.
pub type NamedLimit = (&'static str, u32);

impl VenueLimits {
    /// Each with its key in the configuration.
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

    /// The same from values in the order of [`VenueLimits::named`].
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

    /// True if none of them is above the other's.
    #[must_use]
    pub fn fit_in(&self, other: &Self) -> bool {
        self.named().iter().zip(other.named()).all(|((_, here), (_, there))| *here <= there)
    }
}

/// Version of the rules that turn records into reports. A rule that answers differently from
/// before gets a version of its own, and asks for it: the records of an older log are answered as
/// they were, and the new rule holds from the first start of a build that has it.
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
    /// What logs were written under that do not say.
    pub const FIRST: Self = Self(1);
    /// Idle sessions give way to new ones; a session that said good-bye is forgotten at once.
    pub const SESSIONS_GIVE_WAY: Self = Self(2);
    /// Operators get a reserved session slot when all others are taken.
    pub const OPERATORS_FIND_ROOM: Self = Self(2);
    /// A kill switch finds room for an account when `accounts_max` have been named.
    pub const SWITCHES_FIND_ROOM: Self = Self(2);
    /// A reference price is newer than the trades before it, a trading day ends with its last
    /// trade, and orders that ended are remembered.
    pub const TRADING_DAYS: Self = Self(2);
    /// Symbols move between clusters.
    pub const SYMBOLS_MOVE: Self = Self(3);
    /// The newest, which new records are answered under.
    pub const CURRENT: Self = Self(3);
}

/// What records are answered under from one AdminStart to the next.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct Regime {
    /// The limits; all 0 where the log does not say: those of before hold on.
    pub limits: VenueLimits,
    /// The rules; 0 where the log does not say: [`RulesVersion::FIRST`].
    pub rules: RulesVersion,
}

const _: () = assert!(size_of::<Regime>() == 32);

impl Regime {
    /// Places for sessions, those kept for operators included.
    #[must_use]
    pub fn places(&self) -> u32 {
        let has_more = self.rules >= RulesVersion::OPERATORS_FIND_ROOM;
        self.limits.sessions_max.saturating_add(if has_more { OPERATORS_MAX } else { 0 })
    }

    /// True if the limits are said.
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
    fn limits_are_named_and_made_in_one_order() {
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
