//! Plans the renewal of the instants that the log holds for calendars and for FIX sessions' resets,
//! and compares them with this host's tz database.
//!
//! Invariants: a renewal only adds instants. Only an operator's *adoption* of the primary's
//! database moves one, and that neither changes a phase nor resets a session when it is committed.

use super::calendars::{Shifted, phase_at};
use super::{Context, EntryLocation, Expects, Plan, Planner};
use crate::calendar::{DAY_S, LoggedTransitions, Rules, after_past};
use crate::fix_sessions::{ResetSchedule, ResetTimes};
use crate::reference_data_copy::VenueState;
use crate::time_zone::{RENEW_DAYS, forget_database, nanos};
use crate::value_formats::instant;
use gavel_api::Problem;
use gavel_config::InvalidField;
use gavel_types::limits::REFERENCE_DATA_ROWS_MAX;
use gavel_types::{CalendarId, Nanos, Transition};
use std::collections::BTreeMap;

/// The rows of the reference data that a renewal of resets leaves free for the calendars.
const SPARE_ROWS: usize = 1_024;
/// Most rows by which the times of its resets make a session's entry grow.
const RESET_ROWS_MAX: usize = 3;

/// Extends the schedules that run short. Also returns why a calendar cannot be renewed, if one
/// cannot.
#[must_use]
pub fn renewal(venue: &VenueState, context: Context) -> (Plan, Option<String>) {
    let mut planner = Planner::new(venue, context, Expects::Either);
    let mut failure = None;
    let now = context.now;
    let mut shifted = Shifted::new();
    let soon = Nanos(now.0 + nanos(RENEW_DAYS * DAY_S).0);
    for (id, (_, old)) in &venue.calendars {
        let name = venue.calendar_name(*id);
        let logged = logged_transitions(venue, *id, now);
        let transitions = match logged.and_then(|(rules, logged)| logged.schedule(&rules, now)) {
            Ok(transitions) => after_past(old, transitions, now),
            Err(invalid) => {
                let until =
                    old.last().map_or_else(|| instant(now), |transition| instant(transition.at()));
                let why = EntryLocation::new("calendar", 0, Some(name)).refuse(invalid);
                failure = Some(format!("{why} Its transitions end at {until}."));
                continue;
            }
        };
        let is_near = |transition: &&Transition| now < transition.at() && transition.at() <= soon;
        let is_shifted = phase_at(old, now) != phase_at(&transitions, now);
        if is_shifted || !old.iter().filter(is_near).eq(transitions.iter().filter(is_near)) {
            shifted.extend(is_shifted.then_some((*id, None)));
            let until = transitions
                .last()
                .map_or_else(|| instant(soon), |transition| instant(transition.at()));
            planner.say(format!("Calendar {name} is scheduled until {until}."));
            planner.put_schedule(*id, transitions);
        }
    }
    planner.align(&shifted);
    planner.renew_resets();
    (planner.plan, failure)
}

/// The first thing in which this host's tz database disagrees with the log, as a sentence. A
/// calendar's zone that the host lacks is reported by [`renewal`].
#[must_use]
pub fn tzdata_difference(venue: &VenueState, now: Nanos) -> Option<String> {
    let of_calendars = venue.calendars.keys().find_map(|id| {
        let moved = logged_transitions(venue, *id, now).ok()?.1.difference()?;
        Some(format!("would move a transition of calendar {} {moved}", venue.calendar_name(*id)))
    });
    let what = of_calendars.or_else(|| {
        reset_schedules(venue).into_iter().find_map(|(schedule, ids)| {
            let name = session_name(venue, ids[0]);
            Some(match schedule.difference(now).transpose()? {
                Ok(moved) => format!("would move a reset of FIX session {name} {moved}"),
                Err(_) => format!("lacks the zone of FIX session {name}"),
            })
        })
    })?;
    Some(format!("This host's tz database {what}."))
}

impl Planner<'_> {
    /// Moves the coming transitions and resets to the instants that this host's tz database gives
    /// them.
    pub(super) fn adopt_tzdata(&mut self) -> Result<(), Problem> {
        let venue = self.before;
        let now = self.context.now;
        forget_database();
        for id in venue.calendars.keys() {
            let name = venue.calendar_name(*id);
            let refuse = |invalid| EntryLocation::new("calendar", 0, Some(name)).refuse(invalid);
            let (rules, mut logged) = logged_transitions(venue, *id, now).map_err(refuse)?;
            let Some(moved) = logged.difference() else { continue };
            logged.adopt();
            let transitions = logged.schedule(&rules, now).map_err(refuse)?;
            self.put_schedule(*id, after_past(&venue.calendars[id].1, transitions, now));
            self.say(format!("Turns of calendar {name} move, the first {moved}."));
        }
        for (schedule, ids) in reset_schedules(venue) {
            let place = EntryLocation::new("fix_session", 0, Some(session_name(venue, ids[0])));
            let refuse = |invalid| place.refuse(invalid);
            let Some(moved) = schedule.difference(now).map_err(refuse)? else { continue };
            let times = schedule.adopted(now).map_err(refuse)?;
            for id in ids {
                let name = session_name(venue, id);
                self.put_reset_times(id, times.clone());
                self.say(format!("Resets of FIX session {name} move, the first {moved}."));
            }
        }
        Ok(())
    }

    fn renew_resets(&mut self) {
        let venue = self.before;
        let now = self.context.now;
        let mut count = 0;
        let count_max =
            REFERENCE_DATA_ROWS_MAX.saturating_sub(venue.rows + SPARE_ROWS) / RESET_ROWS_MAX;
        for (schedule, ids) in reset_schedules(venue) {
            let Some(times) = schedule.renewed(now) else { continue };
            for id in ids.into_iter().take(count_max - count) {
                self.put_reset_times(id, times.clone());
                count += 1;
            }
        }
        if count > 0 {
            self.say(format!("FIX sessions whose resets are scheduled further: {count}."));
        }
    }

    fn put_reset_times(&mut self, id: u64, times: ResetTimes) {
        let mut session = self.before.fix[&id].clone();
        session.terms.reset_times = times;
        self.store_fix(id, session);
    }
}

fn logged_transitions(
    venue: &VenueState,
    id: CalendarId,
    now: Nanos,
) -> Result<(Rules, LoggedTransitions), InvalidField> {
    let (calendar, transitions) = &venue.calendars[&id];
    let rules = Rules::parse(calendar)?;
    let logged = LoggedTransitions::of(&rules, transitions, now)?;
    Ok((rules, logged))
}

/// The schedules of resets that depend on a tz database, each with the ids of its sessions.
fn reset_schedules(venue: &VenueState) -> BTreeMap<ResetSchedule<'_>, Vec<u64>> {
    let mut all = BTreeMap::<_, Vec<u64>>::new();
    for (id, session) in &venue.fix {
        if let Some(schedule) = ResetSchedule::of(&session.terms).filter(|it| it.needs_tzdata()) {
            all.entry(schedule).or_default().push(*id);
        }
    }
    all
}

fn session_name(venue: &VenueState, id: u64) -> &str {
    venue.fix[&id].terms.definition.name.as_deref().unwrap_or_default()
}
