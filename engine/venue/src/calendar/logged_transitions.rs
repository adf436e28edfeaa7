//! The transitions that the log holds for a calendar, beside those of this host's tz database.
//!
//! Invariants: a local time keeps its logged instant through renewals and edits, until an operator
//! adopts the host's database. A trading day that has begun keeps its instants even then.

use super::Rules;
use super::keep_todays_transitions::runs;
use crate::time_zone::{Instants, LAST_DAYS, resolve, zone};
use gavel_config::InvalidField;
use gavel_types::{Nanos, TradingDay, Transition};
use jiff::civil::DateTime;
use std::collections::BTreeMap;

/// A calendar's logged transitions. The default has none, so the host's database decides alone.
#[derive(Default)]
pub(crate) struct LoggedTransitions {
    /// The transitions by their local time. A time that ends one day and begins the next has the
    /// first.
    times: BTreeMap<DateTime, (TradingDay, Instants)>,
    /// The last trading day that has begun, by the log or by the host's database.
    begun: Option<TradingDay>,
}

impl LoggedTransitions {
    /// Reads `turns`, which some host has computed from `rules`.
    pub(crate) fn of(
        rules: &Rules,
        transitions: &[Transition],
        now: Nanos,
    ) -> Result<Self, InvalidField> {
        let zone = zone(rules.document.zone.as_deref().unwrap_or_default())?;
        let mut logged = Self::default();
        let mut closed_s = 0;
        for run in runs(transitions) {
            let opens_from_s = std::mem::replace(&mut closed_s, run[run.len() - 1].at_s);
            // A run that has ended may be of older rules (keep_todays_transitions.rs).
            if run.iter().all(|transition| transition.at() <= now) {
                continue;
            }
            for ((local, _), transition) in rules.phases(run[0].day).zip(run) {
                let host_s = resolve(&zone, local).unwrap_or(transition.at_s);
                let instants = Instants { logged_s: transition.at_s, host_s };
                // A past transition may have waited for such a run, which says nothing of the zone.
                if transition.at_s != opens_from_s || transition.at() > now {
                    logged.times.entry(local).or_insert((transition.day, instants));
                }
                if instants.is_due(now) {
                    logged.begun = Some(transition.day);
                }
            }
        }
        Ok(logged)
    }

    /// The first transition that adopting the host's database would move.
    pub(crate) fn difference(&self) -> Option<Instants> {
        let coming = self.times.values().filter(|(day, _)| Some(*day) > self.begun);
        coming.map(|(_, instants)| *instants).find(|it| it.differ())
    }

    /// Leaves the days that have not begun to the host's database.
    pub(crate) fn adopt(&mut self) {
        let begun = self.begun;
        self.times.retain(|_, (day, _)| Some(*day) <= begun);
    }

    /// A new schedule for `rules`, which have the zone of the logged transitions.
    pub(crate) fn schedule(
        &self,
        rules: &Rules,
        now: Nanos,
    ) -> Result<Vec<Transition>, InvalidField> {
        let mut transitions = rules.transitions(now)?;
        let Some(&(last, _)) = self.times.values().next_back() else { return Ok(transitions) };
        let days_left = u32::from(last.0.saturating_sub(TradingDay::utc(now).0));
        if days_left > LAST_DAYS && self.difference().is_some() {
            transitions.retain(|transition| transition.day <= last);
        }
        let mut previous_s = 0;
        for of_day in transitions.chunk_by_mut(|a, b| a.day == b.day) {
            let day = of_day[0].day;
            for ((local, _), transition) in rules.phases(day).zip(of_day) {
                // A new time on a logged day differs from the host's as the nearest transition
                // does.
                let is_logged = day <= last || self.times.contains_key(&local);
                let shift_s = if is_logged { self.shift_near(local) } else { 0 };
                transition.at_s = transition.at_s.saturating_add_signed(shift_s).max(previous_s);
                previous_s = transition.at_s;
            }
        }
        Ok(transitions)
    }

    /// By how many seconds the log is later than the host, at the transition nearest to `local`.
    fn shift_near(&self, local: DateTime) -> i32 {
        let around = [self.times.range(..local).next_back(), self.times.range(local..).next()];
        let nearest =
            around.into_iter().flatten().min_by_key(|(at, _)| local.duration_since(**at).abs());
        nearest.map_or(0, |(_, (_, it))| it.logged_s.wrapping_sub(it.host_s) as i32)
    }
}
