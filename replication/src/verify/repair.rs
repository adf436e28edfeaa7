//! Rebuilding a member whose state is wrong. It does not campaign meanwhile, and a leader hands
//! over first.
//!
//! | found | wrong | repair |
//! |---|---|---|
//! | executor and shadow differ | memory | restart: its own snapshot and log give both anew |
//! | a majority has another digest | perhaps its snapshots too | the leader's snapshot |
//!
//! The leader's snapshot must reach beyond the member's log, or the member would forget records
//! that it acknowledged. So the member takes no records until it has one, as long as the leader
//! keeps saying that the others can commit without it.
//!
//! Inputs -> outputs: findings, the leader's offers -> a restart, or a snapshot that is fetched.
//! Limits: [`FENCE_HEARTBEATS`], [`SNAPSHOT_AGAIN_NS`].
//! Not here: fetching and installing the snapshot (../catch_up.rs).

use crate::links::FromReplicator;
use crate::notes::Note;
use crate::replicator::{Replicator, planted};
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_raft::{Input, LogId, NodeSet, Role};
use gavel_types::{Index, Nanos, NodeId};

/// Heartbeats for which one offer keeps a member from taking records.
const FENCE_HEARTBEATS: u64 = 16;
/// Between two snapshots that a leader asks its shadow for.
const SNAPSHOT_AGAIN_NS: u64 = 1_000_000_000;

#[derive(Debug, Default)]
pub(crate) struct Repair {
    pub(super) executor_differs: bool,
    pub(super) is_outvoted: bool,
    /// Heartbeat intervals since the finding: the first advert must leave before a restart.
    waited: u64,
    fenced_until: Nanos,
    snapshot_asked_at: Option<Nanos>,
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// True if this node knows that its state is wrong.
    #[inline]
    pub(crate) fn has_diverged(&self) -> bool {
        self.verify.repair.executor_differs || self.verify.repair.is_outvoted
    }

    /// True while it takes no records.
    #[inline]
    pub(crate) fn is_fenced(&self) -> bool {
        self.mono < self.verify.repair.fenced_until && !planted!(self, RebuiltUnfenced)
    }

    /// Called once per heartbeat interval.
    pub(super) fn repair(&mut self) {
        if !self.has_diverged() {
            return;
        }
        self.verify.repair.waited += 1;
        if self.verify.repair.waited <= 2 || self.heir.is_some() {
            return;
        }
        if self.raft.role() == Role::Leader {
            // No standby could take over in good order. Wrong reports are worse than an outage.
            self.step(Input::Resign);
        } else if !self.verify.repair.is_outvoted {
            if self.links.inputs.has_room(1) {
                self.links.inputs.push(FromReplicator::Rebuild);
            }
        } else if let Some(leader) = self.raft.leader() {
            let head = Note::SnapshotWanted(self.window.last()).head(self.raft.id(), leader);
            self.peers.send(leader, Lane::Stream, head.bytes(), &[]);
        }
    }

    /// A member needs a snapshot beyond this record.
    pub(crate) fn on_snapshot_wanted(&mut self, from: NodeId, beyond: Index) {
        let config = self.raft.config();
        let others = self.answering().without(config.witnesses.or(NodeSet::one(from)));
        // Two members that are rebuilt at one time must not count on each other.
        let can_spare = config.is_quorum(others.without(self.verify.diverged));
        if self.leads.is_none() || self.has_diverged() || !can_spare {
            return;
        }
        let (mark, asked_at) = (self.raft.snapshot(), &mut self.verify.repair.snapshot_asked_at);
        let may_ask = asked_at.is_none_or(|at| self.mono.since(at) >= SNAPSHOT_AGAIN_NS);
        if self.window.last() <= beyond {
            // The log is idle: a round's marker is the record that is needed.
            self.on_round_wanted();
        } else if mark.index <= beyond && self.raft.commit() > beyond && may_ask {
            *asked_at = Some(self.mono);
            self.links.verify.snapshots_asked.add(1);
        }
        let head = Note::SnapshotOffer(mark).head(self.raft.id(), from);
        self.peers.send(from, Lane::Stream, head.bytes(), &[]);
    }

    /// The leader can spare this node, and this is its newest snapshot.
    pub(crate) fn on_snapshot_offer(&mut self, from: NodeId, mark: LogId) {
        if self.verify.repair.is_outvoted && self.raft.leader() == Some(from) {
            let until = Nanos(self.mono.0 + FENCE_HEARTBEATS * self.heartbeat_ns);
            self.verify.repair.fenced_until = until;
            if mark.index > self.window.last() {
                self.fetch(from, mark);
            }
        }
    }
}
