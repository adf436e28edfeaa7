//! The leader's lease, and a new leader's hold-back: its wait for older leases to expire.
//!
//! Inputs -> outputs: rounds of heartbeats and their answers, evidence of death -> a deadline.
//! Invariants: a lease counts from when a round was *sent*; a new leader waits a whole lease after
//! winning, by the slower of two clocks, unless it has proof that no lease is held.
//! Not here: the last check of the deadline, which the I/O layer makes just before it sends.
//! Source: Thesis 6.4.1; SAFETY 10 to 13.
//!
//! Why waiting is enough: the old leader's last counted round was sent before a voter of the new
//! majority answered it, hence before that voter voted and the new leader won. Why evidence is
//! enough: each voter of a majority names the newest term in which it may have answered a leader.
//! If none is newer than the holder's, no later leader had a lease; the holder had announced the
//! end of its own wait; and the holder is dead.

use crate::clock::Now;
use crate::limits::ROUNDS_MAX;
use crate::message::{Body, Incarnation, Message, Progress};
use crate::peer::Holder;
use crate::port::{Deadline, Dropped, Output, Role};
use crate::raft::Raft;
use gavel_types::{Index, NodeId, Term, planted};

impl Raft {
    /// Sends a round of heartbeats.
    pub(crate) fn begin_round(&mut self, out: &mut Output) {
        self.lead.round += 1;
        let round = self.lead.round;
        self.lead.rounds[round as usize % ROUNDS_MAX] = self.now;
        let beat = Body::Heartbeat {
            round,
            commit: self.commit,
            // SAFETY 15: followers remember this, to detect later if this disk loses entries.
            durable: self.log.durable(),
            is_open: self.lead.is_open && !self.lead.is_revoked,
            barred: self.hard.barred,
            config: self.config_at().index,
        };
        for node in self.others(self.config().members()) {
            self.say(node, beat, out);
        }
        self.confirm_reads(out);
    }

    /// The newest round that a majority answered.
    #[inline]
    pub(crate) fn quorum_round(&self) -> u64 {
        let own = self.lead.round;
        self.config().quorum_value(|node| match node == self.options.id {
            true => own,
            false => self.peers[usize::from(node.0)].round,
        })
    }

    /// When the newest round that a majority answered was sent.
    pub(crate) fn answered_at(&self) -> Now {
        let round = self.quorum_round();
        if round + ROUNDS_MAX as u64 <= self.lead.round {
            return self.lead.won;
        }
        self.lead.rounds[round as usize % ROUNDS_MAX]
    }

    pub(crate) fn on_heartbeat_ack(
        &mut self,
        from: NodeId,
        round: u64,
        progress: Progress,
        last: Index,
        out: &mut Output,
    ) -> Result<(), Dropped> {
        if self.role != Role::Leader {
            return Err(Dropped::Role);
        }
        if round > self.lead.round || round == 0 || !self.is_sound(progress) {
            return Err(Dropped::Malformed);
        }
        let before = self.quorum_round();
        let peer = &mut self.peers[usize::from(from.0)];
        if last < peer.floor {
            // SAFETY 15: the peer's log is shorter than it was: its disk was wiped or restored.
            self.bar(from);
            return Err(Dropped::Incarnation);
        }
        // An answer counts once, for the round that it names (SAFETY 15).
        let is_new_round = round > peer.round;
        peer.round = peer.round.max(round);
        let is_news = peer.advance(progress);
        if is_news {
            self.settle_commit(out);
        }
        if self.role != Role::Leader {
            return Ok(());
        }
        let after = self.quorum_round();
        if after > before {
            self.election_timeout.hear(self.now, &self.options.timing);
        }
        if after > before && planted!(self, LeaseFromReceipt) {
            self.lead.rounds[after as usize % ROUNDS_MAX] = self.now;
        }
        if is_new_round {
            self.resend(from, round, out);
        }
        self.confirm_reads(out);
        self.try_handover(out);
        Ok(())
    }

    /// How long any member's lease may last.
    fn lease_wait_ns(&self) -> u64 {
        self.options.timing.waited_ns().max(self.longest_lease_ns)
    }

    /// The newest term in which this node may have helped a leader to a lease.
    pub(crate) fn lease_term_for_vote(&self) -> Term {
        let waited_ns = self.lease_wait_ns();
        let is_unsure = self.restarted.is_some_and(|since| self.now.least_since(since) < waited_ns);
        if is_unsure {
            // Before its restart this node may have answered any leader.
            return Term(u64::MAX);
        }
        self.lease_term.max(self.log.last().term)
    }

    /// Ends the hold-back if it may end (SAFETY 11, 12).
    pub(crate) fn try_open(&mut self) {
        if self.role != Role::Leader || self.lead.is_open {
            return;
        }
        let waited = self.now.least_since(self.lead.won) >= self.lease_wait_ns();
        let holder = self.holder;
        let announced = holder.was_open || planted!(self, EvidenceUnannounced);
        let is_newest = self.lease_seen <= holder.term || planted!(self, EvidenceOfOlder);
        let is_gone = holder.is_gone && announced && is_newest;
        let never = self.lease_seen == Term(0);
        if waited || is_gone || never || planted!(self, NoHoldBack) {
            self.lead.is_open = true;
            self.holder = Holder {
                term: self.hard.term,
                node: self.options.id,
                incarnation: self.incarnation,
                disk: self.disk,
                kept: Index(0),
                was_open: true,
                is_gone: false,
            };
        }
    }

    /// SAFETY 12, 13: handles proof that an incarnation has ended. Only this node's own probe
    /// counts.
    pub(crate) fn on_death(&mut self, node: NodeId, incarnation: Incarnation, out: &mut Output) {
        if self.holder.node == node && self.holder.incarnation == incarnation {
            self.holder.is_gone = true;
        }
        self.try_open();
        self.on_suspect(node, out);
    }

    /// SAFETY 12: a lease that its holder gave up ends as if the holder had died.
    pub(crate) fn on_lease_released(&mut self, msg: &Message) {
        let Holder { term, node, incarnation, .. } = self.holder;
        if (term, node, incarnation) == (msg.term, msg.from, msg.incarnation) {
            self.holder.is_gone = true;
        }
        self.try_open();
    }

    /// Until when this node may send responses that depend on its log; None without a lease. The
    /// I/O layer checks both clocks again immediately before it sends (SAFETY 10).
    #[must_use]
    #[inline]
    pub fn serves_until(&self) -> Option<Deadline> {
        if self.role != Role::Leader || !self.lead.is_open || self.lead.is_revoked {
            return None;
        }
        let round = self.quorum_round();
        if round == 0 || round + ROUNDS_MAX as u64 <= self.lead.round {
            return None;
        }
        // Thesis 6.4.1: from the time of sending, not from when the answers came in.
        let sent = self.lead.rounds[round as usize % ROUNDS_MAX];
        // SAFETY 26: the lease is fixed, because a waiter does not know this node's adaptive
        // timeout.
        let more_ns = match planted!(self, LeaseGrows) {
            true => self.election_timeout_ns() - self.options.timing.election_ns,
            false => 0,
        };
        Some(sent.after(self.options.timing.held_ns() + more_ns))
    }

    /// True if this node held a valid lease at the time of its last step.
    #[must_use]
    pub fn is_serving(&self) -> bool {
        self.serves_until().is_some_and(|until| !self.now.is_past(until))
    }

    /// True if the leader's hold-back is over.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.role == Role::Leader && self.lead.is_open && !self.lead.is_revoked
    }
}
