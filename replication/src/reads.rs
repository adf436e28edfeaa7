//! Read indexes: how much of the log a node must apply before a read is linearizable.
//!
//! ```text
//! reader: ask -> ticket          a majority answers a new round of the leader's heartbeats
//!         poll(ticket) -> index  committed here; read once it is applied
//! ```
//!
//! Inputs -> outputs: tickets of any number of threads -> one request at a time -> an index.
//! Invariants: a ticket is answered by a request that began after it. No clock is trusted: that of
//! a paused virtual machine does not count the pause. The index covers every report that had left
//! by then, also under `local` and `held`. A diverged node answers nothing.
//! Limits: a refused or lost request is repeated until it is answered; readers set deadlines.
//! Not here: the read itself.
//! Source: Raft thesis 6.4; SAFETY 9.

use crate::replicator::Replicator;
use alloc::sync::Arc;
use core::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_raft::{Input, ReadKind, Role};
use gavel_types::{Index, Nanos, Term, planted};

/// The delay before a refused read index request is repeated.
const RETRY_NS: u64 = 1_000_000;
/// More heartbeat intervals than a member may be silent and still count as answering.
const INTERVALS_KEPT: usize = 32;

/// Asks a replicator for read indexes, from any thread.
#[derive(Clone, Debug, Default)]
pub struct ReadIndex(Arc<Shared>);

/// One request. A ticket is answered no later than any higher one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReadTicket(u64);

#[derive(Debug, Default)]
#[repr(align(128))]
struct Shared {
    asked: AtomicU64,
    answered: AtomicU64,
    index: AtomicU64,
    is_superseded: AtomicBool,
}

impl ReadIndex {
    /// One ticket serves all reads that arrived before this call.
    #[must_use]
    pub fn ask(&self) -> ReadTicket {
        ReadTicket(self.0.asked.fetch_add(1, SeqCst) + 1)
    }

    /// How many tickets are answered. When it grows, a reader that sleeps should be woken.
    #[must_use]
    pub fn answered(&self) -> u64 {
        self.0.answered.load(SeqCst)
    }

    /// True once a newer history has replaced this node's, whose committed records may then be
    /// undone (SAFETY 16).
    #[must_use]
    pub fn is_superseded(&self) -> bool {
        self.0.is_superseded.load(SeqCst)
    }

    /// The record that must be applied before the read, once that is known.
    #[must_use]
    pub fn poll(&self, ticket: ReadTicket) -> Option<Index> {
        (self.0.answered.load(SeqCst) >= ticket.0).then(|| Index(self.0.index.load(SeqCst)))
    }
}

#[derive(Clone, Copy, Debug)]
struct Question {
    ticket: u64,
    term: Term,
    index: Option<Index>,
}

#[derive(Debug, Default)]
pub(crate) struct Reads {
    handle: ReadIndex,
    answered: u64,
    question: Option<Question>,
    /// The number of read index requests so far; the core identifies the newest by it.
    count: u64,
    retry_at: Nanos,
    /// The newest round of heartbeats at each of the last intervals, the latest first.
    rounds: [u64; INTERVALS_KEPT],
}

impl Reads {
    /// True while a ticket is not answered.
    #[inline]
    pub(crate) fn are_asked_for(&self) -> bool {
        self.handle.0.asked.load(SeqCst) != self.answered
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// The handle for readers.
    #[must_use]
    pub fn read_index(&self) -> ReadIndex {
        self.publish_superseded();
        self.reads.handle.clone()
    }

    #[inline]
    fn publish_superseded(&self) {
        if self.raft.is_superseded() {
            self.reads.handle.0.is_superseded.store(true, SeqCst);
        }
    }

    /// Notes the newest round of heartbeats. Called once per heartbeat interval.
    pub(crate) fn note_round(&mut self) {
        self.reads.rounds.rotate_right(1);
        self.reads.rounds[0] = self.raft.heartbeat_round();
    }

    /// The number of heartbeat intervals for which a member has been silent, given the last round
    /// that it answered. Reads begin extra rounds, so counting rounds would overstate it.
    pub(crate) fn heartbeats_owed(&self, answered: u64) -> u64 {
        let intervals = self.reads.rounds.iter().position(|round| *round <= answered);
        let rounds = self.raft.heartbeat_round().saturating_sub(answered);
        intervals.map_or(rounds, |intervals| rounds.min(intervals as u64 + 1))
    }

    /// Requests a read index from the core if tickets are waiting.
    #[inline]
    pub(crate) fn take_reads(&mut self) -> usize {
        self.publish_superseded();
        let ticket = self.reads.handle.0.asked.load(SeqCst);
        let is_idle = ticket == self.reads.answered || self.reads.question.is_some();
        if is_idle || self.mono < self.reads.retry_at || self.has_diverged() {
            return 0;
        }
        self.reads.count += 1;
        self.step(Input::Read { context: self.reads.count, kind: ReadKind::Index });
        if self.out.refused.is_some() {
            self.reads.retry_at = Nanos(self.mono.0 + RETRY_NS);
            return 0;
        }
        let index = planted!(self, ReadsLocally).then(|| self.raft.commit());
        self.reads.question = Some(Question { ticket, term: self.raft.term(), index });
        1
    }

    /// The core's read index, raised to the reports that left ahead of `commit`. None if this node
    /// has stopped leading since, and no longer knows them.
    pub(crate) fn covering_released(&self, index: Index) -> Option<Index> {
        let released = if planted!(self, ReadsMissReleased) { index } else { self.released };
        self.raft.is_open().then_some(index.max(released))
    }

    /// Takes the core's answer, and publishes it once its record is committed.
    #[inline]
    pub(crate) fn answer_reads(&mut self) {
        let Some(mut question) = self.reads.question.take() else { return };
        if let Some(answer) = self.out.reads.iter().find(|it| it.context == self.reads.count) {
            let is_remote = self.raft.role() != Role::Leader && self.raft.leader().is_some();
            question.index = match is_remote {
                true => answer.index,
                false => answer.index.and_then(|index| self.covering_released(index)),
            };
            if question.index.is_none() {
                self.reads.retry_at = Nanos(self.mono.0 + RETRY_NS);
                return;
            }
        }
        // Drop an answer from an earlier term: the new leader may lack the record that it names.
        if question.term != self.raft.term() {
            return;
        }
        let Some(index) = question.index.filter(|index| *index <= self.links.commit.at().index)
        else {
            self.reads.question = Some(question);
            return;
        };
        let shared = &self.reads.handle.0;
        self.reads.answered = match planted!(self, ReadsJoinLate) {
            true => shared.asked.load(SeqCst),
            false => question.ticket,
        };
        shared.index.fetch_max(index.0, SeqCst);
        shared.answered.store(self.reads.answered, SeqCst);
    }
}
