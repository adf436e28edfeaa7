//! Parses `--day`, `--from` and `--to`, which select a part of the log by record index or time.

use super::words;
use anyhow::{Result, ensure};
use gavel_history::{Moment, Played, Span};
use gavel_types::{Index, Nanos};

const SECOND_NS: u64 = 1_000_000_000;
const DAY_NS: u64 = 86_400 * SECOND_NS;
/// The greatest offset by which a time zone is ahead of UTC.
const ZONE_AHEAD_NS: u64 = 15 * 3_600 * SECOND_NS;

/// A record, an instant or a day in UTC, held as the span of the log that covers it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct When(pub(crate) Span);

impl std::str::FromStr for When {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        let times = |first: u64, ns: u64| {
            let at = |time| Moment::Time(Nanos(time));
            Span { after: at(first.saturating_sub(1)), until: at(first.saturating_add(ns - 1)) }
        };
        let record = gavel_text::typed::<u64>(text).ok().map(|index| {
            let at = |index| Moment::Index(Index(index));
            Span { after: at(index.saturating_sub(1)), until: at(index) }
        });
        let day = || instant(&format!("{text}T00:00:00Z")).map(|first| times(first, DAY_NS));
        record.or_else(day).or_else(|| instant(text).map(|at| times(at, 1))).map(Self).ok_or(
            "write a record's index, a day in UTC such as 2026-03-31, or a time such as \
             2026-03-31T14:30:00Z or 2026-03-31T16:30:00.25+02:00",
        )
    }
}

/// Parses an RFC 3339 time into nanoseconds since 1970. A time without an offset is in UTC.
fn instant(text: &str) -> Option<u64> {
    let (date, time) = text.split_at_checked("YYYY-MM-DDT".len())?;
    let (local, offset) = time.split_at(time.find(['+', '-']).unwrap_or(time.len()));
    let local = gavel_text::parse_utc(&format!("{date}{local}").to_uppercase())?;
    let local = u64::try_from(local.as_nanos()).ok()?;
    let Some((sign, amount)) = offset.split_at_checked(1) else { return Some(local) };
    let (hours, minutes) = amount.split_once(':')?;
    let part = |text: &str, end| text.parse::<u64>().ok().filter(|number| *number < end);
    let ns = (part(hours, 24)? * 60 + part(minutes, 60)?) * 60 * SECOND_NS;
    if sign == "+" { local.checked_sub(ns) } else { local.checked_add(ns) }
}

fn day(text: &str) -> Result<When, &'static str> {
    let is_day = text.trim().len() == "YYYY-MM-DD".len() && text.contains('-');
    text.parse().ok().filter(|_| is_day).ok_or("write a day as YYYY-MM-DD")
}

/// The part of the log that a verb reads.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Period {
    /// Only this day (YYYY-MM-DD): in UTC, but for the feed in its time zone.
    #[arg(long, value_parser = day, conflicts_with_all = ["from", "to"])]
    day: Option<When>,
    /// The first record: its index, a day in UTC, or a time (RFC 3339).
    #[arg(long, value_name = "WHEN")]
    from: Option<When>,
    /// The last record, likewise.
    #[arg(long, value_name = "WHEN")]
    to: Option<When>,
}

/// The last instant before a date begins in any time zone. `last` is the date's end in UTC.
pub(crate) const fn eve_in_every_zone(last: Nanos) -> Nanos {
    Nanos(last.0.saturating_sub(DAY_NS + ZONE_AHEAD_NS))
}

impl Period {
    pub(crate) fn span(&self) -> Result<Span> {
        let after = self.day.or(self.from).map_or(Moment::BEGINNING, |when| when.0.after);
        let until = self.day.or(self.to).map_or(Moment::END, |when| when.0.until);
        let is_empty = match (after, until) {
            (Moment::Index(after), Moment::Index(until)) => after >= until,
            (Moment::Time(after), Moment::Time(until)) => after >= until,
            _ => false,
        };
        ensure!(!is_empty, "--from is later than --to: the period is empty");
        Ok(Span { after, until })
    }

    pub(crate) fn is_given(&self) -> bool {
        self.day.or(self.from).or(self.to).is_some()
    }

    /// The span of the log to replay for `gavel feed read`, and the date of `--day` as YYMMDD. With
    /// `--day`, the span is widened to cover that date in every time zone.
    pub(crate) fn of_sessions(&self) -> Result<(Span, Option<u32>)> {
        let Some(When(Span { until: Moment::Time(last), .. })) = self.day else {
            return Ok((self.span()?, None));
        };
        let after = Moment::Time(eve_in_every_zone(last));
        let until = Moment::Time(Nanos(last.0.saturating_add(DAY_NS)));
        Ok((Span { after, until }, Some(words::time(last)[2..10].replace('-', "").parse()?)))
    }

    /// Describes the parts of this period that a replay could not read, and prints them on standard
    /// error.
    pub(crate) fn missing(&self, played: &Played) -> Vec<String> {
        let missing = self.lacks(played);
        missing.iter().for_each(|what| eprintln!("gavel: INCOMPLETE: the folder lacks the {what}"));
        missing
    }

    /// As [`Self::missing`], but does not print the descriptions that it returns.
    pub(crate) fn lacks(&self, played: &Played) -> Vec<String> {
        let start = played.start;
        let last = played.end.last;
        let gaps = played.gaps.iter().map(|gap| format!("records {} to {}", gap.first, gap.last));
        let early = format!("records up to {} ({})", start.index, words::time(start.time));
        let from = self.day.or(self.from);
        let lacks_start = from.is_some_and(|when| !when.0.after.covers(&start));
        if from.is_none() && start.index > Index(0) {
            eprintln!("gavel: the folder begins after the {early}");
        }
        if self.day.or(self.to).is_some() && !played.is_over {
            let index = last.index;
            let time = words::time(last.time);
            eprintln!("gavel: the folder ends with record {index} ({time}), within the period");
        }
        lacks_start.then_some(early).into_iter().chain(gaps).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_eve_of_a_date_precedes_its_start_fourteen_hours_east() {
        let eve = eve_in_every_zone(Nanos(3 * DAY_NS - 1));
        assert!((DAY_NS..DAY_NS + 10 * 3_600 * SECOND_NS).contains(&eve.0));
    }

    #[test]
    fn a_moment_is_a_record_a_day_or_a_time_in_any_offset() {
        let until = |text: &str| text.parse::<When>().map(|when| when.0.until).ok();
        let time = |ns| Some(Moment::Time(Nanos(ns)));
        assert_eq!(until("42"), Some(Moment::Index(Index(42))));
        assert_eq!(until("1970-01-02"), time(2 * DAY_NS - 1));
        let texts =
            ["1970-01-02T00:00:00.5Z", "1970-01-02 00:00:00.5", "1970-01-02T05:30:00.5+05:30"];
        for text in texts.into_iter().chain(["1970-01-01t19:00:00.5-05:00"]) {
            assert_eq!(until(text), time(DAY_NS + SECOND_NS / 2), "{text}");
        }
        for text in ["", "noon", "2026-02-30", "2026-01-01T10:00:00+25:00", "2026-01-01é10:00:00"]
        {
            assert_eq!(until(text), None, "{text}");
        }
        assert!(day("42").is_err() && day("2026-01-01T10:00:00Z").is_err());
    }
}
