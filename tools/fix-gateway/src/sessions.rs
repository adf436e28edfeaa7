//! Tracks which FIX sessions this gateway's threads hold, and caches the state of others.
//!
//! Invariants: one thread holds a session at a time. Cached state may be dropped at any time: it
//! only saves the session's next Logon from rebuilding that state from the log.
//! Limits: [`TAKE_WAIT`], [`KEPT_FOR`].

use gavel_api::lock;
use gavel_fix::driver::Kept;
use std::collections::HashMap;
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The longest time for which a Logon waits for the end of the session's last connection.
const TAKE_WAIT: Duration = Duration::from_secs(3);
const KEPT_FOR: Duration = Duration::from_secs(600);

/// A session as `/sessions` shows it.
#[derive(Clone, Debug, serde::Serialize)]
pub(crate) struct Shown {
    pub(crate) name: String,
    pub(crate) session: String,
    pub(crate) address: String,
    pub(crate) logged_on: bool,
    pub(crate) has_primary: bool,
    pub(crate) next_in: u64,
    pub(crate) next_out: u64,
    pub(crate) live_orders: u64,
    pub(crate) unsent: u64,
}

enum Slot {
    Held(Option<Shown>),
    Kept(Instant, Box<Kept>),
}

#[derive(Default)]
pub(crate) struct Sessions {
    slots: Mutex<HashMap<u64, Slot>>,
    freed: Condvar,
}

/// A thread's exclusive hold on a session. Dropping it frees the session, and stores its state for
/// the next Logon.
pub(crate) struct Held<'a> {
    sessions: &'a Sessions,
    id: u64,
    pub(crate) kept: Option<Box<Kept>>,
}

impl Sessions {
    /// Claims a session for this thread; `None` if another one still holds it after [`TAKE_WAIT`].
    pub(crate) fn take(&self, id: u64) -> Option<Held<'_>> {
        self.take_within(id, TAKE_WAIT)
    }

    /// As [`Self::take`], with another time to wait.
    pub(crate) fn take_within(&self, id: u64, wait: Duration) -> Option<Held<'_>> {
        let is_held =
            |slots: &mut HashMap<u64, Slot>| matches!(slots.get(&id), Some(Slot::Held(_)));
        let waited = self.freed.wait_timeout_while(lock(&self.slots), wait, is_held);
        let (mut slots, _) = waited.unwrap_or_else(PoisonError::into_inner);
        if is_held(&mut slots) {
            return None;
        }
        let kept = match slots.insert(id, Slot::Held(None)) {
            Some(Slot::Kept(_, kept)) => Some(kept),
            _ => None,
        };
        Some(Held { sessions: self, id, kept })
    }

    /// The sessions that have a connection, by name.
    pub(crate) fn shown(&self) -> Vec<Shown> {
        let shown = |slot: &Slot| if let Slot::Held(shown) = slot { shown.clone() } else { None };
        let mut all: Vec<_> = lock(&self.slots).values().filter_map(shown).collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        all
    }

    /// Drops cached states older than [`KEPT_FOR`]; all of them if there are over `most` sessions.
    pub(crate) fn forget_old(&self, most: usize) {
        let mut slots = lock(&self.slots);
        let is_full = slots.len() > most;
        let is_old = |_: &u64, slot: &mut Slot| match slot {
            Slot::Kept(since, _) => is_full || since.elapsed() > KEPT_FOR,
            Slot::Held(_) => false,
        };
        let old: Vec<_> = slots.extract_if(is_old).collect();
        // Free the sessions' memory outside the lock, because that takes time.
        drop(slots);
        drop(old);
    }
}

impl Held<'_> {
    pub(crate) fn show(&self, shown: Shown) {
        lock(&self.sessions.slots).insert(self.id, Slot::Held(Some(shown)));
    }
}

impl Drop for Held<'_> {
    fn drop(&mut self) {
        let mut slots = lock(&self.sessions.slots);
        match self.kept.take() {
            Some(kept) => slots.insert(self.id, Slot::Kept(Instant::now(), kept)),
            None => slots.remove(&self.id),
        };
        self.sessions.freed.notify_all();
    }
}
