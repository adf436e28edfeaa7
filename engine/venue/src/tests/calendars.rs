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
        assert!(!self.renews() && self.transitions().is_sorted_by_key(|it| (it.at_s, it.day)));
        assert_eq!(crate::tzdata_difference(&self.in_force(), self.now), None);
        let day = self.machine.reference_data().trading_day(CalendarId(1), self.now);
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
    assert_eq!(venue.next_transitions(), "01-06T09:00 01-06T17:00 01-07T09:00");
}

#[test]
fn a_holiday_that_is_declared_during_the_day_closes_that_day() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '17:00'\nholidays = [2026-01-06]");
    venue.edit("add_holidays = [2026-01-05]").unwrap();
    assert_eq!(venue.phase("GVL1"), Closed);
    assert_eq!(venue.next_transitions(), "01-07T09:00 01-07T17:00 01-08T09:00");
}

#[test]
fn a_day_that_has_begun_can_be_put_off_and_brought_forward_again() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '17:00'");
    venue.edit("special_days = [{ date = 2026-01-05, begins = '14:00', ends = '18:00' }]").unwrap();
    assert_eq!(venue.phase("GVL1"), Closed);
    assert_eq!(venue.next_transitions(), "01-05T14:00 01-05T18:00 01-06T09:00");
    venue.pass(1);
    venue.edit("special_days = []").unwrap();
    assert_eq!(venue.phase("GVL1"), Continuous);
    assert_eq!(venue.next_transitions(), "01-05T17:00 01-06T09:00 01-06T17:00");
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
    assert_eq!(venue.next_transitions(), "01-05T17:00 01-10T20:00 01-11T10:00");
}

#[test]
fn fridays_night_begins_monday_and_outlasts_edits_at_the_weekend() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '15:00'");
    venue.edit("night = '21:00-02:30'").unwrap();
    let late = "special_days = [{ date = 2026-01-09, begins = '14:00', ends = '22:00' }]";
    assert!(venue.edit(late).unwrap_err().contains("overlaps"));
    let after = |venue: &mut Venue, hours| {
        venue.pass(hours);
        venue.renews();
        assert_eq!(crate::tzdata_difference(&venue.in_force(), venue.now), None);
        let day = venue.machine.reference_data().trading_day(CalendarId(1), venue.now);
        (venue.phase("GVL1"), day.0 - TradingDay::utc(NOON).0)
    };
    let seen = [100, 6, 12].map(|hours| after(&mut venue, hours));
    assert_eq!(seen, [(Closed, 4), (Continuous, 7), (TradingPhase::PreOpen, 7)]);
    let said = venue.apply("[[calendar]]\nname = 'day'\nholidays = [2026-01-12]").unwrap();
    assert!(said[0].contains("becomes 2026-01-13 without a close"), "{said:?}");
    let seen = [48, 24, 6].map(|hours| after(&mut venue, hours));
    assert_eq!(seen, [(TradingPhase::PreOpen, 8), (Continuous, 8), (Closed, 8)]);
}

#[test]
fn a_closing_auction_without_time_for_an_extension_is_remarked_on() {
    let mut venue = Venue::with_hours("ends = '00:00'");
    assert!(venue.edit("closing_auction = '23:50'").unwrap().contains("cannot be extended"));
    assert!(!venue.edit("begins = '00:10'").unwrap().contains("cannot be extended"));
}

#[test]
fn a_day_takes_busts_for_the_set_hours_and_never_again() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '17:00'");
    assert!(venue.apply("[venue]\nbust_hours = 169").unwrap_err().contains("168"));
    // The day closes after 5 hours, and the next begins after 21.
    for (set, passed, day) in
        [(20, 24, 0), (21, 1, 0), (21, 1, 1), (168, 0, 1), (168, 99, 1), (0, 0, 4)]
    {
        venue.apply(&format!("[venue]\nbust_hours = {set}")).unwrap();
        venue.pass(passed);
        let first = crate::first_bust_day(venue.machine.reference_data(), CalendarId(1), venue.now);
        assert_eq!(first.0 - TradingDay::utc(NOON).0, day, "{set} {passed}");
    }
}

#[test]
fn a_venue_that_was_down_past_its_last_turn_opens_with_its_renewal() {
    let mut venue = Venue::founded("", "");
    let hours = "[[calendar]]\nname = 'c'\nbegins = '09:00'\nends = '17:00'\n";
    venue.apply(&format!("{hours}[[instrument]]\nname = 'G'\ntick = 1\ncalendar = 'c'")).unwrap();
    venue.now.0 += 24 * 7 * 30 * HOUR_NS;
    venue.commit(&renewal(&venue.in_force(), venue.context()).0);
    assert_eq!(venue.phase("G"), TradingPhase::Continuous);
}

const AUCTIONS: &str = "pre_open = '08:00'\nopening_auction = '08:50'\nbegins = '09:00'\n\
    breaks = ['13:00-13:30']\nclosing_auction = '17:30'\nends = '17:35'";

impl Venue {
    /// The times of the trading day that comes so many days after the first Monday.
    fn times_of(&self, days: u16) -> String {
        let day = TradingDay(TradingDay::utc(NOON).0 + days);
        let own = self.transitions().into_iter().filter(|it| it.day == day);
        own.map(|it| crate::instant(it.at())[11..16].to_owned()).collect::<Vec<_>>().join(" ")
    }
}

#[test]
fn a_late_open_keeps_the_usual_auctions_and_breaks() {
    let mut venue = Venue::with_hours(AUCTIONS);
    for (hours, times, lacks) in [
        ("begins = '11:00'", "10:00 10:50 11:00 13:00 13:30 17:30 17:35", false),
        ("begins = '14:00', ends = '16:00'", "13:00 13:50 14:00 15:55 16:00", false),
        ("begins = '14:00', opening_auction = '', pre_open = ''", "14:00 17:30 17:35", true),
        ("begins = '00:05', ends = '00:08'", "00:05 00:08", true),
    ] {
        let said =
            venue.edit(&format!("special_days = [{{ date = 2026-01-06, {hours} }}]")).unwrap();
        assert_eq!(venue.times_of(1), times);
        assert_eq!(said.contains("without the opening auction: 1"), lacks, "{said}");
    }
}

#[test]
fn an_added_date_stops_being_what_it_was() {
    let mut venue = Venue::with_hours("begins = '09:00'\nends = '17:00'\nholidays = [2026-01-07]");
    for (keys, times) in [
        ("add_holidays = [2026-01-06]", ""),
        ("add_half_days = [{ date = 2026-01-06, ends = '12:00' }]", "09:00 12:00"),
        ("add_special_days = [{ date = 2026-01-06, begins = '10:00' }]", "10:00 17:00"),
        ("add_holidays = [2026-01-06]", ""),
    ] {
        venue.edit(keys).unwrap();
        assert_eq!([venue.times_of(1), venue.times_of(2)], [times, ""], "{keys}");
    }
}

#[test]
fn nights_before_holidays_and_after_named_dates_can_be_left_out() {
    let hours = "begins = '09:00'\nends = '15:00'\nnight = '21:00-02:30'\nholidays = [2026-01-06]";
    let mut venue = Venue::with_hours(hours);
    let nights = |venue: &Venue| [2, 3, 4, 7].map(|day| venue.times_of(day).starts_with("21:00"));
    assert_eq!(nights(&venue), [true; 4]);
    venue.edit("night_before_holidays = false").unwrap();
    assert_eq!(nights(&venue), [false, true, true, true]);
    venue.edit("no_night_after = [2026-01-08]").unwrap();
    assert_eq!(nights(&venue), [false, true, false, true]);
    venue.pass(13);
    assert_eq!(venue.phase("GVL1"), Closed);
}

#[test]
fn a_contract_with_a_date_expires_at_that_days_close() {
    let half = "half_days = [{ date = 2026-07-03, ends = '13:00' }]";
    let mut venue = Venue::with_hours(&format!("zone = '+02:00'\n{AUCTIONS}\n{half}"));
    let table = |date| format!("name,tick,calendar,expiry\nF,1,DAY,{date}\n");
    for (date, time) in [("2-Jul-2026", "07-02T15:35"), ("03.07.2026", "07-03T11:00")] {
        venue.apply(&table(date)).unwrap();
        assert!(venue.shown().contains(&format!("expires = \"2026-{time}:00Z\"")), "{date}");
    }
    assert!(venue.apply(&table("2026-07-04")).unwrap_err().contains("no trading day"));
    assert!(venue.apply("name,expiry\nGVL2,2026-07-03").unwrap_err().contains("no calendar"));
}
