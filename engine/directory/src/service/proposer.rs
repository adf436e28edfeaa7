//! The leader's side of the log: entries and the lease clock, as a stream of Fragment commands.
//!
//! Invariants: an entry follows a clock that was read after the entry arrived.
//! Limits: [`QUEUED_BYTES_MAX`], [`ORIGINS_MAX`].

use super::lease_clock::LeaseClock;
use super::{Identity, Log};
use crate::Quota;
use crate::limits::PENDING_BYTES_MAX;
use crate::machine::Entry;
use crate::protobuf::Message;
use crate::protocol::Forward;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use gavel_types::limits::COMMAND_BODY_BYTES;
use gavel_types::{Command, Term, planted};
use prost::encoding::{DecodeContext, decode_key, skip_field};

const QUEUED_BYTES_MAX: usize = 2 * PENDING_BYTES_MAX;
/// Most processes that write in one term.
const ORIGINS_MAX: usize = 1 << 20;
/// The field of [`Entry`] that holds the request. Only the leader may set later fields.
const REQUEST_TAG: u32 = 3;

#[derive(Default)]
pub(super) struct Proposer {
    /// The term in which this node leads.
    term: Option<Term>,
    /// The lease clock. It starts once the term's first record is applied.
    clock: Option<LeaseClock>,
    logged_ms: u64,
    /// The quota that this node has logged in its term.
    quota: Option<Quota>,
    /// For each origin (the process that took a write), the lowest entry number not yet accepted in
    /// this term.
    expected: BTreeMap<u64, u64>,
    /// Entries that have arrived, and still need a clock entry in front of them.
    arrived: Vec<u8>,
    /// Frames on their way to the log, of which `appended` bytes are there.
    stream: Vec<u8>,
    appended: usize,
}

/// False if the entry is malformed, or would set the clock or the quota.
fn is_request(mut entry: &[u8]) -> bool {
    while let Ok((tag @ ..=REQUEST_TAG, wire)) = decode_key(&mut entry) {
        if skip_field(wire, tag, &mut entry, DecodeContext::default()).is_err() {
            return false;
        } else if entry.is_empty() {
            return true;
        }
    }
    false
}

impl Proposer {
    fn follow(&mut self, log: &Log) {
        let now = log.leadership();
        let term = now.leads.then_some(now.term);
        if term != self.term {
            *self = Self { term, ..Self::default() };
        }
    }

    /// Queues an entry, unless it was queued before. False if it cannot be taken now.
    pub(super) fn accept(&mut self, forward: &Forward, log: &mut Log) -> bool {
        self.follow(log);
        let has_room = self.arrived.len() < QUEUED_BYTES_MAX && self.expected.len() < ORIGINS_MAX;
        if self.term != Some(Term(forward.term)) || !has_room || !is_request(&forward.entry) {
            return false;
        }
        let expected = self.expected.entry(forward.origin).or_default();
        if forward.number >= *expected || planted!(log.machine().store, ForwardedTwice) {
            *expected = forward.number.saturating_add(1);
            self.arrived.extend((forward.entry.len() as u32).to_le_bytes());
            self.arrived.extend_from_slice(&forward.entry);
        }
        true
    }

    /// The lease clock, if this node keeps it.
    pub(super) fn clock_ms(&self) -> Option<u64> {
        self.clock.map(|clock| clock.clock_ms)
    }

    /// Returns the number of commands appended.
    pub(super) fn poll(&mut self, log: &mut Log, identity: &Identity, now_ms: u64) -> usize {
        self.follow(log);
        if self.clock.is_none() && self.term == Some(log.applied().0) {
            self.logged_ms = log.machine().store.clock_ms;
            self.clock = Some(LeaseClock { clock_ms: self.logged_ms, polled_ms: now_ms });
        }
        if self.clock.is_some() && self.quota.as_ref() != Some(&identity.quota) {
            self.quota = Some(identity.quota.clone());
            let origin = identity.origin;
            let quota = self.quota.clone();
            Entry { origin, quota, ..Entry::default() }.frame(&mut self.stream);
        }
        let Some(clock_ms) = self.clock.as_mut().map(|it| it.advance(now_ms)) else { return 0 };
        if self.appended == self.stream.len() {
            self.stream.clear();
            self.appended = 0;
            let machine = log.machine();
            // When only timers are due, at most one clock entry is in flight.
            let is_due = machine.due_ms() <= clock_ms && machine.store.clock_ms >= self.logged_ms;
            if clock_ms > self.logged_ms && (is_due || !self.arrived.is_empty()) {
                self.logged_ms = clock_ms;
                Entry { clock_ms, ..Entry::default() }.frame(&mut self.stream);
            }
            self.stream.append(&mut self.arrived);
        }
        let fragments = self.stream[self.appended..].chunks(COMMAND_BODY_BYTES).take(log.room());
        let count = fragments.len();
        for fragment in fragments {
            log.append(Command::fragment(fragment));
            self.appended += fragment.len();
        }
        count
    }
}
