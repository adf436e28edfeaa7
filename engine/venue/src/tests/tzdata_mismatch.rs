//! Time zones, where the log was written by a host with another tz database.

use super::*;
use crate::fix_sessions::resets;
use crate::{instant, tzdata_difference};
use gavel_api::model::FixTerms;
use gavel_types::{SessionUuid, Transition};

const CALENDAR: &str = "[[calendar]]\nname = 'day'\n";
const SESSION: &str = "[[fix_session]]\nname = 'A1'\n";

#[test]
fn a_zone_that_is_a_setting_of_the_host_is_refused() {
    let mut venue = Venue::founded("", "");
    for name in ["localtime", "LocalTime", "posixrules", "Factory"] {
        for text in [
            format!("{CALENDAR}ends = '17:00'\nzone = '{name}'"),
            format!("{SESSION}certificate = 'c'\nreset = '17:00'\nreset_zone = '{name}'"),
        ] {
            let error = venue.apply(&text).unwrap_err();
            assert!(error.contains("another zone on each host"), "{error}");
        }
    }
}

impl Venue {
    /// A venue whose logged transitions are an hour earlier than this host would make them.
    fn with_early_transitions(hours: &str) -> Self {
        let mut venue = Self::founded("", "");
        let follower = "[[instrument]]\nname = 'GVL1'\ncalendar = 'day'";
        venue.apply(&format!("{CALENDAR}zone = 'Asia/Tokyo'\n{hours}\n{follower}")).unwrap();
        let state = venue.in_force();
        let mut change = Plan::default();
        let early =
            venue.transitions().into_iter().map(|it| Transition { at_s: it.at_s - 3_600, ..it });
        change.draft.schedule(state.calendar_named("day").unwrap(), &Vec::from_iter(early));
        change.draft.align(state.symbol("GVL1").unwrap(), false);
        venue.commit(&change);
        venue
    }

    /// A venue with a FIX session whose logged terms are edited. Its reset is at 12:30 UTC.
    fn with_resets(edit: impl FnOnce(&mut FixTerms)) -> Self {
        let mut venue = Self::founded("", "");
        let terms = "certificate = 'c'\nreset = '13:30'\nreset_zone = 'Europe/Berlin'";
        venue.apply(&format!("{SESSION}{terms}")).unwrap();
        let (id, mut session) = venue.in_force().fix.pop_first().unwrap();
        let entry = venue.machine.reference_data().fix_session(&SessionUuid::of_fix(id)).unwrap();
        edit(&mut session.terms);
        let mut change = Plan::default();
        change.draft.fix_session(id, &entry, &session.text());
        venue.commit(&change);
        venue
    }

    pub(super) fn transitions(&self) -> Vec<Transition> {
        self.in_force().calendars.pop_first().unwrap().1.1
    }

    pub(super) fn next_transitions(&self) -> String {
        times(self.transitions().iter().map(Transition::at).filter(|at| *at > self.now).take(3))
    }

    fn next_resets(&self) -> String {
        let all = resets(&self.in_force().fix_session("A1").unwrap().1.terms, self.now).unwrap();
        times(all.into_iter().filter(|at| *at > self.now).take(2))
    }

    /// Commits a renewal, and returns whether it has changed anything.
    pub(super) fn renews(&mut self) -> bool {
        let (change, failure) = renewal(&self.in_force(), self.context());
        assert_eq!(failure, None);
        self.commit(&change);
        !change.changes.is_empty()
    }

    fn adopt(&mut self) {
        assert!(tzdata_difference(&self.in_force(), self.now).is_some());
        self.commit(&plan(&self.in_force(), &VenueChange::AdoptTzdata, self.context()).unwrap());
        assert_eq!(tzdata_difference(&self.in_force(), self.now), None);
        assert!(!self.renews());
    }
}

/// The instants as `MM-DDTHH:MM` in UTC.
fn times(all: impl Iterator<Item = Nanos>) -> String {
    all.map(|at| instant(at)[5..16].to_owned()).collect::<Vec<_>>().join(" ")
}

#[test]
fn another_tz_database_moves_no_turn_until_it_is_adopted_and_never_closes_the_market() {
    let mut venue = Venue::with_early_transitions("begins = '21:30'\nends = '23:00'");
    assert!(!venue.renews());
    venue.apply(&format!("{CALENDAR}holidays = [2026-01-06]\nends = '23:15'")).unwrap();
    assert_eq!(venue.next_transitions(), "01-05T13:15 01-07T11:30 01-07T13:15");
    venue.adopt();
    assert_eq!(venue.next_transitions(), "01-05T13:15 01-07T12:30 01-07T14:15");
    assert_eq!(venue.phase("GVL1"), TradingPhase::Continuous);
}

#[test]
fn trading_around_the_clock_has_no_pause_where_two_tz_databases_meet() {
    let mut venue = Venue::with_early_transitions("ends = '09:00'");
    venue.adopt();
    assert_eq!(venue.next_transitions(), "01-05T23:00 01-05T23:00 01-07T00:00");
}

#[test]
fn a_host_that_disagrees_extends_a_calendar_only_before_it_runs_out() {
    let mut venue = Venue::with_early_transitions("begins = '21:30'\nends = '23:00'");
    venue.pass(24 * 28);
    assert!(!venue.renews());
    venue.pass(24 * 63);
    assert!(venue.renews());
    assert_eq!(venue.next_transitions(), "04-06T13:00 04-07T11:30 04-07T13:00");
}

#[test]
fn a_session_is_reset_at_the_logged_instants_and_once_on_the_day_of_an_adoption() {
    let mut venue =
        Venue::with_resets(|terms| terms.reset_times.iter_mut().for_each(|it| it.1 -= 3_600));
    venue.pass(24);
    venue.apply(&format!("{SESSION}certificate = 'd'")).unwrap();
    assert!(!venue.renews());
    assert_eq!(venue.next_resets(), "01-07T11:30 01-08T11:30");
    venue.adopt();
    assert_eq!(venue.next_resets(), "01-07T12:30 01-08T12:30");
}

#[test]
fn a_host_that_lacks_a_sessions_zone_resets_it_on_time_and_can_disable_it() {
    let mut venue = Venue::with_resets(|terms| terms.definition.reset_zone = Some("Mars".into()));
    venue.pass(24 * 82);
    assert_eq!(venue.next_resets(), "03-28T12:30 03-29T11:30");
    assert!(tzdata_difference(&venue.in_force(), venue.now).unwrap().contains("lacks the zone"));
    venue.apply(&format!("{SESSION}disabled = true")).unwrap();
}

#[test]
fn resets_are_logged_for_a_session_of_an_earlier_release_and_when_they_run_short() {
    let mut venue = Venue::with_resets(|terms| terms.reset_times.clear());
    assert_eq!([venue.renews(), venue.renews()], [true, false]);
    venue.pass(24 * 120);
    assert_eq!([venue.renews(), venue.renews()], [true, false]);
}
