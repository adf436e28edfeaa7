//! Keeps what a calendar has already done when it gets a new schedule. A *run* is a day's
//! transitions from its first to a close.
//!
//! Invariants: a run that has ended stays as it is, its day does not open again, and the trading
//! day never goes back. A day has two runs only if an edit has put off a beginning that was past.

use super::PAST_DAYS;
use gavel_types::{Nanos, TradingDay, TradingPhase, Transition};

pub(super) fn runs(transitions: &[Transition]) -> impl Iterator<Item = &[Transition]> {
    transitions.chunk_by(|a, b| a.day == b.day && !b.begins_day)
}

/// The schedule `new`, after what `old` has done until `now`. If `new` has not begun the day that
/// is open, that day's run ends now.
pub(crate) fn after_past(
    old: &[Transition],
    mut new: Vec<Transition>,
    now: Nanos,
) -> Vec<Transition> {
    let (past, coming) = old.split_at(old.partition_point(|transition| transition.at() <= now));
    let Some(&last) = past.last() else { return new };
    let has_closed = coming.first().is_none_or(|next| next.day != last.day);
    new.retain(|transition| transition.day > last.day || transition.day == last.day && !has_closed);
    let mut kept = past.to_vec();
    if last.phase != TradingPhase::Closed {
        if new.first().is_some_and(|first| first.day == last.day && first.at() <= now) {
            kept.truncate(past.iter().rposition(|transition| transition.begins_day).unwrap_or(0));
        } else {
            let at_s = (now.0 / 1_000_000_000) as u32;
            kept.push(Transition { at_s, phase: TradingPhase::Closed, begins_day: false, ..last });
        }
    }
    let oldest = TradingDay(TradingDay::utc(now).0.saturating_sub(PAST_DAYS as u16));
    kept.retain(|transition| transition.day >= oldest.min(last.day));
    let from_s = kept.last().map_or(0, |transition| transition.at_s);
    kept.extend(
        new.iter()
            .map(|transition| Transition { at_s: transition.at_s.max(from_s), ..*transition }),
    );
    kept
}
