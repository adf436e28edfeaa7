//! Repair in place: a standby's executor takes a copy of its shadow's state.
//!
//! ```text
//! replicator asks -> the executor stops after record i -> the shadow reaches some j >= i and
//!   copies itself -> the executor swaps -> egress forgets its reports -> it goes on after j
//! ```
//!
//! The process, its log and its peer connections keep running meanwhile. Patching only the
//! differing orders would not do: a wrong order may have traded, and affected levels, positions,
//! counters and other sessions' reports.
//!
//! Inputs -> outputs: a request -> an executor and retransmission windows that match the shadow.
//! Invariants: only the shadow's thread allocates and frees.
//! Limits: memory for a third machine and its saved state, for the time of the copy.
//! Not here: checking the shadow's state and the result of the repair (gavel-replication).
//! Source: SAFETY 23.

use alloc::boxed::Box;
use alloc::vec::Vec;
use gavel_contract::{Machine, OrderMachine};
use gavel_link::{Counter, Reader, Writer, announced, ring};
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord, Report, ReportNo, SessionSlot};

/// A session, its next report number, and the index of the copied state. Older reports come from
/// the report store.
pub(crate) type Reset = (SessionSlot, ReportNo, Index);

/// The depth of the ring that carries resets to egress.
const RESET_SLOTS: usize = 64;

/// Creates the repair links for the executor, the shadow and egress.
pub(crate) fn links<M>(asked: Counter) -> (Target<M>, Source<M>, Reader<Reset>) {
    let stopped = ring(1);
    let copies = ring(1);
    let spent = ring(1);
    let resets = announced(ring(RESET_SLOTS));
    let target = Target {
        asked,
        done: 0,
        step: Step::Stop,
        stopped: stopped.0,
        copies: copies.1,
        spent: spent.0,
        resets: resets.0,
    };
    (target, Source { stopped: stopped.1, copies: copies.0, spent: spent.1 }, resets.1)
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Stop,
    Swap,
    /// The next session to reset, and the last record that was taken from the ring.
    Resume(u32, Index),
}

/// The executor's side.
#[derive(Debug)]
pub(crate) struct Target<M> {
    asked: Counter,
    done: u64,
    step: Step,
    stopped: Writer<Index>,
    copies: Reader<Box<Sessioned<M>>>,
    spent: Writer<Box<Sessioned<M>>>,
    resets: Writer<Reset>,
}

impl<M: OrderMachine> Target<M> {
    /// True while the executor must take no record.
    #[inline]
    pub(crate) fn is_due(&self) -> bool {
        self.asked.read() > self.done
    }

    /// Takes the next step, between two records.
    #[cold]
    pub(crate) fn advance(
        &mut self,
        machine: &mut Sessioned<M>,
        records: &mut Reader<LogRecord>,
        reports: &Writer<Report>,
    ) {
        match &mut self.step {
            Step::Stop if reports.has_room(reports.depth()) => {
                self.stopped.push(machine.applied());
                self.step = Step::Swap;
            }
            Step::Swap if self.spent.has_room(1) => {
                let Some(mut copy) = self.copies.pop() else { return };
                self.step = Step::Resume(0, machine.applied());
                core::mem::swap(machine, &mut copy);
                self.spent.push(copy);
            }
            Step::Stop | Step::Swap => {}
            Step::Resume(slot, taken) => {
                while let Some(session) = machine.sessions().get(*slot as usize) {
                    if !self.resets.has_room(1) {
                        return;
                    }
                    self.resets.push((SessionSlot(*slot), session.next_number, machine.applied()));
                    *slot += 1;
                }
                while *taken < machine.applied() {
                    let Some(record) = records.pop() else { return };
                    *taken = record.stamp.index;
                }
                if self.resets.has_room(RESET_SLOTS) {
                    self.step = Step::Stop;
                    self.done += 1;
                }
            }
        }
    }
}

/// The shadow's side.
#[derive(Debug)]
pub(crate) struct Source<M> {
    stopped: Reader<Index>,
    copies: Writer<Box<Sessioned<M>>>,
    spent: Reader<Box<Sessioned<M>>>,
}

impl<M: OrderMachine> Source<M> {
    /// Sends a copy of `machine` if the executor waits for one; true if it did. A state that
    /// cannot be copied leaves the executor waiting, until the replicator restarts the node.
    pub(crate) fn serve(
        &mut self,
        machine: &Sessioned<M>,
        new: impl FnOnce() -> Sessioned<M>,
    ) -> bool {
        self.spent.pop();
        if self.stopped.peek().is_none_or(|stopped| *stopped > machine.applied()) {
            return false;
        }
        self.stopped.pop();
        let mut copy = Box::new(new());
        let mut saved = Vec::new();
        machine.save(&mut saved);
        // A state saved under the first rules version does not record its limits.
        let restored =
            copy.assume(machine.regime().limits).and_then(|()| copy.restore(&mut saved.as_slice()));
        restored.map(|()| self.copies.push(copy)).is_ok()
    }
}
