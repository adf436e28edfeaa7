//! Numbers the faults of a run, and records those that were injected.
//!
//! Each fault has its own random stream, so leaving one out does not change the others.
//!
//! Inputs -> outputs: a seed -> numbered random streams; injected faults -> a list.
//! Not here: the kinds of faults and their timing, which each world defines.

use crate::shared::reduction::Reduction;
use gavel_types::Random;
use std::cell::RefCell;

/// Separates the faults' random streams from the world's.
const STREAM_SALT: u64 = 0xD6E8_FEB8_6659_FD93;

thread_local! {
    /// The injected faults of this thread's run. It is global so that the panic hook can read it.
    static INJECTED: RefCell<Vec<InjectedFault>> = const { RefCell::new(Vec::new()) };
}

/// Returns and forgets the faults injected on this thread.
#[must_use]
pub fn take_injected() -> Vec<InjectedFault> {
    INJECTED.with(|injected| injected.take())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InjectedFault {
    pub number: u64,
    pub kind: &'static str,
}

/// The sequence of a run's faults.
#[derive(Clone, Debug)]
pub struct FaultSchedule {
    seed: u64,
    number: u64,
    asserts_at: Option<u64>,
}

impl FaultSchedule {
    #[must_use]
    pub fn new(seed: u64, reduction: &Reduction) -> Self {
        INJECTED.with(|injected| injected.borrow_mut().clear());
        Self { seed, number: 0, asserts_at: reduction.assert_at_fault }
    }

    /// Returns the next fault's number, from 1, and its random stream.
    ///
    /// # Panics
    /// At the fault that `--assert-at-fault` names.
    pub fn next_fault(&mut self) -> (u64, Random) {
        self.number += 1;
        assert!(self.asserts_at != Some(self.number), "planted: this is not fault {}", self.number);
        let stream = Random::new(self.seed ^ self.number.wrapping_mul(STREAM_SALT)).split();
        (self.number, stream)
    }

    /// Records that a fault was injected.
    pub fn record(&mut self, number: u64, kind: &'static str) {
        INJECTED.with_borrow_mut(|injected| injected.push(InjectedFault { number, kind }));
    }

    /// The number of faults that were injected.
    #[must_use]
    pub fn count(&self) -> usize {
        INJECTED.with_borrow(Vec::len)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fault_has_an_independent_random_stream() {
        let draws = |seed, greedy: u64| {
            let mut schedule = FaultSchedule::new(seed, &Reduction::default());
            let draw = |_| {
                let (number, mut random) = schedule.next_fault();
                let first = random.word();
                let _ = (0..greedy * number).map(|_| random.word()).max();
                first
            };
            (0..50).map(draw).collect::<Vec<u64>>()
        };
        assert_eq!(draws(7, 0), draws(7, 3));
        assert_ne!(draws(7, 0), draws(8, 0));
        let mut distinct = draws(7, 0);
        distinct.sort_unstable();
        distinct.dedup();
        assert_eq!(distinct.len(), 50);
    }
}
