//! Which trading days a drop copy gets.
//!
//! Invariants: a bust has the day and the time of its trade, so both are of the same days.
//! What happens after a drop copy has begun is always due, whatever a calendar says later.

use super::Position;
use gavel_types::{Nanos, SymbolId, TradingDay};
use std::collections::BTreeMap;

/// Which days a node is asked for. In a venue without a calendar, days are those of UTC.
#[derive(Clone, Copy, Debug)]
pub enum DaysOf {
    Now,
    /// As `Now`, but without a calendar all days of which the node keeps or may fetch trades.
    Kept,
    Instant(Nanos),
}

/// Each instrument's trading day at one instant, and all later days. The default has every day.
#[derive(Clone, Debug, Default)]
pub struct Days {
    /// A cursor before all fills of these days. How far before them differs between nodes.
    pub cursor: String,
    /// No report of these days is in a log record before this one. `None` means the cursor's.
    pub reports_from: Option<u64>,
    /// The instant (UTC). `None` for all kept days, and from a node of an older build.
    pub at: Option<Nanos>,
    /// When the earliest day began. It applies to an instrument that is not in `of_symbols`.
    pub begins: Nanos,
    /// Each instrument's day, and when it began.
    pub of_symbols: BTreeMap<SymbolId, (TradingDay, Nanos)>,
}

/// What decides a report's day: its instrument, its time and, for a fill or bust, the trade's day.
type Dated = (SymbolId, Nanos, Option<TradingDay>);

impl Days {
    fn has(&self, (symbol, time, day): Dated) -> bool {
        self.at.is_some_and(|at| time >= at)
            || match self.of_symbols.get(&symbol) {
                Some(&(first, begins)) => day.map_or(time >= begins, |day| day >= first),
                None => time >= self.begins,
            }
    }
}

/// What the log keeps of [`Due`], so that the next connection goes on with the same days.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Scope {
    /// The instant whose days the drop copy began with.
    pub(crate) first_at: Option<Nanos>,
    /// The instant whose days were last repeated, and the position that had been reached by then.
    pub(crate) repeat_at: Option<Nanos>,
    pub(crate) repeat_until: [u8; 16],
}

/// The reports that are due to a drop copy.
#[derive(Debug, Default)]
pub(super) struct Due {
    pub(super) first: Days,
    pub(super) repeated: Days,
    /// Later reports were never copied, so they are due even if their day has ended since.
    pub(super) repeat_until: Position,
}

impl Due {
    pub(super) fn has(&self, position: Position, report: Dated) -> bool {
        self.first.has(report) && (position > self.repeat_until || self.repeated.has(report))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// At time 300, instrument 1 is in day 7 since 100, and instrument 2 in day 8 since 200.
    fn days() -> Days {
        let of_symbols = [(1, 7, 100), (2, 8, 200)]
            .map(|(id, day, begins)| (SymbolId(id), (TradingDay(day), Nanos(begins))))
            .into();
        Days { at: Some(Nanos(300)), begins: Nanos(100), of_symbols, ..Days::default() }
    }

    #[test]
    fn a_new_drop_copy_begins_with_each_instruments_own_day() {
        let due = Due { first: days(), ..Due::default() };
        for (id, time, day, is_due) in [
            (1, 150, Some(7), true),
            (2, 150, Some(7), false),
            // The closing auction of day 7 ends as day 8 begins.
            (2, 200, Some(7), false),
            // The instrument has got another calendar since.
            (2, 300, Some(7), true),
            (2, 199, None, false),
            (2, 200, None, true),
            (3, 99, None, false),
        ] {
            let report = (SymbolId(id), Nanos(time), day.map(TradingDay));
            assert_eq!(due.has(Position::end_of(1), report), is_due, "{report:?}");
        }
    }

    #[test]
    fn a_reset_repeats_no_ended_day_but_sends_what_was_never_copied() {
        let due = Due { repeated: days(), repeat_until: Position::end_of(5), ..Due::default() };
        let old = (SymbolId(2), Nanos(150), Some(TradingDay(7)));
        assert_eq!([5, 6].map(|index| due.has(Position::end_of(index), old)), [false, true]);
        assert!(!Due { first: days(), ..due }.has(Position::end_of(6), old));
    }
}
