//! Quantities in an instrument's own units, prices, instants and variants of enums, as text.

use gavel_api::model::Scalar;
use gavel_config::{InvalidField, parse_decimal, parse_signed_decimal};
use gavel_text::{Separators, plain};
use gavel_types::{Money, Nanos, Price};

/// Formats `units * 10^-scale` as a decimal number, without trailing zeros.
#[must_use]
pub fn quantity(units: u64, scale: u8) -> String {
    crate::Amount::new(units, scale).to_string()
}

/// An instant as RFC 3339, in UTC.
#[must_use]
pub fn instant(at: Nanos) -> String {
    gavel_text::utc(at.0).to_string()
}

/// The name of an enum's variant in snake case, as used in JSON and in metrics' labels.
#[must_use]
pub fn snake_case(variant: &dyn std::fmt::Debug) -> String {
    let mut name = String::new();
    for letter in format!("{variant:?}").chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

/// A quantity's digits, and how many of them are decimals.
pub(crate) fn digits(key: &'static str, text: &str) -> Result<(Money, u8), InvalidField> {
    let fix = "Write a positive decimal number";
    let plain = plain(text, Separators::Typed)
        .map_err(|why| InvalidField::new(key, format!("cannot be used: {why:#}"), fix))?;
    if plain.starts_with('-') {
        return Err(InvalidField::new(key, format!("is {text:?}"), fix));
    }
    Money::parse(&plain).ok_or_else(|| InvalidField::new(key, "has too many digits", "Shorten it"))
}

/// Parses a decimal number and multiplies it by `10^scale`: "0.5" with scale 2 gives 50.
///
/// # Errors
/// If the result is not a whole number that fits a `u64`. The error names the setting `key`.
pub fn parse_quantity(key: &'static str, text: &str, scale: u8) -> Result<u64, InvalidField> {
    let (digits, decimals) = digits(key, text)?;
    if decimals > scale {
        let what = format!("is {text}, and quantities have {scale} decimals");
        return Err(InvalidField::new(key, what, format!("Set qty_scale to {decimals}")));
    }
    let units = digits.get().saturating_mul(10_i128.saturating_pow((scale - decimals).into()));
    u64::try_from(units).map_err(|_| {
        let what = format!("is {text}, which is too large with {scale} decimals");
        InvalidField::new(key, what, "Lower it, or lower qty_scale")
    })
}

/// Reads a price or an amount, if it is given.
pub(crate) fn parse_price(
    key: &'static str,
    text: &Option<Scalar>,
) -> Result<Option<Price>, InvalidField> {
    parse_with(parse_decimal, key, text)
}

/// As [`parse_price`], for one that may be negative.
pub(crate) fn parse_signed(
    key: &'static str,
    text: &Option<Scalar>,
) -> Result<Option<Price>, InvalidField> {
    parse_with(parse_signed_decimal, key, text)
}

/// True for the word that removes a value.
pub(crate) fn means_none(text: &str) -> bool {
    text.trim().eq_ignore_ascii_case("none")
}

/// The entry with this name, or else the only one whose name differs from it in letter case alone.
pub(crate) fn find_named<'a, T>(
    entries: impl Iterator<Item = (&'a str, T)>,
    name: &str,
) -> Option<T> {
    let mut alike: Vec<_> = entries.filter(|(it, _)| it.eq_ignore_ascii_case(name)).collect();
    if alike.len() > 1 {
        alike.retain(|(it, _)| *it == name);
    }
    alike.pop().map(|(_, entry)| entry)
}

fn parse_with(
    parse: fn(&str) -> Result<Price, String>,
    key: &'static str,
    text: &Option<Scalar>,
) -> Result<Option<Price>, InvalidField> {
    let invalid =
        |why| InvalidField::new(key, format!("cannot be used: {why}"), "Write a decimal number");
    match text.as_ref().map(|text| parse(&text.0)).transpose().map_err(invalid)? {
        // This value stands for "no price".
        Some(Price::NULL) => Err(invalid("it is too large".into())),
        price => Ok(price),
    }
}

pub(crate) fn price(price: Price) -> Scalar {
    Scalar(price.decimal().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_exact_in_both_directions() {
        for (text, units, scale) in [
            ("0.5", 50_000_000, 8),
            ("0.00000001", 1, 8),
            ("100", 100, 0),
            ("10", 1_000, 2),
            ("18.446744073709551615", u64::MAX, 18),
        ] {
            assert_eq!(parse_quantity("lot", text, scale), Ok(units));
            assert_eq!(quantity(units, scale), text);
        }
        for (text, part) in [("0.001", "2 decimals"), ("-1", "-1"), ("1e30", "too large")] {
            assert!(parse_quantity("lot", text, 2).unwrap_err().what.contains(part), "{text}");
        }
    }
}
