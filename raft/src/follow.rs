//! The follower: handles the leader's messages.
//!
//! Invariants: what is committed is never truncated; nothing is committed here that was not
//! verified to be the leader's; an old message changes nothing.
//! Not here: entries: [`Accept`] says which of them the host takes.
//! Source: Raft 5.3, 7; figure 2, AppendEntries.

use crate::config::ConfigAt;
use crate::limits::NUMBER_MAX;
use crate::message::{Append, Body, Message, Progress};
use crate::peer::Holder;
use crate::port::{Accept, Dropped, Output, Refusal, Restored, Role};
use crate::raft::Raft;
use gavel_types::{Index, LogId, LogPosition, NodeId, TermRun, planted};

impl Raft {
    /// Accepts the sender of a leader's message in the current term as the leader.
    #[inline(always)]
    pub(crate) fn acknowledge_leader(
        &mut self,
        msg: &Message,
        out: &mut Output,
    ) -> Result<(), Dropped> {
        // Raft 5.2: at most one leader a term.
        let is_second = self.leader.is_some_and(|leader| leader != msg.from);
        if self.role == Role::Leader || is_second {
            return Err(Dropped::TwoLeaders);
        }
        let is_same = self.holder.term == msg.term && self.holder.incarnation == msg.incarnation;
        if is_same && self.holder.is_gone {
            // SAFETY 12: a late message from a leader that is gone does not reset the timer. Its
            // entries and other messages are still valid; only heartbeats are dropped.
            let is_sign = matches!(msg.body, Body::Heartbeat { .. });
            return if is_sign { Err(Dropped::Old) } else { Ok(()) };
        }
        if self.leader.is_none() {
            self.follow(self.hard.term, Some(msg.from), out);
        }
        self.heard = Some(self.now);
        self.waits_since = self.now;
        self.asks_again_ns = 0;
        self.lease_term = self.hard.term;
        let says_open = matches!(msg.body, Body::Heartbeat { is_open: true, .. });
        if !is_same {
            self.election_timeout.turn(None);
            self.holder = Holder {
                term: msg.term,
                node: msg.from,
                incarnation: msg.incarnation,
                disk: msg.disk,
                kept: Index(0),
                was_open: false,
                is_gone: false,
            };
        }
        // SAFETY 12: only the leader's own heartbeat, received here, shows that its initial wait
        // for older leases is over.
        self.holder.was_open |= says_open;
        // Redraw the timeout if the leader was suspected but is alive, or the timeout adapted.
        let mut is_new = self.waits_ns < self.options.timing.election_ns;
        if matches!(msg.body, Body::Heartbeat { .. }) {
            self.election_timeout.hear(self.now, &self.options.timing);
            is_new |= self.drawn_for_ns != self.election_timeout_ns();
        }
        if is_new {
            self.draw_timeout();
        }
        Ok(())
    }

    #[inline(always)]
    pub(crate) fn on_append(
        &mut self,
        from: NodeId,
        append: &Append,
        configs: &[ConfigAt],
        out: &mut Output,
    ) -> Result<(), Dropped> {
        let Some(taken) = self.take_next(append, configs, out) else {
            return self.on_other_append(from, append, configs, out);
        };
        self.settle_unsure();
        self.verified = taken;
        self.advance_commit(append.commit);
        self.acknowledge(out);
        Ok(())
    }

    /// Handles an append that does not simply continue the log.
    #[inline(never)]
    fn on_other_append(
        &mut self,
        from: NodeId,
        append: &Append,
        configs: &[ConfigAt],
        out: &mut Output,
    ) -> Result<(), Dropped> {
        let Append { prev, last, runs, commit } = *append;
        let is_sound = prev.index <= last
            && last.0 <= NUMBER_MAX
            && runs.are_sound(prev.index.next(), last, prev.term, self.hard.term);
        if !is_sound {
            return Err(Dropped::Malformed);
        }
        // Raft 5.3: the consistency check. Committed entries are in every leader's log (Raft 5.4),
        // so only later ones need checking.
        let fits = self.log.term_at(prev.index) == Some(prev.term)
            || prev.index < self.commit
            || (planted!(self, PrevUnchecked) && prev.index <= self.log.last().index);
        if !fits {
            let last = self.log.last().index;
            let runs = self.log.runs_below(prev.index);
            let held = last.max(self.unsure.index);
            self.say(from, Body::AppendReject { prev: prev.index, last, held, runs }, out);
            return Ok(());
        }
        let taken = self.take(append, configs, out)?;
        self.settle_unsure();
        self.verified = self.verified.max(taken);
        self.advance_commit(commit);
        self.acknowledge(out);
        Ok(())
    }

    /// Accepts the entries that the log lacks. Returns the index up to which it matches the
    /// leader's.
    fn take(
        &mut self,
        append: &Append,
        configs: &[ConfigAt],
        out: &mut Output,
    ) -> Result<Index, Dropped> {
        let last = append.last;
        // Raft 5.3: only a conflict truncates. A stale, shorter append does not.
        let mut conflict = self.first_conflict(append);
        if planted!(self, TruncateOnMatch) && conflict.is_none() && last < self.log.last().index {
            conflict = Some(last.next());
        }
        if conflict.is_some_and(|first| first <= self.commit) {
            return Err(Dropped::Contradiction);
        }
        if let Some(first) = conflict {
            self.log.truncate(Index(first.0 - 1));
            self.configs_truncated(Index(first.0 - 1));
        }
        let keep = self.log.last().index;
        self.verified = self.verified.max(keep.min(last));
        for (place, run) in append.runs.as_slice().iter().enumerate() {
            let next = append.runs.as_slice().get(place + 1);
            let run_last = next.map_or(last, |next| Index(next.first_index.0 - 1));
            if run_last <= self.log.last().index {
                continue;
            }
            self.log.append(run.term, run_last);
        }
        let taken = self.log.last().index.min(last);
        if taken > keep || conflict.is_some() {
            let generation = self.log.generation();
            out.accept = Some(Accept { keep, last: taken.max(keep), generation });
        }
        for config in configs.iter().filter(|at| at.index > keep && at.index <= taken) {
            self.push_config(*config);
        }
        Ok(taken)
    }

    /// The fast path for nearly all appends: well-formed entries that directly continue the log's
    /// last term. Returns the new last index, or None if the general path is needed.
    #[inline]
    fn take_next(
        &mut self,
        append: &Append,
        configs: &[ConfigAt],
        out: &mut Output,
    ) -> Option<Index> {
        let keep = append.prev.index;
        let is_next = append.prev == self.log.last() && append.last > keep;
        let is_next = is_next && append.last.0 <= NUMBER_MAX && configs.is_empty();
        match append.runs.as_slice() {
            [run]
                if is_next
                    && *run == (TermRun { first_index: keep.next(), term: append.prev.term }) =>
            {
                self.log.append(run.term, append.last);
                let generation = self.log.generation();
                out.accept = Some(Accept { keep, last: append.last, generation });
                Some(append.last)
            }
            _ => None,
        }
    }

    /// The first index after `prev` and the log's base at which log and append differ.
    fn first_conflict(&self, append: &Append) -> Option<Index> {
        let from = append.prev.index.max(self.log.base().index);
        let mut runs = crate::log::Runs::default();
        for (place, run) in append.runs.as_slice().iter().enumerate() {
            let next = append.runs.as_slice().get(place + 1);
            let run_last = next.map_or(append.last, |next| Index(next.first_index.0 - 1));
            if run_last > from {
                let first = run.first_index.max(from.next());
                runs.push(TermRun { first_index: first, term: run.term });
            }
        }
        self.log.conflict(runs.as_slice(), append.last)
    }

    /// Raft 5.3, figure 2: advances to the leader's commit index, as far as this log is known to
    /// match the leader's.
    pub(crate) fn advance_commit(&mut self, commit: Index) {
        let bound =
            if planted!(self, CommitUnverified) { self.log.last().index } else { self.verified };
        self.commit = self.commit.max(commit.min(bound));
    }

    pub(crate) fn progress(&self) -> Progress {
        let durable = self.log.durable().min(self.verified);
        Progress { received: self.verified, durable }
    }

    /// Reports this node's progress to the leader.
    #[inline]
    pub(crate) fn acknowledge(&self, out: &mut Output) {
        if let Some(leader) = self.leader {
            self.say(leader, Body::AppendAck(self.progress()), out);
        }
    }

    #[inline(always)]
    pub(crate) fn on_durable(&mut self, at: LogPosition, out: &mut Output) {
        let mut at = at;
        if planted!(self, OldCompletionCounts) {
            at.generation = self.log.generation();
            at.index = at.index.min(self.log.last().index);
        }
        if !self.log.set_durable(at) {
            return;
        }
        match self.role {
            Role::Leader if self.is_ahead_of_others() && !planted!(self, WitnessCounts) => {}
            Role::Leader => self.settle_commit(out),
            // SAFETY 1: the acknowledgement covers only entries known to match the leader's.
            _ if self.verified > Index(0) => self.acknowledge(out),
            _ => {}
        }
    }

    pub(crate) fn on_heartbeat(
        &mut self,
        from: NodeId,
        round: u64,
        commit: Index,
        durable: Index,
        out: &mut Output,
    ) {
        // SAFETY 15: remember how much of this leader's log was committed and durable, so that the
        // next leader can detect if that disk is restored from an old copy.
        self.holder.kept = self.holder.kept.max(commit.min(durable));
        self.advance_commit(commit);
        let progress = self.progress();
        let last = self.log.last().index.max(self.unsure.index);
        self.say(from, Body::HeartbeatAck { round, progress, last }, out);
    }

    /// Raft 7: handles a snapshot offer from a leader that no longer has the needed entries.
    pub(crate) fn on_snapshot(&mut self, from: NodeId, mark: LogId, out: &mut Output) {
        if mark.index <= self.commit && !planted!(self, OldSnapshotInstalled) {
            self.verified = self.verified.max(mark.index);
            self.acknowledge(out);
        } else if self.verified < self.commit {
            // The leader does not know this node's commit index, for instance after a snapshot
            // install. It may still have the entries after that index.
            self.verified = self.commit;
            self.acknowledge(out);
        } else {
            out.fetch = Some((from, mark));
        }
    }

    /// Installs a complete and verified snapshot.
    pub(crate) fn on_install(&mut self, mark: LogId, config: &ConfigAt, out: &mut Output) {
        if self.role == Role::Leader {
            out.refused = Some(Refusal::OldSnapshot);
            return;
        }
        // A snapshot wins only if it is ahead of what is committed.
        if mark.index <= self.commit && !planted!(self, OldSnapshotInstalled) {
            out.refused = Some(Refusal::OldSnapshot);
            self.verified = self.verified.max(mark.index);
            self.acknowledge(out);
            return;
        }
        let keeps_tail = self.log.restore(mark);
        self.settle_unsure();
        self.configs_restored(mark.index, *config, keeps_tail);
        self.commit = mark.index;
        self.snapshot = mark;
        // The snapshot is committed, so the log matches every leader's up to its last entry.
        self.verified = self.verified.max(mark.index);
        let generation = self.log.generation();
        out.restored = Some(Restored { mark, keeps_tail, generation });
        self.acknowledge(out);
    }

    /// The highest index that may be snapshotted or compacted: committed and durable (SAFETY 2).
    fn decided(&self) -> Index {
        self.commit.min(self.log.durable())
    }

    /// The last entry that this node's newest snapshot holds.
    #[must_use]
    pub fn snapshot(&self) -> LogId {
        self.snapshot
    }

    pub(crate) fn on_snapshotted(&mut self, index: Index, out: &mut Output) {
        match self.log.term_at(index) {
            Some(term) if index <= self.decided() && index >= self.snapshot.index => {
                self.snapshot = LogId { term, index };
            }
            _ => out.refused = Some(Refusal::NotDecided),
        }
    }

    pub(crate) fn on_compacted(&mut self, index: Index, out: &mut Output) {
        if index > self.decided() || index > self.snapshot.index {
            out.refused = Some(Refusal::NotDecided);
            return;
        }
        self.log.compact(index);
    }
}
