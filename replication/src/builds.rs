//! What nodes advertise about themselves: which records their build reads, and whether they would
//! lead.
//!
//! A record that a build does not know ends its process. So a leader proposes a newer kind of
//! record only when every connected member has said that it reads it. (Not chosen: asking dead
//! members too. A cluster that waits for a dead node could not change its rule to do without it.)
//!
//! Inputs -> outputs: connections, adverts -> which members read too little, which would lead.
//! Invariants: an advert counts until its connection breaks: the next process may be another build.
//! Limits: [`REPEAT_HEARTBEATS`].
//! Not here: which matching rules a log asks for (versions.rs).
//! Source: SAFETY 22.

use crate::notes::{Advert, Note};
use crate::replicator::Replicator;
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_raft::NodeSet;
use gavel_raft::limits::NODES_MAX;
use gavel_types::{Nanos, NodeId};

/// A build that reads [`gavel_types::CommandKind::SetAck`].
pub(crate) const READS_RULES: u64 = 1;

/// A build that also reads operators' commands and rosters (lists of members with their addresses).
pub(crate) const READS_OPERATORS: u64 = 2;

/// A build that also answers pings.
pub(crate) const READS_PINGS: u64 = 3;

/// A build that also reads host names in a roster.
pub(crate) const READS_NAMES: u64 = 4;

/// A build that also sends and reads summaries: messages about a node's data directory and
/// settings.
pub(crate) const READS_SUMMARIES: u64 = 5;

/// A build that also reads appends whose records are packed.
pub(crate) const READS_PACKED: u64 = 6;

/// The support level of this build.
pub(crate) const READS: u64 = READS_PACKED;

/// Heartbeats after which an unchanged advert is repeated.
const REPEAT_HEARTBEATS: u64 = 16;

/// The record kinds that each peer's build supports.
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

    /// True if the node has advertised at least this support level.
    #[inline]
    pub(crate) fn reads(&self, node: NodeId, reads: u64) -> bool {
        self.adverts[usize::from(node.0)].is_some_and(|advert| advert.reads >= reads)
    }

    /// The nodes that advertised at least this support level.
    pub(crate) fn reading(&self, reads: u64) -> NodeSet {
        self.nodes(|advert| advert.reads >= reads)
    }

    /// The nodes that advertised a lower support level.
    pub(crate) fn older_than(&self, reads: u64) -> NodeSet {
        self.nodes(|advert| advert.reads < reads)
    }

    /// The nodes with an open stream.
    #[inline]
    pub(crate) fn connected(&self) -> NodeSet {
        self.connected
    }

    /// Returns a connected member that has not advertised this support level, if there is one.
    pub(crate) fn reading_less(&self, members: NodeSet, reads: u64) -> Option<NodeId> {
        members.and(self.connected).without(self.reading(reads)).iter().next()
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
        let members = NodeSet::of(&[2, 3]);
        let node = NodeId(2);
        let mut builds = Builds::default();
        assert_eq!(builds.reading_less(members, READS), None, "absent nodes are not asked");
        builds.hear(node, Advert { reads: READS_RULES, ..Advert::default() });
        builds.on_peer_up(node);
        assert_eq!(builds.reading_less(members, READS_RULES), None, "it came before our dial");
        assert_eq!(builds.reading_less(members, READS), Some(node));
        builds.on_peer_down(node);
        builds.on_peer_up(node);
        assert_eq!(builds.reading_less(members, READS_RULES), Some(node), "it may be older now");
    }
}
