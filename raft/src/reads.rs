//! Linearizable reads (ReadIndex).
//!
//! Invariants: a read index is confirmed by a round of heartbeats that began after the request;
//! every request has a unique id; nothing is answered before an entry of the leader's own term is
//! committed, nor in its hold-back, the wait for older leases to expire (SAFETY 11).
//! Limits: [`READS_MAX`] pending reads. Reads that wait together share one round.
//! Not here: waiting until the index is applied: the host does.
//! Source: Thesis 6.4, 6.4.1; Raft 8.

use crate::clock::Now;
use crate::limits::READS_MAX;
use crate::message::{Body, ReadKind};
use crate::port::{Dropped, Output, ReadAnswer, Refusal, Role};
use crate::raft::Raft;
use gavel_types::{Index, NodeId, planted};

/// A read that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct PendingRead {
    /// The requesting node, which may be this one.
    from: NodeId,
    /// The requester's id for the read.
    context: u64,
    /// On a leader: the answer, once the round is confirmed.
    index: Index,
    /// On a leader: the round that confirms the read. On a follower: the id sent to the leader.
    round: u64,
    /// When the read was requested.
    since: Now,
}

impl Raft {
    pub(crate) fn on_read(&mut self, context: u64, kind: ReadKind, out: &mut Output) {
        let id = self.options.id;
        let refusal = match (self.role, self.leader) {
            (Role::Leader, _) => self.read_as_leader(id, context, kind, out).err(),
            (_, Some(leader)) if self.reads.len() < READS_MAX => {
                // The id includes the incarnation, so an answer to an earlier process cannot match.
                self.next_context += 1;
                let life = if planted!(self, ReadNameReused) { 0 } else { self.incarnation.0 };
                let name = u64::from(life) << 32 | u64::from(self.next_context);
                let since = self.now;
                let read = PendingRead { from: id, context, index: Index(0), round: name, since };
                self.reads.push(read);
                self.say(leader, Body::Read { context: name, kind }, out);
                None
            }
            (_, Some(_)) => Some(Refusal::TooManyReads),
            (_, None) => Some(Refusal::NotLeader),
        };
        out.refused = refusal;
    }

    pub(crate) fn on_remote_read(
        &mut self,
        from: NodeId,
        context: u64,
        kind: ReadKind,
        out: &mut Output,
    ) -> Result<(), Dropped> {
        if self.role != Role::Leader {
            return Err(Dropped::Role);
        }
        if self.read_as_leader(from, context, kind, out).is_err() {
            self.say(from, Body::ReadAnswer { context, index: None }, out);
        }
        Ok(())
    }

    fn read_as_leader(
        &mut self,
        from: NodeId,
        context: u64,
        kind: ReadKind,
        out: &mut Output,
    ) -> Result<(), Refusal> {
        // Thesis 6.4: a leader knows the commit index only after committing in its own term.
        let knows = self.has_own_commit() || planted!(self, ReadBeforeOwnCommit);
        // SAFETY 11: nothing that depends on the log leaves in the hold-back.
        if !knows || !self.is_open() {
            return Err(Refusal::NotServing);
        }
        let by_lease = kind == ReadKind::Lease && self.is_serving();
        let read = PendingRead { from, context, index: self.commit, round: 0, since: self.now };
        if by_lease || planted!(self, ReadWithoutRound) {
            self.answer_read(read, Some(read.index), out);
            return Ok(());
        }
        if self.reads.len() >= READS_MAX {
            return Err(Refusal::TooManyReads);
        }
        // A round in flight began before this request, so wait for the next one, which serves all
        // reads that arrive until it begins.
        let waits = !self.reads.is_empty();
        let fresh = self.lead.round + u64::from(!planted!(self, ReadByOldRound));
        self.reads.push(PendingRead { round: fresh, ..read });
        if !waits && !planted!(self, ReadByOldRound) {
            self.begin_round(out);
        } else {
            self.confirm_reads(out);
        }
        Ok(())
    }

    /// Answers the reads whose round a majority has confirmed, and begins another round if needed.
    pub(crate) fn confirm_reads(&mut self, out: &mut Output) {
        if self.reads.is_empty() {
            return;
        }
        let confirmed = self.quorum_round();
        let mut place = 0;
        while place < self.reads.len() {
            let read = self.reads[place];
            if read.round <= confirmed {
                self.reads.remove(place);
                self.answer_read(read, Some(read.index), out);
            } else {
                place += 1;
            }
        }
        let newest = self.lead.round;
        if self.reads.iter().any(|read| read.round > newest) && confirmed == newest {
            self.begin_round(out);
        }
    }

    fn answer_read(&self, read: PendingRead, index: Option<Index>, out: &mut Output) {
        if read.from == self.options.id {
            out.reads.push(ReadAnswer { context: read.context, index });
        } else {
            self.say(read.from, Body::ReadAnswer { context: read.context, index }, out);
        }
    }

    pub(crate) fn on_read_answer(
        &mut self,
        context: u64,
        index: Option<Index>,
        out: &mut Output,
    ) -> Result<(), Dropped> {
        let is_asked = |read: &PendingRead| read.round == context;
        let place = self.reads.iter().position(is_asked).filter(|_| self.role != Role::Leader);
        let Some(place) = place else { return Err(Dropped::Old) };
        let read = self.reads.remove(place);
        out.reads.push(ReadAnswer { context: read.context, index });
        Ok(())
    }

    /// Fails all pending reads; their requesters must ask again.
    pub(crate) fn fail_reads(&mut self, out: &mut Output) {
        while let Some(read) = self.reads.pop() {
            self.answer_read(read, None, out);
        }
    }

    /// Fails reads that have had no answer for an election timeout.
    pub(crate) fn expire_reads(&mut self, out: &mut Output) {
        let election_ns = self.options.timing.election_ns;
        while let Some(read) = self.reads.first().copied() {
            if self.now.least_since(read.since) < election_ns {
                return;
            }
            self.reads.remove(0);
            self.answer_read(read, None, out);
        }
    }
}
