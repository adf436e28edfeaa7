//! Repair of a member whose state is wrong. It does not campaign meanwhile, and a leader hands
//! over first.
//!
//! | found | wrong | repair |
//! |---|---|---|
//! | executor and shadow differ | the executor | in place, from a shadow that a majority confirms |
//! | that fails, or takes too long | unknown | restart from its own snapshot and log |
//! | a majority has another digest | perhaps its snapshots too | the leader's snapshot |
//!
//! The leader's snapshot must reach beyond the member's log, or the member would forget records
//! that it acknowledged. So the member takes no records until it has one, as long as the leader
//! keeps saying that the others can commit without it.
//!
//! Inputs -> outputs: findings, the leader's offers -> a repair, a restart, or a snapshot.
//! Limits: [`FENCE_HEARTBEATS`], [`SNAPSHOT_AGAIN_NS`], [`IN_PLACE_HEARTBEATS`].
//! Not here: fetching and installing the snapshot (../catch_up.rs).

use super::SliceSums;
use crate::links::FromReplicator;
use crate::notes::Note;
use crate::replicator::Replicator;
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_raft::{Body, LogId, Message, NodeSet, Role};
use gavel_types::{Index, Nanos, NodeId, planted};

/// Heartbeats for which a member refuses records after the leader has offered it a snapshot.
const FENCE_HEARTBEATS: u64 = 16;
/// Minimum time between two snapshot requests of a leader to its shadow.
const SNAPSHOT_AGAIN_NS: u64 = 1_000_000_000;
/// Heartbeats after which a repair in place is given up for a restart.
const IN_PLACE_HEARTBEATS: u64 = 3_000;
/// Heartbeats between two requests for the round that a repair waits for.
const ROUND_AGAIN_HEARTBEATS: u64 = 256;

/// The steps of a repair in place.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Executor {
    #[default]
    Sound,
    /// A majority has to confirm the shadow after this record.
    Differs(Index),
    Copying,
    /// The shadow was copied; a round after this record must find no difference.
    Copied(Index),
    DiffersAgain,
}

#[derive(Debug, Default)]
pub(crate) struct Repair {
    executor: Executor,
    /// The majority that has another digest, if there is one.
    pub(super) outvoted_by: NodeSet,
    /// The newest record at which a majority had this node's digest.
    pub(super) confirmed: Index,
    /// Heartbeat intervals since the finding: the first advert must leave before a restart.
    waited: u64,
    fenced_until: Nanos,
    snapshot_asked_at: Option<Nanos>,
}

impl Repair {
    /// Executor and shadow differ in a round after the one that ended at this record.
    pub(super) fn on_difference(&mut self, after: Index) {
        self.executor = match self.executor {
            Executor::Sound => Executor::Differs(after),
            Executor::Copied(_) => Executor::DiffersAgain,
            step => step,
        };
    }

    /// Escalates to a restart, the only repair for an unreadable log.
    pub(super) fn on_unreadable_log(&mut self) {
        self.executor = Executor::DiffersAgain;
    }

    pub(super) fn on_repaired(&mut self, index: Index) {
        self.executor = Executor::Copied(index);
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// True if this node knows that its state is wrong, or its repair is not verified yet.
    #[inline]
    pub(crate) fn has_diverged(&self) -> bool {
        let repair = &self.verify.repair;
        repair.executor != Executor::Sound || !repair.outvoted_by.is_empty()
    }

    /// True if a message must be ignored:
    /// - all messages while this node's log belongs to another history;
    /// - appends while this node waits for a snapshot;
    /// - vote requests of a node that was wrong and has not matched since, unless no other node
    ///   wins;
    /// - election messages from a node whose data directory may be an old copy.
    #[inline]
    pub(crate) fn ignores(&self, msg: &Message) -> bool {
        match msg.body {
            _ if self.stands_apart() || self.is_of_unrelated_cluster(msg) => true,
            Body::PreVoteAnswer { .. } | Body::VoteAnswer { .. } => self.is_unchecked(msg),
            Body::Append(_) => {
                self.mono < self.verify.repair.fenced_until && !planted!(self, RebuiltUnfenced)
            }
            Body::PreVote { .. } | Body::Vote { .. } => {
                (self.verify.suspects.has(msg.from) && !self.is_leaderless())
                    || self.is_unchecked(msg)
            }
            _ => false,
        }
    }

    /// Takes the next repair step. Called once per heartbeat interval.
    pub(super) fn repair(&mut self) {
        if !self.has_diverged() {
            self.verify.repair.waited = 0;
            return;
        }
        self.verify.repair.waited += 1;
        if self.verify.repair.waited <= 2 || self.successor.is_some() {
            return;
        }
        if self.raft.role() == Role::Leader {
            // No handover has begun, so step down: an outage is better than wrong reports to
            // clients.
            self.step_down();
        } else if self.verify.repair.outvoted_by.is_empty() || self.can_rebuild_alone() {
            self.repair_in_place();
        } else if let Some(leader) = self.raft.leader()
            && !self.send_slices(leader)
        {
            let head = Note::SnapshotWanted(self.window.last()).head(self.raft.id(), leader);
            self.peers.send(leader, Lane::Stream, head.bytes(), &[]);
        }
    }

    /// True if an outvoted node without a leader may restart from its own files. A snapshot that
    /// the wrong shadow wrote would make its executor wrong too, and it could lead with that.
    fn can_rebuild_alone(&self) -> bool {
        let Repair { executor, confirmed, .. } = self.verify.repair;
        executor != Executor::Sound
            && self.is_leaderless()
            && self.raft.snapshot().index <= confirmed
    }

    fn repair_in_place(&mut self) {
        let Repair { executor, confirmed, waited, .. } = self.verify.repair;
        // Restart if the repair failed or takes too long, or if there is no leader: verification
        // needs one, and this node may have the only log that can win an election.
        let is_hopeless = executor == Executor::DiffersAgain
            || waited > IN_PLACE_HEARTBEATS
            || self.is_leaderless();
        match executor {
            _ if is_hopeless && self.links.inputs.has_room(1) => {
                self.links.inputs.push(FromReplicator::Rebuild);
            }
            Executor::Differs(_) if planted!(self, RepairSkipped) => {
                self.verify.repair.executor = Executor::Sound;
            }
            Executor::Differs(after) if confirmed > after => {
                self.links.verify.repairs_asked.add(1);
                self.verify.repair.executor = Executor::Copying;
            }
            Executor::Copied(after) if confirmed > after => {
                self.verify.repair.executor = Executor::Sound;
            }
            // Ask for a new verification round, because a handover aborts the one that found the
            // difference.
            _ if waited % ROUND_AGAIN_HEARTBEATS == FENCE_HEARTBEATS => _ = self.ask_for_round(),
            _ => {}
        }
    }

    /// Sends this node's slice digests to a node of the majority, which locates the difference.
    /// False if none were queued.
    fn send_slices(&mut self, leader: NodeId) -> bool {
        let right = self.verify.repair.outvoted_by.and(self.builds.advertised());
        let Some(to) = right.iter().max_by_key(|node| *node == leader) else { return false };
        let waiting = self.links.verify.own_slices.waiting();
        for slice in core::iter::from_fn(|| self.links.verify.own_slices.pop()).take(waiting) {
            let head = Note::Slice(slice).head(self.raft.id(), to);
            self.peers.send(to, Lane::Stream, head.bytes(), &[]);
        }
        waiting > 0
    }

    pub(crate) fn on_slice(&mut self, from: NodeId, slice: SliceSums) {
        if self.links.verify.peer_slices.has_room(1) {
            self.links.verify.peer_slices.push((from, slice));
        }
    }

    /// A member needs a snapshot beyond this record.
    pub(crate) fn on_snapshot_wanted(&mut self, from: NodeId, beyond: Index) {
        let config = self.raft.config();
        let others = self.answering().without(config.witnesses.or(NodeSet::one(from)));
        // Two members that are rebuilt at one time must not count on each other.
        let can_spare =
            config.is_quorum(others.without(self.verify.diverged.or(self.not_storing())));
        if self.leads.is_none() || self.has_diverged() {
            return;
        }
        let mark = self.raft.snapshot();
        let asked_at = &mut self.verify.repair.snapshot_asked_at;
        let may_ask = asked_at.is_none_or(|at| self.mono.since(at) >= SNAPSHOT_AGAIN_NS);
        if self.window.last() <= beyond {
            // The log is idle: a verification marker supplies a record beyond `beyond`.
            self.on_round_wanted();
        } else if mark.index <= beyond && self.raft.commit() > beyond && may_ask {
            *asked_at = Some(self.mono);
            self.links.verify.snapshots_asked.add(1);
        }
        if can_spare {
            let head = Note::SnapshotOffer(mark).head(self.raft.id(), from);
            self.peers.send(from, Lane::Stream, head.bytes(), &[]);
        }
    }

    /// Handles the leader's offer of its newest snapshot, made if it can commit without this node.
    pub(crate) fn on_snapshot_offer(&mut self, from: NodeId, mark: LogId) {
        if !self.verify.repair.outvoted_by.is_empty() && self.raft.leader() == Some(from) {
            let until = Nanos(self.mono.0 + FENCE_HEARTBEATS * self.heartbeat_ns);
            self.verify.repair.fenced_until = until;
            if mark.index > self.window.last() {
                self.fetch(from, mark);
            }
        }
    }
}
