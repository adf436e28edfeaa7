//! Plans changes of calendars and of their *schedules*: their precomputed transitions.

use super::affected_orders::Consent;
use super::{EntryLocation, Planner, check_name, differences};
use crate::calendar::{LoggedTransitions, Rules, after_past, date_of, with_usual_phases};
use crate::reference_data_copy::VenueState;
use crate::time_zone::{COMMIT_NS_MAX, check_zone};
use crate::value_formats::{find_named, snake_case};
use gavel_api::Problem;
use gavel_api::model::{Calendar, Listing, Scalar};
use gavel_config::InvalidField;
use gavel_types::limits::CALENDARS_MAX;
use gavel_types::{CalendarId, Nanos, SymbolId, Table, TradingDay, TradingPhase, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// The calendars whose present phase changes, each with what its request allows. A renewal has no
/// request.
pub(super) type Shifted = BTreeMap<CalendarId, Option<Consent>>;

/// The phase that a schedule has at this time.
pub(super) fn phase_at(transitions: &[Transition], now: Nanos) -> TradingPhase {
    transitions
        .iter()
        .rfind(|transition| transition.at() <= now)
        .map_or(TradingPhase::Closed, |transition| transition.phase)
}

impl Planner<'_> {
    /// Adds and changes calendars. Returns those whose present phase has changed.
    pub(super) fn calendars(&mut self, given: &[Calendar]) -> Result<Shifted, Problem> {
        let mut names = BTreeSet::new();
        let mut shifted = Shifted::new();
        for (nth, calendar) in given.iter().enumerate() {
            let place = EntryLocation::new("calendar", nth, calendar.name.as_ref());
            let name = calendar.name.as_deref().unwrap_or_default();
            if !names.insert(name) {
                return Err(place.twice("name"));
            }
            self.expect(&place, self.before.calendar_named(name).is_some())?;
            if calendar.removed != Some(true) {
                let (id, is_shifted) =
                    self.calendar(calendar).map_err(|invalid| place.refuse(invalid))?;
                let Calendar { cancel_orders, uncross, .. } = *calendar;
                let consent = Consent { place, cancel_orders, uncross };
                shifted.extend(is_shifted.then_some((id, Some(consent))));
            }
        }
        Ok(shifted)
    }

    /// Adds or changes a calendar. Returns its id, and whether its present phase has changed.
    pub(super) fn calendar(
        &mut self,
        given: &Calendar,
    ) -> Result<(CalendarId, bool), InvalidField> {
        let name = given.name.as_deref().unwrap_or_default();
        let now = self.context.now;
        let id = self.after.calendar_named(name).map_or_else(|| self.new_calendar(name), Ok)?;
        let old = self.before.calendars.get(&id);
        let rules =
            Rules::parse(&overlay(old.map(|(it, _)| it.clone()).unwrap_or_default(), given))?;
        let is_same = old.is_some_and(|(old, _)| *old == rules.document);
        let reopens = given.reopen == Some(true);
        if is_same && !reopens {
            return Ok((id, false));
        }
        let logged = match old.filter(|(old, _)| old.zone == rules.document.zone) {
            Some((old, transitions)) => {
                LoggedTransitions::of(&Rules::parse(old)?, transitions, now)?
            }
            None => {
                check_zone(rules.document.zone.as_deref().unwrap_or_default())?;
                LoggedTransitions::default()
            }
        };
        let was = old.map_or(&[][..], |(_, transitions)| transitions);
        let new = logged.schedule(&rules, now)?;
        let is_used = self.before.symbols.keys().any(|it| self.before.calendar_id(*it) == id);
        let may_reopen = reopens || !is_used;
        let (transitions, mut remark) = succeed(was, new, now, may_reopen)?;
        if cuts_extensions(&transitions, now) {
            remark += " A day begins as a closing auction ends, so that cannot be extended: if its \
                       price is out of range, it makes no trades.";
        }
        remark += &rules.lacking_auctions(date_of(TradingDay::utc(now).0.into()));
        let phase = phase_at(&transitions, now);
        if is_same && phase == phase_at(was, now) {
            return Ok((id, false));
        }
        // Look ahead too: the machine never fires a new transition that is already past at the
        // commit.
        let is_near = |transition: &&Transition| {
            now < transition.at() && transition.at().since(now) <= COMMIT_NS_MAX
        };
        let has_new_transition =
            transitions.iter().filter(is_near).any(|transition| !was.contains(transition));
        let is_shifted = old.is_some() && (phase != phase_at(was, now) || has_new_transition);
        let fields = differences(old.map(|(it, _)| it), &rules.document);
        let what = match old {
            Some(_) if is_same => "reopens its day".into(),
            Some(_) => format!("changes: {fields}"),
            None => format!("is added: {fields}"),
        };
        self.say(format!("Calendar {name} {what}. Its phase is {}.{remark}", snake_case(&phase)));
        let text = serde_json::to_string(&rules.document).expect("a calendar is only text");
        self.plan.draft.calendar(id, &text);
        self.after.calendars.insert(id, (rules.document, Vec::new()));
        self.put_schedule(id, transitions);
        Ok((id, is_shifted))
    }

    fn new_calendar(&self, name: &str) -> Result<CalendarId, InvalidField> {
        check_name("name", name)?;
        let free =
            (1..=CALENDARS_MAX).map(CalendarId).find(|id| !self.after.calendars.contains_key(id));
        let what = format!("would be one calendar more than {CALENDARS_MAX}");
        free.ok_or_else(|| InvalidField::new("name", what, "Remove a calendar first"))
    }

    pub(super) fn put_schedule(&mut self, id: CalendarId, transitions: Vec<Transition>) {
        self.plan.draft.schedule(id, &transitions);
        self.after.calendars.entry(id).or_default().1 = transitions;
    }

    /// The id of the calendar with this name; [`CalendarId::NONE`] for an empty name.
    pub(super) fn calendar_id(&self, name: &str) -> Result<CalendarId, InvalidField> {
        let names = self.after.calendars.keys().map(|id| (self.after.calendar_name(*id), *id));
        let found = if name.is_empty() { Some(CalendarId::NONE) } else { find_named(names, name) };
        found.ok_or_else(|| {
            let fix = "Add it, or write \"\" for none; `gavel venue calendar show` lists them";
            InvalidField::new("calendar", format!("is {name:?}, which does not exist"), fix)
        })
    }

    /// Moves the instruments of these calendars to their calendar's present phase. One to which an
    /// operator has given another phase keeps that, unless its day ends.
    pub(super) fn align(&mut self, calendars: &Shifted) {
        let before = self.before;
        let now = self.context.now;
        for (id, consent) in calendars {
            let [from, to] = [before, &self.after].map(|it| phase_at(&it.calendars[id].1, now));
            let ends_day = to == TradingPhase::Closed && from != to;
            // After a long outage, the machine may not have applied the last transitions yet.
            let has_run_out = before.calendars[id].1.last().is_some_and(|it| it.at() <= now);
            for (&symbol, (settings, _)) in &before.symbols {
                let phase = settings.phase.phase;
                let follows = |it: &VenueState| {
                    it.calendar_id(symbol) == *id && it.follows_transitions(symbol)
                };
                let call_yields = settings.after_call == Some(from) && to != from;
                let moves = phase == from
                    || call_yields
                    || (ends_day || has_run_out) && phase != TradingPhase::Halt;
                if moves && follows(before) && follows(&self.after) {
                    self.plan.draft.align(symbol, false);
                    consent.iter().for_each(|consent| self.note_transition(symbol, to, consent));
                } else if let Some(consent) =
                    consent.as_ref().filter(|_| ends_day && phase == TradingPhase::Halt)
                {
                    self.end_halted_day(symbol, *id, consent);
                }
            }
        }
    }

    /// Ends the day of a halted instrument, if it follows this calendar and is to stay halted.
    fn end_halted_day(&mut self, symbol: SymbolId, calendar: CalendarId, consent: &Consent) {
        let [old, new] =
            [self.before, &self.after].map(|it| (it.calendar_id(symbol), it.listing(symbol)));
        if old == new && new.0 == calendar && !self.before.moved.contains(&symbol) {
            self.plan.draft.phase(symbol, TradingPhase::Closed, None);
            self.plan.draft.phase(symbol, TradingPhase::Halt, None);
            self.note_transition(symbol, TradingPhase::Closed, consent);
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
                let place = EntryLocation::new("calendar", nth, Some(name));
                let what = format!("is set, but {user} follows it");
                return Err(place.invalid("removed", what, "Give that another calendar first"));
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
            if self.after.halted_calendars.remove(&id) {
                self.plan.draft.calendar_halt(id, false);
            }
            self.say(format!("Calendar {name} is removed."));
        }
        Ok(())
    }
}

/// True if a coming day begins at the very end of a closing auction.
fn cuts_extensions(transitions: &[Transition], now: Nanos) -> bool {
    let mut closes =
        transitions.windows(3).filter(|it| it[0].phase == TradingPhase::ClosingAuction);
    closes.any(|it| it[1].at() > now && it[1].at_s == it[2].at_s)
}

/// The schedule that follows `old`, and a remark on what becomes of a day that has closed.
fn succeed(
    old: &[Transition],
    new: Vec<Transition>,
    now: Nanos,
    may_reopen: bool,
) -> Result<(Vec<Transition>, String), InvalidField> {
    let day = |transitions: &[Transition]| {
        transitions.iter().rfind(|it| it.at() <= now).map(|it| date_of(it.day.0.into()))
    };
    let is_open = |transitions: &[Transition]| phase_at(transitions, now) != TradingPhase::Closed;
    let earlier = day(&new).filter(|it| Some(*it) < day(old));
    if may_reopen {
        let back = |it| format!(" Its trading day goes back to {it}: new trades have that date.");
        return Ok((new, earlier.map(back).unwrap_or_default()));
    }
    if let Some(day) = earlier.filter(|_| is_open(old) && is_open(&new)) {
        let what = format!("is not set, and by the new hours it would still be the day {day}");
        let fix = "Repeat the change when that day has ended by the new hours too";
        return Err(InvalidField::new("reopen", what, fix));
    }
    let next = |transitions: &[Transition]| transitions.iter().find(|it| it.at() > now).copied();
    let wanted = next(&new);
    let kept = after_past(old, new, now);
    if let Some(day) =
        day(&kept).filter(|it| Some(*it) > day(old) && is_open(old) && is_open(&kept))
    {
        return Ok((
            kept,
            format!(" Its trading day becomes {day} without a close: Day orders stay."),
        ));
    }
    let remark = match wanted == next(&kept) {
        true => "",
        false => " A day that has closed stays closed: the new hours hold from the next.",
    };
    Ok((kept, remark.into()))
}

/// The calendar after a request. A date that is added stops being whatever it was before.
fn overlay(mut old: Calendar, given: &Calendar) -> Calendar {
    let given = given.clone();
    let half_dates = given.add_half_days.iter().flatten().filter_map(|it| it.date.as_ref());
    let special_dates = given.add_special_days.iter().flatten().filter_map(|it| it.date.as_ref());
    let added = given.add_holidays.iter().flatten().chain(half_dates).chain(special_dates);
    let added: BTreeSet<&str> = added.map(|date| date.0.trim()).collect();
    let stays = |date: Option<&Scalar>| date.is_none_or(|it| !added.contains(it.0.trim()));
    let mut holidays = given.holidays.or(old.holidays.take()).unwrap_or_default();
    let mut half_days = given.half_days.or(old.half_days.take()).unwrap_or_default();
    let mut stored = old.special_days.take().filter(|_| given.special_days.is_none());
    let mut special_days = given.special_days.unwrap_or_default();
    holidays.retain(|it| stays(Some(it)));
    half_days.retain(|it| stays(it.date.as_ref()));
    special_days.retain(|it| stays(it.date.as_ref()));
    stored.get_or_insert_default().retain(|it| stays(it.date.as_ref()));
    half_days.extend(given.add_half_days.into_iter().flatten());
    special_days.extend(given.add_special_days.into_iter().flatten());
    let holidays: BTreeSet<_> =
        holidays.into_iter().chain(given.add_holidays.into_iter().flatten()).collect();
    let usual = Calendar {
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
        night: given.night.or(old.night),
        night_auction: given.night_auction.or(old.night_auction),
        holidays: Some(holidays.into_iter().collect()),
        night_before_holidays: given.night_before_holidays.or(old.night_before_holidays),
        no_night_after: given.no_night_after.or(old.no_night_after),
        half_days: Some(half_days),
        ..Calendar::default()
    };
    let completed = special_days.into_iter().map(|it| with_usual_phases(it, &usual));
    let special_days = Some(stored.into_iter().flatten().chain(completed).collect());
    Calendar { special_days, ..usual }
}
