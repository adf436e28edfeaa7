//! Trading hours: logs the end and the beginning of each trading day.
//!
//! Inputs -> outputs: log time -> SetPhase commands without a session: Closed for each symbol whose
//! day has ended since the last check, Continuous for each whose day has begun.
//! Invariants: a due phase change precedes any client command with a later timestamp. It is logged,
//! so replay needs no calendar. A day that ended while the node was down is closed by the first
//! records of the next start.
//! Limits: one set of hours per symbol; a check scans two weeks.
//! Not here: the effects of a day's end (the machine); parsing the configured hours.

use alloc::vec::Vec;
use gavel_contract::TradingHours;
use gavel_session::NEVER;
use gavel_types::{Command, Nanos, Price, SeqNo, SessionSlot, SetPhase, TradingPhase};

const DAY_S: i64 = 86_400;

/// How many days to search in each direction for the nearest trading day: a week, plus one because
/// a trading day may end on the next calendar day.
const DAYS_NEAR: i64 = 8;

/// The start and end of one trading day (UTC).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TradingDay {
    begins: Nanos,
    ends: Nanos,
}

/// The trading days that begin near a time, ascending.
fn days_near(hours: &TradingHours, at: Nanos) -> impl Iterator<Item = TradingDay> + '_ {
    let local = (at.0 / 1_000_000_000) as i64 + i64::from(hours.utc_offset_s);
    let today = local.div_euclid(DAY_S);
    // Equal start and end times mean a 24-hour day.
    let open = (i64::from(hours.ends_s) - i64::from(hours.begins_s) - 1).rem_euclid(DAY_S) + 1;
    let moment = |local: i64| {
        let utc = (local - i64::from(hours.utc_offset_s)).max(0);
        Nanos((utc as u64).saturating_mul(1_000_000_000))
    };
    (today - DAYS_NEAR..=today + DAYS_NEAR)
        // The first day of 1970 was a Thursday, and weeks begin on Monday.
        .filter(|day| hours.weekdays >> (day + 3).rem_euclid(7) & 1 == 1)
        .map(move |day| {
            let begins = day * DAY_S + i64::from(hours.begins_s);
            TradingDay { begins: moment(begins), ends: moment(begins + open) }
        })
}

/// Whether a trading day ends, and whether one begins, in `(after, at]`.
fn due(hours: &TradingHours, after: Nanos, at: Nanos) -> [bool; 2] {
    let is_new = |moment: Nanos| after < moment && moment <= at;
    let ended = days_near(hours, at).any(|day| is_new(day.ends));
    // A gap longer than the search range also contains a day's end.
    let long_ago = at.since(after) > (DAYS_NEAR * DAY_S) as u64 * 1_000_000_000;
    let begun = days_near(hours, at)
        .any(|day| (is_new(day.begins) || long_ago) && day.begins <= at && at < day.ends);
    [ended || long_ago, begun]
}

/// The progress of one pass over all symbols' hours.
#[derive(Clone, Copy, Debug)]
struct Transition {
    at: Nanos,
    /// The index of the next symbol to check.
    next: usize,
    /// True once that symbol's Closed command has been returned.
    ended: bool,
}

/// Produces the phase changes that the symbols' trading hours call for.
#[derive(Debug, Default)]
pub(crate) struct Calendar {
    hours: Vec<TradingHours>,
    /// All phase changes due up to this time are logged.
    done: Nanos,
    transition: Option<Transition>,
}

impl Calendar {
    /// Makes a calendar whose phase changes up to `done` are already logged. Also returns the time
    /// of its first check.
    pub(crate) fn new(hours: &[TradingHours], done: Nanos) -> (Self, Nanos) {
        let calendar = Self { hours: hours.to_vec(), done, transition: None };
        // Check at once, to log the changes that fell due while the node was down.
        let next = if hours.is_empty() { NEVER } else { done };
        (calendar, next)
    }

    /// Continues after records from another leader, which cover the phase changes up to `done`.
    /// Returns the time of the next check.
    pub(crate) fn go_on(&mut self, done: Nanos) -> Nanos {
        self.done = self.done.max(done);
        self.transition = None;
        if self.hours.is_empty() { NEVER } else { self.done }
    }

    /// Forgets all hours, and keeps their memory: a hot thread calls this.
    pub(crate) fn clear(&mut self) {
        self.hours.clear();
    }

    /// Returns the next due command, or `Err` with the time at which the next one is due.
    pub(crate) fn take(&mut self, now: Nanos) -> Result<Command, Nanos> {
        let mut transition =
            self.transition.unwrap_or(Transition { at: now, next: 0, ended: false });
        while let Some(hours) = self.hours.get(transition.next) {
            let [ended, begun] = due(hours, self.done, transition.at);
            if ended && !transition.ended {
                self.transition = Some(Transition { ended: true, ..transition });
                return Ok(phase(hours, TradingPhase::Closed));
            }
            transition = Transition { next: transition.next + 1, ended: false, ..transition };
            if begun {
                self.transition = Some(transition);
                return Ok(phase(hours, TradingPhase::Continuous));
            }
        }
        self.transition = None;
        self.done = transition.at;
        Err(self.next())
    }

    fn next(&self) -> Nanos {
        let moments = self
            .hours
            .iter()
            .flat_map(|hours| days_near(hours, self.done).flat_map(|day| [day.begins, day.ends]));
        moments.filter(|moment| *moment > self.done).min().unwrap_or(NEVER)
    }
}

fn phase(hours: &TradingHours, phase: TradingPhase) -> Command {
    let reference = Price::NULL;
    let symbol = hours.symbol;
    let request = SetPhase { request_id: 0, reference, symbol, phase, reserved: [0; 3] };
    Command::set_phase(SessionSlot::NONE, SeqNo(0), &request)
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Body, SymbolId};

    const HOUR: u64 = 3_600;
    /// Monday, 5 January 1970, in seconds.
    const MONDAY: u64 = 4 * 86_400;
    const WORKDAYS: u8 = 0b001_1111;

    fn hours(begins: u64, ends: u64, offset: i64, weekdays: u8) -> TradingHours {
        TradingHours {
            symbol: SymbolId(7),
            begins_s: (begins * HOUR) as u32,
            ends_s: (ends * HOUR) as u32,
            utc_offset_s: (offset * HOUR as i64) as i32,
            weekdays,
        }
    }

    fn at(day: u64, hour: u64) -> Nanos {
        Nanos((MONDAY + day * 86_400 + hour * HOUR) * 1_000_000_000)
    }

    /// Returns the phase changes due at `now` (`C` for Closed, `O` for Continuous), and the time of
    /// the next check.
    fn look(calendar: &mut Calendar, now: Nanos) -> (String, Nanos) {
        let mut said = String::new();
        loop {
            match calendar.take(now) {
                Err(next) => return (said, next),
                Ok(command) => {
                    assert_eq!(command.session, SessionSlot::NONE);
                    let Ok(Body::SetPhase(asked)) = command.parse() else { panic!("{command:?}") };
                    let is_open = asked.phase == TradingPhase::Continuous;
                    said.push(if is_open { 'O' } else { 'C' });
                }
            }
        }
    }

    fn calendar(hours: TradingHours, done: Nanos) -> Calendar {
        let (calendar, next) = Calendar::new(&[hours], done);
        assert_eq!(next, done, "it wants to be looked at once at the start");
        calendar
    }

    #[test]
    fn a_day_begins_and_ends_at_its_hours() {
        let mut calendar = calendar(hours(9, 17, 0, WORKDAYS), at(0, 8));
        assert_eq!(look(&mut calendar, at(0, 8)), (String::new(), at(0, 9)));
        assert_eq!(look(&mut calendar, at(0, 9)), ("O".into(), at(0, 17)));
        assert_eq!(look(&mut calendar, at(0, 17)), ("C".into(), at(1, 9)));
        // The next check is on Friday evening, before the weekend.
        assert_eq!(look(&mut calendar, at(4, 18)), ("C".into(), at(7, 9)));
    }

    #[test]
    fn phase_changes_missed_during_downtime_are_logged_at_the_next_start() {
        let mut off_at_night = calendar(hours(9, 17, 0, WORKDAYS), at(0, 12));
        assert_eq!(look(&mut off_at_night, at(1, 12)), ("CO".into(), at(1, 17)));
        let mut off_for_lunch = calendar(hours(9, 17, 0, WORKDAYS), at(0, 12));
        assert_eq!(look(&mut off_for_lunch, at(0, 13)), (String::new(), at(0, 17)));
        let mut off_for_months = calendar(hours(9, 17, 0, WORKDAYS), at(0, 12));
        assert_eq!(look(&mut off_for_months, at(70, 8)), ("C".into(), at(70, 9)));
        let mut new = calendar(hours(9, 17, 0, WORKDAYS), Nanos(0));
        assert_eq!(look(&mut new, at(1, 10)), ("CO".into(), at(1, 17)));
    }

    #[test]
    fn trading_days_may_run_back_to_back_and_past_midnight() {
        let mut around_the_clock = calendar(hours(0, 0, 0, 0x7F), at(0, 12));
        assert_eq!(look(&mut around_the_clock, at(1, 0)), ("CO".into(), at(2, 0)));
        // From Sunday evening to Friday afternoon, with an hour between the days, in Chicago.
        let mut futures = calendar(hours(17, 16, -6, 0b100_1111), at(0, 12));
        assert_eq!(look(&mut futures, at(0, 22)), ("C".into(), at(0, 23)));
        assert_eq!(look(&mut futures, at(0, 23)), ("O".into(), at(1, 22)));
        assert_eq!(look(&mut futures, at(4, 22)), ("C".into(), at(6, 23)));
    }

    #[test]
    fn each_symbol_follows_its_own_trading_hours() {
        let other = TradingHours { symbol: SymbolId(8), ..hours(10, 18, 0, WORKDAYS) };
        let (mut calendar, _) = Calendar::new(&[hours(9, 17, 0, WORKDAYS), other], at(0, 0));
        assert_eq!(look(&mut calendar, at(0, 9)), ("O".into(), at(0, 10)));
        assert_eq!(look(&mut calendar, at(0, 17)), ("CO".into(), at(0, 18)));
        assert_eq!(Calendar::new(&[], at(0, 0)).1, NEVER);
    }
}
