//! Writes the fields of CSV rows into a buffer, each with its comma.
//!
//! A day's export has hundreds of millions of fields. So numbers are made eight digits at a time
//! and stored as whole words, and nothing allocates.

use gavel_types::{Nanos, Price, Qty};

const EIGHT_DIGITS: u64 = 100_000_000;
const DAY_S: u64 = 86_400;
const BILLION: u64 = 1_000_000_000;
/// The character `0` in each byte.
const ZEROS: u64 = u64::from_le_bytes([b'0'; 8]);
/// The length of a timestamp's text up to the decimal point.
const SECOND_BYTES: usize = "2026-01-31T23:59:59.".len();

/// The eight decimal digits of a number below 10^8, one in each byte, the first in the lowest. The
/// number is split into groups of 4, 2, then 1 digits, dividing by multiplication and shift.
fn digits(number: u64) -> u64 {
    let fours = (number / 10_000) | ((number % 10_000) << 32);
    let high = ((fours * 10_486) >> 20) & 0x0000_007F_0000_007F;
    let twos = high | ((fours - 100 * high) << 16);
    let tens = ((twos * 103) >> 10) & 0x000F_000F_000F_000F;
    tens | ((twos - 10 * tens) << 8)
}

/// Caches the last timestamp's text up to the decimal point, since many rows share a second.
#[derive(Debug, Default)]
pub(super) struct Second(Option<(u64, [u8; SECOND_BYTES])>);

impl Second {
    fn of(&mut self, second: u64) -> &[u8; SECOND_BYTES] {
        self.0.take_if(|(known, _)| *known / DAY_S != second / DAY_S);
        let (known, text) = self.0.get_or_insert_with(|| {
            let text = format!("{:.9}", gavel_text::utc(second * 1_000_000_000));
            (second, *text.as_bytes().first_chunk().expect("a time has its date"))
        });
        if std::mem::replace(known, second) != second {
            for (at, part) in [(11, second / 3_600 % 24), (14, second / 60 % 60), (17, second % 60)]
            {
                (text[at], text[at + 1]) = (b'0' + part as u8 / 10, b'0' + part as u8 % 10);
            }
        }
        text
    }
}

/// A buffer that is filled up to `end`. The caller must leave room for a row plus 8 bytes.
pub(super) struct Line<'a> {
    pub(super) bytes: &'a mut [u8],
    pub(super) end: usize,
}

impl Line<'_> {
    /// Appends finished columns, which have their commas already.
    #[inline]
    pub(super) fn raw(&mut self, text: &[u8]) {
        self.bytes[self.end..][..text.len()].copy_from_slice(text);
        self.end += text.len();
    }

    #[inline]
    pub(super) fn code(&mut self, code: &[u8; 4]) {
        self.raw(code);
        self.raw(b",");
    }

    #[inline]
    pub(super) fn number(&mut self, number: u64) {
        self.whole(number);
        self.raw(b",");
    }

    /// Appends a number, or an empty field for 0.
    #[inline]
    pub(super) fn optional(&mut self, number: u64) {
        if number != 0 {
            self.whole(number);
        }
        self.raw(b",");
    }

    /// Appends a price, or an empty field if there is no price.
    #[inline]
    pub(super) fn price(&mut self, price: Price) {
        if price != Price::NULL {
            if price.0 < 0 {
                self.raw(b"-");
            }
            let billionths = price.0.unsigned_abs();
            self.whole(billionths / BILLION);
            self.fraction(billionths % BILLION, 9);
        }
        self.raw(b",");
    }

    /// Appends a quantity as a decimal number, divided by 10 to the power of `scale`.
    #[inline]
    pub(super) fn qty(&mut self, Qty(qty): Qty, scale: u8) {
        if scale == 0 {
            return self.number(qty);
        }
        let unit = 10_u64.pow(scale.into());
        self.whole(qty / unit);
        self.fraction(qty % unit, scale.into());
        self.raw(b",");
    }

    /// Appends a time in RFC 3339 form, in UTC, to the nanosecond.
    #[inline]
    pub(super) fn time(&mut self, Nanos(time): Nanos, second: &mut Second) {
        self.raw(second.of(time / BILLION));
        self.padded(time % BILLION, 9);
        self.raw(b"Z,");
    }

    #[inline]
    fn whole(&mut self, number: u64) {
        if number >= EIGHT_DIGITS {
            return self.padded(number, number.ilog10() as usize + 1);
        }
        let digits = digits(number);
        self.last(digits, 8 - (digits.trailing_zeros() as usize / 8).min(7));
    }

    /// Appends a decimal point and the fraction's digits without trailing zeros; nothing for 0.
    #[inline]
    fn fraction(&mut self, fraction: u64, decimals: usize) {
        if fraction != 0 {
            self.raw(b".");
            self.padded(fraction, decimals);
            while self.bytes[self.end - 1] == b'0' {
                self.end -= 1;
            }
        }
    }

    /// Appends a number, padded with leading zeros to `count` digits. It must not have more.
    #[inline]
    fn padded(&mut self, number: u64, count: usize) {
        let high = number / EIGHT_DIGITS;
        let low = number % EIGHT_DIGITS;
        if count > 16 {
            self.last(digits(high / EIGHT_DIGITS), count - 16);
        }
        if count > 8 {
            self.last(digits(high % EIGHT_DIGITS), (count - 8).min(8));
        }
        self.last(digits(low), count.min(8));
    }

    /// Appends the last `count` (1 to 8) of the eight digits that [`digits`] has returned.
    #[inline]
    fn last(&mut self, digits: u64, count: usize) {
        let word = (digits | ZEROS) >> (8 * (8 - count));
        self.bytes[self.end..][..8].copy_from_slice(&word.to_le_bytes());
        self.end += count;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Random;

    fn shown(write: impl FnOnce(&mut Line<'_>)) -> String {
        let mut line = Line { bytes: &mut [0; 64], end: 0 };
        write(&mut line);
        String::from_utf8(line.bytes[..line.end].to_vec()).unwrap()
    }

    #[test]
    fn numbers_prices_quantities_and_times_read_as_the_standard_library_writes_them() {
        let mut random = Random::new(1);
        let edges = (0..20).flat_map(|power| [10_u64.pow(power) - 1, 10_u64.pow(power)]);
        let drawn = (0..20_000).map(|round| random.word() >> (round % 64));
        let second = &mut Second::default();
        for number in edges.chain([u64::MAX, 1 << 63]).chain(drawn) {
            assert_eq!(shown(|line| line.number(number)), format!("{number},"));
            let price = Price(number as i64);
            assert_eq!(shown(|line| line.price(price)), format!("{},", price.decimal()));
            let scale = (number % 19) as usize;
            let padded = format!("{number:0width$}", width = scale + 1);
            let (whole, fraction) = padded.split_at(padded.len() - scale);
            let qty = format!("{whole}.{}", fraction.trim_end_matches('0'));
            let written = shown(|line| line.qty(Qty(number), scale as u8));
            assert_eq!(written, format!("{},", qty.trim_end_matches('.')));
            let time = format!("{:.9},", gavel_text::utc(number));
            assert_eq!(shown(|line| line.time(Nanos(number), second)), time);
        }
    }
}
