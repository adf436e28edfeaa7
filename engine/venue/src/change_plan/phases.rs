//! Plans the requests of `gavel venue phase`: for one instrument, or for all of a calendar.
//!
//! Invariants: the phase `scheduled` is the one that the calendar has when the change applies. A
//! request for a calendar leaves suspended, delisted and moving instruments alone. A calendar's
//! halt is stored, so that it covers the instruments that join it, and so that its end spares those
//! with a halt of their own.
//! Limits: [`NAMED_MAX`].
//! Not here: what a phase does to orders (phase_effects.rs).

use super::Planner;
use super::bands::SymbolPlan;
use super::calendars::phase_at;
use crate::reference_data_copy::{VenueState, unknown};
use crate::{CLOSE_IS_CUT, is_signed, snake_case};
use gavel_api::Problem;
use gavel_api::model::{Phase, PhaseChange};
use gavel_book::SymbolSettings;
use gavel_config::parse_signed_decimal;
use gavel_session::reference_data::Draft;
use gavel_types::TradingPhase::{Closed, ClosingAuction, Continuous, Halt, OpeningAuction};
use gavel_types::{CalendarId, Nanos, Price, SetPhase, SymbolId, TradingPhase, Width};
use std::collections::BTreeMap;

/// Most instruments that a sentence names.
const NAMED_MAX: usize = 8;

pub(super) const MAY_BE_EXTENDED: &str =
    "A random end, or a price outside its ranges, extends an auction.";

/// A change of one instrument's phase.
#[derive(Clone, Debug)]
pub struct PhasePlan {
    pub symbol: SymbolPlan,
    /// The new phase, with the reference price only if the request has one.
    pub command: SetPhase,
    /// Sentences that the operator must read, each after a space.
    pub remark: String,
}

impl VenueState {
    /// The phase that a symbol's calendar has at this time; without a calendar, Continuous.
    pub(crate) fn scheduled_phase(&self, symbol: SymbolId, now: Nanos) -> TradingPhase {
        let calendar = self.calendars.get(&self.calendar_id(symbol));
        calendar.map_or(Continuous, |(_, transitions)| phase_at(transitions, now))
    }

    fn known_calendar(&self, name: &str) -> Result<CalendarId, Problem> {
        self.calendar_named(name).ok_or_else(|| unknown("calendar", name, "venue calendar show"))
    }

    /// True if a halted instrument stays so when its calendar reopens.
    fn has_own_halt(&self, symbol: SymbolId) -> bool {
        let is_calendar_halted = self.halted_calendars.contains(&self.calendar_id(symbol));
        !is_calendar_halted || self.own_halts.contains(&symbol)
    }

    /// The listed instruments that follow the calendar with this name, and trade in this cluster.
    ///
    /// # Errors
    /// If there is no such calendar.
    pub fn symbols_of_calendar(&self, name: &str) -> Result<Vec<SymbolId>, Problem> {
        let calendar = self.known_calendar(name)?;
        let follows =
            |it: &SymbolId| self.calendar_id(*it) == calendar && self.follows_transitions(*it);
        // Without the shadow, only the entries are sure to have the latest instruments.
        Ok(self.entries.keys().copied().filter(follows).collect())
    }
}

/// Plans a change of phase of the instrument that has the settings `before`. Of `venue` it reads
/// only the calendars, so it works while the shadow is behind.
///
/// # Errors
/// If a value is invalid, or the instrument cannot take the phase now.
pub fn plan_phase(
    venue: &VenueState,
    before: SymbolSettings,
    request: &PhaseChange,
    now: Nanos,
) -> Result<PhasePlan, Problem> {
    check_auction_flag(request)?;
    let reference = request.reference.as_deref().map(parse_signed_decimal).transpose();
    let reference = reference.map_err(|why| Problem::invalid(format!("reference: {why}.")))?;
    // This value is reserved for "no price".
    if reference == Some(Price::NULL) {
        return Err(Problem::invalid("reference is too large."));
    }
    if reference.is_some_and(|it| it <= Price(0)) && !is_signed(&before.definition) {
        return Err(Problem::invalid("reference must be above 0."));
    }
    let symbol = before.definition.symbol;
    let scheduled = venue.scheduled_phase(symbol, now);
    let phase = wanted_phase(request, &before, scheduled);
    if !may_leave_extension(&before, phase) {
        return Err(Problem::invalid(
            "The instrument is in its extended closing auction. First set the phase closed, which \
             lets that trade, or halt, which does not.",
        ));
    }
    let resumes = is_resumption(request, &before, phase);
    let begins_call = resumes && before.has_auction;
    let follows_calendar = request.phase == Phase::Scheduled && phase == scheduled;
    let from = before.phase.phase;
    let ends_call = follows_calendar && from.is_collecting() && phase == Continuous;
    let remark = match phase {
        Halt if before.after_call == Some(Closed) => CLOSE_IS_CUT.into(),
        Halt | Closed | ClosingAuction => String::new(),
        _ if begins_call => {
            " Its book is crossed, so a call comes first, which ends by itself.".into()
        }
        _ if ends_call && may_be_extended(&before) => format!(" {MAY_BE_EXTENDED}"),
        _ if scheduled == ClosingAuction => {
            " Its calendar is in the closing auction, which the phase `scheduled` joins.".into()
        }
        _ => String::new(),
    };
    let mut draft = Draft::default();
    if (resumes || ends_call) && reference.is_some() {
        draft.phase(symbol, from, reference);
    }
    if resumes {
        draft.resume(symbol);
    } else if ends_call || follows_calendar && reference.is_none() {
        // As a calendar's own transition, the end of a call obeys the price ranges.
        draft.align(symbol, !ends_call);
    } else {
        draft.phase(symbol, phase, reference);
    }
    // An instrument that is named during its calendar's halt is not reopened with the calendar.
    let leaves_calendar = !venue.has_own_halt(symbol);
    if leaves_calendar {
        draft.symbol_halt(symbol, true);
    }
    let phase = if begins_call { OpeningAuction } else { phase };
    let command = SetPhase { phase, reference: reference.unwrap_or(Price::NULL), ..before.phase };
    let after = SetPhase { reference: reference.unwrap_or(before.phase.reference), ..command };
    // A reference price also supersedes the last trade, so it is logged even if it is the same.
    let is_change = reference.is_some() || after != before.phase || leaves_calendar;
    let after = SymbolSettings { phase: after, ..before };
    Ok(PhasePlan { symbol: SymbolPlan { after, is_change, draft }, command, remark })
}

/// The instruments of a calendar, by what a request does to them.
#[derive(Default)]
struct Outcomes {
    by_phase: BTreeMap<String, Vec<SymbolId>>,
    /// Those whose crossed books get a timed call.
    called: Vec<SymbolId>,
    /// Those whose extended closing auction a halt ends.
    cut_closes: Vec<SymbolId>,
    /// Those whose timed call goes on.
    in_timed_calls: Vec<SymbolId>,
    /// Those that stay halted.
    own_halts: Vec<SymbolId>,
    /// Those of them whose trading day ends.
    halted_closes: Vec<SymbolId>,
    /// True if an auction ends as by the calendar.
    ends_calls: bool,
}

impl Planner<'_> {
    pub(super) fn calendar_phase(
        &mut self,
        name: &str,
        request: &PhaseChange,
    ) -> Result<(), Problem> {
        check_auction_flag(request)?;
        if request.reference.is_some() {
            return Err(Problem::invalid("A reference price is for one instrument: leave it out."));
        }
        let symbols = self.before.symbols_of_calendar(name)?;
        let is_switched = request.phase != Phase::Closed
            && self.store_calendar_halt(name, &symbols, request.phase == Phase::Halt)?;
        let mut outcomes = Outcomes::default();
        for symbol in &symbols {
            let Some(phase) = self.draft_phase(*symbol, request, &mut outcomes) else { continue };
            self.plan.asked_phases.push((*symbol, phase));
            outcomes.by_phase.entry(snake_case(&phase)).or_default().push(*symbol);
        }
        self.tell_outcomes(name, &outcomes);
        if is_switched && self.plan.changes.is_empty() {
            let state = if request.phase == Phase::Halt { "is halted" } else { "is reopened" };
            self.say(format!("Calendar {name} {state}."));
            self.plan.changes.extend(self.plan.why_unchanged.take());
        }
        Ok(())
    }

    /// Drafts the change of one instrument of a calendar. Returns its new phase, if it gets one.
    fn draft_phase(
        &mut self,
        symbol: SymbolId,
        request: &PhaseChange,
        outcomes: &mut Outcomes,
    ) -> Option<TradingPhase> {
        let venue = self.before;
        let draft = &mut self.plan.draft;
        let before = venue.symbol_settings(symbol);
        // A halt may be planned without the shadow, from settings that are absent or out of date.
        if request.phase == Phase::Halt {
            let cuts_close = before.is_some_and(|it| it.after_call == Some(Closed));
            outcomes.cut_closes.extend(cuts_close.then_some(symbol));
            draft.phase(symbol, Halt, None);
            return Some(Halt);
        }
        let before = before?;
        let from = before.phase.phase;
        let scheduled = venue.scheduled_phase(symbol, self.context.now);
        let phase = wanted_phase(request, before, scheduled);
        if before.after_call == Some(phase) || !may_leave_extension(before, phase) {
            outcomes.in_timed_calls.push(symbol);
            return None;
        }
        if from == Halt && request.phase != Phase::Continuous && venue.has_own_halt(symbol) {
            outcomes.own_halts.push(symbol);
            if request.phase == Phase::Closed {
                draft.phase(symbol, Closed, None).phase(symbol, Halt, None);
                self.plan.asked_phases.push((symbol, Closed));
                outcomes.halted_closes.push(symbol);
            }
            return None;
        }
        let is_closed_by_name = from == Closed
            && venue.halted_calendars.contains(&venue.calendar_id(symbol))
            && venue.has_own_halt(symbol);
        if phase == from || is_closed_by_name && request.phase != Phase::Continuous {
            return None;
        }
        if is_resumption(request, before, phase) {
            draft.resume(symbol);
            outcomes.called.extend(before.has_auction.then_some(symbol));
            return Some(if before.has_auction { OpeningAuction } else { phase });
        }
        if request.phase == Phase::Scheduled && phase == scheduled {
            // As a calendar's own transition, the end of a call obeys the price ranges.
            draft.align(symbol, !from.is_collecting());
            outcomes.ends_calls |= from.is_collecting() && !phase.is_collecting();
        } else {
            draft.phase(symbol, phase, None);
        }
        Some(phase)
    }

    fn tell_outcomes(&mut self, name: &str, outcomes: &Outcomes) {
        let venue = self.before;
        let sentence = |(what, symbols): (&str, &Vec<SymbolId>)| {
            (!symbols.is_empty()).then(|| format!("{what}: {}.", named(venue, symbols)))
        };
        let changes = &mut self.plan.changes;
        for (phase, symbols) in &outcomes.by_phase {
            let what = format!("Instruments of calendar {name} that take the phase {phase}");
            changes.extend(sentence((&what, symbols)));
        }
        changes.extend(sentence(("Halted instruments whose day ends", &outcomes.halted_closes)));
        if outcomes.ends_calls {
            changes.push(MAY_BE_EXTENDED.into());
        }
        let remarks = [
            ("Crossed books, whose call ends by itself", &outcomes.called),
            ("Days that end without their extended closing auction", &outcomes.cut_closes),
            ("Auctions that go on, and end by themselves", &outcomes.in_timed_calls),
            ("Instruments that stay halted for reasons of their own", &outcomes.own_halts),
        ];
        let remarks: Vec<_> = remarks.into_iter().filter_map(sentence).collect();
        if !changes.is_empty() {
            changes.extend(remarks);
        } else if !remarks.is_empty() {
            self.plan.why_unchanged = Some(remarks.join(" "));
        }
    }

    /// Stores whether a calendar is halted, and returns true if that changes. It must precede the
    /// instruments' halts, so that the machine can tell which of them were halted before.
    fn store_calendar_halt(
        &mut self,
        name: &str,
        symbols: &[SymbolId],
        is_halted: bool,
    ) -> Result<bool, Problem> {
        let venue = self.before;
        let calendar = venue.known_calendar(name)?;
        let was_halted = venue.halted_calendars.contains(&calendar);
        if was_halted == is_halted {
            return Ok(false);
        }
        symbols.iter().for_each(|symbol| self.mark_own_halt(*symbol, false));
        self.plan.draft.calendar_halt(calendar, is_halted);
        if is_halted {
            self.after.halted_calendars.insert(calendar);
        } else {
            self.after.halted_calendars.remove(&calendar);
        }
        Ok(true)
    }

    /// Stores whether an instrument's halt outlasts that of its calendar.
    pub(super) fn mark_own_halt(&mut self, symbol: SymbolId, is_own: bool) {
        let own_halts = &mut self.after.own_halts;
        let is_change = if is_own { own_halts.insert(symbol) } else { own_halts.remove(&symbol) };
        if is_change {
            self.plan.draft.symbol_halt(symbol, is_own);
        }
    }
}

/// True if the instrument has a price range or a random end.
pub(super) fn may_be_extended(settings: &SymbolSettings) -> bool {
    let SymbolSettings { bands, ranges, auction_rules, .. } = settings;
    [ranges.dynamic(bands.dynamic), ranges.fixed, ranges.extension] != [Width::ANY; 3]
        || auction_rules.random_end_s > 0
}

fn check_auction_flag(request: &PhaseChange) -> Result<(), Problem> {
    if request.auction && request.phase != Phase::Scheduled {
        return Err(Problem::invalid("auction goes only with the phase scheduled."));
    }
    Ok(())
}

/// True if a request takes an instrument out of a halt or a close, and leaves it to the book
/// whether a call comes before continuous trading.
fn is_resumption(request: &PhaseChange, before: &SymbolSettings, to: TradingPhase) -> bool {
    request.phase == Phase::Scheduled
        && to == Continuous
        && matches!(before.phase.phase, Halt | Closed)
}

/// The phase that a request means for an instrument whose calendar has the phase `scheduled`.
fn wanted_phase(
    request: &PhaseChange,
    before: &SymbolSettings,
    scheduled: TradingPhase,
) -> TradingPhase {
    let from = before.phase.phase;
    match request.phase {
        Phase::PreOpen => TradingPhase::PreOpen,
        Phase::OpeningAuction => OpeningAuction,
        Phase::Continuous => Continuous,
        Phase::ClosingAuction => ClosingAuction,
        Phase::Halt => Halt,
        Phase::Closed => Closed,
        // A call that ends by itself is on its way to the scheduled phase already.
        Phase::Scheduled if before.after_call == Some(scheduled) => from,
        Phase::Scheduled if request.auction && scheduled == Continuous && from != Continuous => {
            OpeningAuction
        }
        Phase::Scheduled => scheduled,
    }
}

/// False if the instrument is in an extended closing auction, and `to` would begin another day.
fn may_leave_extension(before: &SymbolSettings, to: TradingPhase) -> bool {
    before.after_call != Some(Closed) || matches!(to, Closed | ClosingAuction | Halt)
}

/// The number of these instruments, and the first names: `2665 (A, B and 2663 more)`.
pub(super) fn named(venue: &VenueState, symbols: &[SymbolId]) -> String {
    let names: Vec<_> = symbols.iter().take(NAMED_MAX).map(|it| venue.label(*it)).collect();
    match symbols.len() - names.len() {
        0 => format!("{} ({})", symbols.len(), names.join(", ")),
        rest => format!("{} ({} and {rest} more)", symbols.len(), names.join(", ")),
    }
}
