//! Times in UTC, written and read as RFC 3339.
//!
//! Not here: time zones and trading days (gavel-venue), FIX's own format (gavel-fix).

use jiff::Timestamp;
use jiff::civil::{DateTime, datetime};
use std::fmt::Display;
use std::time::{Duration, UNIX_EPOCH};

/// A time in nanoseconds since 1970, for display. `{:.3}` shows three decimals of the second,
/// `{:.0}` none, and `{}` as many as the time needs.
#[must_use]
pub fn utc(time_ns: u64) -> impl Display {
    Timestamp::from_nanosecond(time_ns.into()).expect("64 bits end in 2554")
}

/// The time of the system's clock, as [`utc`] displays it. A clock before 1970 shows 1970.
#[must_use]
pub fn utc_now() -> impl Display {
    utc(UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos().try_into().unwrap_or(u64::MAX))
}

/// Reads a time such as `2026-03-31T14:30:00.25Z`, and returns how long after 1970 it is. The `T`
/// may be a space. The decimals and the `Z` may be left out.
#[must_use]
pub fn parse_utc(text: &str) -> Option<Duration> {
    let text = text.strip_suffix('Z').or(text.strip_suffix("+00:00")).unwrap_or(text);
    let (whole, decimals) = text.split_once('.').unwrap_or((text, ""));
    // jiff takes more forms, and would drop an offset or a zone without applying it.
    let shape = whole.replace(|it: char| it.is_ascii_digit(), "0").replace(' ', "T");
    if shape != "0000-00-00T00:00:00" || !decimals.bytes().all(|it| it.is_ascii_digit()) {
        return None;
    }
    let time: DateTime = format!("{whole}.{decimals:0<9.9}").parse().ok()?;
    time.duration_since(datetime(1970, 1, 1, 0, 0, 0, 0)).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_cut_and_never_rounded() {
        let time = utc(951_868_799_999_900_000);
        assert_eq!(format!("{time:.0}"), "2000-02-29T23:59:59Z");
        assert_eq!(format!("{time:.3}"), "2000-02-29T23:59:59.999Z");
        assert_eq!(format!("{time}"), "2000-02-29T23:59:59.9999Z");
        assert_eq!(format!("{:.9}", utc(0)), "1970-01-01T00:00:00.000000000Z");
        assert_eq!(parse_utc(&utc(u64::MAX).to_string()), Some(Duration::from_nanos(u64::MAX)));
    }

    #[test]
    fn only_a_whole_time_in_utc_is_read() {
        for time in ["T00:00:59Z", " 00:00:59", "T00:00:60+00:00", "T00:00:59.0000000009Z"] {
            let read = parse_utc(&format!("1970-01-01{time}"));
            assert_eq!(read, Some(Duration::from_secs(59)), "{time}");
        }
        for time in ["", "T00:00", "T24:00:00", "T05:00:00+01:00", "T05:00:00.000000000+01:00"] {
            assert_eq!(parse_utc(&format!("1970-01-01{time}")), None, "{time}");
        }
        assert_eq!(parse_utc("1969-12-31T23:59:59Z"), None);
    }
}
