//! Tells in which unit a trade was made: by what ratio its instrument has been split since.

use gavel_session::reference_data::ReferenceData;
use gavel_types::{Index, SplitEntry, SymbolId, TrdMatchId};
use std::collections::BTreeMap;
use std::fmt;

/// `old` units have become `new` ones. The two numbers have no common factor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ratio {
    new: u128,
    old: u128,
}

impl Ratio {
    /// The ratio of no split, or of splits that undo each other.
    pub(crate) const ONE: Self = Self { new: 1, old: 1 };

    /// This ratio together with another split; `None` if that does not fit 128 bits.
    fn times(self, split: &SplitEntry) -> Option<Self> {
        let new = self.new.checked_mul(split.new.into())?;
        let old = self.old.checked_mul(split.old.into())?;
        let divisor = gcd(new, old);
        Some(Self { new: new / divisor, old: old / divisor })
    }
}

/// Writes `4-for-1`. A spreadsheet would take `4:1` for a time, and `4/1` for a date.
impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-for-{}", self.new, self.old)
    }
}

fn gcd(one: u128, other: u128) -> u128 {
    if other == 0 { one } else { gcd(other, one % other) }
}

/// For each instrument's splits, oldest first: the last trade before the split, and the ratio of
/// that split and all later ones together.
#[derive(Clone, Debug, Default)]
pub struct Splits(BTreeMap<SymbolId, Vec<(TrdMatchId, Option<Ratio>)>>);

impl Splits {
    /// The splits up to the record `until`.
    pub fn of(reference_data: &ReferenceData, until: Index) -> Self {
        let mut splits = Self::default();
        for symbol in reference_data.split_symbols() {
            let made = reference_data.splits(symbol).filter(|it| it.index <= until);
            splits.insert(symbol, &Vec::from_iter(made));
        }
        splits
    }

    /// Sets an instrument's splits, which are given oldest first.
    pub(super) fn insert(&mut self, symbol: SymbolId, splits: &[SplitEntry]) {
        let mut ratio = Some(Ratio::ONE);
        let mut combined = Vec::new();
        for split in splits.iter().rev() {
            ratio = ratio.and_then(|it| it.times(split));
            combined.push((split.after_trade, ratio));
        }
        combined.reverse();
        self.0.insert(symbol, combined);
    }

    /// The ratio of all splits since a trade; `None` if it does not fit 128 bits.
    pub fn since(&self, symbol: SymbolId, trade: TrdMatchId) -> Option<Ratio> {
        let splits = self.0.get(&symbol).map_or(&[][..], Vec::as_slice);
        let first_later = splits.partition_point(|(after_trade, _)| *after_trade < trade);
        splits.get(first_later).map_or(Some(Ratio::ONE), |(_, ratio)| *ratio)
    }

    /// Each instrument that has been split, with the last trade before its newest split.
    pub fn newest(&self) -> impl Iterator<Item = (SymbolId, TrdMatchId)> {
        self.0.iter().filter_map(|(symbol, splits)| Some((*symbol, splits.last()?.0)))
    }
}
