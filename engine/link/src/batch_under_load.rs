//! Lets a ring's reader gather a *surge*: values that keep the writer's thread busy.
//!
//! A write to the disk or to a peer has a high cost whatever its size, so a busy thread is faster
//! with few large ones. It is busy if each duty cycle brings values by the hundred, as from a
//! pipelined session. It is also busy if cycles are long and bring several, as from many sessions
//! with one order in a packet. Nothing waits for a timer: the first other duty cycle ends the wait.

use gavel_types::Nanos;

/// A duty cycle that brings this many values is part of a surge. The gateway pauses a flood for
/// one cycle after a quiet client's message, so that client does not wait for one.
const GROWTH_MIN: usize = 192;
/// After a duty cycle of this length (ns), [`SLOW_GROWTH_MIN`] values are enough.
const SLOW_CYCLE_NS: u64 = 100_000;
const SLOW_GROWTH_MIN: usize = 8;
/// This many values wait no longer.
const GATHERED_MAX: usize = 2_048;
/// Nor do values wait longer than this (ns), however slow the cycles are.
const GATHERING_NS_MAX: u64 = 2_000_000;

/// Watches how the number of waiting values grows.
#[derive(Debug, Default)]
pub struct Surge {
    gathered: usize,
    began_at: Nanos,
    asked_at: Nanos,
}

impl Surge {
    /// True if the `waiting` values should wait for one more duty cycle.
    #[inline]
    pub fn goes_on(&mut self, waiting: usize, now: Nanos) -> bool {
        let is_slow = now.since(core::mem::replace(&mut self.asked_at, now)) >= SLOW_CYCLE_NS;
        let growth_min = if is_slow { SLOW_GROWTH_MIN } else { GROWTH_MIN };
        if self.gathered == 0 {
            self.began_at = now;
        }
        let goes_on = (self.gathered + growth_min..GATHERED_MAX).contains(&waiting)
            && now.since(self.began_at) < GATHERING_NS_MAX;
        self.gathered = if goes_on { waiting } else { 0 };
        goes_on
    }

    /// True if the last answer of [`Surge::goes_on`] was to wait.
    #[must_use]
    #[inline]
    pub fn is_gathering(&self) -> bool {
        self.gathered > 0
    }

    /// Notes a turn without values, so that the time before it does not count as a slow cycle.
    #[inline]
    pub fn rest(&mut self, now: Nanos) {
        self.asked_at = now;
    }

    /// Notes the values that the reader has left waiting, so that they do not count as new.
    #[inline]
    pub fn leave(&mut self, waiting: usize) {
        self.gathered = waiting;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The answers after duty cycles of this length, which leave so many values waiting.
    fn answers<const N: usize>(cycle_ns: u64, waiting: [usize; N]) -> [bool; N] {
        let mut surge = Surge::default();
        let mut now = Nanos(0);
        waiting.map(|waiting| {
            now.0 += cycle_ns;
            surge.goes_on(waiting, now)
        })
    }

    #[test]
    fn a_surge_ends_when_it_slows_down_or_is_large_enough() {
        assert_eq!(answers(1_000, [0, 1, 191]), [false; 3]);
        assert_eq!(answers(1_000, [256, 512, 600]), [true, true, false]);
        assert_eq!(answers(1_000, [256, 256]), [true, false]);
        assert_eq!(answers(1_000, [512, 768, 2_048]), [true, true, false]);
    }

    #[test]
    fn slow_cycles_cannot_hold_values_back_for_long() {
        let answers = answers(GATHERING_NS_MAX / 2, [10, 20, 30, 10]);
        assert_eq!(answers, [true, true, false, true]);
    }

    #[test]
    fn a_few_values_are_a_surge_only_if_the_cycles_are_long() {
        assert_eq!(answers(SLOW_CYCLE_NS, [1, 20, 40, 44]), [false, true, true, false]);
        assert_eq!(answers(SLOW_CYCLE_NS - 1, [1, 20, 40, 44]), [false; 4]);
    }
}
