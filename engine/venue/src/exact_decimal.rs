//! Exact decimal numbers of 128 bits: quantities in an instrument's own units, and values.

use gavel_types::{Price, Qty};
use std::fmt;

const PRICE_DECIMALS: u8 = 9;

/// `units` times 10^-`decimals`. It is displayed without trailing zeros.
#[derive(Clone, Copy, Debug, Default)]
pub struct Amount {
    units: i128,
    decimals: u8,
}

impl Amount {
    #[must_use]
    pub fn is_zero(self) -> bool {
        self.units == 0
    }

    /// A quantity of an instrument with this scale.
    #[must_use]
    pub fn new(qty: impl Into<i128>, scale: u8) -> Self {
        Self { units: qty.into(), decimals: scale }
    }

    /// Price times quantity. The product of their 63 and 64 bits always fits.
    #[must_use]
    pub fn value(price: Price, qty: Qty, scale: u8) -> Self {
        Self { units: i128::from(price.0) * i128::from(qty.0), decimals: PRICE_DECIMALS + scale }
    }

    /// A contract's multiplier, which is stored in units of 10^-9, and as 0 for one.
    #[must_use]
    pub fn multiplier(stored: u64) -> Self {
        if stored == 0 { Self::new(1, 0) } else { Self::new(stored, PRICE_DECIMALS).trimmed() }
    }

    /// The product; `None` if its digits do not fit 128 bits.
    #[must_use]
    pub fn times(self, other: Self) -> Option<Self> {
        let product = |it: Self| {
            let decimals = it.decimals.checked_add(other.decimals)?;
            Some(Self { units: it.units.checked_mul(other.units)?, decimals })
        };
        product(self).or_else(|| product(self.trimmed()))
    }

    /// The sum; `None` if its digits do not fit 128 bits.
    #[must_use]
    pub fn plus(self, other: Self) -> Option<Self> {
        self.aligned_sum(other).or_else(|| self.trimmed().aligned_sum(other.trimmed()))
    }

    /// The difference; `None` if its digits do not fit 128 bits.
    #[must_use]
    pub fn minus(self, other: Self) -> Option<Self> {
        self.plus(Self { units: other.units.checked_neg()?, ..other })
    }

    fn aligned_sum(self, other: Self) -> Option<Self> {
        let decimals = self.decimals.max(other.decimals);
        let units = |it: Self| match decimals - it.decimals {
            0 => Some(it.units),
            more => it.units.checked_mul(10_i128.checked_pow(more.into())?),
        };
        Some(Self { units: units(self)?.checked_add(units(other)?)?, decimals })
    }

    fn trimmed(mut self) -> Self {
        while self.decimals > 0 && self.units % 10 == 0 {
            self = Self { units: self.units / 10, decimals: self.decimals - 1 };
        }
        self
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { units, decimals } = self.trimmed();
        if decimals == 0 {
            return write!(f, "{units}");
        }
        let sign = if units < 0 { "-" } else { "" };
        let width = usize::from(decimals);
        let digits = format!("{:01$}", units.unsigned_abs(), width + 1);
        let (whole, fraction) = digits.split_at(digits.len() - width);
        write!(f, "{sign}{whole}.{fraction}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_are_exact_across_scales_and_refuse_what_does_not_fit() {
        let text = |amount: Option<Amount>| amount.map(|it| it.to_string());
        let half = Amount::new(50_000_000, 8);
        let one = Amount::new(1, 0);
        assert_eq!(text(half.plus(Amount::new(1, 18))).unwrap(), "0.500000000000000001");
        assert_eq!(text(half.minus(one)).unwrap(), "-0.5");
        assert_eq!(text(half.minus(half)).unwrap(), "0");
        let round = Amount::value(Price(9 * 10_i64.pow(18)), Qty(10_u64.pow(19)), 18);
        assert_eq!(text(round.plus(round)).unwrap(), "180000000000");
        let most = Amount::value(Price(i64::MAX), Qty(u64::MAX), 0);
        assert_eq!(most.to_string(), "170141183460469231704017187605.319778305");
        assert_eq!(text(most.plus(most)), None);
        let quarter = Amount::multiplier(250_000_000);
        assert_eq!(text(round.times(quarter)).unwrap(), "22500000000");
        assert_eq!(text(most.times(quarter)), None);
    }
}
