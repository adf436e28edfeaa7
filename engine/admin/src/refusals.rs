//! Bounds on the records of refusals, which anybody can cause.
//!
//! Invariants: a refusal that gets no record is counted, and the next record gives the count.
//! Limits: [`EVENTS_MAX`], [`RECORDS_MAX`].

use std::collections::HashMap;
use std::time::{Duration, Instant};

/// Most events in [`WINDOW`].
const EVENTS_MAX: u32 = 20;
const WINDOW: Duration = Duration::from_secs(10);

/// Most audit records of one user's forbidden changes in a row. One more is allowed after each
/// [`RECORD_EVERY`], so such records need months to fill the trail's files.
const RECORDS_MAX: u32 = 100;
const RECORD_EVERY: Duration = Duration::from_secs(600);

/// Limits the events of refusals.
#[derive(Debug, Default)]
pub struct Refusals {
    /// When the current window began, and its refusals.
    window: Option<(Instant, u32)>,
}

impl Refusals {
    /// Counts a refusal. Returns the end of its event, or `None` if it gets none.
    pub fn count(&mut self, now: Instant) -> Option<String> {
        let ended = self.window.take_if(|(began, _)| now - *began >= WINDOW);
        let count = &mut self.window.get_or_insert((now, 0)).1;
        *count = count.saturating_add(1);
        match (*count, ended.map_or(0, |(_, count)| count.saturating_sub(EVENTS_MAX))) {
            (EVENTS_MAX, _) => Some("; further refusals are only counted for some seconds".into()),
            (count, _) if count > EVENTS_MAX => None,
            (_, 0) => Some(String::new()),
            (_, silent) => Some(format!("; {silent} refusals before it had no event")),
        }
    }
}

/// Each user's share of the audit trail for changes that its role forbids: when the share is whole
/// again, and the attempts since its last record.
#[derive(Default)]
pub(crate) struct Shares(HashMap<String, (Instant, u64)>);

impl Shares {
    /// Takes a record from the user's share. Returns how many attempts before it have none.
    pub(crate) fn take(&mut self, user: &str, now: Instant) -> Option<u64> {
        let (whole_at, omitted) = self.0.entry(user.into()).or_insert((now, 0));
        let next = now.max(*whole_at) + RECORD_EVERY;
        if next > now + RECORDS_MAX * RECORD_EVERY {
            *omitted += 1;
            return None;
        }
        *whole_at = next;
        Some(std::mem::take(omitted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_refusals_makes_few_events_and_is_counted() {
        let (mut refusals, now) = (Refusals::default(), Instant::now());
        assert_eq!((0..1_000).filter_map(|_| refusals.count(now)).count(), 20);
        assert_eq!(refusals.count(now + WINDOW).unwrap(), "; 980 refusals before it had no event");
    }

    #[test]
    fn a_user_who_has_used_up_a_share_takes_nothing_from_another() {
        let (mut shares, now) = (Shares::default(), Instant::now());
        assert_eq!((0..1_000).filter_map(|_| shares.take("eve", now)).count(), 100);
        assert_eq!(shares.take("ann", now), Some(0));
        assert_eq!([(); 2].map(|()| shares.take("eve", now + RECORD_EVERY)), [Some(900), None]);
    }
}
