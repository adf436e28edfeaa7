//! Decimal text to units of 10^-9, without floating point.

use gavel_text::{Separators, plain};
use gavel_types::{Money, Price};

const DECIMALS_MAX: u8 = 9;

/// Parses `"12.5"`, or the same number in another usual spelling, to 12_500_000_000.
///
/// # Errors
/// The reason for the refusal, as a clause that begins with the quoted text.
pub fn parse_decimal(text: &str) -> Result<Price, String> {
    parse(text, false)
}

/// As [`parse_decimal`], for a number that may be negative.
///
/// # Errors
/// The reason for the refusal, as a clause that begins with the quoted text.
pub fn parse_signed_decimal(text: &str) -> Result<Price, String> {
    parse(text, true)
}

fn parse(text: &str, is_signed: bool) -> Result<Price, String> {
    let plain = plain(text, Separators::Typed).map_err(|error| format!("{error:#}"))?;
    if plain.starts_with('-') && !is_signed {
        return Err(format!("{text:?} is negative"));
    }
    let (digits, decimals) =
        Money::parse_signed(&plain).ok_or_else(|| format!("{text:?} has too many digits"))?;
    if decimals > DECIMALS_MAX {
        return Err(format!(
            "{text:?} has more than nine decimals: the finest step is 0.000000001, so round it or \
             quote a larger lot"
        ));
    }
    let nanos = digits.get().saturating_mul(10_i128.pow((DECIMALS_MAX - decimals).into()));
    i64::try_from(nanos).ok().filter(|it| *it != i64::MIN).map(Price).ok_or_else(|| {
        format!(
            "{text:?} is too large: the largest price or amount is 9223372036.854775807, so quote \
             in thousands or millions"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_exact() {
        for (text, nanos) in [
            ("0", 0),
            ("1", 1_000_000_000),
            ("0.0001", 100_000),
            ("0,25", 250_000_000),
            ("1.500", 1_500_000_000),
            ("0.1000000000", 100_000_000),
            ("12.345678901", 12_345_678_901),
            ("9223372036.854775807", i64::MAX),
        ] {
            assert_eq!(parse_decimal(text), Ok(Price(nanos)), "{text}");
        }
    }

    #[test]
    fn a_signed_decimal_keeps_its_sign_below_one() {
        assert_eq!(parse_signed_decimal("-0.5"), Ok(Price(-500_000_000)));
        assert_eq!(parse_signed_decimal("-37,63"), Ok(Price(-37_630_000_000)));
        assert!(parse_signed_decimal("-9223372036.854775808").unwrap_err().contains("too large"));
    }

    #[test]
    fn a_number_that_cannot_be_a_price_is_refused_with_the_cause() {
        for (text, said) in [
            ("", "no number"),
            ("1.2.3", "no number"),
            ("-1", "negative"),
            ("1,500", "may mean 1500 or 1.500"),
            ("0.1234567891", "nine decimals"),
            ("200000000000", "largest price or amount is 9223372036"),
            ("9223372036.854775808", "too large"),
            ("1e38", "too large"),
            ("1e39", "too many digits"),
        ] {
            assert!(parse_decimal(text).unwrap_err().contains(said), "{text}");
        }
    }
}
