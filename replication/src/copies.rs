//! Evaluates rules of the form `durable=D,held=H`.
//!
//! Inputs -> outputs: each member's progress and a rule -> the last record that satisfies both
//! counts.
//! Invariants: the core counts majorities; this module counts explicit numbers only. In a joint
//! configuration both halves must satisfy them. Witnesses hold no copy (SAFETY 6).
//! Limits: [`MEMBERS_MAX`] members.
//! Not here: what follows for reports (publish.rs).

use crate::replicator::Replicator;
use gavel_contract::{Copies, CopyRule, Peers, TailArchive, VoteStore};
use gavel_raft::limits::MEMBERS_MAX;
use gavel_raft::{LogPosition, NodeSet};
use gavel_types::{Index, NodeId, planted};

/// The highest index that `count` of the nodes have reached; 0 if there are fewer nodes.
fn reached(nodes: NodeSet, count: usize, value: impl Fn(NodeId) -> Index) -> Index {
    // Insertion sort, descending: there are usually three or five nodes.
    let mut values = [Index(0); MEMBERS_MAX];
    for (len, node) in nodes.iter().enumerate() {
        let value = value(node);
        let mut place = len;
        while place > 0 && values[place - 1] < value {
            values[place] = values[place - 1];
            place -= 1;
        }
        values[place] = value;
    }
    count.checked_sub(1).and_then(|place| values.get(place)).copied().unwrap_or(Index(0))
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// The last record that has the rule's number of copies, on disk and in memory. `majority` is
    /// the progress of a majority, which satisfies any count up to a majority.
    pub(crate) fn counted(&self, rule: CopyRule, majority: gavel_raft::Released) -> Index {
        let raft = &self.raft;
        let config = self.raft.config();
        let own = raft.id();
        let last = raft.log().last().index;
        let durable = |node: NodeId| match node == own {
            true => raft.durable().index,
            false => raft.peer(node).map_or(Index(0), |peer| peer.durable),
        };
        let received = |node: NodeId| match node == own {
            true => last,
            false => raft.peer(node).map_or(Index(0), |peer| peer.received),
        };
        let less = usize::from(planted!(self, OneCopyLess));
        let mut reach = LogPosition::INDEX_MAX;
        for half in [config.voters, config.outgoing].into_iter().filter(|half| !half.is_empty()) {
            let most = half.len() / 2 + 1;
            let nodes = half.without(config.witnesses);
            if let Copies::Of(count) = rule.durable {
                let count = usize::from(count) - less;
                let known = if count <= most { majority.quorum } else { Index(0) };
                reach = reach.min(reached(nodes, count, durable).max(known));
            }
            if let Copies::Of(count) = rule.held {
                let count = usize::from(count) - less;
                let known = if count <= most { majority.held } else { Index(0) };
                reach = reach.min(reached(nodes, count, received).max(known));
            }
        }
        reach
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reached_is_the_highest_index_that_enough_nodes_have() {
        let nodes = NodeSet::of(&[1, 2, 3]);
        let value = |node: NodeId| Index([0, 7, 9, 4][usize::from(node.0)]);
        let by_count = [0, 1, 2, 3, 4, 40].map(|count| reached(nodes, count, value).0);
        assert_eq!(by_count, [0, 9, 7, 4, 0, 0]);
    }
}
