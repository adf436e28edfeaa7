//! Numbers the faults of a run, and records those that were injected.
//!
//! Each fault has its own random stream, so leaving one out does not change the others.
//!
//! Inputs -> outputs: a seed -> numbered random streams; injected faults -> a list.
//! Not here: the kinds of faults and their timing, which each world defines.

use crate::less::Less;
use gavel_types::Random;
use std::cell::RefCell;

/// Separates the faults' random streams from the world's.
const WEATHER: u64 = 0xD6E8_FEB8_6659_FD93;

thread_local! {
    /// A copy of the injected faults of this thread's run, for the panic hook.
    static BEFELL: RefCell<Vec<Befell>> = const { RefCell::new(Vec::new()) };
}

/// The faults injected so far on this thread, for the panic hook.
#[must_use]
pub fn so_far() -> Vec<Befell> {
    BEFELL.with(|befell| befell.try_borrow().map(|befell| befell.clone()).unwrap_or_default())
}

/// A fault that was injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Befell {
    pub number: u64,
    pub kind: &'static str,
}

/// The sequence of a run's faults.
#[derive(Clone, Debug)]
pub struct Forecast {
    seed: u64,
    number: u64,
    befell: Vec<Befell>,
    asserts_at: Option<u64>,
}

impl Forecast {
    #[must_use]
    pub fn new(seed: u64, less: &Less) -> Self {
        BEFELL.with(|befell| befell.borrow_mut().clear());
        Self { seed, number: 0, befell: Vec::new(), asserts_at: less.assert_at_fault }
    }

    /// Returns the next fault's number, from 1, and its random stream.
    ///
    /// # Panics
    /// At the fault that `--assert-at-fault` names.
    pub fn next_fault(&mut self) -> (u64, Random) {
        self.number += 1;
        assert!(self.asserts_at != Some(self.number), "planted: this is not fault {}", self.number);
        let stream = Random::new(self.seed ^ self.number.wrapping_mul(WEATHER)).split();
        (self.number, stream)
    }

    /// Records that a fault was injected.
    pub fn befell(&mut self, number: u64, kind: &'static str) {
        let befell = Befell { number, kind };
        self.befell.push(befell);
        BEFELL.with(|so_far| so_far.borrow_mut().push(befell));
    }

    /// The injected faults, in order.
    #[must_use]
    pub fn list(&self) -> &[Befell] {
        &self.befell
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_draws_the_same_whatever_others_drew() {
        let draws = |seed, greedy: u64| {
            let mut forecast = Forecast::new(seed, &Less::default());
            let draw = |_| {
                let (number, mut random) = forecast.next_fault();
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
