//! The leader: replication and the commit index.
//!
//! Invariants: a leader never truncates its own log; what is committed is durable on a majority and
//! reaches an entry of the leader's own term; nothing waits for the leader's own disk but its own
//! acknowledgement.
//! Limits: [`crate::Window`]; [`APPENDS_PER_STEP`].
//! Not here: leases and rounds (lease.rs), reads (reads.rs), members (membership.rs).
//! Source: Raft 5.3, 5.4.2, 8; Thesis 10.2.1.

use crate::clock::Now;
use crate::config::ConfigAt;
use crate::limits::{APPENDS_PER_STEP, ROUNDS_MAX, STALL_TIMEOUTS};
use crate::log::Runs;
use crate::message::{Append, Body, Progress};
use crate::peer::{Holder, Look, PeerState};
use crate::port::{Dropped, Output, Refusal, Role, Want};
use crate::raft::Raft;
use crate::set::NodeSet;
use crate::transfer::Handover;
use gavel_types::{Index, LogId, LogPosition, NodeId, Term, TermRun, planted};

/// What a leader keeps for its term.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Lead {
    /// When the leader was elected.
    pub(crate) won: Now,
    /// True once the hold-back, a new leader's wait for older leases to expire, is over.
    pub(crate) is_open: bool,
    /// True once this term's lease is given up for good.
    pub(crate) is_revoked: bool,
    /// The newest round of heartbeats.
    pub(crate) round: u64,
    /// When rounds were sent, by number modulo the length. Round 0 is the election itself.
    pub(crate) rounds: [Now; ROUNDS_MAX],
    /// The first entry of the leader's own term; 0 until there is one.
    pub(crate) own_first: Index,
    /// The last entry that is durable on some node and received by a majority.
    pub(crate) held: Index,
    /// When `commit` last advanced, or last equalled the end of the log.
    pub(crate) commit_moved: Now,
    /// When the configuration last changed: newcomers have not answered anything yet.
    pub(crate) config_changed: Now,
    /// A configuration was asked for and is not in the log yet.
    pub(crate) is_change_asked: bool,
    /// The leadership transfer in progress.
    pub(crate) handover: Option<Handover>,
}

impl Default for Lead {
    fn default() -> Self {
        Self {
            won: Now::default(),
            is_open: false,
            is_revoked: false,
            round: 0,
            rounds: [Now::default(); ROUNDS_MAX],
            own_first: Index(0),
            held: Index(0),
            commit_moved: Now::default(),
            config_changed: Now::default(),
            is_change_asked: false,
            handover: None,
        }
    }
}

impl Raft {
    /// Becomes leader after winning an election.
    pub(crate) fn lead_now(&mut self, out: &mut Output) {
        assert!(self.role == Role::Candidate, "a leader was a candidate");
        self.role = Role::Leader;
        self.leader = Some(self.options.id);
        self.lead = Lead {
            won: self.now,
            commit_moved: self.now,
            config_changed: self.now,
            ..Lead::default()
        };
        self.lead.rounds[0] = self.now;
        self.election_timeout.turn(Some(self.now));
        self.lease_seen = self.lease_seen.max(self.log.last().term);
        self.lease_term = self.hard.term;
        let last = self.log.last().index;
        for node in self.others(self.config().members()) {
            self.peers[usize::from(node.0)].reset(last);
        }
        self.remember_holder();
        // Raft 8: a leader learns the commit index by committing an entry of its own term.
        out.want = Some(Want::Noop);
        self.try_open();
        self.begin_round(out);
    }

    /// SAFETY 15: records the last entry that was both committed and durable at the previous
    /// leader. If that node returns with a shorter log, its disk has lost entries.
    fn remember_holder(&mut self) {
        let Holder { node, disk, kept, .. } = self.holder;
        if kept > Index(0) && node != self.options.id && self.config().disk_of(node) == disk {
            self.peers[usize::from(node.0)].floor = kept.min(self.log.last().index);
        }
    }

    /// Ends this node's leadership.
    pub(crate) fn end_leadership(&mut self) {
        // From here on this node does not use its lease (SAFETY 12).
        if self.lead.is_open {
            self.holder.is_gone = true;
        }
        self.lead.is_revoked = true;
        self.lead.handover = None;
    }

    /// True if the host may append clients' entries.
    #[must_use]
    pub fn takes_proposals(&self) -> bool {
        self.role == Role::Leader && self.lead.handover.is_none()
    }

    /// True once an entry of the leader's own term is committed. Before that it does not know the
    /// commit index (Raft 8), and another leader could still overwrite its entries (Raft 5.4.2).
    #[inline]
    pub(crate) fn has_own_commit(&self) -> bool {
        self.lead.own_first > Index(0) && self.commit >= self.lead.own_first
    }

    #[inline(always)]
    pub(crate) fn on_appended(
        &mut self,
        term: Term,
        last: Index,
        config: Option<&ConfigAt>,
        out: &mut Output,
    ) {
        // SAFETY 5: refuse entries that were stamped in another term.
        let refusal = match self.role {
            Role::Leader if term == self.hard.term => None,
            Role::Leader => Some(Refusal::OtherTerm),
            _ => Some(Refusal::NotLeader),
        };
        if refusal.is_some() {
            out.refused = refusal;
            return;
        }
        let before = self.log.last().index;
        if last <= before {
            return;
        }
        if self.commit == before {
            self.lead.commit_moved = self.now;
        }
        self.log.append(term, last);
        if self.lead.own_first == Index(0) {
            self.lead.own_first = before.next();
        }
        if let Some(config) = config {
            assert!(config.index == last, "a configuration ends what is appended");
            self.lead.is_change_asked = false;
            self.is_forced = false;
            self.push_config(*config);
        }
        if planted!(self, CountSelfBeforeSync) {
            self.log.set_durable(LogPosition { generation: self.log.generation(), index: last });
            self.settle_commit(out);
        }
        // Thesis 10.2.1: followers are sent entries before the leader's own disk has them.
        self.send_to_all(out);
    }

    fn send_to_all(&mut self, out: &mut Output) {
        for node in self.others(self.config().replicas().without(self.hard.barred)) {
            self.send_to_replica(node, out);
        }
    }

    /// Sends what the peer's state and window allow.
    #[inline(always)]
    pub(crate) fn send_to(&mut self, node: NodeId, out: &mut Output) {
        // The common case: the peer has been sent everything.
        if !self.has_all(node, self.log.last().index) && self.is_replica(node) {
            self.send_to_replica(node, out);
        }
    }

    #[inline]
    fn send_to_replica(&mut self, node: NodeId, out: &mut Output) {
        let mut appends = 1;
        while self.send_one(node, out)
            && !self.has_all(node, self.log.last().index)
            && appends < APPENDS_PER_STEP
        {
            appends += 1;
        }
    }

    #[inline]
    fn has_all(&self, node: NodeId, last: Index) -> bool {
        let peer = &self.peers[usize::from(node.0)];
        peer.state == PeerState::Replicate && peer.next > last
    }

    fn is_replica(&self, node: NodeId) -> bool {
        self.config().replicas().has(node) && !self.hard.barred.has(node)
    }

    /// Sends one append, if there are entries to send and the window allows. True if it did.
    #[inline(never)]
    fn send_one(&mut self, node: NodeId, out: &mut Output) -> bool {
        let last = self.log.last().index;
        let window = self.options.window;
        let peer = &self.peers[usize::from(node.0)];
        let prev = Index(peer.next.0 - 1);
        let wants_more = match peer.state {
            PeerState::Probe => !peer.is_paused,
            PeerState::Replicate => {
                let flying = (prev.0 - peer.received.0) * window.entry_bytes;
                let has_room = peer.in_flight() < window.appends && flying < window.bytes;
                prev < last && has_room
            }
            PeerState::Snapshot => false,
        };
        if !wants_more {
            return false;
        }
        let Some(prev_term) = self.log.term_at(prev) else {
            self.send_snapshot(node, out);
            return false;
        };
        let until = last.min(Index(prev.0 + window.append_entries));
        let (runs, until) = self.runs_between(prev, until);
        let prev = LogId { term: prev_term, index: prev };
        let append = Append { prev, last: until, runs, commit: self.commit };
        self.say(node, Body::Append(append), out);
        let peer = &mut self.peers[usize::from(node.0)];
        match peer.state {
            PeerState::Probe => {
                peer.is_paused = true;
                peer.probed_at = self.lead.round;
            }
            _ => {
                peer.next = until.next();
                peer.sent(until);
            }
        }
        true
    }

    /// Returns the term runs of the entries after `prev`. Nearly all appends take the fast path,
    /// for entries of the leader's own term.
    #[inline]
    fn runs_between(&self, prev: Index, until: Index) -> (Runs, Index) {
        let own_first = self.lead.own_first;
        if own_first > Index(0) && prev.next() >= own_first && prev < until {
            return (Runs::one(TermRun { first_index: prev.next(), term: self.hard.term }), until);
        }
        self.log.runs_between(prev, until)
    }

    #[cold]
    pub(crate) fn send_snapshot(&mut self, node: NodeId, out: &mut Output) {
        if self.snapshot.index >= self.log.base().index && self.snapshot.index > Index(0) {
            self.peers[usize::from(node.0)].wait_for_snapshot(self.snapshot.index);
            self.say(node, Body::Snapshot { mark: self.snapshot }, out);
        }
    }

    #[inline(always)]
    pub(crate) fn on_append_ack(
        &mut self,
        from: NodeId,
        progress: Progress,
        out: &mut Output,
    ) -> Result<(), Dropped> {
        if self.role != Role::Leader {
            return Err(Dropped::Role);
        }
        if !self.is_sound(progress) {
            return Err(Dropped::Malformed);
        }
        let peer = &mut self.peers[usize::from(from.0)];
        let is_news = peer.advance(progress);
        let leaves_snapshot = peer.state == PeerState::Snapshot && peer.received >= peer.snapshot;
        if peer.state == PeerState::Probe || leaves_snapshot {
            peer.state = PeerState::Replicate;
            peer.is_paused = false;
            peer.next = peer.received.next();
        }
        // Skip the majority computation if other peers have already advanced past this progress.
        if is_news && (progress.durable > self.commit || progress.received > self.lead.held) {
            self.settle_commit(out);
        }
        if self.role == Role::Leader {
            self.send_to(from, out);
            self.try_handover(out);
        }
        Ok(())
    }

    /// True if the progress is possible: durable <= received <= the leader's last index.
    #[inline]
    pub(crate) fn is_sound(&self, progress: Progress) -> bool {
        progress.durable <= progress.received && progress.received <= self.log.last().index
    }

    /// Raft 5.3: steps back to where the logs agree, over whole runs at once.
    pub(crate) fn on_append_reject(
        &mut self,
        from: NodeId,
        prev: Index,
        (last, held): (Index, Index),
        runs: Runs,
        out: &mut Output,
    ) -> Result<(), Dropped> {
        if self.role != Role::Leader {
            return Err(Dropped::Role);
        }
        // A valid rejection has `prev` within this log, and runs that begin at or before it.
        let is_below = |run: &TermRun| run.first_index > Index(0) && run.first_index <= prev;
        if prev > self.log.last().index || !runs.as_slice().iter().all(is_below) {
            return Err(Dropped::Malformed);
        }
        let peer = &mut self.peers[usize::from(from.0)];
        if held < peer.floor {
            self.bar(from);
            return Err(Dropped::Incarnation);
        }
        let is_current = match peer.state {
            // A restarted peer first rejects an append that was sent before the restart was known.
            PeerState::Probe => prev.next() == peer.next || !peer.is_paused,
            // A gap: an append was lost.
            PeerState::Replicate => prev >= peer.received && prev < peer.next,
            PeerState::Snapshot => false,
        };
        if !is_current {
            return Err(Dropped::Old);
        }
        let top = Index(prev.0.saturating_sub(1)).min(last);
        let common = self.log.parting(runs.as_slice(), top);
        if held > last {
            peer.lost(common);
        }
        peer.probe(common);
        self.send_to(from, out);
        Ok(())
    }

    pub(crate) fn on_snapshot_failed(&mut self, node: NodeId, out: &mut Output) {
        if self.role != Role::Leader || usize::from(node.0) >= self.peers.len() {
            out.refused = Some(Refusal::NotLeader);
            return;
        }
        let peer = &mut self.peers[usize::from(node.0)];
        if peer.state == PeerState::Snapshot {
            peer.probe(peer.received);
            // Pause the peer, so that the probe is retried with the next heartbeat and not at once.
            peer.is_paused = true;
            peer.probed_at = self.lead.round;
        }
    }

    /// Resends lost appends, after the peer has answered a heartbeat.
    pub(crate) fn resend(&mut self, from: NodeId, round: u64, out: &mut Output) {
        let newest = self.lead.round;
        let peer = &mut self.peers[usize::from(from.0)];
        let seen = peer.at_heartbeat;
        // An append sent before a round began has arrived when the round is answered, or is lost.
        let is_later = round > seen.round;
        let stands_still =
            is_later && peer.received == seen.received && peer.received.next() < seen.next;
        match peer.state {
            // A probe is lost if a heartbeat that left after it was answered before it.
            PeerState::Probe => peer.is_paused &= round <= peer.probed_at,
            PeerState::Replicate if !stands_still => {}
            // Probe again: the peer gets entries if its log now suffices, else the snapshot offer.
            PeerState::Replicate | PeerState::Snapshot => peer.probe(peer.received),
        }
        if is_later {
            peer.at_heartbeat = Look { received: peer.received, next: peer.next, round: newest };
        }
        self.send_to(from, out);
    }

    /// Raises `commit` and `held` as far as the copies allow.
    #[inline]
    pub(crate) fn settle_commit(&mut self, out: &mut Output) {
        let own = Progress { received: self.log.last().index, durable: self.log.durable() };
        let reached = self.quorum_progress(own);
        // SAFETY 6, Raft 5.4.2: count copies only of this term's entries; earlier entries commit
        // with them.
        let own_first = self.lead.own_first;
        let is_own = |index: Index| own_first > Index(0) && index >= own_first;
        if reached.received > self.lead.held && is_own(reached.received) {
            self.settle_held(reached.received, own.durable);
        }
        let mut quorum = reached.durable;
        if planted!(self, HalfOfJoint) || planted!(self, LearnerCounts) {
            quorum = self.false_quorum();
        }
        if quorum > self.commit && (is_own(quorum) || planted!(self, CommitOldTerm)) {
            self.commit = quorum;
            self.lead.commit_moved = self.now;
            self.on_committed(out);
            self.try_handover(out);
        }
    }

    /// True if no peer has an uncommitted entry, so that a local write cannot advance the commit
    /// index. Cheaper than computing the majority.
    #[inline]
    pub(crate) fn is_ahead_of_others(&self) -> bool {
        let decided = self.commit.min(self.lead.held);
        let others = self.config().all_voters().without(NodeSet::one(self.options.id));
        !others.is_empty()
            && others.iter().all(|node| self.peers[usize::from(node.0)].received <= decided)
    }

    /// The indexes that a majority has received and made durable.
    #[inline]
    pub(crate) fn quorum_progress(&self, own: Progress) -> Progress {
        let copy = |node: NodeId| {
            // SAFETY 6: witnesses hold no copy.
            if self.config().witnesses.has(node) {
                return match planted!(self, WitnessCounts) {
                    true => Progress { received: own.received, durable: own.received },
                    false => Progress::default(),
                };
            }
            if node == self.options.id {
                return own;
            }
            let peer = &self.peers[usize::from(node.0)];
            Progress { received: peer.received, durable: peer.durable }
        };
        self.config().quorum_progress(copy)
    }

    /// SAFETY 6: advances `held`, the last entry received by a majority and durable on one node.
    #[inline]
    fn settle_held(&mut self, received: Index, own_durable: Index) {
        // The leader's own disk is usually the first. It counts unless the leader is leaving.
        let is_somewhere = own_durable >= received && self.config().replicas().has(self.options.id);
        let held =
            if is_somewhere { received } else { received.min(Index(self.durable_somewhere())) };
        if held >= self.lead.own_first {
            self.lead.held = self.lead.held.max(held);
        }
    }

    fn durable_somewhere(&self) -> u64 {
        let durable = |node: NodeId| match node == self.options.id {
            true => self.log.durable().0,
            false => self.peers[usize::from(node.0)].durable.0,
        };
        self.config().replicas().iter().map(durable).max().unwrap_or(0)
    }

    /// Planted bugs: a commit index computed from a wrong majority.
    fn false_quorum(&self) -> Index {
        let mut config = *self.config();
        if planted!(self, LearnerCounts) {
            config.voters = config.members();
        }
        config.outgoing = NodeSet::EMPTY;
        Index(config.quorum_value(|node| match node == self.options.id {
            true => self.log.durable().0,
            false => self.peers[usize::from(node.0)].durable.0,
        }))
    }

    pub(crate) fn tick_leader(&mut self, out: &mut Output) {
        self.try_open();
        let timing = self.options.timing;
        // Thesis 6.2: a leader that no majority answers steps down.
        let unchanged_ns = self.now.most_since(self.lead.config_changed);
        let silent_ns = self.now.most_since(self.answered_at()).min(unchanged_ns);
        let stalled_ns = self.now.least_since(self.lead.commit_moved);
        let is_stalled = self.commit < self.log.last().index
            && stalled_ns >= (STALL_TIMEOUTS * timing.election_ns).max(timing.election_max_ns);
        let is_unheard = silent_ns >= self.election_timeout_ns() && !self.excuses(silent_ns);
        // SAFETY 14: a leader also steps down if it gets answers but cannot commit.
        if self.options.check_quorum && (is_unheard || is_stalled) {
            self.follow(self.hard.term, None, out);
            return;
        }
        self.tick_handover(out);
        self.on_committed(out);
        let since_ns = self.now.most_since(self.newest_round_at());
        if self.role == Role::Leader && since_ns >= timing.heartbeat_ns {
            self.begin_round(out);
        }
    }

    /// When the newest round of heartbeats was sent.
    pub(crate) fn newest_round_at(&self) -> Now {
        self.lead.rounds[self.lead.round as usize % ROUNDS_MAX]
    }
}
