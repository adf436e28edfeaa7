//! Decides when the journals may *linger*: gather records for a moment, to write fewer blocks.
//!
//! Under the rule `memory` a write for each order only takes CPU time from the orders. The leader
//! allows lingering while no client waits for a disk, and tells its followers.
//!
//! Invariants: a wrong decision costs time only, because release.rs enforces the rule's bounds.
//! Limits: a follower believes its leader for [`HEARTBEATS_BELIEVED`] heartbeats.
//! Not here: how long a journal lingers (gavel-journal).

use crate::notes::Note;
use crate::replicator::Replicator;
use gavel_contract::{AckRule, CopyRule, Lane, Peers, TailArchive, VoteStore};
use gavel_types::{Nanos, NodeId};

const HEARTBEATS_BELIEVED: u64 = 2;
/// Lingering ends when the uncommitted records reach their bound divided by this.
const BOUND_DIVISOR: u64 = 4;

/// The leader that has allowed lingering, which may be this node, and when it last said so.
pub(crate) type Allowance = Option<(NodeId, Nanos)>;

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    pub(crate) fn publish_linger(&mut self) {
        let own = self.raft.id();
        let leader = self.raft.leader();
        let believed_ns = HEARTBEATS_BELIEVED * self.heartbeat_ns;
        self.linger.take_if(|(by, at)| Some(*by) != leader || self.mono.since(*at) > believed_ns);
        if leader == Some(own) {
            let allows = self.rules.now().rule == CopyRule::MEMORY && !self.is_disk_awaited();
            let is_due = |(_, at)| !allows || self.mono.since(at) >= self.heartbeat_ns;
            if self.linger.map_or(allows, is_due) {
                self.on_linger(own, allows);
                for to in self.raft.config().members().iter() {
                    if to != own {
                        let head = Note::Linger(allows).head(own, to);
                        self.peers.send(to, Lane::Stream, head.bytes(), &[]);
                    }
                }
            }
        }
        self.links.may_linger.set(self.linger.is_some());
    }

    fn is_disk_awaited(&self) -> bool {
        let commit = self.raft.commit();
        self.links.needs_disk.is_set()
            || self.promise_now() == AckRule::Quorum
            || self.exposure.is_fallen()
            || self.session_edge > commit
            || self.leads.and(self.leads_from).is_none_or(|first| first > commit)
            || self.raft.log().last().index.0 > commit.0 + self.bounds.records / BOUND_DIVISOR
    }

    pub(crate) fn on_linger(&mut self, from: NodeId, allows: bool) {
        self.linger = allows.then_some((from, self.mono));
    }
}
