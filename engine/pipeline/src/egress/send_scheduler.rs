//! Decides which connections get a *turn* (a chance to send their output) in a duty cycle.
//!
//! The first reports of a record, which answer its sender, leave at once. The rest of a record with
//! many reports, and all that is sent again, is *deferred*: those connections take turns within a
//! budget, because a send to each of hundreds would hold up the whole tile.
//!
//! Invariants: a connection is in each queue at most once. Turns follow the order of the reports,
//! except that the subscribers of an instrument's notice are shuffled. So neither a connection's
//! slot nor its age decides when it is served.
//! Limits: deferred connections share a budget of [`DEFERRED_BYTES_PER_CYCLE`] in each duty cycle.
//! Not here: what one turn sends (connection.rs).

use super::{Egress, Left};
use gavel_contract::Egress as Port;
use gavel_types::{Nanos, Random, Stamp};

/// How many of a record's reports are sent at once; the rest are deferred.
pub(super) const PROMPT_REPORTS: usize = 16;
/// The budget: the bytes that deferred connections may send together in one duty cycle.
const DEFERRED_BYTES_PER_CYCLE: u64 = 128 << 10;
/// The fixed cost of a send call, as the number of bytes that would take as long to send.
const BYTES_PER_SEND: u64 = 8 << 10;
/// Each deferred connection has a turn within about this many duty cycles, whatever the budget.
/// Otherwise the node's own delay could get it cut off as a slow reader.
const DEFERRED_CYCLES: usize = 32;

impl<P: Port> Egress<P> {
    /// Gives a connection a turn in this duty cycle.
    #[inline(always)]
    pub(super) fn mark(&mut self, at: u32) {
        if !core::mem::replace(&mut self.conns[at as usize].is_dirty, true) {
            self.dirty.push_back(at);
        }
    }

    /// Gives a connection a turn behind the other deferred ones.
    pub(super) fn defer(&mut self, at: u32) {
        if !core::mem::replace(&mut self.conns[at as usize].is_deferred, true) {
            self.deferred.push_back(at);
        }
    }

    /// Defers a connection to a random place among those that get the present record's notices,
    /// which the machine makes in the order of the sessions' slots (Fisher-Yates, inside out).
    #[cold]
    pub(super) fn defer_shuffled(&mut self, at: u32, record: Stamp) {
        if self.shuffled.0 != record.index {
            self.shuffled = (record.index, 0);
        }
        if !self.conns[at as usize].is_deferred {
            let last = self.deferred.len();
            self.defer(at);
            self.shuffled.1 = self.shuffled.1.min(last) + 1;
            let mut random = Random::new(record.time.0 ^ u64::from(at) << 32);
            self.deferred.swap(last, last - random.index(self.shuffled.1));
        }
    }

    /// Runs this cycle's turns. Returns how many were not blocked, plus one if the budget ran out.
    pub(super) fn pump_all(&mut self, now: Nanos) -> usize {
        let mut moved = 0;
        let mut batched = 0;
        for turns in (1..=self.dirty.len()).rev() {
            if batched == 0 && turns > 1 {
                batched = self.send_batch(turns, now);
            }
            let Some(at) = self.dirty.pop_front() else { break };
            let is_batched = batched > 0 || self.send_alone(at, now);
            batched = batched.saturating_sub(1);
            let left = if is_batched && self.ends_with_batch(at, now) {
                moved += 1;
                Left::Nothing
            } else if let link = &self.conns[at as usize]
                && (link.resend.is_some() || link.behind.is_some())
            {
                self.defer(at);
                Left::Nothing
            } else {
                self.turn(at, now, &mut moved)
            };
            if left == Left::Nothing {
                self.conns[at as usize].is_dirty = false;
            } else {
                self.dirty.push_back(at);
            }
        }
        let waiting @ 1.. = self.deferred.len() else { return moved };
        let limit = self.cost() + DEFERRED_BYTES_PER_CYCLE;
        for nth in 0..waiting {
            if self.cost() >= limit && nth >= waiting / DEFERRED_CYCLES {
                return moved + 1;
            }
            let Some(at) = self.deferred.pop_front() else { break };
            self.conns[at as usize].is_deferred = false;
            if self.turn(at, now, &mut moved) != Left::Nothing {
                self.defer(at);
            }
        }
        moved
    }

    #[inline(never)]
    fn turn(&mut self, at: u32, now: Nanos, moved: &mut usize) -> Left {
        let left = match self.conns[at as usize].gate {
            None => self.pump(at, now),
            Some(_) => self.pump_gated(at, now),
        };
        *moved += usize::from(left != Left::Blocked);
        left
    }

    /// The bytes sent so far, plus [`BYTES_PER_SEND`] for each send call.
    fn cost(&self) -> u64 {
        self.port.sent_bytes + self.port.sends * BYTES_PER_SEND
    }
}
