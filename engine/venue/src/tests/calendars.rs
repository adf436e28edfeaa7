//! Edits of a calendar that instruments follow. Each test begins on a Monday at noon.

use super::*;
use TradingPhase::{Closed, Continuous, OpeningAuction};
use gavel_types::{CalendarId, SymbolId, TradingDay};

impl Venue {
    fn with_hours(hours: &str) -> Self {
        let mut venue = Self::founded("", "");
        venue.edit(&format!("{hours}\n[[instrument]]\nname = 'GVL1'\ncalendar = 'day'")).unwrap();
        venue
    }

    /// Changes the calendar, and checks that no renewal undoes that.
    fn edit(&mut self, keys: &str) -> Result<String, String> {
        let changes = self.apply(&format!("[[calendar]]\nname = 'day'\n{keys}"))?;
        assert!(!self.renews() && self.turns().is_sorted_by_key(|it| (it.at_s, it.day)));
        assert_eq!(crate::tzdata_difference(&self.in_force(), self.now), None);
        let day = self.machine.register().trading_day(CalendarId(1), self.now);
        assert_eq!(day, TradingDay::utc(NOON), "the trading day stays");
        Ok(changes.concat())
    }
}

#[test]
fn an_edit_just_before_a_turn_leaves_an_operators_phase_alone() {
    for phase in [Closed, OpeningAuction] {
        let mut venue = Venue::with_hours("begins = '09:00'\nends = '12:00:30'");
        let mut change = Plan::default();
        change.draft.phase(SymbolId(1), phase, None);
        venue.commit(&change);
        for keys in ["holidays = [2026-03-26]", "ends = '12:00:20'"] {
            venue.edit(keys).unwrap();
            assert_eq!(venue.phase("GVL1"), phase, "{keys}");
        }
    }
}

#[test]
fn longer_hours_after_the_close_hold_from_the_next_day() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '11:00'");
    assert!(venue.edit("ends = '17:00'").unwrap().contains("stays closed"));
    assert_eq!(venue.phase("GVL1"), Closed);
    assert_eq!(venue.next_turns(), "01-06T09:00 01-06T17:00 01-07T09:00");
}

#[test]
fn a_holiday_that_is_declared_during_the_day_closes_that_day() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '17:00'\nholidays = [2026-01-06]");
    venue.edit("add_holidays = [2026-01-05]").unwrap();
    assert_eq!(venue.phase("GVL1"), Closed);
    assert_eq!(venue.next_turns(), "01-07T09:00 01-07T17:00 01-08T09:00");
}

#[test]
fn a_day_that_has_begun_can_be_put_off_and_brought_forward_again() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '17:00'");
    venue.edit("special_days = [{ date = 2026-01-05, begins = '14:00', ends = '18:00' }]").unwrap();
    assert_eq!(venue.phase("GVL1"), Closed);
    assert_eq!(venue.next_turns(), "01-05T14:00 01-05T18:00 01-06T09:00");
    venue.pass(1);
    venue.edit("special_days = []").unwrap();
    assert_eq!(venue.phase("GVL1"), Continuous);
    assert_eq!(venue.next_turns(), "01-05T17:00 01-06T09:00 01-06T17:00");
}

#[test]
fn new_hours_do_not_take_an_open_market_back_to_yesterday() {
    let mut venue = Venue::with_hours("ends = '00:00'\nweekdays = ['sun', 'mon', 'tue']");
    assert!(venue.edit("ends = '17:00'").unwrap_err().contains("2026-01-04"));
    venue.pass(6);
    venue.edit("ends = '17:00'").unwrap();
    assert_eq!(venue.phase("GVL1"), Continuous);
}

#[test]
fn a_special_day_may_be_a_saturday_but_overlaps_no_other() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '17:00'\nweekdays = ['mon']");
    let night =
        |date| format!("special_days = [{{ date = {date}, begins = '20:00', ends = '10:00' }}]");
    assert!(venue.edit(&night("2026-01-11")).unwrap_err().contains("overlaps"));
    venue.edit(&night("2026-01-10")).unwrap();
    assert_eq!(venue.next_turns(), "01-05T17:00 01-10T20:00 01-11T10:00");
}
