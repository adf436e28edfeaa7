//! Decides whose password is checked next. A *turn* is the right to check one password.
//!
//! Invariants: the waiting Logon whose address and session have had the fewest wrong passwords goes
//! first, and among equals the earliest. So password guessing hardly delays a genuine Logon.
//! Limits: [`REMEMBERED_FOR`].

use gavel_api::lock;
use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Mutex;
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// The time after which the counts of wrong passwords are cleared, which also bounds their memory.
const REMEMBERED_FOR: Duration = Duration::from_secs(60);
/// The interval at which a waiting Logon looks whether it still needs a turn.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// Where a Logon comes from, and the id of the session that it names.
pub(crate) type Claimant = (IpAddr, u64);

pub(crate) struct Turns(Mutex<State>);

struct State {
    /// How many more checks may run at once.
    free: usize,
    arrivals: u64,
    waiting: BTreeMap<u64, (Claimant, Thread)>,
    wrong_by_address: HashMap<IpAddr, u32>,
    wrong_by_session: HashMap<u64, u32>,
    counted_since: Instant,
}

/// The right to check one password. Dropping it passes the right on.
pub(crate) struct Turn<'a>(&'a Turns);

impl Turns {
    pub(crate) fn new(at_once: usize) -> Self {
        let (waiting, wrong_by_address, wrong_by_session) = Default::default();
        let free = at_once;
        let arrivals = 0;
        let counted_since = Instant::now();
        let state =
            State { free, arrivals, waiting, wrong_by_address, wrong_by_session, counted_since };
        Self(state.into())
    }

    /// Counts a wrong password against the address and the session.
    pub(crate) fn count_wrong(&self, (address, session): Claimant) {
        let state = &mut *lock(&self.0);
        if state.counted_since.elapsed() > REMEMBERED_FOR {
            (state.wrong_by_address, state.wrong_by_session) = Default::default();
            state.counted_since = Instant::now();
        }
        *state.wrong_by_address.entry(address).or_default() += 1;
        *state.wrong_by_session.entry(session).or_default() += 1;
    }

    /// True if a wrong password is counted against the session.
    pub(crate) fn is_guessed_at(&self, session: u64) -> bool {
        lock(&self.0).wrong_by_session.contains_key(&session)
    }

    /// Waits for a turn. Gives up, and returns `None`, once `is_needless` returns true.
    pub(crate) fn take(&self, who: Claimant, is_needless: impl Fn() -> bool) -> Option<Turn<'_>> {
        let mut state = lock(&self.0);
        if state.free > 0 {
            state.free -= 1;
            return Some(Turn(self));
        }
        state.arrivals += 1;
        let number = state.arrivals;
        state.waiting.insert(number, (who, thread::current()));
        drop(state);
        loop {
            thread::park_timeout(LOOK_EVERY);
            let is_needless = is_needless();
            let waiting = &mut lock(&self.0).waiting;
            if !waiting.contains_key(&number) {
                return Some(Turn(self));
            } else if is_needless {
                waiting.remove(&number);
                return None;
            }
        }
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let state = &mut *lock(&self.0.0);
        let wrong = |(address, session): &Claimant| {
            state.wrong_by_address.get(address).unwrap_or(&0)
                + state.wrong_by_session.get(session).unwrap_or(&0)
        };
        let next = state.waiting.iter().map(|(number, (who, _))| (wrong(who), *number)).min();
        match next.and_then(|(_, number)| state.waiting.remove(&number)) {
            Some((_, thread)) => thread.unpark(),
            None => state.free += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guesses_that_came_first_do_not_starve_another_session_or_another_address() {
        let [near, far] = [[127, 0, 0, 1], [127, 0, 0, 2]].map(IpAddr::from);
        let turns = Turns::new(1);
        let served = Mutex::new(Vec::new());
        let first = turns.take((near, 1), || false).unwrap();
        turns.count_wrong((near, 1));
        assert!(turns.take((far, 9), || true).is_none(), "a Logon that has ended leaves");
        thread::scope(|scope| {
            for (nth, who) in [(near, 1), (near, 1), (near, 2), (far, 1)].into_iter().enumerate() {
                let turns = &turns;
                let served = &served;
                scope.spawn(move || turns.take(who, || false).map(|_turn| lock(served).push(nth)));
                while lock(&turns.0).waiting.len() <= nth {
                    thread::yield_now();
                }
            }
            drop(first);
        });
        assert_eq!(*lock(&served), [2, 3, 0, 1]);
        assert_eq!(lock(&turns.0).free, 1);
    }
}
