//! Prices and amounts as people read them.

use crate::Price;
use core::fmt;

const DECIMALS: usize = 9;

/// A count of billionths, displayed as a decimal number without trailing zeros. A precision, as in
/// `{:.2}`, is the least number of decimals; no digit is ever rounded away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decimal(pub i128);

impl Price {
    /// The price for display as a decimal number. `Price` itself displays its count of billionths,
    /// which the output of released programs depends on.
    #[must_use]
    pub const fn decimal(self) -> Decimal {
        Decimal(self.0 as i128)
    }
}

impl Decimal {
    /// The number of decimals without trailing zeros.
    #[must_use]
    pub fn decimals(self) -> usize {
        (0..DECIMALS).find(|kept| self.0 % unit(*kept) == 0).unwrap_or(DECIMALS)
    }
}

/// The value, in billionths, of the last digit of a number with `decimals` decimal places.
fn unit(decimals: usize) -> i128 {
    10_i128.pow((DECIMALS - decimals) as u32)
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let decimals = f.precision().unwrap_or(0).clamp(self.decimals(), DECIMALS);
        let whole = (self.0 / unit(0)).abs();
        let fraction = (self.0 % unit(0)).abs();
        write!(f, "{}{whole}", if self.0 < 0 { "-" } else { "" })?;
        match decimals {
            0 => Ok(()),
            _ => write!(f, ".{:0decimals$}", fraction / unit(decimals)),
        }
    }
}

#[cfg(test)]
mod tests {
    extern crate std;

    use super::*;
    use std::format;

    #[test]
    fn a_price_shows_its_sign_and_every_digit_but_trailing_zeros() {
        let prices = [0, 100_000_000_000, 250_000_000, -1, -1_500_000_000, i64::MIN].map(Price);
        let shown = prices.map(|price| format!("{}", price.decimal()));
        assert_eq!(shown, ["0", "100", "0.25", "-0.000000001", "-1.5", "-9223372036.854775808"]);
        let padded = prices.map(|price| format!("{:.2}", price.decimal()));
        assert_eq!(padded[..5], ["0.00", "100.00", "0.25", "-0.000000001", "-1.50"]);
    }
}
