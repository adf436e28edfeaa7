//! Plans changes of calendars and of their *schedules*: their precomputed turns.

use super::{Place, Planner, check_name, differences};
use crate::calendar::{LoggedTurns, Rules, date_of};
use crate::units::snake_case;
use crate::zone::{COMMIT_NS_MAX, check_zone};
use gavel_api::Problem;
use gavel_api::model::{Calendar, Listing};
use gavel_config::Flaw;
use gavel_types::limits::CALENDARS_MAX;
use gavel_types::{CalendarId, Nanos, Table, TradingPhase, Turn};
use std::collections::BTreeSet;

/// The phase that a schedule has at this time.
pub(super) fn phase_at(turns: &[Turn], now: Nanos) -> TradingPhase {
    turns.iter().rfind(|turn| turn.at() <= now).map_or(TradingPhase::Closed, |turn| turn.phase)
}

impl Planner<'_> {
    /// Adds and changes calendars. Returns those whose present phase has changed.
    pub(super) fn calendars(
        &mut self,
        given: &[Calendar],
    ) -> Result<BTreeSet<CalendarId>, Problem> {
        let (mut names, mut shifted) = (BTreeSet::new(), BTreeSet::new());
        for (nth, calendar) in given.iter().enumerate() {
            let place = Place::new("calendar", nth, calendar.name.as_ref());
            let name = calendar.name.as_deref().unwrap_or_default();
            if !names.insert(name) {
                return Err(place.twice("name"));
            }
            self.expect(&place, self.before.calendar_named(name).is_some())?;
            if calendar.removed != Some(true) {
                let (id, is_shifted) =
                    self.calendar(calendar).map_err(|flaw| place.refuse(flaw))?;
                shifted.extend(is_shifted.then_some(id));
            }
        }
        Ok(shifted)
    }

    /// Adds or changes a calendar. Returns its id, and whether its present phase has changed.
    pub(super) fn calendar(&mut self, given: &Calendar) -> Result<(CalendarId, bool), Flaw> {
        let (name, now) = (given.name.as_deref().unwrap_or_default(), self.context.now);
        let id = self.after.calendar_named(name).map_or_else(|| self.new_calendar(name), Ok)?;
        let old = self.before.calendars.get(&id);
        let rules =
            Rules::parse(&overlay(old.map(|(it, _)| it.clone()).unwrap_or_default(), given))?;
        if old.is_some_and(|(old, _)| *old == rules.document) {
            return Ok((id, false));
        }
        let logged = match old.filter(|(old, _)| old.zone == rules.document.zone) {
            Some((old, turns)) => LoggedTurns::of(&Rules::parse(old)?, turns, now)?,
            None => {
                check_zone(rules.document.zone.as_deref().unwrap_or_default())?;
                LoggedTurns::default()
            }
        };
        let turns = logged.schedule(&rules, now)?;
        let phase = phase_at(&turns, now);
        // Look ahead too: the machine never fires a new turn that is already past at the commit.
        let phases = [phase, phase_at(&turns, Nanos(now.0 + COMMIT_NS_MAX))];
        let is_shifted = old.is_some_and(|(_, old)| phases != [phase_at(old, now); 2]);
        let verb = if old.is_some() { "changes" } else { "is added" };
        let fields = differences(old.map(|(it, _)| it), &rules.document);
        let day = |turns: &[Turn]| turns.iter().rfind(|turn| turn.at() <= now).map(|turn| turn.day);
        let earlier = day(&turns).filter(|new| old.is_some_and(|(_, old)| Some(*new) < day(old)));
        let back = earlier.map(|it| {
            format!(
                " Its trading day goes back to {}: new trades have that date.",
                date_of(it.0.into())
            )
        });
        let (phase, back) = (snake_case(&phase), back.unwrap_or_default());
        self.say(format!("Calendar {name} {verb}: {fields}. Its phase is {phase}.{back}"));
        let text = serde_json::to_string(&rules.document).expect("a calendar is only text");
        self.plan.draft.calendar(id, &text);
        self.after.calendars.insert(id, (rules.document, Vec::new()));
        self.put_schedule(id, turns);
        Ok((id, is_shifted))
    }

    fn new_calendar(&self, name: &str) -> Result<CalendarId, Flaw> {
        check_name("name", name)?;
        let free =
            (1..=CALENDARS_MAX).map(CalendarId).find(|id| !self.after.calendars.contains_key(id));
        let what = format!("would be one calendar more than {CALENDARS_MAX}");
        free.ok_or_else(|| Flaw::new("name", what, "Remove a calendar first"))
    }

    pub(super) fn put_schedule(&mut self, id: CalendarId, turns: Vec<Turn>) {
        self.plan.draft.schedule(id, &turns);
        self.after.calendars.entry(id).or_default().1 = turns;
    }

    /// The id of the calendar with this name; [`CalendarId::NONE`] for an empty name.
    pub(super) fn calendar_id(&self, name: &str) -> Result<CalendarId, Flaw> {
        let found =
            if name.is_empty() { Some(CalendarId::NONE) } else { self.after.calendar_named(name) };
        found.ok_or_else(|| {
            let fix = "Add it, or write \"\" for none; `gavel venue calendar show` lists them";
            Flaw::new("calendar", format!("is {name:?}, which does not exist"), fix)
        })
    }

    /// Moves the instruments of these calendars to their calendar's present phase.
    pub(super) fn align(&mut self, calendars: &BTreeSet<CalendarId>) {
        for symbol in self.before.symbols.keys() {
            if calendars.contains(&self.after.calendar_id(*symbol))
                && self.after.follows_turns(*symbol)
            {
                self.plan.draft.align(*symbol, false);
            }
        }
    }

    pub(super) fn remove_calendars(&mut self, given: &[Calendar]) -> Result<(), Problem> {
        for (nth, calendar) in given.iter().enumerate().filter(|(_, it)| it.removed == Some(true)) {
            let name = calendar.name.as_deref().unwrap_or_default();
            let Some(id) = self.after.calendar_named(name) else { continue };
            let mut own = self.after.entries.iter().filter(|(_, entry)| entry.calendar == id);
            let user = own.find(|(_, entry)| entry.listing != Listing::Delisted);
            let user = user.map(|(symbol, _)| format!("instrument {}", self.after.label(*symbol)));
            let is_default = self.after.settings.is_some_and(|settings| settings.calendar == id);
            if let Some(user) = user.or(is_default.then(|| "every new instrument".into())) {
                let place = Place::new("calendar", nth, Some(name));
                let what = format!("is set, but {user} follows it");
                return Err(place.flaw("removed", what, "Give that another calendar first"));
            }
            // The removed calendar's id may be reused, so clear it from delisted instruments.
            let delisted = self.after.entries.iter().filter(|(_, entry)| entry.calendar == id);
            for (symbol, mut entry) in
                delisted.map(|(id, it)| (*id, it.clone())).collect::<Vec<_>>()
            {
                entry.calendar = CalendarId::NONE;
                self.put_entry(symbol, entry);
            }
            self.plan
                .draft
                .remove(Table::Calendar, id.0.into())
                .remove(Table::Schedule, id.0.into());
            self.after.calendars.remove(&id);
            self.say(format!("Calendar {name} is removed."));
        }
        Ok(())
    }
}

fn overlay(old: Calendar, given: &Calendar) -> Calendar {
    let given = given.clone();
    Calendar {
        name: given.name,
        zone: given.zone.or(old.zone),
        dated_by_end: given.dated_by_end.or(old.dated_by_end),
        weekdays: given.weekdays.or(old.weekdays),
        pre_open: given.pre_open.or(old.pre_open),
        opening_auction: given.opening_auction.or(old.opening_auction),
        begins: given.begins.or(old.begins),
        breaks: given.breaks.or(old.breaks),
        closing_auction: given.closing_auction.or(old.closing_auction),
        ends: given.ends.or(old.ends),
        holidays: given.holidays.or(old.holidays),
        half_days: given.half_days.or(old.half_days),
        removed: None,
    }
}
