//! Writes fields and whole messages. Only money and a text with control characters allocate.

use super::frame::checksum;
use super::value::date;
use super::{PRICE_SCALE, SOH, Tag, Version, tag};
use crate::SECOND_NS;
use gavel_types::{Money, Nanos, Price, Qty};

/// Appends fields to a buffer.
pub(crate) trait Put {
    /// Appends a value that has no SOH. An empty value is left out, since FIX forbids it.
    fn text(&mut self, tag: Tag, value: &[u8]) -> &mut Self;
    fn number(&mut self, tag: Tag, value: u64) -> &mut Self;
    /// Appends `units` of 10^-`scale`, without trailing zeros.
    fn decimal(&mut self, tag: Tag, is_negative: bool, units: u64, scale: u8) -> &mut Self;
    /// Appends a UTCTimestamp with milliseconds.
    fn time(&mut self, tag: Tag, time: Nanos) -> &mut Self;

    fn code(&mut self, tag: Tag, value: u8) -> &mut Self {
        self.text(tag, &[value])
    }

    fn flag(&mut self, tag: Tag, is_yes: bool) -> &mut Self {
        self.code(tag, if is_yes { b'Y' } else { b'N' })
    }

    /// Appends any text, with spaces for its control characters.
    fn words(&mut self, tag: Tag, value: &str) -> &mut Self {
        if value.contains(char::is_control) {
            return self.text(tag, value.replace(char::is_control, " ").as_bytes());
        }
        self.text(tag, value.as_bytes())
    }

    fn price(&mut self, tag: Tag, price: Price) -> &mut Self {
        self.decimal(tag, price.0 < 0, price.0.unsigned_abs(), PRICE_SCALE)
    }

    fn money(&mut self, tag: Tag, amount: Money, decimals: u8) -> &mut Self {
        self.text(tag, amount.decimal(decimals).to_string().as_bytes())
    }

    fn qty(&mut self, tag: Tag, qty: Qty, scale: u8) -> &mut Self {
        self.decimal(tag, false, qty.0, scale)
    }
}

impl Put for Vec<u8> {
    #[inline]
    fn text(&mut self, tag: Tag, value: &[u8]) -> &mut Self {
        if !value.is_empty() {
            put_tag(self, tag);
            self.extend_from_slice(value);
            self.push(SOH);
        }
        self
    }

    fn number(&mut self, tag: Tag, value: u64) -> &mut Self {
        put_tag(self, tag);
        put_digits(self, value, 1);
        self.push(SOH);
        self
    }

    fn decimal(&mut self, tag: Tag, is_negative: bool, units: u64, scale: u8) -> &mut Self {
        put_tag(self, tag);
        if is_negative {
            self.push(b'-');
        }
        // An instrument has at most 18 decimals, but a damaged memo could state more, so the scale
        // is capped.
        let one = 10_u64.pow(scale.min(19).into());
        put_digits(self, units / one, 1);
        if !units.is_multiple_of(one) {
            let mut fraction = units % one;
            let mut width = scale;
            while fraction.is_multiple_of(10) {
                fraction /= 10;
                width -= 1;
            }
            self.push(b'.');
            put_digits(self, fraction, width.into());
        }
        self.push(SOH);
        self
    }

    fn time(&mut self, tag: Tag, time: Nanos) -> &mut Self {
        let seconds = time.0 / SECOND_NS;
        let (year, month, day) = date(seconds / 86_400);
        put_tag(self, tag);
        let mut text = *b"YYYYMMDD-hh:mm:ss.fff\x01";
        let of_day = seconds % 86_400;
        write_digits(&mut text[..4], year);
        write_digits(&mut text[4..6], month);
        write_digits(&mut text[6..8], day);
        write_digits(&mut text[9..11], of_day / 3_600);
        write_digits(&mut text[12..14], of_day / 60 % 60);
        write_digits(&mut text[15..17], of_day % 60);
        write_digits(&mut text[18..21], time.0 / 1_000_000 % 1_000);
        self.extend_from_slice(&text);
        self
    }
}

/// The tags below 1,000 as text, each with its `=` and its length.
static TAGS: [([u8; 4], u8); 1_000] = {
    let mut all = [([b'='; 4], 0); 1_000];
    let mut tag = 0;
    while tag < all.len() {
        let count = digit_count(tag as u64);
        write_digits(all[tag].0.split_at_mut(count).0, tag as u64);
        all[tag].1 = count as u8 + 1;
        tag += 1;
    }
    all
};

#[inline]
fn put_tag(out: &mut Vec<u8>, tag: Tag) {
    let Some((text, length)) = TAGS.get(tag.unsigned_abs() as usize) else {
        put_digits(out, tag.unsigned_abs().into(), 1);
        return out.push(b'=');
    };
    let end = out.len() + usize::from(*length);
    out.extend_from_slice(text);
    out.truncate(end);
}

const fn digit_count(value: u64) -> usize {
    (value | 1).ilog10() as usize + 1
}

/// Fills `text` with the last decimal digits of `value`.
#[inline]
const fn write_digits(mut text: &mut [u8], mut value: u64) {
    while let [rest @ .., last] = text {
        *last = b'0' + (value % 10) as u8;
        value = value / 10;
        text = rest;
    }
}

/// Appends `value` in decimal, padded with leading zeros to `width` digits, at most 20.
fn put_digits(out: &mut Vec<u8>, value: u64, width: usize) {
    // A copy of a fixed length needs no call.
    let start = out.len();
    out.extend_from_slice(&[0; digit_count(u64::MAX)]);
    out.truncate(start + digit_count(value).max(width));
    write_digits(&mut out[start..], value);
}

/// Appends a message: BeginString, BodyLength, the fields in `parts`, and CheckSum.
pub(crate) fn put_frame(version: Version, parts: &[&[u8]], out: &mut Vec<u8>) {
    let start = out.len();
    let length: usize = parts.iter().map(|part| part.len()).sum();
    out.text(tag::BEGIN_STRING, version.begin_string().as_bytes())
        .number(tag::BODY_LENGTH, length as u64);
    parts.iter().for_each(|part| out.extend_from_slice(part));
    let sum = checksum(&out[start..]);
    put_tag(out, tag::CHECK_SUM);
    put_digits(out, sum.into(), 3);
    out.push(SOH);
}

/// A UTCTimestamp, for use within a text.
pub(crate) fn time_text(time: Nanos) -> String {
    let mut field = Vec::new();
    field.time(0, time);
    String::from_utf8_lossy(&field["0=".len()..field.len() - 1]).into_owned()
}
