//! What nodes advertise about themselves: their state's digest, and whether they would lead.
//!
//! Inputs -> outputs: connections, adverts -> which members are connected, and which would lead.
//! Invariants: an advert counts until its connection breaks, because another process may follow.
//! Limits: [`REPEAT_HEARTBEATS`].
//! Not here: which matching rules a log asks for (versions.rs).
//! Source: SAFETY 22.

use crate::notes::{Advert, Note};
use crate::replicator::Replicator;
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_raft::NodeSet;
use gavel_raft::limits::NODES_MAX;
use gavel_types::{Nanos, NodeId};

/// The kinds of messages that this build reads, as a level that only rises. Every supported
/// release has this one.
pub(crate) const READS: u64 = 6;

/// Heartbeats after which an unchanged advert is repeated.
const REPEAT_HEARTBEATS: u64 = 16;

/// The peers' connections and adverts.
#[derive(Debug, Default)]
pub(crate) struct Builds {
    connected: NodeSet,
    adverts: [Option<Advert>; NODES_MAX],
    /// The nodes that have ever sent one.
    heard: NodeSet,
    /// This node's last advert, when it was sent, and the peers that it was sent to.
    sent: Option<Advert>,
    sent_at: Nanos,
    sent_to: NodeSet,
}

impl Builds {
    /// Records a new connection to a node. Its advert is kept, because it may have arrived first:
    /// each direction has its own connection.
    pub(crate) fn on_peer_up(&mut self, node: NodeId) {
        self.connected.insert(node);
        self.sent_to = self.sent_to.without(NodeSet::one(node));
    }

    pub(crate) fn on_peer_down(&mut self, node: NodeId) {
        self.connected = self.connected.without(NodeSet::one(node));
        self.adverts[usize::from(node.0)] = None;
    }

    pub(crate) fn hear(&mut self, node: NodeId, advert: Advert) {
        self.adverts[usize::from(node.0)] = Some(advert);
        self.heard.insert(node);
    }

    fn nodes(&self, matches: impl Fn(Advert) -> bool) -> NodeSet {
        self.heard.filter(|node| self.adverts[usize::from(node.0)].is_some_and(&matches))
    }

    /// The nodes that have sent an advert on their present connection.
    pub(crate) fn advertised(&self) -> NodeSet {
        self.nodes(|_| true)
    }

    /// The nodes with an open stream.
    #[inline]
    pub(crate) fn connected(&self) -> NodeSet {
        self.connected
    }

    /// The nodes that advertised that they are willing to lead.
    pub(crate) fn willing(&self) -> NodeSet {
        self.nodes(|advert| !advert.declines_lead)
    }

    /// The nodes that advertised that they decline to lead.
    pub(crate) fn declining(&self) -> NodeSet {
        self.nodes(|advert| advert.declines_lead)
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Sends this node's advert to the peers that lack it. Called once per heartbeat interval.
    /// False if none does.
    pub(crate) fn advertise(&mut self) -> bool {
        let advert = Advert {
            reads: READS,
            declines_lead: self.declines_lead(),
            has_diverged: self.has_diverged(),
            digest: self.verify.own,
        };
        let dialled = self.dialled();
        let builds = &mut self.builds;
        let is_due = self.mono.since(builds.sent_at) >= REPEAT_HEARTBEATS * self.heartbeat_ns;
        if builds.sent != Some(advert) || is_due {
            builds.sent = Some(advert);
            builds.sent_at = self.mono;
            builds.sent_to = NodeSet::EMPTY;
        }
        let lacking = dialled.without(builds.sent_to);
        for node in lacking.iter() {
            let head = Note::Advert(advert).head(self.raft.id(), node);
            if self.peers.send(node, Lane::Stream, head.bytes(), &[]) {
                builds.sent_to.insert(node);
            }
        }
        !lacking.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_advert_counts_from_its_arrival_until_the_connection_breaks() {
        let node = NodeId(2);
        let mut builds = Builds::default();
        builds.hear(node, Advert::default());
        builds.on_peer_up(node);
        assert_eq!(builds.willing(), NodeSet::one(node), "it came before our dial");
        builds.on_peer_down(node);
        builds.on_peer_up(node);
        assert_eq!(builds.advertised(), NodeSet::EMPTY, "it may be another process now");
    }
}
