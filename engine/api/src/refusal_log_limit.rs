//! Limits how many refused requests are written to the event log, which anybody could otherwise
//! flood.
//!
//! Invariants: a refusal that gets no event is counted, and the next event gives the count.
//! Limits: [`EVENTS_MAX`].

use std::time::{Duration, Instant};

/// Most events in [`WINDOW`].
const EVENTS_MAX: u32 = 20;
const WINDOW: Duration = Duration::from_secs(10);

/// A rate limit on the events that report refused requests.
#[derive(Debug, Default)]
pub struct Refusals {
    /// When the current window began, and the number of refusals since then.
    window: Option<(Instant, u32)>,
}

impl Refusals {
    /// Counts a refusal. Returns `None` if no event is to be logged. Otherwise returns text to
    /// append to the event's message, which mentions any refusals that are not logged.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_refusals_makes_few_events_and_is_counted() {
        let mut refusals = Refusals::default();
        let now = Instant::now();
        assert_eq!((0..1_000).filter_map(|_| refusals.count(now)).count(), 20);
        assert_eq!(refusals.count(now + WINDOW).unwrap(), "; 980 refusals before it had no event");
    }
}
