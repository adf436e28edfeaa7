//! Reads the values of fields: integers, decimals and times.

use crate::SECOND_NS;
use gavel_types::Nanos;

/// An integer without a sign. Leading zeros are allowed.
pub(crate) fn integer(digits: &[u8]) -> Option<u64> {
    let next = |sum: u64, byte: &u8| {
        let digit = byte.checked_sub(b'0').filter(|digit| *digit <= 9)?;
        sum.checked_mul(10)?.checked_add(digit.into())
    };
    digits.iter().try_fold(0, next).filter(|_| !digits.is_empty())
}

/// Why a text is not a number in the wanted units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BadDecimal {
    Format,
    /// The number has more decimals than the units allow.
    TooFine,
    TooLarge,
}

/// A decimal in units of 10^-`scale`. It is never rounded. `.23`, `23.` and `023.230` are valid.
pub(crate) fn decimal(text: &[u8], scale: u8) -> Result<i128, BadDecimal> {
    let (sign, text) = text.strip_prefix(b"-").map_or((1, text), |rest| (-1, rest));
    let (whole, fraction) = match text.iter().position(|byte| *byte == b'.') {
        Some(point) => (&text[..point], &text[point + 1..]),
        None => (text, &[][..]),
    };
    if whole.len() + fraction.len() == 0 || !whole.iter().chain(fraction).all(u8::is_ascii_digit) {
        return Err(BadDecimal::Format);
    }
    let (kept, cut) = fraction.split_at(fraction.len().min(scale.into()));
    if cut.iter().any(|digit| *digit != b'0') {
        return Err(BadDecimal::TooFine);
    }
    let next = |sum: u64, digit: &u8| sum.checked_mul(10)?.checked_add((digit - b'0').into());
    let units = whole.iter().chain(kept).try_fold(0, next);
    let units =
        units.and_then(|it| it.checked_mul(10_u64.pow(u32::from(scale) - kept.len() as u32)));
    units.map(|units| sign * i128::from(units)).ok_or(BadDecimal::TooLarge)
}

/// Parses a UTCTimestamp: `YYYYMMDD-HH:MM:SS`, and up to twelve decimals. Times before 1970 or
/// after 2554 are clamped to the range of `Nanos`.
pub(crate) fn timestamp(text: &[u8]) -> Option<Nanos> {
    let (head, fraction) = text.split_at_checked(17)?;
    if (head[8], head[11], head[14]) != (b'-', b':', b':') {
        return None;
    }
    let part =
        |from: usize, to: usize, most: u64| integer(&head[from..to]).filter(|it| *it <= most);
    let year = part(0, 4, 9_999)?;
    let month = part(4, 6, 12)?;
    let day = part(6, 8, 31)?;
    let seconds = part(9, 11, 23)? * 3_600 + part(12, 14, 59)? * 60 + part(15, 17, 60)?;
    let nanos = match fraction {
        [] => 0,
        [b'.', digits @ ..] if digits.len() <= 12 => {
            integer(digits)? * 10_u64.pow(12 - digits.len() as u32) / 1_000
        }
        _ => return None,
    };
    if month == 0 || day == 0 {
        return None;
    }
    if year < 1970 {
        return Some(Nanos(0));
    }
    let days = days_since_1970(year, month, day);
    let is_a_date = day <= 28 || date(days) == (year, month, day);
    let time = (days * 86_400 + seconds).saturating_mul(SECOND_NS).saturating_add(nanos);
    is_a_date.then_some(Nanos(time))
}

/// The days from 1 March of the year 0 to 1970. Years counted from March end with the leap day.
const DAYS_BEFORE_1970: u64 = 719_468;

fn days_before_march(year: u64) -> u64 {
    year * 365 + year / 4 - year / 100 + year / 400
}

fn days_since_1970(year: u64, month: u64, day: u64) -> u64 {
    let (year, month) = if month <= 2 { (year - 1, month + 9) } else { (year, month - 3) };
    days_before_march(year) + (153 * month + 2) / 5 + day - 1 - DAYS_BEFORE_1970
}

/// The year, month and day of a day since 1970.
pub(super) fn date(days: u64) -> (u64, u64, u64) {
    let days = days + DAYS_BEFORE_1970;
    let estimate = (days + 2) * 400 / 146_097;
    let year = estimate - u64::from(days_before_march(estimate) > days);
    let of_year = days - days_before_march(year);
    let month = (5 * of_year + 2) / 153;
    let day = of_year - (153 * month + 2) / 5 + 1;
    if month < 10 { (year, month + 3, day) } else { (year + 1, month - 9, day) }
}
