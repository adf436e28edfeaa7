//! When a tile's agents publish their metrics, and for how long each has been busy.
//!
//! An agent is *busy* for the whole of each turn in which it has work.

use gavel_types::Nanos;

const INTERVAL_NS: u64 = 20_000_000;

/// The number of places in a turn.
pub(super) const PLACES: usize = 7;

pub(super) struct MetricsTimer {
    /// When the next agent's metrics are due (monotone, never `AT_ONCE`), and its place.
    pub(super) due_at: Nanos,
    next: usize,
    /// The total length of the turns, by the places that had work in them: bit n for place n.
    turns_ns: [u64; 1 << PLACES],
    last_turn: (Nanos, u8),
}

impl Default for MetricsTimer {
    fn default() -> Self {
        Self { due_at: Nanos(1), next: 0, turns_ns: [0; _], last_turn: (Nanos(0), 0) }
    }
}

impl MetricsTimer {
    /// Notes a turn that began at `now`, which is also when the one before has ended.
    #[inline(always)]
    pub(super) fn on_turn(&mut self, now: Nanos, worked: u8) {
        let (began, worked) = std::mem::replace(&mut self.last_turn, (now, worked));
        self.turns_ns[usize::from(worked) % (1 << PLACES)] += now.0 - began.0;
    }

    /// The place whose metrics are due, and its busy time. The places take one turn each.
    pub(super) fn take(&mut self, now: Nanos) -> (usize, u64) {
        let place = self.next;
        self.next = (place + 1) % PLACES;
        if self.next == 0 {
            self.due_at = Nanos((now.0 + 1).next_multiple_of(INTERVAL_NS));
        }
        let with_place = self.turns_ns.chunks(1 << place).skip(1).step_by(2);
        (place, with_place.flatten().sum())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_place_is_due_once_in_an_interval_with_the_length_of_its_turns() {
        let mut timer = MetricsTimer::default();
        for (began, worked) in [(10, 0b101), (13, 0), (50, 0b100), (57, 0)] {
            timer.on_turn(Nanos(began), worked);
        }
        let taken = [(); PLACES].map(|()| timer.take(Nanos(60)));
        assert_eq!(taken, [(0, 3), (1, 0), (2, 10), (3, 0), (4, 0), (5, 0), (6, 0)]);
        assert_eq!(timer.due_at, Nanos(INTERVAL_NS));
    }
}
