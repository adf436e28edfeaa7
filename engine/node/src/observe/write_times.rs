//! Times the log's writes from outside the journal.
//!
//! A write is timed from the end of the duty cycle that issued it to the end of the one that found
//! it durable. One that is durable at once, as on tmpfs, is timed from the start of its turn.
//!
//! Limits: [`WRITES_MAX`].

use gavel_api::histogram::Histogram;
use gavel_types::Nanos;
use std::collections::VecDeque;

/// Most writes in flight that are timed at once.
const WRITES_MAX: usize = 64;

pub(super) struct WriteTimes {
    /// For each write in flight: the blocks issued up to it, and when it was issued.
    in_flight: VecDeque<(u64, Nanos)>,
    /// The blocks that have become durable in this process.
    durable: u64,
}

impl WriteTimes {
    pub(super) fn new() -> Self {
        Self { in_flight: VecDeque::with_capacity(WRITES_MAX), durable: 0 }
    }

    /// Notes that more blocks are durable.
    #[inline(always)]
    pub(super) fn on_durable(&mut self, blocks: u64, now: Nanos, times_ns: &mut Histogram) {
        self.durable += blocks;
        while let Some((_, issued)) = self.in_flight.pop_front_if(|it| it.0 <= self.durable) {
            times_ns.record(now.since(issued), 1);
        }
    }

    /// Notes that this process has issued its `nth` block, in a turn from `began` until `now`.
    #[inline(always)]
    pub(super) fn on_issued(
        &mut self,
        nth: u64,
        (began, now): (Nanos, Nanos),
        times_ns: &mut Histogram,
    ) {
        if nth <= self.durable {
            times_ns.record(now.since(began), 1);
        } else if self.in_flight.len() < WRITES_MAX {
            self.in_flight.push_back((nth, now));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_that_is_durable_at_once_does_not_last_until_the_next() {
        let (mut writes, mut times) = (WriteTimes::new(), Histogram::default());
        writes.on_durable(1, Nanos(17), &mut times);
        writes.on_issued(1, (Nanos(10), Nanos(17)), &mut times);
        assert_eq!((times.count, times.sum), (1, 7));
        writes.on_issued(2, (Nanos(1_000), Nanos(1_002)), &mut times);
        writes.on_durable(1, Nanos(1_302), &mut times);
        assert_eq!((times.count, times.sum), (2, 307));
    }
}
