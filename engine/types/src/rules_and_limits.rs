//! The regime under which records are applied: the venue's limits and the version of the rules.
//!
//! Inputs -> outputs: none; AdminStart, the record that begins each leader's term, holds the
//! regime, so that replay produces the same reports as the original run.
//! Not here: the rules themselves; the limits that a node was given (the Plan).

use crate::Feature;
use crate::limits::{OPERATORS_MAX, TRANSFER_WINDOW_MAX};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// The machine's capacity limits. From one start to the next they may only grow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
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
    /// Most balances; a power of two.
    pub balances_max: u32,
    /// Most text ids of transfers; a power of two.
    pub transfer_ids_max: u32,
}

/// A limit's key in the configuration, and its value.
pub type NamedLimit = (&'static str, u32);

/// Where the exponents of the ledger's two limits lie in the stored word of `levels_max`.
const EXPONENT_SHIFTS: [u32; 2] = [22, 27];

impl VenueLimits {
    /// The defaults of the ledger's limits. They never change: a stored exponent of 0 means them.
    pub const BALANCES_MAX: u32 = 131_072;
    pub const TRANSFER_IDS_MAX: u32 = 262_144;

    /// Most open reservations.
    #[must_use]
    pub fn reservations_max(&self) -> u32 {
        (self.transfer_ids_max / 16).max(4)
    }

    /// Most accounts whose market orders are tried together, over all uncrosses under way.
    #[must_use]
    pub fn claims_max(&self) -> u32 {
        (self.orders_max / 16).max(4)
    }

    /// Most senders of numbered transfers.
    #[must_use]
    pub fn senders_max(&self) -> u32 {
        (self.transfer_ids_max / 8_192).clamp(2, 256)
    }

    /// How many of a sender's highest numbers keep their outcomes.
    #[must_use]
    pub fn transfer_window(&self) -> u32 {
        self.transfer_ids_max.min(TRANSFER_WINDOW_MAX)
    }

    /// The limits as logs, snapshots, archives and peers hold them. Those formats have seven words,
    /// so the ledger's limits are exponents in bits that `levels_max` never uses. An older build
    /// reads the defaults as before, and refuses others as larger than its own.
    #[must_use]
    pub fn stored(&self) -> [u32; 7] {
        let [mut words @ .., balances, ids] = self.named().map(|(_, value)| value);
        let exponent = |limit: u32, usual| if limit == usual { 0 } else { limit.max(1).ilog2() };
        words[1] |= exponent(balances, Self::BALANCES_MAX) << EXPONENT_SHIFTS[0];
        words[1] |= exponent(ids, Self::TRANSFER_IDS_MAX) << EXPONENT_SHIFTS[1];
        words
    }

    /// The reverse of [`Self::stored`].
    #[must_use]
    pub fn from_stored(words: [u32; 7]) -> Self {
        let limit = |shift: u32, usual| match words[1] >> shift & 31 {
            0 if words == [0; 7] => 0,
            0 => usual,
            exponent => 1 << exponent,
        };
        Self {
            levels_max: words[1] % (1 << EXPONENT_SHIFTS[0]),
            balances_max: limit(EXPONENT_SHIFTS[0], Self::BALANCES_MAX),
            transfer_ids_max: limit(EXPONENT_SHIFTS[1], Self::TRANSFER_IDS_MAX),
            ..Self::of(core::array::from_fn(|at| words.get(at).copied().unwrap_or(0)))
        }
    }

    /// Each limit with its key in the configuration.
    #[must_use]
    pub const fn named(&self) -> [NamedLimit; 9] {
        [
            ("book.orders_max", self.orders_max),
            ("book.levels_max", self.levels_max),
            ("sessions.sessions_max", self.sessions_max),
            ("book.symbols_max", self.symbols_max),
            ("book.pages_max", self.pages_max),
            ("book.accounts_max", self.accounts_max),
            ("book.positions_max", self.positions_max),
            ("book.balances_max", self.balances_max),
            ("book.transfer_ids_max", self.transfer_ids_max),
        ]
    }

    /// Builds the limits from values in the order of [`VenueLimits::named`].
    #[must_use]
    pub const fn of(values: [u32; 9]) -> Self {
        let [
            orders_max,
            levels_max,
            sessions_max,
            symbols_max,
            pages_max,
            accounts_max,
            positions_max,
            balances_max,
            transfer_ids_max,
        ] = values;
        Self {
            orders_max,
            levels_max,
            sessions_max,
            symbols_max,
            pages_max,
            accounts_max,
            positions_max,
            balances_max,
            transfer_ids_max,
        }
    }

    /// True if no limit exceeds the corresponding one in `other`.
    #[must_use]
    pub fn fit_in(&self, other: &Self) -> bool {
        self.named().iter().zip(other.named()).all(|((_, here), (_, there))| *here <= there)
    }
}

/// Version of the rules that turn records into reports. Any change to the reports needs a new
/// version, and a [`Feature`] that the changed code checks. An older log then replays unchanged,
/// and the new rule applies from the first start of a build that has it.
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
    /// The oldest version under which a venue can be changed: that of the previous release. Under
    /// an older one it trades, and can be stopped and upgraded.
    pub const OLDEST_SUPPORTED: Self = Self(6);
    /// The newest version, used for new records.
    pub const CURRENT: Self = Self(7);
}

/// The limits and rules in force from one AdminStart to the next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Regime {
    /// The limits; all 0 if the log does not record them, in which case the previous ones stay.
    pub limits: VenueLimits,
    /// The rules version; 0 if the log does not record one, which means [`RulesVersion::FIRST`].
    pub rules: RulesVersion,
}

/// A [`Regime`] as the log and snapshots hold it.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct StoredRegime {
    limits: [u32; 7],
    pub rules: RulesVersion,
}

const _: () = assert!(size_of::<StoredRegime>() == 32);

impl StoredRegime {
    #[must_use]
    pub fn get(&self) -> Regime {
        Regime { limits: VenueLimits::from_stored(self.limits), rules: self.rules }
    }
}

impl Regime {
    #[must_use]
    pub fn stored(&self) -> StoredRegime {
        StoredRegime { limits: self.limits.stored(), rules: self.rules }
    }

    /// The number of session slots, including those reserved for operators.
    #[must_use]
    pub fn places(&self) -> u32 {
        let has_more = self.rules.has(Feature::OperatorSlots);
        self.limits.sessions_max.saturating_add(if has_more { OPERATORS_MAX } else { 0 })
    }

    /// The rules, if a record has set this regime; otherwise 0, which has no feature.
    #[must_use]
    pub fn logged_rules(&self) -> RulesVersion {
        if self.has_limits() { self.rules } else { RulesVersion(0) }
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
    fn the_ledgers_limits_are_stored_in_seven_words_and_its_defaults_change_none() {
        let words = [1, 1 << 20, 3, 4, 5, 6, 7];
        let usual = VenueLimits::from_stored(words);
        assert_eq!((usual.balances_max, usual.stored()), (VenueLimits::BALANCES_MAX, words));
        let raised = VenueLimits { balances_max: 1 << 28, transfer_ids_max: 16, ..usual };
        for limits in [raised, VenueLimits::default()] {
            assert_eq!(VenueLimits::from_stored(limits.stored()), limits);
        }
    }

    #[test]
    fn named_and_of_list_the_limits_in_the_same_order() {
        let limits = VenueLimits::of([1, 2, 3, 4, 5, 6, 7, 8, 9]);
        assert_eq!(limits.named().map(|(_, value)| value), [1, 2, 3, 4, 5, 6, 7, 8, 9]);
        assert_eq!((limits.orders_max, limits.positions_max), (1, 7));
    }

    #[test]
    fn limits_fit_if_none_is_above() {
        let limits = VenueLimits::of([9; 9]);
        assert!(limits.fit_in(&limits));
        for at in 0..7 {
            let mut values = [9; 9];
            values[at] = 8;
            assert!(VenueLimits::of(values).fit_in(&limits));
            assert!(!limits.fit_in(&VenueLimits::of(values)), "{:?}", limits.named()[at]);
        }
    }
}
