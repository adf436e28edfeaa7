//! The next timer of each connection.
//!
//! A tick must not read thousands of idle entries on the hot thread. So each group of entries has a
//! lower bound of its timers, and a tick reads only the groups whose bound has passed.

use gavel_contract::NEVER;
use gavel_types::Nanos;

const GROUP: usize = 32;

pub(super) struct Timers {
    due: Box<[Nanos]>,
    bounds: Box<[Nanos]>,
    /// A lower bound of all.
    earliest: Nanos,
}

impl Timers {
    pub(super) fn new(entries: usize) -> Self {
        let bounds = vec![NEVER; entries.div_ceil(GROUP)].into();
        Self { due: vec![NEVER; entries].into(), bounds, earliest: NEVER }
    }

    pub(super) fn set(&mut self, at: usize, due: Nanos) {
        self.due[at] = due;
        self.bounds[at / GROUP] = self.bounds[at / GROUP].min(due);
        self.earliest = self.earliest.min(due);
    }

    /// Sets the entry's timer, unless it expires sooner.
    pub(super) fn advance(&mut self, at: usize, due: Nanos) {
        self.set(at, due.min(self.due[at]));
    }

    pub(super) fn has_expired(&self, at: usize, now: Nanos) -> bool {
        self.due[at] <= now
    }

    /// No timer expires before this time.
    pub(super) fn earliest(&self) -> Nanos {
        self.earliest
    }

    /// Raises [`Timers::earliest`], after the expired timers were set anew.
    pub(super) fn find_earliest(&mut self) {
        self.earliest = self.bounds.iter().copied().min().unwrap_or(NEVER);
    }

    /// The first entry from `from` on whose timer has expired.
    pub(super) fn next_due(&mut self, from: usize, now: Nanos) -> Option<usize> {
        for (group, bound) in self.bounds.iter_mut().enumerate().skip(from / GROUP) {
            if *bound > now {
                continue;
            }
            let entries = group * GROUP..self.due.len().min((group + 1) * GROUP);
            if let Some(at) = (from.max(entries.start)..entries.end).find(|at| self.due[*at] <= now)
            {
                return Some(at);
            }
            *bound = self.due[entries].iter().copied().min().unwrap_or(NEVER);
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Random;

    #[test]
    fn the_groups_find_what_a_scan_of_all_entries_finds() {
        const ENTRIES: usize = 3 * GROUP + 5;
        let mut random = Random::new(1);
        let mut timers = Timers::new(ENTRIES);
        let mut plain = [NEVER; ENTRIES];
        for now in (0..20_000).map(Nanos) {
            let at = random.index(ENTRIES);
            plain[at] = [NEVER, Nanos(now.0 + random.below(2_000))][random.index(2)];
            timers.set(at, plain[at]);
            let from = random.index(ENTRIES + 1);
            assert_eq!(timers.next_due(from, now), (from..ENTRIES).find(|at| plain[*at] <= now));
        }
    }
}
