//! A node's unanswered writes. Each is answered when this node applies it.
//!
//! A write is sent for one term. Once a record of a later term is applied, a write that has not
//! appeared never will, and is sent again: clients do not notice a change of leader.
//!
//! Invariants: writes reach the log at most once, in the order of their numbers.
//! Limits: [`PENDING_BYTES_MAX`].

use super::proposer::Proposer;
use super::{Caller, Log, Responder};
use crate::limits::PENDING_BYTES_MAX;
use crate::machine::Entry;
use crate::protocol::{Forward, Reply, Request};
use crate::validate::require;
use crate::{Bytes, Error};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_types::Term;
use prost::Message;

/// Memory of a pending write beside its entry.
const OVERHEAD_BYTES: usize = 128;

struct Pending {
    caller: Caller,
    entry: Bytes,
    is_logged: bool,
}

#[derive(Default)]
pub(super) struct Writes {
    origin: u64,
    /// The writes in order of their numbers, starting at `first`; `None` once answered.
    pending: VecDeque<Option<Pending>>,
    first: u64,
    /// The first number that was not sent for `term`.
    unsent: u64,
    term: Term,
    bytes: usize,
    scratch: Vec<u8>,
}

impl Writes {
    pub(super) fn new(origin: u64) -> Self {
        Self { origin, ..Self::default() }
    }

    pub(super) fn count(&self) -> u64 {
        self.first + self.pending.len() as u64
    }

    pub(super) fn push(&mut self, caller: Caller, request: Request) -> Result<(), Error> {
        require(self.bytes < PENDING_BYTES_MAX, Error::TooManyRequests)?;
        let origin = self.origin;
        let number = self.count();
        let request = Some(request);
        self.scratch.clear();
        Entry { origin, number, request, ..Entry::default() }.encode_raw(&mut self.scratch);
        let entry = Bytes::new(&self.scratch);
        self.bytes += entry.len() + OVERHEAD_BYTES;
        self.pending.push_back(Some(Pending { caller, entry, is_logged: false }));
        Ok(())
    }

    fn slot(&mut self, number: u64) -> Option<&mut Option<Pending>> {
        self.pending.get_mut(number.checked_sub(self.first)? as usize)
    }

    pub(super) fn mark_logged(&mut self, number: u64) {
        if let Some(Some(pending)) = self.slot(number) {
            pending.is_logged = true;
        }
    }

    /// Marks all pending writes as logged, so that none is sent again.
    pub(super) fn mark_all_logged(&mut self) {
        self.pending.iter_mut().flatten().for_each(|pending| pending.is_logged = true);
    }

    pub(super) fn finish(
        &mut self,
        number: u64,
        result: Result<Reply, Error>,
        out: &mut Responder<'_>,
    ) {
        let Some(pending) = self.slot(number).and_then(Option::take) else { return };
        self.bytes -= pending.entry.len() + OVERHEAD_BYTES;
        out.answer(pending.caller, result);
        while self.pending.pop_front_if(|slot| slot.is_none()).is_some() {
            self.first += 1;
        }
    }

    pub(super) fn expire(&mut self, now_ms: u64, out: &mut Responder<'_>) {
        while matches!(self.pending.front(), Some(Some(it)) if it.caller.deadline_ms <= now_ms) {
            self.finish(self.first, Err(Error::Timeout), out);
        }
    }

    pub(super) fn rewind(&mut self) {
        self.unsent = 0;
    }

    /// Sends what is unsent to the leader, which may be this node. Returns how many.
    pub(super) fn send(
        &mut self,
        log: &mut Log,
        proposer: &mut Proposer,
        out: &mut Responder<'_>,
    ) -> usize {
        let now = log.leadership();
        let Some((_, leader)) = now.leader.filter(|_| log.applied().0 == now.term) else {
            return 0;
        };
        if self.term != now.term {
            self.term = now.term;
            self.rewind();
        }
        self.unsent = self.unsent.max(self.first);
        let from = self.unsent;
        for slot in self.pending.range((from - self.first) as usize..) {
            if let Some(pending) = slot.as_ref().filter(|it| !it.is_logged) {
                let origin = self.origin;
                let number = self.unsent;
                let entry = pending.entry.clone();
                let forward =
                    Forward { term: now.term.0, origin, number, entry, ..Forward::default() };
                if !now.leads {
                    out.outlet.forward(leader, forward);
                } else if !proposer.accept(&forward, log) {
                    break;
                }
            }
            self.unsent += 1;
        }
        (self.unsent - from) as usize
    }
}
