//! Dates as venues publish them and spreadsheets write them.
//!
//! Inputs -> outputs: `2026-01-15`, `2026/1/15`, `20260115`, `15.01.2026`, `15-Jan-26`,
//! `Thursday, January 15th, 2026` -> that date.
//! Invariants: the order of day and month is never guessed. A year of two digits is of this
//! century.
//! Limits: months and weekdays have English names.

use crate::shown;
use DateOrder::{DayMonthYear, MonthDayYear, YearMonthDay};
use anyhow::{Context, Result, bail, ensure};
use jiff::civil::{Date, Weekday};
use jiff::fmt::strtime::{self, BrokenDownTime};

/// Each shape of a date, the order that it needs, and its format. The first that fits counts. The
/// format alone cannot decide, because jiff's `%Y` also takes the 15 of `15/01/26`.
const FORMATS: &[(&str, Option<DateOrder>, &str)] = &[
    (COMPACT, None, "%Y%m%d"),
    ("0000 00 00", None, "%Y %m %d"),
    ("0000 Jan 00", None, "%Y %b %d"),
    ("00 Jan 0000", None, "%d %b %Y"),
    // `Oct 1-7` is a range of days, so a month's name comes first only before a whole year.
    ("Jan 00 0000", None, "%b %d %Y"),
    ("00 Jan 00", Some(YearMonthDay), "%y %b %d"),
    ("00 Jan 00", None, "%d %b %y"),
    // The countries that write points put the day first.
    (WITH_POINTS, Some(MonthDayYear), "%m %d %Y"),
    (WITH_POINTS, None, "%d %m %Y"),
    (YEAR_LAST, Some(DayMonthYear), "%d %m %Y"),
    (YEAR_LAST, Some(MonthDayYear), "%m %d %Y"),
    ("00 00 00", Some(DayMonthYear), "%d %m %y"),
    ("00 00 00", Some(MonthDayYear), "%m %d %y"),
    ("00 00 00", Some(YearMonthDay), "%y %m %d"),
];
const COMPACT: &str = "00000000";
const WITH_POINTS: &str = "00.00.0000";
const YEAR_LAST: &str = "00 00 0000";

/// The words that may follow the number of a day.
const ORDINAL_WORDS: [&str; 5] = ["st", "nd", "rd", "th", "of"];
/// What may stand between the parts of a date, apart from white space.
const MARKS: [char; 7] = ['-', '/', '.', ',', '年', '月', '日'];
/// The years that eight digits without marks may begin with.
const COMPACT_YEARS: std::ops::Range<i16> = 1900..2200;

/// The order of the three numbers of a date such as 01/02/03.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    DayMonthYear,
    MonthDayYear,
    YearMonthDay,
}

/// A date without its marks and ordinals. It need not exist.
struct Spelling {
    /// One of the shapes in [`FORMATS`].
    shape: &'static str,
    /// Such as `05 jan 2026`: day and month have two digits, or the month three letters.
    words: String,
    weekday: Option<Weekday>,
}

/// True if the text has the form of a date, whether or not that date exists.
#[must_use]
pub fn is_like_date(text: &str) -> bool {
    spelling(text).is_some()
}

/// Parses a date. `order` decides only where the text has several meanings.
pub(crate) fn parse_date(text: &str, order: Option<DateOrder>) -> Result<Date> {
    let no_date = || format!("{} is no date. Write a date as YYYY-MM-DD", shown(text));
    let Spelling { shape, words, weekday } = spelling(text).with_context(no_date)?;
    let order = match shape {
        YEAR_LAST if words[..2] == words[3..5] => Some(DayMonthYear),
        YEAR_LAST => order.or_else(|| proved_order(text)),
        _ => order,
    };
    let found = FORMATS.iter().find(|it| it.0 == shape && (it.1.is_none() || it.1 == order));
    let Some((_, _, format)) = found else {
        bail!("the date {} is ambiguous. Give --date-order, or write it as YYYY-MM-DD", shown(text))
    };
    let mut date = Date::strptime(format, words).ok().with_context(no_date)?;
    // jiff takes the years 69 to 99 for the last century's.
    if format.contains("%y") {
        date = date.with().year(2000 + date.year() % 100).build()?;
    }
    ensure!(
        weekday.is_none_or(|it| it == date.weekday()),
        "{} is read as {date}, but that is a {}. Correct it, or give --date-order",
        shown(text),
        date.strftime("%A").to_string().to_lowercase()
    );
    Ok(date)
}

/// The order that a date such as 25/12/2026 proves for the table in which it stands.
pub(crate) fn proved_order(text: &str) -> Option<DateOrder> {
    let words = spelling(text).filter(|it| it.shape == YEAR_LAST)?.words;
    match ["%d %m %Y", "%m %d %Y"].map(|format| strtime::parse(format, &words).is_ok()) {
        [true, false] => Some(DayMonthYear),
        [false, true] => Some(MonthDayYear),
        _ => None,
    }
}

/// `None` if the text has anything that no date has.
fn spelling(text: &str) -> Option<Spelling> {
    if !text.bytes().any(|it| it.is_ascii_digit()) {
        return None;
    }
    let text = without_midnight(text.trim()).to_ascii_lowercase();
    if text.len() == COMPACT.len() && text.bytes().all(|it| it.is_ascii_digit()) {
        text[..4].parse().ok().filter(|it| COMPACT_YEARS.contains(it))?;
        return Some(Spelling { shape: COMPACT, words: text, weekday: None });
    }
    let mut shape = String::new();
    let mut words = String::new();
    let mut weekday = None;
    let parts = text.split(|it: char| it.is_whitespace() || MARKS.contains(&it));
    let is_one_run = |a: &u8, b: &u8| a.is_ascii_digit() == b.is_ascii_digit();
    for run in parts.flat_map(|it| it.as_bytes().chunk_by(is_one_run)) {
        let word = std::str::from_utf8(run).ok()?;
        if run[0].is_ascii_digit() {
            shape.push_str(match word.len() {
                1 | 2 => "00 ",
                4 => "0000 ",
                _ => return None,
            });
            words.extend([if word.len() == 1 { "0" } else { "" }, word, " "]);
        } else if named(word, "%b", "%B").is_some() {
            shape.push_str("Jan ");
            words.extend([&word[..3], " "]);
        } else if !ORDINAL_WORDS.contains(&word) {
            weekday = weekday.or(named(word, "%a", "%A")?.weekday());
        }
    }
    words.pop();
    let shape = match shape.trim_end() {
        YEAR_LAST if text.matches('.').count() >= 2 => WITH_POINTS,
        shape => FORMATS.iter().find(|it| it.0 == shape)?.0,
    };
    Some(Spelling { shape, words, weekday })
}

/// The month or weekday whose name begins with `word`. jiff alone knows no `sept` and no `thurs`.
fn named(word: &str, short_format: &str, long_format: &str) -> Option<BrokenDownTime> {
    let named = strtime::parse(short_format, word.get(..3)?).ok()?;
    named.to_string(long_format).ok()?.to_lowercase().starts_with(word).then_some(named)
}

/// Removes the time 00:00:00, which databases and data frames add to a date.
fn without_midnight(text: &str) -> &str {
    let Some((date, time)) = text.rsplit_once([' ', 'T']) else { return text };
    let is_midnight = time.contains(':') && time.chars().all(|it| "0:.Z+".contains(it));
    if is_midnight { date } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str, order: Option<DateOrder>) -> Result<String, String> {
        parse_date(text, order).map(|it| it.to_string()).map_err(|why| why.to_string())
    }

    #[test]
    fn every_usual_spelling_of_a_date_is_that_date() {
        for text in [
            "2026-01-15",
            "2026/1/15",
            "2026.01.15",
            "20260115",
            "2026年1月15日",
            "15.01.2026",
            "15. 1. 2026",
            "15/01/2026",
            "1/15/2026",
            "15-Jan-2026",
            "15-JAN-26",
            "15JAN2026",
            "15th of January 2026",
            "Jan. 15, 2026",
            "Thursday, January 15th, 2026",
            "2026-01-15 00:00:00",
            "2026-01-15T00:00:00.000Z",
        ] {
            assert_eq!(parsed(text, None).as_deref(), Ok("2026-01-15"), "{text}");
        }
        assert_eq!(parsed("Tues 1 Sept 2026", None).as_deref(), Ok("2026-09-01"));
        assert_eq!(parsed("31-Dec-99", None).as_deref(), Ok("2099-12-31"));
        assert_eq!(parsed("05/05/2026", None).as_deref(), Ok("2026-05-05"));
        assert_eq!(parsed("01.02.2026", None).as_deref(), Ok("2026-02-01"));
    }

    #[test]
    fn a_date_with_several_meanings_needs_an_order() {
        for (text, order, date) in [
            ("01/02/2026", DateOrder::DayMonthYear, "2026-02-01"),
            ("01-02-2026", DateOrder::MonthDayYear, "2026-01-02"),
            ("25/12/26", DateOrder::DayMonthYear, "2026-12-25"),
            ("25.12.26", DateOrder::YearMonthDay, "2025-12-26"),
        ] {
            assert!(parsed(text, None).unwrap_err().contains("is ambiguous"), "{text}");
            assert_eq!(parsed(text, Some(order)).as_deref(), Ok(date));
        }
        assert!(parsed("12/25/2026", Some(DateOrder::DayMonthYear)).is_err());
    }

    #[test]
    fn a_named_order_outweighs_the_usual_one() {
        assert_eq!(parsed("07.05.2027", Some(DateOrder::MonthDayYear)).unwrap(), "2027-07-05");
        assert_eq!(parsed("27-Jan-15", Some(DateOrder::YearMonthDay)).unwrap(), "2027-01-15");
    }

    #[test]
    fn a_weekday_must_be_that_of_its_date() {
        let monday = |order| parsed("Monday 03/04/2030", Some(order));
        assert_eq!(monday(DateOrder::MonthDayYear).unwrap(), "2030-03-04");
        assert!(monday(DateOrder::DayMonthYear).unwrap_err().contains("is a wednesday"));
    }

    #[test]
    fn what_is_no_date_is_refused() {
        for text in ["", "46037", "2026-01", "Holidays 2026", "2026-12-24 13:00", "10000001"] {
            assert!(!is_like_date(text), "{text}");
        }
        assert!(!is_like_date("Market 1 2026"));
        assert!(is_like_date("2026-13-01"), "a mistyped row is not taken for a title");
        for text in ["2026-02-30", "2026-01-15 - 2026-01-16", "1月", "Oct 1-7", "Feb 16-20"] {
            assert!(parsed(text, None).unwrap_err().contains("is no date"), "{text}");
        }
    }
}
