//! Crashes a simulated process between any two port calls.
//!
//! Every port counts its calls here. When the count reaches zero the process is dead: its remaining
//! calls in that duty cycle have no effect, and the scheduler then removes it. So a crash can
//! follow any write, fsync or send.
//!
//! Inputs -> outputs: port calls -> whether each takes effect.
//! Not here: what a crash loses, which the simulated disk and network decide.

use std::cell::Cell;
use std::rc::Rc;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Fate {
    #[default]
    Lives,
    DiesAfter(u64),
    Dead,
}

/// When one process crashes. Shared by its ports and the scheduler.
#[derive(Clone, Debug, Default)]
pub struct CrashPoint {
    fate: Rc<Cell<Fate>>,
    calls: Rc<Cell<u64>>,
}

impl CrashPoint {
    /// Crashes the process after this many more port calls; at once for 0.
    pub fn set(&self, calls: u64) {
        self.fate.set(if calls == 0 { Fate::Dead } else { Fate::DiesAfter(calls) });
    }

    /// Counts a port call. False if the process is dead, and the call must have no effect.
    #[must_use]
    pub fn call(&self) -> bool {
        self.calls.set(self.calls.get() + 1);
        match self.fate.get() {
            _ if super::poison::has_killed() => false,
            Fate::Lives => true,
            Fate::Dead => false,
            Fate::DiesAfter(calls) => {
                self.set(calls - 1);
                true
            }
        }
    }

    /// The number of port calls so far.
    #[must_use]
    pub fn calls(&self) -> u64 {
        self.calls.get()
    }

    /// True if a crash is pending or has happened.
    #[must_use]
    pub fn is_set(&self) -> bool {
        self.fate.get() != Fate::Lives
    }

    #[must_use]
    pub fn is_dead(&self) -> bool {
        self.fate.get() == Fate::Dead
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_after_the_crash_point_have_no_effect() {
        let point = CrashPoint::default();
        assert!(point.call() && !point.is_dead());
        point.set(2);
        assert!(point.call() && !point.is_dead());
        assert!(point.call() && point.is_dead());
        assert!(!point.call());
    }
}
