//! The instants of a FIX session's scheduled resets.
//!
//! Invariants: the reference data holds the instants, so all gateways agree on them. A gateway asks
//! its own tz database only for a day that the reference data lacks, as with nodes of an earlier
//! release.
//! Limits: [`AHEAD_DAYS`], [`NEAR_DAYS`].

use crate::calendar::{DAY_S, date_of, time_of_day, weekdays};
use crate::time_zone::{Instants, LAST_DAYS, RENEW_DAYS, fixed, nanos, resolve, zone};
use gavel_api::model::FixTerms;
use gavel_config::InvalidField;
use gavel_types::{Nanos, TradingDay};
use jiff::SignedDuration;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// Newly computed resets reach this many days ahead.
const AHEAD_DAYS: u32 = 200;
/// A gateway looks this many days back and ahead, so that it finds a weekly reset.
const NEAR_DAYS: u32 = 8;

/// The value of [`FixTerms::reset_times`].
pub(crate) type ResetTimes = Vec<(u32, i32)>;

/// A session's scheduled resets from eight days before `now` to eight days after it, ascending.
///
/// # Errors
/// If the reference data lacks today's instant, and this host's tz database lacks the session's
/// zone.
pub fn resets(terms: &FixTerms, now: Nanos) -> Result<Vec<Nanos>, String> {
    let Some(schedule) = ResetSchedule::of(terms) else { return Ok(Vec::new()) };
    let today = day_of(now);
    let at_s = |day| schedule.logged(day).or_else(|| schedule.in_zone(&schedule.zone().ok()?, day));
    if at_s(today).is_none() {
        return Err(format!("this host's tz database lacks the zone {}", schedule.zone));
    }
    let chosen = terms.definition.reset_days.as_deref();
    let chosen = chosen.and_then(|it| weekdays(Some(it)).ok()).unwrap_or(u8::MAX);
    let days = (today.saturating_sub(NEAR_DAYS)..=today + NEAR_DAYS)
        .filter(|day| chosen >> date_of(*day).weekday().to_monday_zero_offset() & 1 == 1);
    Ok(days.filter_map(at_s).map(nanos).filter(|at| at.0 > terms.reset_since_ns).collect())
}

/// The local time of a session's resets, and the instants that the reference data holds for it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ResetSchedule<'a> {
    zone: &'a str,
    /// The local time, in seconds after midnight.
    after_s: u32,
    times: &'a [(u32, i32)],
}

impl<'a> ResetSchedule<'a> {
    /// `None` unless the session is reset at a time of day.
    pub(crate) fn of(terms: &'a FixTerms) -> Option<Self> {
        let after_s = time_of_day(&terms.definition.reset.as_ref()?.0)?;
        let zone = terms.definition.reset_zone.as_deref().unwrap_or("UTC");
        Some(Self { zone, after_s, times: &terms.reset_times })
    }

    pub(crate) fn needs_tzdata(&self) -> bool {
        fixed(self.zone).is_none()
    }

    /// The first reset that adopting the host's database would move.
    pub(crate) fn difference(&self, now: Nanos) -> Result<Option<Instants>, InvalidField> {
        Ok(self.days(now)?.into_iter().map(|(_, it)| it).find(|it| it.differ() && !it.is_due(now)))
    }

    /// The logged times with further days, if they run short and this host can extend them.
    pub(crate) fn renewed(&self, now: Nanos) -> Option<ResetTimes> {
        let reaches = |days: u32| self.logged(day_of(now) + days).is_some();
        if reaches(RENEW_DAYS) || reaches(LAST_DAYS) && self.difference(now).ok()?.is_some() {
            return None;
        }
        Some(encode(&self.days(now).ok()?, |it| it.logged_s))
    }

    /// The times by the host's database. A reset that is due keeps its instant, or its day would
    /// have two resets or an unannounced one.
    pub(crate) fn adopted(&self, now: Nanos) -> Result<ResetTimes, InvalidField> {
        Ok(encode(&self.days(now)?, |it| if it.is_due(now) { it.logged_s } else { it.host_s }))
    }

    /// The days of a new schedule. One that the reference data lacks has the host's instant twice.
    fn days(&self, now: Nanos) -> Result<Vec<(u32, Instants)>, InvalidField> {
        let zone = self.zone()?;
        let today = day_of(now);
        let days = (today.saturating_sub(NEAR_DAYS)..=today + AHEAD_DAYS).filter_map(|day| {
            let host_s = self.in_zone(&zone, day)?;
            Some((day, Instants { logged_s: self.logged(day).unwrap_or(host_s), host_s }))
        });
        Ok(days.collect())
    }

    fn zone(&self) -> Result<TimeZone, InvalidField> {
        zone(self.zone).map_err(|invalid| InvalidField { key: "reset_zone", ..invalid })
    }

    /// The instant that the reference data holds for a day's reset (Unix s).
    fn logged(&self, day: u32) -> Option<u32> {
        let (_, after_s) = self.times.iter().find(|(last, _)| day <= *last)?;
        day.checked_mul(DAY_S)?.checked_add_signed(*after_s)
    }

    fn in_zone(&self, zone: &TimeZone, day: u32) -> Option<u32> {
        resolve(zone, DateTime::from(date_of(day)) + SignedDuration::from_secs(self.after_s.into()))
    }
}

/// Joins consecutive days whose chosen instants have the same time of day in UTC.
fn encode(days: &[(u32, Instants)], choose: impl Fn(Instants) -> u32) -> ResetTimes {
    let mut times = ResetTimes::new();
    for &(day, instants) in days {
        let after_s = choose(instants).wrapping_sub(day.wrapping_mul(DAY_S)) as i32;
        times.pop_if(|last| last.1 == after_s);
        times.push((day, after_s));
    }
    times
}

fn day_of(now: Nanos) -> u32 {
    TradingDay::utc(now).0.into()
}
