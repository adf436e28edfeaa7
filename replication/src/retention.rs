//! Which records and snapshots the other members still need from this node's disk.
//!
//! For a member that is merely behind or down, the log is kept within `cluster.retain_mib`. For one
//! that has begun to fetch a snapshot, that file and all of the log after it are kept until it has
//! caught up. Otherwise a transfer that outlasts two snapshots would be followed by another, for
//! ever.
//!
//! Inputs -> outputs: peers' progress and requests for snapshot parts -> [`crate::Needed`].
//! Limits: [`STALLED_NS`]. On a full disk nothing is kept for other members.
//! Not here: removing files (gavel-pipeline).

use crate::replicator::Replicator;
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{LogPosition, NodeSet};
use gavel_types::{Index, Nanos, NodeId, planted};

/// How long a snapshot and the log after it are kept for a member that makes no progress. It covers
/// a restart with the largest book.
const STALLED_NS: u64 = 300_000_000_000;

/// The snapshot that this leader keeps for one lagging member, and that member's progress.
#[derive(Clone, Copy, Debug)]
struct Hold {
    snapshot: Index,
    /// The member's durable index at its last progress, and when that was.
    durable: Index,
    progressed_at: Nanos,
}

/// The snapshot that is kept for each member, by node id.
#[derive(Debug, Default)]
pub(crate) struct Holds([Option<Hold>; NODES_MAX]);

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Keeps a snapshot, and the log after it, for a member that requested a part of it.
    pub(crate) fn hold_for(&mut self, node: NodeId, snapshot: Index) {
        if !planted!(self, TransferUnheld) {
            let hold = Hold { snapshot, durable: Index(0), progressed_at: self.mono };
            self.catch_up.holds.0[usize::from(node.0)] = Some(hold);
            self.publish_needed();
        }
    }

    /// Publishes which records and snapshots must be kept. Called once per heartbeat interval.
    pub(crate) fn publish_needed(&mut self) {
        let raft = &self.raft;
        let needed = &self.links.snapshots.needed;
        let others = raft.config().replicas().without(NodeSet::one(raft.id()));
        // On a full disk, freeing space has priority over lagging members.
        let others = if self.fitness.is_disk_full { NodeSet::EMPTY } else { others };
        let acknowledged = |node| raft.peer(node).map(|peer| peer.durable);
        let reached = |node| self.pings.durable(node).max(acknowledged(node).unwrap_or_default());
        let mut held = LogPosition::INDEX_MAX;
        let places = (0..).map(NodeId).zip(&mut self.catch_up.holds.0);
        for (node, place) in places.filter(|(_, place)| place.is_some()) {
            let durable = acknowledged(node).filter(|_| others.has(node));
            *place = place.zip(durable).and_then(|(hold, durable)| {
                let progressed_at =
                    if durable > hold.durable { self.mono } else { hold.progressed_at };
                // A member that has only the snapshot may still have to restart from it.
                let is_behind = durable <= hold.snapshot || durable < raft.snapshot().index;
                let lasts = is_behind && self.mono.since(progressed_at) < STALLED_NS;
                lasts.then_some(Hold { durable, progressed_at, ..hold })
            });
            held = place.map_or(held, |hold| held.min(hold.snapshot.max(hold.durable)));
            let fetched = place.filter(|hold| hold.durable < hold.snapshot);
            needed.set_fetched(node, fetched.map(|hold| hold.snapshot));
        }
        needed.set(others.iter().map(reached).min().unwrap_or(LogPosition::INDEX_MAX), held);
    }
}
