//! The time after its day's close in which a trade can be busted.
//!
//! Invariants: more hours bring no day back. So the reference data may forget that day's busts, and
//! an export of it is final.

use super::{EntryLocation, Planner};
use gavel_api::Problem;
use gavel_api::model::VenueSettings;
use gavel_session::reference_data::ReferenceData;
use gavel_types::{CalendarId, Nanos, SettingsEntry, TradingDay, TradingPhase};

/// A week, which is well within the past transitions that a schedule keeps.
const BUST_HOURS_MAX: u32 = 168;
const SECOND_NS: u64 = 1_000_000_000;

/// The earliest trading day of a calendar whose trades can be busted at `now`.
#[must_use]
pub fn first_bust_day(
    reference_data: &ReferenceData,
    calendar: CalendarId,
    now: Nanos,
) -> TradingDay {
    let cutoff =
        crate::time_zone::nanos(cutoff_s(&reference_data.settings().unwrap_or_default(), now));
    let unclosed = reference_data.transition_at(calendar, cutoff).map_or(
        TradingDay::utc(cutoff),
        |transition| {
            TradingDay(
                transition.day.0.saturating_add((transition.phase == TradingPhase::Closed).into()),
            )
        },
    );
    unclosed.min(reference_data.trading_day(calendar, now))
}

/// The hours have run out for the days that closed by this time (seconds since 1970).
fn cutoff_s(settings: &SettingsEntry, now: Nanos) -> u32 {
    let now_s = (now.0 / SECOND_NS) as u32;
    now_s.saturating_sub(3_600 * u32::from(settings.bust_hours)).max(settings.bust_from_s)
}

impl Planner<'_> {
    pub(super) fn bust_hours(&mut self, given: &VenueSettings) -> Result<(), Problem> {
        let old = u32::from(self.after.settings.unwrap_or_default().bust_hours);
        let Some(hours) = given.bust_hours.filter(|it| *it != old) else { return Ok(()) };
        let place = EntryLocation::new("venue", 0, None::<&str>);
        if hours > BUST_HOURS_MAX {
            let fix = format!("The most is {BUST_HOURS_MAX}");
            return Err(place.invalid("bust_hours", format!("is {hours}"), &fix));
        }
        let settings = self.after.settings.get_or_insert_default();
        settings.bust_from_s = cutoff_s(settings, self.context.now);
        settings.bust_hours = hours as u8;
        self.plan.draft.settings(settings);
        self.plan.touches_risk = true;
        self.say(format!(
            "Hours after a day's close in which its trades can be busted: {hours}. A day whose \
             hours have run out gets no more."
        ));
        Ok(())
    }
}
