//! Calendars: from local times in a time zone to the instants that the log holds.
//!
//! Inputs -> outputs: a calendar's document and the host's tz database -> its transitions.
//! Invariants: a trading day has the date on which it begins or ends, and lasts at most 24 hours of
//! local time without its night. A time that daylight saving skips means the clock change; one that
//! occurs twice means its first occurrence. So the transitions are always in time order.
//! Limits: [`BREAKS_MAX`], [`DATES_MAX`], [`SCHEDULE_DAYS`].

mod keep_todays_transitions;
mod logged_transitions;
mod night_session;
mod special_hours;
mod usual_phases;

pub(crate) use keep_todays_transitions::after_past;
pub(crate) use logged_transitions::LoggedTransitions;
pub(crate) use usual_phases::{as_request, with_usual_phases};

use crate::time_zone::{resolve, zone};
use gavel_api::model::{Calendar, HalfDay, Scalar};
use gavel_config::{InvalidField, WEEKDAYS};
use gavel_contract::TradingHours;
use gavel_types::{Nanos, TradingDay, TradingPhase, Transition};
use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, date};
use std::collections::{BTreeMap, BTreeSet};

/// A newly computed schedule (a calendar's list of transitions) reaches this many days ahead.
const SCHEDULE_DAYS: u32 = 100;
/// A new schedule reaches this many days back, so that it includes the latest trading day.
const PAST_DAYS: u32 = 14;
const BREAKS_MAX: usize = 8;
/// Most holidays, most half days, and most special days of one calendar.
pub(crate) const DATES_MAX: usize = 4_000;
pub(crate) const DAY_S: u32 = 86_400;
const WORKDAYS: u8 = 0b001_1111;
const EPOCH: Date = date(1970, 1, 1);

/// The phases of one trading day, each with its start in seconds after the local midnight before
/// the first phase.
type Day = Vec<(u32, TradingPhase)>;

/// A valid calendar.
#[derive(Clone, Debug)]
pub(crate) struct Rules {
    /// The calendar's document in canonical form, without empty fields.
    pub(crate) document: Calendar,
    weekdays: u8,
    day: Day,
    /// The phases of the night after `day`, counted from the same midnight.
    night: Day,
    /// The trading days that no night follows.
    no_night_after: BTreeSet<Date>,
    holidays: BTreeSet<Date>,
    half_days: BTreeMap<Date, Day>,
    special_days: BTreeMap<Date, Day>,
}

impl Rules {
    /// Validates a calendar's document, except for its time zone, which depends on the host.
    pub(crate) fn parse(given: &Calendar) -> Result<Self, InvalidField> {
        let weekdays = weekdays(given.weekdays.as_deref())?;
        let day = day(given)?;
        let mut holidays = BTreeSet::new();
        let mut half_days = BTreeMap::new();
        let mut halves = Vec::new();
        for text in bounded("holidays", &given.holidays, DATES_MAX)? {
            holidays.insert(parse_date("holidays", text)?);
        }
        for half in bounded("half_days", &given.half_days, DATES_MAX)? {
            let on = parse_date("half_days", &half.date.clone().unwrap_or_default())?;
            if holidays.contains(&on) || half_days.insert(on, shorten(&day, half)?).is_some() {
                return Err(InvalidField::new(
                    "half_days",
                    format!("has {on}, which is named twice"),
                    "Name a date once",
                ));
            }
            let closing_auction = spelt(&half.closing_auction);
            let ends = spelt(&half.ends);
            halves.push(HalfDay { date: Some(on.to_string().into()), closing_auction, ends });
        }
        halves.sort_by(|a, b| a.date.cmp(&b.date));
        let document = Calendar {
            name: given.name.clone(),
            zone: Some(given.zone.as_deref().map_or("UTC", str::trim).into()),
            dated_by_end: given.dated_by_end.filter(|it| *it),
            weekdays: Some(weekday_names(weekdays)),
            pre_open: spelt(&given.pre_open),
            opening_auction: spelt(&given.opening_auction),
            begins: spelt(&given.begins),
            breaks: breaks_of(&day),
            closing_auction: spelt(&given.closing_auction),
            ends: spelt(&given.ends),
            holidays: unless_empty(holidays.iter().map(|date| date.to_string().into()).collect()),
            half_days: unless_empty(halves),
            ..Calendar::default()
        };
        let (night, no_night_after, special_days) = Default::default();
        Self { document, weekdays, day, night, no_night_after, holidays, half_days, special_days }
            .with_night(given)?
            .with_special_days(given)
    }

    /// When the trading day with this date closes, or would close if it were one; `None` before
    /// 1970 or after 2106.
    pub(crate) fn close_of(&self, date: Date) -> Result<Option<Nanos>, InvalidField> {
        let zone = zone(self.document.zone.as_deref().unwrap_or_default())?;
        let day = u16::try_from((date - EPOCH).get_days()).ok().map(TradingDay);
        let close = day.and_then(|day| self.phases(day).last());
        Ok(close.and_then(|(local, _)| resolve(&zone, local)).map(crate::time_zone::nanos))
    }

    pub(crate) fn trades_on(&self, date: Date) -> bool {
        let is_weekday = self.weekdays >> date.weekday().to_monday_zero_offset() & 1 == 1;
        is_weekday && !self.holidays.contains(&date) || self.special_days.contains_key(&date)
    }

    /// The transitions from [`PAST_DAYS`] before `now` to [`SCHEDULE_DAYS`] after it.
    pub(crate) fn transitions(&self, now: Nanos) -> Result<Vec<Transition>, InvalidField> {
        let zone = zone(self.document.zone.as_deref().unwrap_or_default())?;
        let today = u32::from(TradingDay::utc(now).0);
        let mut transitions = Vec::new();
        for number in today.saturating_sub(PAST_DAYS)..=today + SCHEDULE_DAYS {
            if !self.trades_on(date_of(number)) {
                continue;
            }
            let Ok(day) = u16::try_from(number).map(TradingDay) else { break };
            let of_day = self.phases(day).enumerate().map(|(nth, (local, phase))| {
                Some(Transition { at_s: resolve(&zone, local)?, day, phase, begins_day: nth == 0 })
            });
            transitions.extend(of_day.collect::<Option<Vec<_>>>().into_iter().flatten());
        }
        Ok(transitions)
    }

    /// The phases of a trading day, each with the local time at which it begins.
    fn phases(&self, day: TradingDay) -> impl Iterator<Item = (DateTime, TradingPhase)> {
        let date = date_of(day.0.into());
        let full = self.special_days.get(&date).unwrap_or(&self.day);
        let night = self.eve_of(day).map(|eve| self.placed(eve, &self.day, &self.night));
        let own = self.placed(date, full, self.half_days.get(&date).unwrap_or(full));
        night.into_iter().flatten().chain(own)
    }

    /// The local times of `phases`, which count from the same midnight as the `full` day of `date`.
    fn placed(
        &self,
        date: Date,
        full: &Day,
        phases: &Day,
    ) -> impl Iterator<Item = (DateTime, TradingPhase)> {
        // Subtract a second, so that a day that ends at midnight does not count as passing
        // midnight.
        let midnights = (full[full.len() - 1].0 - 1) / DAY_S;
        let early_s = i64::from(self.document.dated_by_end.map_or(0, |_| midnights * DAY_S));
        phases.iter().map(move |&(after_s, phase)| {
            (DateTime::from(date) + SignedDuration::from_secs(i64::from(after_s) - early_s), phase)
        })
    }
}

/// Converts an `[[hours]]` section of a node's configuration to a calendar.
pub(crate) fn of_hours(name: &str, hours: &TradingHours) -> Calendar {
    let sign = if hours.utc_offset_s < 0 { '-' } else { '+' };
    Calendar {
        name: Some(name.into()),
        zone: Some(format!("{sign}{}", clock(hours.utc_offset_s.unsigned_abs()))),
        weekdays: Some(weekday_names(hours.weekdays)),
        begins: Some(clock(hours.begins_s).into()),
        ends: Some(clock(hours.ends_s).into()),
        ..Calendar::default()
    }
}

/// The date of a day number, counted from 1970-01-01.
pub(crate) fn date_of(number: u32) -> Date {
    EPOCH.saturating_add(SignedDuration::from_hours(24 * i64::from(number)))
}

pub(crate) fn weekdays(names: Option<&[String]>) -> Result<u8, InvalidField> {
    let Some(names) = names else { return Ok(WORKDAYS) };
    let invalid = |what| {
        InvalidField::new("weekdays", what, "Choose from mon, tue, wed, thu, fri, sat and sun")
    };
    let mut bits = 0;
    for name in names {
        let nth = WEEKDAYS.iter().position(|known| known.eq_ignore_ascii_case(name.trim()));
        bits |= 1 << nth.ok_or_else(|| invalid(format!("has {name:?}")))?;
    }
    if bits == 0 { Err(invalid("is empty".into())) } else { Ok(bits) }
}

pub(crate) fn weekday_names(bits: u8) -> Vec<String> {
    let named = WEEKDAYS.iter().enumerate().filter(|(nth, _)| bits >> nth & 1 == 1);
    named.map(|(_, name)| (*name).into()).collect()
}

/// The phases of a full trading day. Each time of day means its next occurrence after the previous
/// phase begins, so a day may pass midnight.
fn day(given: &Calendar) -> Result<Day, InvalidField> {
    use TradingPhase::{Closed, ClosingAuction, Continuous, OpeningAuction, PreOpen};
    let ends = time("ends", &given.ends)?;
    let ends = ends.ok_or_else(|| {
        InvalidField::new("ends", "is missing", "Say when the day ends, as HH:MM")
    })?;
    let mut times = vec![
        ("pre_open", time("pre_open", &given.pre_open)?, PreOpen),
        ("opening_auction", time("opening_auction", &given.opening_auction)?, OpeningAuction),
        ("begins", time("begins", &given.begins)?.or(Some(ends)), Continuous),
    ];
    for text in bounded("breaks", &given.breaks, BREAKS_MAX)? {
        let (from, to) = period(text).ok_or_else(|| {
            InvalidField::new("breaks", format!("has {text:?}"), "Write a break as HH:MM-HH:MM")
        })?;
        times.extend([("breaks", Some(from), PreOpen), ("breaks", Some(to), Continuous)]);
    }
    times.push((
        "closing_auction",
        time("closing_auction", &given.closing_auction)?,
        ClosingAuction,
    ));
    times.push(("ends", Some(ends), Closed));
    let mut day = Day::new();
    for (key, time, phase) in times {
        let Some(time) = time else { continue };
        let at = day.last().map_or(time, |(before, _)| next_after(*before, time));
        if day.first().is_some_and(|(first, _)| at > first + DAY_S) {
            let what = format!("has {}, which makes the day longer than 24 hours", clock(time));
            let fix =
                "Keep the order pre_open, opening_auction, begins, breaks, closing_auction, ends";
            return Err(InvalidField::new(key, what, fix));
        }
        day.push((at, phase));
    }
    Ok(day)
}

/// Parses `HH:MM-HH:MM`.
fn period(text: &str) -> Option<(u32, u32)> {
    text.split_once(['-', '–']).and_then(|(a, b)| time_of_day(a).zip(time_of_day(b)))
}

/// A day's breaks as a document spells them.
fn breaks_of(day: &Day) -> Option<Vec<String>> {
    let pauses = day.windows(2).skip_while(|pair| pair[0].1 != TradingPhase::Continuous);
    let breaks = pauses.filter(|pair| pair[0].1 == TradingPhase::PreOpen);
    unless_empty(breaks.map(|it| format!("{}-{}", clock(it[0].0), clock(it[1].0))).collect())
}

/// The first moment after `before` that has this time of day.
fn next_after(before: u32, time: u32) -> u32 {
    before + (time + DAY_S - 1 - before % DAY_S) % DAY_S + 1
}

/// The phases of a half day: those of the ordinary `day`, cut off at the earlier end.
fn shorten(day: &Day, half: &HalfDay) -> Result<Day, InvalidField> {
    let start_of = |phase| day.iter().find(|(_, it)| *it == phase).map(|(at, _)| *at);
    let begins = start_of(TradingPhase::Continuous).unwrap_or(0);
    let usual_end = day[day.len() - 1].0;
    let invalid = || {
        let what = format!(
            "has {}, whose times are missing or outside the usual day",
            half.date.clone().unwrap_or_default()
        );
        InvalidField::new(
            "half_days",
            what,
            "Give it an end, and a closing auction only between the beginning and that end",
        )
    };
    let ends = next_after(begins, time("half_days", &half.ends)?.ok_or_else(invalid)?);
    let usual =
        start_of(TradingPhase::ClosingAuction).map(|at| ends.saturating_sub(usual_end - at));
    let auction =
        time("half_days", &half.closing_auction)?.map(|it| next_after(begins, it)).or(usual);
    if ends > usual_end || auction.is_some_and(|at| at <= begins || at >= ends) {
        return Err(invalid());
    }
    let is_kept = |(at, phase): &(u32, TradingPhase)| {
        *at < auction.unwrap_or(ends) && *phase != TradingPhase::ClosingAuction
    };
    let mut short: Day = day.iter().copied().take_while(is_kept).collect();
    short.extend(auction.map(|at| (at, TradingPhase::ClosingAuction)));
    short.push((ends, TradingPhase::Closed));
    Ok(short)
}

fn bounded<'a, T>(
    key: &'static str,
    list: &'a Option<Vec<T>>,
    most: usize,
) -> Result<&'a [T], InvalidField> {
    match list.as_deref().unwrap_or_default() {
        list if list.len() > most => Err(InvalidField::new(
            key,
            format!("has {} entries", list.len()),
            format!("The most is {most}"),
        )),
        list => Ok(list),
    }
}

pub(crate) fn parse_date(key: &'static str, text: &Scalar) -> Result<Date, InvalidField> {
    let date = text.0.trim().parse().ok().filter(|_| text.0.trim().len() == "YYYY-MM-DD".len());
    date.ok_or_else(|| {
        InvalidField::new(key, format!("has {:?}", text.0), "Write a date as YYYY-MM-DD")
    })
}

fn time(key: &'static str, text: &Option<Scalar>) -> Result<Option<u32>, InvalidField> {
    let invalid = |text: &Scalar| {
        InvalidField::new(
            key,
            format!("has {:?}", text.0),
            "Write a time of day as HH:MM or HH:MM:SS",
        )
    };
    let given = text.as_ref().filter(|text| !text.0.is_empty());
    given.map(|text| time_of_day(&text.0).ok_or_else(|| invalid(text))).transpose()
}

/// Parses `HH:MM` or `HH:MM:SS` into seconds after midnight. `24:00` gives 0.
pub(crate) fn time_of_day(text: &str) -> Option<u32> {
    let number = |part: &str| {
        part.parse::<u32>().ok().filter(|it| *it < 60 && part.len() <= 2 && !part.starts_with('+'))
    };
    let parts: Vec<u32> = text.trim().split(':').map(number).collect::<Option<_>>()?;
    let seconds = match parts[..] {
        [hours, minutes] => hours * 3_600 + minutes * 60,
        [hours, minutes, seconds] => hours * 3_600 + minutes * 60 + seconds,
        _ => return None,
    };
    (seconds <= DAY_S).then_some(seconds % DAY_S)
}

pub(crate) fn clock(seconds: u32) -> String {
    let minutes = format!("{:02}:{:02}", seconds % DAY_S / 3_600, seconds / 60 % 60);
    if seconds.is_multiple_of(60) { minutes } else { format!("{minutes}:{:02}", seconds % 60) }
}

fn spelt(text: &Option<Scalar>) -> Option<Scalar> {
    time_of_day(&text.as_ref()?.0).map(|seconds| clock(seconds).into())
}

pub(crate) fn unless_empty<T>(list: Vec<T>) -> Option<Vec<T>> {
    (!list.is_empty()).then_some(list)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::instant;
    use jiff::Timestamp;

    /// The transitions of the trading day with this date, as `MM-DDTHH:MM Phase` in UTC.
    fn transitions(calendar: &str, on: &str) -> String {
        let rules = Rules::parse(&toml::from_str(calendar).unwrap()).unwrap();
        assert_eq!(Rules::parse(&rules.document).unwrap().document, rules.document);
        let noon: Timestamp = format!("{on}T12:00:00Z").parse().unwrap();
        let now = Nanos(noon.as_nanosecond() as u64);
        let all = rules.transitions(now).unwrap();
        assert!(all.is_sorted_by_key(|transition| transition.at_s));
        let of_day = all.iter().filter(|transition| transition.day == TradingDay::utc(now));
        let words = of_day.map(|transition| {
            format!("{} {:?}", &instant(transition.at())[5..16], transition.phase)
        });
        words.collect::<Vec<_>>().join(", ")
    }

    const BERLIN: &str = "zone = 'Europe/Berlin'\nopening_auction = '8:50'\nbegins = 09:00:00\n\
        breaks = ['13:00-13:30']\nclosing_auction = '17:30'\nends = '17:35'\nholidays = [2026-12-25]\n\
        half_days = [{ date = '2026-12-24', ends = '12:00' }]";

    #[test]
    fn a_day_follows_daylight_saving_holidays_and_half_days() {
        assert_eq!(
            transitions(BERLIN, "2026-10-23"),
            "10-23T06:50 OpeningAuction, 10-23T07:00 Continuous, 10-23T11:00 PreOpen, \
             10-23T11:30 Continuous, 10-23T15:30 ClosingAuction, 10-23T15:35 Closed"
        );
        assert!(transitions(BERLIN, "2026-10-26").starts_with("10-26T07:50 OpeningAuction"));
        assert_eq!(transitions(BERLIN, "2026-10-24"), "", "a Saturday");
        assert_eq!(transitions(BERLIN, "2026-12-25"), "");
        assert_eq!(
            transitions(BERLIN, "2026-12-24"),
            "12-24T07:50 OpeningAuction, 12-24T08:00 Continuous, 12-24T10:55 ClosingAuction, \
             12-24T11:00 Closed"
        );
    }

    #[test]
    fn a_day_may_pass_midnight_and_a_change_of_the_clocks() {
        let night = "zone = 'America/New_York'\nweekdays = ['sat']\nends = '17:00'";
        assert_eq!(transitions(night, "2026-03-07"), "03-07T22:00 Continuous, 03-08T21:00 Closed");
        let early = "zone = 'Europe/Berlin'\nweekdays = ['sun']\npre_open = '02:30'\nbegins = '03:10'\nends = '04:00'";
        let skipped = "03-29T01:00 PreOpen, 03-29T01:10 Continuous, 03-29T02:00 Closed";
        assert_eq!(transitions(early, "2026-03-29"), skipped);
        assert!(transitions(early, "2026-10-25").starts_with("10-25T00:30 PreOpen, 10-25T02:10"));
        assert_eq!(
            transitions("zone = '-05:30'\nbegins = '18:00'\nends = '24:00'", "2026-01-05"),
            "01-05T23:30 Continuous, 01-06T05:30 Closed"
        );
    }

    #[test]
    fn a_day_may_have_the_date_of_its_end() {
        let futures =
            "dated_by_end = true\nbegins = '17:00'\nends = '16:00'\nholidays = [2026-01-19]";
        assert_eq!(
            transitions(futures, "2026-01-12"),
            "01-11T17:00 Continuous, 01-12T16:00 Closed"
        );
        assert_eq!(
            [transitions(futures, "2026-01-19"), transitions(futures, "2026-01-17")],
            ["", ""]
        );
        let whole = "dated_by_end = true\nends = '00:00'";
        assert_eq!(transitions(whole, "2026-01-12"), "01-12T00:00 Continuous, 01-13T00:00 Closed");
    }

    #[test]
    fn a_night_counts_for_the_next_trading_day_also_over_holidays() {
        let futures = "begins = '09:00'\nends = '15:00'\nnight = '21:00-2:30'\n\
            night_auction = '20:55'\nholidays = [2026-01-19]";
        for (eve, day) in [(9, 12), (12, 13), (16, 20)] {
            let expected = format!(
                "01-{eve:02}T20:55 OpeningAuction, 01-{eve:02}T21:00 Continuous, \
                 01-{}T02:30 PreOpen, 01-{day}T09:00 Continuous, 01-{day}T15:00 Closed",
                eve + 1
            );
            assert_eq!(transitions(futures, &format!("2026-01-{day}")), expected);
        }
    }

    #[test]
    fn a_calendar_that_cannot_be_kept_is_refused_by_its_key() {
        for (text, key) in [
            ("begins = '09:00'", "ends"),
            ("ends = '25:00'", "ends"),
            ("ends = '17:00'\nnight = '21:00'", "night"),
            ("ends = '17:00'\nnight_auction = '21:00'", "night_auction"),
            ("begins = '09:00'\nends = '17:00'\nnight = '21:00-09:30'", "night"),
            ("ends = '17:00'\nzone = 'Europe/Atlantis'", "zone"),
            ("ends = '17:00'\nzone = '../../etc/passwd'", "zone"),
            ("begins = '09:00'\nopening_auction = '09:30'\nends = '17:00'", "ends"),
            ("begins = '09:00'\nends = '17:00'\nbreaks = ['13:00-12:00']", "breaks"),
            ("ends = '17:00'\nholidays = ['2026-02-30']", "holidays"),
            ("ends = '17:00'\nweekdays = []", "weekdays"),
            (
                "begins = '09:00'\nends = '17:00'\nhalf_days = [{date = '2026-12-24', ends = '18:00'}]",
                "half_days",
            ),
        ] {
            let transitions = Rules::parse(&toml::from_str(text).unwrap())
                .and_then(|it| it.transitions(Nanos(1 << 60)));
            assert_eq!(transitions.unwrap_err().key, key, "{text}");
        }
    }
}
